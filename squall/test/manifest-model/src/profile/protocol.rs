//! Decides which protocol a workload's clients use.

use squall_api::intstr::IntOrString;
use squall_lab::scenario::Protocol;
use squall_workload::knowledge::PORTS;
use squall_workload::probes::probes;

use super::traffic::Entry;
use crate::assembly::Model;
use crate::workload::Workload;

/// What the manifests say about the protocol of a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Hint {
    Plain(Protocol),
    /// The protocol is wrapped in TLS, which Squall's clients do not speak.
    Encrypted(Protocol),
}

impl Model {
    /// Returns the protocol in which clients talk to a workload. [`Protocol::Auto`] is never returned for a simulated
    /// workload.
    #[must_use]
    pub fn protocol(&self, workload: &Workload) -> Protocol {
        let stated = workload.facts.traffic.protocol.filter(|protocol| *protocol != Protocol::Auto);
        let inferred = || {
            let entry = workload.entry.as_ref().filter(|_| workload.facts.traffic.protocol.is_none())?;
            hint(self, workload, entry)
        };
        match (stated.map(Hint::Plain).or_else(inferred), workload.is_real()) {
            (Some(Hint::Plain(protocol)), _) | (Some(Hint::Encrypted(protocol)), false) => protocol,
            (Some(Hint::Encrypted(_)), true) => Protocol::Tcp,
            (None, true) => workload.measured_protocol().unwrap_or(Protocol::Auto),
            (None, false) => workload.measured_protocol().unwrap_or(Protocol::Http1),
        }
    }
}

/// Returns the most reliable hint. The port's name is tried last, because charts name almost any port `http`.
fn hint(model: &Model, workload: &Workload, entry: &Entry) -> Option<Hint> {
    let service = &model.services[entry.service];
    let route = workload.edge.as_ref().and_then(|edge| edge.route_document);
    let declared = || named(service.spec.ports.get(entry.port_index)?.app_protocol.as_deref()?);
    let routed =
        || route.filter(|route| model.document(*route).kind() == "GRPCRoute").map(|_| Hint::Plain(Protocol::Grpc));
    let annotated = || {
        let objects = route.map(|route| model.content(route)).into_iter().chain([&*service.object.content]);
        let annotations = objects.flat_map(|object| &object.metadata.annotations);
        let mut endings = PORTS.protocol_annotations.iter();
        endings.find_map(|ending| named(annotations.clone().find(|(key, _)| key.ends_with(ending))?.1))
    };
    let probed = || {
        let mut ports = workload.running_containers().flat_map(probes).filter_map(|probe| probe.handler.grpc.as_ref());
        ports.any(|grpc| Some(grpc.port) == entry.container_port).then_some(Hint::Plain(Protocol::Grpc))
    };
    let by_name = || {
        let ports = workload.running_containers().flat_map(|container| &container.ports);
        let own = ports.filter(|port| Some(port.container_port) == entry.container_port).map(|port| &*port.name);
        let target = IntOrString::as_str(&entry.port.target_port);
        let names = [&*entry.port.name].into_iter().chain(target).chain(own);
        names.filter_map(named).next()
    };
    let by_number = || match entry.container_port? {
        number if PORTS.https.contains(number) => Some(Hint::Encrypted(Protocol::Http1)),
        number if PORTS.grpc.contains(number) => Some(Hint::Plain(Protocol::Grpc)),
        number => PORTS.tcp.contains(number).then_some(Hint::Plain(Protocol::Tcp)),
    };
    declared().or_else(routed).or_else(annotated).or_else(probed).or_else(by_number).or_else(by_name)
}

/// Returns the protocol that a name such as `grpc-api`, `kubernetes.io/h2c` or `HTTPS` stands for. The word `tcp` is
/// ignored, because its purpose is often just to disable a mesh's protocol detection.
fn named(name: &str) -> Option<Hint> {
    let name = name.rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
    name.replace("grpc-web", "http").split('-').find_map(|word| match word {
        "grpc" => Some(Hint::Plain(Protocol::Grpc)),
        "grpcs" => Some(Hint::Encrypted(Protocol::Grpc)),
        _ if PORTS.http2_names.contains(word) => Some(Hint::Plain(Protocol::Http2)),
        _ if PORTS.http_names.contains(word) => Some(Hint::Plain(Protocol::Http1)),
        _ if PORTS.https_names.contains(word) => Some(Hint::Encrypted(Protocol::Http1)),
        _ => PORTS.tcp_names.contains(word).then_some(Hint::Plain(Protocol::Tcp)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{edited, model};

    #[test]
    fn protocol_follows_the_manifests() {
        let port = "{port: 80,";
        for (edits, expected) in [
            (&[][..], Protocol::Http1),
            (&[[port, "{name: http, appProtocol: kubernetes.io/h2c, port: 80,"]], Protocol::Http2),
            (&[[port, "{name: grpc-api, port: 80,"]], Protocol::Grpc),
            (&[[port, "{name: grpc-web, port: 80,"]], Protocol::Http1),
            (&[[port, "{name: https, port: 80,"]], Protocol::Http1),
            (&[[port, "{name: tcp-redis, port: 80,"]], Protocol::Tcp),
            (&[["targetPort: 8080", "targetPort: 5432"]], Protocol::Tcp),
            (
                &[[port, "{name: http, port: 80,"], ["{httpGet: {path: /, port: 8080}}", "{grpc: {port: 8080}}"]],
                Protocol::Grpc,
            ),
        ] {
            let model = model(&edited(edits));
            assert_eq!(model.protocol(&model.workloads[0]), expected, "{edits:?}");
        }
    }
}
