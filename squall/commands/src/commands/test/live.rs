//! `--from-cluster`: reads the old version and the rest of the environment from a cluster. It only lists objects, and of
//! Secrets only the names.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Reason, ResourceRef};
use squall_ctl_commands::cli::Global;
use squall_ctl_commands::context::Context;
use squall_ctl_commands::failure::{EXIT_USAGE, Failure};
use squall_manifest_files::gap::Cause;
use squall_manifest_files::sources::running::{self, Collection, Listings};
use squall_manifest_files::sources::{self, Discovery, Request, Role};
use squall_manifest_files::target::{Location, Skipped};
use squall_manifest_model::ClusterShape;

use super::{read_cluster, usage_error};

/// Returns the targets to test. Also fills in `shape`, unless the project file has described the nodes.
pub async fn discover(global: &Global, requests: Vec<Request>, shape: &mut ClusterShape) -> Result<Discovery, Failure> {
    let context = Context::find(global).await.map_err(|failure| failure.with_code(EXIT_USAGE))?;
    read(&context, requests, shape).await.map_err(|error| usage_error(format!("{error:#}")))
}

async fn read(context: &Context, mut requests: Vec<Request>, shape: &mut ClusterShape) -> anyhow::Result<Discovery> {
    for request in &mut requests {
        request.namespace.get_or_insert_with(|| context.namespace.clone());
    }
    let mut found = sources::discover(&requests, Role::New).await?;
    let secret_names = context.secret_names();
    let mut listings = Listings::default();
    // The kinds that could not be read, by the reason.
    let mut unread: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for collection in running::collections(&found.targets) {
        let place =
            Some(&collection.namespace).filter(|it| !it.is_empty()).map(|it| format!(" in {it}")).unwrap_or_default();
        let what = format!("{}{place}", collection.kind);
        match list(context, secret_names.as_ref(), &collection).await {
            Ok(objects) => {
                listings.unserved.extend(objects.is_none().then(|| collection.clone()));
                listings.objects.insert(collection, objects.unwrap_or_default());
            }
            Err(error) if collection.is_essential() => return Err(error).with_context(|| format!("listing {what}")),
            Err(error) => unread.entry(reason(&error)).or_default().push(what),
        }
    }
    if shape.nodes.is_empty() {
        match survey(&context.client, shape).await {
            Ok(read) => *shape = read,
            Err(error) => unread.entry(reason(&error)).or_default().push("Node".to_owned()),
        }
    }
    let operators = requests.first().map(|it| it.shared.operators.as_slice()).unwrap_or_default();
    running::attach(&mut found, &listings, operators).await.context("comparing with the cluster")?;
    let skipped = unread.into_iter().map(|(reason, kinds)| Skipped {
        what: format!("the cluster's objects of the kinds {}", kinds.join(", ")),
        location: Location { file: "cluster".to_owned(), line: 1 },
        reason,
    });
    found.base.get_or_insert_default().gaps.extend(skipped.map(|skipped| Cause::NotRead.of(skipped)));
    Ok(found)
}

/// Reads the nodes, and keeps what the project file states.
async fn survey(client: &Client, stated: &ClusterShape) -> anyhow::Result<ClusterShape> {
    let mut shape = read_cluster::survey(client).await?;
    ensure!(!shape.nodes.is_empty(), "the cluster has none");
    shape.autoscaled |= stated.autoscaled;
    if !stated.storage_classes.is_empty() {
        shape.storage_classes.clone_from(&stated.storage_classes);
    }
    shape.validate().map_err(anyhow::Error::msg)?;
    Ok(shape)
}

fn reason(error: &anyhow::Error) -> String {
    match error.downcast_ref::<Error>().is_some_and(|error| error.is(Reason::Forbidden)) {
        true => "you may not list them".to_owned(),
        false => format!("they cannot be read: {error:#}"),
    }
}

/// Lists a collection. Returns `None` if the cluster does not serve its kind.
async fn list(
    context: &Context,
    secret_names: Option<&Client>,
    collection: &Collection,
) -> anyhow::Result<Option<Vec<Value>>> {
    let kind = match Kind::of_manifest(&collection.api_version, &collection.kind) {
        Some(kind) => Some(kind),
        None => context.kinds().await?.of_manifest(&collection.api_version, &collection.kind),
    };
    let Some(kind) = kind else { return Ok(None) };
    let client = if kind == Kind::Secret {
        secret_names.context("this connection would get their values")?
    } else {
        &context.client
    };
    let namespace = if kind.info().is_namespaced() { &collection.namespace } else { "" };
    let json = |object: &Object| match kind {
        Kind::Secret => {
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": object.meta().name, "namespace": namespace}})
        }
        _ => object.to_json(),
    };
    match client.list(&ResourceRef::collection(kind, namespace), "", "", "").await {
        Err(error) if error.is(Reason::NotFound) => Ok(None),
        result => Ok(Some(result?.1.iter().map(json).collect())),
    }
}
