//! A Physical Disk's responses to the `STORAGE_*` control codes (reference 05), matching those of
//! Windows for a disk with one partition.
//!
//! A disk here is a folder, so its identifiers are derived from the folder's name (see
//! [`DiskIdentity`]). The list of all disks, and the numbered ones of a lab, are here too.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use resapi::codes::{control, win32};
use resapi::property_list::{build_values, syntax};
use resapi::{Control, Error, Result, Value};
use wolfden_api::Guid;

use crate::environment;
use crate::storage::device::{self, DiskSelector};
use crate::storage::mounts::NodeMounts;

/// The folder of a numbered disk is this word and its number.
const NUMBERED_PREFIX: &str = "disk";

/// The file systems that disks report, whichever one holds their folders.
const FILE_SYSTEM: &str = "NTFS";
pub const SHARED_FILE_SYSTEM: &str = "CSVFS";

/// CLUSPROP_PIFLAG_STICKY and CLUSPROP_PIFLAG_USABLE.
const PARTITION_FLAGS: u32 = 1 | 4;
/// Maximum length of a file name.
const MAX_COMPONENT_LENGTH: u32 = 255;
/// FILE_CASE_PRESERVED_NAMES and FILE_UNICODE_ON_DISK.
const FILE_SYSTEM_FLAGS: u32 = 2 | 4;
const SECTOR_BYTES: u32 = 512;

/// The lengths of the text fields of CLUS_PARTITION_INFO, in UTF-16 code units.
const MAX_PATH: usize = 260;
const FILE_SYSTEM_NAME_UNITS: usize = 32;

/// The codes that [`DiskInfo::control`] handles.
pub(crate) const HANDLED_CODES: [u32; 5] = [
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO,
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX,
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_NUMBER_INFO,
    control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS,
    control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID,
];

/// What is needed to describe a Physical Disk in responses to control codes.
pub(crate) struct DiskInfo {
    /// The folder that backs the disk.
    pub(crate) folder: PathBuf,
    /// Its path on this node while it is online here.
    pub(crate) mount_point: PathBuf,
    /// Its drive letter for Windows programs.
    pub(crate) letter: Option<char>,
    /// The cluster's shared directory, which contains the disks.
    pub(crate) shared_dir: PathBuf,
}

impl DiskInfo {
    /// Handles one of `HANDLED_CODES`; any other code gets default processing.
    pub(crate) fn control(&self, code: u32, input: &[u8]) -> Result<Control> {
        let disk = || Disk::read(&self.shared_dir, &all_disks(&self.shared_dir), &self.folder);
        let info =
            |is_extended| build_values(&disk().info_values(self.letter, FILE_SYSTEM, is_extended));

        Ok(match code {
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO => Control::Done(info(false)),
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX => Control::Done(info(true)),
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_NUMBER_INFO => Control::Done(
                [disk().number.unwrap_or(0).to_le_bytes(), SECTOR_BYTES.to_le_bytes()].concat(),
            ),
            control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS => {
                Control::Done(Value::MultiSz(self.mount_points()).bytes())
            }
            control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID => self.check_path(input)?,
            _ => Control::Default,
        })
    }

    /// The drive letter for Windows programs, if there is one, then the path for native ones.
    fn mount_points(&self) -> Vec<String> {
        let drive = self.letter.map(|letter| format!("{}:\\", letter.to_ascii_uppercase()));
        drive.into_iter().chain([self.mount_point.display().to_string()]).collect()
    }

    /// Handles STORAGE_IS_PATH_VALID: succeeds if the path exists on this disk.
    fn check_path(&self, input: &[u8]) -> Result<Control> {
        let Some(path) = decode_wide_string(input) else {
            return refuse(win32::ERROR_INVALID_DATA, "a path is text that ends with a NUL".into());
        };
        match self.resolve_path(&path) {
            Some(file) if file.exists() => Ok(Control::done()),
            Some(_) => {
                refuse(win32::ERROR_FILE_NOT_FOUND, format!("{path} does not exist on this disk"))
            }
            None => {
                let text = format!(
                    "{path} is not on this disk, which is {}",
                    self.mount_points().join(" or ")
                );
                refuse(win32::ERROR_FILE_NOT_FOUND, text)
            }
        }
    }

