//! The mistakes for which Flux or Argo CD deploys nothing of an owner.

use serde_json::Value;

use super::release::scalar;
use super::scope::Scope;
use super::{argo, flux, reach};
use crate::sources::patterns::is_pattern;
use crate::sources::workload::items;
use crate::sources::{kustomize, paths};
use crate::target::{Document, Objection, ObjectionKind, ReadError, Skipped, Target, UnknownPart};

/// The maximum number of objects that an objection lists.
const MAX_LISTED: usize = 5;

/// Returns why the tool cannot render the manifests of `owner`.
pub fn of_owner(owner: &Document, scope: &Scope<'_>) -> Option<ReadError> {
    let (tool, cause) = match argo::is_application(owner) {
        true => ("Argo CD", argo::sources(owner).iter().find_map(|source| of_source(source, owner, scope))),
        false => ("Flux", invalid_variable(owner, scope).or_else(|| unparsable_value(owner, scope))),
    };
    let message = format!("{tool} cannot deploy {}: {}", owner.title(), missing_path(owner, scope).or(cause)?);
    Some(ReadError { location: owner.location("/spec"), message })
}

fn missing_path(owner: &Document, scope: &Scope<'_>) -> Option<String> {
    let mut own = reach::git_paths(owner, scope).into_iter().filter(|it| scope.own_sources.contains(&it.source));
    let missing = own.find(|it| scope.roots.lacks(&it.path))?;
    Some(format!("its path {} does not exist", missing.path))
}

/// Follows `reposerver/repository/repository.go` and `docs/user-guide/directory.md` of argoproj/argo-cd.
fn of_source(source: &Value, application: &Document, scope: &Scope<'_>) -> Option<String> {
    let path = source["path"].as_str().unwrap_or_default();
    let is_own = |source: &Value| argo::branch(source).is_some_and(|it| scope.own_sources.contains(&it));
    for file in items(source, "/helm/valueFiles").iter().filter_map(Value::as_str) {
        let file = argo::expand_variables(file, application, source);
        let (holder, from_root) = match file.strip_prefix('$').and_then(|rest| rest.split_once('/')) {
            Some((name, rest)) => match argo::sources(application).iter().find(|other| other["ref"] == name) {
                Some(holder) => (holder, rest.to_owned()),
                None => return Some(format!("its values file {file} needs a source with `ref: {name}`")),
            },
            None if file.starts_with('/') => (source, file.clone()),
            None => (source, format!("{path}/{file}")),
        };
        let is_required =
            source["helm"]["ignoreMissingValueFiles"] != true && !is_pattern(&file) && !file.contains(':');
        if is_required && is_own(holder) && scope.roots.lacks(&from_root) {
            return Some(format!("its values file {file} does not exist"));
        }
    }
    let settings = &source["directory"];
    let reads_all =
        settings["recurse"] == true && ["include", "exclude"].iter().all(|it| scalar(&settings[it]).is_none());
    let file = kustomize::file_in(
        &Some(path).filter(|_| reads_all && is_own(source)).and_then(|it| scope.roots.directory(it))?,
    )?;
    Some(format!(
        "`directory` turns kustomize off, so {} is applied as an object",
        paths::display(file.file_name()?.as_ref())
    ))
}

/// Follows `kustomize/kustomize_varsub.go` of fluxcd/pkg.
fn invalid_variable(owner: &Document, scope: &Scope<'_>) -> Option<String> {
    let settings = &owner.json["spec"]["postBuild"];
    let sources = items(settings, "/substituteFrom").iter().filter_map(|it| flux::find(it, owner, scope).ok());
    let inline = settings["substitute"].as_object().into_iter().flat_map(|it| it.keys());
    let invalid = sources.flat_map(flux::keys).chain(inline).find(|name| {
        name.starts_with(|c: char| c.is_ascii_digit())
            || name.contains(|c: char| !c.is_ascii_alphanumeric() && c != '_')
    })?;
    Some(format!("{invalid} is not a valid name for a variable; use only letters, digits and `_`"))
}

/// Follows `ReplacePathValue` in `chartutil/values.go` of fluxcd/pkg, which parses the value as Helm's `--set` does.
fn unparsable_value(owner: &Document, scope: &Scope<'_>) -> Option<String> {
    items(&owner.json, "/spec/valuesFrom").iter().filter(|it| it["literal"] != true).find_map(|reference| {
        let path = reference["targetPath"].as_str()?;
        let source = flux::find(reference, owner, scope).ok().filter(|it| it.written().get("sops").is_none())?;
        let text = flux::entry(source, reference["valuesKey"].as_str().unwrap_or("values.yaml"))?.replace("\\,", "");
        let is_list = text.trim_start_matches(['"', '\'']).starts_with('{');
        (!is_list && text.split_terminator(',').skip(1).any(|part| !part.contains('=')))
            .then(|| format!("the value for {path} has a comma; escape it, or set `literal: true`"))
    })
}

/// Records what the controller of a Flux `Kustomization` cannot apply, and sets aside what only it can read.
pub fn check_applied(target: &mut Target, kustomization: &Document) {
    let mut object = |offenders: Vec<&Document>, message: &str| {
        let Some(first) = offenders.first() else { return };
        let titles = Vec::from_iter(offenders.iter().take(MAX_LISTED).map(|it| it.title())).join(", ");
        target.objections.push(Objection::at(
            ObjectionKind::Refused,
            first.location(""),
            format!("{message}\n{titles}"),
        ));
    };
    let applied = || target.documents.iter().filter(|it| target.tool.stage(it).is_some());
    let is_encrypted = |it: &&Document| it.kind() == "Secret" && it.written().get("sops").is_some();
    object(
        applied()
            .filter(|it| {
                it.namespace_or("").is_empty() && matches!(it.id("-"), id if id.group.is_empty() && id.namespace == "-")
            })
            .collect(),
        "Flux applies nothing if an object has no namespace; give it one, or set `targetNamespace`",
    );
    object(
        applied().filter(is_encrypted).filter(|_| !kustomization.has("/spec/decryption")).collect(),
        "Flux applies nothing if a Secret is encrypted and its Kustomization lacks `decryption`",
    );
    for document in target.documents.extract_if(.., |it| it.has("/sops") && it.id("").group.is_empty()) {
        let skipped = Skipped {
            what: document.title(),
            location: document.location(""),
            reason: "SOPS has encrypted it".to_owned(),
        };
        target.unknown.push(UnknownPart { skipped, inputs: document.json.to_string(), kind: None });
    }
}
