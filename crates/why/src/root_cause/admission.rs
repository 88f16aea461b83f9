//! Diagnoses a workload whose pods the apiserver rejects. The rejection is only text, so this module parses it to find
//! the objects to examine.

use serde_json::json;
use squall_api::Kind;
use squall_api::core::v1::{PodSpec, SeccompProfile};

use super::config::UNPRIVILEGED_USER;
use super::time_limits::APPLY_SECONDS;
use super::typo::similar_object;
use super::workload::{Workload, containers_mut};
use super::{change, limit_range, quota, webhook};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::text::{between, mentions};

const MAX_LABEL_LEN: usize = 63;
/// The length of a hyphen plus the longest template hash. Hashes vary in length.
const MAX_HASH_SUFFIX_LEN: usize = 11;
/// In a Pod Security message, these phrases mean that the pod asks for privileges. `restrict` cannot fix such a pod.
const NEEDED_PRIVILEGES: [&str; 11] = [
    "host namespaces",
    "hostpath",
    "hostport",
    "privileged (",
    "must not include",
    "restricted volume types",
    "runasuser=0",
    "sysctl",
    "procmount",
    "selinux",
    "apparmor",
];

/// Diagnoses why the apiserver refused a new pod of `creator`, such as a ReplicaSet. `rejection` is the apiserver's
/// message. The returned chain of causes ends with `creator`.
pub fn diagnose(workload: &Workload<'_>, creator: Target, rejection: &str) -> Finding {
    let diagnosers = [
        quota::diagnose,
        limit_range::diagnose,
        webhook::diagnose,
        pod_security,
        service_account,
        missing_class,
        long_name,
    ];
    match diagnosers.into_iter().find_map(|diagnose| diagnose(workload, rejection)) {
        Some(cause) => with_retry(workload, &creator, cause).so(creator, "cannot create pods"),
        None => Finding::stuck(Reason::ReplicaFailure, creator, format!("cannot create pods: {rejection}"))
            .remedies(workload.rollback())
            .advise("change the workload as the message demands")
            .only_if(
                mentions(rejection, &["forbidden", "invalid", "denied"])
                    && !rejection.contains("status unknown for quota"),
            )
            .external(),
    }
    .at(Reason::ReplicaFailure)
}

/// If a remedy changes only a ServiceAccount or a quota, adds a step that annotates `creator`. The annotation makes the
/// controller retry at once, instead of after its back-off.
fn with_retry(workload: &Workload<'_>, creator: &Target, mut cause: Finding) -> Finding {
    let annotations = json!({"squall.dev/retry": workload.meta().resource_version});
    let touch = Action::merge(creator.clone(), json!({"metadata": {"annotations": annotations}}));
    let retry = Remedy::new("make the controller retry now", [touch]);
    for remedy in &mut cause.remedies {
        if let [Action::Create { target, .. } | Action::Patch { target, .. }] = remedy.actions.as_slice()
            && matches!(target.kind, Kind::ServiceAccount | Kind::ResourceQuota)
        {
            *remedy = remedy.clone().and(retry.clone());
        }
    }
    let is_resolved = cause.reason == Reason::Retry;
    cause.remedies(is_resolved.then_some(retry))
}

fn pod_security(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let violations = rejection.split_once("violates PodSecurity ")?.1;
    let comply = workload
        .edit("add the restrictions that the namespace requires", restrict)
        .filter(|_| !mentions(violations, &NEEDED_PRIVILEGES));
    let finding = Finding::stuck(
        Reason::PodSecurity,
        Target::new(Kind::Namespace, "", &workload.meta().namespace),
        format!("enforces PodSecurity {violations}"),
    )
    .remedies(comply.map(|remedy| remedy.but("the images must work without root and without capabilities")))
    .remedies(workload.rollback());
    Some(finding.advise(
        "if the workload needs these privileges, run it in a namespace of its own whose label \
         pod-security.kubernetes.io/enforce allows them",
    ))
}

