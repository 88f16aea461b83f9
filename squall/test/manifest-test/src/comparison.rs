//! Compares the behavior of a workload with and without fixes: whether a symptom is gone, and what got worse.
//!
//! A [`Symptom`] is a measurable effect of a problem, such as a number of failed requests. The *main stream* is a
//! check's basic traffic, with a new connection for each request. *Additional clients* send other traffic, such as long
//! requests.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Comparison, Symptom};
use crate::observation::{Behavior, ClientKind, ClientObservation, Observation};

/// A fix is allowed to increase the losses of a check by 50%, plus this many seconds of traffic. Larger losses count as
/// a regression. The margin is needed because a fix changes when and where pods run.
const TOLERATED_SECONDS: usize = 2;
/// A fix is allowed to lengthen an outage by 50%, plus this duration. A longer outage counts as a regression. The
/// margin covers one period of a readiness probe, which is 10 s by default.
const TOLERATED_OUTAGE: Duration = Duration::from_secs(12);
/// A fix is allowed to raise the losses of an additional client from zero to this number. Such small losses can occur
/// by chance.
const TOLERATED_CLIENT_LOSSES: usize = 4;
/// A figure that grows by no more than this much time or traffic is unchanged. Probes are timed in whole seconds.
const RESOLUTION: Duration = Duration::from_secs(1);

/// Measures a symptom before and after a fix. Uses the checks that exposed the symptom. A check runs once for each
/// random seed, and the worst run is used.
pub fn symptoms(symptom: Symptom, exposed_by: &[Check], before: &Behavior, after: &Behavior) -> Vec<Comparison> {
    // A failure of a node or of the control plane hits a pod only by chance, so prefer checks without such a failure.
    let is_chance = |check: Check| check.is_node_failure() || check == Check::Failover;
    // Also avoid the checks in which no pod was ready at some point. Without a ready pod, nodes keep sending requests
    // to a terminating pod until it exits. Those losses need a different fix.
    let needs_other_fix = |check: Check| {
        matches!(symptom, Symptom::Lost(CauseKind::EarlyEnd) | Symptom::Misrouted)
            && after.trials(check).iter().any(|trial| trial.had_no_ready_pod)
    };
    let is_direct = |check: &Check| !is_chance(*check) && !needs_other_fix(*check);
    let direct: Vec<Check> = exposed_by.iter().copied().filter(is_direct).collect();
    let checks = match exposed_by {
        [] => {
            let can_show = |check: &Check| symptom != Symptom::EdgeUnreachable || check.uses_edge();
            after.observations.keys().copied().filter(can_show).take(1).collect()
        }
        _ if direct.is_empty() => exposed_by.to_vec(),
        _ => direct,
    };
    let worst = |behavior: &Behavior, check| behavior.trials(check).iter().map(|trial| symptom.measure(trial)).max();
    let compare = |check| Comparison { check, before: worst(before, check).unwrap_or(1), after: worst(after, check) };
    checks.into_iter().map(compare).collect()
}

/// Describes the requests that still fail after the fix. Covers the additional clients, and the requests that fail
/// between two containers of a pod. Returns nothing unless `symptom` counts requests.
///
/// Without this text, a drop from 6 failed requests to 0 would suggest that no request fails anymore.
pub fn remaining(symptom: Symptom, compared: &[Comparison], before: &Behavior, after: &Behavior) -> Vec<String> {
    if !symptom.counts_requests() {
        return Vec::new();
    }
    let mut losses: BTreeMap<ClientKind, usize> = BTreeMap::new();
    let trials = compared.iter().flat_map(|comparison| after.trials(comparison.check));
    let in_containers =
        |trial: &Observation| trial.lost_to(CauseKind::ContainerEnded) + trial.lost_to(CauseKind::ContainerLate);
    let moved = trials.clone().map(in_containers).max().filter(|lost| *lost > 0);
    let moved = moved.map(|lost| format!("{lost} requests still fail at another container"));
    for (kind, client) in trials.flat_map(|trial| &trial.clients).filter(|(_, client)| client.avoidable() > 0) {
        let worst = losses.entry(*kind).or_default();
        *worst = client.avoidable().max(*worst);
    }
    let cut = Symptom::ClientLost(ClientKind::Kept, CauseKind::CutShort);
    let depends_on_app = symptom == Symptom::Misrouted
        && !losses.contains_key(&ClientKind::Kept)
        && before.by_shutdown.values().any(|observation| cut.measure(observation) > 0);
    let condition = depends_on_app.then(|| "kept connections also need an app that finishes open requests".to_owned());
    losses
        .iter()
        .map(|(kind, lost)| format!("{} still lose {lost}", kind.title()))
        .chain(moved)
        .chain(condition)
        .collect()
}

