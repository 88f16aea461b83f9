//! Generates the `explore.yaml` that `squall explore --new` writes.

use std::collections::BTreeMap;

use futures_util::future::LocalBoxFuture;
use squall_api::manifest;
use squall_lab::tap::Position;

use super::options::Options;
use super::startup::Startup;
use crate::project::Project;
use crate::trace;

/// Returns an `explore.yaml` for `project`, with comments that list the controller's writes in each phase and the
/// number of plans.
pub fn describe<'a>(project: &'a Project, options: &'a Options) -> LocalBoxFuture<'a, anyhow::Result<String>> {
    Box::pin(async move {
        let mut startup = Startup::new(project, options);
        let baseline = startup.record_baseline().await?.map_err(|failure| anyhow::anyhow!(failure.violation.text))?;
        let watched: Vec<&str> = baseline.watched.iter().map(String::as_str).collect();
        let mut comments = vec![format!(
            "The controller watches {}.",
            if watched.is_empty() { "nothing".into() } else { watched.join(", ") }
        )];
        for (trace, phase) in
            baseline.traces.iter().take(1).flat_map(|it| it.phases.iter().map(move |phase| (it, phase)))
        {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for write in trace::writes(trace.entries_of(phase)).filter_map(|(entry, _)| Position::of(&entry.step)) {
                *counts.entry(format!("{} {}", write.method, write.resource)).or_default() += 1;
            }
            let writes: Vec<String> = counts.iter().map(|(write, count)| format!("{count} {write}")).collect();
            let writes = if writes.is_empty() { "no writes".to_owned() } else { writes.join(", ") };
            comments.push(format!("In {}: {writes}.", project.title(phase.number).replace('\n', " ")));
        }
        comments.push(format!(
            "This gives {} fault plans. To test more, add steps that change the objects that users created.",
            baseline.plans.len()
        ));
        comments.extend(startup.notes.iter().flat_map(|note| note.lines()).map(str::to_owned));
        let comments: String = comments.iter().map(|comment| format!("# {comment}\n")).collect();
        Ok(comments + &manifest::to_yaml(&serde_json::to_value(project)?))
    })
}
