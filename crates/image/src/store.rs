//! The entry point: decides whether an image comes from the cache, a container engine or a registry.

use std::io::Read;
use std::path::{Path, PathBuf};

use crate::archive::{Archive, Listed};
use crate::cache::{Cache, NameRecord, Pruned, Source, Summary, Update};
use crate::digest::id_hex;
use crate::engine::{Build, Engine};
use crate::error::{Error, Result};
use crate::image::Image;
use crate::name::Name;
use crate::progress::{Progress, ProgressCallback};
use crate::registry::{self, Version};
use crate::selection::Selection;
use crate::settings::{self, Settings};

/// A cache of images, and the sources that fill it. Any number of threads and processes can use one cache.
#[derive(Debug, Clone)]
pub struct Store {
    cache: Cache,
    settings: Settings,
}

/// When [`Store::get`] contacts a registry. It never does for an image that was loaded or came from an engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PullPolicy {
    /// Also to check whether a cached tag has moved.
    Always,
    /// Only if the name is not in the cache.
    IfNotPresent,
    Never,
}

/// An image of an archive.
#[derive(Debug, Clone)]
pub struct Loaded {
    pub names: Vec<String>,
    pub image: Image,
}

/// The result of [`Store::pull`].
#[derive(Debug, Clone)]
pub struct Pulled {
    pub image: Image,
    pub source: Source,
    /// Whether the name already stood for this image.
    pub was_cached: bool,
}

impl Store {
    /// Returns the directory of this user's cache, without creating it. `SQUALL_IMAGE_CACHE` overrides the default.
    pub fn default_dir() -> Result<PathBuf> {
        settings::cache_dir()
    }

    /// Opens or creates the cache in [`Store::default_dir`].
    pub fn open_default() -> Result<Self> {
        Self::open(&Self::default_dir()?)
    }

    /// Opens or creates a cache. Engines, logins and limits come from the environment.
    pub fn open(dir: &Path) -> Result<Self> {
        Self::with_settings(dir, Settings::from_env()?)
    }

    pub(crate) fn with_settings(dir: &Path, settings: Settings) -> Result<Self> {
        let cache = Cache::open(dir).map_err(|error| {
            error.context("opening the image cache").hint("set SQUALL_IMAGE_CACHE to use another directory")
        })?;
        Ok(Self { cache, settings })
    }

