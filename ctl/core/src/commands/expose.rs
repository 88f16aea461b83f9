//! `squall expose`: creates a Service for the pods of an object.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::core::v1::{ContainerPort, PodSpec};
use squall_api::metav1::v1::LabelSelector;
use squall_api::{Kind, Object};

use super::create;
use crate::cli::ExposeArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::change_pod_spec;
use crate::output::named;
use crate::selection::{self, Query, labels};

type Labels = BTreeMap<String, String>;

pub async fn run(context: &Context, args: ExposeArgs) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let query = Query { resource: &args.resource, files: Some(&args.files), ..Query::default() };
    let selected = selection::select(context, query, &mut failures).await?;
    for object in selection::fetch_selected(context, selected, &mut failures).await? {
        let service = service(object, &args)?;
        create::create_and_report(context, Kind::Service, service, &args.creation, "exposed").await?;
    }
    Failure::all(failures)
}

fn service(mut object: Object, args: &ExposeArgs) -> Result<Value, Failure> {
    let selector = if args.selector.is_empty() { selector_of(&object)? } else { labels(&args.selector)? };
    let ports = match &args.port {
        Some(port) => vec![ContainerPort { container_port: *port, ..ContainerPort::default() }],
        None => ports_of(&mut object)?,
    };
    if ports.is_empty() {
        return Err(Failure::error("couldn't find port via --port flag or introspection"));
    }
    let port = |(index, port): (usize, &ContainerPort)| {
        let number = port.container_port;
        let protocol = if port.protocol.is_empty() { &args.protocol } else { &port.protocol };
        let target = args
            .target_port
            .as_ref()
            .map_or(json!(number), |target| target.parse::<u16>().map_or(json!(target), |port| json!(port)));
        let mut service_port = json!({"port": number, "targetPort": target, "protocol": protocol});
        if ports.len() > 1 {
            service_port["name"] = format!("port-{}", index.saturating_add(1)).into();
        }
        service_port
    };
    let all: Vec<Value> = ports.iter().enumerate().map(port).collect();
    let meta = object.meta();
    let mut spec = json!({"selector": selector, "ports": all});
    for (field, value) in [
        ("type", &args.service_type),
        ("clusterIP", &args.cluster_ip),
        ("loadBalancerIP", &args.load_balancer_ip),
        ("sessionAffinity", &args.session_affinity),
    ] {
        if let Some(value) = value {
            spec[field] = value.as_str().into();
        }
    }
    if let Some(address) = &args.external_ip {
        spec["externalIPs"] = json!([address]);
    }
    let name = args.name.as_ref().unwrap_or(&meta.name);
    let mut service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec});
    let service_labels = if args.labels.is_empty() { meta.labels.clone() } else { labels(&args.labels)? };
    if !service_labels.is_empty() {
        service["metadata"]["labels"] = json!(service_labels);
    }
    Ok(service)
}

/// Returns the labels that select an object's pods.
fn selector_of(object: &Object) -> Result<Labels, Failure> {
    let match_labels = |selector: &Option<LabelSelector>| match selector {
        Some(selector) if selector.match_expressions.is_empty() => Some(selector.match_labels.clone()),
        _ => None,
    };
    let found = match object {
        Object::Deployment(deployment) => match_labels(&deployment.spec.selector),
        Object::ReplicaSet(set) => match_labels(&set.spec.selector),
        Object::ReplicationController(controller) => Some(controller.spec.selector.clone()),
        Object::Service(service) => Some(service.spec.selector.clone()),
        Object::Pod(pod) => Some(pod.metadata.labels.clone()),
        other => return Err(Failure::error(format!("cannot expose a {}", other.kind().info().kind))),
    };
    found.filter(|labels| !labels.is_empty()).ok_or_else(|| {
        Failure::error(format!("{} has no labels that a service can select pods by; use --selector", named(object)))
    })
}

fn ports_of(object: &mut Object) -> Result<Vec<ContainerPort>, Failure> {
    if let Object::Service(service) = object {
        let port = |port: &squall_api::core::v1::ServicePort| ContainerPort {
            container_port: port.port,
            protocol: port.protocol.clone(),
            ..ContainerPort::default()
        };
        return Ok(service.spec.ports.iter().map(port).collect());
    }
    let mut ports = Vec::new();
    change_pod_spec(object, |spec: &mut PodSpec| {
        ports.extend(spec.containers.iter().flat_map(|container| container.ports.clone()));
        Ok(())
    })?;
    Ok(ports)
}
