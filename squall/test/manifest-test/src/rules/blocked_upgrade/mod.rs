//! The rule `blocked-upgrade`.

mod declaration;

mod claims;
mod suspects;

use squall_api::metav1::v1::ObjectMeta;
use squall_manifest_files::deploy_order::Phase;
use squall_manifest_model::knowledge::COMMANDS;
use squall_workload::known_images::is_endless_proxy;
use squall_workload::release::Member;
use squall_workload::settings::Origin;

pub use self::declaration::RULE;
use crate::finding::Finding;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::deploy::{Deploy, Obstacle};
use crate::upgrade::needs::Need;
use crate::upgrade::release::Item;

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(refusal),
    Detector::Upgrade(stages),
    Detector::Upgrade(claims::pending),
    Detector::Upgrade(suspects::hooks),
    Detector::Upgrade(suspects::leftovers),
];

/// An object that the deploy tool waits for.
struct Awaited<'a> {
    case: &'a UpgradeCase<'a>,
    item: &'a Item<'a>,
}

/// Reports a chart that fails when it is rendered as an upgrade.
fn refusal(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let findings = case.transition.new.model.target.refusal.iter().map(|refusal| {
        let message = "the upgrade fails, because the chart cannot be rendered over the installed release".to_owned();
        let finding = Finding::new(RULE, String::new(), refusal.location.clone(), message).caused_by("template");
        let text = "Do what the message asks for. If you pass more values when you upgrade, pass them to the test too.";
        let details = [&refusal.message].into_iter().chain(&refusal.cause).cloned().collect();
        Finding { details, checks: vec![case.check], ..finding }
            .advice_if(!refusal.is_caused_by_change)
            .with_decision(text, Vec::new())
    });
    findings.collect()
}

/// Reports each Helm or Argo CD hook that cannot finish, and each workload that blocks its Argo CD sync wave.
fn stages(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    // The check `application` tests the hooks of a first installation.
    let is_upgrade = transition.old.items().next().is_some() || !tool.is_helm();
    let later = transition.after_earlier_upgrade();
    let findings = transition.new.sent_by(tool).filter(|item| tool.stage(item).is_some()).filter_map(|item| {
        let awaited = Awaited { case, item };
        let is_task = item.is_task() && (tool.is_hook(item) || (tool.waits_for_workloads() && item.key.is("Job")));
        let obstacle =
            awaited.obstacle(transition).or_else(|| Some(case.if_upgraded_before(awaited.obstacle(&later)?)));
        obstacle
            .filter(|_| is_upgrade)
            .or_else(|| is_task.then(|| awaited.endless_proxy().or_else(|| awaited.volume_in_use()))?)
    });
    findings.collect()
}

