//! Decodes text files: UTF-8, or UTF-16 with a byte order mark (BOM) as Windows writes it. kubectl accepts the same
//! encodings, but replaces invalid bytes. Squall instead rejects a file with invalid bytes, and reports the line.

/// Decodes the bytes of a file. Text has no NUL, at which a YAML parser would silently stop.
pub fn text(bytes: &[u8]) -> Result<String, String> {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    match text.split_once(if is_malformed { char::REPLACEMENT_CHARACTER } else { '\0' }) {
        None => Ok(text.into_owned()),
        Some((before, _)) => Err(format!(
            "line {} is neither UTF-8 text nor UTF-16 with a byte order mark: save the file as UTF-8",
            before.split('\n').count()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_decodes_utf8_and_utf16() {
        for sample in ["", "a", "name: café\r\nemoji: 🦀\n", "이름: 쿠비아"] {
            let units: Vec<u16> = sample.encode_utf16().collect();
            let little: Vec<u8> = units.iter().flat_map(|unit| unit.to_le_bytes()).collect();
            let big: Vec<u8> = units.iter().flat_map(|unit| unit.to_be_bytes()).collect();
            for bytes in [
                sample.as_bytes().to_vec(),
                [b"\xef\xbb\xbf", sample.as_bytes()].concat(),
                [&b"\xff\xfe"[..], &little].concat(),
                [&b"\xfe\xff"[..], &big].concat(),
            ] {
                assert_eq!(text(&bytes).as_deref(), Ok(sample), "{bytes:?}");
            }
        }
    }

    #[test]
    fn invalid_text_reports_its_line() {
        for (bytes, line) in [
            (&b"a: 1\nb: caf\xe9\n"[..], 2),
            (b"it\x92s \x93so\x94", 1),
            (b"\n\na: \xc4\xed\xba\xf1\xbe\xc6", 3),
            (b"a\0:\0 \x001\0", 1),
            (b"\0a\0:\0 \x001", 1),
            (b"\xff\xfea\0\n\0:", 2),
            (b"\xff\xfe\0\xd8a\0", 1),
        ] {
            let problem = text(bytes).unwrap_err();
            assert!(problem.starts_with(&format!("line {line} is neither UTF-8")), "{problem}");
        }
    }
}
