//! `squall describe`: shows objects with their related objects and events.

use serde_json::Value;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::Event;
use squall_api::describe::{Related, describe};
use squall_api::kinds::SchemaDefinedObject;
use squall_api::labels::Selector;
use squall_api::{Kind, Object};
use squall_client::{Api, Error, ResourceRef};
use squall_why::masking::masked_versions;

use crate::cli::DescribeArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{escaped, line_error, text};
use crate::selection::{self, Namespaces, Query, Target};

/// The kinds whose description includes their pods, among the kinds that are defined by a schema instead of a Rust
/// type.
const KINDS_WITH_PODS: [&str; 3] = ["DaemonSet", "PersistentVolumeClaim", "StatefulSet"];
/// The namespace of the node Leases.
const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";

/// Describes objects, separated by two empty lines.
pub async fn run(context: &Context, args: DescribeArgs) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let mut objects = Vec::new();
    let mut targets = Vec::new();
    if args.files.filename.is_empty() {
        targets = selection::parse(context, &args.select.resource).await?;
        for target in &targets {
            objects.extend(find(context, target, &args, &mut failures).await?);
        }
    } else {
        objects = selection::live(context, Query::of(&args.select, &args.files), &mut failures).await?;
    }
    objects.iter_mut().filter(|object| object.kind() == Kind::Secret).for_each(mask_annotations);
    for (index, object) in objects.iter().enumerate() {
        let mut related = related(context, object).await?;
        if args.show_events {
            related.events = events_of(context, object).await?;
        }
        text(if index == 0 { "" } else { "\n\n" });
        text(&escaped(&describe(object, &related, context.now())));
    }
    if objects.is_empty() && failures.is_empty() {
        line_error(&selection::nothing_found(context, &targets, Namespaces::of(args.select.all_namespaces)));
    }
    Failure::all(failures)
}

/// The description of a Secret has no values, but deploy tools copy them into its annotations.
fn mask_annotations(secret: &mut Object) {
    let [_, masked] = masked_versions([Value::Null, secret.to_json()]);
    for (key, value) in &mut secret.meta_mut().annotations {
        masked["metadata"]["annotations"][key].as_str().unwrap_or_default().clone_into(value);
    }
}

/// Fetches the objects of a target. As in kubectl, a name that matches no object is used as a prefix. For example,
/// `describe rc kubia` finds `kubia-v1`.
async fn find(
    context: &Context,
    target: &Target,
    args: &DescribeArgs,
    failures: &mut Vec<Failure>,
) -> Result<Vec<Object>, Failure> {
    let query = Query::of(&args.select, &args.files);
    if target.names.is_empty() {
        return selection::fetch(context, target, query, failures).await;
    }
    let mut objects = Vec::new();
    for name in &target.names {
        let single = Target { kind: target.kind, names: vec![name.clone()] };
        let mut missing = Vec::new();
        objects.extend(selection::fetch(context, &single, query, &mut missing).await?);
        if missing.iter().all(Failure::is_not_found) && !missing.is_empty() {
            let all = Target { kind: target.kind, names: Vec::new() };
            let mut matching = selection::fetch(context, &all, query, failures).await?;
            matching.retain(|object| object.meta().name.starts_with(name.as_str()));
            if !matching.is_empty() {
                missing.clear();
            }
            objects.extend(matching);
        }
        failures.append(&mut missing);
    }
    Ok(objects)
}

/// Fetches the related objects of an object.
async fn related(context: &Context, object: &Object) -> Result<Related, Error> {
    let client = &context.client;
    let namespace = &object.meta().namespace;
    let mut related = Related::default();
    match object {
        Object::Deployment(deployment) => {
            let selector = Selector::from_label_selector(deployment.spec.selector.as_ref());
            let labels = selector.map(|selector| selector.to_string()).unwrap_or_default();
            related.replica_sets = Api::new(client.clone(), namespace).list(&labels, "").await?;
        }
        Object::ReplicaSet(_) | Object::ReplicationController(_) => {
            related.pods = Api::new(client.clone(), namespace).list("", "").await?;
        }
        Object::Service(service) => {
            let labels = format!("kubernetes.io/service-name={}", service.metadata.name);
            related.endpoint_slices = Api::new(client.clone(), namespace).list(&labels, "").await?;
        }
        Object::Node(node) => {
            let fields = format!("spec.nodeName={}", node.metadata.name);
            related.pods = Api::new(client.clone(), "").list("", &fields).await?;
            let leases: Api<Lease> = Api::new(client.clone(), NODE_LEASE_NAMESPACE);
            related.lease = match leases.get(&node.metadata.name).await {
                Err(error) if error.is_not_found() => None,
                other => Some(other?),
            };
        }
        Object::Namespace(namespace) => {
            let namespace = &namespace.metadata.name;
            related.quotas = Api::new(client.clone(), namespace).list("", "").await?;
            if let Some(kind) = Kind::find("", "limitranges") {
                let (_, ranges) = client.list(&ResourceRef::collection(kind, namespace), "", "", "").await?;
                related.limits = ranges.into_iter().filter_map(as_schema_defined).collect();
            }
        }
        Object::Kept(object) if KINDS_WITH_PODS.contains(&object.kind().name()) => {
            related.pods = Api::new(client.clone(), namespace).list("", "").await?;
        }
        // Other kinds have no related objects.
        _ => {}
    }
    Ok(related)
}

fn as_schema_defined(object: Object) -> Option<SchemaDefinedObject> {
    match object {
        Object::Kept(object) => Some(*object),
        _ => None,
    }
}

/// Fetches the events of this object, but not those of an earlier one with the same name.
async fn events_of(context: &Context, object: &Object) -> Result<Vec<Event>, Error> {
    let meta = object.meta();
    let kind = object.kind();
    let mut fields = format!("involvedObject.name={},involvedObject.kind={}", meta.name, kind.info().kind);
    // In Kubernetes, a kubelet's events about its own node carry the node's name instead of its UID.
    if kind != Kind::Node {
        fields.push_str(&format!(",involvedObject.uid={}", meta.uid));
    }
    // In Kubernetes, the events of cluster-scoped objects are in the `default` namespace.
    let namespace = if meta.namespace.is_empty() { "default" } else { &meta.namespace };
    Api::new(context.client.clone(), namespace).list("", &fields).await
}
