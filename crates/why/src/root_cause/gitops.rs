//! Diagnoses Argo CD Applications. An Application waits for its hooks and for the objects that it has deployed.

use serde_json::Value;
use squall_api::{Kind, Object};

use super::reference::{self, destination, is_remote};
use super::{operator, release, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::{detail, items, listed, mentions, string, trimmed};
use crate::walk::Need;

pub const APPLICATIONS: &str = "applications.argoproj.io";

/// Returns the Applications and Flux objects that deploy to the namespace `target` from another namespace.
pub fn deployers<'a>(snapshot: &'a Snapshot, target: &str) -> Vec<&'a Object> {
    let kinds = snapshot.custom_kinds().iter().map(|served| served.kind);
    let kinds = kinds.filter(|kind| ["Application", "HelmRelease", "Kustomization"].contains(&kind.info().kind));
    let deploys_there = |object: &&Object| {
        let json = object.to_json();
        object.meta().namespace != target && destination(object, &json) == target && !is_remote(&json)
    };
    kinds.filter_map(|kind| snapshot.list(kind, "")).flatten().filter(deploys_there).collect()
}

/// Finds a running sync or a hook that delays the deletion of an Application.
pub fn deletion(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let json = (object.kind().info().plural_group() == APPLICATIONS).then(|| object.to_json())?;
    if json["status"]["operationState"]["phase"] == "Running" {
        let sync = application(snapshot, object, Finding::complete(object, ""));
        return Some(sync.so(object, "is not deleted until this sync ends or is terminated"));
    }
    let has_hooks = !is_remote(&json) && object.meta().finalizers.iter().any(|it| it.contains("-delete-finalizer"));
    let jobs = has_hooks.then(|| snapshot.all("jobs", destination(object, &json)))?;
    let is_hook = |job: &&Object| {
        job.meta().annotations.iter().any(|(key, events)| key.ends_with("/hook") && mentions(events, &["delete"]))
    };
    wait::worst(jobs.into_iter().filter(is_hook).filter_map(|job| wait::related(snapshot, job)))
}

/// Diagnoses an Argo CD Application. `own` is the diagnosis from its conditions and its health alone.
pub fn application(snapshot: &Snapshot, object: &Object, own: Finding) -> Finding {
    let json = object.to_json();
    let (status, namespace) = (&json["status"], destination(object, &json));
    let operation = &status["operationState"];
    let (phase, message) = (string(&operation["phase"]), trimmed(string(&operation["message"])));
    let is_synced = status["sync"]["status"] == "Synced";
    let failed = items(&operation["syncResult"]["resources"]).iter().filter(|it| it["status"] == "SyncFailed");
    let errors = failed.map(|it| string(&it["message"])).filter(|error| !message.contains(trimmed(error)));
    let message = listed([message].into_iter().chain(errors), "; ");
    let sync = Finding::stuck(Reason::Sync, object, format!("has a sync in the phase {phase}: {message}"));
    let own = match phase {
        "Running" | "Terminating" => sync.only_if(false).also((own.reason == Reason::Condition).then_some(own)),
        _ if !json["operation"].is_null() => {
            let waiting = Finding::progressing(
                Reason::Controller,
                object,
                "has an operation that its controller has not started",
            );
            let waiting = waiting.advise("if this lasts, read the log of the application controller, and restart it");
            return waiting.because(operator::blocker(snapshot, object, "argocd"));
        }
        _ if own.reason == Reason::Condition && !matches!(phase, "Failed" | "Error") => {
            let cause = own.chain.first().and_then(|link| reference::in_text(snapshot, namespace, &link.message));
            let cause = cause.or_else(|| reference::missing(snapshot, object));
            return own.because(cause.or_else(|| operator::blocker(snapshot, object, "argocd")));
        }
        "Failed" | "Error" => sync.advise("remove the cause in the source, and sync again"),
        _ if own.reason != Reason::Unspecified => own,
        _ if is_synced || status["sync"].is_null() => return own,
        _ => out_of_sync(object, &json),
    };
    if is_remote(&json) {
        return own.advise("it deploys to another cluster, so diagnose its objects there");
    }
    let members = || reference::objects(snapshot, object).into_iter().filter_map(|it| wait::related(snapshot, it));
    let cause = (phase != "Succeeded").then(|| reference::in_text(snapshot, namespace, &message)).flatten();
    let cause = rejected_write(snapshot, &json, namespace)
        .map(|write| write.because(cause.clone()))
        .or(cause)
        .or_else(|| wait::worst(members()))
        .or_else(|| operator::blocker(snapshot, object, "argocd").or_else(|| stale_wait(snapshot, object, &json)));
    let root = cause.as_ref().and_then(|cause| cause.chain.first()).map(|root| root.target.clone());
    let comes_later = root.filter(|root| phase == "Running" && snapshot.find(root) == Some(None)).and_then(|root| {
        // An object such as a SealedSecret creates the Secret of the same name.
        let provides = |it: &Target| {
            *it == root || (root.kind == Kind::Secret && it.name == root.name && reference::creates_secrets(it.kind))
        };
        reference::deployed(snapshot, object).into_iter().filter(provides).find(|it| {
            snapshot.find(it) == Some(None) && !message.contains(&format!("{}/{}", it.kind.info().kind, it.name))
        })
    });
    let finding = release::managed(own.because(cause));
    match comes_later {
        Some(root) => Finding { reason: Reason::Deadlock, remedies: Vec::new(), advice: Vec::new(), ..finding }
            .so(object, format!("is in a deadlock, because it creates {root} only in a later phase or wave"))
            .advise(format!("move {root} to an earlier phase or sync wave, then terminate the sync and start another")),
        None if phase == "Running" => {
            let later = release::may_lack_setup(&finding).then_some(
                "if a PostSync hook or a later wave provides what is missing, this is a deadlock: move that earlier",
            );
            later
                .into_iter()
                .fold(finding, Finding::advise)
                .advise("a running sync blocks the next one, so terminate it after a fix")
        }
        None => finding,
    }
}

