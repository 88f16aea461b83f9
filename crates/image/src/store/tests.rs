//! Tests the choice between the cache and a fake container engine, and the life cycle of the cache.

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::json;
use tempfile::tempdir;

use crate::digest::sha256_hex;
use crate::error::assert_fails;
use crate::settings::Settings;
use crate::testing::{self, ImageBuilder, write_script};
use crate::{ErrorKind, PullPolicy, Selection, Store};

fn image(version: &str) -> ImageBuilder {
    ImageBuilder::new().config(json!({"Cmd": [version]}))
}

/// Opens a store whose first engine is not installed, and whose second engine is a script.
fn store_with_engine(dir: &Path, script: &str, timeout: Duration) -> Store {
    write_script(&dir.join("podman"), script);
    let engines = ["docker", "podman"].map(|name| dir.join(name).display().to_string()).to_vec();
    Store::with_settings(dir, Settings { engines, timeout, is_offline: true, ..Settings::default() }).unwrap()
}

#[test]
fn rebuilt_tag_is_exported_again_unless_the_name_was_loaded() {
    let dir = tempdir().unwrap();
    let file = |name| dir.path().join(name);
    let store = store_with_engine(dir.path(), r#"cat "${0%/*}/$2""#, Settings::default().timeout);
    let get = || store.get("web", PullPolicy::Always, &|_| {}).unwrap().config().cmd.concat();
    for version in ["1", "2"] {
        fs::write(file("inspect"), json!([{"Id": sha256_hex(version.as_bytes())}]).to_string()).unwrap();
        fs::write(file("save"), image(version).archive("web:latest")).unwrap();
        assert_eq!(get(), version);
        fs::remove_file(file("save")).unwrap();
        assert_eq!(get(), version, "an unchanged image is not saved again");
    }
    image("loaded").load(&store, "web").unwrap();
    assert_eq!(get(), "loaded");
    assert_fails(store.pull("web", &|_| {}), ErrorKind::Unavailable, "podman image save: cat");
    fs::write(file("save"), image("2").archive("web:latest")).unwrap();
    store.pull("web", &|_| {}).unwrap();
    fs::remove_file(file("inspect")).unwrap();
    assert_eq!(get(), "2", "the image outlives its engine");
}

#[test]
fn loaded_name_yields_only_to_a_later_build() {
    let dir = tempdir().unwrap();
    let store = store_with_engine(dir.path(), r#"cat "${0%/*}/$2""#, Settings::default().timeout);
    fs::write(dir.path().join("save"), image("built").archive("web:latest")).unwrap();
    let (past, future) = ("0001-01-01T00:00:00Z", "2999-01-01T00:00:00.123456789+02:00");
    for (created, tagged, expected) in [(past, past, "loaded"), (future, past, "built"), (past, future, "built")] {
        image("loaded").load(&store, "web").unwrap();
        let inspection = json!([{"Id": sha256_hex(b""), "Created": created, "Metadata": {"LastTagTime": tagged}}]);
        fs::write(dir.path().join("inspect"), inspection.to_string()).unwrap();
        assert_eq!(store.get("web", PullPolicy::Always, &|_| {}).unwrap().config().cmd, [expected]);
    }
}

#[test]
fn image_of_an_engine_must_have_the_requested_name() {
    for (tag, is_used) in [
        ("redis:7", true),
        ("docker.io/library/redis:7", true),
        ("localhost/redis:7", true),
        ("docker.io/bitnami/redis:7", false),
        ("a.test/redis:7", false),
    ] {
        let dir = tempdir().unwrap();
        let store = store_with_engine(dir.path(), r#"cat "${0%/*}/$2""#, Settings::default().timeout);
        let inspection = json!([{"Id": sha256_hex(b""), "RepoTags": ["other:1", tag]}]);
        fs::write(dir.path().join("inspect"), inspection.to_string()).unwrap();
        fs::write(dir.path().join("save"), image("1").archive(tag)).unwrap();
        assert_eq!(store.get("redis:7", PullPolicy::Never, &|_| {}).is_ok(), is_used, "{tag}");
    }
}

#[test]
fn engine_failure_is_reported_if_no_source_has_the_image() {
    let patient = Settings::default().timeout;
    for (script, timeout, expected) in [
        ("echo permission denied >&2; exit 1", patient, "podman image inspect: permission denied"),
        (r#"echo '[{"Id": "1", "Os": "linux", "Architecture": "mips"}]'"#, patient, "is for linux/mips"),
        ("exec tail -f \"$0\"", Duration::from_millis(50), "timed out"),
    ] {
        let dir = tempdir().unwrap();
        let result = store_with_engine(dir.path(), script, timeout).get("web", PullPolicy::Never, &|_| {});
        assert_fails(result, ErrorKind::NotFound, expected);
    }
}

#[test]
fn prune_keeps_images_that_are_named_or_in_use() {
    let dir = tempdir().unwrap();
    let store = testing::store(dir.path()).unwrap();
    let prune = |patterns: &[&str]| store.prune(&Selection::new(patterns).unwrap(), &|_| {}).unwrap();
    let replaced = image("1").load(&store, "a:1").unwrap().id().to_owned();
    image("2").load(&store, "a:1").unwrap();
    image("2").load(&store, "alias:1").unwrap();
    let used = image("3").load(&store, "used:1").unwrap();
    let in_use: Vec<_> = store.list().unwrap().iter().map(|summary| summary.in_use).collect();
    assert_eq!(in_use, [false, false, true, false]);

    assert_eq!(prune(&[]).removed, [replaced.as_str()]);
    assert_fails(store.get(&replaced, PullPolicy::Never, &|_| {}), ErrorKind::NotFound, "not in the cache");
    assert_eq!(prune(&["a"]).removed, ["a:1"]);
    let pruned = prune(&["*"]);
    assert_eq!([pruned.removed, pruned.in_use], [["alias:1"], ["used:1"]]);
    assert!(store.get_by_id(used.id()).unwrap().root().is_dir());
    drop(used);
    assert_eq!(prune(&["*"]).removed, ["used:1"]);
    assert_eq!(store.list().unwrap(), []);
}

#[test]
fn concurrent_prunes_never_remove_an_open_image() {
    let dir = tempdir().unwrap();
    let work = || {
        let store = testing::store(dir.path()).unwrap();
        for _ in 0..30 {
            assert!(image("1").load(&store, "a").unwrap().root().is_dir());
            match store.get("a", PullPolicy::Never, &|_| {}) {
                Ok(image) => assert!(image.root().is_dir()),
                Err(error) => assert_eq!(error.kind(), ErrorKind::NotFound, "{error}"),
            }
            store.prune(&Selection::all(), &|_| {}).unwrap();
            store.list().unwrap();
        }
    };
    std::thread::scope(|scope| (0..4).for_each(|_| drop(scope.spawn(work))));
}

#[test]
fn import_changes_no_name() {
    let dir = tempdir().unwrap();
    let (store, path) = (testing::store(dir.path()).unwrap(), dir.path().join("a.tar"));
    fs::write(&path, image("1").archive("a:1")).unwrap();
    assert!(store.import(&path, &|_, _| false, &|_| {}).unwrap().is_empty());
    assert_eq!(store.import(&path, &|names, count| names == ["a:1"] && count == 1, &|_| {}).unwrap().len(), 1);
    assert_eq!(store.list().unwrap()[0].name, None);
}

#[test]
fn prune_repairs_damaged_records() {
    let dir = tempdir().unwrap();
    let store = testing::store(dir.path()).unwrap();
    let record = image("1").load(&store, "a:1").unwrap().root().with_file_name("image.json");
    fs::write(record, "").unwrap();
    fs::write(dir.path().join("names").join(sha256_hex(b"a:1")), "").unwrap();
    assert_fails(store.list(), ErrorKind::Io, "prune --all");
    store.prune(&Selection::all(), &|_| {}).unwrap();
    assert_eq!(store.list().unwrap(), []);
}

#[test]
fn unrelated_directory_and_newer_format_are_refused() {
    let dir = tempdir().unwrap();
    fs::create_dir(dir.path().join("tmp")).unwrap();
    assert_fails(testing::store(dir.path()), ErrorKind::Invalid, "is not an image cache");
    fs::write(dir.path().join("cache-version"), "2\n").unwrap();
    assert_fails(testing::store(dir.path()), ErrorKind::Invalid, "format version 2");
}
