//! Runs the lifecycle of a fault: waits for its trigger, injects it, and heals it.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use squall_referee::evidence::{FaultRecord, Harm, Receipt};
use squall_server::Timing;
use tokio::sync::{oneshot, watch};

use super::arm_state::{ArmState, UserActivity};
use super::record::NoteKind;
use super::writes;
use crate::faults::{Active, NotRunning};
use crate::scenario::{Condition, FaultStep, Healing, Trigger};
use crate::tap::Tap;

/// How long a write waits for its fault. Finding the victim may need further writes, as when no pod exists.
const MAX_SUSPENSION: Duration = Duration::from_secs(1);

/// An instruction to the fault tasks of an arm (one of a scenario's concurrent step lists).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Directive {
    /// Run normally.
    Continue,
    /// The arm's steps have finished. A pending fault is skipped, and a fault without a fixed duration is healed.
    StepsFinished,
    /// Heal immediately.
    Heal,
}

/// A fault that has been injected and not yet healed.
struct Injection {
    active: Active,
    /// When the injection started.
    from: Duration,
}

/// Runs a fault to its end. Drops `prepared` when the next step of the arm may start.
pub async fn run(
    state: Arc<ArmState>,
    step: FaultStep,
    mut directives: watch::Receiver<Directive>,
    prepared: oneshot::Sender<Infallible>,
) {
    let tap = match &step.trigger {
        Trigger::At(position) => {
            let context = state.fault_context();
            writes::stop_at(&*context.cluster.lock().await, context.written_namespace(), position).await.map(Some)
        }
        Trigger::Now | Trigger::After(_) | Trigger::When(..) => Ok(None),
    };
    let tap = match tap {
        Ok(tap) => tap,
        Err(error) => {
            return record(
                &state,
                &step,
                ActivePeriod::never(state.runner.now()),
                Receipt::failed(format!("{error:#}")),
            );
        }
    };
    let prepared = (step.trigger == Trigger::Now).then_some(prepared);
    if !completes_before(&mut directives, Directive::StepsFinished, triggered(&state, &step.trigger, tap.as_ref()))
        .await
    {
        return record_untriggered(&state, &step);
    }
    if tap.as_ref().is_some_and(Tap::has_hit_component) && !step.fault.is_on_client() {
        // Otherwise chance would decide which of a program's last writes come before the fault. Each is a step itself.
        drop(tokio::time::timeout(MAX_SUSPENSION, state.commands.wait_for_confined()).await);
    }
    let injection = {
        let mut injecting = pin!(inject(&state, &step));
        let in_time = tokio::time::timeout(MAX_SUSPENSION, &mut injecting).await;
        if tap.is_some() && step.fault.signals_client() {
            // Otherwise chance would decide whether a program handles its signal or the response first.
            drop(tokio::time::timeout(MAX_SUSPENSION, state.commands.wait_for_confined()).await);
        }
        drop(tap);
        match in_time {
            Ok(injection) => injection,
            Err(_) => injecting.await,
        }
    };
    drop(prepared);
    if let Some(injection) = injection {
        run_until_healed(state, step, injection, directives).await;
    }
}

async fn triggered(state: &ArmState, trigger: &Trigger, tap: Option<&Tap>) {
    match (trigger, tap) {
        (Trigger::After(time), _) => tokio::time::sleep(*time).await,
        (Trigger::When(condition, time), _) => {
            wait_until(state, condition).await;
            tokio::time::sleep(*time).await;
        }
        (Trigger::At(_), Some(tap)) => tap.suspended().await,
        (Trigger::Now | Trigger::At(_), _) => {}
    }
}

