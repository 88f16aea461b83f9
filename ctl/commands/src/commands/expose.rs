//! `squall expose`: creates a Service for the pods of an object.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::core::v1::{ContainerPort, PodSpec};
use squall_api::metav1::v1::LabelSelector;
use squall_api::{Kind, Object};

use super::create;
use crate::cli::{CreationArgs, DryRun, ExposeArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests::decode_locally;
use crate::modify::change_pod_spec;
use crate::output::named;
use crate::selection::{self, Query, Selected, labels};

type Labels = BTreeMap<String, String>;

pub async fn run(context: &Context, args: ExposeArgs) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let query = Query { resource: &args.resource, files: Some(&args.files), ..Query::default() };
    for selected in selection::select(context, query, &mut failures).await? {
        failures.extend(expose(context, &args, &selected).await.err());
    }
    Failure::all(failures)
}

async fn expose(context: &Context, args: &ExposeArgs, selected: &Selected) -> Result<(), Failure> {
    let object = match selected.manifest() {
        Some(manifest) => decode_locally(selected.resource.kind, manifest.clone())?,
        None => selected.live(context).await?,
    };
    // As in kubectl, a client dry run saves no configuration.
    let save_config = args.creation.save_config && args.creation.change.dry_run != DryRun::Client;
    let creation = CreationArgs { save_config, ..args.creation.clone() };
    create::create_and_report(context, Kind::Service, service(object, args)?, &creation, "exposed").await
}

fn service(mut object: Object, args: &ExposeArgs) -> Result<Value, Failure> {
    let own_selector = selector_of(&object)?.filter(|labels| !labels.is_empty()).ok_or_else(|| {
        Failure::error(format!("{} has no labels that a service can select pods by; use --selector", named(&object)))
    });
    let selector = if args.selector.is_empty() { own_selector? } else { labels(&args.selector)? };
    let all = service_ports(&ports_of(&mut object)?, args);
    if all.is_empty() && args.cluster_ip.as_deref() != Some("None") {
        return Err(Failure::error("couldn't find port via --port flag or introspection"));
    }
    let load_balancer_ip =
        args.load_balancer_ip.clone().filter(|_| args.service_type.as_deref() == Some("LoadBalancer"));
    let meta = object.meta();
    let mut spec = json!({"selector": selector, "ports": all});
    for (field, value) in [
        ("type", &args.service_type),
        ("clusterIP", &args.cluster_ip),
        ("loadBalancerIP", &load_balancer_ip),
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

/// Returns a port for each number that the object or `--port` has, or one for each of its protocols.
fn service_ports(declared: &[ContainerPort], args: &ExposeArgs) -> Vec<Value> {
    let mut numbers = Vec::from_iter(args.port);
    for port in declared.iter().filter(|_| args.port.is_none()) {
        numbers.extend((!numbers.contains(&port.container_port)).then_some(port.container_port));
    }
    let mut ports = Vec::new();
    for (index, &number) in (1..).zip(&numbers) {
        let own = declared.iter().filter(|port| port.container_port == number && args.protocol.is_none());
        let mut protocols = Vec::from_iter(own.map(|it| if it.protocol.is_empty() { "TCP" } else { &it.protocol }));
        if protocols.is_empty() {
            protocols.push(args.protocol.as_deref().unwrap_or("TCP"));
        }
        let target =
            args.target_port.as_ref().map_or(json!(number), |it| it.parse::<u16>().map_or(json!(it), Value::from));
        ports.extend(protocols.iter().map(|protocol| {
            let name = match (protocols.len(), numbers.len()) {
                (1, 1) => String::new(),
                (1, _) => format!("port-{index}"),
                _ => format!("port-{index}-{}", protocol.to_lowercase()),
            };
            json!({"name": name, "port": number, "targetPort": target, "protocol": protocol})
        }));
    }
    ports
}

/// Returns the labels that select an object's pods, unless its selector has expressions.
fn selector_of(object: &Object) -> Result<Option<Labels>, Failure> {
    let match_labels = |selector: &Option<LabelSelector>| match selector {
        Some(selector) if selector.match_expressions.is_empty() => Some(selector.match_labels.clone()),
        _ => None,
    };
    Ok(match object {
        Object::Deployment(deployment) => match_labels(&deployment.spec.selector),
        Object::ReplicaSet(set) => match_labels(&set.spec.selector),
        Object::ReplicationController(controller) => Some(controller.spec.selector.clone()),
        Object::Service(service) => Some(service.spec.selector.clone()),
        Object::Pod(pod) => Some(pod.metadata.labels.clone()),
        other => return Err(Failure::error(format!("cannot expose a {}", other.kind().info().kind))),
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
