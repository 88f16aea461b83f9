//! Builds the *basis* of a finding about shutdown. The basis is a line in the report that says which apps have the
//! problem: the user's program, a known image, any app, or only an app with certain behaviors.

use squall_manifest_model::{Evidence, Fact, Setting, Shutdown};

use super::case::Case;
use super::stop_times::whole_seconds;
use crate::check::Check;
use crate::finding::Symptom;
use crate::observation::Observation;

/// Returns the basis of a finding that depends on the app's shutdown behavior. `symptom` is the finding's measured
/// effect.
pub fn shutdown(case: &Case<'_>, symptom: Symptom) -> String {
    if case.runs_real_program() {
        return case.workload.real_basis().to_owned();
    }
    let alternatives = &case.behavior.by_shutdown;
    let shows = |observation: &Observation| symptom.measure(observation) > 0;
    let is_universal = alternatives.len() == Shutdown::ALTERNATIVES.len() && alternatives.values().all(shows);
    if let Some(known) = case.workload.shutdown().filter(|_| is_universal || !case.workload.has_unknown_shutdown()) {
        return known.basis;
    }
    let in_rollout = case.behavior.observations.get(&Check::Rollout).is_some_and(shows);
    if is_universal && in_rollout {
        return "for any app, whatever it does on SIGTERM".to_owned();
    }
    let mut affected = affected(case, shows);
    affected.push(Shutdown::ASSUMED);
    affected.sort_unstable();
    let spared = [Shutdown::Drain, Shutdown::Delay, Shutdown::Ignore, Shutdown::Immediate];
    let spared = spared.into_iter().find(|shutdown| !affected.contains(shutdown)).unwrap_or(Shutdown::Drain);
    let delay = match spared {
        Shutdown::Delay => format!(", shutdownDelay: {}s", delay_seconds(case)),
        _ => String::new(),
    };
    format!(
        "if your app {} on SIGTERM; if it {}, set `apps: {{{}: {{onSigterm: {spared}{delay}}}}}` in squall.yaml",
        describe_all(case, &affected),
        describe(case, spared),
        case.workload.object.name,
    )
}

/// If an app's shutdown behavior is unknown, the test repeats the rollout with each possible behavior. Returns the
/// behaviors whose rollout satisfies `shows`.
pub fn affected(case: &Case<'_>, shows: impl Fn(&Observation) -> bool) -> Vec<Shutdown> {
    let alternatives = case.behavior.by_shutdown.iter();
    alternatives.filter(|(_, observation)| shows(observation)).map(|(shutdown, _)| *shutdown).collect()
}

/// Completes the sentence "if the app ... on SIGTERM" for several behaviors.
pub fn describe_all(case: &Case<'_>, behaviors: &[Shutdown]) -> String {
    let descriptions: Vec<String> = behaviors.iter().map(|shutdown| describe(case, *shutdown)).collect();
    match descriptions.as_slice() {
        [others @ .., last] if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => descriptions.concat(),
    }
}

fn describe(case: &Case<'_>, shutdown: Shutdown) -> String {
    match shutdown {
        Shutdown::Immediate => "exits at once".to_owned(),
        Shutdown::Finish | Shutdown::Linger => "stops accepting connections".to_owned(),
        Shutdown::Delay => format!("serves for {} more seconds", delay_seconds(case)),
        Shutdown::Drain => "serves until no requests arrive".to_owned(),
        Shutdown::Ignore => "does nothing".to_owned(),
    }
}

/// Returns the delay with which [`Shutdown::Delay`] is simulated for an unknown app.
fn delay_seconds(case: &Case<'_>) -> u64 {
    whole_seconds(case.workload.needed_hook())
}

/// Returns the basis of a finding that follows from `fact`; `None` if the manifests declare the fact.
pub fn of_fact(fact: &Fact<bool>) -> Option<String> {
    let reason = &fact.reason;
    match (fact.evidence, fact.setting.as_ref().and_then(Setting::opposite)) {
        (Evidence::Declared, _) => None,
        (Evidence::Guessed, Some(other)) => Some(format!("a guess: {reason}; otherwise set `{other}` in squall.yaml")),
        _ => Some(reason.clone()),
    }
}
