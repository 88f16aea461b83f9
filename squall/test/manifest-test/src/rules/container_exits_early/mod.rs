//! The rule `container-exits-early`.

use std::time::Duration;

use serde_json::{Value, json};
use squall_api::manifest;
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Guess, Symptom};
use crate::rule::{Declaration, Proof, Property, Rule};
use crate::rules::case::{Case, POD};
use crate::rules::container_edits::{self, Deadline, Evidence, NATIVE_SIDECARS_SINCE};
use crate::rules::detector::Detector;
use crate::rules::pre_stop;
use crate::rules::probes::STARTUP_SECONDS;
use crate::rules::stop_times::{ENDPOINT_PROPAGATION_SECONDS, MARGINAL_HOOK};
use squall_manifest_files::change::{Change, escape};
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_model::{
    CONSUL_GRACE, CONSUL_LIFECYCLE, ContainerRole, ISTIO_CONFIG, KUMA_DRAIN, LINKERD_WAIT, Member, Mesh, MeshKind,
    Position, PreStop, Shutdown,
};

pub const RULE: Rule = Rule(&Declaration {
    id: "container-exits-early",
    problem: "A container exits while the rest of its pod still serves requests.",
    remedy: "Make the container a native sidecar, or give it the same `preStop` delay as the other containers.",
    page: include_str!("page.md"),
    checks: &[Check::Rollout, Check::Errors, Check::Undo, Check::Scale, Check::Drain, Check::Failover, Check::NodeDies],
    proof: Proof::PatternAndRun,
    properties: &[Property::NeedsUsers, Property::Refutable],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(exits_early)];

const ENDED: Symptom = Symptom::LostByAny(CauseKind::ContainerEnded);
const CUT: Symptom = Symptom::LostByAny(CauseKind::CutShort);
/// How long an injected proxy should outlive the app. The app's last requests and calls need this time.
const MESH_MARGIN: Duration = Duration::from_secs(5);
/// With its default settings, Istio's proxy may exit during a response that takes this long.
const SLOW_RESPONSE: Duration = Duration::from_secs(2);
const ANNOTATIONS: &str = "/spec/template/metadata/annotations";

/// The changes for the containers that exit too soon.
#[derive(Default)]
struct Repair {
    changes: Vec<Change>,
    /// Instructions for the user, for each container that Squall cannot fix safely.
    decisions: Vec<String>,
    /// The largest increase in the duration of a hook.
    added: Duration,
    /// The duration of the longest new hook.
    longest: Duration,
    has_sidecar: bool,
}

/// Reports the containers that exit while requests still need them.
///
/// If the container that accepts the pod's connections exits early, no request reaches the other containers. The failed
/// requests then show up as `Misrouted`, so this rule looks for that symptom too.
fn exits_early(case: &Case<'_>) -> Option<Finding> {
    let deadlines = container_edits::deadlines(case);
    let early: Vec<&Deadline<'_>> = deadlines.iter().filter(|deadline| is_early(case, deadline)).collect();
    let mesh = case.workload.chain.mesh.as_ref().filter(|_| case.overlaps_during_rollout());
    let short_mesh = mesh.and_then(|mesh| Some((mesh, mesh_time(case, mesh, &deadlines)?)));
    let cut = short_mesh.filter(|(mesh, _)| mesh.kind.cuts_requests() && mesh.is_simulated).map(|_| CUT);
    let symptoms: Vec<Symptom> = [ENDED, Symptom::Misrouted].into_iter().chain(cut).collect();
    let is_simulated = !early.is_empty() || short_mesh.is_some_and(|(mesh, _)| mesh.is_simulated);
    let Some(evidence) = container_edits::stop_evidence(case, &symptoms).filter(|_| is_simulated) else {
        return outlived(case).or_else(|| short_mesh.and_then(|(mesh, time)| mesh_advice(case, mesh, time)));
    };
    let mut repair = Repair::default();
    if let Some((mesh, time)) = short_mesh {
        repair.delay_mesh(case, mesh, time);
    }
    early.iter().for_each(|deadline| repair.delay(case, deadline));
    let mesh = short_mesh.map(|(mesh, _)| mesh);
    let is_mesh_early = mesh.is_some_and(|mesh| mesh.is_certain);
    let finding = finding(case, &early, mesh, &evidence).advice_if(early.is_empty() && !is_mesh_early);
    // The finding is an error if requests certainly need at least one of the containers.
    let on_path = early.iter().map(|deadline| resting_on_use(case, deadline.member, finding.clone()));
    let finding = on_path.filter(|_| !is_mesh_early).min_by_key(|finding| finding.guesses.len()).unwrap_or(finding);
    let is_front = |member: &Member| case.workload.chain.path.first().is_some_and(|front| front.name == member.name);
    let finding = match early.as_slice() {
        [only] if only.member.is_main && is_front(only.member) && !is_mesh_early => {
            as_pre_stop(case, only.member, finding)
        }
        _ => finding,
    };
    Some(repair.propose(case, finding, evidence.symptom))
}

/// Records the guesses that `finding` depends on, such as whether requests need the container `member`.
///
/// Some database proxies keep serving their open connections after SIGTERM. Requests then fail only if the app opens a
/// new connection, and an app with a connection pool might never need one.
fn resting_on_use(case: &Case<'_>, member: &Member, finding: Finding) -> Finding {
    let mut finding = container_edits::resting_on_path(case, member, finding);
    if member.is_database_proxy && member.behavior() == Some(Shutdown::Linger) {
        let condition = "the app opens a database connection while its pod stops, as it does without a pool".to_owned();
        finding.guesses.push(Guess { condition, setting: None });
    }
    finding
}

/// Reassigns `finding` to the rule `pre-stop`, for a main container that exits early behind a service mesh's proxy.
///
/// Without a mesh, `pre-stop` reports this mistake. Reusing its rule and cause lets baselines and `ignore` entries
/// match the finding with or without a mesh.
fn as_pre_stop(case: &Case<'_>, member: &Member, finding: Finding) -> Finding {
    let is_marginal =
        member.serves_for() >= MARGINAL_HOOK && case.workload.needed_hook().as_secs() <= ENDPOINT_PROPAGATION_SECONDS;
    let pointer = case.in_container("/lifecycle/preStop");
    Finding { basis: finding.basis, ..case.finding(pre_stop::RULE, &pointer, finding.message, finding.checks) }
        .caused_by(if member.hook == PreStop::None { "no-hook" } else { "short-hook" })
        .advice_if(is_marginal)
}

/// Whether this rule reports a container. Two cases belong to other rules. The rule `pre-stop` covers a main container
/// that accepts the pod's connections. The rule `hook-program` covers a hook that cannot run.
fn is_early(case: &Case<'_>, deadline: &Deadline<'_>) -> bool {
    let member = deadline.member;
    let is_reported_elsewhere = member.hook_fails() || (member.is_main && !case.workload.chain.explains_early_exit());
    // Serving until the last request arrives may not be enough, because open requests must still finish. They fail if a
    // back end, such as a database proxy, exits before the app, or if their container exits at once.
    let is_needed_longer = member.role == ContainerRole::Backend
        || (member.behavior() == Some(Shutdown::Immediate) && member.serves_for() <= deadline.last_request);
    !member.is_sidecar()
        && !is_reported_elsewhere
        && (deadline.is_missed()
            || (is_needed_longer && container_edits::is_blamed(case, member, CauseKind::ContainerEnded)))
}

/// Returns how long an injected proxy has to keep serving; `None` if it already serves long enough.
fn mesh_time(case: &Case<'_>, mesh: &Mesh, deadlines: &[Deadline<'_>]) -> Option<Duration> {
    let facts = &case.workload.facts;
    let slow_response = facts.answers_in.filter(|time| *time >= SLOW_RESPONSE);
    let longest_request = facts.traffic.longest_request.max(facts.traffic.stream).max(slow_response);
    let open = longest_request.filter(|_| mesh.kind.cuts_requests()).unwrap_or_default();
    let serving = deadlines.iter().filter(|deadline| deadline.member.role != ContainerRole::Backend);
    let longest = serving.map(|deadline| deadline.member.serves_for()).max().unwrap_or_default();
    let needed = longest.max(case.workload.needed_hook().saturating_add(open));
    (mesh.serves_for? < needed).then(|| needed.saturating_add(MESH_MARGIN))
}

