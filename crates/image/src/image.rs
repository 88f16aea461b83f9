//! An unpacked image, and lookups of its files that never leave its root directory.

use std::fs::{File, Metadata};
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::config::Config;
use crate::error::{Error, ErrorKind, FileResult, Result};
use crate::lock::Lock;
use crate::metadata::FileMetadata;
use crate::paths;
use crate::users::{Accounts, User};

/// The `PATH` that container runtimes use if the image sets none.
pub const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// How many directories of a `PATH` are searched.
const MAX_SEARCH_DIRS: usize = 256;
/// How much of `/etc/passwd` and `/etc/group` is read.
const MAX_ACCOUNT_FILE_BYTES: u64 = 4 << 20;

/// An image in the cache. No process can prune the image while this value or a clone of it exists.
#[derive(Debug, Clone)]
pub struct Image(pub(crate) Arc<Contents>);

#[derive(Debug)]
pub struct Contents {
    pub id: String,
    pub size_bytes: u64,
    pub config: Config,
    pub root: PathBuf,
    pub metadata_file: PathBuf,
    pub _lock: Lock,
}

/// An existing file, after all links were followed.
struct Found {
    path: PathBuf,
    host_path: PathBuf,
    status: Metadata,
}

impl Image {
    /// Returns the digest of the configuration, in the form `sha256:HEX`.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.0.id
    }

    /// Returns the total size of the unpacked files.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.0.size_bytes
    }

    /// Returns how the image wants to be run.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.0.config
    }

    /// Returns the directory with the flattened layers, which must not be changed. Its links can point anywhere, so use
    /// [`Image::host_path`] instead of joining a path to it.
    #[must_use]
    pub fn root(&self) -> &Path {
        &self.0.root
    }

    /// Follows all links in `path`, and returns the absolute path in the image. Returns `None` if there is no such file.
    pub fn resolve(&self, path: impl AsRef<Path>) -> Result<Option<PathBuf>> {
        Ok(self.find(path.as_ref())?.map(|found| found.path))
    }

    /// Like [`Image::resolve`], but returns the path below [`Image::root`].
    pub fn host_path(&self, path: impl AsRef<Path>) -> Result<Option<PathBuf>> {
        Ok(self.find(path.as_ref())?.map(|found| found.host_path))
    }

    /// Finds an executable file as `execvp` does. `search_path` and `working_dir` default to those of the image.
    ///
    /// Links in the result are not resolved, because programs such as BusyBox depend on the name that starts them.
    pub fn find_program(
        &self,
        program: &str,
        search_path: Option<&str>,
        working_dir: Option<&str>,
    ) -> Result<Option<PathBuf>> {
        let working_dir = Path::new("/").join(working_dir.or(self.config().working_dir.as_deref()).unwrap_or("/"));
        let search_path = search_path.or_else(|| self.config().env_var("PATH")).unwrap_or(DEFAULT_PATH);
        let dirs = if program.contains('/') { "." } else { search_path };
        for dir in dirs.split(':').take(MAX_SEARCH_DIRS) {
            let path: PathBuf = working_dir.join(dir).join(program).components().collect();
            if self.find(&path)?.is_some_and(|found| found.status.is_file() && found.status.mode() & 0o111 != 0) {
                return Ok(Some(path));
            }
        }
        Ok(None)
    }

    /// Reads the first `max_bytes` of a file. Returns `None` unless the path leads to a regular file.
    pub fn read_file(&self, path: impl AsRef<Path>, max_bytes: u64) -> Result<Option<Vec<u8>>> {
        let Some(found) = self.find(path.as_ref())?.filter(|found| found.status.is_file()) else { return Ok(None) };
        let mut bytes = Vec::new();
        let file = File::open(&found.host_path).at("opening", &found.host_path)?;
        file.take(max_bytes).read_to_end(&mut bytes).at("reading", &found.host_path)?;
        Ok(Some(bytes))
    }

    /// Resolves `USER` or `USER:GROUP`, each a name or a number. An empty user is root. A number needs no entry in the
    /// image, and then has group 0.
    pub fn resolve_user(&self, spec: &str) -> Result<User> {
        self.accounts()?.resolve(spec)
    }

    /// Returns the users of the image's `/etc/passwd`.
    pub fn users(&self) -> Result<Vec<User>> {
        Ok(self.accounts()?.users)
    }

    /// Returns the files that do not belong to `0:0`, have capabilities, or have another mode on disk. A directory comes
    /// before its contents.
    pub fn metadata(&self) -> Result<impl Iterator<Item = Result<FileMetadata>> + use<>> {
        let path = self.0.metadata_file.clone();
        let records = BufReader::new(File::open(&path).at("opening", &path)?).split(0);
        Ok(records.map(move |record| {
            FileMetadata::decode(&record.at("reading", &path)?).ok_or_else(|| Error::damaged(&path))
        }))
    }

    /// Returns the attributes of any file, after following links.
    pub fn file_metadata(&self, path: impl AsRef<Path>) -> Result<Option<FileMetadata>> {
        let Some(Found { path, status, .. }) = self.find(path.as_ref())? else { return Ok(None) };
        for record in self.metadata()? {
            let record = record?;
            if record.path == path {
                return Ok(Some(record));
            }
        }
        Ok(Some(FileMetadata { path, uid: 0, gid: 0, mode: status.mode() & 0o7777, capabilities: None }))
    }

    fn find(&self, path: &Path) -> Result<Option<Found>> {
        let relative = match paths::resolve(self.root(), path) {
            Ok(Some(relative)) => relative,
            Err(error) if error.kind() != ErrorKind::Invalid => return Err(error),
            // No file is behind a loop of links, or has a name that Linux rejects.
            Ok(None) | Err(_) => return Ok(None),
        };
        let host_path = self.root().join(&relative);
        Ok(paths::lstat(&host_path)?.map(|status| Found { path: Path::new("/").join(relative), host_path, status }))
    }

    fn accounts(&self) -> Result<Accounts> {
        let passwd = self.read_file("/etc/passwd", MAX_ACCOUNT_FILE_BYTES)?.unwrap_or_default();
        let group = self.read_file("/etc/group", MAX_ACCOUNT_FILE_BYTES)?.unwrap_or_default();
        Ok(Accounts::parse(&String::from_utf8_lossy(&passwd), &String::from_utf8_lossy(&group)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::testing::{self, ImageBuilder, Layer};

    #[test]
    fn lookups_follow_links_inside_the_image() {
        let dir = tempfile::tempdir().unwrap();
        let outside = dir.path().join("outside");
        std::fs::write(&outside, "secret").unwrap();
        let layer = Layer::new()
            .file("usr/bin/dash", 0o755, b"shell")
            .symlink("bin", "../../usr/bin")
            .symlink("bin/sh", "/bin/dash")
            .symlink("bin/loop", "loop")
            .file("bin/text", 0o644, b"")
            .file("app/run", 0o100, b"")
            .fifo("etc/passwd")
            .symlink("escape", outside.to_str().unwrap());
        let builder = ImageBuilder::new().config(json!({"Env": ["PATH=/opt:/bin"], "WorkingDir": "/app"})).layer(layer);
        let image = builder.load(&testing::store(dir.path()).unwrap(), "app").unwrap();

        let find = |program| image.find_program(program, None, None).unwrap();
        assert_eq!([find("sh"), find("./run")], [Some("/bin/sh".into()), Some("/app/run".into())]);
        let too_long = "x".repeat(300);
        for program in ["run", "text", "loop", "/app", "", &too_long] {
            assert_eq!(find(program), None, "{program}");
        }
        assert_eq!(image.find_program("sh", Some("/opt"), None).unwrap(), None);
        assert_eq!(image.resolve("/bin/sh").unwrap(), Some("/usr/bin/dash".into()));
        assert_eq!(image.read_file("/bin/sh", 2).unwrap().unwrap(), b"sh");
        assert_eq!(image.read_file("/escape", 9).unwrap(), None);
        assert_eq!(image.read_file("../config.json", 9).unwrap(), None);
        assert_eq!(image.users().unwrap(), []);
        assert_eq!(
            ["/app/run", "/bin/sh"].map(|path| image.file_metadata(path).unwrap().unwrap().mode),
            [0o100, 0o755]
        );
    }
}
