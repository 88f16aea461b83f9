//! Everything that the store takes from the environment, and its limits and timeouts.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fmt};

use crate::error::{Error, ErrorKind, FileResult, Result};
use crate::progress::format_bytes;

/// The settings of a store. The default suits tests: it has no container engine, login or private CA.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The container engines to ask for an image, in order.
    pub engines: Vec<String>,
    /// Whether registries must not be contacted.
    pub is_offline: bool,
    /// The hosts, with their ports, that may be contacted without TLS.
    pub http_registries: Vec<String>,
    /// Where Docker and Podman keep their logins, in order.
    pub login_sources: Vec<LoginSource>,
    /// The directories that contain `REGISTRY/*.crt`.
    pub certificate_dirs: Vec<PathBuf>,
    /// How long a registry, an engine or a credential helper may be silent.
    pub timeout: Duration,
    /// The delay before the first retry. Each further delay is twice as long.
    pub retry_delay: Duration,
    pub limits: Limits,
    /// Whether data is flushed to disk before it appears in the cache.
    pub is_durable: bool,
}

/// A place with logins in the format of Docker's `config.json`.
#[derive(Debug, Clone)]
pub enum LoginSource {
    /// The environment variable with this name.
    Variable(&'static str),
    File(PathBuf),
}

/// Bounds on one image, summed over its layers.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub bytes: u64,
    pub entries: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            engines: Vec::new(),
            is_offline: false,
            http_registries: Vec::new(),
            login_sources: Vec::new(),
            certificate_dirs: Vec::new(),
            timeout: Duration::from_secs(30),
            retry_delay: Duration::from_millis(500),
            limits: Limits { bytes: 16 << 30, entries: 1_000_000 },
            is_durable: false,
        }
    }
}

impl Settings {
    pub fn from_env() -> Result<Self> {
        let docker = path("DOCKER_CONFIG").or_else(|| below("HOME", ".docker"));
        let podman = below("XDG_CONFIG_HOME", "containers").or_else(|| below("HOME", ".config/containers"));
        let login_sources = [
            path("REGISTRY_AUTH_FILE").map(LoginSource::File),
            Some(LoginSource::Variable("DOCKER_AUTH_CONFIG")),
            docker.as_ref().map(|dir| LoginSource::File(dir.join("config.json"))),
            below("XDG_RUNTIME_DIR", "containers/auth.json")
                .or_else(|| login_file_of_user(Path::new("/run/containers")))
                .map(LoginSource::File),
            podman.as_ref().map(|dir| LoginSource::File(dir.join("auth.json"))),
        ];
        let config_dirs = [docker, podman, Some("/etc/docker".into()), Some("/etc/containers".into())];
        let offline = env::var("SQUALL_OFFLINE").unwrap_or_default().to_lowercase();
        let mut settings = Self {
            engines: list(&env::var("SQUALL_IMAGE_ENGINES").unwrap_or_else(|_| "docker,podman".to_owned())),
            // The same values count as false as for `squall test --offline`.
            is_offline: !["", "0", "f", "false", "n", "no", "off"].contains(&offline.as_str()),
            http_registries: list(&env::var("SQUALL_HTTP_REGISTRIES").unwrap_or_default().to_lowercase()),
            login_sources: login_sources.into_iter().flatten().collect(),
            certificate_dirs: config_dirs.into_iter().flatten().map(|dir| dir.join("certs.d")).collect(),
            is_durable: true,
            ..Self::default()
        };
        if let Some(text) = env::var("SQUALL_IMAGE_MAX_GIB").ok().filter(|text| !text.is_empty()) {
            let invalid = |_| Error::invalid(format!("SQUALL_IMAGE_MAX_GIB must be a whole number, not {text:?}"));
            settings.limits.bytes = text.parse::<u64>().map_err(invalid)?.saturating_mul(1 << 30);
        }
        Ok(settings)
    }
}

impl fmt::Display for LoginSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Variable(name) => f.write_str(name),
            Self::File(path) => write!(f, "{}", path.display()),
        }
    }
}

impl Limits {
    pub fn check_bytes(self, bytes: u64) -> Result<()> {
        if bytes <= self.bytes {
            return Ok(());
        }
        let error = Error::invalid(format!("the image is larger than {}", format_bytes(self.bytes)));
        Err(error.hint("set SQUALL_IMAGE_MAX_GIB to raise the limit"))
    }
}

/// Returns the absolute path of this user's cache.
pub fn cache_dir() -> Result<PathBuf> {
    let dir = path("SQUALL_IMAGE_CACHE")
        .or_else(|| below("XDG_CACHE_HOME", "squall/images"))
        .or_else(|| Some(env::home_dir()?.join(".cache/squall/images")))
        .ok_or_else(|| Error::new(ErrorKind::Io, "there is no home directory").hint("set SQUALL_IMAGE_CACHE"))?;
    std::path::absolute(&dir).at("resolving", &dir)
}

/// Returns the file that `podman login` writes without `XDG_RUNTIME_DIR`, unless `dir` is closed to this user.
fn login_file_of_user(dir: &Path) -> Option<PathBuf> {
    Some(dir.join(format!("{}/auth.json", rustix::process::getuid().as_raw()))).filter(|file| file.try_exists().is_ok())
}

fn path(variable: &str) -> Option<PathBuf> {
    env::var_os(variable).filter(|value| !value.is_empty()).map(PathBuf::from)
}

fn below(variable: &str, relative: &str) -> Option<PathBuf> {
    path(variable).filter(|dir| dir.is_absolute()).map(|dir| dir.join(relative))
}

fn list(text: &str) -> Vec<String> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn login_file_without_a_runtime_directory_is_named_after_the_user() {
        let dir = tempfile::tempdir().unwrap();
        let user = dir.path().metadata().unwrap().uid();
        assert_eq!(login_file_of_user(dir.path()), Some(dir.path().join(format!("{user}/auth.json"))));
    }
}
