//! Loads the manifests of `squall chaos sweep -f` as a test does.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::Context;
use clap::{Args, Command, FromArgMatches};
use squall_ctl_commands::SweepManifests;
use squall_ctl_commands::failure::Failure;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{self, Request, Role};
use squall_manifest_model::ProblemKind;
use squall_manifest_test::plan::StandIns;
use squall_manifest_test::project::Project;
use squall_objects::ObjectId;

use super::{request, settings, usage_error};
use crate::cli::TestArgs;

/// Returns the objects at `paths`, and their stand-ins. Objects that name no namespace get `namespace`.
pub async fn load_for_sweep(paths: &[PathBuf], namespace: &str) -> Result<SweepManifests, Failure> {
    let words =
        ["test", "--namespace", namespace, "--"].map(OsString::from).into_iter().chain(paths.iter().map(Into::into));
    let matches = TestArgs::augment_args(Command::new("test")).try_get_matches_from(words).map_err(Failure::error)?;
    let args = TestArgs::from_arg_matches(&matches).map_err(Failure::error)?;
    let directory = std::env::current_dir().context("reading the working directory")?;
    let request = Request { finds_values: false, ..request(&args, &directory) };
    let project = Project::find(&directory, &request.boundary)?.unwrap_or_default();
    let context = settings(&args, &project, &directory)?;
    let found = sources::discover(&project.requests(&request, &Repository::containing(&directory)), Role::Only).await?;
    let mut manifests = SweepManifests::default();
    let mut seen = BTreeSet::new();
    for target in found.targets {
        let model = squall_manifest_test::model_of(target, &context);
        if let Some(problem) = model.problems.iter().find(|problem| problem.kind == ProblemKind::Rejected) {
            return Err(usage_error(format!("{}: {} {}", problem.location, problem.object, problem.message)));
        }
        let StandIns { preparation, objects, stubs, images, nodes } = StandIns::of(&model);
        if let Some(twice) = objects.iter().map(|object| ObjectId::of(object, "")).find(|id| !seen.insert(id.clone())) {
            let ObjectId { kind, name, .. } = twice;
            return Err(usage_error(format!("the manifests have {kind} {name} twice; name those of one environment")));
        }
        manifests.preparation.extend(preparation.into_iter().chain(stubs));
        manifests.objects.extend(objects);
        manifests.images.extend(images);
        manifests.nodes = manifests.nodes.max(Some(nodes));
    }
    if manifests.objects.is_empty() {
        let reason = found.skipped.first().map(|it| format!(": {}: {}", it.what, it.reason)).unwrap_or_default();
        return Err(usage_error(format!("found no objects to deploy{reason}")));
    }
    // One target may define what another refers to.
    manifests.preparation.retain(|object| seen.insert(ObjectId::of(object, "")));
    let mut names = BTreeSet::new();
    manifests.images.retain(|entry| names.insert(entry.get("name").map(ToString::to_string)));
    Ok(manifests)
}
