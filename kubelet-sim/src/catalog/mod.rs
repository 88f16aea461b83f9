//! The image catalog, which describes how each image behaves. A simulated image has pull and start times, responses and
//! failure modes. An image whose `process` field is set runs a real program.

mod process;
mod project;

use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::{Context, anyhow};
use serde::Deserialize;
use squall_api::{duration, manifest};
use squall_client::files;

pub use process::{PROCESS_PREFIX, Process, ResolvedProcess, SEARCH_PATH, path_and_tag};
pub use project::Project;

/// The built-in images.
static BUILT_IN: LazyLock<anyhow::Result<Catalog>> =
    LazyLock::new(|| Catalog::parse(include_str!("../../../examples/images.yaml")));

/// The known images.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Catalog {
    images: Vec<Image>,
    /// The built-in images, which come after `images`.
    #[serde(skip)]
    built_in: &'static [Image],
    /// The policy for images that are not in the catalog.
    #[serde(skip)]
    unknown_images: UnknownImages,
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

/// The description of an image.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Image {
    /// The image name and tag. The tag `*` matches every tag.
    pub name: String,
    /// The image from which this image inherits its unset fields.
    #[serde(default)]
    like: Option<String>,
    /// Whether pulling the image fails.
    #[serde(default)]
    pub missing: bool,
    /// The real program to run. If set, the pull is the only part of the image that is simulated.
    #[serde(default)]
    pub process: Option<Box<Process>>,
    /// The kind of program that the image contains.
    #[serde(default)]
    pub nature: ProgramKind,
    /// How long the first pull on a node takes.
    #[serde(default, deserialize_with = "read_duration")]
    pub pull_time: Duration,
    /// How long a running container takes to start listening.
    #[serde(default, deserialize_with = "read_duration")]
    pub start_time: Duration,
    /// The port to listen on, or `None` to listen on the ports that the container declares.
    #[serde(default)]
    pub port: Option<u16>,
    /// How long a response takes.
    #[serde(default, deserialize_with = "read_duration")]
    #[serde(rename = "answerTime")]
    pub response_time: Duration,
    /// The CPU time used per request, or `None` for the default.
    #[serde(default, deserialize_with = "read_optional_duration")]
    request_cost: Option<Duration>,
    /// The response to each HTTP request.
    #[serde(default)]
    #[serde(rename = "answer")]
    pub response: HttpResponse,
    /// The number of requests after which the container starts failing, or `None` if it never fails.
    #[serde(default)]
    pub fail_after_requests: Option<u64>,
    /// The response while the container is failing, or `None` for the normal response.
    #[serde(default)]
    pub failure: Option<HttpResponse>,
    /// Whether probes still get the normal response while the container is failing.
    #[serde(default)]
    pub spares_probes: bool,
    /// The Services that must be reachable for probes to succeed. Each is given as a DNS name, as the pod would resolve
    /// it.
    #[serde(default)]
    pub probes_need: Vec<String>,
    /// The time after which the container exits by itself, or `None` if it never does.
    #[serde(default, deserialize_with = "read_optional_duration")]
    pub exit_after: Option<Duration>,
    /// The exit code when the container exits by itself.
    #[serde(default)]
    pub exit_code: i32,
    /// The reaction to SIGTERM.
    #[serde(default)]
    pub shutdown: Shutdown,
    /// The predefined results of commands that run in the container.
    #[serde(default)]
    exec: Vec<Exec>,
    /// Whether this description was generated because the image is not in the catalog.
    #[serde(skip)]
    is_fallback: bool,
}

/// The kind of program in an image.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ProgramKind {
    /// The entry point is a server.
    #[default]
    Server,
    /// The entry point is a shell that runs `args`. Without a command, it exits immediately.
    Shell,
    /// The entry point does nothing until it is stopped.
    Pause,
    /// The entry point is agnhost, the Kubernetes test image. `args` selects the subcommand.
    Agnhost,
}

/// The predefined result of a command. A command without a predefined result runs in the simulated shell, and does
/// nothing if that shell does not implement it.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Exec {
    /// The command with its arguments, separated by single spaces.
    command: String,
    #[serde(default)]
    exit_code: i32,
    #[serde(default)]
    output: String,
    /// How long the container must have run for this entry to apply.
    #[serde(default, deserialize_with = "read_duration")]
    after: Duration,
}

impl Image {
    /// The port used if neither the image nor the container specifies one.
    pub const DEFAULT_PORT: u16 = 8080;
    /// The CPU time per request if the image does not specify it.
    const DEFAULT_REQUEST_COST: Duration = Duration::from_millis(5);

