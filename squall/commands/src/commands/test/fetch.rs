//! `--fetch`: reads the manifests as a test would, and so fills the cache with what that test needs.

use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line, line_error};
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{NOT_ALLOWED, Request};
use squall_manifest_test::project::Project;
use squall_manifest_test::report::visible;

use super::{INCONCLUSIVE, old_version, usage_error};
use crate::cli::{FailOn, TestArgs};

pub async fn run(
    args: &TestArgs,
    mut request: Request,
    project: &Project,
    repository: &Repository,
) -> Result<(), Failure> {
    // Helm and kustomize render offline, so that Squall sees and checks every download.
    (request.boundary.is_offline, request.boundary.allows_commands) = (true, false);
    let downloads = &request.boundary.downloads;
    downloads.start_fetching();
    let versions = old_version::discover(args, &request, project, repository)
        .await
        .map_err(|error| usage_error(format!("{error:#}")))?;
    for command in versions.found.skipped.iter().filter(|skipped| skipped.reason == NOT_ALLOWED) {
        line_error(&visible(&format!(
            "note: nothing is fetched for {}, which downloads what it needs itself",
            command.what
        )));
    }
    let results = downloads.results();
    for (item, result) in &results {
        match result {
            Ok(_) => line(&visible(&format!("cached {}", item.title))),
            Err(reason) => line_error(&visible(&format!("error: {reason}"))),
        }
    }
    let cached = results.iter().filter(|(_, result)| result.is_ok()).count();
    match results.len() {
        0 => line("the test needs no download"),
        all => line(&format!("{cached} of {all} in the cache")),
    }
    if cached == results.len() || matches!(args.fail_on, FailOn::Never) {
        Ok(())
    } else {
        Err(Failure::silent().with_code(INCONCLUSIVE))
    }
}
