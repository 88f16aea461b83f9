//! The rule `blocked-upgrade`.

use squall_api::core::v1::{Container, PodTemplateSpec};
use squall_api::metav1::v1::ObjectMeta;
use squall_manifest_files::deploy_order::Stage;
use squall_manifest_model::knowledge::{COMMANDS, ProxyKind, proxies};
use squall_manifest_model::repository_name;

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::needs::Need;
use crate::upgrade::release::{Item, Key};

pub const RULE: Rule = Rule(&Declaration {
    id: "blocked-upgrade",
    problem: "A hook or a sync wave never finishes, so the upgrade hangs or fails.",
    remedy: "Create what it needs in an earlier step, and let all containers of a hook exit.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(stages)];

/// An object that the tool waits for.
struct Awaited<'a> {
    case: &'a UpgradeCase<'a>,
    item: &'a Item<'a>,
    stage: Stage,
}

/// Reports each hook, and each workload in a sync wave, that cannot finish.
fn stages(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let tool = case.transition.tool;
    let findings = case.transition.new.items().filter_map(|item| {
        let awaited = Awaited { case, item, stage: tool.stage(item)? };
        let is_task = item.is_task() && (tool.is_hook(item) || (tool.waits_for_workloads() && item.key.is("Job")));
        awaited.name_taken().or_else(|| match is_task {
            true => (awaited.missing_object()).or_else(|| awaited.endless_proxy()).or_else(|| awaited.volume_in_use()),
            false => {
                awaited.missing_object().filter(|_| tool.waits_for_workloads() && case.workload_of(item).is_some())
            }
        })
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

    fn name_taken(&self) -> Option<Finding> {
        let tool = self.case.transition.tool;
        let old = self.case.transition.old.get(&self.item.key)?;
        (tool.is_hook(self.item) && tool.collides_with_old_hook(self.item) && tool.leaves_in_place(old)).then(|| {
            let message = "the upgrade fails, because this hook still exists from the previous release".to_owned();
            let advice = "Add `before-hook-creation` to the deletion policy.";
            self.finding("/metadata/annotations/helm.sh~1hook-delete-policy", "exists", message, advice)
        })
    }

    /// Whether the manifests define an object, but it or the entry is missing at the time of this stage.
    fn comes_too_late(&self, object: &Key, entry: Option<&str>) -> bool {
        let transition = self.case.transition;
        let tool = transition.tool;
        // A controller fills an object without data.
        let has_entry =
            |item: &&Item<'_>| entry.is_none_or(|key| item.data().is_empty() || item.data().contains_key(key));
        let exists =
            transition.old.definitions(object).into_iter().filter(has_entry).any(|old| tool.leaves_in_place(old));
        let providers: Vec<&Item<'_>> = transition.new.definitions(object);
        let is_in_time = |new: &Item<'_>| tool.stage(new).is_some_and(|stage| stage <= self.stage);
        // A new target is installed, which runs other hooks than an upgrade does.
        let is_installed = transition.old.items().next().is_some() || tool.waits_for_workloads();
        is_installed && !exists && !providers.is_empty() && !providers.into_iter().filter(has_entry).any(is_in_time)
    }

    fn missing_object(&self) -> Option<Finding> {
        let is_missing = |need: &Need| !need.is_optional && self.comes_too_late(&need.object, need.key.as_deref());
        let need = self.item.needs().into_iter().find(is_missing)?;
        let entry = need.key.as_ref().map(|key| format!("the key `{key}` of ")).unwrap_or_default();
        let message = format!(
            "{} hangs: its pod needs {entry}{}, which does not exist yet when it runs",
            self.subject(),
            need.object
        );
        let advice = format!(
            "Use two releases: add {entry}{} in this one, and use it here in the next. Or apply a separate copy in an \
             earlier hook or wave.",
            need.object
        );
        Some(self.finding(&need.pointer, &need.object.to_string(), message, &advice))
    }

    fn endless_proxy(&self) -> Option<Finding> {
        let pods = self.item.pods().filter(|pods| !stops_proxy(&pods.template))?;
        let (base, containers) = (pods.pointer, &pods.template.spec.containers);
        let is_proxy = |(_, one): &(usize, &Container)| {
            proxies(ProxyKind::NeverExits).any(|name| name == repository_name(&one.image))
        };
        if let Some((index, proxy)) = containers.iter().enumerate().find(is_proxy).filter(|_| containers.len() > 1) {
            let message = format!("{} hangs: its container {} never exits", self.subject(), proxy.name);
            let advice =
                "Move that container to `initContainers` with `restartPolicy: Always`, so that it ends with the Job.";
            return Some(self.finding(&format!("{base}/spec/containers/{index}"), "proxy", message, advice));
        }
        let mesh = self.injected_mesh(&pods.template.metadata)?;
        let message =
            format!("{} hangs unless {mesh} injects native sidecars, because the proxy never exits", self.subject());
        let advice = "Let the mesh inject a native sidecar into this pod, or no proxy at all.";
        Some(self.finding(&format!("{base}/metadata"), "mesh", message, advice).advice_if(true))
    }

    fn injected_mesh(&self, pod: &ObjectMeta) -> Option<&'static str> {
        let namespace = self.case.transition.new.get(&Key::built_in("Namespace", "", &self.item.key.namespace));
        let is_on = |metadata: &ObjectMeta, name: &str| {
            let value = metadata.labels.get(name).or(metadata.annotations.get(name));
            value.map(|value| ["enabled", "true"].contains(&value.as_str()))
        };
        let meshes = [
            ("Istio", "sidecar.istio.io/inject", "istio-injection"),
            ("Linkerd", "linkerd.io/inject", "linkerd.io/inject"),
        ];
        let mut injected = meshes.into_iter().filter(|(_, on_pod, on_namespace)| {
            is_on(pod, on_pod).or_else(|| is_on(&namespace?.content.metadata, on_namespace)) == Some(true)
        });
        injected.next().map(|(mesh, ..)| mesh)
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

/// Whether an annotation, a command or a variable of a pod suggests that its proxy ends with its work.
fn stops_proxy(pod: &PodTemplateSpec) -> bool {
    let of_containers = pod.spec.containers.iter().chain(&pod.spec.init_containers).flat_map(|container| {
        let variables = container.env.iter().flat_map(|variable| [&variable.name, &variable.value]);
        container.command.iter().chain(&container.args).chain(variables).chain([&container.image])
    });
    let mut texts = pod.metadata.annotations.keys().chain(pod.metadata.labels.keys()).chain(of_containers);
    texts.any(|text| COMMANDS.proxy_stoppers.occurs_in(text))
}
