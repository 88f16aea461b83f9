//! Builds a replacement for each of the user's workloads and Jobs. The test cluster runs this replacement.
//!
//! The replacement keeps what a container can observe: commands, variables, volumes, labels and the ServiceAccount. It
//! drops resources and placement, because other checks cover them.

use std::time::Duration;

use serde_json::{Value, json};
use squall_api::core::v1::{Probe, VolumeSource};
use squall_manifest_model::{HOSTNAME_LABEL, Strategy};
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;
use squall_workload::fact::Premise;
use squall_workload::program;
use squall_workload::program::{Handler, Lifetime, Program, data};
use squall_workload::release::{App, ComponentKind, View};

use super::membership::membership;
use super::objects::{SERVER_LABEL, claim_spec, deployed, named, pick};
use super::permissions;
use super::rendered::Rendered;
use crate::plan::{COMPONENT_LABEL, Component, MAX_MEMBERS, NODES, digest, image};

/// The maximum number of replicas for a workload whose pods are interchangeable.
const MAX_REPLICAS: usize = 2;
/// The longest initial delay of a probe, in seconds. It also limits the grace period of a pod without a
/// [`Task`](squall_workload::program::Task) (long work, such as a job from a queue).
const MAX_DELAY_SECONDS: i32 = 60;
/// The longest grace period of a pod with tasks, in seconds. It exceeds the longest task.
const MAX_GRACE_SECONDS: i64 = 31 * 60;
/// The longest period of a probe, in seconds. It also limits `minReadySeconds`.
const MAX_PERIOD_SECONDS: i32 = 30;
/// How long to wait for a pod's progress, in addition to its start time and probe delays.
const MARGIN: Duration = Duration::from_secs(40);
/// How long to wait for a script that retries in a loop, and may eventually give up.
const LOOP_TIME: Duration = Duration::from_secs(330);
/// The name of the `emptyDir` that imitates the `VOLUME` instruction of an image.
const IMAGE_VOLUME: &str = "squall-image-volume";

pub fn component(app: &App<'_>, release: &Rendered<'_>, old: Option<&Rendered<'_>>, hosts: &Hosts) -> Component {
    let before = old.and_then(|old| Some((old, old.predecessor(app, release)?)));
    let programs = Vec::from_iter(
        release.views(app, old.map(|old| &old.release)).map(|(new, old)| program::infer(new, old, hosts)),
    );
    let membership = membership(app, before.map(|(_, old)| old));
    let (kind, pods) = match app.object.kind_name() {
        _ if app.kind != ComponentKind::Workload => ("Job", 1),
        "DaemonSet" => ("DaemonSet", NODES),
        "StatefulSet" => ("StatefulSet", app.replicas.min(MAX_MEMBERS)),
        _ => ("Deployment", app.replicas.min(if membership.is_some() { MAX_MEMBERS } else { MAX_REPLICAS })),
    };
    let behavior =
        Vec::from_iter(programs.iter().map(|it| (&it.ports, Vec::from_iter(it.calls.iter().map(|it| &it.address)))));
    let is_proven = programs.iter().any(|program| program.is_main && program.is_proven);
    let calls = programs.iter().filter(|program| program.lifetime == Lifetime::Server).flat_map(|it| &it.calls);
    let callees = calls.flat_map(|call| release.behind(&call.address.host, &app.id.namespace, hosts));
    let permissions = before.into_iter().flat_map(|(old, app)| permissions::needed(app, old, release));
    let doubt =
        if is_proven { Premise::certain() } else { Premise::only_if("the new image still uses the permission") };
    let has_moved = |old: &&App<'_>| old.id.name == app.id.name && release.apps.iter().all(|it| it.id != old.id);
    let mut component = Component {
        manifest: deployed(release.model, app.object.document, app.id.clone(), Value::Null),
        kind: app.kind,
        old_id: before.map(|(_, old)| old).or_else(|| old?.apps.iter().find(has_moved)).unwrap_or(app).id.clone(),
        label: digest(&app.id),
        revision: digest(&(&app.id, json!(app.template).to_string(), behavior)),
        pods,
        site: app.site.clone(),
        resolver: app.resolver(),
        account: release.token_account(app).map(str::to_owned),
        permissions: permissions.map(|(permission, premise)| (permission, premise.and(&doubt))).collect(),
        patience: patience(app, &programs),
        budget: membership.as_ref().and_then(|_| budget(app, release)),
        is_cleaned_up: !release.model.target.tool.leaves_in_place(release.model.document(app.object.document)),
        callees: callees.map(|callee| callee.id.clone()).collect(),
        programs,
        membership,
    };
    let mut spec = controller_spec(app, release, kind, &component);
    spec["template"] = template(app, release, &component);
    let name = if app.kind == ComponentKind::CronJob { format!("{}-1", app.id.name) } else { app.id.name.clone() };
    let fields = json!({"metadata": {"labels": app.object.content.metadata.labels}, "spec": spec});
    component.manifest.json = named(&ObjectId::built_in(kind, &app.id.namespace, &name), fields);
    component
}

