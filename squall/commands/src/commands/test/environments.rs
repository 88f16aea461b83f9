//! `--environments`: prints what a repository deploys, and where.

use anyhow::Context;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::line;
use squall_manifest_files::sources::{self, Deployed, Request};
use squall_manifest_test::report::visible;

use super::usage_error;
use crate::cli::TestOutput;

pub async fn print(requests: &[Request], output: Option<TestOutput>) -> Result<(), Failure> {
    if !matches!(output, None | Some(TestOutput::Json)) {
        return Err(usage_error("--environments prints only text or JSON"));
    }
    let found = sources::environments(requests).await.map_err(|error| usage_error(format!("{error:#}")))?;
    if output.is_some() {
        line(&serde_json::to_string_pretty(&found).context("writing JSON")?);
        return Ok(());
    }
    let mut sections =
        Vec::from_iter(found.environments.iter().map(|(name, all)| (format!("environment {name}"), tree(all))));
    sections.push(("tested without an environment".to_owned(), tree(&found.without_environment)));
    sections.push(("deployed by nothing".to_owned(), found.not_deployed));
    sections.retain(|(_, lines)| !lines.is_empty());
    if sections.is_empty() {
        line("no manifests were found");
    }
    for (heading, lines) in sections {
        line(&visible(&heading));
        lines.iter().for_each(|text| line(&visible(&format!("  {text}"))));
    }
    Ok(())
}

/// Shows each target below its owners. An owner with only one directory has it on the same line.
fn tree(targets: &[Deployed]) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut open: &[String] = &[];
    for group in targets.chunk_by(|one, other| one.owners == other.owners) {
        let owners = &group[0].owners;
        let shared = open.iter().zip(owners).take_while(|(one, other)| one == other).count();
        lines.extend(owners.iter().enumerate().skip(shared).map(|(depth, owner)| "  ".repeat(depth) + owner));
        open = owners;
        for Deployed { path, target, problem, .. } in group {
            let problem = problem.as_ref().map(|problem| format!(" ({problem})")).unwrap_or_default();
            match lines.last_mut().filter(|_| group.len() == 1 && !owners.is_empty()) {
                Some(last) => last.extend(path.iter().map(|path| format!(": {path}")).chain([problem])),
                None => {
                    lines.push(format!("{}{}{problem}", "  ".repeat(owners.len()), path.as_ref().unwrap_or(target)));
                }
            }
        }
    }
    lines
}
