//! Text encoding detection. `reg export` and Windows PowerShell write UTF-16, newer programs UTF-8,
//! and old ones the system code page. The only declaration is a byte order mark, which may be
//! missing.

/// How much of a file is sampled to detect the encoding.
const SAMPLE_BYTES: usize = 4096;

/// Decodes a file. Invalid sequences become U+FFFD, and NULs are removed.
pub(super) fn decode(bytes: &[u8]) -> String {
    let text = match bytes {
        [0xFF, 0xFE, rest @ ..] => decode_utf16(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => decode_utf16(rest, u16::from_be_bytes),
        [0xEF, 0xBB, 0xBF, rest @ ..] => String::from_utf8_lossy(rest).into_owned(),
        _ => match count_zeros(bytes) {
            // Latin text in UTF-16 has a zero in every second byte.
            (even, odd) if odd > even && odd * 4 > bytes.len().min(SAMPLE_BYTES) => {
                decode_utf16(bytes, u16::from_le_bytes)
            }
            (even, odd) if even > odd && even * 4 > bytes.len().min(SAMPLE_BYTES) => {
                decode_utf16(bytes, u16::from_be_bytes)
            }
            _ => match std::str::from_utf8(bytes) {
                Ok(text) => text.to_owned(),
                // A truncated file may end within a character.
                Err(error) if error.error_len().is_none() => {
                    String::from_utf8_lossy(bytes).into_owned()
                }
                // The code page is unknown, so read the bytes as Latin-1.
                Err(_) => bytes.iter().map(|byte| char::from(*byte)).collect(),
            },
        },
    };

    if text.contains('\0') { text.replace('\0', "") } else { text }
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> String {
    let units = bytes.as_chunks().0.iter().copied().map(unit);
    char::decode_utf16(units).map(|ch| ch.unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
}

/// Counts the zero bytes at even and at odd offsets of the sample.
fn count_zeros(bytes: &[u8]) -> (usize, usize) {
    let sample = &bytes[..bytes.len().min(SAMPLE_BYTES)];
    let count = |from| sample.iter().skip(from).step_by(2).filter(|byte| **byte == 0).count();
    (count(0), count(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf8_utf16_and_latin1_are_detected() {
        let text = "[=== Größe ===]\r\n";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        let with_bom = |bom: &[u8], bytes: &[u8]| [bom, bytes].concat();
        let latin: Vec<u8> =
            text.chars().map(|ch| u8::try_from(u32::from(ch)).expect("latin")).collect();
        for bytes in [
            with_bom(&[0xFF, 0xFE], &little),
            with_bom(&[0xFE, 0xFF], &big),
            with_bom(&[0xEF, 0xBB, 0xBF], text.as_bytes()),
            little,
            big,
            text.as_bytes().to_vec(),
            latin,
        ] {
            assert_eq!(decode(&bytes), text, "{bytes:02x?}");
        }
        assert_eq!(decode(&"Grö".as_bytes()[..3]), "Gr\u{FFFD}", "truncated within a character");
        assert_eq!(decode(&[0xFF, 0xFE, 0x00]), "");
        assert_eq!(decode(b""), "");
    }
}
