//! Loads a catalog, and finds the entry that describes an image name.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use anyhow::{Context, anyhow, ensure};
use serde::Deserialize;
use squall_api::manifest;
use squall_api::names::image::NameParts;
use squall_client::files;
use squall_image::Selection;

use super::image::Image;
use super::process::{PROCESS_PREFIX, path_and_tag};
use super::real::{RealField, RealSource};

/// The built-in images.
static BUILT_IN: LazyLock<anyhow::Result<Catalog>> =
    LazyLock::new(|| Catalog::parse(include_str!("../../../examples/images.yaml")));

/// The known images.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Catalog {
    /// Another catalog, whose entries come first.
    include: Option<PathBuf>,
    /// The directory of the image cache, or `None` for the user's default.
    pub image_cache: Option<PathBuf>,
    images: Vec<Image>,
    /// The entries with `real: true` or `real: false`.
    #[serde(skip)]
    patterns: Vec<Pattern>,
    /// The built-in images, which come after `images`.
    #[serde(skip)]
    built_in: &'static [Image],
    /// The policy for images that are not in the catalog.
    #[serde(skip)]
    unknown_images: UnknownImages,
}

/// An entry that says whether the images that match a pattern are real. It does not describe their behavior.
#[derive(Debug, Clone)]
struct Pattern {
    selection: Selection,
    is_real: bool,
    /// The number of other entries before this one.
    position: usize,
}

/// The policy for an image that is not in the catalog.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum UnknownImages {
    /// Run the image as a small server that responds with its tag.
    #[default]
    Run,
    /// Fail the pull.
    Reject,
}

impl Catalog {
    /// Loads the images from `file`, if given, followed by the built-in images. Unknown images are allowed to run.
    pub fn load(file: Option<&Path>) -> anyhow::Result<Self> {
        let mut catalog = Self::default();
        if let Some(path) = file {
            let dir = path.parent().unwrap_or(path);
            catalog = Self::read(path)?;
            catalog.image_cache = catalog.image_cache.map(|cache| dir.join(cache));
            if let Some(include) = &catalog.include {
                let included = Self::read(&dir.join(include))?;
                ensure!(
                    included.include.is_none(),
                    "the included catalog {} cannot have an `include` itself",
                    include.display()
                );
                catalog.images.splice(..0, included.images);
            }
            catalog.extract_patterns().with_context(|| format!("reading the images of {}", path.display()))?;
        }
        let built_in = BUILT_IN.as_ref().map_err(|error| anyhow!("reading the built-in images: {error}"))?;
        Ok(Self { built_in: &built_in.images, ..catalog })
    }

    fn read(path: &Path) -> anyhow::Result<Self> {
        let text = files::text(path).with_context(|| format!("reading {}", path.display()))?;
        Self::parse(&text).with_context(|| format!("reading the images of {}", path.display()))
    }

    pub(crate) fn parse(text: &str) -> anyhow::Result<Self> {
        manifest::typed(text).map_err(anyhow::Error::msg)
    }

    fn extract_patterns(&mut self) -> anyhow::Result<()> {
        for image in std::mem::take(&mut self.images) {
            ensure!(
                image.real.is_none() || image.process.is_none(),
                "{} has both `real` and `process`; remove one",
                image.name
            );
            match image.real {
                Some(RealField::Selected(is_real)) => {
                    let selection = Selection::new([&image.name])?;
                    self.patterns.push(Pattern { selection, is_real, position: self.images.len() });
                }
                Some(RealField::Cached(_)) | None => self.images.push(image),
            }
        }
        Ok(())
    }

    /// Returns the source of the real image that runs under `name`, or `None` if the catalog selects none.
    #[must_use]
    pub fn real_source(&self, name: &str) -> Option<RealSource> {
        let described = self.images.iter().position(|image| describes(image, name));
        let mut earlier = self.patterns.iter().take_while(|pattern| described.is_none_or(|at| pattern.position <= at));
        if !name.starts_with(PROCESS_PREFIX)
            && let Some(pattern) = earlier.find(|pattern| pattern.selection.contains(name))
        {
            return pattern.is_real.then(|| RealSource::Named(name.to_owned()));
        }
        let image = self.images.get(described?).filter(|image| !image.missing && image.process.is_none())?;
        match self.with_inherited(image).real? {
            RealField::Cached(cached) => Some(RealSource::Cached(cached)),
            RealField::Selected(_) => None,
        }
    }

    /// Sets the policy for images that are not in the catalog.
    #[must_use]
    pub fn with_unknown_images(self, unknown_images: UnknownImages) -> Self {
        Self { unknown_images, ..self }
    }