/// If a volume names a disk or a network share directly, returns the name of the claim that replaces it in the test.
pub fn inline_claim(source: &VolumeSource) -> Option<String> {
    let location = match (&source.host_path, &source.nfs) {
        (Some(host), _) => host.path.clone(),
        (_, Some(share)) => format!("{}:{}", share.server, share.path),
        (None, None) => json!(source).to_string(),
    };
    (source.persistent_volume_claim.is_none() && data::is_lasting(source)).then(|| digest(&location))
}

fn controller_spec(app: &App<'_>, release: &Rendered<'_>, kind: &str, component: &Component) -> Value {
    let original = app.object.json.pointer("/spec/jobTemplate/spec").unwrap_or(&app.object.json["spec"]);
    if kind == "Job" {
        let deadline = app.traits.longest_task.map_or("", |_| "activeDeadlineSeconds");
        let policy = if original["backoffLimitPerIndex"].is_null() { "podFailurePolicy" } else { "" };
        return pick(original, &["backoffLimit", policy, deadline]);
    }
    let mut spec = pick(original, &["serviceName", "podManagementPolicy", "ordinals", "strategy"]);
    spec["selector"] = json!({"matchLabels": {COMPONENT_LABEL: component.label}});
    match kind {
        "DaemonSet" => spec["updateStrategy"] = json!({"rollingUpdate": {"maxUnavailable": NODES - 1}}),
        _ => spec["replicas"] = component.pods.into(),
    }
    if kind == "StatefulSet" {
        let claims = data::claim_templates(app).map(|name| json!({"metadata": {"name": name}, "spec": claim_spec()}));
        spec["volumeClaimTemplates"] = claims.collect();
    }
    if let Some(workload) = release.workload(app).filter(|_| component.membership.is_some()) {
        // With `OnDelete` or a partition, a user or an operator replaces the pods, and is assumed to pause after each
        // one. `minReadySeconds` imitates that pause.
        let seconds =
            if workload.strategy == Strategy::Manual { MAX_PERIOD_SECONDS } else { workload.fields.min_ready_seconds };
        spec["minReadySeconds"] = seconds.min(MAX_PERIOD_SECONDS).into();
    }
    spec
}

fn template(app: &App<'_>, release: &Rendered<'_>, component: &Component) -> Value {
    let mut labels = app.template.metadata.labels.clone();
    labels.retain(|key, _| !key.ends_with("controller-uid") && !key.ends_with("job-name"));
    labels.insert(COMPONENT_LABEL.to_owned(), component.label.clone());
    labels.insert(SERVER_LABEL.to_owned(), (app.kind == ComponentKind::Workload).to_string());
    let pod = app.pod();
    let kept = ["restartPolicy", "serviceAccountName", "hostname", "subdomain", "hostAliases", "enableServiceLinks"];
    let mut spec = pick(&json!(pod), &kept);
    spec["automountServiceAccountToken"] = false.into();
    let grace = pod.termination_grace_period_seconds.unwrap_or(30);
    let has_tasks = component.programs.iter().any(|program| program.task.is_some());
    spec["terminationGracePeriodSeconds"] =
        json!(if has_tasks { grace.min(MAX_GRACE_SECONDS) } else { grace.min(MAX_DELAY_SECONDS.into()) });
    if component.membership.is_some() {
        let selector = json!({"matchLabels": {COMPONENT_LABEL: component.label}});
        spec["topologySpreadConstraints"] = json!([{"maxSkew": 1, "topologyKey": HOSTNAME_LABEL,
            "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": selector}]);
    }
    let views = || app.members.iter().map(|member| View { release, app, member });
    let of_images =
        views().flat_map(data::hiding_volumes).next().map(|_| json!({"name": IMAGE_VOLUME, "emptyDir": {}}));
    spec["volumes"] = pod.volumes.iter().map(|it| volume(&it.name, &it.volume_source)).chain(of_images).collect();
    for (field, is_init) in [("containers", false), ("initContainers", true)] {
        let own = views().zip(&component.programs).filter(|(view, _)| view.member.is_init == is_init);
        spec[field] = own.map(|(view, program)| container(view, program, component)).collect();
    }
    json!({"metadata": {"labels": labels}, "spec": spec})
}

