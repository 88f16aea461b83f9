//! The project file that `squall test --init` writes.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_files::sources::Request;
use squall_manifest_files::target::{Input, Target};
use squall_manifest_model::{Context, Model, Workload};
use squall_objects::escape::visible;

/// Returns the text of a new project file with the settings of `request`. Each chart in `targets` gets its own entry.
#[must_use]
pub fn template(request: &Request, targets: &[Target]) -> String {
    let list = |items: Vec<String>| {
        items.iter().map(|item| to_inline_yaml(&item.as_str().into())).collect::<Vec<_>>().join(", ")
    };
    let quoted = |text: &str| to_inline_yaml(&text.into());
    let charts: Vec<&Target> = targets
        .iter()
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
    text.extend(request.helm.kube_version.iter().map(|version| format!("\nkubeVersion: {}\n", quoted(version))));
    text.push_str(&format!(
        "\n# Paths to leave out, as in .gitignore.\nexclude: [{}]\n",
        list(request.exclude.clone())
    ));
    text + &availability(targets) + include_str!("template.yaml")
}

/// Proposes entries for the key `availability`. They are commented out, because only the user knows which workloads may
/// be down.
fn availability(targets: &[Target]) -> String {
    let models = Vec::from_iter(targets.iter().map(|target| Model::new(target.clone(), &Context::default())));
    let proposal = |reason: &str, setting: &str, is_selected: fn(&Workload) -> bool| {
        let workloads =
            models.iter().flat_map(|model| &model.workloads).filter(|it| it.entry.is_some() && is_selected(it));
        let lines = BTreeSet::from_iter(workloads.map(|it| format!("#  - {}\n", visible(&it.qualified_name()))));
        (!lines.is_empty()).then(|| format!("#- {setting}   # {reason}\n#  workloads:\n{}", String::from_iter(lines)))
    };
    let proposals = [
        proposal("one pod each, and no route from outside", "mayBeDown: true", |it| {
            it.has_one_pod() && !it.is_exposed()
        }),
        proposal("one pod each, but users reach them", "mayBeDown: true", |it| it.has_one_pod() && it.is_exposed()),
        proposal("several pods each", "maxDowntime: {rollout: 0s, drain: 0s, nodeFailure: 30s}", |it| {
            !it.has_one_pod()
        }),
    ];
    let heading = "\n# How much downtime each workload may have. Uncomment the proposals that you agree with.\n";
    format!("{heading}availability:\n{}", String::from_iter(proposals.into_iter().flatten()))
}
