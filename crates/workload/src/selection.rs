//! Decides which pods a Service is meant to select. An *intruder* is a workload or a Job that matches the Service's
//! selector but does not listen on the target port.

use std::collections::BTreeSet;

use squall_api::core::v1::{Container, PodSpec, ServicePort, ServiceSpec};
use squall_api::labels::Labels;

use crate::knowledge::NAMES;
use crate::known_images::repository_name;
use crate::port_names::is_operational_port;
use crate::script::operands;
use crate::service_ports::{declared, owner};

/// A workload whose pods a Service selects.
#[derive(Clone, Copy)]
pub struct Selected<'a> {
    pub name: &'a str,
    pub pod: &'a PodSpec,
}

impl Selected<'_> {
    /// Whether one of the `others` serves the target `port` of `service`, and this workload evidently does not.
    /// `is_mentioned` tells whether the settings of this workload contain the port.
    pub fn is_intruder(
        self,
        service: &str,
        port: i32,
        mut others: impl Iterator<Item = Self> + Clone,
        is_mentioned: impl FnOnce() -> bool,
    ) -> bool {
        let is_named_alike = |one: &Self| name_stem(one.name) == name_stem(service);
        if owner(self.pod, port).is_some() || is_named_alike(&self) {
            return false;
        }
        let declaring = others.clone().find(|other| owner(other.pod, port).is_some());
        let Some(server) = declaring.or_else(|| others.clone().find(is_named_alike)) else {
            // No workload declares the port or is named like the Service. The only remaining clue is a word such as
            // `worker` in this workload's name or command.
            return others.any(|other| self.is_worker_of(other, service));
        };
        if self.is_worker_of(server, service) {
            return true;
        }
        let Some((own, other)) = self.pod.containers.first().zip(server.pod.containers.first()) else { return false };
        let is_other_image = repository_name(&own.image) != repository_name(&other.image);
        let has_other_port = declared(self.pod).any(|port| !is_operational_port(&port.name));
        let is_other_program = is_other_image || own.command != other.command || !subcommand(own).eq(subcommand(other));
        let is_version = words(self.name).any(|word| NAMES.versions.contains(word) || is_numbered(word));
        (is_other_image && has_other_port)
            || (declaring.is_some() && is_other_program && !is_version && !is_mentioned())
    }

    /// Whether the name or the command has a word such as `worker`. A word is ignored if `server` or the Service's name
    /// has it too.
    fn is_worker_of(self, server: Self, service: &str) -> bool {
        let mut own = self.worker_words().into_iter();
        own.any(|word| !server.worker_words().contains(&word) && !words(service).any(|one| one == word))
    }

    /// Returns the words that mark a worker in the name or the command. The option `--workers 4` does not.
    fn worker_words(self) -> BTreeSet<String> {
        let operands = self.pod.containers.first().map(operands).unwrap_or_default();
        let all = operands.iter().map(String::as_str).chain([self.name]).flat_map(words);
        all.filter(|word| NAMES.workers.contains(word)).map(str::to_owned).collect()
    }
}

/// Whether the pod of a Job refuses the requests for `port`. A readiness probe may keep the pod out of the Service.
#[must_use]
pub fn job_intrudes(pod: &PodSpec, port: i32) -> bool {
    pod.containers.iter().all(|container| {
        container.readiness_probe.is_none() && container.ports.iter().all(|own| own.container_port != port)
    })
}

/// Returns the target port number, to which the Service sends requests on every selected pod.
///
/// Returns `None` for a named port, because the Service then skips the pods that do not declare that name. Also returns
/// `None` for a headless Service, whose clients choose the pods themselves.
#[must_use]
pub fn shared_port(service: &ServiceSpec, port: &ServicePort) -> Option<i32> {
    port.target_port.as_int().filter(|_| port.protocol == "TCP" && service.cluster_ip != "None")
}

/// Whether a one-letter typo in a value is all that keeps `selector` from matching `labels`.
#[must_use]
pub fn has_typo(selector: &Labels, labels: &Labels) -> bool {
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    let distances = selector.iter().map(|(key, value)| {
        // Values with different digits, such as `web-1` and `web-2`, are different apps and not typos.
        let label = labels.get(key).filter(|label| digits(label) == digits(value))?;
        Some(strsim::damerau_levenshtein(label, value))
    });
    distances.sum::<Option<usize>>() == Some(1)
}

/// Strips a kind suffix, such as `-svc`, from the name of a Service or a workload.
#[must_use]
pub fn name_stem(name: &str) -> &str {
    NAMES.kind_suffixes.iter().find_map(|suffix| name.strip_suffix(suffix)).unwrap_or(name)
}

/// Returns the arguments before the first option. They select what a program does, whereas options configure it.
fn subcommand(container: &Container) -> impl Iterator<Item = &String> {
    container.args.iter().take_while(|word| !word.starts_with('-'))
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
}

/// Whether a word is a version such as `v2`.
fn is_numbered(word: &str) -> bool {
    word.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok())
}
