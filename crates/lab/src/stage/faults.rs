//! Runs the lifecycle of a fault: waits for its trigger, injects it, and heals it.

use std::sync::Arc;
use std::time::Duration;

use squall_referee::evidence::{FaultRecord, Harm, Receipt};
use tokio::sync::watch;

use super::shared::{Shared, Users};
use crate::faults::{Active, NotThere};
use crate::scenario::{Condition, FaultStep, Healing, Moment};

/// An instruction from an arm to its faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Order {
    /// Run normally.
    Live,
    /// The arm's steps have finished. A pending fault is skipped, and a fault without a fixed duration is healed.
    Over,
    /// Heal immediately.
    Heal,
}

/// Waits for the fault's trigger. Returns `false` if the arm's steps finished first.
pub async fn moment(shared: &Arc<Shared>, step: &FaultStep, order: &mut watch::Receiver<Order>) -> bool {
    match &step.moment {
        Moment::Now => true,
        Moment::After(time) => sooner(order, Order::Over, tokio::time::sleep(*time)).await,
        Moment::When(condition, time) => {
            let come = async {
                until(shared, condition).await;
                tokio::time::sleep(*time).await;
            };
            sooner(order, Order::Over, come).await
        }
    }
}

/// Injects the fault. Returns `None` and records the error if that fails.
pub async fn begin(shared: &Arc<Shared>, step: &FaultStep) -> Option<(Active, Duration)> {
    let name = format!("{}/{}", shared.name, step.name);
    // The fault can take effect before `inject` returns.
    let from = shared.stage.now();
    let active = step.fault.inject(&name, &shared.scene()).await;
    match active {
        Ok(active) => {
            shared.note(format!("injected: {} ({})", step.fault, step.name));
            Some((active, from))
        }
        Err(error) => {
            let failed = !error.is::<NotThere>();
            let text = format!("could not be injected: {error:#}");
            let never = InForce::never(from);
            keep(shared, step, never, Receipt { bit: false, failed, text });
            None
        }
    }
}

/// Keeps the fault active until it is due to be healed, and then heals it.
pub async fn live(
    shared: Arc<Shared>,
    step: FaultStep,
    (mut active, from): (Active, Duration),
    mut order: watch::Receiver<Order>,
) {
    let end = async {
        match &step.healing {
            // If the sender was dropped, the run is over too.
            Healing::InTheEnd => drop(order.wait_for(|order| *order >= Order::Over).await),
            Healing::After(time) => drop(sooner(&mut order, Order::Heal, tokio::time::sleep(*time)).await),
            Healing::When(condition) => drop(sooner(&mut order, Order::Over, until(&shared, condition)).await),
        }
    };
    active.during(&shared.scene(), end).await;
    let (victims, harm) = (active.victims(), active.harm());
    let receipt = active.heal(&shared.scene()).await;
    let receipt = receipt.unwrap_or_else(|error| Receipt::failed(format!("could not be healed: {error:#}")));
    let to = shared.stage.now();
    shared.note(format!("healed: {} ({}): {}", step.fault, step.name, receipt.text));
    keep(&shared, &step, InForce { victims, harm, from, to }, receipt);
}

/// Records a fault that was never triggered.
pub fn never_came(shared: &Shared, step: &FaultStep) {
    let now = shared.stage.now();
    let text = match &step.moment {
        Moment::When(condition, _) => format!("the trigger condition never held: {condition}"),
        Moment::Now | Moment::After(_) => "the arm finished before the fault was due".to_owned(),
    };
    keep(shared, step, InForce::never(now), Receipt { bit: false, failed: false, text });
}

/// The victims of a fault and the period in which it was active.
struct InForce {
    victims: Vec<String>,
    harm: Harm,
    from: Duration,
    to: Duration,
}

impl InForce {
    fn never(now: Duration) -> Self {
        Self { victims: Vec::new(), harm: Harm::default(), from: now, to: now }
    }
}

fn keep(shared: &Shared, step: &FaultStep, in_force: InForce, receipt: Receipt) {
    let InForce { victims, harm, from, to } = in_force;
    let (arm, name, text) = (shared.name.clone(), step.name.clone(), step.fault.to_string());
    shared.note_healed(&step.name);
    shared.stage.keep(FaultRecord { arm, name, text, victims, from, to, receipt, harm });
}

/// Returns when the condition holds. Never returns if the condition can no longer hold.
async fn until(shared: &Shared, condition: &Condition) {
    if shared.until(condition, Duration::MAX, Users::Act).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Returns `true` if `other` completes before `directive` is received.
async fn sooner(orders: &mut watch::Receiver<Order>, order: Order, other: impl Future<Output = ()>) -> bool {
    tokio::select! {
        // Check `other` first, so that a trigger that has fired counts even if it is noticed late.
        biased;
        () = other => true,
        _ = orders.wait_for(|given| *given >= order) => false,
    }
}
