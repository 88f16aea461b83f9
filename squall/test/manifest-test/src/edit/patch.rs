//! Writes an edit as a patch that `git apply` accepts and that is safe to print.
//!
//! A patch has no way to escape the lines of a file. A line is unsafe to print if it has a control character, a CI log
//! command or the value of a Secret. If the usual patch would show an unsafe line, its context is cut to one line after
//! each change. If an unsafe line remains, the edit becomes a binary patch, which refers to the old text only by
//! offsets.

use std::io::{self, Write};

use flate2::Compression;
use flate2::write::ZlibEncoder;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use similar::{Algorithm, DiffTag, capture_diff_slices};
use squall_manifest_files::rewrite::Rewrite;
use squall_objects::escape::visible;
use squall_why::masking::Origin;

use crate::redaction::SecretValues;

/// The digits of git's base85.
const BASE85: &[u8; 85] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~";
/// The maximum number of bytes on a line of a binary patch. Each line starts with a letter from [`LINE_LENGTHS`], which
/// encodes the line's length.
const BYTES_PER_LINE: usize = 52;
const LINE_LENGTHS: &[u8; BYTES_PER_LINE] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/// One delta instruction inserts at most `MAX_INSERT` bytes, or copies at most `MAX_COPY` bytes.
const MAX_INSERT: usize = 0x7f;
const MAX_COPY: usize = 0xffff;
/// The instruction that copies bytes of the old file. Four bytes of offset and two bytes of length follow.
const COPY: u8 = 0xbf;

/// Returns an edit in the format of `git diff`.
pub fn git_diff(rewrite: &Rewrite, secrets: &SecretValues) -> io::Result<String> {
    let (old, new) = (&rewrite.file.content.text, &rewrite.text);
    let mode = if rewrite.file.exists { "" } else { "new file mode 100644\n" };
    let header = format!("diff --git {} {}\n{mode}", rewrite.label("a"), rewrite.label("b"));
    // Squall wrote only the added lines.
    let origin = |line: &str| if line.starts_with(['+', '@']) { Origin::Squall } else { Origin::Input };
    let shows_secret = |line: &str| secrets.redacted(line, origin(line)) != line;
    let is_safe = |hunks: &String| hunks.lines().all(|line| is_printable(line) && !shows_secret(line));
    // `Rewrite::hunks` treats a lone carriage return as a line break, but git does not. Do not use it for a file with a
    // lone carriage return.
    let usual = Some(rewrite.hunks()).filter(|_| old.lines().all(|line| !line.contains('\r')));
    if let Some(hunks) = usual.filter(is_safe).or_else(|| minimal_hunks(old, new).filter(is_safe)) {
        return Ok(header + &rewrite.file_names() + &hunks);
    }
    let old_id = if rewrite.file.exists { blob_id(old) } else { "0".repeat(2 * SHA1_FOR_LEGACY_USE_ONLY.output_len()) };
    let delta = delta(old.as_bytes(), new.as_bytes());
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(&delta)?;
    let lines: String = encoder.finish()?.chunks(BYTES_PER_LINE).map(base85_line).collect();
    Ok(format!(
        "# The next patch is binary, because its text would show a Secret's value or a control sequence.\n\
         {header}index {old_id}..{}\nGIT binary patch\ndelta {}\n{lines}\n",
        blob_id(new),
        delta.len()
    ))
}

/// Whether a line needs no escapes. Tabs and byte order marks are harmless.
fn is_printable(line: &str) -> bool {
    let line = line.replace(['\t', '\u{feff}'], " ");
    visible(&line) == line
}

/// Returns hunks whose only context is the line after each change.
///
/// Without that line, git would apply the hunk only at the end of the file. Returns `None` if the edit appends to a
/// one-line file, because git would apply such a hunk only to an empty file.
fn minimal_hunks(old: &str, new: &str) -> Option<String> {
    let [old, new] = [old, new].map(|text| text.split_inclusive('\n').collect::<Vec<_>>());
    let operations = capture_diff_slices(Algorithm::Myers, &old, &new);
    let mut hunks = String::new();
    let (mut old_start, mut new_start) = (0, 0);
    for run in operations.chunk_by(|one, next| (one.tag() == DiffTag::Equal) == (next.tag() == DiffTag::Equal)) {
        let old_end = old_start + run.iter().map(|operation| operation.old_range().len()).sum::<usize>();
        let new_end = new_start + run.iter().map(|operation| operation.new_range().len()).sum::<usize>();
        if run[0].tag() != DiffTag::Equal {
            let (removed, added) = (&old[old_start..old_end], &new[new_start..new_end]);
            let context = &old[old_end..old.len().min(old_end + 1)];
            if old_start == 1 && removed.is_empty() && context.is_empty() {
                return None;
            }
            let range = |start: usize, count: usize| format!("{},{count}", start + usize::from(count > 0));
            let before = range(old_start, removed.len() + context.len());
            hunks.push_str(&format!("@@ -{before} +{} @@\n", range(new_start, added.len() + context.len())));
            for (sign, lines) in [('-', removed), ('+', added), (' ', context)] {
                let ending = |line: &str| if line.ends_with('\n') { "" } else { "\n\\ No newline at end of file\n" };
                hunks.extend(lines.iter().map(|line| format!("{sign}{line}{}", ending(line))));
            }
        }
        (old_start, new_start) = (old_end, new_end);
    }
    Some(hunks)
}