fn finding(case: &Case<'_>, early: &[&Deadline<'_>], mesh: Option<&Mesh>, evidence: &Evidence) -> Finding {
    let members = early.iter().map(|deadline| deadline.member);
    let names: Vec<&str> =
        mesh.map(|mesh| mesh.kind.container_name()).into_iter().chain(members.clone().map(|one| &*one.name)).collect();
    let subjects: Vec<String> = names.iter().map(|name| format!("container {name}")).collect();
    let message = match subjects.as_slice() {
        [only] => format!("{only} exits while requests still need it"),
        several => format!("{} exit while requests still need them", several.join(" and ")),
    };
    let pointer = match early.first().filter(|_| mesh.is_none()) {
        Some(first) => container_edits::pointer(first.member, "/lifecycle/preStop"),
        None => ANNOTATIONS.to_owned(),
    };
    let of_mesh = mesh.filter(|mesh| !mesh.is_certain).map(|mesh| mesh.kind.assumption());
    let of_path = members.clone().filter_map(|member| container_edits::path_basis(case, member));
    let of_shutdown = members.filter_map(|member| shutdown_basis(case, member));
    let assumed: Vec<String> = of_mesh.into_iter().chain(of_path).chain(of_shutdown).collect();
    let finding = case.finding(RULE, &pointer, message, evidence.checks.clone());
    let finding = finding.caused_by(names.join(","));
    if assumed.is_empty() { finding } else { finding.with_basis(container_edits::assumes(&assumed)) }
}