    /// Finds an image by name; the tag defaults to `latest`. Returns `None` if the image cannot be pulled.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<Image> {
        let short = short_name(name);
        let described = self.entries().find(|image| describes(image, name));
        let by_name = described.filter(|image| !image.name.ends_with(":*"));
        let tag = path_and_tag(name).map(|(_, tag)| tag);
        match (described, self.unknown_images) {
            _ if by_name.is_none() && name_implies_missing(tag.unwrap_or(short)) => None,
            (Some(image), _) => Some(self.with_inherited(image)).filter(|image| !image.missing),
            (None, UnknownImages::Reject) if tag.is_none() => None,
            (None, UnknownImages::Run | UnknownImages::Reject) => Some(Image::fallback(name)),
        }
    }

    fn entries(&self) -> impl Iterator<Item = &Image> {
        self.images.iter().chain(self.built_in)
    }

    /// Returns `image` with the fields that it inherits through `like`.
    fn with_inherited(&self, image: &Image) -> Image {
        let Some(like) = &image.like else { return image.clone() };
        let mut originals = self.entries().filter(|original| original.like.is_none());
        let base = originals.find(|original| describes(original, like));
        // If the base image is not in the catalog, generate it under the name of the derived image, so that it responds
        // with the derived image's tag.
        let name = if like.starts_with(PROCESS_PREFIX) { like } else { &image.name };
        image.inheriting_from(base.cloned().unwrap_or_else(|| Image::fallback(name)))
    }
}

fn describes(entry: &Image, name: &str) -> bool {
    entry.name == name || entry_matches(short_name(&entry.name), short_name(name))
}

/// Strips the registry and the `library/` prefix that Docker adds to unqualified names.
fn short_name(name: &str) -> &str {
    let name = ["docker.io/", "index.docker.io/"].iter().find_map(|host| name.strip_prefix(host)).unwrap_or(name);
    name.strip_prefix("library/").unwrap_or(name)
}

/// Substrings of a name or tag that conventionally mark an image as nonexistent.
const MISSING_MARKERS: [&str; 8] =
    ["missing", "nonexistent", "non-existent", "nonexisting", "not-exist", "notexist", "notfound", "not-found"];

/// Returns whether the name marks the image as nonexistent, such as `nginx:does-not-exist`. Users pick such names
/// when they want a rollout to get stuck.
fn name_implies_missing(name: &str) -> bool {
    let last = name.rsplit('/').next().unwrap_or(name);
    let name = last.split('@').next().unwrap_or(last).to_ascii_lowercase();
    MISSING_MARKERS.iter().any(|marker| name.contains(marker))
}

/// Returns whether a catalog entry matches an image. For example, `nginx:*` matches `nginx:1.27` and `nginx@sha256:…`.
fn entry_matches(entry: &str, image: &str) -> bool {
    let (entry, tag) = split_tag(entry);
    let (image, image_tag) = split_tag(image);
    entry == image && (tag == image_tag || tag == ":*")
}

