//! The built-in types against the tables of the reference: properties with defaults and ranges,
//! libraries, classes, required dependencies.

use crate::common;

use clusres::{
    CloudWitness, DistributedNetworkName, FileServer, FileShare, FileShareWitness,
    GenericApplication, GenericScript, GenericService, IpAddress, Ipv6Address, LocalQuorum,
    NetworkName, PhysicalDisk, StoragePool, TYPES, TypeInfo,
};
use common::TestCluster;
use resapi::codes::{control, win32};
use resapi::testing::Resource;
use resapi::{ResourceClass, ResourceType, Value};
use resapi_sys_mock::property_list;

const PROPERTIES: &str = include_str!("../../../docs/reference/data/private-properties.csv");
const TYPES_TABLE: &str = include_str!("../../../docs/reference/data/resource-types.csv");

/// The syntax of a value that names a resource type (reference 03).
const CLUSPROP_SYNTAX_NAME: u32 = 0x0004_0003;

/// Properties that the Windows types do not have, and why Wolfden's have them.
const EXTENSIONS: &[(&str, &str)] = &[
    ("Generic Application", "Environment"), // variables of the program
    ("Generic Application", "StopTimeoutMs"), // there is a graceful stop here
    ("IP Address", "Interface"),            // there are no cluster networks to find it by
    ("IPv6 Address", "Interface"),          // the same
    ("IP Address", "MappedAddress"),        // a lab serves addresses on loopback
    ("IPv6 Address", "MappedAddress"),      // the same
    ("File Server", "Port"),                // 445 needs privileges
    ("Distributed Network Name", "NodeAddresses"), // nodes on one machine have one address
    ("Storage Pool", "PoolPath"),           // a pool is a folder
    ("Physical Disk", "ArbitrationIntervalMs"), // arbitration in less than a second, for demonstrations
    ("File Share Witness", "ArbitrationDelayMs"), // the same
    ("Cloud Witness", "ArbitrationDelayMs"),    // the same
];

/// Properties that are read-only in the table but deliberately writable here. resource-types.csv
/// lists Network among those that a user has to set; and an IPv6 address is derived from the
/// network on Windows, but configured here.
const WRITABLE_HERE: &[(&str, &str)] = &[
    ("IP Address", "Network"),
    ("IPv6 Address", "Network"),
    ("IPv6 Address", "Address"),
    ("IPv6 Address", "PrefixLength"),
];

/// The opposite: credentials are not kept in properties here.
const READ_ONLY_HERE: &[(&str, &str)] =
    &[("Cloud Witness", "PrimaryKey"), ("Cloud Witness", "PrimaryToken")];

/// One row of private-properties.csv.
struct ReferenceRow<'a> {
    kind: &'a str,
    default: &'a str,
    minimum: &'a str,
    maximum: &'a str,
    is_read_only: bool,
}

fn reference_row(resource_type: &str, property: &str) -> Option<ReferenceRow<'static>> {
    PROPERTIES.lines().find_map(|line| {
        let cells: Vec<&str> = line.split(',').collect();
        match cells[..] {
            [row_type, name, kind, default, minimum, maximum, read_only]
                if row_type == resource_type && name == property =>
            {
                Some(ReferenceRow {
                    kind,
                    default,
                    minimum,
                    maximum,
                    is_read_only: read_only == "yes",
                })
            }
            _ => None,
        }
    })
}

fn parse_number(cell: &str, default: u32) -> u32 {
    let cell = cell.trim_matches(['(', ')']);
    match cell.strip_prefix("0x") {
        Some(digits) => u32::from_str_radix(digits, 16).expect(cell),
        None if cell.is_empty() => default,
        None => cell.parse().expect(cell),
    }
}

fn read_properties(resource: &Resource, code: u32) -> Vec<(String, Value)> {
    let (result, output) = resource.control(code, &[]);
    assert_eq!(result, win32::ERROR_SUCCESS);
    let list = property_list::parse(&output).expect("a property list");
    list.iter()
        .map(|property| (property.name.to_string(), property.value().expect("a value")))
        .collect()
}

