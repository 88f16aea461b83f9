//! Resolves a name at its registry, and downloads the missing layers into the cache.

use std::collections::HashSet;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::panic::resume_unwind;
use std::sync::OnceLock;
use std::thread;

use parking_lot::Mutex;
use reqwest::header::{HeaderValue, RANGE};
use reqwest::{Method, StatusCode};
use tempfile::NamedTempFile;

use super::failure::{Attempt, Failure};
use super::session::Session;
use super::transport::{Request, parse_url};
use crate::cache::Update;
use crate::digest::{self, Verifier};
use crate::error::{Error, ErrorKind, FileResult, Result};
use crate::image::Image;
use crate::manifest::{Descriptor, Document, Endpoint, Manifest};
use crate::name::Name;
use crate::paths;
use crate::progress::Progress;

/// The number of layers that are downloaded at once, as in Docker.
const PARALLEL_DOWNLOADS: usize = 3;
/// The number of URLs that are tried for a foreign layer, which is a layer that the registry does not store.
const MAX_FOREIGN_URLS: usize = 4;

/// The image that a name stood for at some time.
pub struct Version {
    /// The digest of the manifest or index.
    pub digest: String,
    pub image: Image,
}

/// The state that the threads of a download share.
struct Download<'a> {
    session: &'a Session<'a>,
    update: &'a Update<'a>,
    total_bytes: u64,
    done_bytes: Mutex<u64>,
    /// The first error, which also stops the other threads.
    error: OnceLock<Error>,
}

/// A layer that is being downloaded. It outlives a failed request, so that the next request can resume.
struct Partial<'a> {
    layer: &'a Descriptor,
    file: &'a NamedTempFile,
    verifier: Verifier<'a>,
    bytes: u64,
}

/// Returns the current version of a name. Nothing is downloaded if `known` is still current.
pub fn pull(name: &Name, known: Option<Version>, update: &Update) -> Result<Version> {
    let pull = || {
        let session = Session::connect(name, update.settings, update.progress)?;
        if let Some(known) = known
            && current_digest(&session, name)?.as_ref() == Some(&known.digest)
        {
            return Ok(known);
        }
        let bytes = session.document(Endpoint::Manifests, name.reference())?;
        if let Some(expected) = &name.digest {
            digest::verify(&bytes, expected)?;
        }
        let fetch = |endpoint, descriptor: &Descriptor| session.document(endpoint, descriptor.digest.as_ref());
        let manifest = Document::parse(&bytes)?.select(&fetch)?;
        Ok(Version { digest: digest::sha256(&bytes), image: add_image(&manifest, &session, update)? })
    };
    // The session has its own async runtime, which cannot run on a thread of the caller's runtime.
    thread::scope(|scope| scope.spawn(pull).join()).unwrap_or_else(|panic| resume_unwind(panic))
}

/// Asks for the digest with a HEAD request, which does not count against Docker Hub's rate limit.
fn current_digest(session: &Session, name: &Name) -> Result<Option<String>> {
    let request = Request { method: Method::HEAD, ..session.request(Endpoint::Manifests, name.reference())? };
    match session.retry(|| session.send(request.clone())) {
        Ok(response) => Ok(response.header("docker-content-digest").map(str::to_owned)),
        // The registry may not support HEAD, so let the GET request decide.
        Err(error) if matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound) => Ok(None),
        Err(error) => Err(error),
    }
}

fn add_image(manifest: &Manifest, session: &Session, update: &Update) -> Result<Image> {
    if let Some(image) = update.cache.image(&manifest.config.id)? {
        return Ok(image);
    }
    download_layers(&manifest.layers, session, update)?;
    let digests: Vec<_> = manifest.layers.iter().map(|layer| &layer.digest).collect();
    let mut last_opened = None;
    let layers = digests.iter().map(|digest| {
        let path = last_opened.insert(update.blob_path(digest));
        File::open(&path).at("opening", path)
    });
    let image = update.add_image(&manifest.config, layers, &digests);
    // The blob may have been damaged on disk, so let the next pull download it again.
    if let (Err(error), Some(path)) = (&image, last_opened)
        && error.kind() == ErrorKind::Invalid
    {
        paths::remove(&path)?;
    }
    image
}