    /// Returns the absolute path of the cache.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.cache.dir
    }

    /// Returns the image with this name or ID. The first of these sources wins:
    ///
    /// 1. The cache, if the name has a digest.
    /// 2. A local engine. It is asked on every call, so that a rebuilt tag is noticed. If the name was loaded from an
    ///    archive, only a later build counts.
    /// 3. The cache, unless the image came from a registry and the policy is [`PullPolicy::Always`].
    /// 4. The registry, unless the policy is [`PullPolicy::Never`].
    pub fn get(&self, name: &str, policy: PullPolicy, progress: ProgressCallback) -> Result<Image> {
        if id_hex(name).is_some() {
            return self.get_by_id(name);
        }
        let name = Name::parse(name)?;
        let policy = if self.settings.is_offline { PullPolicy::Never } else { policy };
        let is_usable = |source| policy != PullPolicy::Always || source != Source::Registry;
        match self.cached(&name)? {
            Some((_, image)) if name.digest.is_some() => Ok(image),
            _ => self.fetch(&name, policy, &is_usable, progress).map(|pulled| pulled.image),
        }
    }

    /// Returns the cached image with this [ID](Image::id).
    pub fn get_by_id(&self, id: &str) -> Result<Image> {
        self.cache.image(id)?.ok_or_else(|| Error::not_found(format!("the image {id} is not in the cache")))
    }

    /// Updates a name from a local engine or its registry, wherever the cached image came from.
    pub fn pull(&self, name: &str, progress: ProgressCallback) -> Result<Pulled> {
        self.fetch(&Name::parse(name)?, PullPolicy::Always, &|_| false, progress)
    }

    /// Adds the images of an archive or an OCI layout. `name` replaces the names of its only image, or selects one of
    /// several images.
    pub fn load(&self, path: &Path, name: Option<&str>, progress: ProgressCallback) -> Result<Vec<Loaded>> {
        let name = name.map(Name::parse).transpose()?;
        self.read_archive(path, progress, |archive, images, update| load_images(archive, images, name, update))
    }

    /// Like [`Store::load`], but changes no name in the cache, and unpacks only some images. `is_wanted` is given the names
    /// of one image, and the number of images in the archive.
    pub fn import(
        &self,
        path: &Path,
        is_wanted: &dyn Fn(&[String], usize) -> bool,
        progress: ProgressCallback,
    ) -> Result<Vec<Loaded>> {
        self.read_archive(path, progress, |archive, images, update| {
            let wanted = images.iter().filter(|listed| is_wanted(&names_of(listed), images.len()));
            wanted
                .map(|listed| Ok(Loaded { names: names_of(listed), image: archive.unpack(listed, update)? }))
                .collect()
        })
    }

    /// Like [`Store::load`], but reads an archive from a stream.
    pub fn load_stream(&self, input: impl Read, name: Option<&str>, progress: ProgressCallback) -> Result<Vec<Loaded>> {
        let name = name.map(Name::parse).transpose()?;
        let update = Update::begin(&self.cache, &self.settings, progress)?;
        Archive::from_stream(input, &update)
            .and_then(|archive| load_images(&archive, archive.images(None)?, name, &update))
            .map_err(|error| error.context("loading the archive"))
    }

    /// Lists the cached images by name.
    pub fn list(&self) -> Result<Vec<Summary>> {
        self.cache.list()
    }

    /// Removes the selected names, all images without a name, and the layers that no image needs. An image that is in use
    /// stays, with its names. Waits for running pulls and loads.
    pub fn prune(&self, selection: &Selection, progress: ProgressCallback) -> Result<Pruned> {
        self.cache.prune(selection, progress)
    }

    fn read_archive(
        &self,
        path: &Path,
        progress: ProgressCallback,
        unpack: impl FnOnce(&Archive, Vec<Listed>, &Update) -> Result<Vec<Loaded>>,
    ) -> Result<Vec<Loaded>> {
        let update = Update::begin(&self.cache, &self.settings, progress)?;
        let repository = path.file_prefix().map(|prefix| prefix.to_string_lossy().to_lowercase());
        Archive::open(path, &update)
            .and_then(|archive| unpack(&archive, archive.images(repository.as_deref())?, &update))
            .map_err(|error| error.context(format!("loading {}", path.display())))
    }

    fn cached(&self, name: &Name) -> Result<Option<(NameRecord, Image)>> {
        let Some(record) = self.cache.name(name)? else { return Ok(None) };
        Ok(self.cache.image(&record.id)?.map(|image| (record, image)))
    }

    /// Performs steps 2 to 4 of [`Store::get`]. `is_usable` says whether a cached image from some source is good enough.
    fn fetch(
        &self,
        name: &Name,
        policy: PullPolicy,
        is_usable: &dyn Fn(Source) -> bool,
        progress: ProgressCallback,
    ) -> Result<Pulled> {
        let context = |error: Error| error.context(format!("pulling {name}"));
        let update = Update::begin(&self.cache, &self.settings, progress)?;
        let mut engine_errors = Vec::new();
        let local = self.find_engine(name, &update, &mut engine_errors);
        let is_current = |(record, _): &(NameRecord, Image)| match &local {
            Some((_, build)) => match record.source {
                Source::Archive => is_usable(record.source) && build.changed_millis <= record.loaded_millis,
                Source::Engine => record.revision.as_ref() == Some(&build.id),
                Source::Registry => false,
            },
            None => is_usable(record.source),
        };
        // Concurrent callers wait here, and then find the first caller's result in the cache.
        let needs_lock = !self.cached(name)?.as_ref().is_some_and(is_current);
        let _lock = needs_lock.then(|| update.lock(&format!("name {name}"))).transpose()?;
        let cached = self.cached(name)?;
        if let Some((record, image)) = cached.clone().filter(is_current) {
            return Ok(Pulled { image, source: record.source, was_cached: true });
        }
        let (source, revision, image) = match local {
            Some((engine, build)) => {
                (Source::Engine, build.id.clone(), self.export(&engine, name, &build, policy).map_err(context)?)
            }
            None => {
                let known =
                    cached.clone().and_then(|(record, image)| Some(Version { digest: record.revision?, image }));
                let Version { digest, image } = self
                    .check_may_pull(policy)
                    .and_then(|()| registry::pull(name, known, &update))
                    .map_err(|error| engine_errors.iter().fold(context(error), Error::hint))?;
                (Source::Registry, digest, image)
            }
        };
        let id = image.id().to_owned();
        let was_cached = cached.is_some_and(|(record, _)| record.id == id);
        update.set_name(&NameRecord {
            name: name.to_string(),
            id,
            source,
            revision: Some(revision),
            loaded_millis: None,
        })?;
        Ok(Pulled { image, source, was_cached })
    }

    /// Adds an engine's image to the cache. Some versions of Docker save an image without its layers, so a failed export
    /// is followed by a pull. That pull uses the digest, because the tag may be another image in the registry.
    fn export(&self, engine: &Engine<'_>, name: &Name, build: &Build, policy: PullPolicy) -> Result<Image> {
        let mut error = match engine.export(name, &build.id) {
            Ok(image) => return Ok(image),
            Err(error) => error,
        };
        if let Some(pinned) = build.pinned.as_ref().filter(|_| self.check_may_pull(policy).is_ok()) {
            match registry::pull(pinned, None, engine.update) {
                Ok(version) => return Ok(version.image),
                Err(cause) => error = error.hint(format!("also tried {pinned}: {cause}")),
            }
        }
        Err(error.hint(format!("to do without {}, set SQUALL_IMAGE_ENGINES to an empty value", engine.program)))
    }

    /// Returns the first engine that has the image. The errors matter only if the registry fails too.
    fn find_engine<'a>(
        &'a self,
        name: &Name,
        update: &'a Update,
        errors: &mut Vec<String>,
    ) -> Option<(Engine<'a>, Build)> {
        for program in &self.settings.engines {
            let engine = Engine { program, update };
            match engine.inspect(name) {
                Ok(Some(build)) => return Some((engine, build)),
                Ok(None) => {}
                Err(error) => errors.push(format!("also tried {error}")),
            }
        }
        None
    }

    fn check_may_pull(&self, policy: PullPolicy) -> Result<()> {
        let cause = match policy {
            _ if self.settings.is_offline => "SQUALL_OFFLINE forbids contacting the registry",
            PullPolicy::Never => "the image is not in the cache, and pulling is turned off",
            PullPolicy::Always | PullPolicy::IfNotPresent => return Ok(()),
        };
        Err(Error::not_found(cause).hint("add the image with \"squall image load\""))
    }
}

