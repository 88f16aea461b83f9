//! Diagnoses an Argo Rollout from its steps, pauses, analyses and pods. The remedies are plain patches, so they work
//! without Argo's kubectl plugin. They have the same effects as the plugin's `promote`, `retry` and `undo` commands.

use jiff::Timestamp;
use serde_json::{Value, json};
use squall_api::patch::PatchType;
use squall_api::{Kind, Object, duration};
use squall_objects::difference::json_patch;

use super::workload::{ROLLOUT_HASH_LABEL, Workload, set_with_hash};
use super::{conditions, deployment};
use crate::finding::{Finding, Link, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy};
use crate::snapshot::Snapshot;
use crate::text::{detail, items, string};

pub const ROLLOUTS: &str = "rollouts.argoproj.io";
/// The places in a Rollout's status that name its current AnalysisRuns.
const ANALYSES: [&str; 4] = [
    "/canary/currentStepAnalysisRunStatus",
    "/canary/currentBackgroundAnalysisRunStatus",
    "/blueGreen/prePromotionAnalysisRunStatus",
    "/blueGreen/postPromotionAnalysisRunStatus",
];

/// Diagnoses a Rollout.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Finding {
    let json = object.to_json();
    let rollout = Rollout {
        snapshot,
        object,
        spec: &json["spec"],
        status: &json["status"],
        workload: Workload::of(snapshot, object),
    };
    conditions::unobserved(snapshot, object, rollout.status).unwrap_or_else(|| rollout.diagnose()).external()
}

struct Rollout<'a> {
    snapshot: &'a Snapshot,
    object: &'a Object,
    spec: &'a Value,
    status: &'a Value,
    /// `None` if the pods could not be read.
    workload: Option<Workload<'a>>,
}

