//! Removes the debug information from the Windows programs and DLLs in the template from which each
//! node's Wine prefix is copied.
//!
//! It is three quarters of a prefix on Debian, and every node would get a copy. Debuggers do not
//! miss it, because Wine runs the originals in its own installation.

use std::path::Path;
use std::{fs, io};

use object::LittleEndian;
use object::pe::{ImageDosHeader, ImageFileHeader, ImageSectionHeader};
use object::read::coff::CoffHeader;
use wolfden_os::atomic_files;

/// Strips every program and DLL below a folder. Other files are left alone.
pub(super) fn strip_tree(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let kind = entry.file_type()?;
        if kind.is_dir() {
            strip_tree(&entry.path())?;
        } else if kind.is_file()
            && let Some(stripped) = strip(&fs::read(entry.path())?)
        {
            atomic_files::replace_without_sync(&entry.path(), &stripped)?;
        }
    }
    Ok(())
}

/// Cuts off the debug sections and symbols at the end of a PE file; `None` if there are no such
/// sections. The sections stay in the section table without content, so the layout in memory does
/// not change.
fn strip(image: &[u8]) -> Option<Vec<u8>> {
    let header_offset =
        ImageDosHeader::parse(image).ok()?.nt_headers_offset() as usize + b"PE\0\0".len();
    // Parsing the header advances the offset to the section table.
    let mut table_offset = header_offset as u64;
    let header = ImageFileHeader::parse(image, &mut table_offset).ok()?;
    let sections = header.sections(image, table_offset).ok()?;
    let strings = header.symbols(image).ok()?.strings();

    let is_debug = |section: &ImageSectionHeader| {
        section.name(strings).is_ok_and(|name| name.starts_with(b".debug"))
    };
    let kept_count = sections.iter().rposition(|section| !is_debug(section))? + 1;
    let kept_bytes = sections.iter().nth(kept_count)?.pointer_to_raw_data.get(LittleEndian);
    let mut stripped = image.get(..kept_bytes as usize)?.to_vec();

    let (header, _) =
        object::from_bytes_mut::<ImageFileHeader>(stripped.get_mut(header_offset..)?).ok()?;
    header.pointer_to_symbol_table.set(LittleEndian, 0);
    header.number_of_symbols.set(LittleEndian, 0);

    let table = stripped.get_mut(usize::try_from(table_offset).ok()?..)?;
    let (table, _) =
        object::slice_from_bytes_mut::<ImageSectionHeader>(table, sections.len()).ok()?;
    for section in &mut table[kept_count..] {
        section.pointer_to_raw_data.set(LittleEndian, 0);
        section.size_of_raw_data.set(LittleEndian, 0);
    }
    // A long name refers to the symbols' strings, which are gone.
    for section in table.iter_mut().filter(|section| section.name.starts_with(b"/")) {
        section.name = *b".unnamed";
    }
    Some(stripped)
}