/// Describes everything that got worse for a workload.
pub fn regressions(before: &Behavior, after: &Behavior) -> Vec<String> {
    if after.start_failure.is_some() && before.start_failure.is_none() {
        return vec!["the pods do not start".to_owned()];
    }
    let regression = |check: &Check| {
        let (old, new) = (before.trials(*check), after.trials(*check));
        let text = new_problem(*check, old, new)
            .or_else(|| more_losses(*check, old, new))
            .or_else(|| new_cause(*check, before, new))
            .or_else(|| longer_outage(*check, old, new))
            .or_else(|| new_client_losses(old, new))?;
        Some(format!("{check}: {text}"))
    };
    after.observations.keys().filter_map(regression).collect()
}

/// Describes the outage or the losses of a check if they grew. The growth may be too small or too dependent on chance
/// for a regression, but a verified fix has to state it.
pub fn cost(check: Check, before: &Behavior, after: &Behavior) -> Option<String> {
    let trials = [before, after].map(|behavior| behavior.trials(check));
    let rate = trials[0].iter().find(|trial| trial.requests > 0)?.rate;
    let [old, new] = trials.map(|trials| trials.iter().map(|trial| trial.outage).max().unwrap_or_default());
    if new > old + RESOLUTION {
        return Some(format!(
            "{check} has an outage of {:.0} s instead of {:.0} s",
            new.as_secs_f64(),
            old.as_secs_f64()
        ));
    }
    let [old, new] = trials.map(|trials| trials.iter().map(Observation::lost).max().unwrap_or_default());
    (new > old + (RESOLUTION * rate).as_secs() as usize)
        .then(|| format!("{check} loses {new} requests instead of {old}"))
}

fn new_problem(check: Check, old: &[Observation], new: &[Observation]) -> Option<String> {
    // Some checks stall by design. The rollout of a broken version never finishes, and the safest strategies wait for
    // room for a surge pod. In `node-lost`, only a pod on the dead node can cause a stall.
    let must_finish = !check.has_broken_version() && !matches!(check, Check::NodeLost | Check::NoRoom);
    let problems = [
        (Symptom::Stall, must_finish, "the rollout is stuck"),
        (Symptom::EvictionRejected, true, "the drain is blocked"),
        (Symptom::DeadlineExceeded, check.is_routine(), "the rollout exceeds its deadline"),
        (Symptom::Restarts, check.is_routine(), "containers are restarted"),
    ];
    let shows = |symptom: Symptom, trials: &[Observation]| trials.iter().any(|trial| symptom.measure(trial) > 0);
    let found =
        problems.into_iter().find(|(symptom, counts, _)| *counts && shows(*symptom, new) && !shows(*symptom, old));
    found.map(|(.., text)| text.to_owned())
}

/// Finds a new cause of lost requests in a routine check. If no check showed that cause before the fix, even one lost
/// request is a regression.
fn new_cause(check: Check, before: &Behavior, new: &[Observation]) -> Option<String> {
    let old = before.trials(check);
    let is_clean = |trial: &Observation| trial.requests > 0 && trial.lost() == 0 && !is_unfinished(trial);
    if !check.is_routine() || old.is_empty() || !old.iter().all(is_clean) {
        return None;
    }
    let earlier = || before.observations.keys().flat_map(|check| before.trials(*check));
    let is_new = |kind: CauseKind| kind != CauseKind::IdleClosed && earlier().all(|trial| trial.lost_to(kind) == 0);
    let trial = new.iter().find(|trial| trial.causes.iter().any(|cause| is_new(cause.breaker)))?;
    Some(format!("{} requests fail instead of 0", trial.lost()))
}

const fn is_unfinished(trial: &Observation) -> bool {
    trial.stall.is_some() || trial.eviction_rejected
}

/// Finds an additional client that lost nothing before, and now loses requests with every seed. A client that already
/// lost requests is not compared, because its losses depend too much on the number and the timing of the pods.
fn new_client_losses(old: &[Observation], new: &[Observation]) -> Option<String> {
    new.first()?.clients.keys().find_map(|kind| {
        // For the clients inside the cluster, count only the requests that were cut short. The main stream already
        // shows their other losses.
        let harm = |client: &ClientObservation| match kind {
            ClientKind::Edge => client.avoidable(),
            ClientKind::Kept | ClientKind::Long | ClientKind::Stream => client.lost_to(CauseKind::CutShort),
        };
        let was_clean = |trial: &Observation| {
            !is_unfinished(trial)
                && trial.clients.get(kind).is_some_and(|client| client.requests > 0 && harm(client) == 0)
        };
        if old.is_empty() || !old.iter().all(was_clean) {
            return None;
        }
        let clients = || new.iter().filter_map(|trial| trial.clients.get(kind));
        if clients().all(|client| client.failure.is_some()) {
            return Some(format!("{} no longer work", kind.title()));
        }
        let least = clients().map(harm).min().filter(|least| *least > TOLERATED_CLIENT_LOSSES)?;
        Some(format!("{} lose {least} instead of 0", kind.title()))
    })
}

