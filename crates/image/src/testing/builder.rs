//! Assembles layers into images, and images into OCI archives.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use super::layer::{Layer, gzip};
use crate::digest::sha256;
use crate::error::Result;
use crate::image::Image;
use crate::manifest::native_architecture;
use crate::settings::{Limits, Settings};
use crate::store::Store;

/// An image for this machine's platform.
#[derive(Debug, Clone, Default)]
#[must_use]
pub struct ImageBuilder {
    config: Value,
    layers: Vec<Vec<u8>>,
}

/// Blobs by their digests.
#[derive(Debug, Clone, Default)]
pub struct Blobs(pub BTreeMap<String, Vec<u8>>);

/// Opens a store for small images that ignores the environment, and contacts no engine or registry.
pub fn store(dir: &Path) -> Result<Store> {
    let limits = Limits { bytes: 64 << 20, entries: 2000 };
    Store::with_settings(dir, Settings { is_offline: true, limits, ..Settings::default() })
}

impl ImageBuilder {
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the object with the fields `Cmd`, `Env` and so on.
    pub fn config(self, config: Value) -> Self {
        Self { config, ..self }
    }

    pub fn layer(mut self, layer: Layer) -> Self {
        self.layers.push(layer.to_bytes());
        self
    }

    /// Adds the image to a store.
    pub fn load(&self, store: &Store, name: &str) -> Result<Image> {
        Ok(store.load_stream(self.archive(name).as_slice(), Some(name), &|_| {})?.remove(0).image)
    }

    /// Returns an OCI archive with this image.
    #[must_use]
    pub fn archive(&self, name: &str) -> Vec<u8> {
        let mut blobs = Blobs::default();
        let mut entry = self.add_to(&mut blobs);
        entry["annotations"] = json!({"org.opencontainers.image.ref.name": name});
        blobs.archive(&[entry]).to_bytes()
    }

    /// Adds all blobs of the image, and returns the descriptor of its manifest.
    pub fn add_to(&self, blobs: &mut Blobs) -> Value {
        let manifest = self.manifest(blobs);
        blobs.add("manifest.v1+json", manifest.to_string())
    }

    /// Adds the configuration and the layers, and returns the manifest.
    pub fn manifest(&self, blobs: &mut Blobs) -> Value {
        let layers: Vec<_> = self.layers.iter().map(|layer| blobs.add("layer.v1.tar+gzip", gzip(layer))).collect();
        let config = blobs.add("config.v1+json", self.config_blob().to_string());
        json!({"schemaVersion": 2, "config": config, "layers": layers})
    }

    pub(crate) fn config_blob(&self) -> Value {
        let diff_ids: Vec<_> = self.layers.iter().map(|layer| sha256(layer)).collect();
        let rootfs = json!({"type": "layers", "diff_ids": diff_ids});
        json!({"os": "linux", "architecture": native_architecture(), "config": self.config, "rootfs": rootfs})
    }
}

impl Blobs {
    /// Adds a blob, and returns its descriptor. `kind` is the end of an OCI media type.
    pub fn add(&mut self, kind: &str, bytes: impl Into<Vec<u8>>) -> Value {
        let bytes = bytes.into();
        let (digest, size) = (sha256(&bytes), bytes.len());
        self.0.insert(digest.clone(), bytes);
        json!({"mediaType": format!("application/vnd.oci.image.{kind}"), "digest": digest, "size": size})
    }

    /// Returns an OCI archive whose index has these entries.
    pub fn archive(&self, entries: &[Value]) -> Layer {
        let mut archive = Layer::new().file("oci-layout", 0o644, br#"{"imageLayoutVersion":"1.0.0"}"#);
        for (digest, bytes) in &self.0 {
            archive = archive.file(&format!("blobs/{}", digest.replace(':', "/")), 0o644, bytes);
        }
        archive.file("index.json", 0o644, json!({"schemaVersion": 2, "manifests": entries}).to_string().as_bytes())
    }
}
