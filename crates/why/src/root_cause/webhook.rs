//! Follows a failed call to an admission webhook to the workload that should serve it.

use squall_api::kinds::is_pod_ready;
use squall_api::labels::Selector;
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::pod;
use super::workload::Workload;
use crate::reason::Reason;
use crate::remedy::{Action, Target};
use crate::text::{between, items, string};

/// Returns `None` if no unreachable webhook caused the rejection.
pub fn diagnose(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let name = between(rejection, "failed calling webhook \"", "\"")?;
    let error = between(rejection, &format!("{name}\": "), "\n").unwrap_or(rejection);
    let kinds = ["mutatingwebhookconfigurations", "validatingwebhookconfigurations"]
        .into_iter()
        .filter_map(Kind::from_user_name);
    let found = kinds.filter_map(|kind| workload.snapshot.list(kind, "")).flatten().find_map(|configuration| {
        let json = configuration.to_json();
        let service =
            &items(&json["webhooks"]).iter().find(|webhook| webhook["name"] == name)?["clientConfig"]["service"];
        Some((
            Target::from(configuration),
            Target::new(Kind::Service, string(&service["namespace"]), string(&service["name"])),
        ))
    });
    let message = format!("admits no pod while the webhook {name} fails: {error}");
    // A webhook fails for a moment while it restarts, or until its certificate is issued.
    let is_lasting = has_lasted(workload);
    let unexplained = |target| {
        Finding::stuck(Reason::Webhook, target, &message)
            .advise(format!("repair the server or the certificate of the webhook {name}"))
            .only_if(is_lasting)
    };
    let Some((configuration, service)) = found else {
        return Some(unexplained(Target::new(Kind::Namespace, "", &workload.meta().namespace)).external());
    };
    let finding = match backend(workload, &service) {
        Some(cause) => cause.so(configuration.clone(), &message),
        None => unexplained(configuration.clone()),
    };
    let advice = format!("if the webhook was uninstalled and enforces nothing that you need, delete {configuration}");
    Some(if finding.remedies.is_empty() { finding.advise(advice) } else { finding }.external())
}

fn has_lasted(workload: &Workload<'_>) -> bool {
    let conditions = workload.new_set.into_iter().flat_map(|set| &set.status.conditions);
    let since = conditions.map(|condition| condition.last_transition_time).next();
    let since =
        since.or_else(|| Some(workload.snapshot.last_event(workload.meta(), &["FailedCreate"])?.first_timestamp));
    since.is_some_and(|since| workload.snapshot.seconds_since(since.timestamp()) > pod::RETRY_SECONDS)
}

/// Finds why a webhook's Service has no ready pod.
fn backend(blocked: &Workload<'_>, target: &Target) -> Option<Finding> {
    let snapshot = blocked.snapshot;
    let Some(Object::Service(service)) = snapshot.find(target)? else {
        return Some(
            Finding::stuck(Reason::Webhook, target.clone(), "does not exist")
                .advise("reinstall the webhook's server")
                .only_if(has_lasted(blocked)),
        );
    };
    let selector = Some(Selector::from_map(&service.spec.selector)).filter(|selector| !selector.is_everything())?;
    let is_selected = |object: &&Object| match object {
        Object::Deployment(one) => selector.matches(&one.spec.template.metadata.labels),
        _ => false,
    };
    let server =
        Workload::of(snapshot, snapshot.list(Kind::Deployment, &target.namespace)?.into_iter().find(is_selected)?)?;
    if server.active_pods().any(is_pod_ready) {
        return None;
    }
    let cause = match server.worst_new_pod() {
        Some(pod) => pod::diagnose(&server, pod),
        None if server.desired == 0 => {
            let start =
                server.remedy("start the webhook's server", Action::Scale { target: server.target(), replicas: 1 });
            Finding::stuck(Reason::Webhook, server.object, "is scaled to 0").remedies([start])
        }
        None => Finding::stuck(Reason::Webhook, server.object, "has no pods").advise(format!(
            "if the webhook blocks its own pods, exclude the namespace {} with its namespaceSelector",
            target.namespace
        )),
    };
    Some(cause.so(target.clone(), "has no ready endpoint"))
}
