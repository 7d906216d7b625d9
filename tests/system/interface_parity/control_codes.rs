//! Turns the output of control codes into facts, for both clusapi and MS-CMRP.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use resapi_sys_mock::property_list::{self, Value, syntax};
use resapi_sys_mock::wide;

use super::facts::Object;

// The CLCTL_ operations: control codes without the kind of object.
const CHARACTERISTICS: u32 = 5;
const FLAGS: u32 = 9;
const CLASS_INFO: u32 = 13;
const RESOURCE_TYPE: u32 = 45;
const ID: u32 = 57;
const FQDN: u32 = 61;
const RO_COMMON: u32 = 85;
const COMMON: u32 = 89;
const RO_PRIVATE: u32 = 125;
const PRIVATE: u32 = 129;
const DISK_INFO_EX: u32 = 497;
const AVAILABLE_DISKS_EX: u32 = 501;
const SHARED_VOLUME_INFO: u32 = 549;

/// These are sent to every object, which refuses those that do not apply. `read.c` has the same
/// list.
pub(super) const OPERATIONS: [u32; 13] = [
    CHARACTERISTICS,
    FLAGS,
    CLASS_INFO,
    RESOURCE_TYPE,
    ID,
    FQDN,
    RO_COMMON,
    COMMON,
    RO_PRIVATE,
    PRIVATE,
    DISK_INFO_EX,
    AVAILABLE_DISKS_EX,
    SHARED_VOLUME_INFO,
];

pub(super) fn decode(object: &mut Object<'_>, operation: u32, output: &[u8]) {
    match operation {
        _ if output.is_empty() => {}
        CHARACTERISTICS => object.add("Characteristics", number(&output[..4])),
        FLAGS => object.add("Flags", number(&output[..4])),
        CLASS_INFO => object.add("ResourceClass", number(&output[..4])),
        RESOURCE_TYPE => object.add("ResourceType", text(output)),
        ID => object.add("Id", text(output)),
        FQDN => object.add("Fqdn", text(output)),
        RO_COMMON | COMMON => add_properties(object, "Common", output),
        RO_PRIVATE | PRIVATE => add_properties(object, "Private", output),
        DISK_INFO_EX => add_disks(object, object.name, output),
        AVAILABLE_DISKS_EX => add_disks(object, "", output),
        SHARED_VOLUME_INFO => {
            // The offsets are those of CLUS_CSV_VOLUME_INFO.
            let info = property_list::parse_values(output).expect("a value list")[0].data;
            object.add("SharedVolume.FaultState", number(&info[12..16]));
            object.add("SharedVolume.Name", text(&info[20..]));
            object.add("SharedVolume.VolumeName", text(&info[540..]));
        }
        _ => panic!("operation {operation} has no decoder"),
    }
}

fn add_properties(object: &mut Object<'_>, prefix: &str, list: &[u8]) {
    for property in property_list::parse(list).expect("a property list") {
        let fact = format!("{prefix}.{}", property.name);
        match property.value().expect("a well-formed value") {
            Value::Sz(text) | Value::ExpandSz(text) | Value::ExpandedSz(text) => {
                object.add(&fact, text)
            }
            Value::MultiSz(texts) => object.add(&fact, texts),
            Value::Word(value) => object.add(&fact, value),
            Value::Dword(value) => object.add(&fact, value),
            Value::Long(value) => object.add(&fact, value),
            Value::LargeInteger(value) => object.add(&fact, value),
            Value::ULargeInteger(value) | Value::FileTime(value) => object.add(&fact, value),
            Value::Binary(data) | Value::SecurityDescriptor(data) | Value::Other { data, .. } => {
                object.add(&fact, BASE64_STANDARD.encode(data));
            }
        }
    }
}

fn add_disks(object: &mut Object<'_>, resource: &str, list: &[u8]) {
    let entries = property_list::parse_values(list).expect("a value list");
    // Each disk's entries start with its signature.
    for entries in entries.chunk_by(|_, next| next.syntax != syntax::DISK_SIGNATURE) {
        let find = |wanted| {
            entries.iter().find(|entry| entry.syntax == wanted).expect("a complete disk").data
        };
        let disk_number = number(find(syntax::DISK_NUMBER)).to_string();
        let mut disk = object.other("disk", &disk_number);
        disk.add("Resource", resource);
        disk.add("Signature", number(find(syntax::DISK_SIGNATURE)));
        disk.add("Size", number(find(syntax::DISK_SIZE)));

        // The offsets are those of CLUS_PARTITION_INFO_EX.
        let partition = find(syntax::PARTITION_INFO_EX);
        disk.add("DeviceName", text(&partition[4..]));
        disk.add("VolumeLabel", text(&partition[524..]));
        disk.add("FileSystem", text(&partition[1056..]));
        disk.add("VolumeName", volume_name(&partition[1144..1160]));
    }
}

/// The first three parts of a GUID are little-endian.
fn volume_name(guid: &[u8]) -> String {
    let [first, second, third] = [&guid[..4], &guid[4..6], &guid[6..8]].map(number);
    let rest = format!("{:016x}", number(&guid[8..]).swap_bytes());
    format!(r"\\?\Volume{{{first:08x}-{second:04x}-{third:04x}-{}-{}}}\", &rest[..4], &rest[4..])
}

fn number(little_endian: &[u8]) -> u64 {
    little_endian.iter().rev().fold(0, |number, byte| (number << 8) | u64::from(*byte))
}

fn text(bytes: &[u8]) -> String {
    wide::decode(bytes).expect("UTF-16 text")
}
