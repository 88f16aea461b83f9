//! Finds the image for this machine's platform in a manifest or a tree of indexes. Registries and layouts share this.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use squall_collections::Order;

use crate::config::ConfigBlob;
use crate::digest::{self, Digest};
use crate::error::{Error, ErrorKind, Result, excerpt};

/// The maximum size of an index, a manifest or a configuration.
pub const MAX_DOCUMENT_BYTES: u64 = 8 << 20;
/// The maximum number of manifests and indexes that are read to find one image.
const MAX_DOCUMENTS: usize = 32;
const CONFIG_MEDIA_TYPES: [&str; 3] = [
    "application/vnd.oci.image.config.v1+json",
    "application/vnd.docker.container.image.v1+json",
    // Early versions of Docker wrote this type.
    "application/octet-stream",
];

/// An index or a manifest. They are told apart by their fields, because the media type is optional.
#[derive(Debug, Default, Deserialize)]
pub struct Document {
    pub manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

/// A reference to a manifest, a configuration or a layer.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Descriptor {
    media_type: String,
    pub digest: Digest,
    pub size: u64,
    /// Other places that serve the content.
    pub urls: Option<Vec<String>>,
    pub annotations: Option<BTreeMap<String, String>>,
    platform: Option<Platform>,
}

#[derive(Debug, Clone, Deserialize)]
struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

/// An image for this platform.
#[derive(Debug)]
pub struct Manifest {
    pub config: ConfigBlob,
    pub layers: Vec<Descriptor>,
}

/// The kind of a document to fetch. Registries serve the two kinds at different paths.
#[derive(Debug, Clone, Copy)]
pub enum Endpoint {
    Manifests,
    Blobs,
}

/// Fetches a document. The caller verifies it.
pub type Fetch<'a> = &'a dyn Fn(Endpoint, &Descriptor) -> Result<Vec<u8>>;

struct Search<'a> {
    fetch: Fetch<'a>,
    documents_left: usize,
}

impl Document {
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        serde_json::from_slice(bytes).map_err(|error| Error::invalid(excerpt(error)).context("parsing a manifest"))
    }

    pub fn index(entries: Vec<Descriptor>) -> Self {
        Self { manifests: Some(entries), ..Self::default() }
    }

    /// Returns the image for this platform, or an error of the kind [`ErrorKind::NotFound`] if there is none.
    pub fn select(self, fetch: Fetch) -> Result<Manifest> {
        Search { fetch, documents_left: MAX_DOCUMENTS }.visit(self, None)
    }
}

impl Search<'_> {
    /// `entry` is the entry of the index that led to this document.
    fn visit(&mut self, document: Document, entry: Option<&Descriptor>) -> Result<Manifest> {
        if let Some(entries) = document.manifests {
            return self.visit_index(&entries);
        }
        let Some(config) = document.config else {
            return Err(Error::invalid("the manifest has no configuration")
                .hint("if it has Docker's obsolete schema 1, push the image again with a current tool"));
        };
        let media_type = &config.media_type;
        if !CONFIG_MEDIA_TYPES.contains(&media_type.as_str()) {
            return Err(Error::not_found(format!("this is not a container image, but {}", excerpt(media_type))));
        }
        let config = ConfigBlob::parse(self.read(Endpoint::Blobs, &config)?)?;
        // The index has the last word: cross-compiled images often keep the architecture of their base image.
        if entry.is_none_or(|entry| entry.platform.is_none()) {
            check_platform(&config.os, &config.architecture)?;
        }
        let layers = document.layers.unwrap_or_default();
        config.check_layer_count(layers.len())?;
        Ok(Manifest { config, layers })
    }

    fn visit_index(&mut self, entries: &[Descriptor]) -> Result<Manifest> {
        let mut first_error = None;
        for entry in candidates(entries, native_architecture()) {
            let too_many = || Error::invalid(format!("no image is among the first {MAX_DOCUMENTS} manifests"));
            self.documents_left = self.documents_left.checked_sub(1).ok_or_else(too_many)?;
            let bytes = self.read(Endpoint::Manifests, entry);
            match bytes.and_then(|bytes| self.visit(Document::parse(&bytes)?, Some(entry))) {
                // An archive can list manifests that it does not contain.
                Err(error) if error.kind() == ErrorKind::NotFound => first_error = first_error.or(Some(error)),
                result => return result,
            }
        }
        Err(first_error.unwrap_or_else(|| {
            let platforms = entries.iter().filter_map(|entry| entry.platform.as_ref());
            let names = platforms.map(|platform| format!("{}/{}", platform.os, platform.architecture));
            let names: BTreeSet<_> = names.filter(|name| name != "unknown/unknown").collect();
            match names.is_empty() {
                true => Error::not_found("the index lists no image"),
                false => wrong_platform(&Vec::from_iter(names).join(", ")),
            }
        }))
    }

    fn read(&self, endpoint: Endpoint, descriptor: &Descriptor) -> Result<Vec<u8>> {
        let bytes = (self.fetch)(endpoint, descriptor)?;
        digest::verify(&bytes, &descriptor.digest)?;
        Ok(bytes)
    }
}

