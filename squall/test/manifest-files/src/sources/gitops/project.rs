//! What an Argo CD `AppProject` forbids. Follows `pkg/apis/application/v1alpha1/app_project_types.go` of argoproj/argo-cd.

use std::collections::BTreeSet;

use globset::Glob;
use serde_json::Value;

use super::argo;
use crate::sources::workload::items;
use crate::target::{Document, Target};

/// Returns what `project` forbids `application`, which deploys `targets`. Each text completes "the project ...".
pub fn denials(project: &Document, application: &Document, targets: &[&Target]) -> BTreeSet<String> {
    let (spec, destination) = (&project.json["spec"], &application.json["spec"]["destination"]);
    let urls = argo::sources(application).iter().filter_map(|source| source["repoURL"].as_str());
    let mut denials = BTreeSet::from_iter(
        urls.filter(|url| !permits_source(spec, url)).map(|_| "does not list its source in `sourceRepos`".to_owned()),
    );
    let mut namespaces = BTreeSet::from([text(destination, "namespace")]);
    for document in targets.iter().flat_map(|it| it.own_documents().filter(|one| it.tool.stage(one).is_some())) {
        let id = document.id("-");
        let is_listed = |list: &str| {
            let is_match =
                |it: &Value| matches(text(it, "group"), document.group()) && matches(text(it, "kind"), &id.kind);
            items(spec, list).iter().any(is_match)
        };
        let is_permitted = match id.namespace.as_str() {
            "" => is_listed("/clusterResourceWhitelist") && !is_listed("/clusterResourceBlacklist"),
            // The scope of a custom kind is not known.
            "-" if !id.group.is_empty() && is_listed("/clusterResourceWhitelist") => true,
            _ => {
                (items(spec, "/namespaceResourceWhitelist").is_empty() || is_listed("/namespaceResourceWhitelist"))
                    && !is_listed("/namespaceResourceBlacklist")
            }
        };
        denials.extend((!is_permitted).then(|| format!("does not permit the kind {}", id.kind)));
        namespaces.extend(Some(document.namespace_or("")).filter(|it| id.group.is_empty() && *it == id.namespace));
    }
    let forbidden = namespaces.into_iter().filter(|it| !it.is_empty() && !permits_destination(spec, destination, it));
    denials
        .extend(forbidden.map(|namespace| format!("has no destination for the namespace {namespace} in its cluster")));
    denials
}

fn permits_source(project: &Value, url: &str) -> bool {
    let normalized = |url: &str| url.to_lowercase().replace("oci://", "").trim_end_matches('/').replace(".git", "");
    let patterns = Vec::from_iter(items(project, "/sourceRepos").iter().filter_map(Value::as_str).map(normalized));
    let is_match = |pattern: &String| matches(pattern, &normalized(url));
    patterns.iter().any(is_match) && patterns.iter().filter(|it| it.starts_with('!')).all(is_match)
}

fn permits_destination(project: &Value, destination: &Value, namespace: &str) -> bool {
    // Only Argo CD knows the address of a cluster that is given by name, and the reverse.
    let is_same_cluster = |entry: &&Value| {
        let pairs = ["server", "name"].map(|field| (text(entry, field), text(destination, field)));
        let mut comparable =
            pairs.into_iter().filter(|(pattern, own)| !pattern.is_empty() && !own.is_empty()).peekable();
        comparable.peek().is_none() || comparable.any(|(pattern, own)| matches(pattern, own))
    };
    let entries = items(project, "/destinations").iter().filter(is_same_cluster);
    let patterns = Vec::from_iter(entries.map(|entry| text(entry, "namespace")));
    let is_match = |pattern: &&str| matches(pattern, namespace);
    patterns.iter().any(is_match) && patterns.iter().filter(|it| it.starts_with('!')).all(is_match)
}

/// A leading `!` negates a pattern. One that cannot be parsed forbids nothing.
fn matches(pattern: &str, name: &str) -> bool {
    let (glob, is_negated) = pattern.strip_prefix('!').map_or((pattern, false), |rest| (rest, true));
    Glob::new(glob).ok().is_none_or(|glob| glob.compile_matcher().is_match(name) != is_negated)
}

fn text<'a>(value: &'a Value, field: &str) -> &'a str {
    value[field].as_str().unwrap_or_default()
}
