//! Finds the images of an archive and their names, in Docker's `manifest.json` or in OCI's `index.json`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;

use super::files::Archive;
use crate::cache::Update;
use crate::config::ConfigBlob;
use crate::digest;
use crate::error::{Error, ErrorKind, Result, excerpt};
use crate::image::Image;
use crate::manifest::{Descriptor, Document, check_platform};
use crate::name::Name;

const MAX_IMAGES: usize = 1000;
/// The maximum total size of the documents that are read. Many entries can refer to the same large document.
const MAX_TOTAL_DOCUMENT_BYTES: usize = 64 << 20;

/// An image for this platform in an archive.
pub struct Listed {
    pub names: Vec<Name>,
    /// The digest of the manifest or index, if the archive is an OCI layout.
    pub digest: Option<String>,
    config: ConfigBlob,
    layer_files: Vec<String>,
}

/// An entry of `manifest.json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerEntry {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// The state of [`Archive::images`].
struct Listing<'a> {
    archive: &'a Archive,
    document_bytes: Cell<usize>,
    images: Vec<Listed>,
    /// The entries that have no image for this platform, by their first name.
    unusable: Vec<(Option<Name>, Error)>,
}

impl Archive {
    /// Lists at least one image. `repository` completes the names of a layout that consist of only a tag.
    pub fn images(&self, repository: Option<&str>) -> Result<Vec<Listed>> {
        let mut listing = Listing { archive: self, document_bytes: Cell::new(0), images: vec![], unusable: vec![] };
        // Since version 25, Docker writes both files, and its index can be incomplete.
        if let Some(bytes) = optional(self.document("manifest.json"))? {
            listing.read_docker_manifest(&bytes)?;
        }
        if listing.images.is_empty() {
            match optional(self.document("index.json"))? {
                Some(bytes) => listing.read_index(&bytes, repository)?,
                None if listing.unusable.is_empty() => {
                    return Err(Error::invalid("this is not an image archive: it has no manifest.json or index.json")
                        .hint("create one with \"docker save\", not \"docker export\""));
                }
                None => {}
            }
        }
        listing.finish()
    }

    /// Adds an image to the cache, without its names.
    pub fn unpack(&self, image: &Listed, update: &Update) -> Result<Image> {
        update.add_image(&image.config, image.layer_files.iter().map(|name| self.file(name)), &[])
    }
}

impl Listing<'_> {
    fn read_docker_manifest(&mut self, bytes: &[u8]) -> Result<()> {
        let entries: Option<Vec<DockerEntry>> = serde_json::from_slice(bytes)
            .map_err(|error| Error::invalid(excerpt(error)).context("parsing manifest.json"))?;
        for entry in entries.into_iter().flatten() {
            // A tag that is not a valid name leaves the image unnamed, so that the user can still give it a name.
            let names: Vec<_> = entry.repo_tags.iter().flatten().filter_map(|tag| Name::parse(tag).ok()).collect();
            let bytes = self.document(&entry.config)?;
            // The format has no field for the digest of the configuration, but tools name the file after it.
            let stem = Path::new(&entry.config).file_stem().unwrap_or_default().to_string_lossy();
            if let Ok(expected) = format!("sha256:{}", stem.trim_start_matches("sha256:")).try_into() {
                digest::verify(&bytes, &expected)?;
            }
            let config = ConfigBlob::parse(bytes)?;
            let layer_files = entry.layers.unwrap_or_default();
            let fits = check_platform(&config.os, &config.architecture);
            self.add(names.first().cloned(), fits.map(|()| Listed { names, digest: None, config, layer_files }))?;
        }
        Ok(())
    }

    fn read_index(&mut self, bytes: &[u8], repository: Option<&str>) -> Result<()> {
        // Entries with the same name are the platforms of one image.
        let mut groups = BTreeMap::<String, Vec<Descriptor>>::new();
        for entry in Document::parse(bytes)?.manifests.into_iter().flatten() {
            let key = name_of(&entry, repository).map_or_else(|| entry.digest.to_string(), |name| name.to_string());
            groups.entry(key).or_default().push(entry);
        }
        for entries in groups.into_values() {
            let name = entries.first().and_then(|entry| name_of(entry, repository));
            let digest = if let [only] = entries.as_slice() { Some(only.digest.to_string()) } else { None };
            let manifest = Document::index(entries).select(&|_, descriptor| self.document(&blob_file(descriptor)));
            let image = manifest.map(|manifest| Listed {
                names: name.iter().cloned().collect(),
                digest,
                config: manifest.config,
                layer_files: manifest.layers.iter().map(blob_file).collect(),
            });
            self.add(name, image)?;
        }
        Ok(())
    }

    fn add(&mut self, name: Option<Name>, image: Result<Listed>) -> Result<()> {
        if self.images.len().saturating_add(self.unusable.len()) >= MAX_IMAGES {
            return Err(Error::invalid(format!("the archive has more than {MAX_IMAGES} images")));
        }
        match image {
            Ok(image) => {
                let is_same = |other: &&mut Listed| other.config.id == image.config.id && other.digest == image.digest;
                match self.images.iter_mut().find(is_same) {
                    Some(same) => same.names.extend(image.names),
                    None => self.images.push(image),
                }
            }
            Err(error) if error.kind() == ErrorKind::NotFound => self.unusable.push((name, error)),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Fails if a name has no usable image. Unusable entries without a name are other platforms or attestations.
    fn finish(self) -> Result<Vec<Listed>> {
        for (name, error) in self.unusable {
            match name {
                Some(name) if !self.images.iter().any(|image| image.names.contains(&name)) => {
                    return Err(error.context(name));
                }
                None if self.images.is_empty() => return Err(error),
                _ => {}
            }
        }
        if self.images.is_empty() { Err(Error::not_found("the archive contains no image")) } else { Ok(self.images) }
    }

    fn document(&self, name: &str) -> Result<Vec<u8>> {
        let bytes = self.archive.document(name)?;
        self.document_bytes.update(|total| total.saturating_add(bytes.len()));
        if self.document_bytes.get() > MAX_TOTAL_DOCUMENT_BYTES {
            return Err(Error::invalid("the manifests and configurations are larger than 64 MiB in total"));
        }
        Ok(bytes)
    }
}

/// Returns the name of an entry of `index.json`. OCI allows labels that are not image names, and those give `None`.
fn name_of(entry: &Descriptor, repository: Option<&str>) -> Option<Name> {
    let annotations = entry.annotations.as_ref()?;
    if let Some(name) = annotations.get("io.containerd.image.name") {
        return Name::parse(name).ok();
    }
    match annotations.get("org.opencontainers.image.ref.name")? {
        name if name.contains([':', '/']) => Name::parse(name).ok(),
        tag => Name::parse(&format!("{}:{tag}", repository?)).ok(),
    }
}

fn blob_file(descriptor: &Descriptor) -> String {
    format!("blobs/{}/{}", descriptor.digest.algorithm(), descriptor.digest.encoded())
}

fn optional(document: Result<Vec<u8>>) -> Result<Option<Vec<u8>>> {
    match document {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}
