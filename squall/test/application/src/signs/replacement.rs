//! Finds pods that are replaced at a bad time, or that are never replaced.

use squall_manifest_model::Strategy;
use squall_workload::release::{ComponentKind, View};
use squall_workload::signs::{Concern, Sign};

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// Finds the Pods that must keep running, but have no controller.
#[must_use]
pub fn bare_pods(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::PodsStart, |view, _| bare_pod(view))
}

/// Finds the changes that the strategy `OnDelete` postpones.
#[must_use]
pub fn postponed_changes(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::PodsStart, |new, old| postponed_change(new, old?))
}

/// Finds the outages whose only cause is a label.
#[must_use]
pub fn needless_restarts(versions: &Versions<'_>) -> Vec<Failure> {
    let all =
        versions.of_main_containers(Outcome::RequestsSucceed, |new, old| needless_restart(new, old?, &versions.new));
    all.into_iter().map(|failure| Failure { is_temporary: true, ..failure }).collect()
}

fn bare_pod(view: View<'_>) -> Option<Sign> {
    let id = Some(&view.app.id).filter(|id| id.is("Pod") && view.app.kind == ComponentKind::Workload)?;
    Concern {
        key: "owner",
        field: "",
        message: format!("{id} has no controller, so nothing replaces it after a drain or the loss of its node"),
        condition: "it must keep running",
        hint: "Run it as a Deployment or a StatefulSet.",
    }
    .about(view)
}

/// Finds a workload whose only pod is replaced just because a label changes.
fn needless_restart(new: View<'_>, old: View<'_>, release: &Rendered<'_>) -> Option<Sign> {
    let workload = release.workload(new.app).filter(|it| it.has_one_pod() && !new.app.services.is_empty())?;
    let [before, after] = [old, new].map(|view| &view.app.template.metadata);
    let has_gap = workload.strategy == Strategy::Recreate
        || (new.app.id.is("StatefulSet") && workload.strategy != Strategy::Manual);
    let is_same = new.app.pod() == old.app.pod() && before.annotations == after.annotations;
    let mut labels = after.labels.iter().filter(|_| has_gap && is_same && !new.settings().adds_to(old.settings()));
    let (key, _) = labels.find(|(key, value)| before.labels.get(*key).is_some_and(|old| old != *value))?;
    let concern = Concern {
        key: "restart",
        field: "",
        message: format!(
            "the only pod of {} goes down in this upgrade, just because its label {key} changes",
            new.app.id.name
        ),
        condition: "its clients do not wait for the new pod",
        hint: "Keep labels that change with each release out of the pod template.",
    };
    concern.about(new)
}

/// Finds a change that takes effect only when a pod is later removed for another reason.
fn postponed_change(new: View<'_>, old: View<'_>) -> Option<Sign> {
    let is_on_delete = new.app.object.json["spec"]["updateStrategy"]["type"] == "OnDelete";
    let name = Some(&new.app.id.name).filter(|_| is_on_delete && new.app.pod() != old.app.pod())?;
    Concern {
        key: "postponed",
        field: "",
        message: format!(
            "{name} updates OnDelete, so its new version first starts at the next eviction, when nobody may be watching"
        ),
        condition: "nobody replaces its pods after the deploy",
        hint: "Delete its pods one by one as a part of the deploy, or use `RollingUpdate`.",
    }
    .about(new)
}
