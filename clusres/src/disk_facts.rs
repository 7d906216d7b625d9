//! A Physical Disk's responses to the `STORAGE_*` control codes (reference 05), matching those of Windows for a disk
//! with one partition.
//!
//! A disk here is a folder, so some values are synthesized deterministically: the signature if none is set, the bus
//! address and volume names.

use std::path::{Path, PathBuf};

use resapi::codes::{control, win32};
use resapi::property_list::{build_values, syntax};
use resapi::{Control, Failure, Value};

use crate::place;

/// The partition can be used, and is always there: CLUSPROP_PIFLAG_STICKY and CLUSPROP_PIFLAG_USABLE.
const PARTITION_FLAGS: u32 = 1 | 4;
/// The longest name of a file.
const NAME_LIMIT: u32 = 255;
/// Names keep their case and may be in any language: FILE_CASE_PRESERVED_NAMES and FILE_UNICODE_ON_DISK.
const FILE_SYSTEM_FLAGS: u32 = 2 | 4;
const SECTOR_BYTES: u32 = 512;

/// The codes that [`Disk::control`] answers.
pub(crate) const ANSWERED: [u32; 5] = [
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO,
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX,
    control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_NUMBER_INFO,
    control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS,
    control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID,
];

/// A Physical Disk resource.
pub(crate) struct Disk {
    /// The folder.
    pub(crate) folder: PathBuf,
    /// The property of this name, or 0.
    pub(crate) signature: u32,
    /// Its drive for Windows programs.
    pub(crate) letter: Option<char>,
    /// Where the disks of the cluster lie.
    pub(crate) shared_dir: PathBuf,
}

impl Disk {
    /// The answer to a control code, if it is one of those.
    pub(crate) fn control(&self, code: u32, input: &[u8]) -> Control {
        match code {
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO => Control::Done(self.facts(false)),
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX => Control::Done(self.facts(true)),
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_NUMBER_INFO => {
                Control::Done([self.number().to_le_bytes(), SECTOR_BYTES.to_le_bytes()].concat())
            }
            control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS => {
                Control::Done(Value::MultiSz(vec![self.mount_point()]).bytes())
            }
            control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID => self.check(input),
            _ => Control::Default,
        }
    }

    fn facts(&self, is_long: bool) -> Vec<u8> {
        build_values(&self.values(is_long))
    }

    fn values(&self, is_long: bool) -> Vec<Value> {
        let (total, free) = self.space();
        let other = |syntax, data| Value::Other { syntax, data };
        let dword = |syntax, number: u32| other(syntax, number.to_le_bytes().to_vec());
        let mut partition = partition(self.letter, self.signature());
        let mut values = vec![
            dword(syntax::DISK_SIGNATURE, self.signature()),
            // Port, path and target are those of a single bus; the number of the disk is the unit.
            dword(syntax::SCSI_ADDRESS, self.number() << 24),
            dword(syntax::DISK_NUMBER, self.number()),
        ];
        if is_long {
            partition.extend([total.to_le_bytes(), free.to_le_bytes()].concat());
            partition.extend([self.number().to_le_bytes(), 1u32.to_le_bytes()].concat());
            partition.extend(volume_id(self.signature()));
            values.push(other(syntax::DISK_SIZE, total.to_le_bytes().to_vec()));
            values.push(other(syntax::PARTITION_INFO_EX, partition));
        } else {
            values.push(other(syntax::PARTITION_INFO, partition));
        }
        values
    }

    fn signature(&self) -> u32 {
        if self.signature == 0 { signature_of(&self.folder) } else { self.signature }
    }

    /// Its place among the disks of the cluster, from 1 on: the computer's own disk is 0.
    fn number(&self) -> u32 {
        all_disks(&self.shared_dir).iter().position(|folder| *folder == self.folder).map_or(1, |at| at as u32 + 1)
    }

    /// Bytes in all and bytes free; zeros when nobody knows.
    fn space(&self) -> (u64, u64) {
        rustix::fs::statvfs(&self.folder)
            .map_or((0, 0), |told| (told.f_blocks * told.f_frsize, told.f_bavail * told.f_frsize))
    }

    fn mount_point(&self) -> String {
        match self.letter {
            Some(letter) => format!("{}:\\", letter.to_ascii_uppercase()),
            None => self.folder.display().to_string(),
        }
    }