    /// Returns the description of an image that is not in the catalog. A name of the form `process:PATH` runs the real
    /// program at that path. Any other image is a small server that responds with its tag.
    fn fallback(name: &str) -> Self {
        let process = path_and_tag(name).map(|(path, _)| Box::new(Process::at(path)));
        let tag = name.rsplit('/').next().and_then(|last| last.split_once([':', '@'])).map_or("latest", |(_, tag)| tag);
        Self {
            name: name.to_owned(),
            like: None,
            missing: false,
            pull_time: Duration::from_millis(if process.is_some() { 0 } else { 300 }),
            process,
            nature: ProgramKind::Server,
            start_time: Duration::from_millis(100),
            port: None,
            response_time: Duration::ZERO,
            request_cost: None,
            response: HttpResponse { status: 200, body: format!("This is {tag} running in pod {{pod}}\n") },
            fail_after_requests: None,
            failure: None,
            spares_probes: false,
            probes_need: Vec::new(),
            exit_after: None,
            exit_code: 0,
            shutdown: Shutdown::default(),
            exec: Vec::new(),
            is_fallback: true,
        }
    }

    /// Returns this image with its unset fields taken from `base`.
    fn inheriting_from(&self, base: Self) -> Self {
        let time = |own: Duration, inherited: Duration| if own.is_zero() { inherited } else { own };
        let has_response = self.response.status != 200 || !self.response.body.is_empty();
        let has_own_exit = self.exit_after.is_some();
        Self {
            name: self.name.clone(),
            like: None,
            missing: self.missing,
            process: self.process.clone().or(base.process),
            nature: if self.nature == ProgramKind::Server { base.nature } else { self.nature },
            pull_time: time(self.pull_time, base.pull_time),
            start_time: time(self.start_time, base.start_time),
            port: self.port.or(base.port),
            response_time: time(self.response_time, base.response_time),
            request_cost: self.request_cost.or(base.request_cost),
            response: if has_response { self.response.clone() } else { base.response },
            fail_after_requests: self.fail_after_requests.or(base.fail_after_requests),
            failure: self.failure.clone().or(base.failure),
            spares_probes: self.spares_probes || base.spares_probes,
            probes_need: if self.probes_need.is_empty() { base.probes_need } else { self.probes_need.clone() },
            exit_after: self.exit_after.or(base.exit_after),
            exit_code: if has_own_exit { self.exit_code } else { base.exit_code },
            shutdown: if self.shutdown == Shutdown::Immediate { base.shutdown } else { self.shutdown },
            exec: self.exec.iter().cloned().chain(base.exec).collect(),
            is_fallback: base.is_fallback,
        }
    }

    /// Returns whether the image is known to be a server. Other images may be tasks that run to completion.
    #[must_use]
    pub fn is_server(&self) -> bool {
        let serves = self.port.is_some() || !self.response.body.is_empty() || self.exit_after.is_some();
        serves && !self.is_fallback
    }

    /// Returns the CPU time used per request.
    #[must_use]
    pub fn request_cost(&self) -> Duration {
        self.request_cost.unwrap_or(Self::DEFAULT_REQUEST_COST)
    }

    /// Returns the exit code and output of a command in a container of the given age, or `None` if no entry applies. If
    /// several entries apply, the one with the highest `after` wins.
    #[must_use]
    pub fn exec(&self, command: &str, age: Duration) -> Option<(i32, &str)> {
        let entries = self.exec.iter().filter(|exec| exec.command == command && exec.after <= age);
        entries.max_by_key(|exec| exec.after).map(|exec| (exec.exit_code, exec.output.as_str()))
    }

    /// Returns whether the image has an entry for `command`.
    #[must_use]
    pub fn describes(&self, command: &str) -> bool {
        self.exec.iter().any(|exec| exec.command == command)
    }
}

/// An HTTP response. `{pod}` in the body is replaced with the pod name.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HttpResponse {
    /// The HTTP status, 200 to 599.
    #[serde(deserialize_with = "read_status")]
    pub status: u16,
    /// The body, with `{pod}` as a placeholder.
    pub body: String,
}

impl Default for HttpResponse {
    fn default() -> Self {
        Self { status: 200, body: String::new() }
    }
}

/// The reaction of a container to SIGTERM.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Shutdown {
    /// Exits immediately, as most programs do.
    #[default]
    Immediate,
    /// Serves until no new requests arrive, then exits.
    Drain,
    /// Keeps running until it is killed.
    Ignore,
}

fn read_status<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    let status = u16::deserialize(deserializer)?;
    match status {
        200..=599 => Ok(status),
        other => Err(serde::de::Error::custom(format!("invalid HTTP status {other}: use 200 to 599"))),
    }
}

fn read_duration<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    duration::parse(&String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

fn read_optional_duration<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    read_duration(deserializer).map(Some)
}

impl Catalog {
    /// Loads the images from `file`, if given, followed by the built-in images. Unknown images are allowed to run.
    pub fn load(file: Option<&Path>) -> anyhow::Result<Self> {
        let mut images = Vec::new();
        if let Some(path) = file {
            let text = files::text(path).with_context(|| format!("reading {}", path.display()))?;
            images = Self::parse(&text).with_context(|| format!("reading the images of {}", path.display()))?.images;
        }
        let built_in = BUILT_IN.as_ref().map_err(|error| anyhow!("reading the built-in images: {error}"))?;
        Ok(Self { images, built_in: &built_in.images, unknown_images: UnknownImages::Run })
    }

