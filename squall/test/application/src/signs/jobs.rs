//! Finds Jobs that the deploy tool runs too often, loses, or cannot update.

use squall_manifest_files::deploy_tool::Program;
use squall_workload::release::{App, ComponentKind, View};
use squall_workload::signs::{Concern, Sign};

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// Finds the Jobs whose `ttlSecondsAfterFinished` confuses the deploy tool.
#[must_use]
pub fn expiring(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::WorkFinishes, |view, _| recreated(view, &versions.new))
}

/// Finds the Jobs that the next deploy cannot update.
#[must_use]
pub fn immutable(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::WorkFinishes, |view, old| applied_again(view, old, &versions.new))
}

/// Finds a Job that runs repeatedly: `ttlSecondsAfterFinished` deletes it, and Argo CD or Flux creates it again.
fn recreated(view: View<'_>, release: &Rendered<'_>) -> Option<Sign> {
    let (tool, document) = (release.model.target.tool, release.model.document(view.app.object.document));
    let is_synced = matches!(tool.program, Program::Argocd | Program::Flux) && !tool.is_hook(document);
    let seconds = document.json["spec"]["ttlSecondsAfterFinished"].as_u64().filter(|_| is_synced)?;
    Concern {
        key: "expiry",
        field: "",
        message: format!(
            "{} runs again and again: ttlSecondsAfterFinished deletes it after {seconds} s, and {} creates it anew",
            view.app.id,
            tool.title()
        ),
        condition: "the tool syncs by itself",
        hint: "Remove `ttlSecondsAfterFinished`, or make the Job a hook.",
    }
    .about(view)
}

/// Finds a Job whose immutable template would make the next deploy fail. If there is an old version, the upgrade test
/// shows this failure instead.
fn applied_again(view: View<'_>, old: Option<View<'_>>, release: &Rendered<'_>) -> Option<Sign> {
    let (tool, document) = (release.model.target.tool, release.model.document(view.app.object.document));
    let options = document.annotation("argocd.argoproj.io/sync-options");
    let annotations = &view.app.object.content.metadata.annotations;
    let is_removed_first = tool.is_hook(document)
        || options.contains("Force=true")
        || annotations.keys().any(|key| key.ends_with("/hook") || key.ends_with("/force"))
        || document.json["spec"]["ttlSecondsAfterFinished"].is_number();
    let has_fixed_name =
        !view.app.id.name.contains(|c: char| c.is_ascii_digit()) && document.text("/metadata/generateName").is_empty();
    let is_released_with =
        |app: &App<'_>| app.kind == ComponentKind::Workload && app.main().container.image == view.container().image;
    let when = match () {
        () if is_removed_first || old.is_some() || !view.app.id.is("Job") => return None,
        () if options.contains("Replace=true") => "the next sync replaces",
        () if has_fixed_name && view.release.apps.iter().any(is_released_with) => {
            "the next version of its image updates"
        }
        () => return None,
    };
    Concern {
        key: "update",
        field: "",
        message: format!("{when} {}, which fails because the template of a Job is immutable", view.app.id),
        condition: "nothing deletes the Job first",
        hint: "Make the Job a hook of your deploy tool.",
    }
    .about(view)
}
