//! `squall apply --prune`: deletes the objects that an earlier apply created and that the manifests no longer have.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_api::{Kind, manifest};
use squall_client::ResourceRef;

use super::LAST_APPLIED;
use crate::cli::ApplyArgs;
use crate::commands::delete::{self, Deletion};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{Changes, line_error};
use crate::selection;

/// The kinds that kubectl prunes without `--prune-allowlist`, in its order.
const DEFAULT_KINDS: &str = "core/v1/ConfigMap core/v1/Endpoints core/v1/PersistentVolumeClaim core/v1/Pod \
    core/v1/ReplicationController core/v1/Secret core/v1/Service batch/v1/Job batch/v1/CronJob \
    networking.k8s.io/v1/Ingress apps/v1/DaemonSet apps/v1/Deployment apps/v1/ReplicaSet apps/v1/StatefulSet \
    core/v1/Namespace core/v1/PersistentVolume";

/// Returns the kinds to prune, which are none without `--prune`.
pub async fn kinds(context: &Context, args: &ApplyArgs) -> Result<Vec<Kind>, Failure> {
    if !args.prune {
        return Ok(Vec::new());
    }
    let known = context.kinds().await?;
    let find = |name: &str| {
        let found = name.trim_start_matches("core/").rsplit_once('/').and_then(|(api_version, kind)| {
            Kind::of_manifest(api_version, kind).or_else(|| known.of_manifest(api_version, kind))
        });
        found.ok_or_else(|| {
            Failure::error(format!("--prune-allowlist: no kind matches {name:?}; use GROUP/VERSION/KIND"))
        })
    };
    match args.prune_allowlist.as_slice() {
        [] => DEFAULT_KINDS.split_whitespace().map(find).collect(),
        names => names.iter().map(|name| find(name)).collect(),
    }
}

/// Prunes the cluster-scoped kinds, and the other kinds in the namespaces of `applied` and of `--namespace`.
pub async fn run(
    context: &Context,
    args: &ApplyArgs,
    kinds: &[Kind],
    applied: &[Value],
    deletion: &Deletion,
) -> Result<(), Failure> {
    let changes = Changes::of(&args.change)?;
    let uids: BTreeSet<&str> = applied.iter().map(|json| manifest::meta(json, "uid")).collect();
    let namespaces = applied.iter().map(|json| manifest::meta(json, "namespace"));
    let namespaces: BTreeSet<&str> =
        namespaces.chain(context.explicit_namespace.as_deref()).filter(|name| !name.is_empty()).collect();
    let mut pending = Vec::new();
    for namespace in namespaces.into_iter().chain([""]) {
        for &kind in kinds.iter().filter(|kind| kind.info().is_namespaced() != namespace.is_empty()) {
            for object in selection::list(context, kind, namespace, args.selector.as_deref(), None).await? {
                let meta = object.meta();
                if meta.annotations.contains_key(LAST_APPLIED) && !uids.contains(meta.uid.as_str()) {
                    let resource = ResourceRef::object(kind, namespace, &meta.name);
                    let uid = delete::delete(context, &resource, &deletion.request, changes.dry_run).await?;
                    // As in kubectl, a template that does not fit an object does not stop the pruning.
                    changes.report(&object, "pruned").err().iter().for_each(|failure| line_error(&failure.text()));
                    pending.extend(uid.filter(|_| args.deletion.wait).map(|uid| (resource, uid)));
                }
            }
        }
    }
    for (resource, uid) in pending {
        deletion.wait(context, &resource, &uid).await?;
    }
    Ok(())
}
