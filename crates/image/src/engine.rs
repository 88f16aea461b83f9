//! Gets images from a local Docker or Podman through its command line, which knows the user's contexts and sockets.

use std::fs::File;
use std::io::{self, Read, Seek};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use jiff::Timestamp;
use rustix::io::retry_on_intr;
use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};
use serde::Deserialize;
use squall_watchdog::{Guarded, Watchdog};

use crate::archive::Archive;
use crate::cache::Update;
use crate::error::{Error, ErrorKind, FileResult, Result, excerpt};
use crate::image::Image;
use crate::manifest::{MAX_DOCUMENT_BYTES, check_platform};
use crate::name::Name;
use crate::progress::Progress;

const SAVE_TIMEOUT: Duration = Duration::from_mins(30);

/// The command line of a container engine.
pub struct Engine<'a> {
    pub program: &'a str,
    pub update: &'a Update<'a>,
}

/// An image in an engine.
pub struct Build {
    pub id: String,
    /// When the image was built or last tagged, in milliseconds since 1970.
    pub changed_millis: Option<i64>,
    /// The name with a digest under which the registry may have this same image.
    pub pinned: Option<Name>,
}

/// An element of the output of `image inspect`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Inspection {
    id: String,
    #[serde(default)]
    os: String,
    #[serde(default)]
    architecture: String,
    repo_tags: Option<Vec<String>>,
    repo_digests: Option<Vec<String>>,
    created: Option<String>,
    metadata: Option<InspectionMetadata>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct InspectionMetadata {
    last_tag_time: Option<String>,
}

impl Engine<'_> {
    /// Looks up an image. Returns `None` if the engine is not installed.
    ///
    /// A missing image is an error, because only the text of the message tells it apart from a stopped daemon.
    pub fn inspect(&self, name: &Name) -> Result<Option<Build>> {
        let Some(output) = self.run("inspect", name, self.update.settings.timeout)? else { return Ok(None) };
        let [image]: [Inspection; 1] = serde_json::from_slice(&read_output(output)?)
            .map_err(|error| self.failure("inspect", &format!("unexpected output: {error}")))?;
        // Podman also matches a short name with the end of other names, so `redis:7` can find `bitnami/redis:7`.
        let tags = image.repo_tags.unwrap_or_default();
        if name.digest.is_none() && !tags.is_empty() && !tags.iter().any(|tag| is_tag_of(name, tag)) {
            return Err(self.failure("inspect", &format!("found only {}", tags.join(", "))));
        }
        let mut digests = image.repo_digests.iter().flatten().filter_map(|text| Name::parse(text).ok());
        let pinned = digests.find(|other| other.digest.is_some() && other.spellings() == name.spellings());
        check_platform(&image.os, &image.architecture).map_err(|error| error.context(self.program))?;
        // Podman omits the algorithm.
        let id = format!("sha256:{}", image.id.trim_start_matches("sha256:"));
        // A cached or reproducible build keeps an old creation time, but Docker also reports the time of the tag.
        let times = image.created.into_iter().chain(image.metadata.and_then(|metadata| metadata.last_tag_time));
        let changed = times.filter_map(|time| time.parse::<Timestamp>().ok()).max();
        Ok(Some(Build { id, pinned, changed_millis: changed.map(|time| time.as_millisecond()) }))
    }

    /// Adds the image with this name and engine ID to the cache.
    pub fn export(&self, name: &Name, engine_id: &str) -> Result<Image> {
        // The engine's ID is the image ID, except with Docker's containerd store.
        if let Some(image) = self.update.cache.image(engine_id)? {
            return Ok(image);
        }
        (self.update.progress)(Progress::Exporting { engine: self.program.to_owned() });
        // The name is used, because some versions of Docker write an incomplete archive for an ID.
        let output = self.run("save", name, SAVE_TIMEOUT)?.ok_or_else(|| self.failure("save", "command not found"))?;
        let archive = Archive::from_tar(output)?;
        let images = archive.images(None)?;
        archive.unpack(images.first().ok_or_else(|| self.failure("save", "the archive has no image"))?, self.update)
    }

    /// Runs `ENGINE image VERB NAME`, and returns its output. A valid name never looks like a flag.
    fn run(&self, verb: &str, name: &Name, timeout: Duration) -> Result<Option<File>> {
        let program = Path::new(self.program);
        let (stdout, stderr) = (self.update.temp_file()?, self.update.temp_file()?);
        let mut watchdog = Watchdog::start(Guarded::Tool).at("running", program)?;
        let mut command = Command::new(program);
        watchdog.prepare(&mut command);
        let child = command
            .args(["image", verb, &name.to_string()])
            .stdin(Stdio::null())
            .stdout(stdout.try_clone().at("running", program)?)
            .stderr(stderr.try_clone().at("running", program)?)
            .spawn();
        let Some(child) = child.optional_at("running", program)? else { return Ok(None) };
        watchdog.watch(child.id());
        match wait(child, timeout).at("waiting for", program)? {
            Some(status) if status.success() => Ok(Some(stdout)),
            Some(status) => match String::from_utf8_lossy(&read_output(stderr)?).trim() {
                "" => Err(self.failure(verb, &status.to_string())),
                message => Err(self.failure(verb, message)),
            },
            None => Err(self.failure(verb, &format!("timed out after {timeout:?}"))),
        }
    }

    fn failure(&self, verb: &str, cause: &str) -> Error {
        Error::new(ErrorKind::Unavailable, format!("{} image {verb}: {}", self.program, excerpt(cause)))
    }
}

/// Whether an engine's tag stands for `name`. Podman stores an image that was built as `app` under `localhost/app`.
fn is_tag_of(name: &Name, tag: &str) -> bool {
    let mut spellings = [tag].into_iter().chain(tag.strip_prefix("localhost/"));
    spellings.any(|spelling| Name::parse(spelling).is_ok_and(|other| other == *name))
}

/// Waits for a process. After the timeout, kills the process and returns `None`.
fn wait(mut child: Child, timeout: Duration) -> io::Result<Option<ExitStatus>> {
    let pid = Pid::from_child(&child);
    let (sender, exited) = mpsc::channel();
    let timed_out = std::thread::scope(|scope| {
        // `NOWAIT` keeps the process ID reserved, so that the kill cannot hit another process.
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
        scope.spawn(move || sender.send(retry_on_intr(|| waitid(WaitId::Pid(pid), options)).map(drop)));
        if exited.recv_timeout(timeout).is_ok() { Ok(false) } else { child.kill().map(|()| true) }
    })?;
    let status = child.wait()?;
    Ok((!timed_out).then_some(status))
}

fn read_output(mut file: File) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.rewind().and_then(|()| file.take(MAX_DOCUMENT_BYTES).read_to_end(&mut bytes)).map_err(Error::decoding)?;
    Ok(bytes)
}