/// Returns the name that git gives to the contents of a file.
fn blob_id(text: &str) -> String {
    let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, format!("blob {}\0{text}", text.len()).as_bytes());
    hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the instructions that build `new` from `old`, in the "deltified representation" of `gitformat-pack(5)`.
fn delta(old: &[u8], new: &[u8]) -> Vec<u8> {
    let mut delta = Vec::new();
    for mut size in [old.len(), new.len()] {
        while size > 0x7f {
            delta.push(size.to_le_bytes()[0] | 0x80);
            size >>= 7;
        }
        delta.push(size.to_le_bytes()[0]);
    }
    let mut position = 0;
    for operation in capture_diff_slices(Algorithm::Myers, old, new) {
        let bytes = &new[position..position + operation.new_range().len()];
        position += bytes.len();
        if operation.tag() == DiffTag::Equal {
            for (offset, chunk) in operation.old_range().step_by(MAX_COPY).zip(bytes.chunks(MAX_COPY)) {
                delta.extend([&[COPY], &offset.to_le_bytes()[..4], &chunk.len().to_le_bytes()[..2]].concat());
            }
        } else {
            bytes.chunks(MAX_INSERT).for_each(|chunk| delta.extend([&chunk.len().to_le_bytes()[..1], chunk].concat()));
        }
    }
    delta
}

fn base85_line(bytes: &[u8]) -> String {
    let mut line = String::from(char::from(LINE_LENGTHS[bytes.len() - 1]));
    for group in bytes.chunks(4) {
        let number = (0..4).fold(0, |number, index| (number << 8) | usize::from(*group.get(index).unwrap_or(&0)));
        line.extend((0..5).rev().map(|power| char::from(BASE85[number / BASE85.len().pow(power) % BASE85.len()])));
    }
    line + "\n"
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::process::Command;
    use std::time::SystemTime;

    use squall_manifest_files::rewrite::Files;

    use super::*;
    use crate::fixtures::model;

    /// Returns the patch for an edit. Asserts that the patch is safe to print, and that `git apply` produces `new`.
    fn applied_patch(name: &str, old: Option<&str>, new: &str) -> String {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(name);
        old.inspect(|old| fs::write(&path, old).unwrap());
        let file = Files::new(directory.path(), SystemTime::now()).open(&path).unwrap();
        let secret = model("{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {a: CANARY}}");
        let patch = git_diff(
            &Rewrite { file, text: new.to_owned() },
            &SecretValues::of(&[secret], &crate::SecretSources::default()),
        )
        .unwrap();
        assert!(patch.lines().all(is_printable) && !patch.contains("CANARY"), "{patch:?}");
        fs::write(directory.path().join("patch"), &patch).unwrap();
        let mut git = Command::new("git");
        git.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        let output = git.args(["apply", "patch"]).current_dir(directory.path()).output().unwrap();
        assert!(output.status.success(), "{output:?}\n{old:?}\n{patch}");
        assert_eq!(fs::read_to_string(path).unwrap(), new, "{patch}");
        patch
    }

    #[test]
    fn file_names_are_quoted_in_octal() {
        for (name, label) in [
            ("my wéb.yaml", "a/my wéb.yaml"),
            ("a##[error]é\u{202e}", r#""a/a##\133error]é\342\200\256""#),
            ("##vso[a]", r#""a/##vso\133a]""#),
            ("a\n\"\\\u{9b}", r#""a/a\012\042\134\302\233""#),
        ] {
            assert!(applied_patch(name, Some("a: 1\n"), "a: 2\n").contains(&format!("--- {label}\n")), "{label}");
            applied_patch(name, Some("a: 1\nb: CANARY\n"), "a: 2\nb: CANARY\n");
        }
    }

    #[test]
    fn git_applies_every_edit_around_a_line_that_cannot_be_printed() {
        for hidden in ["b: CANARY", "# ##[error]a", "  ::error::a", "# \u{1b}[2J\u{202e}", "# a\rb: c"] {
            let old = ["a: 1", "c: 1", hidden, "c: 1", "d: 1"].map(|line| format!("{line}\n"));
            for place in 0..=old.len() {
                let new = [old[..place].concat(), "new: 1\n".to_owned(), old[place..].concat()].concat();
                let patch = applied_patch("a.yaml", Some(&old.concat()), &new);
                assert_eq!(patch.contains("\n+new: 1\n"), place != 2, "{patch}");
            }
            let long = "# text\r\n".repeat(MAX_COPY / 4);
            let addition = "new: 1\n".repeat(MAX_INSERT);
            for (old, new) in [
                (Some(old.concat()), old.concat().replace(": 1", ": 2")),
                (Some(format!("{hidden}\na: 1")), format!("{hidden}\na: 1\nnew: 1")),
                (Some(format!("{hidden}\n")), format!("{hidden}\nnew: 1\n")),
                (Some(format!("{long}{hidden}")), format!("{long}{hidden}\n{addition}")),
                (None, "# ##[error]a\n".to_owned()),
            ] {
                applied_patch("a.yaml", old.as_deref(), &new);
            }
        }
    }
}
