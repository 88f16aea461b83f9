//! `--init`: writes a project file, says how much of the repository can be tested, and prints a workflow.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::path::Path;

use squall_cluster::own_name;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::line;
use squall_lab::runner::Backend;
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{Request, Role, discover};
use squall_manifest_model::{Context, Model};
use squall_manifest_test::project::{self, FILE_NAME, WORKFLOW};
use squall_manifest_test::report::{describe_skipped, visible};
use squall_manifest_test::{Downtimes, Options, measure_single_pods};
use squall_objects::escape::shell_word;

use super::{open_cache, progress, run_directory, usage_error};
use crate::cli::TestArgs;

pub async fn run(args: &TestArgs, mut request: Request, repository: &Repository) -> Result<(), Failure> {
    if Path::new(FILE_NAME).symlink_metadata().is_ok() {
        return Err(usage_error(format!("{FILE_NAME} already exists; edit it, or remove it first")));
    }
    if request.paths.is_empty() {
        request.paths.push(".".into());
    }
    let found =
        discover(std::slice::from_ref(&request), Role::New).await.map_err(|error| usage_error(format!("{error:#}")))?;
    let models = Vec::from_iter(found.targets.into_iter().map(|target| Model::new(target, &Context::default())));
    let downtimes = downtimes(args, &models, &request).await?;
    let mut file =
        File::create_new(FILE_NAME).map_err(|error| usage_error(format!("creating {FILE_NAME}: {error}")))?;
    let template = project::template(&request, &models, &downtimes);
    file.write_all(template.as_bytes()).map_err(|error| Failure::error(format!("writing {FILE_NAME}: {error}")))?;

    let mut environments: BTreeMap<&str, usize> = BTreeMap::new();
    for model in &models {
        match &model.target.environment {
            Some(name) => *environments.entry(name).or_default() += model.workloads.len(),
            None => line(&visible(&format!("found {}", model.target.name))),
        }
    }
    environments
        .iter()
        .for_each(|(name, count)| line(&visible(&format!("found the environment {name} (workloads: {count})"))));
    let errors = models.iter().flat_map(|model| &model.target.errors);
    errors.for_each(|error| {
        line(&visible(&format!("left out: {} (it cannot be read; the test says why)", error.location)));
    });
    let skipped = Vec::from_iter(models.iter().flat_map(|model| &model.skipped).chain(&found.skipped));
    describe_skipped(&skipped).iter().for_each(|text| line(&format!("left out: {text}")));
    line(&project::coverage(&models, &found.skipped));

    line(
        "\nTo test each pull request, save this as .github/workflows/squall.yml. Replace SQUALL_URL and COMMIT with the",
    );
    line("URL that you cloned Squall from, and the commit that you built:\n");
    let paths = Vec::from_iter(request.paths.iter().map(|path| shell_word(&path.to_string_lossy()))).join(" ");
    let directory = repository.relative(".");
    if directory != "." {
        line(&visible(&format!("defaults: {{run: {{working-directory: {}}}}}", to_inline_yaml(&directory.into()))));
    }
    line(&WORKFLOW.replace("squall test . ", &format!("squall test {} ", visible(&paths))));
    line(&format!(
        "wrote {FILE_NAME}, which accepts the measured downtime of single pods; review it, and run \"{} test\"",
        own_name()
    ));
    Ok(())
}

/// Measures the downtime of the single pods. Without the simulation, that would take minutes, so none is accepted.
async fn downtimes(args: &TestArgs, models: &[Model], request: &Request) -> Result<Downtimes, Failure> {
    if !squall_lab::simulator::is_available() {
        return Ok(Downtimes::new());
    }
    let directory = run_directory()?;
    let options = Options {
        backend: Backend::Simulation,
        seed: args.seed,
        clusters: args.clusters.map(usize::from),
        directory: directory.path().to_owned(),
        cache: open_cache(args, &request.boundary),
        boundary: request.boundary.clone(),
        ..Options::default()
    };
    Ok(measure_single_pods(models, &options, progress::start(args)).await)
}
