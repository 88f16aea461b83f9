//! Faults that a process injects into itself on request. Cluster processes (members) do this for disk, clock and watch
//! faults. Network faults go to the link proxy, or else to all members.
//!
//! When a fault is healed, the process returns a *receipt*, which counts the operations that the fault affected.

use std::time::Duration;

use anyhow::ensure;
use squall_cluster::{MemberName, ProcessState, Role};
use squall_platform::time::Instant;
use squall_referee::evidence::{Harm, Receipt};
use squall_server::faults::{Fault, FaultClient, FaultClientError, Payload, What};

use super::harm::watch_harm;
use super::holds::Held;
use super::{FaultContext, NotRunning, Victim};

/// How long to retry healing a fault in a process that does not respond.
const HEAL_TIMEOUT: Duration = Duration::from_secs(20);
/// How long to retry injecting a fault into a process that does not respond, because it may still be starting.
const INJECT_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// A fault that members inject into themselves.
pub struct InProcessFault<'a> {
    /// The members to inject the fault into.
    pub victim: &'a Victim,
    /// The fault's type and parameters.
    pub what: Payload,
    /// The unit of the count in the receipt, such as `fsyncs held up`.
    pub unit: &'static str,
    /// Whether a member is expected to survive the fault.
    pub survival: Survival,
}

impl InProcessFault<'_> {
    /// Returns the members that the fault is sent to. The kubelet stands for a runtime that is stopped alone.
    pub async fn members(&self, context: &FaultContext<'_>) -> anyhow::Result<Vec<MemberName>> {
        let members = context.members(self.victim).await?;
        let Some(runtime) = self.stopped_runtime() else { return Ok(members) };
        let kubelet = MemberName { role: Role::Kubelet, ..runtime };
        ensure!(
            context.cluster.lock().await.state(kubelet).0 == ProcessState::Running,
            NotRunning(format!("{kubelet}, without which {runtime} cannot be stopped apart from its containers,"))
        );
        Ok(vec![kubelet])
    }

    /// Returns the runtime for whose signal this fault stands, if it does.
    #[must_use]
    pub fn stopped_runtime(&self) -> Option<MemberName> {
        self.victim.lone_runtime().filter(|_| matches!(self.what, Payload::Pods(_)))
    }
}

/// Whether a member must survive a fault or may exit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Survival {
    /// The member must survive. An exit is a failure.
    MustSurvive,
    /// The fault may make the member exit. Healing restarts the member.
    MayExit,
}

/// The injections that make up one fault.
pub struct Injections {
    /// When the victims were known, and the first injection began.
    pub since: Instant,
    /// One injection per member or link.
    pub all: Vec<Injection>,
    /// The unit of the receipt counts, or `None` to use the text that the process reports.
    pub unit: Option<&'static str>,
    /// Whether healing may have to restart members.
    pub may_exit: bool,
    /// Whether the fault stands for a signal to a runtime.
    pub stops_runtime: bool,
    /// How the fault affects requests to Services.
    pub harm: Harm,
    /// Whether the fault is on links that clients depend on.
    pub affects_clients: bool,
    /// The ends of each link. An empty end is any peer.
    pub links: Vec<[String; 2]>,
}

impl Injections {
    /// Returns the names of the affected members or links.
    pub fn victims(&self) -> Vec<String> {
        self.all.iter().map(|injection| injection.target.clone()).collect()
    }
}

/// Where a fault is active.
pub enum Holder {
    /// In the process behind this client.
    Process(FaultClient),
    /// In every member. This is a link fault of a cluster without a link proxy.
    AllMembers,
}

/// A fault that a process has injected on request.
pub struct Injection {
    /// Where the fault is active.
    pub holder: Holder,
    /// The fault's name in that process.
    pub name: String,
    /// The name of the member or link.
    pub target: String,
    /// The member, or `None` for a link.
    pub member: Option<MemberName>,
}

/// Injects the fault into each member. If one injection fails, the earlier injections are healed.
pub async fn inject(fault: &InProcessFault<'_>, name: &str, context: &FaultContext<'_>) -> anyhow::Result<Injections> {
    let InProcessFault { victim, what, unit, survival } = fault;
    let members = fault.members(context).await?;
    let harm = match what {
        Payload::Process(What::Watch(watch)) => watch_harm(watch, &members),
        Payload::Process(_) | Payload::Pods(_) => Harm::ControlPlane,
    };
    let may_exit = *survival == Survival::MayExit;
    let mut injections = Injections {
        since: Instant::now(),
        all: Vec::new(),
        unit: Some(unit),
        may_exit,
        stops_runtime: fault.stopped_runtime().is_some(),
        harm,
        affects_clients: false,
        links: Vec::new(),
    };
    let members = members.into_iter().filter(|member| member.role != Role::Runtime);
    for member in members.flat_map(|member| carriers(member, what)) {
        let fault_client = context.cluster.lock().await.fault_client(member)?;
        match inject_with_retry(member, &fault_client, name, what, context).await {
            Ok(()) => {
                if may_exit {
                    context.holds.add(Held::Member(member, None));
                }
                let victim = fault.stopped_runtime().unwrap_or(member).to_string();
                injections.all.push(Injection {
                    holder: Holder::Process(fault_client),
                    name: name.to_owned(),
                    target: victim,
                    member: Some(member),
                });
            }
            // Another fault stopped this member. Continue with the others.
            Err(error) if error.is::<NotRunning>() => {}
            Err(error) => {
                heal(injections, context, |_| true).await?;
                return Err(error.context(member.to_string()));
            }
        }
    }
    ensure!(!injections.all.is_empty(), NotRunning(victim.to_string()));
    Ok(injections)
}

