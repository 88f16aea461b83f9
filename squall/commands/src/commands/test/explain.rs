//! The modes of `squall test` that start no cluster: `--explain` and `--export`.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, anyhow};
use squall_cluster::own_name;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line, line_error};
use squall_manifest_files::boundary::Boundary;
use squall_manifest_files::target::Skipped;
use squall_manifest_model::Model;
use squall_manifest_test::plan::{self, Batch, Plan, Setup};
use squall_manifest_test::report::visible;
use squall_manifest_test::{ASSUMPTIONS, Check, Neighbors, Rule, describe_application, manual, plan_application};
use squall_objects::escape::shell_word;

use super::usage_error;

/// The `--explain` topic that lists the test's assumptions.
const ASSUMPTIONS_TOPIC: &str = "assumptions";
/// The `--explain` topic that shows what is known or guessed about each workload.
pub const PROFILES_TOPIC: &str = "profiles";
/// The `--explain` topic that lists the rules.
const RULES_TOPIC: &str = "rules";

/// Returns the manual page of the rule that `topic` names. If `topic` is `rules`, returns the list of all rules.
/// Returns `None` for any other topic.
pub fn rule_text(topic: &str) -> Option<String> {
    if topic == RULES_TOPIC {
        let lines: Vec<String> = Rule::ALL.iter().map(|rule| format!("{rule:<22} {}", rule.problem())).collect();
        return Some(lines.join("\n"));
    }
    let rule = manual::find_rule(topic)?;
    Some(format!("{}\nManual: {}", manual::rule_page(rule), manual::rule_path(rule)))
}

/// Explains a check and prints its scenarios, lists the assumptions or the profiles, or lists the checks.
pub fn explain(
    topic: &str,
    checks: &[Check],
    models: &[Model],
    context: &squall_manifest_model::Context,
) -> Result<(), Failure> {
    if topic.is_empty() {
        checks.iter().for_each(|check| line(&format!("{check:<12} {}", check.description())));
    } else if topic == ASSUMPTIONS_TOPIC {
        models.iter().flat_map(plan::assumptions).for_each(|assumption| line(&visible(&assumption)));
        ASSUMPTIONS.into_iter().for_each(line);
    } else if topic == PROFILES_TOPIC {
        profiles(models).lines().for_each(|text| line(&visible(text)));
    } else {
        let check = topic.parse::<Check>().map_err(|error| {
            usage_error(format!("{error}\nto list the rules, run \"{} test --explain {RULES_TOPIC}\"", own_name()))
        })?;
        if models.is_empty() {
            manual::check_page(check).lines().for_each(line);
            line("");
        } else {
            line(check.description());
        }
        line(&format!("Manual: {}", manual::check_path(check)));
        if check.is_of_application() {
            models.iter().flat_map(|model| describe_application(model, context)).for_each(|text| line(&visible(&text)));
            return Ok(());
        }
        for (index, (model, batch)) in batches(models).iter().enumerate() {
            let scenario = Plan::new(model, batch, check, Setup::default()).scenario;
            line(if index == 0 { "" } else { "---" });
            scenario.to_yaml().lines().for_each(|text| line(&visible(text)));
        }
    }
    Ok(())
}

fn profiles(models: &[Model]) -> String {
    let workloads = models.iter().flat_map(|model| model.workloads.iter().map(move |workload| (model, workload)));
    let texts = workloads.map(|(model, workload)| {
        let location = model.document(workload.object.document).location("");
        format!("{} {} ({location})\n{}", workload.kind_name(), workload.title, workload.profile)
    });
    texts.collect::<Vec<_>>().join("\n")
}

/// Writes a scenario for each check, as a starting point for custom scenarios. If the test uses several clusters, each
/// cluster gets a subdirectory.
pub fn export(
    directory: &Path,
    checks: &[Check],
    models: &[Model],
    context: &squall_manifest_model::Context,
    boundary: &Boundary,
) -> Result<(), Failure> {
    let failure = |error: anyhow::Error| Failure::error(visible(&format!("{error:#}")));
    boundary.check_named(directory).context("cannot export").map_err(failure)?;
    // The printed commands must not take the path for a flag.
    let directory = Path::new(if directory.to_string_lossy().starts_with('-') { "." } else { "" }).join(directory);
    let clusters = plans(checks, models, context);
    let has_several = batches(models).len() > 1;
    let mut real_secrets = BTreeSet::new();
    for (index, (model, plans)) in clusters.into_iter().enumerate() {
        let subdirectory = (has_several || index > 0).then(|| directory.join(format!("cluster-{}", index + 1)));
        if let Some(link) = subdirectory.as_ref().filter(|path| path.is_symlink()) {
            return Err(failure(anyhow!("cannot export to {}: it is a symbolic link", link.display())));
        }
        let directory = subdirectory.as_ref().unwrap_or(&directory);
        for mut plan in plans {
            let name = format!("{}.yaml", plan.check);
            plan.files.insert(name.clone(), plan.scenario.to_yaml());
            plan.write_files(directory).map_err(failure)?;
            real_secrets.append(&mut plan.real_secrets);
            let backend = if model.programs.is_empty() { " --backend simulation" } else { "" };
            let file = shell_word(&directory.join(name).to_string_lossy());
            line(&format!("{} chaos run {file} --timing k8s{backend}", own_name()));
        }
    }
    if !real_secrets.is_empty() {
        line_error(&visible(&format!(
            "warning: the exported files have the values of Secrets that real programs can read ({}); do not share \
             the files, or export with --process-images off",
            Vec::from_iter(real_secrets).join(", ")
        )));
    }
    Ok(())
}

/// Returns the plans for each cluster. The plan of a whole application joins the first cluster of its target.
fn plans<'a>(
    checks: &[Check],
    models: &'a [Model],
    context: &squall_manifest_model::Context,
) -> Vec<(&'a Model, Vec<Plan>)> {
    let mut clusters = Vec::from_iter(batches(models).into_iter().map(|(model, batch)| {
        let checks = batch.applicable(model, checks).into_iter();
        (model, Vec::from_iter(checks.map(|check| Plan::new(model, &batch, check, Setup::default()))))
    }));
    let neighbors = Neighbors::of(models.iter().map(|model| &model.target));
    for model in models {
        let first = clusters.iter_mut().find(|(owner, _)| std::ptr::eq(*owner, model));
        match (plan_application(model, checks, context, &neighbors), first) {
            (Ok(plan), Some((_, plans))) => plans.extend(plan),
            (Ok(plan), None) => clusters.extend(plan.map(|plan| (model, vec![plan]))),
            (Err(error), _) => line_error(&visible(&format!("left out: {} as a whole: {error:#}", model.target.name))),
        }
    }
    clusters
}

fn batches(models: &[Model]) -> Vec<(&Model, Batch)> {
    models.iter().flat_map(|model| plan::batches(model).into_iter().map(move |batch| (model, batch))).collect()
}

/// Prints the objects that the scenarios leave out.
pub fn report_left_out(models: &[Model], skipped: &[Skipped]) {
    for problem in models.iter().flat_map(|model| &model.problems) {
        let text = format!("left out: {}: {} {}", problem.location, problem.object, problem.message);
        text.lines().for_each(|line| line_error(&visible(line)));
    }
    for skipped in models.iter().flat_map(|model| &model.skipped).chain(skipped) {
        line_error(&visible(&format!("left out: {}: {}: {}", skipped.location, skipped.what, skipped.reason)));
    }
}
