//! Finds two pods that do the same work at once, although the work is probably meant for one pod.

use squall_api::core::v1::VolumeMount;

use super::jobs::is_migration;
use super::{Concern, name_words};
use crate::failure::{Failure, Outcome};
use crate::profile::apps::View;
use crate::profile::data::lasting_mounts;
use crate::profile::knowledge::KNOWLEDGE;

pub fn find(view: View<'_>) -> [Option<Failure>; 2] {
    [second_writer(view), concurrent_migration(view)]
}

/// Finds a single-replica Deployment whose old and new pod use the same data during a rollout.
///
/// The rule `shared-disk` covers the `ReadWriteOnce` claims in the manifests, so this checks the other volumes.
fn second_writer(view: View<'_>) -> Option<Failure> {
    let workload = view.app.workload.filter(|it| view.member.is_main && it.has_one_pod() && it.needs_surge())?;
    let is_uncovered =
        view.app.id.is("Deployment") && (workload.placement.disks.is_empty() || workload.stays_on_one_node());
    let has_data = |mount: &&VolumeMount| {
        (workload.is_back_end && !view.app.services.is_empty())
            || name_words(&mount.name)
                .chain(name_words(&mount.mount_path))
                .any(|word| KNOWLEDGE.data_words.contains(word))
    };
    let path = &lasting_mounts(view).find(has_data).filter(|_| is_uncovered)?.mount_path;
    Concern {
        outcome: Outcome::DataSurvives,
        key: "writer",
        field: "/volumeMounts",
        message: format!("a rolling update starts a second pod of {} on the data in {path}", view.app.id.name),
        condition: "the app locks its data or must be its only writer, or only one node can attach the volume",
        hint: "Stop the old pod first, with `maxSurge: 0` and `maxUnavailable: 1`. Each rollout then costs an outage.",
    }
    .about(view)
}

fn concurrent_migration(view: View<'_>) -> Option<Failure> {
    let starts_together = view.app.id.is("Deployment") && view.app.replicas > 1;
    let texts = [&view.container().name, &view.container().image, &view.member.command_line()];
    let may_only_wait = texts.into_iter().any(|text| KNOWLEDGE.waiting_commands.occurs_in(text));
    let name = Some(&view.container().name).filter(|_| starts_together && !may_only_wait && is_migration(view))?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "migration",
        field: "",
        message: format!("pods of {} that start together each run the migration in container {name}", view.app.id.name),
        condition: "a migration does not wait for one that is already running",
        hint: "Run the migration once, as a `pre-upgrade` or `PreSync` hook.",
    }
    .about(view)
}
