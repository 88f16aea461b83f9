//! Gets the real images that the flags or the project file ask for, and attaches them to the models.

use std::sync::Arc;

use squall_cluster::ProcessImages;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::{line_error, with_image_progress};
use squall_image::{ProgressCallback, Selection};
use squall_lab::host::{SandboxFeature, probe, probe_namespaces};
use squall_manifest_files::base::Base;
use squall_manifest_model::Model;
use squall_manifest_test::project::Project;
use squall_manifest_test::real_images::{
    ImageRequest, ImageSource, LoadedImages, ProgressView, RealImages, UsedImages,
};
use squall_manifest_test::report::visible;

use super::{INCONCLUSIVE, usage_error};
use crate::cli::{TestArgs, TestBackend};

/// What the user asked for and did not get, one sentence each.
#[derive(Default)]
pub struct Shortfalls {
    /// What leaves the test without a verdict.
    pub warnings: Vec<String>,
    /// What is only listed as not tested.
    pub untested: Vec<String>,
}

/// Attaches the wanted images, if there are any.
pub async fn attach(
    args: &TestArgs,
    project: &Project,
    base: Option<&Base>,
    models: &mut [Model],
) -> Result<Shortfalls, Failure> {
    let settings = settings(args, project)?;
    let mut shortfalls = Shortfalls::default();
    if settings.is_empty() || models.is_empty() {
        return Ok(shortfalls);
    }
    if let Some(obstacle) = settings.wants_to_run().then(|| obstacle(args)).flatten() {
        let text = format!("real containers, which are simulated from the facts of their images instead: {obstacle}");
        format!("note: images are only read, not run: {obstacle}").lines().for_each(|line| line_error(&visible(line)));
        let is_demanded = args.process_images == ProcessImages::Isolated && args.backend != TestBackend::Simulation;
        shortfalls.warnings.extend(is_demanded.then(|| "--process-images isolated needs namespaces".to_owned()));
        shortfalls.untested.push(text);
    }
    // A pattern may be meant for a target that this test leaves out.
    let has_paths = !args.paths.is_empty() || !args.filename.is_empty();
    let has_flags =
        args.images.real_images.is_some() || args.images.image_facts.is_some() || !args.images.sources.is_empty();
    let is_partial = base.is_some_and(|base| !base.unchanged.is_empty()) || (has_paths && !has_flags);
    let may_run = shortfalls.untested.is_empty();
    if may_run && settings.wants_to_run() && probe(SandboxFeature::UserIds).is_err() {
        let text = "file permissions in real containers (this host gives each only one user; see `squall doctor`)";
        shortfalls.untested.push(text.to_owned());
    }
    let request = ImageRequest { settings, used: UsedImages::of(models), is_offline: args.offline, may_run };
    let LoadedImages { images, failures, unused } = load(request).await?;
    shortfalls.warnings.extend(failures);
    match is_partial {
        true => shortfalls.untested.extend(unused),
        false => shortfalls.warnings.extend(unused),
    }
    let images = Arc::new(images);
    models.iter_mut().for_each(|model| model.attach_images(&images));
    Ok(shortfalls)
}

/// Fails if a manifest names a program that `mode` does not let this host run. Every check of its target would fail.
pub fn require_sandbox(mode: ProcessImages, models: &[Model]) -> Result<(), Failure> {
    let program = models.iter().flat_map(|model| &model.programs).next();
    let Some(program) = program.filter(|_| mode == ProcessImages::Auto && squall_platform::linux::IS_AVAILABLE) else {
        return Ok(());
    };
    probe_namespaces().map_err(|reason| {
        let rule = ProcessImages::WITHOUT_NAMESPACES;
        let message = format!("{program}, but {rule}, or --process-images off to simulate it. {reason}");
        usage_error(message).with_code(INCONCLUSIVE)
    })
}

/// Combines the flags with the project file.
fn settings(args: &TestArgs, project: &Project) -> Result<RealImages, Failure> {
    let flags = &args.images;
    if flags.no_real_images {
        return Ok(RealImages::default());
    }
    let select = |flag: &str, patterns: &Option<Vec<String>>| {
        patterns.as_ref().map(Selection::new).transpose().map_err(|error| usage_error(format!("{flag}: {error}")))
    };
    let (run, facts) = (select("--real-images", &flags.real_images)?, select("--image-facts", &flags.image_facts)?);
    let stated = &project.real_images;
    let runs_nothing = facts == Some(Selection::all());
    let in_project =
        |source: &ImageSource| ImageSource { path: project.directory.join(&source.path), ..source.clone() };
    Ok(RealImages {
        run: run.or_else(|| (!runs_nothing).then(|| stated.run.clone())).unwrap_or_default(),
        facts: facts.unwrap_or_else(|| stated.facts.clone()),
        sources: stated.sources.iter().map(in_project).chain(flags.sources.iter().cloned()).collect(),
    })
}

/// Says why no image can run.
fn obstacle(args: &TestArgs) -> Option<String> {
    match (args.process_images, args.backend) {
        (ProcessImages::Off, _) => Some("--process-images is off".to_owned()),
        (ProcessImages::Plain, _) => Some("--process-images plain has no namespaces".to_owned()),
        (_, TestBackend::Simulation) => Some("--backend is simulation".to_owned()),
        _ => probe_namespaces().err(),
    }
}

/// Loads the images on a thread of its own, which an interrupted test does not wait for.
async fn load(request: ImageRequest) -> Result<LoadedImages, Failure> {
    let (sender, result) = tokio::sync::oneshot::channel();
    // Sending fails only if the test was interrupted.
    #[expect(clippy::disallowed_methods, reason = "`squall test` itself never runs in a simulation")]
    std::thread::spawn(move || drop(sender.send(request.load(&StandardError))));
    let loaded = result.await.map_err(anyhow::Error::from).and_then(|loaded| loaded);
    loaded.map_err(|error| usage_error(format!("{error:#}")).with_code(INCONCLUSIVE))
}

struct StandardError;

impl ProgressView for StandardError {
    fn show<T>(&self, name: &str, work: impl FnOnce(ProgressCallback<'_>) -> T) -> T {
        with_image_progress(&visible(name), work)
    }
}
