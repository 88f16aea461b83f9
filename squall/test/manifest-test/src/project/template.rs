//! What `squall test --init` proposes: a project file and a workflow.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_files::sources::Request;
use squall_manifest_files::target::{Input, Skipped, Target};
use squall_manifest_model::{Model, Workload};
use squall_objects::escape::visible;

use crate::check::Occasion;
use crate::harm::{Downtimes, limit_for};
use crate::phrases::count;

/// A GitHub workflow that tests each pull request.
pub const WORKFLOW: &str = include_str!("workflow.yaml");

/// Returns the text of a new project file with the settings of `request`. Each chart in `models` gets its own entry,
/// and the measured `downtimes` are accepted.
#[must_use]
pub fn template(request: &Request, models: &[Model], downtimes: &Downtimes) -> String {
    let list = |items: Vec<String>| {
        items.iter().map(|item| to_inline_yaml(&item.as_str().into())).collect::<Vec<_>>().join(", ")
    };
    let quoted = |text: &str| to_inline_yaml(&text.into());
    let charts: Vec<&Target> = models.iter().map(|model| &model.target)
        .filter(|target| matches!(&target.input, Input::Chart(chart) if chart.release_object.is_none() && !chart.options.are_values_found))
        .collect();
    let paths = request.paths.iter().filter(|path| charts.iter().all(|chart| Path::new(&chart.name) != path.as_path()));
    let namespace = request.namespace.iter().map(|name| format!("  namespace: {}\n", quoted(name))).collect::<String>();
    let mut text = "# Settings for \"squall test\". Paths are relative to this file.\ntargets:\n".to_owned();
    for path in paths {
        text.push_str(&format!("- path: {}\n{namespace}", quoted(&path.to_string_lossy())));
        if !request.variables.is_empty() {
            text.push_str(&format!("  variables: {}\n", Value::from_iter(request.variables.clone())));
        }
    }
    for chart in charts {
        let values = list(request.helm.values.iter().map(|file| file.display().to_string()).collect());
        text.push_str(&format!(
            "- path: {}\n{namespace}  values: [{values}]\n  set: [{}]\n",
            quoted(&chart.name),
            list(request.helm.set.clone())
        ));
        text.extend(request.helm.release.iter().map(|release| format!("  release: {}\n", quoted(release))));
        text.extend(
            (!request.helm.api_versions.is_empty())
                .then(|| format!("  apiVersions: [{}]\n", list(request.helm.api_versions.clone()))),
        );
    }
    text.push_str(&environments(models));
    text.extend(request.helm.kube_version.iter().map(|version| format!("\nkubeVersion: {}\n", quoted(version))));
    text.push_str(&format!(
        "\n# Paths to leave out, as in .gitignore.\nexclude: [{}]\n",
        list(request.exclude.clone())
    ));
    text + &availability(models, downtimes) + include_str!("template.yaml")
}

/// Says what share of the deployed workloads can be tested. Whatever cannot be rendered counts as one workload.
#[must_use]
pub fn coverage(models: &[Model], unrendered: &[Skipped]) -> String {
    let testable: usize = models.iter().map(|model| model.workloads.len()).sum();
    let is_running = |model: &Model, skipped: &Skipped| {
        let mut documents = model.target.own_documents().filter(|it| it.title() == skipped.what);
        documents.all(|it| !["CronJob", "Job", "Pod"].contains(&it.kind()) && it.replicas() != Some(0))
    };
    let skipped = models.iter().flat_map(|model| model.skipped.iter().filter(move |it| is_running(model, it))).count();
    let unknown = unrendered.len() + models.iter().filter(|model| !model.target.errors.is_empty()).count();
    let all = testable + skipped + unknown;
    let Some(percent) = (testable * 100).checked_div(all) else { return "no workloads were found".to_owned() };
    let note = (unknown > 0)
        .then(|| format!(", counting {} that cannot be rendered as one workload each", count(unknown, "part")));
    format!("{testable} of {} can be tested ({percent}%){}", count(all, "deployed workload"), note.unwrap_or_default())
}

/// Lists the known environments, and proposes one for the overlays that have the same directory name. The proposals are
/// commented out, because a name is no evidence.
fn environments(models: &[Model]) -> String {
    let known = BTreeSet::from_iter(models.iter().filter_map(|model| model.target.environment.as_deref()));
    let mut text = String::from_iter(
        known.iter().map(|name| format!("# Found the environment {}, which needs no entry.\n", visible(name))),
    );
    let mut groups: BTreeMap<_, Vec<&Path>> = BTreeMap::new();
    for target in models.iter().map(|model| &model.target).filter(|it| it.environment.is_none() && it.owners.is_empty())
    {
        if let Input::Overlay(directory) = &target.input {
            groups.entry(directory.file_name().unwrap_or_default()).or_default().push(directory);
        }
    }
    let quoted = |path: &Path| visible(&to_inline_yaml(&path.to_string_lossy().into()));
    for (name, directories) in groups.into_iter().filter(|(_, all)| all.len() > 1) {
        text.push_str("# Uncomment these entries if they are deployed to one cluster.\n");
        text.extend(
            directories
                .iter()
                .map(|it| format!("#- {{path: {}, environment: {}}}\n", quoted(it), quoted(name.as_ref()))),
        );
    }
    text
}

/// Proposes entries for the key `availability`. A team that runs a single pod already lives with its downtime, so as much as was
/// measured is accepted, unless another target runs the same workload with more pods.
fn availability(models: &[Model], downtimes: &Downtimes) -> String {
    let workloads = models.iter().flat_map(|model| &model.workloads);
    let replicated = workloads.filter(|it| it.entry.is_some() && !it.has_one_pod());
    let replicated = BTreeSet::from_iter(replicated.map(Workload::qualified_name));
    let mut accepted: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for (name, times) in downtimes.iter().filter(|(name, _)| !replicated.contains(*name)) {
        let limits = [(Occasion::Rollout, "rollout"), (Occasion::Drain, "drain")]
            .map(|(occasion, key)| Some(format!("{key}: {}s", limit_for(*times.get(&occasion)?))));
        accepted.entry(Vec::from_iter(limits.into_iter().flatten()).join(", ")).or_default().push(name);
    }
    let entry = |prefix: &str, limits: &str, remark: &str, names: Vec<&String>| {
        let names =
            names.into_iter().map(|it| format!("{prefix}  - {}\n", visible(&to_inline_yaml(&it.as_str().into()))));
        format!("{prefix}- maxDowntime: {{{limits}}}   # {remark}\n{prefix}  workloads:\n{}", String::from_iter(names))
    };
    let mut text = "\n# How much downtime each workload may have. Remove a workload to have its downtime reported.\navailability:\n".to_owned();
    text.extend(accepted.into_iter().map(|(limits, names)| entry("", &limits, "one pod each, as measured", names)));
    if !replicated.is_empty() {
        text.push_str(&entry(
            "#",
            "rollout: 0s, drain: 0s, nodeFailure: 30s",
            "several pods each",
            replicated.iter().collect(),
        ));
    }
    text
}