fn is_valid(resource: &Resource, name: &str, value: u32) -> bool {
    let list = property_list::build([(name, Value::Dword(value))]);
    resource.control(control::CLUSCTL_RESOURCE_VALIDATE_PRIVATE_PROPERTIES, &list).0
        == win32::ERROR_SUCCESS
}

/// Compares each declared property with its row, and returns how many were compared.
fn check_properties<T: ResourceType>() -> usize {
    let cluster = TestCluster::new();
    let resource = cluster.open::<T>("n1", "a resource", &[]);
    let writable = read_properties(&resource, control::CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES);
    let read_only = read_properties(&resource, control::CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES);
    assert_eq!(
        writable.len() + read_only.len(),
        <T::Properties as resapi::Properties>::TABLE.len()
    );
    let declared = writable
        .into_iter()
        .map(|property| (property, false))
        .chain(read_only.into_iter().map(|property| (property, true)));
    let mut compared = 0;
    for ((name, value), is_read_only) in declared {
        let label = format!("{} of {}", name, T::NAME);
        if EXTENSIONS.contains(&(T::NAME, name.as_str())) {
            assert!(reference_row(T::NAME, &name).is_none(), "{label} is in the reference");
            continue;
        }
        let row = reference_row(T::NAME, &name)
            .unwrap_or_else(|| panic!("{label} is not in the reference"));
        let is_exception =
            [WRITABLE_HERE, READ_ONLY_HERE].concat().contains(&(T::NAME, name.as_str()));
        assert_eq!(is_read_only, row.is_read_only != is_exception, "{label}: read only");
        match (row.kind, value) {
            ("DWORD", Value::Dword(default)) => {
                assert_eq!(default, parse_number(row.default, 0), "{label}: default");
                let (minimum, maximum) =
                    (parse_number(row.minimum, 0), parse_number(row.maximum, u32::MAX));
                for value in [
                    0,
                    minimum.saturating_sub(1),
                    minimum,
                    maximum,
                    maximum.saturating_add(1),
                    u32::MAX,
                ] {
                    let expected = !is_read_only && (minimum..=maximum).contains(&value);
                    assert_eq!(is_valid(&resource, &name, value), expected, "{label} = {value}");
                }
            }
            ("SZ", Value::Sz(default)) => assert_eq!(default, row.default, "{label}: default"),
            ("MULTI_SZ", Value::MultiSz(default)) => {
                assert!(default.is_empty(), "{label}: default")
            }
            ("BINARY" | "FILETIME", Value::Binary(default)) => {
                assert!(default.is_empty(), "{label}: default")
            }
            ("FILETIME", Value::FileTime(default)) => assert_eq!(default, 0, "{label}: default"),
            (kind, value) => panic!("{label} is {kind} in the reference and {value:?} here"),
        }
        compared += 1;
    }
    compared
}

#[test]
fn properties_are_those_of_the_reference() {
    assert_eq!(check_properties::<GenericApplication>(), 4);
    assert_eq!(check_properties::<GenericScript>(), 1);
    assert_eq!(check_properties::<GenericService>(), 3);
    assert_eq!(check_properties::<IpAddress>(), 13);
    assert_eq!(check_properties::<Ipv6Address>(), 3);
    assert_eq!(check_properties::<NetworkName>(), 15);
    assert_eq!(check_properties::<DistributedNetworkName>(), 14);
    assert_eq!(check_properties::<PhysicalDisk>(), 21);
    assert_eq!(check_properties::<StoragePool>(), 6);
    assert_eq!(check_properties::<LocalQuorum>(), 2);
    assert_eq!(check_properties::<FileShare>(), 13);
    assert_eq!(check_properties::<FileServer>(), 0);
    assert_eq!(check_properties::<FileShareWitness>(), 3);
    assert_eq!(check_properties::<CloudWitness>(), 4);
}

