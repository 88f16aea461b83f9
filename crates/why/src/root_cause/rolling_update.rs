//! Recognizes an unfinished `rolling-update` of ReplicationControllers. Only a client can finish such an update.

use squall_api::core::v1::ReplicationController;
use squall_api::{Kind, Object};

use super::pod;
use super::workload::Workload;
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};

/// The annotations that the client keeps on the new ReplicationController until the update is finished.
const SOURCE: &str = "kubectl.kubernetes.io/update-source-id";
const DESIRED: &str = "kubectl.kubernetes.io/desired-replicas";

/// Diagnoses the old or the new ReplicationController of an unfinished update.
pub fn diagnose(snapshot: &Snapshot, asked: &ReplicationController) -> Option<Finding> {
    let namespace = &asked.metadata.namespace;
    let source = |object: &Object| Some(object.meta().annotations.get(SOURCE)?.split(':').next()?.to_owned());
    let (object, old_name) = (snapshot.list(Kind::ReplicationController, namespace)?.into_iter())
        .filter_map(|object| Some((object, source(object)?)))
        .find(|(new, old_name)| [&new.meta().name, old_name].contains(&&asked.metadata.name))?;
    let old = snapshot.get(Kind::ReplicationController, namespace, &old_name)?;
    let new: ReplicationController = typed(object)?;
    let workload = Workload::of(snapshot, object)?;
    let progress = format!("{} of {} pods", workload.desired, new.metadata.annotations.get(DESIRED)?);
    let message = format!(
        "has {progress} of a half-finished rolling-update from {old_name}: only a client can finish this update"
    );
    let run = |summary: &str, flags: &[&str]| {
        let arguments = [&["rolling-update", &old_name, &new.metadata.name, "-n", namespace], flags].concat();
        Remedy::new(summary, [Action::Run { arguments: arguments.into_iter().map(str::to_owned).collect() }])
            .but("first make sure that the original command is no longer running")
    };
    let broken = workload
        .worst_new_pod()
        .map(|pod| pod::diagnose(&workload, pod))
        .filter(|cause| cause.outlook == Outlook::Stuck);
    let finding = match broken {
        Some(cause) => Finding { remedies: Vec::new(), ..cause }.so(object, message),
        None => {
            let image = format!("--image={}", workload.template.spec.containers.first()?.image);
            Finding::held(Reason::RollingUpdate, object, message).remedies([run("continue the update", &[&image])])
        }
    };
    let finding = finding.remedies([run("roll the update back", &["--rollback"])]);
    Some(if Target::of(asked) == old.into() { finding.so(old, "keeps its remaining pods until then") } else { finding })
}
