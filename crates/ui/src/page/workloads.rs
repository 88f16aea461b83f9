//! Renders each workload with its status line. Workloads that need attention come first.

use std::collections::BTreeMap;

use maud::{Markup, html};
use squall_collections::Order;

use super::pods::{bar, color_class, square};
use super::region::Region;
use super::{Access, RenderContext, qualified_name};
use crate::abbreviation::short_version;
use crate::environment::Fix;
use crate::language::localize;
use crate::status_line::{Severity, StatusLine};
use crate::view::{App, Counts, PodState, Rollout};

/// The maximum number of workloads that are listed. The rest are only counted.
const MAX_WORKLOADS: usize = 40;
/// With more workloads than this, healthy ones are collapsed to one line.
const COLLAPSE_THRESHOLD: usize = 3;

/// The maximum number of ordinals that are drawn for a StatefulSet.
const MAX_ORDINALS: usize = 24;

/// Renders every workload.
pub fn region(ctx: &RenderContext<'_>) -> Region {
    let mut all: Vec<_> = ctx.apps.iter().map(|app| (app, ctx.status_line(app))).collect();
    // Do not reorder a short list, so that nothing moves while the user clicks.
    if all.len() > COLLAPSE_THRESHOLD {
        all.order_by_key(|(_, status)| status.severity == Severity::Good);
    }
    let shown = all.iter().take(MAX_WORKLOADS).map(|(app, status)| {
        let is_brief = all.len() > COLLAPSE_THRESHOLD && status.severity == Severity::Good;
        let (tone, _) = status.severity.class_and_symbol();
        let markup = html! {
            article.workload.(tone).brief[is_brief] id=(app.key) data-thing=(app.key) {
                h3 { button { (qualified_name(app.namespace, app.name)) } " " span.soft { (app.kind) } }
                (render_status(app, status, ctx))
                @if !is_brief {
                    @if let Some(rollout) = app.rollout { (steps(rollout, ctx)) }
                    (versions(app, ctx))
                }
            }
        };
        (app.key.to_owned(), markup)
    });
    let mut items: Vec<_> = shown.collect();
    let rest = match all.len().saturating_sub(MAX_WORKLOADS) {
        _ if all.is_empty() => localize!(ctx.language, "There are no workloads yet.", "아직 워크로드가 없습니다."),
        0 => String::new(),
        more => localize!(ctx.language, "and {more} more", "외 {more}개"),
    };
    items.push(("workloads-rest".to_owned(), html! { p.soft id="workloads-rest" hidden[rest.is_empty()] { (rest) } }));
    Region { id: "workloads", items }
}

/// Renders a status line with its suggested fix, and with the explanation from `why` if the workload is stalled.
pub fn render_status(app: &App<'_>, status: &StatusLine<'_>, ctx: &RenderContext<'_>) -> Markup {
    let (tone, symbol) = status.severity.class_and_symbol();
    // A `rolling-update` that only waits for its next step needs no fix.
    let is_driven = status.severity == Severity::Held
        && matches!(ctx.env.update_clients.get(app.uid), Some(Some(_)))
        && !ctx.env.faults.iter().any(|fault| fault.entry.affects_clients);
    html! {
        p.sentence.(tone) { span aria-hidden="true" { (symbol) " " } (status.text) }
        @if ctx.access == Access::Admin { (update_client(app, ctx)) }
        @if ctx.access == Access::Admin && !is_driven {
            @let fix = status.fix.filter(|_| status.severity <= Severity::Held);
            @if let Some(fix) = fix { (render_fix(fix, ctx)) }
            @if let Some(remedy) = status.remedy().filter(|remedy| fix.is_none_or(|fix| !fix.summary.starts_with(remedy))) {
                @let title = if fix.is_some() { ["Or: ", "또는: "] } else { ["Fix: ", "해결 방법: "] };
                p.remedy { b { (ctx.text(title)) } span lang="en" { (remedy) } }
            }
            @if let Some(reason) = status.reason() { p.why lang="en" { "It " (reason) "." } }
        }
    }
}