impl Rollout<'_> {
    fn diagnose(&self) -> Finding {
        let Self { object, status, .. } = *self;
        let (step, details) = (self.step(), detail(status));
        if let Some(invalid) = items(&status["conditions"])
            .iter()
            .find(|condition| condition["type"] == "InvalidSpec" && condition["status"] != "False")
        {
            return Finding::stuck(Reason::InvalidSpec, object, format!("is Degraded{}", detail(invalid)))
                .advise("correct the spec, or create what it refers to");
        }
        if status["abort"] == true {
            let retry = self
                .patch_status("retry the update", json!({"abort": false}))
                .but("the aborted revision gets traffic again");
            return self
                .after_analysis(Finding::stuck(Reason::Aborted, object, format!("has aborted its update{details}")))
                .remedies(self.undo())
                .remedies([retry]);
        }
        if self.spec["paused"] == true {
            let resume = Remedy::new("resume the rollout", [Action::merge(object, json!({"spec": {"paused": false}}))]);
            return Finding::held(Reason::Paused, object, format!("is paused by spec.paused{step}")).remedies([resume]);
        }
        let phase = string(&status["phase"]);
        if phase == "Healthy" {
            return Finding::complete(object, "is Healthy: its newest revision is fully promoted");
        }
        let state = format!("is {phase}{step}{details}");
        // Check the pods before the pauses, so that a broken revision is never proposed for promotion.
        if let Some(cause) = self.workload.as_ref().and_then(deployment::blocked_new_set) {
            let outlook = if phase == "Degraded" { Outlook::Stuck } else { cause.outlook };
            let undo = self.undo().filter(|_| outlook == Outlook::Stuck || cause.reason != Reason::Starting);
            return Finding { outlook, ..cause }.so(object, state).remedies(undo);
        }
        match (phase, items(&status["pauseConditions"]).first()) {
            ("Degraded", _) => {
                self.after_analysis(Finding::stuck(Reason::Degraded, object, state)).remedies(self.undo())
            }
            (_, Some(pause)) => self.paused(pause),
            ("", None) => Finding::stuck(Reason::Controller, object, "has not been seen by a controller")
                .advise("check that the Argo Rollouts controller is running")
                .only_if(conditions::seconds_since_change(self.snapshot, object) > conditions::REACTION_SECONDS),
            (_, None) => self.after_analysis(Finding::progressing(Reason::Step, object, state)),
        }
    }

    fn current_step(&self) -> Option<(usize, &Value)> {
        let index = usize::try_from(self.status["currentStepIndex"].as_u64()?).ok()?;
        Some((index, self.spec["strategy"]["canary"]["steps"].get(index)?))
    }

    /// Returns a clause like ` at step 2 of 4 (pause, weight 20%)`.
    fn step(&self) -> String {
        let steps = items(&self.spec["strategy"]["canary"]["steps"]);
        let Some((index, step)) = self.current_step() else { return String::new() };
        let action = step.as_object().and_then(|fields| fields.keys().next()).map_or("", String::as_str);
        let weight = steps.iter().take(index + 1).rev().find_map(|step| step["setWeight"].as_i64()).unwrap_or(0);
        format!(" at step {} of {} ({action}, weight {weight}%)", index + 1, steps.len())
    }

    fn paused(&self, pause: &Value) -> Finding {
        let step = self.step();
        let blue_green = &self.spec["strategy"]["blueGreen"];
        let length = match string(&pause["reason"]) {
            "CanaryPauseStep" => self.current_step().and_then(|(_, step)| seconds(&step["pause"]["duration"])),
            "BlueGreenPause" => {
                seconds(&blue_green["autoPromotionSeconds"]).filter(|_| blue_green["autoPromotionEnabled"] != false)
            }
            reason => {
                let finding = Finding::held(
                    Reason::Inconclusive,
                    self.object,
                    format!("is paused{step} for a decision ({reason})"),
                );
                return self
                    .after_analysis(finding)
                    .remedies(self.undo())
                    .advise("if the measurements are acceptable, promote it with Argo's kubectl plugin");
            }
        };
        let Some(length) = length else {
            let promote = self
                .patch_status("promote it", json!({"pauseConditions": null}))
                .but("the new revision gets more traffic");
            return Finding::held(Reason::Promotion, self.object, format!("is paused{step} until someone promotes it"))
                .remedies([promote])
                .remedies(self.undo());
        };
        let elapsed =
            string(&pause["startTime"]).parse::<Timestamp>().map_or(0, |start| self.snapshot.seconds_since(start));
        match length.saturating_sub(elapsed) {
            left if left < -conditions::REACTION_SECONDS => Finding::stuck(
                Reason::Controller,
                self.object,
                format!("is still paused{step}, although its pause of {length}s is over"),
            )
            .advise("check that the Argo Rollouts controller is running"),
            left => Finding::progressing(
                Reason::Step,
                self.object,
                format!("is paused{step}, and continues by itself within {}s", left.max(0)),
            ),
        }
    }

    /// Adds the Rollout's unsuccessful AnalysisRun, if any, as the cause of `finding`.
    fn after_analysis(&self, mut finding: Finding) -> Finding {
        let current = ANALYSES
            .iter()
            .filter_map(|pointer| self.status.pointer(pointer))
            .filter(|run| run["status"] != "Successful");
        let link = current.max_by_key(|run| run["status"] != "Running").and_then(|run| {
            let served = self
                .snapshot
                .custom_kinds()
                .iter()
                .find(|served| served.kind.info().plural_group() == "analysisruns.argoproj.io")?;
            let target = crate::remedy::Target::new(served.kind, &self.object.meta().namespace, string(&run["name"]));
            Some(Link::new(target, &format!("is {}{}", string(&run["status"]), detail(run))))
        });
        finding.chain.splice(..0, link);
        finding
    }

    fn patch_status(&self, summary: &str, status: Value) -> Remedy {
        let patch = json!({"status": status});
        Remedy::new(
            summary,
            [Action::Patch { target: self.object.into(), patch_type: PatchType::Merge, patch, subresource: "status" }],
        )
    }

    /// Proposes a rollback to the template of the stable ReplicaSet. If the Rollout has a `workloadRef`, the patch goes
    /// to the referenced Deployment.
    fn undo(&self) -> Option<Remedy> {
        let workload = self.workload.as_ref().filter(|_| self.status["stableRS"] != self.status["currentPodHash"])?;
        let mut template = set_with_hash(&workload.children.sets, &self.status["stableRS"])?.spec.template.clone();
        template.metadata.labels.remove(ROLLOUT_HASH_LABEL);
        let (target, current) = match &self.spec["workloadRef"] {
            Value::Null => (workload.target(), self.spec["template"].clone()),
            reference => {
                let kind = Kind::of_manifest("apps/v1", string(&reference["kind"]))?;
                let target = workload.neighbor(kind, string(&reference["name"]));
                let current = workload.snapshot.find(&target).flatten()?.to_json()["spec"]["template"].take();
                (target, current)
            }
        };
        // Patch only the differences. The whole template would show the values of all variables, which may be
        // passwords.
        let patch = Action::json_patch(target, json_patch("/spec/template", &current, &json!(template)).into());
        Some(Remedy::new("roll back to the stable revision", [patch]).but("the new revision is not deployed"))
    }
}

/// Parses a duration of Argo: a number of seconds, or a text like `10m`.
fn seconds(value: &Value) -> Option<i64> {
    let text = string(value);
    value.as_i64().or_else(|| text.parse().ok()).or_else(|| duration::parse(text).ok()?.as_secs().try_into().ok())
}
