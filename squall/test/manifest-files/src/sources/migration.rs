//! Finds the targets and objects that stored files mean by their *earlier names*.
//!
//! The first releases tested each chart and overlay alone. They did not apply the settings of Flux or Argo CD, which
//! give a target another name, and may change the names and namespaces of its objects. A `squall.yaml`, and a baseline
//! of format 2, may have the names without those settings. Nothing else uses this module.

use std::sync::Arc;

use super::placeholders;
use super::request::Request;
use crate::repository::Repository;
use crate::target::{DEFAULT_NAMESPACE, DEFAULT_RELEASE, Deployer, Document, Input, Target, TargetKind};

/// Whether earlier releases may have had other names for a target and its objects.
#[must_use]
pub fn is_renamed(target: &Target) -> bool {
    !target.owners.is_empty() || has_found_values(target)
}

/// Whether `stored` is an earlier name of a target. A stored name is relative to the root of the repository.
#[must_use]
pub fn was_named(target: &Target, stored: &str, repository: &Repository) -> bool {
    match target.deployers.is_empty() {
        true => is_renamed(target) && is_variant(&target.name, stored, repository),
        false => was_deployed_as(&target.deployers, stored, repository),
    }
}

/// Returns the names by which `squall.yaml` can refer to an object, in order of precedence: `namespace/name`, `name`,
/// and then both with the earlier names.
#[must_use]
pub fn project_names(target: &Target, namespace: &str, name: &str) -> Vec<String> {
    let mut names = vec![format!("{namespace}/{name}"), name.to_owned()];
    if is_renamed(target) {
        let default = is_imposed(target, namespace).then(|| DEFAULT_NAMESPACE.to_owned());
        let namespaces = [Some(namespace.to_owned()), default, without_variables(target, namespace)];
        for earlier in object_names(target, name) {
            names.extend(namespaces.iter().flatten().map(|namespace| format!("{namespace}/{earlier}")));
            names.push(earlier);
        }
    }
    names
}

/// Whether an object in `namespace` may have been in the namespace `stored`.
#[must_use]
pub fn was_in_namespace(target: &Target, namespace: &str, stored: &str) -> bool {
    namespace == stored
        || is_imposed(target, namespace)
        || without_variables(target, namespace).as_deref() == Some(stored)
}

/// Returns `name`, and the earlier names that an object with that name may have had.
#[must_use]
pub fn object_names(target: &Target, name: &str) -> Vec<String> {
    let mut names = vec![name.to_owned()];
    names.extend(without_variables(target, name));
    if let Some(settings) = &target.customization {
        names.extend(settings.names_patched_to(name).map(str::to_owned));
        let bare = name.strip_prefix(settings.text("namePrefix"));
        names.extend(bare.and_then(|it| it.strip_suffix(settings.text("nameSuffix"))).map(str::to_owned));
    }
    if let TargetKind::Chart { release } = &target.kind {
        // Most charts name objects `RELEASE-CHART`, or just `RELEASE` if the release name contains the chart's
        // name. Convert both forms to the default release name.
        names.extend([name.replacen(release, DEFAULT_RELEASE, 1), format!("{DEFAULT_RELEASE}-{name}")]);
    }
    names
}

/// Whether `stored` names what the last of `deployers` deploys: as `chart`, or as `apps (HelmRelease web)`, where `apps`
/// is the name or an earlier name of the target that defines the deployer.
fn was_deployed_as(deployers: &[Arc<Deployer>], stored: &str, repository: &Repository) -> bool {
    let Some((deployer, outer)) = deployers.split_last() else { return false };
    let Deployer { id, parent, sources } = &**deployer;
    let suffixes = [format!(" ({id})"), format!(" ({id} in {})", id.namespace)];
    let is_parent = |stored: &str| {
        is_same(parent, stored, repository)
            || (outer.is_empty() && is_variant(parent, stored, repository))
            || was_deployed_as(outer, stored, repository)
    };
    sources.iter().any(|source| is_same(source, stored, repository))
        || suffixes.iter().filter_map(|suffix| stored.strip_suffix(suffix)).any(is_parent)
}

/// Whether `name` is `stored` with an addition, such as a values file of a chart or a release of a helmfile.
fn is_variant(name: &str, stored: &str, repository: &Repository) -> bool {
    name.match_indices(" (").any(|(end, _)| is_same(&name[..end], stored, repository))
}

fn is_same(name: &str, stored: &str, repository: &Repository) -> bool {
    // The start of a stored name can be a path such as `k8s/.`, which has to be cleaned.
    repository.relative(name) == repository.relative(&repository.root().join(stored).to_string_lossy())
}

fn has_found_values(target: &Target) -> bool {
    matches!(&target.input, Input::Chart(chart) if chart.options.are_values_found && !chart.options.values.is_empty())
}

/// Whether `namespace` comes from the settings of the target, and not from a manifest.
fn is_imposed(target: &Target, namespace: &str) -> bool {
    namespace == target.namespace || target.customization.as_ref().is_some_and(|it| it.text("namespace") == namespace)
}

/// If a name or a namespace has the value of a Flux variable, returns what it would be if that value were unknown.
fn without_variables(target: &Target, text: &str) -> Option<String> {
    target.customization.as_ref()?;
    let mut fields = target.documents.iter().flat_map(|it| [(it, "/metadata/name"), (it, "/metadata/namespace")]);
    let (document, pointer) = fields.find(|(document, pointer)| {
        document.text(pointer) == text && document.written().pointer(pointer) != document.json.pointer(pointer)
    })?;
    let namespace = Some(target.namespace.clone());
    let mut filled = [Document { json: document.written().clone(), ..Document::default() }];
    placeholders::fill(
        &mut filled,
        &Request { namespace, variables: target.given_variables.clone(), ..Request::default() },
    );
    Some(filled[0].text(pointer).to_owned())
}
