//! Diagnoses Helm releases. A release waits for its hooks, and then for the objects that `helm --wait` checks.

use squall_api::{Kind, Object};

use super::time_limits::RECENT_SECONDS;
use super::webhook_match::Write;
use super::{extension, finalizer, reference, wait, webhook, workload};
use crate::finding::{Finding, Outlook};
use crate::helm::{self, AWAITED, HOOK, Record};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod};
use crate::text::mentions;

/// The default of Helm's `--timeout`.
pub const TIMEOUT_SECONDS: i64 = 300;
/// Phrases that an app logs while it waits for a database migration or other setup.
const SETUP_PHRASES: [&str; 7] =
    ["migrat", "schema", "not initialized", "does not exist", "doesn't exist", "not up to date", "waiting for"];
const CLOCK_SKEW_SECONDS: i64 = 60;

/// Diagnoses a release whose objects are in `namespace`.
pub fn diagnose(snapshot: &Snapshot, release: &Object, namespace: &str) -> Finding {
    let name = release.meta().name.as_str();
    let records = helm::records(snapshot, &release.meta().namespace);
    let record = records.as_ref().and_then(|records| records.get(name));
    let status = record.map_or("", |record| record.status);
    let mut objects: Vec<&Object> = AWAITED.into_iter().flat_map(|kind| snapshot.all(kind, namespace)).collect();
    if records.is_some() && status != "deployed" {
        let custom = snapshot.custom_kinds().iter().map(|served| served.kind.info().plural_group());
        let global = snapshot.nodes().map(|_| ["namespaces", "customresourcedefinitions", "persistentvolumes"]);
        let kinds = ["configmaps", "serviceaccounts", "ingresses"].into_iter().chain(global.into_iter().flatten());
        let kinds = kinds.map(str::to_owned).chain(custom);
        objects.extend(global.into_iter().flat_map(|_| in_other_namespaces(snapshot, namespace)));
        let others = kinds.flat_map(|kind| snapshot.all(&kind, namespace));
        objects.extend(others.filter(|it| {
            it.kind().is_custom() || it.meta().deletion_timestamp.is_some() || it.meta().annotations.contains_key(HOOK)
        }));
    }
    // Helm does not annotate a hook with its release. If the usual labels are missing, guess from the hook's name.
    let belongs = |object: &&Object| {
        let meta = object.meta();
        let label = meta.labels.get("app.kubernetes.io/instance").or(meta.labels.get("release"));
        let known = records.iter().flatten().map(|(name, _)| *name);
        let by_name = known.filter(|it| meta.name.starts_with(it)).max_by_key(|it| it.len());
        let owner = match meta.annotations.get(HOOK) {
            Some(events) if !runs_in(events, status) && meta.deletion_timestamp.is_none() => None,
            Some(_) => label.map(String::as_str).or(by_name).or(record.map(|_| name)),
            None if meta.deletion_timestamp.is_some() && (record.is_none() || status.starts_with("uninstall")) => {
                return helm::release_of(object).or(label.map(String::as_str)) == Some(name);
            }
            None => helm::release_of(object),
        };
        owner == Some(name) && squall_api::meta::controller_of(meta).is_none()
    };
    objects.retain(belongs);
    if let Some(record) = record.filter(|_| status.starts_with("pending")) {
        // Skip the hooks of earlier operations, which Helm does not wait for. They are older than the Secret in which
        // Helm records this revision. The apiserver rounds that Secret's age down, so allow twice the age.
        let limit = snapshot.age(record.secret).saturating_mul(2).saturating_add(CLOCK_SKEW_SECONDS);
        objects.retain(|it| {
            !it.meta().annotations.contains_key(HOOK)
                || it.meta().deletion_timestamp.is_some()
                || snapshot.age(it) <= limit
        });
    }
    let cause = wait::worst(objects.iter().filter_map(|object| member(snapshot, object, status)));
    let Some(record) = record else {
        // With `--atomic`, a failed installation leaves only events.
        let cause = cause.or_else(|| {
            records.as_ref().and_then(|_| reference::deleted_child(snapshot, &release.into(), RECENT_SECONDS))
        });
        let own = match records {
            _ if objects.is_empty() && records.is_some() => Finding::missing(Reason::NoRelease, release),
            Some(_) => Finding::stuck(Reason::Failed, release, "has no record in this namespace, but has left objects"),
            None => {
                Finding::held(Reason::NoRelease, release, "has an unknown status, because Secrets cannot be listed")
            }
        };
        return managed(own.because(cause));
    };
    match cause {
        Some(cause) => blocked(release, record, managed(cause)),
        None if status == "deployed" => unblocked(snapshot, release, record)
            .also(rolled_back(snapshot, release, record))
            .also(objects.iter().filter_map(|it| workload::stopped(it))),
        None if status == "uninstalling" => uninstalling(snapshot, release, record, &objects).external(),
        None => unblocked(snapshot, release, record)
            .also(objects.iter().filter_map(|it| suspect(snapshot, it, record)))
            .external(),
    }
}