/// Returns the entries that may run on Linux with this architecture, the best first.
///
/// The lowest variant is the best, because it runs on the most processors. Entries without a platform come last.
/// Attestations have the platform `unknown/unknown`, and so never match.
fn candidates<'a>(entries: &'a [Descriptor], architecture: &str) -> Vec<&'a Descriptor> {
    let fits = |entry: &&Descriptor| {
        entry
            .platform
            .as_ref()
            .is_none_or(|platform| platform.os == "linux" && go_name(&platform.architecture) == architecture)
    };
    let mut candidates: Vec<_> = entries.iter().filter(fits).collect();
    candidates.order_by_key(|entry| {
        let platform = entry.platform.as_ref();
        (platform.is_none(), platform.and_then(|platform| platform.variant.as_deref()))
    });
    candidates
}

/// Checks that an image runs on this machine. An empty value matches any machine.
pub fn check_platform(os: &str, architecture: &str) -> Result<()> {
    let is_native = architecture.is_empty() || go_name(architecture) == native_architecture();
    if is_native && matches!(os, "" | "linux") { Ok(()) } else { Err(wrong_platform(&format!("{os}/{architecture}"))) }
}

/// Returns the architecture of this machine, as images name it.
pub fn native_architecture() -> &'static str {
    match std::env::consts::ARCH {
        "powerpc64" if cfg!(target_endian = "little") => "ppc64le",
        "powerpc64" => "ppc64",
        other => go_name(other),
    }
}

/// Returns the name that Go, and therefore OCI, has for an architecture.
fn go_name(architecture: &str) -> &str {
    match architecture {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

fn wrong_platform(available: &str) -> Error {
    let native = format!("linux/{}", native_architecture());
    Error::not_found(format!("the image is for {}, but this machine is {native}", excerpt(available)))
        .hint(format!("build it with --platform {native}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lowest_variant_of_the_architecture_comes_first() {
        let platforms =
            ["", "unknown/unknown", "windows/amd64", "linux/amd64/v3", "linux/amd64", "linux/arm/v7", "linux/arm64/v8"];
        let entries = platforms.map(|text| {
            let parts: Vec<_> = text.split('/').collect();
            let platform =
                parts.get(1).map(|arch| json!({"os": parts[0], "architecture": arch, "variant": parts.get(2)}));
            let entry = json!({"mediaType": text, "digest": digest::sha256(b""), "size": 0, "platform": platform});
            serde_json::from_value(entry).unwrap()
        });
        let order = |architecture| -> Vec<String> {
            candidates(&entries, architecture).iter().map(|entry| entry.media_type.clone()).collect()
        };
        assert_eq!(order("amd64"), ["linux/amd64", "linux/amd64/v3", ""]);
        assert_eq!(order("arm64"), ["linux/arm64/v8", ""]);
    }
}