/// Renders a fix with its commands, and buttons that run them.
fn render_fix(fix: &Fix, ctx: &RenderContext<'_>) -> Markup {
    let title =
        if fix.is_verified { ["Verified fix: ", "검증된 해결 방법: "] } else { ["Fix: ", "해결 방법: "] };
    html! {
        p.remedy { b { (ctx.text(title)) } span lang="en" { (fix.summary) } }
        @for command in &fix.commands {
            div.line.fix {
                code { @for word in command.split_inclusive(' ') { span { (word) } } }
                @if fix.is_plain { (ctx.button("", "run", command, ctx.text(["Run", "실행"]))) }
            }
        }
        @for trade_off in &fix.trade_offs { p.why lang="en" { "But " (trade_off) "." } }
    }
}

/// Says whether the client of an unfinished `rolling-update` lives.
fn update_client(app: &App<'_>, ctx: &RenderContext<'_>) -> Markup {
    let cut = ctx.env.faults.iter().find(|fault| fault.entry.affects_clients).map(|fault| &fault.entry.name);
    let text = match (ctx.env.update_clients.get(app.uid), cut) {
        (None, _) => return html! {},
        (Some(None), _) => localize!(
            ctx.language,
            "No client on this machine drives it.",
            "이 머신에는 실행 중인 클라이언트가 없습니다."
        ),
        (Some(Some(pid)), None) => {
            localize!(ctx.language, "Its client runs (PID {pid}).", "클라이언트가 실행 중입니다(PID {pid}).")
        }
        (Some(Some(pid)), Some(fault)) => localize!(
            ctx.language,
            "Its client runs (PID {pid}), but the fault {fault} holds it up.",
            "클라이언트가 실행 중이지만(PID {pid}) 장애 {fault}에 막혀 있습니다."
        ),
    };
    html! { p { (text) } }
}

/// Renders the number of ready pods of each version, and the limits of a rollout.
fn versions(app: &App<'_>, ctx: &RenderContext<'_>) -> Markup {
    let mut ready: BTreeMap<(&str, Option<&str>), (usize, usize)> = BTreeMap::new();
    for pod in &app.pods {
        let role = app.rollout.and_then(|rollout| rollout.role(pod));
        let (good, all) = ready.entry((&pod.version, role)).or_default();
        (*good, *all) = (*good + usize::from(pod.state == PodState::Ready), *all + 1);
    }
    let limits =
        app.deployment.filter(|_| app.is_rolling).map(|one| (one.limits.min_available(), one.limits.max_total()));
    html! {
        @if app.kind == "StatefulSet" && app.pods.len() <= MAX_ORDINALS {
            (ordinals(app, ctx))
        } @else {
            (bar(&Counts::of(app.pods.iter().copied()), app.update_target.unwrap_or(app.desired).try_into().unwrap_or(0), &ctx.view.palette))
        }
        p.versions {
            @for ((version, role), (good, all)) in ready {
                span.version.(color_class(version, &ctx.view.palette)) {
                    @if let Some(role) = role { (role) " " }
                    (short_version(version)) ": " (localize!(ctx.language, "{good} ready", "{good}개 준비됨"))
                    @if all > good { @let rest = all - good; (localize!(ctx.language, ", {rest} not ready", ", {rest}개 준비 안 됨")) } }
            }
            @if let Some((min, max)) = limits {
                span.soft { (localize!(ctx.language, "keeps {min} to {max} pods", "파드 {min}~{max}개 유지")) }
            }
        }
    }
}

/// Renders the pods of a StatefulSet in the order of their ordinals.
fn ordinals(app: &App<'_>, ctx: &RenderContext<'_>) -> Markup {
    let mut pods = app.pods.clone();
    pods.order_by_key(|pod| pod.ordinal);
    html! { div.pods.small { @for pod in pods { (square(pod, ctx)) } } }
}

