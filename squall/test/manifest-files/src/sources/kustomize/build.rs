//! Turns a kustomization into a [target](crate::target).

use squall_api::manifest;

use super::file::Kustomization;
use super::select::Overlay;
use super::{origin, staging};
use crate::sources::rendered::Rendered;
use crate::sources::request::Request;
use crate::sources::tool::Outcome;
use crate::sources::{background, paths, placeholders};
use crate::target::{Document, Input, Location, Objection, ObjectionKind, ReadError, Skipped, Target, TargetKind};

/// The label or annotation that exempts an object from Flux's variable substitution.
const FLUX_SUBSTITUTE: &str = "kustomize.toolkit.fluxcd.io/substitute";
/// The maximum total size of the objects after variable substitution.
const MAX_SUBSTITUTED_BYTES: usize = 64 << 20;

/// Builds a kustomization.
pub async fn build(overlay: Overlay, request: &Request) -> anyhow::Result<Rendered> {
    let name = paths::display(&overlay.path);
    let location = paths::first_line(overlay.graph.get(&overlay.real).map_or(&overlay.path, |root| &root.file));
    let skipped =
        |reason: String| Skipped { what: format!("kustomization {name}"), location: location.clone(), reason };
    let mut target = Target {
        name: name.clone(),
        kind: TargetKind::Kustomization,
        namespace: request.default_namespace().to_owned(),
        input: Input::Overlay(overlay.path.clone()),
        customization: overlay.graph.get(&overlay.real).and_then(|root| root.customization.clone()),
        boundary: request.boundary.clone(),
        ..Target::default()
    };
    let included = overlay.included();
    // Squall cannot check the paths in an unparsable kustomization, so do not run kustomize on it.
    let unreadable = included.iter().find_map(|it| it.errors.first().filter(|_| it.json.is_null()));
    let outcome = match unreadable {
        Some(error) => Outcome::Failed(error.message.clone()),
        None => {
            let built = staging::build(overlay.inputs(&request.boundary)).await?;
            (target.unknown, target.build_options) = (built.unknown, built.options);
            built.outcome
        }
    };
    Ok(match outcome {
        Outcome::Succeeded(output) => {
            target.errors.extend(included.iter().flat_map(|it| it.merged_objects.iter().cloned()));
            let request = request.clone();
            let read = move || {
                read(&output, &overlay, &location, &request, &mut target);
                let assumed = placeholders::fill(&mut target.documents, &request);
                target.assumptions.extend(assumed.describe());
                target
            };
            Rendered::Target(Box::new(background::run(read).await?))
        }
        Outcome::Failed(output) => {
            let is_at_fault =
                included.iter().any(|it| !it.errors.is_empty() || it.missing.iter().any(|path| output.contains(path)));
            let needed_part = target.unknown.drain(..).next().filter(|_| !is_at_fault);
            let needed_part = needed_part
                .map(|part| format!("it cannot be built without {}: {}", part.skipped.what, part.skipped.reason));
            if let Some(reason) = reason_to_skip(&output, &name, &included).or(needed_part) {
                return Ok(Rendered::Skipped(skipped(reason)));
            }
            let syntax_error = included.iter().find_map(|kustomization| kustomization.errors.first());
            let syntax_error = syntax_error.or_else(|| included.iter().find_map(|it| it.merged_objects.first()));
            target.errors.push(ReadError {
                location: syntax_error.map_or(location, |error| error.location.clone()),
                message: format!("kustomize cannot build {name}:\n{output}"),
            });
            Rendered::Target(Box::new(target))
        }
        Outcome::NotInstalled => Rendered::NotInstalled(skipped(
            "it needs kustomize or kubectl, which is not installed here; install one of them".to_owned(),
        )),
        Outcome::Aborted(reason) => Rendered::Skipped(skipped(reason)),
    })
}

