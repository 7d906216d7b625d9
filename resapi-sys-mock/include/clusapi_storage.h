/* Disks, partitions, shared volumes and their replication: the input and output of storage control
 * codes. */
#ifndef WOLFDEN_CLUSAPI_STORAGE_H
#define WOLFDEN_CLUSAPI_STORAGE_H

#pragma GCC system_header

#include "wolfden_types.h"
#include "clusapi_properties.h"

/* Input of VALIDATE_CSV_FILENAME. */
typedef struct _CLUSTER_VALIDATE_CSV_FILENAME {
    WCHAR szFileName[1];
} CLUSTER_VALIDATE_CSV_FILENAME, *PCLUSTER_VALIDATE_CSV_FILENAME;

/* A partition of a disk. */
typedef struct CLUS_PARTITION_INFO {
    DWORD dwFlags;
    WCHAR szDeviceName[260];
    WCHAR szVolumeLabel[260];
    DWORD dwSerialNumber;
    DWORD rgdwMaximumComponentLength;
    DWORD dwFileSystemFlags;
    WCHAR szFileSystem[32];
} CLUS_PARTITION_INFO, *PCLUS_PARTITION_INFO;

/* The same with sizes and numbers. */
typedef struct CLUS_PARTITION_INFO_EX {
    DWORD dwFlags;
    WCHAR szDeviceName[260];
    WCHAR szVolumeLabel[260];
    DWORD dwSerialNumber;
    DWORD rgdwMaximumComponentLength;
    DWORD dwFileSystemFlags;
    WCHAR szFileSystem[32];
    ULARGE_INTEGER TotalSizeInBytes;
    ULARGE_INTEGER FreeSizeInBytes;
    DWORD DeviceNumber;
    DWORD PartitionNumber;
    GUID VolumeGuid;
} CLUS_PARTITION_INFO_EX, *PCLUS_PARTITION_INFO_EX;

/* Additional partition information. */
typedef struct CLUS_PARTITION_INFO_EX2 {
    GUID GptPartitionId;
    WCHAR szPartitionName[260];
    DWORD EncryptionFlags;
} CLUS_PARTITION_INFO_EX2, *PCLUS_PARTITION_INFO_EX2;

/* A shared volume. */
typedef struct _CLUS_CSV_VOLUME_INFO {
    ULARGE_INTEGER VolumeOffset;
    DWORD PartitionNumber;
    CLUSTER_CSV_VOLUME_FAULT_STATE FaultState;
    CLUSTER_SHARED_VOLUME_BACKUP_STATE BackupState;
    WCHAR szVolumeFriendlyName[260];
    WCHAR szVolumeName[50];
} CLUS_CSV_VOLUME_INFO, *PCLUS_CSV_VOLUME_INFO;

/* Names of a shared volume. */
typedef struct _CLUS_CSV_VOLUME_NAME {
    LARGE_INTEGER VolumeOffset;
    WCHAR szVolumeName[260];
    WCHAR szRootPath[263];
} CLUS_CSV_VOLUME_NAME, *PCLUS_CSV_VOLUME_NAME;

/* State of a shared volume at a node. */
typedef struct _CLUSTER_SHARED_VOLUME_STATE_INFO {
    WCHAR szVolumeName[260];
    WCHAR szNodeName[260];
    CLUSTER_SHARED_VOLUME_STATE VolumeState;
} CLUSTER_SHARED_VOLUME_STATE_INFO, *PCLUSTER_SHARED_VOLUME_STATE_INFO;

/* The same with reasons. */
typedef struct _CLUSTER_SHARED_VOLUME_STATE_INFO_EX {
    WCHAR szVolumeName[260];
    WCHAR szNodeName[260];
    CLUSTER_SHARED_VOLUME_STATE VolumeState;
    WCHAR szVolumeFriendlyName[260];
    ULONGLONG RedirectedIOReason;
    ULONGLONG VolumeRedirectedIOReason;
} CLUSTER_SHARED_VOLUME_STATE_INFO_EX, *PCLUSTER_SHARED_VOLUME_STATE_INFO_EX;

/* Which shared volume is renamed. */
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME {
    CLUSTER_SHARED_VOLUME_RENAME_INPUT_TYPE InputType;
    union {
        ULONGLONG VolumeOffset;
        WCHAR VolumeId[260];
        WCHAR VolumeName[260];
        WCHAR VolumeGuid[50];
    };
} CLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME, *PCLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME;

/* Its new name. */
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_INPUT_NAME {
    WCHAR NewVolumeName[260];
} CLUSTER_SHARED_VOLUME_RENAME_INPUT_NAME, *PCLUSTER_SHARED_VOLUME_RENAME_INPUT_NAME;

