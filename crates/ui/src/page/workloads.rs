//! Renders each workload with its status line. Workloads that need attention come first.

use std::collections::BTreeMap;

use maud::{Markup, html};

use super::pods::{bar, colour};
use super::region::Region;
use super::{Scene, Seat, place};
use crate::language::say;
use crate::picture::{App, Counts, PodState};
use crate::sentence::{Sentence, Tone};

/// The maximum number of workloads that are listed. The rest are only counted.
const MOST: usize = 40;
/// With more workloads than this, healthy ones are collapsed to one line.
const FEW: usize = 3;

/// Renders every workload.
pub fn region(scene: &Scene<'_>) -> Region {
    let mut all: Vec<_> = scene.apps.iter().map(|app| (app, scene.sentence(app))).collect();
    // Do not reorder a short list, so that nothing moves while the user clicks.
    if all.len() > FEW {
        all.sort_by_key(|(_, sentence)| sentence.tone == Tone::Good);
    }
    let shown = all.iter().take(MOST).map(|(app, sentence)| {
        let (is_brief, (tone, _)) = (all.len() > FEW && sentence.tone == Tone::Good, sentence.tone.sort());
        let markup = html! {
            article.workload.(tone).brief[is_brief] id=(app.key) data-thing=(app.key) {
                h3 { button { (place(app.namespace, app.name)) } " " span.soft { (app.kind) } }
                (said(sentence, scene))
                @if !is_brief { (versions(app, scene)) }
            }
        };
        (app.key.to_owned(), markup)
    });
    let mut items: Vec<_> = shown.collect();
    let rest = match all.len().saturating_sub(MOST) {
        _ if all.is_empty() => say!(scene.language, "There are no workloads yet.", "아직 워크로드가 없습니다."),
        0 => String::new(),
        more => say!(scene.language, "and {more} more", "외 {more}개"),
    };
    items.push(("workloads-rest".to_owned(), html! { p.soft id="workloads-rest" hidden[rest.is_empty()] { (rest) } }));
    Region { id: "workloads", items }
}

/// Renders a status line with its suggested fix, and with the explanation from `why` if the workload is stalled.
pub fn said(sentence: &Sentence<'_>, scene: &Scene<'_>) -> Markup {
    let (tone, sign) = sentence.tone.sort();
    html! {
        p.sentence.(tone) { span aria-hidden="true" { (sign) " " } (sentence.says) }
        @if let Some(remedy) = sentence.remedy() {
            p.remedy { b { (scene.text(["Fix: ", "해결 방법: "])) } span lang="en" { (remedy) } }
        }
        @if let Some(reason) = sentence.reason().filter(|_| scene.seat == Seat::Driver) { p.why lang="en" { "It " (reason) "." } }
    }
}

/// Renders the number of ready pods of each version, and the limits of a rollout.
fn versions(app: &App<'_>, scene: &Scene<'_>) -> Markup {
    let mut ready: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for pod in &app.pods {
        let (good, all) = ready.entry(&pod.version).or_default();
        (*good, *all) = (*good + usize::from(pod.state == PodState::Ready), *all + 1);
    }
    let limits =
        app.deployment.filter(|_| app.is_rolling).map(|one| (one.limits.min_available(), one.limits.max_total()));
    html! {
        (bar(&Counts::of(app.pods.iter().copied()), app.desired.try_into().unwrap_or(0)))
        p.versions {
            @for (version, (good, all)) in ready {
                span.version.(colour(version)) { (version) ": " (say!(scene.language, "{good} ready", "{good}개 준비됨"))
                    @if all > good { @let rest = all - good; (say!(scene.language, ", {rest} not ready", ", {rest}개 준비 안 됨")) } }
            }
            @if let Some((least, most)) = limits {
                span.soft { (say!(scene.language, "keeps {least} to {most} pods", "파드 {least}~{most}개 유지")) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use serde_json::json;
    use squall_api::batch::v1::{CronJob, Job};

    use super::super::{Audience, Moment};
    use super::*;
    use crate::language::Language;
    use crate::picture::Picture;
    use crate::surroundings::Surroundings;

    #[test]
    fn a_job_is_part_of_its_cron_job() {
        let containers = json!([{"name": "report", "image": "busybox:1.36"}]);
        let spec = json!({"completions": 3, "template": {"spec": {"containers": containers}}});
        let cron = json!({"metadata": {"name": "nightly", "namespace": "default", "uid": "c"},
            "spec": {"suspend": true, "jobTemplate": {"spec": spec}}});
        let owner =
            json!({"apiVersion": "batch/v1", "kind": "CronJob", "name": "nightly", "uid": "c", "controller": true});
        let job = json!({"metadata": {"name": "nightly-1", "namespace": "default", "uid": "j", "ownerReferences": [owner]},
            "spec": spec});
        let mut picture = Picture::default();
        let cron: CronJob = serde_json::from_value(cron).unwrap();
        let job: Job = serde_json::from_value(job).unwrap();
        picture.put(&"cronjobs.batch/default/nightly".into(), Some(&cron.encode_to_vec()));
        picture.put(&"jobs.batch/default/nightly-1".into(), Some(&job.encode_to_vec()));
        let shown = |picture: &Picture| {
            let audience = Audience { language: Language::English, seat: Seat::Driver };
            let items = region(&Scene::of(picture, &Surroundings::default(), Moment::Now, audience)).items;
            items.into_iter().map(|(_, markup)| markup.0).collect::<String>()
        };
        assert!(shown(&picture).contains("suspended") && !shown(&picture).contains("nightly-1"), "{}", shown(&picture));
        picture.put(&"cronjobs.batch/default/nightly".into(), None);
        assert!(shown(&picture).contains("running: 0 of 3 done"), "{}", shown(&picture));
    }
}