fn read(output: &str, overlay: &Overlay, location: &Location, request: &Request, target: &mut Target) {
    let mut variables = target.customization.as_ref().and_then(|it| it.variables.clone());
    variables.iter_mut().for_each(|variables| variables.extend(request.variables.clone()));
    let mut texts = Vec::new();
    // Parse each document separately, because the whole output may exceed the parser's size limit for one file.
    for section in output.split("\n---\n") {
        let (documents, errors) =
            manifest::located_documents_lenient(&format!("{}\n", section.strip_suffix('\n').unwrap_or(section)));
        texts.extend(documents.iter().map(|_| section));
        target.documents.extend(documents.into_iter().map(|(json, _)| Document { json, ..Document::default() }));
        target.errors.extend(errors.into_iter().map(|error| ReadError {
            location: location.clone(),
            message: format!("the output of kustomize cannot be read: {}", error.message),
        }));
    }
    origin::assign(overlay, &mut target.documents);
    let Some(variables) = variables else { return };
    let defined = target.customization.as_ref().and_then(|it| it.variable_names.as_ref());
    let mut room = MAX_SUBSTITUTED_BYTES;
    for (document, text) in target.documents.iter_mut().zip(texts).filter(|(_, text)| text.contains("${")) {
        if ["labels", "annotations"].iter().any(|it| document.json["metadata"][it][FLUX_SUBSTITUTE] == "disabled") {
            continue;
        }
        let is_undefined =
            |name: &&str| !variables.contains_key(*name) && defined.is_some_and(|all| !all.contains(*name));
        if let Some(name) = placeholders::required_variables(text).find(is_undefined) {
            let message = format!(
                "the variable {name} is not defined in postBuild, so Flux fails\n\
                 Before kustomize-controller 1.9, it becomes empty. To leave it to a shell, write $${{{name}}}."
            );
            target.objections.push(Objection::to(ObjectionKind::Refused, document, "", message));
        }
        let text = placeholders::substitute(text.strip_suffix('\n').unwrap_or(text), &variables, room);
        room = room.saturating_sub(text.as_ref().map_or(room, String::len));
        match text.and_then(|text| manifest::parse(&(text + "\n")).ok()) {
            Some(json) => document.symbolic = Some(std::mem::replace(&mut document.json, json)),
            None => target.errors.push(ReadError {
                location: document.location(""),
                message: format!("with the variables of postBuild, {} is invalid YAML or too large", document.title()),
            }),
        }
    }
}

/// Returns why the kustomization is skipped, and what the user has to do. Returns `None` if the kustomization is at
/// fault.
fn reason_to_skip(output: &str, name: &str, included: &[&Kustomization]) -> Option<String> {
    let name = paths::as_shell_argument(name);
    if output.contains("proxyconnect") && output.contains(":0: ") {
        return Some("it fetches a remote file, and --offline is set".to_owned());
    }
    let mut remotes = included.iter().flat_map(|kustomization| &kustomization.remotes);
    if let Some(remote) = remotes.find(|remote| output.contains(remote.as_str())) {
        return Some(format!(
            "the remote resource {remote} cannot be fetched; check that `kustomize build {name}` works on this machine"
        ));
    }
    // Squall does not pass the following options to kustomize. They would let kustomize run programs, download charts
    // into the user's directory, or read files outside that directory.
    let options = if output.contains("--enable-helm") {
        "--enable-helm"
    } else if output.contains("external plugins disabled") {
        "--enable-alpha-plugins --enable-exec"
    } else if output.contains("security; file") {
        "--load-restrictor LoadRestrictionsNone"
    } else {
        return None;
    };
    Some(format!("it needs options of kustomize; run `kustomize build {options} {name} | squall test -`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_of_the_environment_are_skipped() {
        let base = Kustomization { remotes: vec!["example.com/org/repo".to_owned()], ..Kustomization::default() };
        for (output, expected) in [
            ("Error: accumulating resources from 'example.com/org/repo': failed to run git", Some("cannot be fetched")),
            (
                "Error: trouble configuring builtin HelmChartInflationGenerator: must specify --enable-helm",
                Some("--enable-helm"),
            ),
            ("Error: security; file '/a/b.yaml' is not in or below '/a/c'", Some("LoadRestrictionsNone")),
            ("Error: accumulating resources from 'a.yaml': no such file or directory", None),
        ] {
            let reason = reason_to_skip(output, "prod", &[&base]);
            assert_eq!(reason.is_some(), expected.is_some(), "{output}");
            assert!(reason.unwrap_or_default().contains(expected.unwrap_or_default()), "{output}");
        }
    }
}