    /// Maps a path on this disk to a local one. It must start with the drive letter, the volume
    /// name or the mount point.
    fn resolve_path(&self, path: &str) -> Option<PathBuf> {
        let identity = DiskIdentity::of_folder(&self.shared_dir, &self.folder);
        let on_drive = |drive: &str| {
            let (start, rest) = path.split_at_checked(drive.len())?;
            start.eq_ignore_ascii_case(drive).then(|| rest.replace('\\', "/"))
        };

        if let Some(rest) = on_drive(&identity.device_name(self.letter))
            .or_else(|| on_drive(&identity.volume_name()))
        {
            return Some(self.folder.join(rest.trim_start_matches('/')));
        }

        // Under Wine, drive Z: is the file system of the host.
        let host_path = PathBuf::from(on_drive("Z:").unwrap_or_else(|| path.to_owned()));
        Some(self.folder.join(host_path.strip_prefix(&self.mount_point).ok()?))
    }
}

/// The identifiers that every interface reports for a disk. They are derived from the disk's name,
/// so they are the same in a copy of the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskIdentity {
    /// The disk's `DiskPath`.
    pub name: String,
    /// The disk's `DiskIdGuid`, which is also the GUID of its volume.
    pub id: Guid,
    /// The disk's `DiskSignature`: its name if that is 8 hex digits, otherwise a hash of the name.
    pub signature: u32,
}

impl DiskIdentity {
    /// Derives the identity from the folder's path, without accessing the folder.
    pub(crate) fn of_folder(shared_dir: &Path, folder: &Path) -> DiskIdentity {
        let path = folder.strip_prefix(environment::disks_dir(shared_dir)).unwrap_or(folder);
        let name = path.components().collect::<PathBuf>().display().to_string();
        let signature = match u32::from_str_radix(&name, 16) {
            Ok(signature) if name.len() == 8 && signature != 0 => signature,
            _ => wolfden_api::digest(wolfden_api::DIGEST_BASIS, name.as_bytes()).max(1),
        };
        DiskIdentity { id: id_for_name(&name), name, signature }
    }

    /// The id as `DiskIdGuid` has it.
    #[must_use]
    pub fn id_in_braces(&self) -> String {
        format!("{{{}}}", self.id)
    }

    /// `\\?\Volume{GUID}\`.
    #[must_use]
    pub fn volume_name(&self) -> String {
        format!(r"{}\", self.device_name(None))
    }

    /// The name of its partition: the drive, such as `Q:`, or else the volume name without its last
    /// backslash.
    #[must_use]
    pub fn device_name(&self, letter: Option<char>) -> String {
        match letter {
            Some(letter) => format!("{}:", letter.to_ascii_uppercase()),
            None => format!(r"\\?\Volume{}", self.id_in_braces()),
        }
    }
}

/// A disk, whether a resource uses it or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Disk {
    /// Its position among the shared directory's disks, from 1. Any other disk has none, and
    /// reports 0 where one is required.
    pub number: Option<u32>,
    pub identity: DiskIdentity,
    pub folder: PathBuf,
    /// Its path on whichever node owns it.
    pub volume: PathBuf,
    /// The size of its file system; 0 if unknown.
    pub total_bytes: u64,
    pub free_bytes: u64,
}

impl Disk {
    fn read(shared_dir: &Path, numbered: &[PathBuf], folder: &Path) -> Disk {
        let (total_bytes, free_bytes) = space(folder);
        Disk {
            number: numbered.iter().position(|other| other == folder).map(|index| index as u32 + 1),
            identity: DiskIdentity::of_folder(shared_dir, folder),
            folder: folder.to_owned(),
            volume: NodeMounts::volume(shared_dir, folder),
            total_bytes,
            free_bytes,
        }
    }