/// Injects the fault. Returns `None` and records the error if that fails.
async fn inject(state: &Arc<ArmState>, step: &FaultStep) -> Option<Injection> {
    let name = format!("{}/{}", state.name, step.name);
    let active = step.fault.inject(&name, &state.fault_context()).await;
    state.runner.fault_changed.notify_one();
    match active {
        Ok(active) => {
            let kind = NoteKind::FaultInjected { name: step.name.clone() };
            state.note_event(kind, format!("injected: {} ({})", step.fault, step.name));
            Some(Injection { from: active.since().saturating_duration_since(state.runner.start), active })
        }
        Err(error) => {
            let failed = !error.is::<NotRunning>();
            let text = format!("could not be injected: {error:#}");
            let never = ActivePeriod::never(state.runner.now());
            record(state, step, never, Receipt { took_effect: false, failed, text });
            None
        }
    }
}

/// Keeps the fault active until it is due to be healed, and then heals it.
async fn run_until_healed(
    state: Arc<ArmState>,
    step: FaultStep,
    injection: Injection,
    mut directive: watch::Receiver<Directive>,
) {
    let Injection { mut active, from } = injection;
    let end = async {
        match &step.healing {
            // The wait also ends if the sender was dropped, which means that the run is over.
            Healing::AtEnd => drop(directive.wait_for(|directive| *directive >= Directive::StepsFinished).await),
            Healing::After(time) => {
                completes_before(&mut directive, Directive::Heal, tokio::time::sleep(*time)).await;
            }
            Healing::AfterClusterTime(time) => {
                let time = Timing::of(state.runner.timing).real_time(*time);
                completes_before(&mut directive, Directive::Heal, tokio::time::sleep(time)).await;
            }
            Healing::When(condition) => {
                completes_before(&mut directive, Directive::StepsFinished, wait_until(&state, condition)).await;
            }
        }
    };
    active.poll_during(&state.fault_context(), end).await;
    let victims = active.victims();
    let harm = active.harm();
    let receipt = active.heal(&state.fault_context()).await;
    let receipt = receipt.unwrap_or_else(|error| Receipt::failed(format!("could not be healed: {error:#}")));
    let to = state.runner.now();
    state.runner.fault_changed.notify_one();
    let kind = NoteKind::FaultHealed { name: step.name.clone() };
    state.note_event(kind, format!("healed: {} ({}): {}", step.fault, step.name, receipt.text));
    record(&state, &step, ActivePeriod { victims, harm, from, to }, receipt);
}

/// Records a fault that was never triggered.
fn record_untriggered(state: &ArmState, step: &FaultStep) {
    let now = state.runner.now();
    let text = match &step.trigger {
        Trigger::When(condition, _) => format!("the trigger condition never held: {condition}"),
        Trigger::At(position) => format!("the write {position} was never made"),
        Trigger::Now | Trigger::After(_) => "the arm finished before the fault was due".to_owned(),
    };
    record(state, step, ActivePeriod::never(now), Receipt { took_effect: false, failed: false, text });
}

/// The victims of a fault and the period in which it was active.
struct ActivePeriod {
    victims: Vec<String>,
    harm: Harm,
    from: Duration,
    to: Duration,
}

impl ActivePeriod {
    fn never(now: Duration) -> Self {
        Self { victims: Vec::new(), harm: Harm::default(), from: now, to: now }
    }
}

fn record(state: &ArmState, step: &FaultStep, period: ActivePeriod, receipt: Receipt) {
    let ActivePeriod { victims, harm, from, to } = period;
    let arm = state.name.clone();
    let name = step.name.clone();
    let text = step.fault.to_string();
    state.note_healed(&step.name);
    state.runner.record_fault(FaultRecord { arm, name, text, victims, from, to, receipt, harm });
}

/// Returns when the condition holds. Never returns if the condition can no longer hold.
async fn wait_until(state: &ArmState, condition: &Condition) {
    if state.wait_until(condition, Duration::MAX, UserActivity::Ongoing).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Returns `true` if `other` completes before `directive` is received.
async fn completes_before(
    directives: &mut watch::Receiver<Directive>,
    directive: Directive,
    other: impl Future<Output = ()>,
) -> bool {
    tokio::select! {
        // Check `other` first. If both are ready, a trigger that has already fired still counts.
        biased;
        () = other => true,
        _ = directives.wait_for(|current| *current >= directive) => false,
    }
}
