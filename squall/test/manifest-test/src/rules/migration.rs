//! The findings that earlier releases reported under another rule. A stored baseline or `squall.yaml` may still name
//! that rule.
//!
//! No rule has been renamed as a whole, so a stored name cannot simply be replaced. For example, `replicas` has taken
//! over one finding of `lost-requests`, and ignoring all of `replicas` would hide other findings too.

use squall_application::Outcome;
use squall_manifest_model::{Model, Workload};

use super::{
    broken_config, budget, cannot_start, entry_point, lost_requests, missing_sub_path, never_works, outcomes, replicas,
    selector, shared_disk, startup, target_port, unexpanded_variable, unfinished_work, volatile_data,
};
use crate::check::Check;
use crate::finding::Finding;
use crate::rule::Rule;

/// The rules whose findings are listed as `never works` in a baseline of format 1.
pub const NEVER_WORKS_IN_FORMAT_1: [Rule; 4] = [never_works::RULE, selector::RULE, startup::RULE, target_port::RULE];

/// Findings that have moved from one rule to another.
struct Move {
    from: Rule,
    to: Rule,
    /// Returns the causes that a finding of `to` had under `from`. The list is empty if the finding has not moved.
    causes: fn(&Model, &Finding) -> Vec<String>,
}

const MOVES: [Move; 8] = [
    Move { from: broken_config::RULE, to: missing_sub_path::RULE, causes: |_, finding| vec![finding.cause.clone()] },
    Move { from: broken_config::RULE, to: unexpanded_variable::RULE, causes: |_, finding| vec![finding.cause.clone()] },
    Move { from: volatile_data::RULE, to: entry_point::RULE, causes: |_, _| vec!["data".to_owned()] },
    Move { from: lost_requests::RULE, to: budget::RULE, causes: permissive_budget },
    Move { from: lost_requests::RULE, to: replicas::RULE, causes: rollout_of_one_pod },
    Move { from: never_works::RULE, to: startup::RULE, causes: stated_start },
    Move { from: cannot_start::RULE, to: shared_disk::RULE, causes: disk_of_workload },
    Move { from: unfinished_work::RULE, to: shared_disk::RULE, causes: disk_of_job },
];

/// Returns each rule and cause under which an earlier release may have reported a finding.
pub fn earlier_names(model: &Model, finding: &Finding) -> Vec<(Rule, String)> {
    let moves = MOVES.iter().filter(|it| it.to == finding.rule);
    let mut names =
        Vec::from_iter(moves.flat_map(|it| (it.causes)(model, finding).into_iter().map(|cause| (it.from, cause))));
    // Before a sign had its own rule, a simulation showed the outcome that it endangers.
    if let Some(failure) = &finding.failure {
        let is_job = failure.subject.is("Job") || failure.subject.is("CronJob");
        let blocks_job = is_job && failure.revision.is_none() && failure.outcome == Outcome::PodsStart;
        let rules = outcomes::rule_of(Rule::ALL, failure.outcome)
            .into_iter()
            .chain(blocks_job.then_some(unfinished_work::RULE));
        names.extend(rules.map(|rule| (rule, failure.key.clone())));
    }
    names
}

fn permissive_budget(_: &Model, finding: &Finding) -> Vec<String> {
    Vec::from_iter((finding.cause == "every-eviction").then(|| "drain/gap".to_owned()))
}

fn rollout_of_one_pod(_: &Model, finding: &Finding) -> Vec<String> {
    let is_of_nodes = finding.checks.iter().any(|check| [Check::Drain, Check::NodeDies, Check::Zone].contains(check));
    finding.checks.iter().filter(|_| !is_of_nodes).map(|check| format!("{check}/gap")).collect()
}

fn stated_start(model: &Model, finding: &Finding) -> Vec<String> {
    let mut members = workload(model, finding).into_iter().flat_map(|it| it.chain.members());
    let is_stated = finding.is_fatal && members.any(|it| it.name == finding.cause && it.starts_in.is_some());
    ["not-ready", "container-fails"].into_iter().filter(|_| is_stated).map(str::to_owned).collect()
}

fn disk_of_workload(model: &Model, finding: &Finding) -> Vec<String> {
    let Some(workload) = workload(model, finding).filter(|_| finding.cause == "other-workload") else {
        return Vec::new();
    };
    workload.contended_disks().map(|disk| format!("{} {}", workload.container().name, disk.claim)).collect()
}

fn disk_of_job(model: &Model, finding: &Finding) -> Vec<String> {
    let jobs = model.objects_of("Job").chain(model.objects_of("CronJob"));
    let own = jobs.filter(|job| model.document(job.document).title() == finding.object);
    let containers = own.filter_map(|job| job.content.pods.as_ref()).flat_map(|pods| &pods.template.spec.containers);
    containers.map(|container| format!("{} {}", container.name, finding.cause)).collect()
}

fn workload<'a>(model: &'a Model, finding: &Finding) -> Option<&'a Workload> {
    model.workloads.get(finding.workload?)
}