    /// The output of STORAGE_GET_DISK_INFO, or of its extended form.
    #[must_use]
    pub fn info_values(
        &self,
        letter: Option<char>,
        file_system: &str,
        is_extended: bool,
    ) -> Vec<Value> {
        let number = self.number.unwrap_or(0);
        let raw_value = |syntax, data| Value::Other { syntax, data };
        let dword = |syntax, number: u32| raw_value(syntax, number.to_le_bytes().to_vec());

        let mut partition = encode_partition_info(&self.identity, letter, file_system);
        let mut values = vec![
            dword(syntax::DISK_SIGNATURE, self.identity.signature),
            // Port, path and target are 0, as on a single bus; the LUN is the disk number.
            dword(syntax::SCSI_ADDRESS, number << 24),
            dword(syntax::DISK_NUMBER, number),
        ];

        if is_extended {
            // CLUS_PARTITION_INFO_EX adds the sizes, the disk and partition numbers, and the volume
            // GUID.
            partition
                .extend([self.total_bytes.to_le_bytes(), self.free_bytes.to_le_bytes()].concat());
            partition.extend([number.to_le_bytes(), 1u32.to_le_bytes()].concat());
            partition.extend(encode_guid(self.identity.id));
            values.push(raw_value(syntax::DISK_SIZE, self.total_bytes.to_le_bytes().to_vec()));
            values.push(raw_value(syntax::PARTITION_INFO_EX, partition));
        } else {
            values.push(raw_value(syntax::PARTITION_INFO, partition));
        }
        values
    }
}

/// The disks of the shared directory by number, then the other `used` folders. An unused folder
/// that contains disks is not a disk itself.
#[must_use]
pub fn list_disks(shared_dir: &Path, used: &[PathBuf]) -> Vec<Disk> {
    let numbered = all_disks(shared_dir);
    let others: BTreeSet<&PathBuf> =
        used.iter().filter(|folder| !numbered.contains(folder)).collect();
    let is_disk = |folder: &&PathBuf| {
        used.contains(folder) || !used.iter().any(|disk| disk.starts_with(folder))
    };

    numbered
        .iter()
        .filter(is_disk)
        .chain(others)
        .map(|folder| Disk::read(shared_dir, &numbered, folder))
        .collect()
}

/// The lowest number that no numbered disk has.
#[must_use]
pub fn next_disk_number(shared_dir: &Path) -> u32 {
    let taken: Vec<u32> =
        all_disks(shared_dir).iter().filter_map(|folder| number_in_name(folder)).collect();
    (1..=u32::MAX).find(|number| !taken.contains(number)).unwrap_or(u32::MAX)
}

/// Creates the empty disk `disk<number>` unless it exists, and returns that name.
///
/// # Errors
/// File system errors.
pub fn create_numbered_disk(shared_dir: &Path, number: u32) -> Result<String> {
    let selector =
        DiskSelector { path: format!("{NUMBERED_PREFIX}{number}"), ..DiskSelector::default() };
    device::disk_folder(shared_dir, &selector)?;
    Ok(selector.path)
}

fn number_in_name(folder: &Path) -> Option<u32> {
    folder.file_name()?.to_str()?.strip_prefix(NUMBERED_PREFIX)?.parse().ok()
}

/// Total and free bytes; zeros if they cannot be determined.
fn space(folder: &Path) -> (u64, u64) {
    rustix::fs::statvfs(folder)
        .map_or((0, 0), |stats| (stats.f_blocks * stats.f_frsize, stats.f_bavail * stats.f_frsize))
}

/// Derives a GUID from a name with the 128-bit FNV-1a hash.
pub(crate) fn id_for_name(name: &str) -> Guid {
    const OFFSET_BASIS: u128 = 0x6C62_272E_07BB_0142_62B8_2175_6295_C58D;
    const PRIME: u128 = 0x0100_0000_0000_0000_0000_013B;
    Guid(
        name.bytes().fold(OFFSET_BASIS, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(PRIME)),
    )
}

/// The name of the first of the shared directory's disks that matches.
pub(crate) fn find_name(
    shared_dir: &Path,
    is_wanted: impl Fn(&DiskIdentity) -> bool,
) -> Option<String> {
    let mut disks = all_disks(shared_dir)
        .into_iter()
        .map(|folder| DiskIdentity::of_folder(shared_dir, &folder));
    disks.find(is_wanted).map(|disk| disk.name)
}

/// The folders of all of the cluster's disks, used or not. The numbered ones come first, so that
/// they keep their numbers when others are created; those follow by name.
fn all_disks(shared_dir: &Path) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(environment::disks_dir(shared_dir)).into_iter().flatten().flatten();
    let mut disks: Vec<PathBuf> =
        entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    disks.sort_by_cached_key(|folder| (number_in_name(folder).unwrap_or(u32::MAX), folder.clone()));
    disks
}