/// Source: a list captured from Windows Server 2022, in the test data of windows_exporter.
#[test]
fn read_only_properties_of_an_address_are_in_the_order_of_windows() {
    let cluster = TestCluster::new();
    let address = cluster.open::<IpAddress>("n1", "an address", &[]);
    let list = read_properties(&address, control::CLUSCTL_RESOURCE_GET_RO_PRIVATE_PROPERTIES);
    let names: Vec<String> = list.into_iter().map(|(name, _)| name).collect();
    let (extension, names) = names.split_last().expect("there are properties");
    assert_eq!(extension, "MappedAddress");
    assert_eq!(
        names,
        ["LeaseObtainedTime", "LeaseExpiresTime", "DhcpServer", "DhcpAddress", "DhcpSubnetMask"]
    );
}

#[test]
fn type_table_matches_the_reference() {
    for info in TYPES {
        let TypeInfo { name, quorum_capable, class } = *info;
        let built_in = wolfden_api::built_in_types::find(name).expect(name);
        let line =
            TYPES_TABLE.lines().find(|line| line.starts_with(&format!("{name},"))).expect(name);
        let cells: Vec<&str> = line.split(',').collect();
        // Source: the output on the page of Get-ClusterResourceType.
        let display_name = match name {
            "File Share Witness" => "File Share Quorum Witness",
            "Microsoft iSNS" => "iSNSClusRes",
            other => other,
        };
        assert_eq!(built_in.display_name(), display_name);
        let class_name = match class {
            ResourceClass::Unknown => "UNKNOWN",
            ResourceClass::Storage => "STORAGE",
            ResourceClass::Network => "NETWORK",
            ResourceClass::User(_) => "USER",
        };
        assert_eq!(class_name, cells[3], "{name}");
        assert_eq!(quorum_capable, built_in.is_quorum_capable, "{name}");
    }
    assert_eq!(TYPES.len(), TYPES_TABLE.lines().count() - 1, "every type of the reference");
}

/// A type's response to GET_REQUIRED_DEPENDENCIES: resource type names, or the error code.
fn required_dependencies<T: ResourceType>() -> Result<Vec<String>, u32> {
    let cluster = TestCluster::new();
    let resource = cluster.open::<T>("n1", "a resource", &[]);
    let (code, output) =
        resource.type_control(control::CLUSCTL_RESOURCE_TYPE_GET_REQUIRED_DEPENDENCIES, &[]);
    if code != win32::ERROR_SUCCESS {
        return Err(code);
    }
    let names =
        property_list::parse_values(&output).expect("a value list").into_iter().map(|entry| {
            assert_eq!(entry.syntax, CLUSPROP_SYNTAX_NAME);
            let units: Vec<u16> =
                entry.data.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
            String::from_utf16(&units).expect("valid UTF-8").trim_end_matches('\0').to_owned()
        });
    Ok(names.collect())
}

#[test]
fn required_dependencies_are_those_of_the_reference() {
    let not_handled = Err(win32::ERROR_INVALID_FUNCTION);
    assert_eq!(required_dependencies::<NetworkName>(), Ok(vec!["IP Address".to_owned()]));
    assert_eq!(required_dependencies::<FileServer>(), Ok(vec!["Network Name".to_owned()]));
    assert_eq!(required_dependencies::<FileShare>(), not_handled);
    assert_eq!(required_dependencies::<GenericApplication>(), not_handled);
    assert_eq!(required_dependencies::<GenericScript>(), not_handled);
    assert_eq!(required_dependencies::<GenericService>(), not_handled);
    assert_eq!(required_dependencies::<IpAddress>(), not_handled);
    assert_eq!(required_dependencies::<PhysicalDisk>(), not_handled);
    assert_eq!(required_dependencies::<FileShareWitness>(), not_handled);
}
