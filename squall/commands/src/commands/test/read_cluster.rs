//! `squall test --read-cluster`: describes a real cluster in the project file. It only lists objects.

use std::path::Path;

use anyhow::Context as _;
use serde_json::Value;
use squall_api::core::v1::{Node, Pod};
use squall_api::{Kind, Object};
use squall_client::{Api, Client, Error, Reason, ResourceRef};
use squall_ctl_commands::cli::Global;
use squall_ctl_commands::context::Context;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line, line_error};
use squall_manifest_files::boundary::Boundary;
use squall_manifest_model::{ClusterShape, StorageClass};
use squall_manifest_test::project::{self, FILE_NAME};
use squall_manifest_test::report::visible;

use super::destination::{self, Readers};
use super::usage_error;

/// Reads the cluster of the kubeconfig, and replaces the `cluster` block of the closest project file. Creates the file
/// in the working directory if there is none.
pub async fn run(global: &Global, working_directory: &Path, boundary: &Boundary) -> Result<(), Failure> {
    let context = Context::find(global).await?;
    let shape = survey(&context.client).await?;
    if shape.nodes.is_empty() {
        return Err(Failure::error("reading the cluster: it has no nodes"));
    }
    let summary = format!(
        "nodes: {}, groups of nodes: {}, storage classes: {}",
        shape.nodes.iter().map(|group| group.count).sum::<u32>(),
        shape.nodes.len(),
        shape.storage_classes.len()
    );

    let existing = project::locate(working_directory).map(|directory| directory.join(FILE_NAME));
    let path = existing.clone().unwrap_or_else(|| FILE_NAME.into());
    let name = path.display().to_string();
    let text = existing
        .map(|path| boundary.with([working_directory]).text(&path))
        .transpose()
        .with_context(|| format!("reading {name}"))?;
    let updated = project::with_cluster(text.as_deref().unwrap_or_default(), &name, shape)
        .map_err(|error| usage_error(format!("{error:#}")))?;
    destination::write(&path, &updated, Readers::Usual, boundary).with_context(|| format!("writing {name}"))?;
    line(&visible(&format!("wrote the cluster to {name} ({summary})")));
    Ok(())
}

/// Lists the nodes, pods and storage classes, and summarizes them.
pub async fn survey(client: &Client) -> Result<ClusterShape, Error> {
    let nodes = Api::<Node>::new(client.clone(), "").list("", "").await?;
    let pods = if_allowed(Api::<Pod>::new(client.clone(), "").list("", "").await, "pods", "the free capacity")?;
    let classes = if_allowed(storage_classes(client).await, "storage classes", "`storageClasses`")?;
    let classes: Vec<StorageClass> = classes.iter().flatten().map(StorageClass::read).collect();
    Ok(ClusterShape::survey(&nodes, pods.as_deref(), &classes))
}

async fn storage_classes(client: &Client) -> Result<Vec<Value>, Error> {
    let Some(kind) = Kind::find("storage.k8s.io", "storageclasses") else { return Ok(Vec::new()) };
    let (_, classes) = client.list(&ResourceRef::collection(kind, ""), "", "", "").await?;
    Ok(classes.iter().map(Object::to_json).collect())
}

/// Returns `None` with a warning if the user may not list the objects.
fn if_allowed<T>(result: Result<T, Error>, objects: &str, left_out: &str) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.is(Reason::Forbidden) => {
            line_error(&format!("warning: you may not list all {objects}, so {left_out} is left out"));
            Ok(None)
        }
        result => result.map(Some),
    }
}