/// The cluster's unused disks as a value list: the output of
/// CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS or its extended form. A Physical Disk selects
/// one by its signature.
#[must_use]
pub fn free_disks(shared_dir: &Path, used: &[PathBuf], is_extended: bool) -> Vec<u8> {
    let free = list_disks(shared_dir, used).into_iter().filter(|disk| !used.contains(&disk.folder));
    build_values(
        &free.flat_map(|disk| disk.info_values(None, FILE_SYSTEM, is_extended)).collect::<Vec<_>>(),
    )
}

fn refuse(code: u32, text: String) -> Result<Control> {
    Err(Error::new(code, text))
}

/// Encodes CLUS_PARTITION_INFO: flags, device name, label, serial number, maximum name length, file
/// system flags and name.
fn encode_partition_info(disk: &DiskIdentity, letter: Option<char>, file_system: &str) -> Vec<u8> {
    let mut bytes = PARTITION_FLAGS.to_le_bytes().to_vec();
    bytes.extend(fixed_wide_string(&disk.device_name(letter), MAX_PATH));
    bytes.extend(fixed_wide_string(&disk.name, MAX_PATH));
    bytes.extend(
        [disk.signature, MAX_COMPONENT_LENGTH, FILE_SYSTEM_FLAGS]
            .into_iter()
            .flat_map(u32::to_le_bytes),
    );
    bytes.extend(fixed_wide_string(file_system, FILE_SYSTEM_NAME_UNITS));
    bytes
}

/// Encodes a GUID structure, whose first three fields are little-endian.
fn encode_guid(id: Guid) -> [u8; 16] {
    let mut bytes = id.0.to_be_bytes();
    for field in [0..4, 4..6, 6..8] {
        bytes[field].reverse();
    }
    bytes
}

/// Encodes text as a zero-padded UTF-16 array of `units` code units.
fn fixed_wide_string(text: &str, units: usize) -> Vec<u8> {
    let mut bytes: Vec<u8> =
        text.encode_utf16().take(units - 1).flat_map(u16::to_le_bytes).collect();
    bytes.resize(units * 2, 0);
    bytes
}

