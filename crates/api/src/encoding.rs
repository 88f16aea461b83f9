//! Decodes text files: UTF-8, or UTF-16 with a byte order mark (BOM) as Windows writes it. kubectl accepts the same
//! encodings, but replaces invalid bytes. Squall instead rejects a file with invalid bytes, and reports the line and
//! the likely encoding.

/// The BOM of little-endian UTF-16.
const UTF16_LE_BOM: &[u8] = &[0xff, 0xfe];
/// The BOM of big-endian UTF-16.
const UTF16_BE_BOM: &[u8] = &[0xfe, 0xff];
/// The optional BOM of UTF-8, which is ignored.
const UTF8_BOM: char = '\u{feff}';
/// The hint at the end of every error.
const HINT: &str = "save the file as UTF-8";

/// Decodes the bytes of a file. The error names the likely encoding and suggests a fix.
pub fn text(bytes: Vec<u8>) -> Result<String, String> {
    if let Some(rest) = bytes.strip_prefix(UTF16_LE_BOM) {
        return utf16(rest, u16::from_le_bytes);
    }
    if let Some(rest) = bytes.strip_prefix(UTF16_BE_BOM) {
        return utf16(rest, u16::from_be_bytes);
    }
    if let [0, 1..=u8::MAX, ..] | [1..=u8::MAX, 0, ..] = bytes.as_slice() {
        return Err(format!("the file is probably UTF-16 without a byte order mark: {HINT}"));
    }
    let text = String::from_utf8(bytes).map_err(|error| {
        let valid = error.utf8_error().valid_up_to();
        invalid_utf8_message(error.as_bytes(), valid)
    })?;
    Ok(text.strip_prefix(UTF8_BOM).map(str::to_owned).unwrap_or(text))
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().map(|pair| unit(*pair))).collect();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(format!("the file has a UTF-16 byte order mark but is not valid UTF-16: {HINT}")),
    }
}

/// Describes the first byte that is not valid UTF-8.
fn invalid_utf8_message(bytes: &[u8], valid: usize) -> String {
    let (before, after) = bytes.split_at_checked(valid).unwrap_or((bytes, &[]));
    let line = before.iter().filter(|byte| **byte == b'\n').count().saturating_add(1);
    let byte = after.first().copied().unwrap_or_default();
    format!("line {line} has the byte 0x{byte:02x}, which is not UTF-8 but probably {}: {HINT}", guess_encoding(after))
}

/// Guesses the encoding of non-UTF-8 text. In Western languages, accented letters occur alone or in pairs, while other
/// scripts have whole words of non-ASCII bytes.
fn guess_encoding(bytes: &[u8]) -> &'static str {
    /// The bytes that are undefined in Windows-1252.
    const UNDEFINED: [u8; 5] = [0x81, 0x8d, 0x8f, 0x90, 0x9d];
    let is_western = |run: &[u8]| run.len() <= 2 && !run.iter().any(|byte| UNDEFINED.contains(byte));
    if bytes.split(u8::is_ascii).all(is_western) {
        "Windows-1252"
    } else {
        "the code page of another language, such as EUC-KR, GBK, Shift-JIS or Windows-1251"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_decodes_utf8_and_utf16() {
        let text_of = |bytes: &[u8]| text(bytes.to_vec());
        for sample in ["", "a", "name: café\r\nemoji: 🦀\n", "이름: 쿠비아"] {
            let units: Vec<u16> = sample.encode_utf16().collect();
            let little: Vec<u8> = units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
            let big: Vec<u8> = units.iter().flat_map(|unit| unit.to_be_bytes()).collect();
            for bytes in [
                sample.as_bytes().to_vec(),
                [b"\xef\xbb\xbf", sample.as_bytes()].concat(),
                [UTF16_LE_BOM, &little].concat(),
                [UTF16_BE_BOM, &big].concat(),
            ] {
                assert_eq!(text_of(&bytes).as_deref(), Ok(sample), "{bytes:?}");
            }
        }
    }

    #[test]
    fn invalid_text_reports_line_and_likely_encoding() {
        for (bytes, expected) in [
            (&b"a: 1\nb: caf\xe9\n"[..], "line 2 has the byte 0xe9, which is not UTF-8 but probably Windows-1252:"),
            (b"it\x92s \x93so\x94", "line 1 has the byte 0x92, which is not UTF-8 but probably Windows-1252:"),
            (
                b"\n\na: \xc4\xed\xba\xf1\xbe\xc6",
                "line 3 has the byte 0xc4, which is not UTF-8 but probably the code page",
            ),
            (b"a\0:\0 \x001\0", "the file is probably UTF-16 without a byte order mark"),
            (b"\0a\0:\0 \x001", "the file is probably UTF-16 without a byte order mark"),
            (b"\xff\xfea\0:", "the file has a UTF-16 byte order mark but is not valid UTF-16"),
            (b"\xff\xfe\0\xd8a\0", "the file has a UTF-16 byte order mark but is not valid UTF-16"),
        ] {
            let problem = text(bytes.to_vec()).unwrap_err();
            assert!(problem.starts_with(expected) && problem.ends_with(HINT), "{problem}");
        }
    }
}