fn shutdown_basis(case: &Case<'_>, member: &Member) -> Option<String> {
    let otherwise = container_edits::otherwise(case, member, "onSigterm: drain");
    let clause = format!("container {} stops accepting connections on SIGTERM{otherwise}", member.name);
    member.shutdown.is_none().then_some(clause)
}

/// Reports a container that serves long enough for new connections, but not for keep-alive connections. A proxy in the
/// same pod still has such connections open when the container exits.
fn outlived(case: &Case<'_>) -> Option<Finding> {
    let evidence = container_edits::stop_evidence(case, &[ENDED])?;
    let path = &case.workload.chain.path;
    let is_ended = |member: &&Member| container_edits::is_blamed(case, member, CauseKind::ContainerEnded);
    let member = path.iter().filter(|member| !member.hook_fails()).find(is_ended)?;
    let name = &member.name;
    let holds_connections = |front: &&Member| matches!(front.behavior(), Some(Shutdown::Linger | Shutdown::Ignore));
    let holder = path.iter().take_while(|front| front.name != *name).find(holds_connections);
    let text = match holder {
        Some(front) => format!(
            "Container {} keeps its connections open after its stop signal, and passes their requests on. Make it close \
             them before container {name} exits, for example with a limit on the duration of its shutdown.",
            front.name
        ),
        None => format!("Let container {name} serve a little longer than the containers in front of it."),
    };
    let message = format!("container {name} exits while requests still need it");
    let pointer = container_edits::pointer(member, "/lifecycle/preStop");
    let finding = case.finding(RULE, &pointer, message, evidence.checks);
    let is_certain = holder.and_then(|front| front.shutdown.as_ref()).is_some_and(|known| known.is_certain());
    Some(finding.caused_by(name).advice_if(!is_certain).with_decision(text, Vec::new()))
}

/// Reports an injected proxy that exits before the app. No request failed in the test, but the real app's outgoing
/// calls would fail.
fn mesh_advice(case: &Case<'_>, mesh: &Mesh, time: Duration) -> Option<Finding> {
    let serves_for = mesh.serves_for?;
    let app = case.workload.chain.app().filter(|app| app.serves_for() > serves_for)?;
    let name = mesh.kind.container_name();
    let message = format!(
        "container {name} stops {} s after the pod's deletion, while container {} runs for {} s",
        serves_for.as_secs(),
        app.name,
        app.serves_for().as_secs()
    );
    let text = "Without its proxy, the app can neither receive requests nor call other services. Let the proxy run as \
                long as the app, or inject it as a native sidecar.";
    let finding = case.finding(RULE, ANNOTATIONS, message, Vec::new()).caused_by(name);
    let finding =
        if mesh.is_certain { finding } else { finding.with_basis(container_edits::assumes(&[mesh.kind.assumption()])) };
    Some(finding.advice_if(true).with_decision(text, mesh_changes(case, mesh, time).unwrap_or_default()))
}

