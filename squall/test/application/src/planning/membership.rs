//! Decides how the pods of a workload depend on each other.

use squall_workload::behavior::ReadyWhen;
use squall_workload::content::json::text;
use squall_workload::fact::Premise;
use squall_workload::known_images;
use squall_workload::release::{App, ComponentKind};

use crate::failure::Event;
use crate::plan::{MAX_MEMBERS, Membership};

pub fn membership(app: &App<'_>, old: Option<&App<'_>>) -> Option<Membership> {
    // A clustered database remembers its members. After a scale-down, it still needs a majority of the old members.
    let members = app.replicas.max(old.map_or(0, |old| old.replicas)).min(MAX_MEMBERS);
    let service = Some(text(&app.object.json, "/spec/serviceName").to_owned()).filter(|name| !name.is_empty());
    let container = app.main().container;
    let image = known_images::identify(&container.image);
    let (gates_readiness, premise) = match app.traits.ready_when {
        _ if app.replicas == 0 || app.kind != ComponentKind::Workload => return None,
        Some(ReadyWhen::Leader) => return Some(Membership::Leader(Premise::stated((), "readyWhen"))),

        Some(ReadyWhen::Started | ReadyWhen::Migrated) => return None,
        Some(ReadyWhen::Quorum) => (container.readiness_probe.is_some(), Premise::stated((), "readyWhen")),
        None => {
            let image = image.as_ref()?;
            let marks = image.value.quorum_probes.as_ref().filter(|_| service.is_some())?;
            let probe = serde_json::json!(container.readiness_probe).to_string();
            (
                marks.iter().any(|mark| probe.contains(mark)) && !probe.contains("serializable"),
                Premise::presumed().and(image),
            )
        }
    };
    let premise = if members > app.replicas {
        Premise::only_if("the members were not removed from the store first")
    } else {
        premise
    };
    let starts_alone = image.is_some_and(|known| known.value.starts_alone);
    let gated_from = gates_readiness.then_some(if starts_alone { Event::ColdStart } else { Event::Deploy });
    (members > 1).then_some(Membership::Quorum { members, gated_from, service, premise })
}