/// Finds an object that the last sync could not apply.
fn rejected_write(snapshot: &Snapshot, json: &Value, namespace: &str) -> Option<Finding> {
    let results = items(&json["status"]["operationState"]["syncResult"]["resources"]);
    let failed = results.iter().find(|it| it["status"] == "SyncFailed")?;
    let is_same = |it: &&Value| ["kind", "namespace", "name"].iter().all(|field| it[field] == failed[field]);
    let wave = items(&json["status"]["resources"]).iter().find(is_same).and_then(|it| it["syncWave"].as_i64());
    let wave = wave.map(|wave| format!(" in sync wave {wave}, so no later wave starts")).unwrap_or_default();
    let message = format!("could not be applied{wave}{}", detail(failed));
    let finding = Finding::stuck(Reason::Sync, reference::target(snapshot, failed, "", namespace)?, message);
    Some(finding.advise("remove the cause in the source, and sync again"))
}

/// Describes an outdated wait: the Application still waits for an object, but nothing blocks that object.
fn stale_wait(snapshot: &Snapshot, object: &Object, json: &Value) -> Option<Finding> {
    let (namespace, message) = (destination(object, json), string(&json["status"]["operationState"]["message"]));
    let unhealthy = items(&json["status"]["resources"])
        .iter()
        .find(|it| !["", "Healthy", "Missing"].contains(&string(&it["health"]["status"])));
    let awaited = message.starts_with("waiting").then(|| reference::named_in(snapshot, namespace, message).pop_first());
    let target = awaited.flatten().or_else(|| reference::target(snapshot, unhealthy?, "", namespace))?;
    let Some(found) = snapshot.find(&target)? else {
        let finding =
            Finding::progressing(Reason::NotFound, target, "no longer exists, so Argo CD cannot see it finish");
        return Some(
            finding.advise("terminate the sync; for a hook, replace ttlSecondsAfterFinished with a hook-delete-policy"),
        );
    };
    let health = unhealthy.filter(|it| it["name"] == target.name).map(|it| detail(&it["health"])).unwrap_or_default();
    let state = wait::on(snapshot, found, Need::Completion);
    let finding = state.so(target, format!("does not count as healthy or finished for Argo CD{health}"));
    Some(
        Finding { reason: Reason::Sync, ..finding }
            .only_if(false)
            .advise("refresh the Application or restart its sync, and check Argo CD's health check for this kind"),
    )
}

fn out_of_sync(object: &Object, json: &Value) -> Finding {
    let differing = items(&json["status"]["resources"]).iter().filter(|it| it["status"] == "OutOfSync");
    let names = differing.map(|it| {
        let state = if it["requiresPruning"] == true { "must be pruned" } else { "differs from its source" };
        format!("{}/{} {state}", string(&it["kind"]), string(&it["name"]))
    });
    let status = format!("has the sync status {}", string(&json["status"]["sync"]["status"]));
    let message = listed([status].into_iter().chain(names), "; ");
    Finding::held(Reason::Sync, object, message).only_if(json["spec"]["syncPolicy"]["automated"].is_null()).advise(
        "review the difference before you sync, because pruning deletes objects and their data; if a \
             difference returns, another controller or a default changes that object",
    )
}