fn longer_outage(check: Check, old: &[Observation], new: &[Observation]) -> Option<String> {
    // Skip the drain and the checks that are not routine. There, the length of an outage depends on the broken version,
    // or on how often a pod happens to be moved.
    let is_comparable = check.is_routine() && check != Check::Drain;
    let longest = |trials: &[Observation]| trials.iter().map(|trial| trial.outage).max().unwrap_or_default();
    let (old, new) = (longest(old), longest(new));
    (is_comparable && !old.is_zero() && new > old * 3 / 2 + TOLERATED_OUTAGE)
        .then(|| format!("the outage lasts {} s instead of {} s", new.as_secs(), old.as_secs()))
}

fn more_losses(check: Check, old: &[Observation], new: &[Observation]) -> Option<String> {
    // A fix may unblock a Service, a drain or a rollout. Do not blame the fix for the losses that then appear.
    let was_stuck = |trial: &Observation| trial.eviction_rejected || (check == Check::Rollout && trial.stall.is_some());
    if old.iter().all(|trial| trial.requests == 0 || was_stuck(trial)) {
        return None;
    }
    // An upgrade may leave the old pods running, but any fix to the pod template makes it replace them. The old pods
    // lack the fix, so do not blame the fix for how they shut down.
    if check.has_two_versions() && (check == Check::Rollback || old.iter().all(|trial| trial.surviving_pods > 0)) {
        return None;
    }
    let old_lost = old.iter().map(Observation::lost).max()?;
    // A broken version gets requests between its first successful probe and the undo. Its losses can therefore vary by
    // one probe period of traffic.
    let seconds = if check.has_broken_version() { TOLERATED_OUTAGE.as_secs() as usize } else { TOLERATED_SECONDS };
    let noise = seconds * new.first()?.rate as usize;
    let had = |kind| old.iter().any(|trial| trial.lost_to(kind) > 0);
    // The length of an outage depends on how often a pod happens to be moved, so only a new outage is a regression.
    let has_new_outage = |trial: &Observation| {
        !had(CauseKind::Gap) && trial.lost_to(CauseKind::Gap) > 0 && trial.lost() > old_lost + noise
    };
    let loses_more = |trial: &Observation| {
        let counted = trial.causes.iter().filter(|cause| match cause.breaker {
            CauseKind::EarlyStart
            | CauseKind::EarlyEnd
            | CauseKind::CutShort
            | CauseKind::ContainerEnded
            | CauseKind::ContainerLate
            | CauseKind::Blocked
            | CauseKind::Unknown => true,
            // The timing of one probe can decide whether a broken version gets any request before the undo.
            CauseKind::ErrorResponse | CauseKind::Crash => !check.has_broken_version() || had(cause.breaker),
            CauseKind::Gap
            | CauseKind::Fault
            | CauseKind::IdleClosed
            | CauseKind::Unregistered
            | CauseKind::EdgeRejected => false,
        });
        counted.map(|cause| cause.lost).sum::<usize>() > old_lost + old_lost / 2 + noise
    };
    let is_worse = |trial: &Observation| has_new_outage(trial) || loses_more(trial);
    let is_regression = match check.is_node_failure() {
        // A node failure can hit the only pod, or all pods, by chance. Report a regression only if every run has its
        // pods spread out and still gets a worse result.
        true => new.iter().all(|trial| trial.pods > 1 && !trial.is_concentrated && is_worse(trial)),
        false => new.iter().any(is_worse),
    };
    let new_lost = new.iter().map(Observation::lost).max()?;
    is_regression.then(|| format!("{new_lost} requests fail instead of {old_lost}"))
}

#[cfg(test)]
mod tests {
    use squall_referee::evidence::Obstacle;

    use super::*;
    use crate::observation::fixtures::{behavior, client_losing, losing};