/// Returns the objects that belong to a release in `namespace`, but are themselves in another namespace.
fn in_other_namespaces<'a>(snapshot: &'a Snapshot, namespace: &str) -> Vec<&'a Object> {
    let kinds = AWAITED.into_iter().filter(|kind| *kind != "pods").filter_map(Kind::from_user_name);
    let all = kinds.flat_map(|kind| snapshot.labeled(kind, namespace, "app.kubernetes.io/managed-by=Helm"));
    let is_from_here =
        |it: &Object| it.meta().annotations.get("meta.helm.sh/release-namespace").is_some_and(|it| it == namespace);
    all.filter(|it| it.meta().namespace != namespace && is_from_here(it)).collect()
}

/// Reports that the previous revision failed recently. That is the case after an `--atomic` rollback.
fn rolled_back(snapshot: &Snapshot, release: &Object, record: &Record<'_>) -> Option<Finding> {
    let (meta, before) = (release.meta(), record.revision.saturating_sub(1));
    let failed = (snapshot.age(record.secret) < RECENT_SECONDS && before > 0)
        .then(|| snapshot.selected(Kind::Secret, &meta.namespace, "owner=helm,status=failed", ""))??;
    let secret = failed.iter().find(|it| it.meta().name.ends_with(&format!(".{}.v{before}", meta.name)))?;
    let finding = Finding::stuck(Reason::Failed, release, format!("had failed at revision {before}"));
    Some(finding.because(reference::deleted_child(snapshot, &release.into(), snapshot.age(secret))))
}

/// Diagnoses an uninstallation that is not blocked by any of the release's remaining `objects`.
fn uninstalling(snapshot: &Snapshot, release: &Object, record: &Record<'_>, objects: &[&Object]) -> Finding {
    let is_kept =
        |it: &Object| [HOOK, "helm.sh/resource-policy"].iter().any(|key| it.meta().annotations.contains_key(*key));
    let left = objects.iter().find(|it| !is_kept(it)).map(|it| format!(" before it deleted {}", Target::from(*it)));
    let message = format!(
        "is uninstalling, but Helm stopped{}; unless Helm was interrupted, the stored manifest probably has a kind or \
         API version that the cluster no longer serves, such as that of a deleted CustomResourceDefinition",
        left.unwrap_or_default()
    );
    let failed_hook = reference::deleted_child(snapshot, &release.into(), RECENT_SECONDS);
    Finding::held(Reason::Release, release, message)
        .advise(
            "repeat helm uninstall with --debug; if it finds no matches for a kind, install that definition again, or \
             update the stored manifest with the mapkubeapis plugin",
        )
        .also(failed_hook)
        .because(outage(snapshot, release, record, &[Write::Delete]))
}