    pub(crate) fn parse(text: &str) -> anyhow::Result<Self> {
        manifest::typed(text).map_err(anyhow::Error::msg)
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
        let described =
            self.entries().find(|image| image.name == name || entry_matches(short_name(&image.name), short));
        let by_name = described.filter(|image| !image.name.ends_with(":*"));
        let tag = path_and_tag(name).map(|(_, tag)| tag);
        match (described, self.unknown_images) {
            _ if by_name.is_none() && name_implies_missing(tag.unwrap_or(short)) => None,
            (Some(image), _) => Some(self.with_inherited(image)).filter(|image| !image.missing),
            (None, UnknownImages::Reject) if tag.is_none() => None,
            (None, UnknownImages::Run | UnknownImages::Reject) => Some(Image::fallback(name)),
        }
    }
}

impl Catalog {
    fn entries(&self) -> impl Iterator<Item = &Image> {
        self.images.iter().chain(self.built_in)
    }

    /// Returns `image` with the fields that it inherits through `like`.
    fn with_inherited(&self, image: &Image) -> Image {
        let Some(like) = &image.like else { return image.clone() };
        let short = short_name(like);
        let mut originals = self.entries().filter(|original| original.like.is_none());
        let base =
            originals.find(|original| original.name == *like || entry_matches(short_name(&original.name), short));
        // If the base image is not in the catalog, generate it under the name of the derived image, so that it responds
        // with the derived image's tag.
        let name = if like.starts_with(PROCESS_PREFIX) { like } else { &image.name };
        image.inheriting_from(base.cloned().unwrap_or_else(|| Image::fallback(name)))
    }
}

/// Strips the registry and the `library/` prefix that Docker adds to unqualified names.
fn short_name(name: &str) -> &str {
    let name = ["docker.io/", "index.docker.io/"].iter().find_map(|host| name.strip_prefix(host)).unwrap_or(name);
    name.strip_prefix("library/").unwrap_or(name)
}

/// Substrings of a name or tag that conventionally mark an image as nonexistent.
const MISSING_MARKERS: [&str; 8] =
    ["missing", "nonexistent", "non-existent", "nonexisting", "not-exist", "notexist", "notfound", "not-found"];

/// Returns whether the name marks the image as nonexistent, such as `nginx:does-not-exist` or `webserver:404`. Users
/// pick such names when they want a rollout to get stuck.
fn name_implies_missing(name: &str) -> bool {
    let last = name.rsplit('/').next().unwrap_or(name);
    let words: Vec<&str> = last.split('@').next().unwrap_or(last).split([':', '.', '_']).collect();
    words.iter().any(|word| {
        let word = word.to_ascii_lowercase();
        word == "404" || MISSING_MARKERS.iter().any(|missing| word.contains(missing))
    })
}

/// Returns whether a catalog entry matches an image. For example, `nginx:*` matches `nginx:1.27` and `nginx@sha256:…`.
fn entry_matches(entry: &str, image: &str) -> bool {
    let (entry, tag) = split_tag(entry);
    let (image, image_tag) = split_tag(image);
    entry == image && (tag == image_tag || tag == ":*")
}

/// Splits an image name into its repository and its tag or digest, which keeps the separator.
fn split_tag(name: &str) -> (&str, &str) {
    let dir = name.rfind('/').map_or(0, |slash| slash.saturating_add(1));
    let tag = name.get(dir..).and_then(|last| last.find([':', '@'])).map(|at| dir.saturating_add(at));
    let (repository, tag) = name.split_at(tag.unwrap_or(name.len()));
    (repository, if tag.is_empty() { ":latest" } else { tag })
}

#[cfg(test)]
mod tests {
    use super::*;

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
            "webserver:404",
            "nginx:nonexistent",
            "nginx:1.161",
            "docker.io/library/nginx:does-not-exist",
            "gcr.io/google_samples/gb-redisslave:nonexistent",
            "example.com/no/such/not-found",
            "busybox:Missing",
        ] {
            assert!(catalog.find(name).is_none(), "{name}");
        }
        for name in ["nginx:1.27", "missing.example.com/shop:1", "shop:1404", "shop:v404", "a/missing/b:1"] {
            assert!(catalog.find(name).is_some(), "{name}");
        }
        let own = Catalog::parse("images: [{name: 'shop:404'}]").unwrap();
        assert!(own.find("shop:404").is_some());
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
        assert!(catalog.find("luksa/kubia").is_none());
        assert!(catalog.find("luksa/kubia:v9").is_none(), "the tour needs a missing image");
        assert_eq!(catalog.find("docker.io/luksa/kubia:v1").unwrap().port, Some(8080));
        assert!(Catalog::parse("images: [{name: a, anser: 1}]").is_err());
        let problem = Catalog::parse("images: [{name: a, answer: {status: 99, body: x}}]").unwrap_err().to_string();
        assert!(problem.contains("invalid HTTP status 99"), "{problem}");
        assert!(Catalog::load(Some(Path::new("/nowhere"))).unwrap_err().to_string().contains("/nowhere"));
    }
}