/// Returns the members that carry out a fault for `member`. The kubelet stands for its node, whose runtime watches what
/// the routes of Services depend on.
fn carriers(member: MemberName, what: &Payload) -> Vec<MemberName> {
    let runtime = MemberName { role: Role::Runtime, ..member };
    match (member.role, what) {
        (Role::Kubelet, Payload::Process(What::Watch(watch))) => match watch.kind.as_str() {
            "EndpointSlice" => vec![runtime],
            "" | "Service" => vec![member, runtime],
            _ => vec![member],
        },
        _ => vec![member],
    }
}

/// Injects the fault into one member, and retries while the member is starting.
async fn inject_with_retry(
    member: MemberName,
    fault_client: &FaultClient,
    name: &str,
    payload: &Payload,
    context: &FaultContext<'_>,
) -> anyhow::Result<()> {
    let start = Instant::now();
    loop {
        let result = match payload.clone() {
            Payload::Process(what) => fault_client.inject(Fault { name: name.to_owned(), what: Some(what) }).await,
            Payload::Pods(fault) => fault_client.inject_pod_fault(name, fault).await,
        };
        match result {
            Ok(()) => return Ok(()),
            Err(error @ (FaultClientError::Rejected(_) | FaultClientError::NoSuchFault(_))) => return Err(error.into()),
            Err(error @ FaultClientError::NoResponse(_)) => {
                let state = context.cluster.lock().await.state(member).0;
                ensure!(state != ProcessState::Stopped, NotRunning(member.to_string()));
                if start.elapsed() >= INJECT_TIMEOUT {
                    return Err(error.into());
                }
            }
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Heals all injections. `took_effect` receives one flag per injection, which says whether that injection had an
/// effect. It returns whether the fault as a whole took effect.
pub async fn heal(
    injections: Injections,
    context: &FaultContext<'_>,
    took_effect: impl Fn(&[bool]) -> bool,
) -> anyhow::Result<Receipt> {
    let mut texts = Vec::new();
    let mut effects = Vec::new();
    let mut failed = false;
    for injection in &injections.all {
        if injections.may_exit
            && let Some(text) = restart_if_exited(injection, context).await?
        {
            effects.push(true);
            texts.push(text);
            continue;
        }
        let (had_effect, text) = match heal_one(injection, context).await {
            Ok(Some(receipt)) => (receipt.count > 0, describe_receipt(&receipt, injections.unit)),
            Ok(None) => (false, "the process restarted and lost its receipt".to_owned()),
            Err(error) => {
                failed = true;
                (false, format!("no receipt: {error:#}"))
            }
        };
        // As with any other member, it is enough that a runtime was stopped.
        effects.push(had_effect || injections.stops_runtime);
        texts.push(format!("{}: {text}", injection.target));
    }
    Ok(Receipt { took_effect: took_effect(&effects), failed, text: texts.join("; ") })
}

/// Describes the receipt of a process.
pub fn describe_receipt(receipt: &squall_server::faults::Receipt, unit: Option<&str>) -> String {
    unit.map_or_else(|| receipt.text.clone(), |unit| format!("{} {unit}", receipt.count))
}

/// Heals one injection. Returns `None` if the fault was no longer active.
async fn heal_one(
    injection: &Injection,
    context: &FaultContext<'_>,
) -> anyhow::Result<Option<squall_server::faults::Receipt>> {
    match &injection.holder {
        Holder::Process(client) => heal_in(client, &injection.name).await,
        Holder::AllMembers => context.cluster.lock().await.heal_link_fault(&injection.name).await,
    }
}

/// Heals a fault in one process. Retries while it does not respond, because a frozen process responds once it resumes.
pub async fn heal_in(client: &FaultClient, name: &str) -> anyhow::Result<Option<squall_server::faults::Receipt>> {
    let start = Instant::now();
    loop {
        match client.heal(name).await {
            Err(FaultClientError::NoResponse(_)) if start.elapsed() < HEAL_TIMEOUT => {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            Err(FaultClientError::NoSuchFault(_)) => return Ok(None),
            result => return Ok(Some(result?)),
        }
    }
}

/// Restarts the member if the fault made it exit and no other fault holds it. Returns the receipt text.
async fn restart_if_exited(injection: &Injection, context: &FaultContext<'_>) -> anyhow::Result<Option<String>> {
    let Some(member) = injection.member else { return Ok(None) };
    let mut cluster = context.cluster.lock().await;
    let held = Held::Member(member, None);
    context.holds.release(&held);
    if cluster.state(member).0 != ProcessState::Stopped {
        return Ok(None);
    }
    if context.holds.contains(&held) {
        return Ok(Some(format!("{member}: exited, and another fault keeps it stopped")));
    }
    cluster.start(member)?;
    Ok(Some(format!("{member}: exited and was restarted")))
}
