//! Parses the configuration of an image. Build tools write `null`, an empty string or nothing for an unset field.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::digest::{self, Digest};
use crate::error::{Error, Result, excerpt};

const MAX_LAYERS: usize = 512;

/// How an image wants to be run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Config {
    pub entrypoint: Vec<String>,
    pub cmd: Vec<String>,
    /// The names and values of environment variables, in order.
    pub env: Vec<(String, String)>,
    pub working_dir: Option<String>,
    /// A name or a number, optionally with `:GROUP`. See [`Image::resolve_user`](crate::Image::resolve_user).
    pub user: Option<String>,
    /// The signal as it was written, such as `SIGQUIT`, `QUIT` or `3`.
    pub stop_signal: Option<String>,
    /// The exposed ports, in ascending order.
    pub ports: Vec<Port>,
    pub volumes: Vec<String>,
}

/// A port that an image exposes.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Port {
    pub number: u16,
    /// `tcp`, `udp` or `sctp`.
    pub protocol: String,
}

/// The configuration blob of an image.
#[derive(Debug)]
pub struct ConfigBlob {
    /// The image ID, which is the digest of `bytes`.
    pub id: String,
    pub bytes: Vec<u8>,
    pub config: Config,
    pub os: String,
    pub architecture: String,
    /// The digests of the decompressed layers.
    pub diff_ids: Vec<Digest>,
}

#[derive(Deserialize)]
struct RawBlob {
    os: Option<String>,
    architecture: Option<String>,
    config: Option<RawConfig>,
    rootfs: RawRootfs,
}

#[derive(Deserialize)]
struct RawRootfs {
    diff_ids: Option<Vec<Digest>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct RawConfig {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    working_dir: Option<String>,
    user: Option<String>,
    stop_signal: Option<String>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
}

impl Config {
    /// Returns the value of an environment variable. The last definition wins.
    #[must_use]
    pub fn env_var(&self, name: &str) -> Option<&str> {
        self.env.iter().rfind(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

impl ConfigBlob {
    pub fn parse(bytes: Vec<u8>) -> Result<Self> {
        let raw: RawBlob = serde_json::from_slice(&bytes)
            .map_err(|error| Error::invalid(excerpt(error)).context("parsing the image configuration"))?;
        let diff_ids = raw.rootfs.diff_ids.unwrap_or_default();
        if diff_ids.len() > MAX_LAYERS {
            return Err(Error::invalid(format!("the image has more than {MAX_LAYERS} layers")));
        }
        Ok(Self {
            id: digest::sha256(&bytes),
            bytes,
            config: raw.config.unwrap_or_default().normalize(),
            os: raw.os.unwrap_or_default(),
            architecture: raw.architecture.unwrap_or_default(),
            diff_ids,
        })
    }

    /// Checks that the manifest has a layer for each digest of the configuration.
    pub fn check_layer_count(&self, layers: usize) -> Result<()> {
        match self.diff_ids.len() {
            count if count == layers => Ok(()),
            count => {
                Err(Error::invalid(format!("the manifest has {layers} layers, but the configuration has {count}")))
            }
        }
    }
}

impl RawConfig {
    fn normalize(self) -> Config {
        let non_empty = |text: Option<String>| text.filter(|text| !text.is_empty());
        let variable = |text: &String| text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
        let mut ports: Vec<_> = self.exposed_ports.iter().flatten().filter_map(|(text, _)| parse_port(text)).collect();
        ports.sort();
        ports.dedup();
        Config {
            // `ENTRYPOINT [""]` clears the entry point of the base image.
            entrypoint: self.entrypoint.filter(|words| *words != [""]).unwrap_or_default(),
            cmd: self.cmd.unwrap_or_default(),
            env: self.env.iter().flatten().filter_map(variable).collect(),
            working_dir: non_empty(self.working_dir),
            user: non_empty(self.user),
            stop_signal: non_empty(self.stop_signal),
            ports,
            volumes: self.volumes.unwrap_or_default().into_keys().collect(),
        }
    }
}

/// Parses `80` or `53/udp`. Exposed ports are only documentation, so another form does not invalidate the image.
fn parse_port(text: &str) -> Option<Port> {
    let (number, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
    Some(Port { number: number.parse().ok()?, protocol: protocol.to_ascii_lowercase() })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parse(config: &Value) -> Config {
        ConfigBlob::parse(json!({"config": config, "rootfs": {}}).to_string().into_bytes()).unwrap().config
    }

    #[test]
    fn null_and_empty_fields_are_unset() {
        let empty = json!({"Entrypoint": [""], "Cmd": null, "User": "", "WorkingDir": "", "Volumes": null});
        assert_eq!([parse(&empty), parse(&Value::Null)], [Config::default(), Config::default()]);
    }

    #[test]
    fn variables_ports_and_volumes_are_parsed() {
        let config = parse(&json!({
            "Env": ["A=1", "B", "A=x=y"],
            "ExposedPorts": {"443/tcp": {}, "53/UDP": {}, "443": {}, "x": {}},
            "Volumes": {"/data": {}},
        }));
        assert_eq!([config.env_var("A"), config.env_var("B")], [Some("x=y"), None]);
        let ports: Vec<_> = config.ports.iter().map(|port| (port.number, port.protocol.as_str())).collect();
        assert_eq!(ports, [(53, "udp"), (443, "tcp")]);
        assert_eq!(config.volumes, ["/data"]);
    }
}