    #[test]
    fn only_harm_beyond_chance_is_a_regression() {
        let early = |lost| losing(CauseKind::EarlyEnd, lost);
        let gap = |lost| losing(CauseKind::Gap, lost);
        let outage = |seconds| Observation { outage: Duration::from_secs(seconds), ..gap(20) };
        let blocked = || Observation { eviction_rejected: true, ..early(0) };
        let stalled = || Observation { stall: Some(Obstacle::default()), ..early(0) };
        let long = |lost| client_losing(ClientKind::Long, CauseKind::CutShort, lost);
        let idle = |lost| client_losing(ClientKind::Edge, CauseKind::IdleClosed, lost);
        for (check, old, new, expected) in [
            (Check::Rollout, long(0), long(9), Some("long requests lose 9 instead of 0")),
            (Check::Rollout, long(9), long(30), None),
            (Check::Rollout, idle(0), idle(30), None),
            (Check::NoRoom, early(0), stalled(), None),
            (Check::Rollout, early(22), early(25), None),
            (Check::Rollout, early(0), early(3), Some("3 requests fail instead of 0")),
            (Check::Rollout, outage(4), outage(14), None),
            (Check::Rollout, outage(2), outage(60), Some("the outage lasts 60 s instead of 2 s")),
            (Check::Rollout, early(4), early(40), Some("40 requests fail instead of 4")),
            (Check::Rollout, early(4), gap(30), Some("30 requests fail instead of 4")),
            (Check::Rollout, early(4), stalled(), Some("the rollout is stuck")),
            (Check::Quota, early(4), stalled(), Some("the rollout is stuck")),
            (Check::NoImage, early(0), gap(200), Some("200 requests fail instead of 0")),
            (Check::SlowStart, early(300), stalled(), None),
            (Check::Drain, early(4), blocked(), Some("the drain is blocked")),
            (Check::Drain, blocked(), early(40), None),
            (Check::Drain, gap(40), gap(90), None),
            (Check::Zone, early(0), losing(CauseKind::Fault, 300), None),
            (Check::Zone, early(0), Observation { pods: 1, ..gap(300) }, None),
            (Check::Zone, early(0), Observation { pods: 3, ..gap(300) }, Some("300 requests fail instead of 0")),
        ] {
            let expected = Vec::from_iter(expected.map(|text| format!("{check}: {text}")));
            assert_eq!(regressions(&behavior([(check, old)]), &behavior([(check, new)])), expected, "{check}");
        }
    }

    #[test]
    fn tolerated_growth_is_a_cost() {
        let drain = |seconds, lost| {
            behavior([(
                Check::Drain,
                Observation { outage: Duration::from_secs(seconds), ..losing(CauseKind::Gap, lost) },
            )])
        };
        for (after, expected) in [
            (drain(11, 110), Some("drain has an outage of 11 s instead of 3 s")),
            (drain(3, 60), Some("drain loses 60 requests instead of 30")),
            (drain(4, 31), None),
        ] {
            assert_eq!(cost(Check::Drain, &drain(3, 30), &after).as_deref(), expected);
        }
    }

    #[test]
    fn hook_is_not_judged_by_a_drain_that_leaves_no_ready_pod() {
        let early = |lost| losing(CauseKind::EarlyEnd, lost);
        let before = behavior([(Check::Rollout, early(9)), (Check::Drain, early(9))]);
        let after =
            behavior([(Check::Rollout, early(0)), (Check::Drain, Observation { had_no_ready_pod: true, ..early(4) })]);
        let compared = symptoms(Symptom::Lost(CauseKind::EarlyEnd), &[Check::Rollout, Check::Drain], &before, &after);
        assert_eq!(compared, [Comparison { check: Check::Rollout, before: 9, after: Some(0) }]);
    }

    #[test]
    fn cure_for_new_connections_says_what_kept_connections_still_lose() {
        let before = behavior([(Check::Rollout, losing(CauseKind::EarlyEnd, 6))]);
        let after = behavior([(Check::Rollout, client_losing(ClientKind::Kept, CauseKind::CutShort, 4))]);
        let compared = symptoms(Symptom::Misrouted, &[Check::Rollout], &before, &after);
        assert_eq!(compared, [Comparison { check: Check::Rollout, before: 6, after: Some(0) }]);
        assert_eq!(remaining(Symptom::Misrouted, &compared, &before, &after), ["kept connections still lose 4"]);
    }

    #[test]
    fn symptom_is_the_worst_of_all_seeds() {
        let early = |lost| losing(CauseKind::EarlyEnd, lost);
        let before = behavior([(Check::Drain, early(9)), (Check::NodeDies, early(3))]);
        let after = behavior([(Check::Drain, early(0)), (Check::Drain, early(2))]);
        let compared = symptoms(Symptom::Lost(CauseKind::EarlyEnd), &[Check::Drain, Check::NodeDies], &before, &after);
        assert_eq!(compared, [Comparison { check: Check::Drain, before: 9, after: Some(2) }]);
    }
}