fn load_images(archive: &Archive, mut images: Vec<Listed>, name: Option<Name>, update: &Update) -> Result<Vec<Loaded>> {
    if let Some(name) = name {
        let count = images.len();
        let selected = images.into_iter().find(|image| count == 1 || image.names.contains(&name));
        let mut image = selected.ok_or_else(|| {
            Error::not_found(format!("the archive has {count} images, and none is named {name}"))
                .hint("omit the name to load them all")
        })?;
        image.names = vec![name];
        images = vec![image];
    }
    let mut loaded = Vec::new();
    for listed in &images {
        let names = names_of(listed);
        if let Some(name) = names.first().filter(|_| images.len() > 1) {
            (update.progress)(Progress::Loading { name: name.clone() });
        }
        let image = archive.unpack(listed, update)?;
        let loaded_millis = Some(jiff::Timestamp::now().as_millisecond());
        for name in names.iter().cloned() {
            let id = image.id().to_owned();
            update.set_name(&NameRecord {
                name,
                id,
                source: Source::Archive,
                revision: listed.digest.clone(),
                loaded_millis,
            })?;
        }
        loaded.push(Loaded { names, image });
    }
    Ok(loaded)
}

fn names_of(image: &Listed) -> Vec<String> {
    // Podman stores an image that was built as `app` under `localhost/app`, but manifests still say `app`.
    let aliases = image.names.iter().filter_map(|name| Name::parse(name.to_string().strip_prefix("localhost/")?).ok());
    image.names.iter().cloned().chain(aliases).map(|name| name.to_string()).collect()
}

#[cfg(test)]
mod tests;