    /// Whether a path exists on this disk.
    fn check(&self, input: &[u8]) -> Control {
        let Some(path) = text(input) else {
            return refuse(win32::ERROR_INVALID_DATA, "a path is text that ends with a NUL".into());
        };
        match self.find(&path) {
            Some(file) if file.exists() => Control::done(),
            Some(_) => refuse(win32::ERROR_FILE_NOT_FOUND, format!("{path} does not exist on this disk")),
            None => {
                let text = format!("{path} is not on this disk, which is {}", self.mount_point());
                refuse(win32::ERROR_FILE_NOT_FOUND, text)
            }
        }
    }

    /// The file of a path: one of Windows begins with the drive, one of this system with the folder.
    fn find(&self, path: &str) -> Option<PathBuf> {
        let letter = self.letter.map(|letter| [letter.to_ascii_lowercase(), letter.to_ascii_uppercase()]);
        let on_drive = letter.and_then(|letter| path.strip_prefix(letter)).and_then(|rest| rest.strip_prefix(':'));
        match on_drive {
            Some(rest) => Some(self.folder.join(rest.replace('\\', "/").trim_start_matches('/'))),
            None => Path::new(path).starts_with(&self.folder).then(|| PathBuf::from(path)),
        }
    }
}

/// The disks of the cluster in order, whoever uses them.
fn all_disks(shared_dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(place::disks_in(shared_dir)).into_iter().flatten().flatten();
    let mut all: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    all.sort_unstable();
    all
}

/// The signature of a disk that no resource has given one: its name when it is one, else a number made of its path.
fn signature_of(folder: &Path) -> u32 {
    let name = folder.file_name().and_then(|name| name.to_str()).filter(|name| name.len() == 8);
    let named = name.and_then(|name| u32::from_str_radix(name, 16).ok()).filter(|signature| *signature != 0);
    // FNV-1a.
    let bytes = folder.as_os_str().as_encoded_bytes().iter();
    let made = || bytes.fold(0x811C_9DC5, |hash: u32, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193)).max(1);
    named.unwrap_or_else(made)
}

/// The folder of the disk with this signature, by the name in the folder of all disks.
pub(crate) fn name_of(shared_dir: &Path, signature: u32) -> String {
    let found = all_disks(shared_dir).into_iter().find(|folder| signature_of(folder) == signature);
    let name = found.and_then(|folder| folder.file_name()?.to_str().map(str::to_owned));
    name.unwrap_or_else(|| format!("{signature:08x}"))
}

/// The cluster's unused disks as a value list: the output of CLUSCTL_RESOURCE_TYPE_STORAGE_GET_AVAILABLE_DISKS or its
/// longer form. A Physical Disk selects one by its signature.
#[must_use]
pub fn free_disks(shared_dir: &Path, used: &[PathBuf], is_long: bool) -> Vec<u8> {
    let free = all_disks(shared_dir).into_iter().filter(|folder| !used.contains(folder));
    let disks = free.map(|folder| Disk { folder, signature: 0, letter: None, shared_dir: shared_dir.to_owned() });
    build_values(&disks.flat_map(|disk| disk.values(is_long)).collect::<Vec<_>>())
}

fn refuse(code: u32, text: String) -> Control {
    Control::Refused(Failure::new(code, text))
}

/// CLUS_PARTITION_INFO: flags, device, label, serial number, length of names, flags and name of the file system.
fn partition(letter: Option<char>, signature: u32) -> Vec<u8> {
    let device = match letter {
        Some(letter) => format!("{}:", letter.to_ascii_uppercase()),
        None => format!("\\\\?\\Volume{{{signature:08x}-0000-0000-0000-100000000000}}"),
    };
    let mut bytes = PARTITION_FLAGS.to_le_bytes().to_vec();
    bytes.extend(field(&device, 260));
    bytes.extend(field("", 260));
    bytes.extend([signature, NAME_LIMIT, FILE_SYSTEM_FLAGS].into_iter().flat_map(u32::to_le_bytes));
    bytes.extend(field("NTFS", 32));
    bytes
}

/// The GUID that the volume's name above has.
fn volume_id(signature: u32) -> [u8; 16] {
    let mut id = [0; 16];
    id[..4].copy_from_slice(&signature.to_le_bytes());
    id[10] = 0x10;
    id
}