/// Returns changes to the pod's annotations. With these changes, an injected proxy keeps serving for `time`.
fn mesh_changes(case: &Case<'_>, mesh: &Mesh, time: Duration) -> Option<Vec<Change>> {
    let seconds = container_edits::seconds(time);
    let (key, value) = match mesh.kind {
        MeshKind::Linkerd => (LINKERD_WAIT, seconds.to_string()),
        MeshKind::Consul => (CONSUL_GRACE, seconds.to_string()),
        MeshKind::Kuma => (KUMA_DRAIN, format!("{seconds}s")),
        MeshKind::Istio => {
            let written = case.workload.template.metadata.annotations.get(ISTIO_CONFIG);
            let mut config = written.map_or(Some(json!({})), |text| manifest::parse(text).ok())?;
            config.as_object_mut()?.insert("terminationDrainDuration".to_owned(), format!("{seconds}s").into());
            (ISTIO_CONFIG, to_inline_yaml(&config))
        }
    };
    let annotate = |key: &str, value: &str| case.set(&format!("{ANNOTATIONS}/{}", escape(key)), value);
    let lifecycle = (mesh.kind == MeshKind::Consul).then(|| annotate(CONSUL_LIFECYCLE, "true"));
    Some([annotate(key, &value)].into_iter().chain(lifecycle).collect())
}

impl Repair {
    fn delay_mesh(&mut self, case: &Case<'_>, mesh: &Mesh, time: Duration) {
        self.longest = time;
        match mesh_changes(case, mesh, time) {
            Some(changes) => self.changes.extend(changes),
            None => self.decisions.push(format!(
                "Set `terminationDrainDuration: {}s` in the annotation {ISTIO_CONFIG}.",
                container_edits::seconds(time)
            )),
        }
    }

    fn delay(&mut self, case: &Case<'_>, deadline: &Deadline<'_>) {
        let member = deadline.member;
        if let Position::Ordinary(index) = member.position
            && member.role == ContainerRole::Backend
            && !member.is_main
            && case.has_kubernetes(NATIVE_SIDECARS_SINCE)
        {
            return self.make_sidecar(case, member, index);
        }
        let hook = deadline.hook();
        match container_edits::hook_change(case, member, hook).filter(|_| hook > member.hook.sleeps()) {
            Some(change) => {
                self.changes.push(change);
                self.added = self.added.max(hook.saturating_sub(member.hook.sleeps()));
                self.longest = self.longest.max(hook);
            }
            None => self.decisions.push(format!(
                "Container {} must keep serving for {} s after the pod's deletion, and until the containers in front \
                 of it have exited. That needs a longer sleep at the start of its preStop hook, or a delay in the \
                 program.",
                member.name,
                container_edits::seconds(deadline.proposed)
            )),
        }
    }

    fn make_sidecar(&mut self, case: &Case<'_>, member: &Member, index: usize) {
        self.has_sidecar = true;
        self.changes.push(case.set(&container_edits::pointer(member, "/restartPolicy"), "Always"));
        let probe = startup_probe(case, member)
            .map(|probe| case.set(&container_edits::pointer(member, "/startupProbe"), probe));
        self.changes.extend(probe);
        let pod = case.workload.field(POD);
        self.changes.push(Change::Move {
            document: pod.document,
            from: format!("{}/containers", pod.pointer),
            index,
            to: format!("{}/initContainers", pod.pointer),
        });
    }

    fn propose(mut self, case: &Case<'_>, finding: Finding, symptom: Symptom) -> Finding {
        if case.workload.grace_seconds() == 0 {
            let text = "With a grace period of 0, all containers are killed at once. Either allow a grace period, or \
                        accept the loss.";
            return finding.with_decision(text, Vec::new());
        }
        if !self.longest.is_zero() {
            self.changes.extend(container_edits::grace_change(case, self.added, self.longest));
        }
        if !self.decisions.is_empty() {
            return finding.with_decision(self.decisions.join(" "), self.changes);
        }
        let trade_offs = [
            self.has_sidecar.then(|| "a native sidecar needs Kubernetes 1.29, and starts before the app".to_owned()),
            (!self.longest.is_zero())
                .then(|| format!("each pod takes {} s to stop", container_edits::seconds(self.longest))),
        ];
        let trade_off = trade_offs.into_iter().flatten().collect::<Vec<_>>().join("; ");
        finding.with_fix(self.changes, symptom, Some(&trade_off))
    }
}

/// Returns a startup probe that makes the app wait for a new native sidecar. Only a database proxy gets such a probe,
/// because any other sidecar may need the app in order to start.
fn startup_probe(case: &Case<'_>, member: &Member) -> Option<Value> {
    let container = member.container(case.workload);
    let port = member.reachable_port.filter(|_| member.is_database_proxy && container.startup_probe.is_none())?;
    Some(json!({"tcpSocket": {"port": port}, "periodSeconds": 1, "failureThreshold": STARTUP_SECONDS}))
}
