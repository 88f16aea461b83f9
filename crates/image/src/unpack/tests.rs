//! Tests the rules for layers, and hostile layers. `tests/integration/interfaces/image_trees.rs` compares trees with umoci's.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use tar::EntryType;
use tempfile::{TempDir, tempdir};

use super::Unpacker;
use crate::error::assert_fails;
use crate::settings::Limits;
use crate::testing::{self, ImageBuilder, Layer, gzip};
use crate::{Capabilities, ErrorKind, Result, digest};

const LIMITS: Limits = Limits { bytes: 4 << 20, entries: 100 };

/// Unpacks layers into the subdirectory `root`.
fn unpack(dir: &TempDir, layers: &[Vec<u8>]) -> Result<u64> {
    let mut unpacker = Unpacker::new(&dir.path().join("root"), LIMITS)?;
    for layer in layers {
        unpacker.apply(gzip(layer).as_slice(), &digest::sha256(layer).try_into().unwrap())?;
    }
    unpacker.finish(&dir.path().join("metadata"))
}

/// Builds a layer from words of the forms `file`, `directory/`, `link->target` and `hard-link=target`.
fn layer(words: &str) -> Vec<u8> {
    let add = |layer: Layer, word: &str| match (word.split_once("->"), word.split_once('=')) {
        (Some((path, target)), _) => layer.symlink(path, target),
        (_, Some((path, target))) => layer.hard_link(path, target),
        _ if word.ends_with('/') => layer.dir(word, 0o555),
        _ => layer.file(word, 0o444, b"new"),
    };
    words.split_whitespace().fold(Layer::new(), add).to_bytes()
}

/// Lists a tree, with the contents of each directory in parentheses.
fn listing(dir: &Path) -> String {
    let describe = |entry: fs::DirEntry| match entry.file_type().unwrap().is_dir() {
        true => format!("{}({})", entry.file_name().display(), listing(&entry.path())),
        false => entry.file_name().display().to_string(),
    };
    let mut names: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| describe(entry.unwrap())).collect();
    names.sort();
    names.join(" ")
}

#[test]
fn upper_layer_replaces_and_hides_only_lower_entries() {
    for (lower, upper, expected) in [
        ("d/a d/b", "d/ d/.wh.a x/.wh.y", "d(b)"),
        ("d/a", ".wh.d d/b", "d(b)"),
        ("d/a", "d/b .wh.d", "d(b)"),
        ("d/a d/e/a", "d/e/b d/.wh..wh..opq d/c", "d(c e(b))"),
        ("a .wh.a", "b .wh.b", "a b"),
        ("d/a f", "d f/", "d f()"),
        ("d/a l->d", "l/b l/.wh.a", "d(b) l"),
        ("d/a l->d", "l/ l/.wh..wh..opq", "d(a) l()"),
        ("d/a l->d", ".wh.l", "d(a)"),
        ("l->new/dir", "l/a", "l new(dir(a))"),
        ("a", "b=a .wh.a", "b"),
    ] {
        let dir = tempdir().unwrap();
        unpack(&dir, &[layer(lower), layer(upper)]).unwrap();
        assert_eq!(listing(&dir.path().join("root")), expected, "{lower} + {upper}");
    }
}

#[test]
fn no_entry_reaches_outside_the_root() {
    for (lower, upper, is_accepted) in [
        ("OUT/file OUT/new OUT/", "OUT/.wh.file", true),
        ("l->OUT", "l/file l/new l/dir/", true),
        ("l->OUT", "l/.wh.file l/.wh..wh..opq", true),
        ("l->OUT", "l/", true),
        ("l->OUT/file", "l", true),
        ("l->OUT m->missing/../l", "m/file", true),
        ("d/a d->OUT d/file", "", true),
        ("l->OUT/file h=l", "h", true),
        ("", "l->OUT .wh.l .wh..wh..opq", true),
        ("h=OUT/file", "", false),
        ("l->OUT", "h=l/file", false),
        (".->OUT file", "", false),
        ("", ".wh...", false),
    ] {
        for is_absolute in [true, false] {
            let dir = tempdir().unwrap();
            let outside = dir.path().join("outside");
            fs::create_dir(&outside).unwrap();
            fs::write(outside.join("file"), "original").unwrap();
            let status = |name| fs::metadata(outside.join(name)).unwrap();
            let state = || ["", "file"].map(status).map(|it| (it.mode(), it.len(), it.nlink(), it.mtime()));
            let before = state();
            let target = if is_absolute { outside.to_str().unwrap() } else { "../outside" };
            let result = unpack(&dir, &[lower, upper].map(|words| layer(&words.replace("OUT", target))));
            assert_eq!(result.is_ok(), is_accepted, "{lower} + {upper}: {result:?}");
            assert_eq!((state(), listing(&outside).as_str()), (before, "file"), "{lower} + {upper}");
        }
    }
}