/// Text in an array of this many characters.
fn field(text: &str, units: usize) -> Vec<u8> {
    let mut bytes: Vec<u8> = text.encode_utf16().take(units - 1).flat_map(u16::to_le_bytes).collect();
    bytes.resize(units * 2, 0);
    bytes
}

/// Text of two bytes a character, up to its NUL.
fn text(bytes: &[u8]) -> Option<String> {
    let units: Vec<u16> = bytes.chunks_exact(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
    let end = units.iter().position(|unit| *unit == 0)?;
    String::from_utf16(&units[..end]).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use resapi::property_list::parse_values;

    fn disk(folder: &Path) -> Disk {
        let disk = folder.join("disks/data");
        std::fs::create_dir_all(disk.join("Bases")).expect("the folder can be written");
        Disk { folder: disk, signature: 0x1234_ABCD, letter: Some('q'), shared_dir: folder.to_owned() }
    }

    fn wide(text: &str) -> Vec<u8> {
        text.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect()
    }

    #[test]
    fn facts_begin_with_the_signature_and_have_the_sizes_of_their_structures() {
        let shared = tempfile::tempdir().expect("a folder");
        let check = |code: u32, expected: &[(u32, usize)]| {
            let Control::Done(list) = disk(shared.path()).control(code, &[]) else { panic!("{code:#x} is answered") };
            let values = parse_values(&list).expect("a value list");
            let found: Vec<(u32, usize)> = values.iter().map(|value| (value.syntax, value.data.len())).collect();
            assert_eq!(found, expected);
            assert_eq!(values[0].data, 0x1234_ABCDu32.to_le_bytes());
        };
        let first = [(syntax::DISK_SIGNATURE, 4), (syntax::SCSI_ADDRESS, 4), (syntax::DISK_NUMBER, 4)];
        check(
            control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO,
            &[&first[..], &[(syntax::PARTITION_INFO, 1120)]].concat(),
        );
        let more = [(syntax::DISK_SIZE, 8), (syntax::PARTITION_INFO_EX, 1160)];
        check(control::CLUSCTL_RESOURCE_STORAGE_GET_DISK_INFO_EX, &[&first[..], &more].concat());
    }

    #[test]
    fn a_free_disk_is_found_again_by_its_signature() {
        let shared = tempfile::tempdir().expect("a folder");
        let disks: Vec<PathBuf> =
            ["0000004d", "data", "used"].map(|name| shared.path().join("disks").join(name)).into();
        disks.iter().for_each(|disk| std::fs::create_dir_all(disk).expect("the folder can be written"));
        let list = free_disks(shared.path(), &disks[2..], false);
        let values = parse_values(&list).expect("a value list");
        let signatures = values.iter().filter(|value| value.syntax == syntax::DISK_SIGNATURE);
        let signatures: Vec<u32> =
            signatures.filter_map(|value| Some(u32::from_le_bytes(*value.data.as_array()?))).collect();
        assert_eq!((signatures.len(), signatures[0]), (2, 0x4D));
        for (signature, disk) in signatures.into_iter().zip(&disks) {
            let found = crate::device::disk_folder(shared.path(), "", signature, 0);
            assert_eq!(found.expect("a disk"), *disk);
        }
        assert_eq!(
            crate::device::disk_folder(shared.path(), "", 5, 0).ok(),
            Some(shared.path().join("disks/00000005"))
        );
    }

    #[test]
    fn paths_are_looked_for_on_the_disk() {
        let shared = tempfile::tempdir().expect("a folder");
        let disk = disk(shared.path());
        let check = |path: &str, is_there: bool| {
            let answer = disk.control(control::CLUSCTL_RESOURCE_STORAGE_IS_PATH_VALID, &wide(path));
            assert_eq!(answer == Control::done(), is_there, "{path}: {answer:?}");
        };
        check("Q:\\", true);
        check("q:\\Bases", true);
        check("Q:\\Nothing", false);
        check("C:\\Bases", false);
        check(&disk.folder.join("Bases").display().to_string(), true);
        check("/tmp", false);
        let points = disk.control(control::CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS, &1u32.to_le_bytes());
        assert_eq!(points, Control::Done([wide("Q:\\"), vec![0, 0]].concat()));
    }
}