/// Splits an image name into its repository and its tag or digest, which keeps the separator.
fn split_tag(name: &str) -> (&str, &str) {
    let NameParts { name, suffix, .. } = NameParts::split(name);
    (name, if suffix.is_empty() { ":latest" } else { suffix })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::catalog::{ProgramKind, Shutdown};

    #[test]
    fn first_matching_entry_decides_whether_an_image_is_real() {
        let dir = tempfile::tempdir().unwrap();
        let own = "images:
            - {name: 'shop:1', port: 1}
            - {name: 'mine/*', real: false}
            - {name: 'alias:1', real: 'web:2'}
            - {name: 'alias:2', like: 'alias:1'}";
        std::fs::write(dir.path().join("own"), own).unwrap();
        std::fs::write(dir.path().join("all"), "{include: own, images: [{name: '*', real: true}]}").unwrap();
        let catalog = Catalog::load(Some(&dir.path().join("all"))).unwrap();
        for name in ["shop:1", "mine/shop:2", "process:./web"] {
            assert_eq!(catalog.real_source(name), None, "{name}");
        }
        for name in ["shop:2", "nginx", "a:missing"] {
            assert_eq!(catalog.real_source(name), Some(RealSource::Named(name.to_owned())));
        }
        assert_eq!(catalog.real_source("alias:2"), Some(RealSource::Cached("web:2".to_owned())));
        assert_eq!(catalog.find("nginx").unwrap().port, Some(80), "a host without namespaces simulates it");
        assert_eq!(Catalog::load(None).unwrap().real_source("nginx"), None);
    }

    #[test]
    fn docs_example_parses() {
        let docs = include_str!("../../../docs/reference/images.md");
        let example = docs.split("```").nth(1).and_then(|block| block.strip_prefix("yaml\n")).unwrap();
        let images = Catalog::parse(example).unwrap().images;
        assert_eq!(
            images.iter().map(|image| image.name.as_str()).collect::<Vec<_>>(),
            ["mine/shop:v1", "mine/shop:v2", "mine/job:v1"]
        );
    }

    #[test]
    fn image_with_missing_marker_is_not_found_unless_listed() {
        let catalog = Catalog::load(None).unwrap();
        for name in [
            "nginx:nonexistent",
            "nginx:1.161",
            "docker.io/library/nginx:does-not-exist",
            "gcr.io/google_samples/gb-redisslave:nonexistent",
            "example.com/no/such/not-found",
            "busybox:Missing",
            "webserver:404",
        ] {
            assert!(catalog.find(name).is_none(), "{name}");
        }
        for name in ["nginx:1.27", "missing.example.com/shop:1", "shop:404", "shop:1.404", "a/missing/b:1"] {
            assert!(catalog.find(name).is_some(), "{name}");
        }
        let own = Catalog::parse("images: [{name: 'shop:missing'}]").unwrap();
        assert!(own.find("shop:missing").is_some());
    }

    #[test]
    fn unknown_image_runs_as_server_unless_rejected() {
        let catalog = Catalog::load(None).unwrap();
        for (name, tag) in [("mine:7", "7"), ("a.example.com:5000/x/mine", "latest"), ("mine:1@sha256:0", "1@sha256:0")]
        {
            let image = catalog.find(name).unwrap();
            assert_eq!(image.response.body, format!("This is {tag} running in pod {{pod}}\n"), "{name}");
        }
        let strict = catalog.with_unknown_images(UnknownImages::Reject);
        assert!(strict.find("mine:7").is_none() && strict.find("luksa/kubia:v1").is_some());
    }

    #[test]
    fn like_inherits_unset_fields() {
        let text = "images:
            - {name: 'shop:1', port: 9000, startTime: 2s, requestCost: 0s, shutdown: drain,
               answer: {status: 200, body: hi}}
            - {name: 'shop:slow', like: 'shop:1', startTime: 1m}
            - {name: 'nginx:slow', like: 'nginx:1.27', startTime: 1m}
            - {name: 'other:slow', like: 'other:1', startTime: 1m}";
        let mut catalog = Catalog::parse(text).unwrap();
        catalog.built_in = Catalog::load(None).unwrap().built_in;
        let found = ["shop:slow", "nginx:slow", "other:slow"].map(|name| catalog.find(name).unwrap());
        assert!(found.iter().all(|image| image.start_time == Duration::from_secs(60)));
        assert_eq!(found.each_ref().map(|image| image.port), [Some(9_000), Some(80), None]);
        assert_eq!(found.each_ref().map(|image| image.request_cost().as_millis()), [0, 5, 5]);
        assert_eq!((found[0].shutdown, found[0].response.body.as_str()), (Shutdown::Drain, "hi"));
        assert!(found[2].response.body.starts_with("This is slow "), "{:?}", found[2]);
    }

    #[test]
    fn like_inherits_shutdown_times_and_forwarding() {
        let text = "images:
            - {name: 'a:1', shutdown: delay, shutdownDelay: 9s, shutdownTimeout: 20s,
               forwardsTo: [{container: db, port: 5432}]}
            - {name: 'a:2', like: 'a:1', shutdownDelay: 0s}";
        let image = Catalog::parse(text).unwrap().find("a:2").unwrap();
        assert_eq!((image.shutdown, image.shutdown_delay()), (Shutdown::Delay, Duration::ZERO));
        assert_eq!(image.shutdown_timeout, Some(Duration::from_secs(20)));
        assert_eq!((image.forwards_to[0].container.as_str(), image.forwards_to[0].port), ("db", 5432));
    }

    #[test]
    fn well_known_images_match_any_tag() {
        let catalog = Catalog::load(None).unwrap();
        for name in ["nginx", "nginx:1.27", "docker.io/library/nginx:alpine", "nginx@sha256:0"] {
            assert_eq!(catalog.find(name).unwrap().port, Some(80), "{name}");
        }
        assert_eq!(catalog.find("busybox:1.36").unwrap().nature, ProgramKind::Shell);
        assert_eq!(catalog.find("mine/nginx:1").unwrap().port, None, "another repository");
    }

    #[test]
    fn exec_uses_latest_applicable_entry() {
        let text = "images: [{name: a, answer: {status: 200, body: x}, exec: [
            {command: cat /tmp/healthy, exitCode: 1, output: \"No such file\", after: 30s},
            {command: cat /tmp/healthy, output: ok}]}]";
        let image = Catalog::parse(text).unwrap().images.remove(0);
        let at = |seconds| image.exec("cat /tmp/healthy", Duration::from_secs(seconds));
        assert_eq!(at(29), Some((0, "ok")));
        assert_eq!(at(30), Some((1, "No such file")));
        assert_eq!(image.exec("ls", Duration::ZERO), None);
    }

    #[test]
    fn built_in_catalog_has_kubia_images() {
        let catalog = Catalog::load(None).unwrap();
        for tag in ["v1", "v2", "v3", "v4"] {
            assert!(catalog.find(&format!("luksa/kubia:{tag}")).is_some());
        }
        assert_eq!(catalog.find("luksa/kubia").unwrap().name, "luksa/kubia:latest");
        assert!(catalog.find("luksa/kubia:v9").is_none(), "the tour needs a missing image");
        assert_eq!(catalog.find("docker.io/luksa/kubia:v1").unwrap().port, Some(8080));
        assert!(Catalog::parse("images: [{name: a, anser: 1}]").is_err());
        let problem = Catalog::parse("images: [{name: a, answer: {status: 99, body: x}}]").unwrap_err().to_string();
        assert!(problem.contains("invalid HTTP status 99"), "{problem}");
        assert!(Catalog::load(Some(Path::new("/nowhere"))).unwrap_err().to_string().contains("/nowhere"));
    }
}
