//! Finds stalled workloads, and gets their explanations from the `squall_why` crate. A workload is stalled if it is
//! incomplete and has not changed between two checks. Its fix follows later, because verifying that takes a simulation.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use squall_api::Object;
use squall_client::Client;
use squall_cluster::own_name;
use squall_remedy::{CommandLine, Report, skip_verification, verify};
use squall_why::{Clients, ContainerOutput, Reason};
use tokio::sync::watch;

use crate::environment::{Explained, Explanations, Fix};
use crate::timeline::Timeline;
use crate::view::{App, ClusterView, WorkloadPhase};

/// The minimum time between queries for explanations. After `MAX_EXPLANATION_AGE`, an explanation is refreshed even if
/// nothing changed.
const MIN_QUERY_INTERVAL: Duration = Duration::from_secs(1);
const MAX_EXPLANATION_AGE: Duration = Duration::from_secs(15);
/// A query of a large cluster is slow, so the delay before the next query is this multiple of the last query's
/// duration. A query that has waited for a leader is slow too, so the delay is at most `MAX_EXPLANATION_AGE`.
const QUERY_BACKOFF_FACTOR: u32 = 10;
/// The number of stalled workloads for which a fix is looked for.
const MAX_FIXES: usize = 8;
const VERIFICATION_TIMEOUT: Duration = Duration::from_secs(30);

/// The stalled workloads that need a fix, each with its fingerprint.
type Unfixed = Vec<(Object, u64)>;

/// Queries `why` whenever a workload has stalled, and publishes the explanations with their fixes.
pub async fn explain_stalled(
    timeline: &Timeline,
    client: &Client,
    container_output: ContainerOutput,
    explanations: &watch::Sender<Explanations>,
) {
    let (unfixed, receiver) = watch::channel(Unfixed::new());
    let clients = Clients { container_output, ..client.into() };
    tokio::join!(explain(timeline, clients, explanations, &unfixed), find_fixes(client, explanations, receiver));
}

async fn explain(
    timeline: &Timeline,
    clients: Clients<'_>,
    explanations: &watch::Sender<Explanations>,
    unfixed: &watch::Sender<Unfixed>,
) {
    let mut before = BTreeMap::new();
    let mut delay = MIN_QUERY_INTERVAL;
    let mut last_checked = None;
    let mut last_query: Option<(u64, Instant)> = None;
    loop {
        tokio::time::sleep(delay).await;
        let revision_now = timeline.last_visible_revision();
        if before.is_empty() && last_checked.replace(revision_now) == Some(revision_now) {
            continue;
        }
        let incomplete = timeline.with_latest(incomplete_workloads);
        let is_stalled = incomplete.iter().any(|(uid, fingerprint)| before.get(uid) == Some(fingerprint));
        delay = MIN_QUERY_INTERVAL;
        if is_stalled
            && last_query
                .is_none_or(|(revision, time)| revision != revision_now || time.elapsed() > MAX_EXPLANATION_AGE)
        {
            let start = Instant::now();
            match squall_why::survey(clients, "", Timestamp::now()).await {
                Ok(stuck) => {
                    let (mut known, mut needy) = (BTreeMap::new(), Unfixed::new());
                    for (object, explanation) in stuck {
                        let Some((uid, &fingerprint)) = incomplete.get_key_value(&object.meta().uid) else { continue };
                        let earlier = explanations.borrow().get(uid).cloned().filter(|earlier| {
                            (earlier.fingerprint, &earlier.explanation.remedy) == (fingerprint, &explanation.remedy)
                        });
                        if explanation.remedy.is_some() && needy.len() < MAX_FIXES {
                            needy.push((object, fingerprint));
                        }
                        let fix = earlier.and_then(|earlier| earlier.fix);
                        known.insert(uid.clone(), Explained { fingerprint, explanation, fix });
                    }
                    explanations.send_replace(Explanations::new(known));
                    unfixed.send_replace(needy);
                }
                Err(error) => tracing::debug!(%error, "failed to explain stalled workloads"),
            }
            (last_query, delay) = (
                Some((revision_now, start)),
                (start.elapsed() * QUERY_BACKOFF_FACTOR).clamp(MIN_QUERY_INTERVAL, MAX_EXPLANATION_AGE),
            );
        }
        before = incomplete;
    }
}

/// Adds a fix to each explanation that lacks one.
async fn find_fixes(
    client: &Client,
    explanations: &watch::Sender<Explanations>,
    mut unfixed: watch::Receiver<Unfixed>,
) {
    while unfixed.changed().await.is_ok() {
        let workloads = unfixed.borrow_and_update().clone();
        for (object, fingerprint) in workloads {
            let uid = &object.meta().uid;
            let lacks_fix = |it: &&Explained| it.fingerprint == fingerprint && it.fix.is_none();
            if explanations.borrow().get(uid).filter(lacks_fix).is_none() {
                continue;
            }
            match best_fix(client, &object).await {
                Ok(fix) => explanations.send_modify(|all| {
                    if let Some(explained) = Arc::make_mut(all).get_mut(uid).filter(|it| it.fingerprint == fingerprint)
                    {
                        explained.fix = fix;
                    }
                }),
                Err(error) => tracing::debug!(%error, "failed to find a fix"),
            }
        }
    }
}

/// Returns the fix that `squall why` would print first.
async fn best_fix(client: &Client, object: &Object) -> Result<Option<Fix>, squall_client::Error> {
    let diagnosis = squall_why::diagnose(client, object, Timestamp::now()).await?;
    let attempts = match diagnosis.reason {
        // An update with a live client also rests between two pods.
        Reason::RollingUpdate => skip_verification(&diagnosis, "its client may still run"),
        _ => verify(client.into(), &diagnosis, VERIFICATION_TIMEOUT).await,
    };
    let command_line =
        CommandLine { program: vec![own_name().to_owned()], flags: Vec::new(), implicit_kubeconfig: None };
    let mut report = Report::new(&diagnosis, "", &command_line);
    report.set_fixes(attempts, &command_line);
    Ok(report.fixes.into_iter().next().map(|fix| Fix {
        is_verified: fix.is_verified(),
        is_plain: fix.is_plain,
        summary: fix.summary,
        commands: fix.commands,
        trade_offs: fix.trade_offs,
    }))
}

/// Returns the fingerprints of the incomplete workloads, by UID. A fingerprint is a hash of a workload's state.
fn incomplete_workloads(view: &ClusterView) -> BTreeMap<String, u64> {
    let is_incomplete = |app: &App<'_>| app.phase != WorkloadPhase::Complete || app.update_target.is_some();
    let incomplete = view.apps().into_iter().filter(is_incomplete);
    incomplete.map(|app| (app.uid.to_owned(), app.fingerprint())).collect()
}