fn download_layers(layers: &[Descriptor], session: &Session, update: &Update) -> Result<()> {
    let mut seen = HashSet::new();
    let is_missing = |layer: &&Descriptor| !update.blob_path(&layer.digest).exists();
    let missing: Vec<_> = layers.iter().filter(|layer| seen.insert(&layer.digest)).filter(is_missing).collect();
    let total_bytes = missing.iter().map(|layer| layer.size).fold(0, u64::saturating_add);
    update.settings.limits.check_bytes(total_bytes)?;
    let download = Download { session, update, total_bytes, done_bytes: Mutex::new(0), error: OnceLock::new() };
    let queue = Mutex::new(missing.into_iter());
    let next = || queue.lock().next().filter(|_| download.error.get().is_none());
    thread::scope(|scope| {
        for _ in 0..PARALLEL_DOWNLOADS {
            scope.spawn(|| {
                while let Some(layer) = next() {
                    if let Err(error) = update.add_blob(&layer.digest, |file| download.layer(layer, file)) {
                        download.error.get_or_init(|| error.context("downloading a layer"));
                    }
                }
            });
        }
    });
    download.error.into_inner().map_or(Ok(()), Err)
}

impl Download<'_> {
    fn layer(&self, layer: &Descriptor, file: &NamedTempFile) -> Result<()> {
        let mut partial = Partial { layer, file, verifier: Verifier::new(&layer.digest)?, bytes: 0 };
        let mut fetch = |request: Request| self.session.retry(|| self.resume(request.clone(), &mut partial));
        let mut result = fetch(self.session.request(Endpoint::Blobs, layer.digest.as_ref())?);
        for url in layer.urls.iter().flatten().take(MAX_FOREIGN_URLS) {
            result = result.or_else(|_| fetch(Request::get(parse_url(url)?)));
        }
        result?;
        partial.verifier.finish()
    }

    fn resume(&self, mut request: Request, partial: &mut Partial) -> Attempt<()> {
        self.check_not_stopped()?;
        if partial.bytes > 0 {
            let range = HeaderValue::try_from(format!("bytes={}-", partial.bytes)).map_err(Error::invalid)?;
            request.headers.insert(RANGE, range);
        }
        let mut response = self.session.send(request)?;
        // A server that ignores the range repeats what the file already has.
        let mut repeated = if response.status() == StatusCode::PARTIAL_CONTENT { 0 } else { partial.bytes as usize };
        let streamed = response.stream(|chunk| {
            let new = chunk.get(repeated..).unwrap_or_default();
            repeated = repeated.saturating_sub(chunk.len());
            self.append(partial, new)
        });
        let is_complete = partial.bytes == partial.layer.size;
        match streamed {
            // The connection failed after the last byte, so there is no range left to request.
            Err(failure) if is_complete && failure.retry_after.is_some() => Ok(()),
            Ok(()) if !is_complete => Err(Failure::transient("the layer is shorter than its manifest says".to_owned())),
            other => other,
        }
    }

    fn append(&self, partial: &mut Partial, chunk: &[u8]) -> Result<()> {
        self.check_not_stopped()?;
        let end = partial.bytes.saturating_add(chunk.len() as u64);
        if end > partial.layer.size {
            return Err(Error::invalid("the layer is larger than its manifest says"));
        }
        partial.file.as_file().write_all_at(chunk, partial.bytes).at("writing", partial.file.path())?;
        partial.verifier.update(chunk);
        partial.bytes = end;
        // The lock keeps the events in order.
        let mut done_bytes = self.done_bytes.lock();
        *done_bytes = done_bytes.saturating_add(chunk.len() as u64);
        (self.update.progress)(Progress::Downloading { done_bytes: *done_bytes, total_bytes: self.total_bytes });
        Ok(())
    }

    fn check_not_stopped(&self) -> Result<()> {
        self.error.get().cloned().map_or(Ok(()), Err)
    }
}