/// Finds an outage that blocks the `writes` of a release, such as a webhook that is down.
fn outage(snapshot: &Snapshot, release: &Object, record: &Record<'_>, writes: &[Write<'_>]) -> Option<Finding> {
    let outages = webhook::blocking_release(snapshot, release, record.secret, writes).into_iter();
    let namespace =
        snapshot.get(Kind::Namespace, "", &release.meta().namespace).and_then(|it| wait::related(snapshot, it));
    wait::worst(outages.chain(namespace).chain(extension::unavailable_api(snapshot)))
}

/// Returns whether `cause` suggests that the pods are waiting for a migration or for other setup.
pub fn may_lack_setup(cause: &Finding) -> bool {
    let is_of_job =
        cause.chain.iter().any(|link| link.target.kind.info().kind == "Job") && cause.reason != Reason::NotFound;
    let mut lines = cause.log.iter().flat_map(|log| log.newest_first());
    !is_of_job
        && (matches!(cause.reason, Reason::Init | Reason::NotFound | Reason::Config)
            || lines.any(|line| mentions(line, &SETUP_PHRASES)))
}

/// Returns whether a hook is relevant to a release in `status`. `events` is the hook's `helm.sh/hook` annotation.
fn runs_in(events: &str, status: &str) -> bool {
    match status.strip_prefix("pending-") {
        Some(operation) => events.contains(operation),
        None if matches!(status, "uninstalling" | "deployed") => events.contains("delete"),
        None => !events.starts_with("test"),
    }
}

fn member(snapshot: &Snapshot, object: &Object, status: &str) -> Option<Finding> {
    let annotations = &object.meta().annotations;
    if status.starts_with("uninstall") && !annotations.contains_key(HOOK) {
        return finalizer::remaining(snapshot, object);
    }
    if status != "deployed"
        && !annotations.contains_key(HOOK)
        && as_pod(object).is_some_and(|pod| pod.status.phase == "Succeeded")
    {
        let finding = Finding::stuck(Reason::Release, object, "has completed, but helm --wait needs a pod to be ready");
        return Some(finding.advise("run this pod as a Job or as a hook"));
    }
    let found = wait::related(snapshot, object).filter(|found| match found.reason {
        Reason::Paused | Reason::Partition | Reason::OnDelete => false,
        Reason::Consumer | Reason::Suspended => status != "deployed",
        _ => true,
    });
    let policy = annotations.get("helm.sh/hook-delete-policy");
    let Some(policy) = policy.filter(|it| status == "failed" && !it.contains("before-hook-creation")) else {
        return found;
    };
    let message = format!("was left behind by its hook-delete-policy {policy}, so Helm fails with \"already exists\"");
    let finding = Finding::stuck(Reason::Hook, object, message).because(found);
    Some(finding.advise("add before-hook-creation to the hook's helm.sh/hook-delete-policy"))
}

/// Describes an object that is not blocked now, but may have made a Helm operation fail.
fn suspect(snapshot: &Snapshot, object: &Object, record: &Record<'_>) -> Option<Finding> {
    let is_job = object.kind().info().kind == "Job";
    let message = match object.meta().annotations.get(HOOK) {
        Some(_) if is_job => "is a hook that has completed, perhaps only after Helm stopped waiting",
        None if is_job && record.revision > 1 => {
            "is not a hook, so an upgrade that changes its immutable template fails"
        }
        None if record.status == "failed" && record.revision > 1 && object.kind().info().kind == "StatefulSet" => {
            "rejects an upgrade that changes its selector, serviceName or volumeClaimTemplates"
        }
        _ => return workload::stopped(object).or_else(|| wait::related(snapshot, object)),
    };
    Some(Finding::held(Reason::Hook, object, message))
}

