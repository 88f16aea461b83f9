//! Finds pods that are replaced at a bad time, that come back with another version, or that are never replaced.

use squall_api::names::image::NameParts;
use squall_manifest_model::Strategy;

use super::Concern;
use crate::failure::{Failure, Outcome};
use crate::plan::ComponentKind;
use crate::profile::apps::View;
use crate::profile::data::lasting_mounts;

pub fn find(new: View<'_>, old: Option<View<'_>>) -> [Option<Failure>; 4] {
    if !new.member.is_main || new.app.kind != ComponentKind::Workload {
        return Default::default();
    }
    [
        bare_pod(new),
        moving_tag(new),
        old.and_then(|old| needless_restart(new, old)),
        old.and_then(|old| postponed_change(new, old)),
    ]
}

fn bare_pod(view: View<'_>) -> Option<Failure> {
    let id = Some(&view.app.id).filter(|id| id.is("Pod"))?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "owner",
        field: "",
        message: format!("{id} has no controller, so nothing replaces it after a drain or the loss of its node"),
        condition: "it must keep running",
        hint: "Run it as a Deployment or a StatefulSet.",
    }
    .about(view)
}

/// Finds a stateful app without a fixed image tag. Its next pod may run another version, without any deploy.
fn moving_tag(view: View<'_>) -> Option<Failure> {
    let image = NameParts::split(&view.container().image);
    let is_moving = image.digest.is_none() && image.tag.is_none_or(|tag| tag == "latest");
    let mount = lasting_mounts(view).next().filter(|_| is_moving && !view.app.id.is("DaemonSet"))?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "tag",
        field: "/image",
        message: format!(
            "any new pod of {} may pull a later version of {}, and start it on the data in {}",
            view.app.id.name, image.name, mount.mount_path
        ),
        condition: "nothing sets a fixed tag at deploy time",
        hint: "Name the version that runs now, in place of `latest`.",
    }
    .about(view)
}

/// Finds a workload whose only pod is replaced just because a label changes.
fn needless_restart(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let workload = new.app.workload.filter(|it| it.has_one_pod() && !new.app.services.is_empty())?;
    let [before, after] = [old, new].map(|view| &view.app.template.metadata);
    let has_gap = workload.strategy == Strategy::Recreate
        || (new.app.id.is("StatefulSet") && workload.strategy != Strategy::Manual);
    let is_same = new.app.pod() == old.app.pod() && before.annotations == after.annotations;
    let mut labels = after.labels.iter().filter(|_| has_gap && is_same && !new.settings().adds_to(old.settings()));
    let (key, _) = labels.find(|(key, value)| before.labels.get(*key).is_some_and(|old| old != *value))?;
    let concern = Concern {
        outcome: Outcome::RequestsSucceed,
        key: "restart",
        field: "",
        message: format!(
            "the only pod of {} goes down in this upgrade, just because its label {key} changes",
            new.app.id.name
        ),
        condition: "its clients do not wait for the new pod",
        hint: "Keep labels that change with each release out of the pod template.",
    };
    Some(Failure { is_temporary: true, ..concern.about(new)? })
}

/// Finds a change that takes effect only when a pod is later removed for another reason.
fn postponed_change(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let is_on_delete = new.app.object.json["spec"]["updateStrategy"]["type"] == "OnDelete";
    let name = Some(&new.app.id.name).filter(|_| is_on_delete && new.app.pod() != old.app.pod())?;
    Concern {
        outcome: Outcome::PodsStart,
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