impl Awaited<'_> {
    fn finding(&self, pointer: &str, cause: &str, message: String, advice: &str) -> Finding {
        let finding = self.case.finding(RULE, self.item, pointer, self.case.workload_of(self.item), message);
        finding.caused_by(cause).with_decision(advice, Vec::new())
    }

    fn subject(&self) -> &'static str {
        if self.case.transition.tool.is_hook(self.item) { "the hook" } else { "the sync wave" }
    }

    fn obstacle(&self, deploy: &Deploy) -> Option<Finding> {
        let (transition, key) = (self.case.transition, &self.item.key);
        // With server-side apply, Helm tries to update a hook that is still in the cluster. The rule `immutable-field`
        // reports a rejected update, but only for the first upgrade after the installation.
        let is_reported = transition.rejections.contains_key(key) && transition.old.get(key).is_some();
        if deploy.rejections.contains_key(key) && !is_reported && transition.tool.is_hook(self.item) {
            return Some(self.name_taken());
        }
        deploy.obstacles.iter().filter(|(index, _)| *index == self.item.index).find_map(
            |(_, obstacle)| match obstacle {
                Obstacle::Exists => Some(self.name_taken()),
                Obstacle::Lacks(need) => self.missing_object(need),
                Obstacle::Invalid | Obstacle::UnknownKind | Obstacle::Foreign | Obstacle::Unrecorded => None,
            },
        )
    }

    fn name_taken(&self) -> Finding {
        let message = "the upgrade fails, because this hook still exists from the previous release".to_owned();
        let advice = "Add `before-hook-creation` to the deletion policy.";
        self.finding("/metadata/annotations/helm.sh~1hook-delete-policy", "exists", message, advice).recurring()
    }

    fn missing_object(&self, need: &Need) -> Option<Finding> {
        let transition = self.case.transition;
        let (tool, object) = (transition.tool, &need.object);
        let (stage, provider) = (tool.stage(self.item)?, transition.new.get(object));
        let entry = need.key.as_ref().map(|key| format!("the key `{key}` of ")).unwrap_or_default();
        let lacks_key = |it: &Item<'_>| need.key.as_ref().is_some_and(|key| !it.data().contains_key(key));
        let is_removed =
            |old: &Item<'_>| transition.removes(old) || (!lacks_key(old) && provider.is_some_and(lacks_key));
        // `removed-config` reports an object or a key that the upgrade removes.
        if stage.phase > Phase::Before && transition.old.get(object).is_some_and(is_removed) {
            return None;
        }
        let hook_stage = provider.filter(|it| tool.is_hook(it) && !lacks_key(it)).and_then(|it| tool.stage(it));
        let (state, advice) = match hook_stage {
            Some(other) if other == stage && object.name > self.item.key.name => (
                "does not exist yet",
                format!("Give {object} a lower `helm.sh/hook-weight`. Helm runs hooks of equal weight by name."),
            ),
            Some(other) if other <= stage => {
                ("is deleted already", format!("Make {object} a hook of the later event too, with a lower weight."))
            }
            Some(_) | None => (
                "does not exist yet",
                format!(
                    "Use two releases: add {entry}{object} in this one, and use it here in the next. Or apply a \
                     separate copy in an earlier hook or wave."
                ),
            ),
        };
        let message = format!("{} hangs: its pod needs {entry}{object}, which {state} when it runs", self.subject());
        let mut finding = self.finding(&need.pointer, &object.to_string(), message, &advice);
        let reason = match provider.map(|it| (it, tool.stage(it))) {
            None => "is not in the new version",
            Some((it, _)) if lacks_key(it) => "lacks that key in the new version",
            Some((_, None)) => "is applied only in an installation, not in an upgrade",
            Some((it, Some(other))) if tool.is_hook(it) && other.phase < stage.phase => {
                "is a hook that is deleted at the end of an earlier event"
            }
            Some((it, _)) if tool.is_hook(it) => "is a hook that comes after this one",
            Some(_) if stage.phase == Phase::Before => "is an ordinary object, so it is applied only after this hook",
            Some(_) => "is in a later wave",
        };
        finding.details.push(format!("{object} {reason}"));
        // `recurring` blames the tested change even if the old version has the same mistake. That is right only for
        // Helm. With Argo CD, users may have worked around the mistake by syncing the objects one by one.
        Some(if tool.is_helm() { finding.recurring() } else { finding })
    }

    fn endless_proxy(&self) -> Option<Finding> {
        let members = self.case.transition.new.members(self.item);
        let pods = self.item.pods().filter(|pods| !stops_proxy(&pods.template.metadata, &members))?;
        let (base, containers) = (pods.pointer, &pods.template.spec.containers);
        let (index, proxy) =
            containers.iter().enumerate().find(|(_, it)| containers.len() > 1 && is_endless_proxy(&it.image))?;
        let message = format!("{} hangs: its container {} never exits", self.subject(), proxy.name);
        let advice =
            "Move that container to `initContainers` with `restartPolicy: Always`, so that it ends with the Job.";
        Some(self.finding(&format!("{base}/spec/containers/{index}"), "proxy", message, advice))
    }

    fn volume_in_use(&self) -> Option<Finding> {
        let pod = &self.item.pods()?.template.spec;
        let may_follow = pod.affinity.as_ref().is_some_and(|it| it.pod_affinity.is_some()) || !pod.node_name.is_empty();
        let workloads = self.case.transition.old.model.workloads.iter();
        let neighbors = workloads.filter(|workload| workload.object.namespace == self.item.key.namespace);
        let needs = self.item.needs();
        let mut disks =
            neighbors.flat_map(|workload| workload.placement.disks.iter().map(move |disk| (workload, disk)));
        disks.find_map(|(holder, disk)| {
            let need =
                needs.iter().find(|need| need.object.is("PersistentVolumeClaim") && need.object.name == disk.claim)?;
            let is_contended = disk.kind.attaches() && !may_follow && !holder.stays_on_one_node();
            let (condition, advice) = match disk.is_for_one_pod {
                true => ("", "Do its work in an init container of that pod."),
                false if is_contended => (
                    " on any other node",
                    "Give it a required pod affinity to that pod, or do its work in an init container.",
                ),
                false => return None,
            };
            let message = format!(
                "{} hangs{condition}: a pod of {} holds the claim {}",
                self.subject(),
                holder.object.name,
                disk.claim
            );
            Some(self.finding(&need.pointer, "volume", message, advice))
        })
    }
}

/// Whether an annotation, a command or a variable suggests that the pod stops its proxy when its work is done.
fn stops_proxy(pod: &ObjectMeta, members: &[Member<'_>]) -> bool {
    let is_stopper = |text: &String| COMMANDS.proxy_stoppers.occurs_in(text);
    let stops = |Member { container, settings, script, .. }: &Member<'_>| {
        let named = settings.all.iter().filter(|it| !it.name.is_empty() && !matches!(it.origin, Origin::File(_)));
        let mut commands = script.programs().filter(|it| !it.prints() || !it.is_awaited);
        script.is_partial
            || commands.any(|it| is_stopper(&([&it.words[..], &it.redirects].concat().join(" ") + " ")))
            || named.flat_map(|it| [&it.name, &it.value]).chain([&container.image]).any(is_stopper)
    };
    pod.annotations.keys().chain(pod.labels.keys()).any(is_stopper) || members.iter().any(stops)
}