/// Sets the fields that the Pod Security level `restricted` requires.
fn restrict(spec: &mut PodSpec) {
    let pod = spec.security_context.get_or_insert_default();
    if pod.run_as_non_root.replace(true) != Some(true) {
        // Otherwise the kubelet refuses an image whose own user is root.
        pod.run_as_user.get_or_insert(UNPRIVILEGED_USER);
    }
    pod.seccomp_profile.take_if(|profile| profile.r#type == "Unconfined");
    pod.seccomp_profile
        .get_or_insert_with(|| SeccompProfile { r#type: "RuntimeDefault".to_owned(), ..SeccompProfile::default() });
    for container in containers_mut(spec) {
        let context = container.security_context.get_or_insert_default();
        context.allow_privilege_escalation = Some(false);
        context.run_as_non_root.take_if(|is_required| !*is_required);
        context.seccomp_profile.take_if(|profile| profile.r#type == "Unconfined");
        context.capabilities.get_or_insert_default().drop = vec!["ALL".to_owned()];
    }
}

fn service_account(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let name = between(rejection, "serviceaccount \"", "\"").filter(|_| rejection.contains("not found"))?;
    let target = workload.neighbor(Kind::ServiceAccount, name);
    if workload.snapshot.find(&target).flatten().is_some() {
        return Some(Finding::resolved(target, "exists now"));
    }
    // Propose only the previous revision's account. Any other could grant permissions that the workload never had.
    let had =
        |similar: &&str| workload.previous().is_some_and(|old| old.template.spec.service_account_name == *similar);
    let correct = similar_object(workload.snapshot, &target).filter(had).and_then(|similar| {
        workload.edit(format!("use the service account {similar} again"), |spec| {
            similar.clone_into(&mut spec.service_account_name);
            similar.clone_into(&mut spec.service_account);
        })
    });
    let create = Remedy::new(format!("create the service account {name}"), [Action::create(target.clone(), json!({}))])
        .but("it has no permissions except those that are already bound to its name");
    let age = workload.snapshot.seconds_since(workload.meta().creation_timestamp.timestamp());
    Some(
        Finding::missing(Reason::ServiceAccount, target)
            .remedies(correct)
            .remedies([create])
            .remedies(workload.rollback())
            .only_if(age > APPLY_SECONDS),
    )
}

fn missing_class(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let priority = between(rejection, "no PriorityClass with name ", " ")
        .map(|name| (Reason::PriorityClass, "priorityclasses", name));
    let runtime =
        between(rejection, "RuntimeClass \"", "\"").map(|name| (Reason::RuntimeClass, "runtimeclasses", name));
    let (reason, plural, name) = priority.or(runtime)?;
    let target = Target::new(Kind::from_user_name(plural)?, "", name);
    if workload.snapshot.find(&target).flatten().is_some() {
        return Some(Finding::resolved(target, "exists now"));
    }
    let correct = similar_object(workload.snapshot, &target).and_then(|similar| {
        workload.edit(format!("use the class {similar}"), |spec| match priority {
            Some(_) => similar.clone_into(&mut spec.priority_class_name),
            None => spec.runtime_class_name = Some(similar.to_owned()),
        })
    });
    // A RuntimeClass is never removed from the template, because it may select a sandbox.
    let remove = priority.and_then(|_| change::remove_priority_class(workload));
    Some(
        Finding::missing(reason, target)
            .remedies(correct)
            .remedies(remove)
            .remedies(workload.rollback())
            .advise(format!("create the {reason} {name}")),
    )
}

/// Recognizes a workload whose name is too long. The controller builds label values from that name.
fn long_name(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let name = &workload.meta().name;
    let values = rejection.split("Invalid value: \"").skip(1).filter_map(|rest| rest.split('"').next());
    let longest = values.filter(|value| value.starts_with(name)).map(str::len).max()?;
    let excess = longest.checked_sub(MAX_LABEL_LEN).filter(|excess| *excess > 0)?;
    let message = format!(
        "has a name that is too long for the labels that its controller derives from it ({longest} characters, \
         at most {MAX_LABEL_LEN})"
    );
    let allowed = name.len().saturating_sub(excess).min(MAX_LABEL_LEN - MAX_HASH_SUFFIX_LEN);
    let advice = format!("create it again with a name of at most {allowed} characters");
    Some(Finding::stuck(Reason::ReplicaFailure, workload.target(), message).advise(advice).external())
}