fn blocked(release: &Object, record: &Record<'_>, mut cause: Finding) -> Finding {
    let Record { status, revision, .. } = *record;
    if cause.reason == Reason::Consumer {
        cause = cause.advise("helm --wait needs every claim to be bound, so omit --wait or this claim");
    }
    let is_of_job = cause.chain.last().is_some_and(|link| link.target.kind.info().kind == "Job");
    let fails_at_first =
        record.deployed.is_none() && matches!(cause.reason, Reason::CrashLoop | Reason::Probe | Reason::ProbeKills);
    if status != "deployed" && !is_of_job && (fails_at_first || may_lack_setup(&cause)) {
        cause = cause.advise(
            "if a post-install or post-upgrade hook provides what is missing, this is a deadlock: with --wait, Helm \
             runs such hooks only after the pods are ready",
        );
    }
    match status {
        "deployed" => cause.so(release, format!("is deployed at revision {revision}, but is not ready")),
        "failed" if is_of_job && cause.reason == Reason::Running => {
            Finding { outlook: Outlook::Stuck, advice: Vec::new(), ..cause }
                .so(
                    release,
                    format!(
                        "has failed at revision {revision}, because Helm's --timeout expired before that Job finished"
                    ),
                )
                .advise(
                    "if its log shows progress, let the Job finish, and run Helm again with a longer --timeout; \
                     otherwise find out what it waits for",
                )
        }
        "uninstalling" if is_of_job => cause.so(release, format!("is {status} at revision {revision}")).last_resort(
            "if the hook cannot work, as after a failed installation, run helm uninstall --no-hooks; its \
             cleanup is then skipped",
        ),
        "failed" => {
            Finding { outlook: Outlook::Stuck, ..cause }.so(release, format!("has failed at revision {revision}"))
        }
        _ if status.starts_with("pending") => cause
            .so(release, format!("is {status} at revision {revision}, and Helm refuses other operations meanwhile"))
            .last_resort("if Helm no longer runs, the release stays locked: diagnose it again after the fix"),
        _ => cause.so(release, format!("is {status} at revision {revision}")),
    }
}

/// Diagnoses a release that has no blocked object.
fn unblocked(snapshot: &Snapshot, release: &Object, record: &Record<'_>) -> Finding {
    let Record { status, revision, secret, deployed } = *record;
    let Target { name, namespace, .. } = release.into();
    let state = format!("{} {status} at revision {revision}", if status == "failed" { "has" } else { "is" });
    let outage = || outage(snapshot, release, record, &[Write::Create, Write::Update]);
    if matches!(status, "deployed" | "uninstalled") {
        let cause = outage().map(|cause| cause.chain.iter().map(ToString::to_string).collect::<Vec<_>>().join("; "));
        let advice = cause.map(|cause| format!("its next operation may fail: {cause}"));
        let advice = advice.or_else(|| {
            (status == "uninstalled")
                .then(|| "its kept history makes an upgrade fail, so use helm install --replace".to_owned())
        });
        return advice.into_iter().fold(Finding::complete(release, state), Finding::advise);
    }
    if !status.starts_with("pending") {
        let history = if deployed.is_none() { ", and has no deployed revision" } else { "" };
        let message = format!(
            "{state}{history}; its objects are ready now, so they took longer than the timeout, or a write was rejected"
        );
        let outage = outage();
        return Finding::stuck(Reason::Failed, release, message)
            .also(outage.is_none().then(|| webhook::suspect_of_creation(snapshot, &namespace)).flatten())
            .because(outage.or_else(|| reference::deleted_child(snapshot, &release.into(), snapshot.age(secret))))
            .advise(format!("read Helm's own error with \"helm history {name} -n {namespace}\", and upgrade again"));
    }
    let rollback = deployed.map(|revision| {
        Remedy::new(
            format!("unlock the release with helm rollback to revision {revision}, and then upgrade again"),
            [Action::HelmRollback { target: release.into(), revision }],
        )
        .but("the earlier version runs meanwhile, and must be able to read the present data")
    });
    let forget = Remedy::new(
        format!("delete {}, the record of the unfinished revision, and then run Helm again", Target::from(secret)),
        [Action::Delete { target: secret.into() }],
    )
    .but("Helm forgets the values of this revision, but keeps its objects");
    let message = format!(
        "{state}, but waits for nothing, so Helm was interrupted or could not update its record; it refuses \
         other operations on the release"
    );
    Finding::stuck(Reason::Release, release, message)
        .remedies(
            rollback
                .into_iter()
                .chain([forget])
                .map(|it| it.but("first make sure that no Helm process still works on the release")),
        )
        .also(outage())
        .also(reference::deleted_child(snapshot, &release.into(), snapshot.age(secret)))
        .only_if(snapshot.age(secret) > TIMEOUT_SECONDS)
}