#[test]
fn malformed_and_oversized_layers_are_refused() {
    let with_pax = |key, value: &[u8]| Layer::new().pax(key, value).file("a", 0o644, b"").to_bytes();
    for (bytes, expected) in [
        // The content is absent, so only the header can have caused the refusal.
        (with_pax("size", b"18446744073709551615"), "larger than 4.0 MiB"),
        (vec![0; 5 << 20], "larger than 4.0 MiB"),
        (with_pax("comment", &vec![b'x'; 1 << 20]), "header is larger"),
        (with_pax("uid", b"4294967296"), "PAX header is malformed"),
        (with_pax("GNU.sparse.major", b"1"), "sparse"),
        (Layer::new().raw_pax(b"0 a=b\n").dir("a", 0).to_bytes(), "PAX header is malformed"),
        (layer(&"a ".repeat(101)), "more than 100 entries"),
        (layer(&"a/".repeat(101)), "more than 100 entries"),
        (layer(&"a/".repeat(129)), "128 levels"),
        (layer(&format!("l->{0} l/{0}", "a/".repeat(70))), "128 levels"),
        (layer(&"a".repeat(256)), "too long"),
        (layer("l->l l/a"), "too many levels"),
        (layer("a a/b"), "not a directory"),
        (layer("d/ h=d"), "hard link"),
        (layer("a")[..513].to_vec(), "truncated"),
        (vec![b'x'; 2000], "not a tar archive"),
    ] {
        assert_fails(unpack(&tempdir().unwrap(), &[bytes]), ErrorKind::Invalid, expected);
    }
}

#[test]
fn layer_needs_no_padding_or_end_marker() {
    assert_eq!(unpack(&tempdir().unwrap(), &[layer("a")[..515].to_vec(), Vec::new()]), Ok(3));
}

#[test]
fn runs_of_zeros_keep_their_place() {
    let dir = tempdir().unwrap();
    let content = [vec![0; 1 << 19], vec![1], vec![0; 1 << 19]].concat();
    unpack(&dir, &[Layer::new().file("a", 0o644, &content).to_bytes()]).unwrap();
    assert!(fs::read(dir.path().join("root/a")).unwrap() == content);
}

#[test]
fn owners_modes_and_capabilities_are_recorded() {
    // The byte 10 is a newline, which also ends a PAX record.
    let capability = [1, 0, 0, 2, 10, 4, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0];
    let lower = Layer::new()
        .dir("tmp", 0o1777)
        .dir("locked", 0)
        .file("locked/su", 0o4111, b"")
        .entry(EntryType::Char, "null", 0o666, "", b"")
        .pax("SCHILY.xattr.security.capability", &capability)
        .file("ping", 0o755, b"")
        .owner(7, 8)
        .file("replaced", 0o644, b"")
        .file("removed", 0o600, b"");
    let upper = Layer::new().file("replaced", 0o644, b"").hard_link("a link", "removed").file(".wh.removed", 0, b"");
    let dir = tempdir().unwrap();
    let image = ImageBuilder::new().layer(lower).layer(upper).load(&testing::store(dir.path()).unwrap(), "a").unwrap();

    let records = image.metadata().unwrap().map(Result::unwrap);
    let mut records: Vec<_> =
        records.map(|it| format!("{} {}:{} {:o}", it.path.display(), it.uid, it.gid, it.mode)).collect();
    records.sort();
    assert_eq!(records, ["/a link 7:8 600", "/locked 0:0 0", "/locked/su 0:0 4111", "/ping 0:0 755"]);
    let capabilities = image.file_metadata("ping").unwrap().unwrap().capabilities;
    assert_eq!(capabilities, Some(Capabilities { permitted: 0x1_0000_040a, effective: true }));
    let on_disk = ["tmp", "locked", "locked/su", "null"].map(|path| image.root().join(path).metadata().unwrap().mode());
    assert_eq!(on_disk, [0o41777, 0o40700, 0o100_511, 0o100_666]);
}