fn volume(name: &str, source: &VolumeSource) -> Value {
    let mut volume =
        pick(&json!(source), &["configMap", "secret", "projected", "downwardAPI", "persistentVolumeClaim"]);
    match inline_claim(source) {
        Some(claim) => volume["persistentVolumeClaim"] = json!({"claimName": claim}),
        None if volume == json!({}) => volume["emptyDir"] = json!({}),
        None => {}
    }
    volume["name"] = name.into();
    volume
}

fn container(view: View<'_>, program: &Program, component: &Component) -> Value {
    let original = view.container();
    let mut json =
        pick(&json!(original), &["name", "command", "args", "workingDir", "env", "envFrom", "restartPolicy"]);
    json["image"] = image(&component.revision, &program.name).into();
    json["ports"] = original.ports.iter().map(|it| pick(&json!(it), &["name", "containerPort", "protocol"])).collect();
    json["securityContext"] = pick(&json!(original.security_context), &["readOnlyRootFilesystem"]);
    let mounts = original.volume_mounts.iter();
    let mounts = mounts.map(|it| pick(&json!(it), &["name", "mountPath", "subPath", "subPathExpr", "readOnly"]));
    let of_image = data::hiding_volumes(view).map(|path| json!({"name": IMAGE_VOLUME, "mountPath": path}));
    json["volumeMounts"] = mounts.chain(of_image).collect();
    // Leave out the liveness probe. The simulation runs it directly, to avoid waiting for the kubelet's restarts.
    for (name, probe) in [("startupProbe", &original.startup_probe), ("readinessProbe", &original.readiness_probe)] {
        let Some((probe, handler)) = probe.as_deref().zip(program.handlers.get(name)) else { continue };
        json[name] = match handler {
            Handler::Connect(port) if component.membership.is_none() && program.awaits_migration.is_none() => {
                json!({"tcpSocket": {"port": port}})
            }
            Handler::Connect(_) | Handler::Run(_) | Handler::Fail(_) => json!({"exec": {"command": [name]}}),
        };
        [json[name]["initialDelaySeconds"], json[name]["periodSeconds"]] = delays(probe).map(Value::from);
        json[name]["timeoutSeconds"] = MAX_PERIOD_SECONDS.into();
        json[name]["failureThreshold"] = json!(if name == "startupProbe" { 10_000 } else { probe.failure_threshold });
    }
    for name in ["postStart", "preStop"] {
        if program.handlers.contains_key(name) || (name == "preStop" && !program.hook_time.is_zero()) {
            json["lifecycle"][name] = json!({"exec": {"command": [name]}});
        }
    }
    json
}

/// Returns the initial delay and the period of a probe.
fn delays(probe: &Probe) -> [i32; 2] {
    [probe.initial_delay_seconds.min(MAX_DELAY_SECONDS), probe.period_seconds.min(MAX_PERIOD_SECONDS)]
}

fn patience(app: &App<'_>, programs: &[Program]) -> Duration {
    let probes =
        app.members.iter().flat_map(|it| it.container.startup_probe.iter().chain(&it.container.readiness_probe));
    let probing = Duration::from_secs(probes.flat_map(|probe| delays(probe)).sum::<i32>().unsigned_abs().into());
    let has_counted_loop = app.members.iter().any(|it| it.script.may_give_up);
    let working = programs.iter().flat_map(|it| &it.task).filter(|_| app.kind != ComponentKind::Workload);
    programs
        .iter()
        .map(|it| it.starts_in)
        .chain(working.map(|task| task.length))
        .chain([probing, if has_counted_loop { LOOP_TIME } else { MARGIN }])
        .sum()
}

/// Returns how many pods may be evicted at once, according to the workload's PodDisruptionBudget.
fn budget(app: &App<'_>, release: &Rendered<'_>) -> Option<i32> {
    Some(release.model.budgets[*release.workload(app)?.budgets.first()?].allowed_evictions())
}
