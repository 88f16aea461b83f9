//! Interprets the arguments, variables and files of one container. They reveal which local ports the container calls,
//! and how it shuts down.

use std::collections::BTreeSet;
use std::time::Duration;

use squall_api::core::v1::Container;
use squall_api::duration;
use squall_workload::knowledge::COMMANDS;
use squall_workload::known_images::is_database_proxy;
use squall_workload::program::ports;

use crate::configuration::Configurations;
use crate::facts::Shutdown;
use crate::spec::WorkloadSpec;

const LOOPBACK_HOSTS: [&str; 2] = ["localhost", "127.0.0.1"];
const WILDCARD_HOST: &str = "0.0.0.0";
/// How many words to search for an address after an option such as `proxy_pass` or `upstream`. The address is not
/// always the first word: `upstream app { server ADDRESS`.
const MAX_UPSTREAM_WORDS: usize = 4;
/// A duration without a unit is read as seconds if it is at most this number, and otherwise as milliseconds.
const MAX_PLAIN_SECONDS: u64 = 600;
/// How many characters to search for a value after an option or an nginx `location`.
const MAX_VALUE_LEN: usize = 200;

/// What the configuration of a container reveals.
#[derive(Debug, Clone, Default)]
pub struct Clues {
    /// The ports that follow a loopback host, as in `localhost:8080`.
    pub local_ports: BTreeSet<i32>,
    /// The numbers that may be ports.
    numbers: BTreeSet<i32>,
    /// Whether a loopback host appears without a port. The port may be in a separate setting.
    pub has_loopback_host: bool,
    /// Whether the address `0.0.0.0` appears.
    pub has_wildcard_host: bool,
    /// Whether `0.0.0.0` is the value of `--address`, which makes a database proxy listen on the pod's address.
    pub has_wildcard_address: bool,
    /// The ports that follow `0.0.0.0`, as in `0.0.0.0:5432`.
    pub wildcard_ports: BTreeSet<i32>,
    /// The loopback ports that a proxy forwards to, as in `proxy_pass http://localhost:3000`.
    pub upstream_ports: BTreeSet<i32>,
    /// Whether an option names a server to which requests are passed.
    pub has_upstream: bool,
    /// Whether `unix:` appears. The container may then pass requests to a Unix socket.
    pub has_socket: bool,
    /// Whether there is an nginx `server` block. If there is one and `has_upstream` is false, nginx forwards nothing.
    pub has_server_block: bool,
    /// The paths that nginx answers by itself.
    pub local_paths: BTreeSet<String>,
    /// Whether a shutdown delay is turned on. Its length may be unknown.
    pub has_delay: bool,
    /// The shutdown delay.
    pub delay: Option<Duration>,
    /// Whether a database proxy delays its exit until its app's open connections close. The proxy does not wait for new
    /// connections.
    pub has_pool_delay: bool,
    /// The longest time that the database proxy waits for the open connections.
    pub pool_delay: Option<Duration>,
    /// Whether HAProxy's `mode tcp` appears.
    pub has_tcp_mode: bool,
    /// How long the server waits for open requests.
    pub timeout: Option<Duration>,
    /// The behavior that Spring Boot's `server.shutdown` selects.
    pub behavior: Option<Shutdown>,
}

impl Clues {
    pub fn read(configurations: &mut Configurations<'_, Self>, workload: &WorkloadSpec, container: &Container) -> Self {
        let mut clues = configurations.read(workload, container, |clues, name, text| {
            clues.add(&format!("{name}{}{text}", if text.trim_end().contains('\n') { '\n' } else { '=' }));
        });
        clues.has_pool_delay &= is_database_proxy(container);
        clues
    }

    /// Whether the configuration names `port` on a loopback host, in one setting or as a separate host and port.
    pub fn calls(&self, port: i32) -> bool {
        self.local_ports.contains(&port) || (self.has_loopback_host && self.numbers.contains(&port))
    }