/* The volume's new name and GUID. */
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_INPUT_GUID_NAME {
    WCHAR NewVolumeName[260];
    WCHAR NewVolumeGuid[50];
} CLUSTER_SHARED_VOLUME_RENAME_INPUT_GUID_NAME, *PCLUSTER_SHARED_VOLUME_RENAME_INPUT_GUID_NAME;

/* Input of STORAGE_RENAME_SHARED_VOLUME. */
#ifdef __cplusplus
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_INPUT : CLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME,
                                                     CLUSTER_SHARED_VOLUME_RENAME_INPUT_NAME {
#else
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_INPUT {
    struct {
        CLUSTER_SHARED_VOLUME_RENAME_INPUT_TYPE InputType;
        union {
            ULONGLONG VolumeOffset;
            WCHAR VolumeId[260];
            WCHAR VolumeName[260];
            WCHAR VolumeGuid[50];
        };
    };
    struct {
        WCHAR NewVolumeName[260];
    };
#endif
} CLUSTER_SHARED_VOLUME_RENAME_INPUT, *PCLUSTER_SHARED_VOLUME_RENAME_INPUT;

/* Input of STORAGE_RENAME_SHARED_VOLUME_GUID. */
#ifdef __cplusplus
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_GUID_INPUT
    : CLUSTER_SHARED_VOLUME_RENAME_INPUT_VOLUME,
      CLUSTER_SHARED_VOLUME_RENAME_INPUT_GUID_NAME {
#else
typedef struct _CLUSTER_SHARED_VOLUME_RENAME_GUID_INPUT {
    struct {
        CLUSTER_SHARED_VOLUME_RENAME_INPUT_TYPE InputType;
        union {
            ULONGLONG VolumeOffset;
            WCHAR VolumeId[260];
            WCHAR VolumeName[260];
            WCHAR VolumeGuid[50];
        };
    };
    struct {
        WCHAR NewVolumeName[260];
        WCHAR NewVolumeGuid[50];
    };
#endif
} CLUSTER_SHARED_VOLUME_RENAME_GUID_INPUT, *PCLUSTER_SHARED_VOLUME_RENAME_GUID_INPUT;

/* Progress of chkdsk on a volume. */
typedef struct _CLUS_CHKDSK_INFO {
    DWORD PartitionNumber;
    DWORD ChkdskState;
    DWORD FileIdCount;
    ULONGLONG FileIdList[1];
} CLUS_CHKDSK_INFO, *PCLUS_CHKDSK_INFO;

/* Answer to STORAGE_GET_DISK_NUMBER_INFO. */
typedef struct _CLUS_DISK_NUMBER_INFO {
    DWORD DiskNumber;
    DWORD BytesPerSector;
} CLUS_DISK_NUMBER_INFO, *PCLUS_DISK_NUMBER_INFO;

/* Input of STORAGE_SET_SHARED_VOLUME_BACKUP_MODE. */
typedef struct _CLUS_SHARED_VOLUME_BACKUP_MODE {
    CLUSTER_SHARED_VOLUME_BACKUP_STATE BackupState;
    DWORD DelayTimerInSecs;
    WCHAR VolumeName[260];
} CLUS_SHARED_VOLUME_BACKUP_MODE, *PCLUS_SHARED_VOLUME_BACKUP_MODE;

/* A partition as an entry of a value list. */
#ifdef __cplusplus
typedef struct CLUSPROP_PARTITION_INFO : CLUSPROP_VALUE, CLUS_PARTITION_INFO {
#else
typedef struct CLUSPROP_PARTITION_INFO {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
    };
    struct {
        DWORD dwFlags;
        WCHAR szDeviceName[260];
        WCHAR szVolumeLabel[260];
        DWORD dwSerialNumber;
        DWORD rgdwMaximumComponentLength;
        DWORD dwFileSystemFlags;
        WCHAR szFileSystem[32];
    };
#endif
} CLUSPROP_PARTITION_INFO, *PCLUSPROP_PARTITION_INFO;

/* The same with sizes and numbers. */
#ifdef __cplusplus
typedef struct CLUSPROP_PARTITION_INFO_EX : CLUSPROP_VALUE, CLUS_PARTITION_INFO_EX {
#else
typedef struct CLUSPROP_PARTITION_INFO_EX {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
    };
    struct {
        DWORD dwFlags;
        WCHAR szDeviceName[260];
        WCHAR szVolumeLabel[260];
        DWORD dwSerialNumber;
        DWORD rgdwMaximumComponentLength;
        DWORD dwFileSystemFlags;
        WCHAR szFileSystem[32];
        ULARGE_INTEGER TotalSizeInBytes;
        ULARGE_INTEGER FreeSizeInBytes;
        DWORD DeviceNumber;
        DWORD PartitionNumber;
        GUID VolumeGuid;
    };
#endif
} CLUSPROP_PARTITION_INFO_EX, *PCLUSPROP_PARTITION_INFO_EX;

/* CLUS_PARTITION_INFO_EX2 as an entry of a value list. */
#ifdef __cplusplus
typedef struct CLUSPROP_PARTITION_INFO_EX2 : CLUSPROP_PARTITION_INFO_EX, CLUS_PARTITION_INFO_EX2 {
#else
typedef struct CLUSPROP_PARTITION_INFO_EX2 {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
        DWORD dwFlags;
        WCHAR szDeviceName[260];
        WCHAR szVolumeLabel[260];
        DWORD dwSerialNumber;
        DWORD rgdwMaximumComponentLength;
        DWORD dwFileSystemFlags;
        WCHAR szFileSystem[32];
        ULARGE_INTEGER TotalSizeInBytes;
        ULARGE_INTEGER FreeSizeInBytes;
        DWORD DeviceNumber;
        DWORD PartitionNumber;
        GUID VolumeGuid;
    };
    struct {
        GUID GptPartitionId;
        WCHAR szPartitionName[260];
        DWORD EncryptionFlags;
    };
#endif
} CLUSPROP_PARTITION_INFO_EX2, *PCLUSPROP_PARTITION_INFO_EX2;

/* A fault-tolerant set of disks. */
typedef struct CLUS_FTSET_INFO {
    DWORD dwRootSignature;
    DWORD dwFtType;
} CLUS_FTSET_INFO, *PCLUS_FTSET_INFO;

/* The same as an entry of a value list. */
#ifdef __cplusplus
typedef struct CLUSPROP_FTSET_INFO : CLUSPROP_VALUE, CLUS_FTSET_INFO {
#else
typedef struct CLUSPROP_FTSET_INFO {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
    };
    struct {
        DWORD dwRootSignature;
        DWORD dwFtType;
    };
#endif
} CLUSPROP_FTSET_INFO, *PCLUSPROP_FTSET_INFO;

/* A SCSI address: as parts, or as one number. */
typedef struct CLUS_SCSI_ADDRESS {
    union {
        struct {
            UCHAR PortNumber;
            UCHAR PathId;
            UCHAR TargetId;
            UCHAR Lun;
        };
        DWORD dw;
    };
} CLUS_SCSI_ADDRESS, *PCLUS_SCSI_ADDRESS;

/* The same as an entry of a value list. */
#ifdef __cplusplus
typedef struct CLUSPROP_SCSI_ADDRESS : CLUSPROP_VALUE, CLUS_SCSI_ADDRESS {
#else
typedef struct CLUSPROP_SCSI_ADDRESS {
    struct {
        CLUSPROP_SYNTAX Syntax;
        DWORD cbLength;
    };
    struct {
        union {
            struct {
                UCHAR PortNumber;
                UCHAR PathId;
                UCHAR TargetId;
                UCHAR Lun;
            };
            DWORD dw;
        };
    };
#endif
} CLUSPROP_SCSI_ADDRESS, *PCLUSPROP_SCSI_ADDRESS;

/* Maintenance mode of a shared volume. */
typedef struct CLUS_CSV_MAINTENANCE_MODE_INFO {
    BOOL InMaintenance;
    WCHAR VolumeName[260];
} CLUS_CSV_MAINTENANCE_MODE_INFO, *PCLUS_CSV_MAINTENANCE_MODE_INFO;

/* Input of STORAGE_SET_DRIVELETTER. */
typedef struct _CLUS_STORAGE_SET_DRIVELETTER {
    DWORD PartitionNumber;
    DWORD DriveLetterMask;
} CLUS_STORAGE_SET_DRIVELETTER, *PCLUS_STORAGE_SET_DRIVELETTER;

/* Answer to STORAGE_GET_DRIVELETTERS. */
typedef struct _CLUS_STORAGE_GET_AVAILABLE_DRIVELETTERS {
    DWORD AvailDrivelettersMask;
} CLUS_STORAGE_GET_AVAILABLE_DRIVELETTERS, *PCLUS_STORAGE_GET_AVAILABLE_DRIVELETTERS;

/* Input of STORAGE_REMAP_DRIVELETTER. */
typedef struct _CLUS_STORAGE_REMAP_DRIVELETTER {
    DWORD CurrentDriveLetterMask;
    DWORD TargetDriveLetterMask;
} CLUS_STORAGE_REMAP_DRIVELETTER, *PCLUS_STORAGE_REMAP_DRIVELETTER;

/* Storage replication: a partition. */
typedef struct _SR_RESOURCE_TYPE_REPLICATED_PARTITION_INFO {
    ULONGLONG PartitionOffset;
    ULONG Capabilities;
} SR_RESOURCE_TYPE_REPLICATED_PARTITION_INFO, *PSR_RESOURCE_TYPE_REPLICATED_PARTITION_INFO;

/* Its partitions. */
typedef struct _SR_RESOURCE_TYPE_REPLICATED_PARTITION_ARRAY {
    DWORD Count;
    SR_RESOURCE_TYPE_REPLICATED_PARTITION_INFO PartitionArray[1];
} SR_RESOURCE_TYPE_REPLICATED_PARTITION_ARRAY, *PSR_RESOURCE_TYPE_REPLICATED_PARTITION_ARRAY;

/* Which disks can take the log. */
typedef struct _SR_RESOURCE_TYPE_QUERY_ELIGIBLE_LOGDISKS {
    GUID DataDiskGuid;
    BOOLEAN IncludeOfflineDisks;
} SR_RESOURCE_TYPE_QUERY_ELIGIBLE_LOGDISKS, *PSR_RESOURCE_TYPE_QUERY_ELIGIBLE_LOGDISKS;

/* Which disks can be a target. */
typedef struct _SR_RESOURCE_TYPE_QUERY_ELIGIBLE_TARGET_DATADISKS {
    GUID SourceDataDiskGuid;
    GUID TargetReplicationGroupGuid;
    BOOLEAN SkipConnectivityCheck;
    BOOLEAN IncludeOfflineDisks;
} SR_RESOURCE_TYPE_QUERY_ELIGIBLE_TARGET_DATADISKS,
    *PSR_RESOURCE_TYPE_QUERY_ELIGIBLE_TARGET_DATADISKS;

/* Which disks can be a source. */
typedef struct _SR_RESOURCE_TYPE_QUERY_ELIGIBLE_SOURCE_DATADISKS {
    GUID DataDiskGuid;
    BOOLEAN IncludeAvailableStoargeDisks;
} SR_RESOURCE_TYPE_QUERY_ELIGIBLE_SOURCE_DATADISKS,
    *PSR_RESOURCE_TYPE_QUERY_ELIGIBLE_SOURCE_DATADISKS;

/* An answer to these. */
typedef struct _SR_RESOURCE_TYPE_DISK_INFO {
    SR_DISK_REPLICATION_ELIGIBLE Reason;
    GUID DiskGuid;
} SR_RESOURCE_TYPE_DISK_INFO, *PSR_RESOURCE_TYPE_DISK_INFO;

/* All answers. */
typedef struct _SR_RESOURCE_TYPE_ELIGIBLE_DISKS_RESULT {
    USHORT Count;
    SR_RESOURCE_TYPE_DISK_INFO DiskInfo[1];
} SR_RESOURCE_TYPE_ELIGIBLE_DISKS_RESULT, *PSR_RESOURCE_TYPE_ELIGIBLE_DISKS_RESULT;

/* A disk that is replicated. */
typedef struct _SR_RESOURCE_TYPE_REPLICATED_DISK {
    SR_REPLICATED_DISK_TYPE Type;
    GUID ClusterDiskResourceGuid;
    GUID ReplicationGroupId;
    WCHAR ReplicationGroupName[260];
} SR_RESOURCE_TYPE_REPLICATED_DISK, *PSR_RESOURCE_TYPE_REPLICATED_DISK;

/* All of them. */
typedef struct _SR_RESOURCE_TYPE_REPLICATED_DISKS_RESULT {
    USHORT Count;
    SR_RESOURCE_TYPE_REPLICATED_DISK ReplicatedDisks[1];
} SR_RESOURCE_TYPE_REPLICATED_DISKS_RESULT, *PSR_RESOURCE_TYPE_REPLICATED_DISKS_RESULT;

/* Input for creating a replication group. */
typedef struct _SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP {
    WCHAR ReplicationGroupName[260];
    WCHAR Description[260];
    WCHAR LogPath[260];
    ULONGLONG MaxLogSizeInBytes;
    USHORT LogType;
    DWORD ReplicationMode;
    DWORD MinimumPartnersInSync;
    BOOLEAN EnableWriteConsistency;
    BOOLEAN EnableEncryption;
    BOOLEAN EnableCompression;
    WCHAR CertificateThumbprint[260];
    ULONG VolumeNameCount;
    WCHAR VolumeNames[1][260];
} SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP, *PSR_RESOURCE_TYPE_ADD_REPLICATION_GROUP;

/* Its answer. */
typedef struct _SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP_RESULT {
    DWORD Result;
    WCHAR ErrorString[260];
} SR_RESOURCE_TYPE_ADD_REPLICATION_GROUP_RESULT, *PSR_RESOURCE_TYPE_ADD_REPLICATION_GROUP_RESULT;

/* Input of STORAGE_GET_AVAILABLE_DISKS_EX2. */
typedef struct _CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX2_INPUT {
    DWORD dwFlags;
    GUID guidPoolFilter;
} CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX2_INPUT,
    *PCLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS_EX2_INPUT;

#endif
