//! Tests the archive formats that versions of Docker and other tools write.

use serde_json::{Value, json};

use crate::digest::sha256_hex;
use crate::error::assert_fails;
use crate::manifest::native_architecture;
use crate::testing::{self, Blobs, ImageBuilder, Layer, gzip};
use crate::{ErrorKind, Loaded, Result};

fn layer(version: &str) -> Layer {
    Layer::new().file("version", 0o644, version.as_bytes())
}

fn image(version: &str) -> ImageBuilder {
    ImageBuilder::new().layer(layer(version))
}

/// Loads an archive from the file `web.tar`, and returns `NAMES=VERSION` for each image.
fn load(archive: &[u8], name: Option<&str>) -> Result<Vec<String>> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("web.tar");
    std::fs::write(&path, archive).unwrap();
    let store = testing::store(dir.path())?;
    let loaded = store.load(&path, name, &|_| {}).inspect_err(|_| assert_eq!(store.list().unwrap(), []))?;
    let describe = |Loaded { names, image }| {
        format!("{}={}", names.join(","), image.read_file("version", 9).unwrap().unwrap().escape_ascii())
    };
    Ok(loaded.into_iter().map(describe).collect())
}

fn with_json(archive: Layer, path: &str, value: &Value) -> Layer {
    archive.file(path, 0o644, value.to_string().as_bytes())
}

fn with(mut object: Value, key: &str, value: Value) -> Value {
    object[key] = value;
    object
}

#[test]
fn old_docker_archive_has_several_images_and_linked_layers() {
    let archive = Layer::new()
        .file("./a/layer.tar", 0o644, &layer("1").to_bytes())
        .symlink("b/layer.tar", "../a/layer.tar")
        .file("c/layer.tar", 0o644, &layer("2").to_bytes());
    let archive = with_json(archive, "1.json", &image("1").config_blob());
    let archive = with_json(archive, "2.json", &image("1").layer(layer("2")).config_blob());
    let manifest = json!([
        {"Config": "1.json", "RepoTags": ["docker.io/library/a:1", "localhost/b:1"], "Layers": ["a/layer.tar"]},
        {"Config": "2.json", "RepoTags": null, "Layers": ["b/layer.tar", "c/layer.tar"]},
    ]);
    let archive = with_json(archive, "manifest.json", &manifest).to_bytes();
    assert_eq!(load(&archive, None).unwrap(), ["a:1,localhost/b:1,b:1=1", "=2"]);
    assert_eq!(load(&gzip(&archive), Some("a:1")).unwrap(), ["a:1=1"]);
    assert_fails(load(&archive, Some("c")), ErrorKind::NotFound, "2 images, and none is named c:latest");
}

#[test]
fn docker_manifest_wins_over_an_incomplete_index() {
    let mut blobs = Blobs::default();
    let manifest = image("1").manifest(&mut blobs);
    let path = |descriptor: &Value| format!("blobs/{}", descriptor["digest"].as_str().unwrap().replace(':', "/"));
    let entries =
        json!([{"Config": path(&manifest["config"]), "RepoTags": ["a:1"], "Layers": [path(&manifest["layers"][0])]}]);
    let absent = image("1").add_to(&mut Blobs::default());
    let archive = with_json(blobs.archive(&[absent]), "manifest.json", &entries).to_bytes();
    assert_eq!(load(&archive, None).unwrap(), ["a:1=1"]);
    assert_eq!(load(&archive, Some("renamed:2")).unwrap(), ["renamed:2=1"]);
}

#[test]
fn nested_index_skips_attestations_other_platforms_and_absent_manifests() {
    let mut blobs = Blobs::default();
    let native = |variant| json!({"os": "linux", "architecture": native_architecture(), "variant": variant});
    let entries = [
        with(image("proof").add_to(&mut blobs), "platform", json!({"os": "unknown", "architecture": "unknown"})),
        with(image("other").add_to(&mut blobs), "platform", json!({"os": "linux", "architecture": "mips"})),
        with(image("absent").add_to(&mut Blobs::default()), "platform", native("v1")),
        with(image("v3").add_to(&mut blobs), "platform", native("v3")),
        with(image("v2").add_to(&mut blobs), "platform", native("v2")),
    ];
    let mut load_index = |entries: &[Value]| {
        let names = json!({"io.containerd.image.name": "docker.io/me/a:1", "org.opencontainers.image.ref.name": "1"});
        let index = with(blobs.add("index.v1+json", json!({"manifests": entries}).to_string()), "annotations", names);
        load(&blobs.archive(&[index]).to_bytes(), None)
    };
    assert_eq!(load_index(&entries).unwrap(), ["me/a:1=v2"]);
    assert_fails(load_index(&entries[..2]), ErrorKind::NotFound, "me/a:1: the image is for linux/mips, but");
    assert_fails(load_index(&vec![entries[2].clone(); 33]), ErrorKind::Invalid, "first 32 manifests");
}

#[test]
fn bare_tag_is_completed_with_the_file_name() {
    assert_eq!(load(&image("1").archive("v1"), None).unwrap(), ["web:v1=1"]);
}

#[test]
fn unusable_archives_are_explained() {
    let docker = |config_file: &str, config: Value, layers: &[&str]| {
        let archive = with_json(Layer::new().file("1", 0o644, &layer("1").to_bytes()), config_file, &config);
        let manifest = json!([{"Config": config_file, "Layers": layers}]);
        with_json(archive.symlink("loop", "loop"), "manifest.json", &manifest).to_bytes()
    };
    let config = || image("1").config_blob();
    for (archive, kind, expected) in [
        (Vec::new(), ErrorKind::Invalid, "empty"),
        (b"apiVersion: v1".to_vec(), ErrorKind::Invalid, "not a tar archive"),
        (b"\xfd7zXZ\0".to_vec(), ErrorKind::Invalid, "xz -d"),
        (layer("1").to_bytes(), ErrorKind::Invalid, "not \"docker export\""),
        (image("1").archive("a")[..520].to_vec(), ErrorKind::Invalid, "truncated"),
        (docker("c", image("2").config_blob(), &["1"]), ErrorKind::Invalid, "layer 1 of 1: the content does not match"),
        (docker(&sha256_hex(b""), config(), &["1"]), ErrorKind::Invalid, "does not match its digest"),
        (docker("c", config(), &[]), ErrorKind::Invalid, "has 0 layers"),
        (docker("c", config(), &["loop"]), ErrorKind::NotFound, "does not contain loop"),
        (docker("c", with(config(), "os", json!("windows")), &["1"]), ErrorKind::NotFound, "is for windows/"),
    ] {
        assert_fails(load(&archive, None), kind, expected);
    }
}