/// Decodes a NUL-terminated UTF-16 string.
fn decode_wide_string(bytes: &[u8]) -> Option<String> {
    let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
    let end = units.iter().position(|unit| *unit == 0)?;
    String::from_utf16(&units[..end]).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use resapi::property_list::parse_values;

    fn test_disk(folder: &Path) -> DiskInfo {
        let disk = folder.join("disks/1234abcd");
        std::fs::create_dir_all(disk.join("Bases")).expect("the folder can be written");
        DiskInfo {
            folder: disk,
            mount_point: "/mounts/n1/data".into(),
            letter: Some('q'),
            shared_dir: folder.to_owned(),
        }
    }

    fn wide(text: &str) -> Vec<u8> {
        text.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect()
    }

    #[test]
    fn disk_info_starts_with_the_signature_and_has_win32_struct_sizes() {
        let shared = tempfile::tempdir().expect("temp dir");
        let check = |code: u32, expected: &[(u32, usize)]| {
            let Ok(Control::Done(list)) = test_disk(shared.path()).control(code, &[]) else {
                panic!("{code:#x} is answered")
            };
            let values = parse_values(&list).expect("a value list");
            let actual: Vec<(u32, usize)> =
                values.iter().map(|value| (value.syntax, value.data.len())).collect();
            assert_eq!(actual, expected);
            assert_eq!(values[0].data, 0x1234_ABCDu32.to_le_bytes());
        };
        // sizeof(CLUS_PARTITION_INFO) and sizeof(CLUS_PARTITION_INFO_EX).
        let (partition_info_bytes, partition_info_ex_bytes) = (1120, 1160);
        let common =
            [(syntax::DISK_SIGNATURE, 4), (syntax::SCSI_ADDRESS, 4), (syntax::DISK_NUMBER, 4)];
        check(
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO,
            &[&common[..], &[(syntax::PARTITION_INFO, partition_info_bytes)]].concat(),
        );
        let extended =
            [(syntax::DISK_SIZE, 8), (syntax::PARTITION_INFO_EX, partition_info_ex_bytes)];
        check(
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX,
            &[&common[..], &extended].concat(),
        );
    }

    /// The expected values are the FNV-1a hashes of "a".
    #[test]
    fn identity_depends_only_on_the_name() {
        for (shared_dir, folder) in [("/lab", "/lab/disks/a"), ("/copy", "/copy/disks/./a/")] {
            let disk = DiskIdentity::of_folder(Path::new(shared_dir), Path::new(folder));
            assert_eq!(disk.signature, 0xE40C_292C);
            assert_eq!(disk.volume_name(), r"\\?\Volume{d228cb69-6f1a-8caf-7891-2b704e4a8964}\");
            assert_eq!(hex::encode(encode_guid(disk.id)), "69cb28d21a6faf8c78912b704e4a8964");
        }
    }

    #[test]
    fn available_disk_is_resolved_by_its_signature() {
        let shared = tempfile::tempdir().expect("temp dir");
        let disks: Vec<PathBuf> =
            ["0000004d", "data", "used"].map(|name| shared.path().join("disks").join(name)).into();
        disks
            .iter()
            .for_each(|disk| std::fs::create_dir_all(disk).expect("the folder can be written"));
        let list = free_disks(shared.path(), &disks[2..], false);
        let values = parse_values(&list).expect("a value list");
        let signatures = values.iter().filter(|value| value.syntax == syntax::DISK_SIGNATURE);
        let signatures: Vec<u32> = signatures
            .filter_map(|value| Some(u32::from_le_bytes(*value.data.as_array()?)))
            .collect();
        assert_eq!((signatures.len(), signatures[0]), (2, 0x4D));
        let find = |signature| {
            device::disk_folder(
                shared.path(),
                &DiskSelector { signature, ..DiskSelector::default() },
            )
        };
        for (signature, disk) in signatures.into_iter().zip(&disks) {
            assert_eq!(find(signature).expect("a disk"), *disk);
        }
        assert_eq!(find(5).ok(), Some(shared.path().join("disks/00000005")));
    }

    #[test]
    fn numbered_disks_keep_their_numbers_and_are_found_by_id() {
        let shared = tempfile::tempdir().expect("temp dir");
        std::fs::create_dir_all(shared.path().join("disks/archive"))
            .expect("the folder can be written");
        for number in 1..=10 {
            assert_eq!(next_disk_number(shared.path()), number);
            create_numbered_disk(shared.path(), number).expect("the folder can be written");
        }
        let disks = list_disks(
            shared.path(),
            &[shared.path().join("elsewhere"), shared.path().join("disks/disk2/part")],
        );
        let names: Vec<_> =
            disks[7..].iter().map(|disk| (disk.number, disk.identity.name.as_str())).collect();
        let elsewhere = shared.path().join("elsewhere").display().to_string();
        assert_eq!(
            names,
            [
                (Some(9), "disk9"),
                (Some(10), "disk10"),
                (Some(11), "archive"),
                (None, "disk2/part"),
                (None, elsewhere.as_str())
            ]
        );
        let find = |id: String| {
            device::disk_folder(shared.path(), &DiskSelector { id, ..DiskSelector::default() })
        };
        for disk in &disks[..10] {
            assert_eq!(
                find(disk.identity.id_in_braces().to_uppercase()).expect("a disk"),
                disk.folder
            );
        }
        assert_eq!(
            find(Guid(7).to_string()).expect_err("no disk has it").code,
            win32::ERROR_FILE_NOT_FOUND
        );
    }

    #[test]
    fn is_path_valid_accepts_only_existing_paths_on_the_disk() {
        let shared = tempfile::tempdir().expect("temp dir");
        let disk = test_disk(shared.path());
        let check = |path: &str, is_valid: bool| {
            let response =
                disk.control(control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID, &wide(path));
            assert_eq!(response == Ok(Control::done()), is_valid, "{path}: {response:?}");
        };
        check("Q:\\", true);
        check("q:\\Bases", true);
        check("Q:\\Nothing", false);
        check("C:\\Bases", false);
        check("/mounts/n1/data/Bases", true);
        check("/mounts/n2/data/Bases", false);
        check(r"Z:\mounts\n1\data\Bases", true);
        check("/tmp", false);
        let points =
            disk.control(control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS, &1u32.to_le_bytes());
        assert_eq!(
            points.unwrap(),
            Control::Done([wide("Q:\\"), wide("/mounts/n1/data"), vec![0, 0]].concat())
        );
    }
}
