//! The rule `container-starts-late`.

use serde_json::{Value, json};
use squall_collections::CollectMap;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::container_edits;
use crate::rules::detector::Detector;
use crate::rules::probes::{READINESS_PERIOD_SECONDS, START_CHECKS, STARTUP_SECONDS};
use squall_manifest_model::{ContainerRole, Member, MeshKind};

pub const RULE: Rule = Rule(&Declaration {
    id: "container-starts-late",
    problem: "A pod receives requests before one of its containers listens.",
    remedy: "Give the late container a probe, or make it a native sidecar with a startup probe.",
    page: include_str!("page.md"),
    checks: &[
        Check::Rollout,
        Check::NeverReady,
        Check::SlowStart,
        Check::Undo,
        Check::Scale,
        Check::Drain,
        Check::Failover,
    ],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::Refutable],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(starts_late)];

const LATE: Symptom = Symptom::LostByAny(CauseKind::ContainerLate);
/// The fields that select a probe's handler.
const HANDLERS: [&str; 4] = ["exec", "grpc", "httpGet", "tcpSocket"];

/// Reports the containers that no probe waits for. The pod gets requests before these containers listen.
///
/// If the container that accepts the pod's connections starts late, no request reaches the app. The failed requests
/// then show up as `EarlyStart`, so this rule looks for that cause too.
fn starts_late(case: &Case<'_>) -> Option<Finding> {
    let chain = &case.workload.chain;
    // Skip the container that accepts the pod's connections, because the rule `readiness` reports it.
    let behind = chain.path.iter().skip(chain.simulated_mesh().is_none().into());
    let late: Vec<&Member> = behind.filter(|member| is_late(case, member)).collect();
    let Some(first) = late.first() else { return mesh_advice(case) };
    let evidence = container_edits::evidence(case, &[LATE, Symptom::Lost(CauseKind::EarlyStart)], &START_CHECKS)?;
    let names: Vec<&str> = late.iter().map(|member| member.name.as_str()).collect();
    let message = match names.as_slice() {
        [only] => format!("new pods receive requests before container {only} listens"),
        several => format!("new pods receive requests before the containers {} listen", several.join(" and ")),
    };
    let finding = case.finding(RULE, &probe_pointer(first), message, evidence.checks);
    let finding = finding.caused_by(names.join(","));
    let of_path = late.iter().filter_map(|member| container_edits::path_basis(case, member));
    let assumed: Vec<String> = of_path.chain(late.iter().filter_map(|member| start_basis(case, member))).collect();
    let finding = if assumed.is_empty() { finding } else { finding.with_basis(container_edits::assumes(&assumed)) };
    let resting_on_guesses = |member: &&Member| {
        let finding = container_edits::resting_on_path(case, member, finding.clone());
        let condition = format!("container {} starts more slowly than the rest of its pod", member.name);
        match case.workload.profile.container(&member.name) {
            Some(profile) => finding.resting_on(&profile.starts_in, condition),
            None => finding,
        }
    };
    // One container that is certainly late is enough for an error.
    let finding = late.iter().map(resting_on_guesses).min_by_key(|finding| finding.guesses.len())?;
    let changes = late.iter().map(|member| Some(case.set(&probe_pointer(member), probe(case, member)?)));
    Some(match changes.collect::<Option<Vec<_>>>() {
        Some(changes) => {
            let is_guessed = late.iter().any(|member| !member.is_main && liveness_handler(case, member).is_none());
            let trade_off = "the container must listen on the pod's address, not only on localhost";
            finding.with_fix(changes, evidence.symptom, is_guessed.then_some(trade_off))
        }
        None => {
            let text = "The container may listen only on localhost, where the kubelet cannot probe it. Give it an \
                        `exec` readiness probe or a health port on the pod's address, or let the probe of the \
                        container in front depend on it.";
            finding.with_decision(text, Vec::new())
        }
    })
}

fn is_late(case: &Case<'_>, member: &Member) -> bool {
    let is_app = member.role == ContainerRole::App;
    let is_gated = member.is_probed(case.workload) || (is_app && case.workload.chain.is_probed_through_proxy);
    let is_assumed_late = is_app && has_assumed_start(case, member);
    !is_gated && (is_assumed_late || container_edits::is_blamed(case, member, CauseKind::ContainerLate))
}

fn start_basis(case: &Case<'_>, member: &Member) -> Option<String> {
    let otherwise = container_edits::otherwise(case, member, "startsIn: 0s");
    let clause = format!("container {} starts more slowly than the rest of its pod{otherwise}", member.name);
    has_assumed_start(case, member).then_some(clause)
}

fn has_assumed_start(case: &Case<'_>, member: &Member) -> bool {
    member.starts_in.or_else(|| case.workload.measured(&member.name)?.starts_in).is_none()
}

/// Returns the JSON pointer of the probe to add. A native sidecar gets a startup probe, which also delays the app.
fn probe_pointer(member: &Member) -> String {
    container_edits::pointer(member, if member.is_sidecar() { "/startupProbe" } else { "/readinessProbe" })
}

/// Returns a probe that is likely to succeed once the container listens.
fn probe(case: &Case<'_>, member: &Member) -> Option<Value> {
    let on_port = || member.reachable_port.map(|port| json!({"tcpSocket": {"port": port}}));
    let mut probe = liveness_handler(case, member).or_else(on_port)?;
    probe["periodSeconds"] = READINESS_PERIOD_SECONDS.into();
    if member.is_sidecar() {
        probe["failureThreshold"] = STARTUP_SECONDS.into();
    }
    Some(probe)
}

fn liveness_handler(case: &Case<'_>, member: &Member) -> Option<Value> {
    let liveness = case.declared_field(&container_edits::pointer(member, "/livenessProbe"))?.as_object()?;
    let kept = liveness.iter().filter(|(name, _)| HANDLERS.contains(&name.as_str()) || *name == "timeoutSeconds");
    Some(kept.map(|(name, value)| (name.clone(), value.clone())).collect_map())
}

/// Reports an injected proxy that the app does not wait for.
///
/// No requests arrive until the proxy passes its own probe, so only the app's outgoing calls fail. A simulated app
/// makes no such calls, so the test cannot show the failure, and the finding is only advice.
fn mesh_advice(case: &Case<'_>) -> Option<Finding> {
    let mesh = case.workload.chain.mesh.as_ref().filter(|_| !case.workload.dependencies.is_empty())?;
    // By default, Linkerd delays the app until its proxy is ready. Other meshes do so only with a native sidecar.
    let (holds_by_default, setting) = match mesh.kind {
        MeshKind::Istio => {
            (!mesh.is_certain, "`holdApplicationUntilProxyStarts: true` in the annotation proxy.istio.io/config")
        }
        MeshKind::Linkerd => (true, "the annotation `config.linkerd.io/proxy-await: enabled`"),
        MeshKind::Consul => {
            (!mesh.is_certain, "the annotation `consul.hashicorp.com/enable-consul-dataplane-as-sidecar: \"true\"`")
        }
        MeshKind::Kuma => (!mesh.is_certain, "the annotation `kuma.io/wait-for-dataplane-ready: \"true\"`"),
    };
    let name = mesh.kind.container_name();
    let message = format!("the app starts before container {name} can pass its calls on");
    let text = format!("If the app calls another service while it starts, and does not retry, set {setting}.");
    let finding = case.finding(RULE, "/spec/template/metadata/annotations", message, Vec::new());
    let finding = finding.caused_by(name).advice_if(true).with_decision(text, Vec::new());
    (!mesh.holds_app.unwrap_or(holds_by_default)).then_some(finding)
}