/// Renders the strategy and the phase of an Argo Rollout, and its steps during an update.
fn steps(rollout: &Rollout, ctx: &RenderContext<'_>) -> Markup {
    let (completed, total) = (rollout.completed_steps, rollout.steps.len());
    let has_steps = rollout.is_updating() && !rollout.is_aborted && total > 0;
    let step = total.min(completed + 1);
    html! {
        p.why {
            (ctx.text(if rollout.is_blue_green { ["Blue-green", "블루-그린"] } else { ["Canary", "카나리"] }))
            @if !rollout.phase.is_empty() { " · " (rollout.phase) }
            @if has_steps { " · " (localize!(ctx.language, "step {step} of {total}", "{total}단계 중 {step}단계")) }
        }
        @if has_steps {
            ol.canary-steps lang="en" {
                @for (index, label) in rollout.steps.iter().enumerate() {
                    li aria-current=[(index == completed).then_some("step")] { @if index < completed { "✓ " } (label) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::Described;
    use squall_api::batch::v1::{CronJob, Job};

    use super::super::{Moment, ViewOptions};
    use super::*;
    use crate::environment::Environment;
    use crate::language::Language;
    use crate::view::{ClusterView, Pod, Set};

    fn shown(view: &ClusterView) -> String {
        let options = ViewOptions {
            language: Language::English,
            access: Access::Admin,
            container_output: squall_why::ContainerOutput::Recognized,
        };
        let items = region(&RenderContext::of(view, &Environment::default(), Moment::Now, options)).items;
        items.into_iter().map(|(_, markup)| markup.0).collect()
    }

    #[test]
    fn rollout_shows_its_phase_its_step_and_the_roles_of_its_pods() {
        let steps = json!([{"setWeight": 20}, {"pause": {}}, {"pause": {"duration": 30}}]);
        let mut rollout = json!({"metadata": {"uid": "r"}, "spec": {"replicas": 2, "strategy": {"canary": {"steps": steps}}},
            "status": {"phase": "Paused", "currentStepIndex": 1, "stableRS": "v1", "currentPodHash": "v2"}});
        let mut view = ClusterView::default();
        for hash in ["v1", "v2"] {
            let owner = |uid| json!([{"uid": uid, "controller": true}]);
            let pod = json!({"metadata": {"ownerReferences": owner(hash), "labels": {"rollouts-pod-template-hash": hash}},
                "spec": {"containers": [{"image": format!("web:{hash}")}]},
                "status": {"conditions": [{"type": "Ready", "status": "True"}]}});
            let set = json!({"metadata": {"name": format!("web-{hash}"), "uid": hash, "ownerReferences": owner("r")},
                "spec": {"template": {"spec": pod["spec"]}}});
            view.pods.insert(hash.into(), Pod::of(&serde_json::from_value(pod).unwrap()));
            view.sets.insert(hash.into(), Set::of_replica_set(&serde_json::from_value(set).unwrap()));
        }
        view.sets.insert("web".into(), Set::of_rollout(&rollout));
        for text in
            ["paused: 1 of 2 run v2", "Paused · step 2 of 3", "✓ 20%", "pause 30s", "stable v1: 1", "canary v2: 1"]
        {
            assert!(shown(&view).contains(text), "{text} in {}", shown(&view));
        }
        rollout["status"]["abort"] = json!(true);
        view.sets.insert("web".into(), Set::of_rollout(&rollout));
        assert!(shown(&view).contains("aborted the update to v2"), "{}", shown(&view));
    }

    #[test]
    fn job_is_shown_as_part_of_its_cron_job() {
        let containers = json!([{"name": "report", "image": "busybox:1.36"}]);
        let spec = json!({"completions": 3, "template": {"spec": {"containers": containers}}});
        let cron = json!({"metadata": {"name": "nightly", "namespace": "default", "uid": "c"},
            "spec": {"suspend": true, "jobTemplate": {"spec": spec}}});
        let owner =
            json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "c", "controller": true});
        let job = json!({"metadata": {"name": "nightly-1", "namespace": "default", "uid": "j", "ownerReferences": [owner]},
            "spec": spec});
        let mut view = ClusterView::default();
        let cron: CronJob = serde_json::from_value(cron).unwrap();
        let job: Job = serde_json::from_value(job).unwrap();
        view.put(&"cronjobs.batch/default/nightly".into(), Some(&cron.to_protobuf()));
        view.put(&"jobs.batch/default/nightly-1".into(), Some(&job.to_protobuf()));
        assert!(shown(&view).contains("suspended") && !shown(&view).contains("nightly-1"), "{}", shown(&view));
        view.put(&"cronjobs.batch/default/nightly".into(), None);
        assert!(shown(&view).contains("running: 0 of 3 done"), "{}", shown(&view));
    }
}