/// Drops the remedies that conflict with a release tool such as Helm: those that roll back a workload or create an
/// object. The tool would mistake the rollback for a successful release, and would fail on an object that it did not
/// create.
pub fn managed(mut finding: Finding) -> Finding {
    let conflicts =
        |remedy: &Remedy| remedy.actions.iter().any(|it| matches!(it, Action::Create { .. } | Action::Undo { .. }));
    let dropped: Vec<Remedy> = finding.remedies.extract_if(.., |remedy| conflicts(remedy)).collect();
    for remedy in dropped.iter().filter(|remedy| !remedy.is_rollback()) {
        finding = finding.advise(format!("in the source of the release, {}", remedy.summary));
    }
    finding
}

/// Adds caveats and advice to `finding` if `workload` is a Helm or Argo CD hook, or belongs to a Helm release.
pub fn with_role(snapshot: &Snapshot, workload: &Object, mut finding: Finding) -> Finding {
    let annotations = &workload.meta().annotations;
    let hook = [("Argo CD", "argocd.argoproj.io/hook"), ("Helm", HOOK)];
    let hook = hook.into_iter().find_map(|(tool, key)| Some((tool, annotations.get(key)?)));
    let Some((tool, events)) = hook.filter(|_| finding.outlook != Outlook::Complete) else {
        if let Some(name) = helm::release_of(workload) {
            let caveat = format!("the Helm release {name} does not know this change, so also make it in the chart");
            let deletes = |remedy: &Remedy| {
                matches!(remedy.actions.first(), Some(Action::Delete { .. } | Action::ForceDelete { .. }))
            };
            let qualify = |remedy: Remedy| if deletes(&remedy) { remedy } else { remedy.but(&caveat) };
            finding.remedies = finding.remedies.into_iter().map(qualify).collect();
        }
        return finding;
    };
    // A simulated copy of the cluster cannot reproduce a blocked hook. The copy would lack the objects that the release
    // applies after the hook.
    let finding = finding.external();
    let role = format!("is a {events} hook of {tool}");
    let is_early = ["pre-install", "pre-upgrade", "PreSync"].iter().any(|event| events.contains(event));
    let root = finding.chain.first().map(|root| root.target.clone());
    match root.filter(|root| snapshot.find(root) == Some(None)) {
        Some(root) if is_early || events.contains("post-delete") => {
            let when = if is_early { "before the release creates" } else { "after the release has deleted" };
            let mut finding = managed(finding).so(workload, format!("{role}, so it runs {when} its ordinary objects"));
            finding.advice = vec![format!(
                "if {root} is part of the release, make it a hook with a lower weight, or run this hook in another \
                 phase; creating it by hand makes the release fail. Otherwise create it first"
            )];
            finding
        }
        Some(root) => managed(finding).so(workload, format!("{role}, so the release waits for it")).advise(format!(
            "if the release has {root}, check why it is gone: it may be a hook of another phase or weight, or an \
             upgrade deleted it when it changed from an ordinary object into a hook"
        )),
        None => managed(finding).so(workload, format!("{role}, so the release waits for it")),
    }
}