    fn add(&mut self, text: &str) {
        let lines: Vec<&str> = text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])).collect();
        let original = lines.join("\n");
        self.add_local_paths(&original);
        let text = original.to_ascii_lowercase();
        self.numbers.extend(ports::mentioned(&text).map(i32::from));
        for after in LOOPBACK_HOSTS.iter().flat_map(|host| text.split(*host).skip(1)) {
            match port_after_host(after) {
                Some(number) => drop(self.local_ports.insert(number)),
                None => self.has_loopback_host = true,
            }
        }
        self.add_wildcard_hosts(&text);
        self.has_socket |= text.contains("unix:");
        self.has_server_block |= text.contains("server {");
        self.has_tcp_mode |= text.lines().any(|line| line.split_whitespace().take(2).eq(["mode", "tcp"]));
        let compact = without_separators(&text);
        self.has_upstream |= COMMANDS.upstream_options.occurs_in(&compact);
        let upstreams = COMMANDS.upstream_options.iter().flat_map(|option| compact.split(option).skip(1));
        self.upstream_ports.extend(upstreams.filter_map(local_upstream_port));
        for value in values(&compact, COMMANDS.delay_options.iter()) {
            self.has_delay |= value.is_on();
            self.delay = self.delay.max(value.duration().filter(|time| !time.is_zero()));
        }
        for value in values(&compact, COMMANDS.pool_delay_options.iter()) {
            self.has_pool_delay |= value.is_on();
            self.pool_delay = self.pool_delay.max(value.duration().filter(|time| !time.is_zero()));
        }
        let timeouts = values(&compact, COMMANDS.timeout_options.iter()).filter_map(|value| value.duration());
        self.timeout = self.timeout.max(timeouts.filter(|time| !time.is_zero()).max());
        for value in values(&compact, ["shutdown"].into_iter()).filter(|value| value.suffix.is_empty()) {
            match value.text {
                "graceful" => self.behavior = Some(Shutdown::Finish),
                "immediate" => self.behavior = Some(Shutdown::Immediate),
                _ => {}
            }
        }
    }

    /// Finds the host `0.0.0.0`, but not inside `10.0.0.0` or `0.0.0.0/0`.
    fn add_wildcard_hosts(&mut self, text: &str) {
        let is_in_word = |c: char| c.is_ascii_alphanumeric() || c == '.';
        for (start, host) in text.match_indices(WILDCARD_HOST) {
            let (before, after) = (&text[..start], &text[start + host.len()..]);
            if !before.ends_with(is_in_word) && !after.starts_with(is_in_word) && !after.starts_with('/') {
                self.has_wildcard_host = true;
                self.has_wildcard_address |= before.trim_end_matches([' ', '=']).ends_with("--address");
                self.wildcard_ports.extend(port_after_host(after));
            }
        }
    }

    /// Finds blocks such as `location = /healthz { return 200; }`.
    fn add_local_paths(&mut self, text: &str) {
        for rest in text.split("location ").skip(1) {
            let Some((path, body)) = head(rest).split_once('{') else { continue };
            let body = body.split('}').next().unwrap_or_default();
            if body.contains("return 2") || body.contains("stub_status") {
                self.local_paths.insert(path.trim_start_matches(['=', ' ']).trim_end().to_owned());
            }
        }
    }

    pub fn merge(&mut self, other: &Self) {
        self.local_ports.extend(&other.local_ports);
        self.numbers.extend(&other.numbers);
        self.local_paths.extend(other.local_paths.iter().cloned());
        self.has_loopback_host |= other.has_loopback_host;
        self.has_wildcard_host |= other.has_wildcard_host;
        self.has_wildcard_address |= other.has_wildcard_address;
        self.wildcard_ports.extend(&other.wildcard_ports);
        self.upstream_ports.extend(&other.upstream_ports);
        self.has_pool_delay |= other.has_pool_delay;
        self.pool_delay = self.pool_delay.or(other.pool_delay);
        self.has_upstream |= other.has_upstream;
        self.has_tcp_mode |= other.has_tcp_mode;
        self.has_socket |= other.has_socket;
        self.has_server_block |= other.has_server_block;
        self.has_delay |= other.has_delay;
        self.delay = self.delay.or(other.delay);
        self.timeout = self.timeout.or(other.timeout);
        self.behavior = self.behavior.or(other.behavior);
    }
}

/// What follows the name of an option.
struct OptionValue<'a> {
    /// The rest of the name, such as `seconds`.
    suffix: &'a str,
    text: &'a str,
}

impl OptionValue<'_> {
    fn is_on(&self) -> bool {
        self.text != "false" && self.duration() != Some(Duration::ZERO)
    }

    fn duration(&self) -> Option<Duration> {
        let Ok(number) = self.text.parse::<u64>() else { return duration::parse(self.text).ok() };
        let is_in_milliseconds = self.suffix.ends_with("ms") || self.suffix.contains("milli");
        Some(match is_in_milliseconds || number > MAX_PLAIN_SECONDS {
            true => Duration::from_millis(number),
            false => Duration::from_secs(number),
        })
    }
}

/// Returns the value at each occurrence of one of the options.
fn values<'a>(compact: &'a str, options: impl Iterator<Item = &'a str>) -> impl Iterator<Item = OptionValue<'a>> {
    options.flat_map(|option| compact.split(option).skip(1)).map(|rest| {
        let rest = head(rest);
        let (suffix, rest) = rest.split_at(rest.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(rest.len()));
        let mut words =
            rest.trim_start_matches(['=', ':', ' ']).split(|c: char| !c.is_ascii_alphanumeric() && c != '.');
        OptionValue { suffix, text: words.next().unwrap_or_default() }
    })
}

/// Returns the port of the first address after an upstream option, if that address is on a loopback host.
fn local_upstream_port(after_option: &str) -> Option<i32> {
    let mut words = head(after_option).split(';').next()?.split_whitespace().take(MAX_UPSTREAM_WORDS);
    let address = words.find(|word| word.trim_end_matches(':').contains(':'))?;
    LOOPBACK_HOSTS.iter().find_map(|host| port_after_host(address.split_once(*host)?.1))
}

fn port_after_host(after_host: &str) -> Option<i32> {
    after_host.strip_prefix(':')?.split(|c: char| !c.is_ascii_digit()).next()?.parse::<u16>().ok().map(i32::from)
}

fn head(text: &str) -> &str {
    text.char_indices().nth(MAX_VALUE_LEN).map_or(text, |(end, _)| &text[..end])
}

/// Removes quotes and the separators `-`, `_` and `.`, but keeps decimal points.
fn without_separators(text: &str) -> String {
    let mut compact = String::with_capacity(text.len());
    for c in text.chars() {
        let is_decimal_point = c == '.' && compact.ends_with(|last: char| last.is_ascii_digit());
        if is_decimal_point || !['-', '_', '.', '"', '\''].contains(&c) {
            compact.push(c);
        }
    }
    compact
}
