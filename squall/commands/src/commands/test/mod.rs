//! `squall test`: reads the flags and the project file, runs [`squall_manifest_test`], and chooses the exit code.
//!
//! The modules `environments`, `explain`, `fetch`, `init` and `read_cluster` implement the modes that start no cluster.
//! `outputs` writes the result files, `old_version` and `live` find what a change is compared with, and `real_images` gets
//! images.
//! `session` runs the tests of one command and handles signals, `watch` repeats a test, and `shards` splits it.

mod destination;
mod environments;
mod explain;
mod fetch;
mod fixes;
mod init;
mod kept_runs;
mod live;
mod old_version;
mod outputs;
mod progress;
mod read_cluster;
mod real_images;
mod replay;
mod session;
mod shards;
mod sweep;
mod watch;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kept_runs::RunDirectory;
use old_version::Versions;
use outputs::Outputs;
use real_images::Shortfalls;
pub use session::run;
use session::{Session, Stage};
use squall_ctl_commands::failure::{EXIT_USAGE, Failure};
use squall_ctl_commands::output::{line, line_error};
use squall_lab::runner::Backend;
use squall_manifest_files::boundary::{Boundary, NamedPaths};
use squall_manifest_files::files::FileUses;
use squall_manifest_files::quoted_input::without_url_credentials;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{self, Git, HelmOptions, Request, SharedSettings};
use squall_manifest_files::target::{Document, Skipped};
use squall_manifest_model::{ANY_NAMESPACE, Context, Model, ProgramPolicy};
use squall_manifest_test::project::{self, Project};
use squall_manifest_test::report::{FindingReport, Report, Verdict, visible};
use squall_manifest_test::{
    Cache, Check, Delivery, Edits, ExistingGaps, FormerSettings, History, Neighbors, Options, Progress, SecretSources,
    SecretValues, Selection,
};
pub use sweep::load_for_sweep;

use crate::cli::{FailOn, TestArgs, TestBackend};

/// The maximum number of workloads across all targets. A target is a set of objects that are deployed together, such as
/// a chart.
const MAX_WORKLOADS: usize = 1_000;
/// The exit code of a test without a verdict.
const INCONCLUSIVE: u8 = 4;

/// What a test is about, and what could not be loaded.
struct Subject {
    models: Vec<Model>,
    history: Option<History>,
    skipped: Vec<Skipped>,
    files: FileUses,
    shortfalls: Shortfalls,
}

async fn test(session: &Session<'_>) -> Result<(), Failure> {
    let (global, args, working_directory) = (session.global, session.args, session.working_directory.as_path());
    let checks: Vec<Check> = Check::ALL.iter().copied().filter(|check| is_selected(args, *check)).collect();
    let request = request(args, working_directory);
    if args.read_cluster {
        return read_cluster::run(global, working_directory, &request.boundary).await;
    }
    if args.init {
        return init::run(args, request, &Repository::containing(working_directory)).await;
    }
    if let Some(text) = args.explain.as_deref().and_then(explain::rule_text) {
        text.lines().for_each(line);
        return Ok(());
    }
    let project =
        Project::find(working_directory, &request.boundary).map_err(|error| usage_error(format!("{error:#}")))?;
    let has_no_manifests = request.paths.is_empty() && project.is_none() && !args.environments;
    let needs_no_manifests =
        |topic: &&String| topic.is_empty() || (has_no_manifests && *topic != explain::PROFILES_TOPIC);
    if let Some(topic) = args.explain.as_ref().filter(needs_no_manifests) {
        return explain::explain(topic, &checks, &[], &Context::default());
    }
    if has_no_manifests {
        let text =
            "specify the manifests to test: a file, a directory, a chart, or - for standard input; or run with --init";
        return Err(Failure::usage("test", text));
    }
    let project = project.unwrap_or_default();
    let repository = Repository::containing(working_directory);
    if args.environments {
        return environments::print(&project.requests(&request, &repository), args.output).await;
    }
    if args.fetch {
        return fetch::run(args, request, &project, &repository).await;
    }
    run_test(session, checks, &request, project).await
}

async fn run_test(
    session: &Session<'_>,
    checks: Vec<Check>,
    request: &Request,
    project: Project,
) -> Result<(), Failure> {
    let Session { global, args, working_directory, inputs, .. } = session;
    let outputs = Outputs::prepare(args, &request.boundary)?;
    let sharding = shards::open(args, &request.boundary)?;
    let repository = Repository::containing(working_directory);
    let mut context = settings(args, &project, working_directory)?;
    let Versions { mut found, former_project, mut history } = match args.change.from_cluster {
        true => {
            let found = live::discover(global, project.requests(request, &repository), &mut context.cluster).await?;
            Versions { found, ..Versions::default() }
        }
        false => old_version::discover(args, request, &project, &repository)
            .await
            .map_err(|error| usage_error(format!("{error:#}")))?,
    };
    let definitions = project.requests(request, &repository).into_iter().flat_map(|it| it.shared.definitions.clone());
    inputs.add(found.inputs.into_iter().chain(definitions).chain([project.directory.join(project::FILE_NAME)]));
    let mut models = Vec::new();
    for target in found.targets {
        models.push(squall_manifest_test::model_of(target, &context));
        // Yield so that a pending signal can be handled.
        tokio::task::yield_now().await;
    }
    if let Some((history, base)) = history.as_mut().zip(found.base.as_mut()) {
        models = history.skip_broken(models, base, &context).await;
    }
    let workloads: usize = models.iter().map(|model| model.workloads.len()).sum();
    if workloads > MAX_WORKLOADS {
        return Err(usage_error(format!(
            "found {workloads} workloads, and the limit is {MAX_WORKLOADS}; test a subdirectory, or use --exclude"
        )));
    }
    let is_whole_project =
        request.paths.iter().all(|path| path == Path::new(".") && project.directory == Path::new(""));
    for name in project.unknown_names(&models).into_iter().filter(|_| is_whole_project && found.base.is_none()) {
        line_error(&visible(&format!(
            "warning: {} refers to the {name}, which is not in any target",
            project::FILE_NAME
        )));
    }
    if args.explain.is_some() || args.export.is_some() {
        explain::report_left_out(&models, &found.skipped);
    }
    match (&args.explain, &args.export) {
        (Some(topic), _) => explain::explain(topic, &checks, &models, &context),
        (None, Some(directory)) => explain::export(directory, &checks, &models, &context, &request.boundary),
        (None, None) => {
            real_images::require_sandbox(args.process_images, &models)?;
            let shortfalls = real_images::attach(args, &project, found.base.as_ref(), &mut models).await?;
            let former = former_project.map(|old| {
                settings(args, &old, working_directory).map(|context| FormerSettings { context, ignores: old.ignore })
            });
            let options = Options {
                checks,
                selection: selection(args),
                backend: backend(args.backend, &models)?,
                seed: args.seed,
                clusters: args.clusters.map(usize::from),
                directory: PathBuf::new(),
                cache: open_cache(args, &request.boundary),
                sharding,
                announces_errors: std::io::stderr().is_terminal() && !has_baseline(args),
                is_exhaustive: args.exhaustive,
                keeps_timelines: args.report.is_some(),
                context,
                neighbors: Neighbors::of(models.iter().map(|model| &model.target)),
                boundary: request.boundary.clone(),
                secrets: SecretValues::with_derived(
                    &models,
                    &secret_sources(args, found.secrets, project.requests(request, &repository)).await,
                )
                .await,
                ignores: project.ignore,
                base: found.base,
                former: former.transpose()?,
            };
            let subject = Subject { models, history, skipped: found.skipped, files: found.files, shortfalls };
            run_checks(session, subject, options, &outputs, &repository).await
        }
    }
}

/// Returns what the flags and the project file may pass to the manifests, together with the Secrets that were found.
async fn secret_sources(args: &TestArgs, secrets: Vec<Document>, requests: Vec<Request>) -> SecretSources {
    let of_request = |request: Request| {
        let variables = request.variables.into_iter().map(|(name, value)| format!("{name}={value}"));
        variables.map(|text| text.replace(',', "\\,")).chain(request.helm.set)
    };
    let mut untracked_values = Vec::new();
    for file in named_values_files(args).iter().filter(|file| file.is_file()) {
        if !Git::tracks(file).await {
            // Helm has already failed for a file that cannot be read.
            untracked_values.extend(squall_client::files::text(file));
        }
    }
    let flags = [args.set.as_slice(), &args.change.from_set].concat();
    SecretSources { secrets, flags, untracked_values, settings: requests.into_iter().flat_map(of_request).collect() }
}

fn named_values_files(args: &TestArgs) -> Vec<PathBuf> {
    let values = [args.values.as_slice(), &args.change.from_values].concat();
    HelmOptions { values, ..HelmOptions::default() }.values_files()
}

/// A check runs regardless of the change if the user names it, or if any failed request counts.
fn selection(args: &TestArgs) -> Selection {
    if args.exhaustive || !args.only.is_empty() || args.fail_on == FailOn::Any {
        Selection::All
    } else {
        Selection::Altered
    }
}

/// Opens the cache of results. A test without it is only slower.
fn open_cache(args: &TestArgs, boundary: &Boundary) -> Option<Cache> {
    let is_wanted = !args.no_cache && args.backend != TestBackend::Processes && squall_lab::simulator::is_available();
    is_wanted.then(|| Cache::of_user(boundary))?.inspect_err(|error| progress::print(Progress::CacheFailed(error))).ok()
}

/// Returns the backend for the targets without real programs.
fn backend(requested: TestBackend, models: &[Model]) -> Result<Backend, Failure> {
    match (requested, models.iter().flat_map(|model| &model.programs).next()) {
        (TestBackend::Processes, _) => Ok(Backend::Processes),
        (_, Some(program)) if !squall_platform::linux::IS_AVAILABLE => Err(usage_error(format!(
            "real programs need Linux, but {program}; add --process-images off to simulate them"
        ))),
        (TestBackend::Simulation, Some(program)) => Err(usage_error(format!(
            "a simulation cannot run real programs, but {program}; remove --backend simulation, or add \
             --process-images off to replace the programs by simulated containers"
        ))),
        (TestBackend::Auto | TestBackend::Simulation, _) if squall_lab::simulator::is_available() => {
            Ok(Backend::Simulation)
        }
        (TestBackend::Simulation, _) => {
            Err(usage_error("the simulation needs the squall binary next to this one, which was not found"))
        }
        (TestBackend::Auto, _) => {
            line_error(
                "note: the simulation needs the squall binary, which was not found; running in real time instead",
            );
            Ok(Backend::Processes)
        }
    }
}

async fn run_checks(
    session: &Session<'_>,
    Subject { models, mut history, skipped, files, shortfalls }: Subject,
    options: Options,
    outputs: &Outputs<'_>,
    repository: &Repository,
) -> Result<(), Failure> {
    let directory = run_directory()?;
    let options = Options { directory: directory.path().to_owned(), ..options };
    if let Some(shard) = outputs.args.shard {
        shards::run(shard, models, options).await;
        return Ok(());
    }
    outputs.withdraw_earlier_results(repository)?;
    for program in models.iter().flat_map(|model| &model.programs) {
        line_error(&visible(&format!("real program: {program}; use --process-images off to simulate it")));
    }
    let mut outcome =
        squall_manifest_test::test(models, &options, history.as_mut(), progress::start(outputs.args)).await;
    outcome.warnings.splice(0..0, shortfalls.warnings);
    outcome.untested.extend(shortfalls.untested);
    outcome.warnings.extend(options.boundary.downloads.temporary_failures());
    outcome.existing_gaps =
        if outputs.args.change.allow_existing_gaps { ExistingGaps::Allow } else { ExistingGaps::Block };
    outcome.files = files;
    // Yield so that a pending signal is handled before anything is written.
    tokio::task::yield_now().await;
    outputs.apply_baseline(&mut outcome, repository).await?;
    let mut report = Report::new(&outcome, &skipped, repository);
    report.add_effects(&outcome, &options.secrets);
    let delivery = if outputs.args.diff { Delivery::Patch } else { Delivery::Files };
    let edits = Edits::find(&outcome, repository, outputs.started, &options.secrets, delivery).await;
    edits.add_to(&mut report);
    report.quote_sources(&options.boundary);
    report.redact(&mut outcome.runs, &options.secrets);
    let args = outputs.args;
    let edited = (args.fix && session.stage.get() == Stage::Testing).then(|| fixes::apply(&edits));
    if let Some(Ok(files @ [_, ..])) = edited.as_ref().map(|edited| edited.as_deref()) {
        outputs.print_before_edits(&report);
        fixes::print_summary(&report, files);
        session.stage.set(Stage::Edited);
        return Ok(());
    }
    session.stage.set(Stage::Reported);
    outputs.write(&report, &outcome, repository)?;
    if report.verdict != Verdict::Pass && (report.tested() > 0 || report.replay().is_some()) {
        let command = replay::command(&report, &outcome, &options).await;
        line_error(&visible(&format!("the runs are in {}", directory.keep().display())));
        command.iter().for_each(|line| line_error(line));
    }
    if let Some(files) = edited.transpose()? {
        fixes::print_summary(&report, &files);
    }
    let code =
        if args.diff { fixes::print_patch(args, &edits, &options.secrets, &report)? } else { exit_code(args, &report) };
    match code {
        0 => Ok(()),
        code => Err(Failure::silent().with_code(code)),
    }
}

fn run_directory() -> Result<RunDirectory, Failure> {
    RunDirectory::create().map_err(|error| {
        Failure::error(format!("creating a directory for the runs: {error}; set TMPDIR to another one"))
            .with_code(INCONCLUSIVE)
    })
}

fn is_selected(args: &TestArgs, check: Check) -> bool {
    // The rollout of a change is its upgrade.
    let is_implied = check.has_two_versions() && args.only.contains(&Check::Rollout);
    (args.only.is_empty() || args.only.contains(&check) || is_implied) && !args.skip.contains(&check)
}

fn request(args: &TestArgs, working_directory: &Path) -> Request {
    let request = Request {
        paths: args.paths.iter().chain(&args.filename).cloned().collect(),
        namespace: args.namespace.clone(),
        helm: HelmOptions {
            values: args.values.clone(),
            set: args.set.clone(),
            release: args.release.clone(),
            kube_version: args.kube_version.clone(),
            api_versions: args.api_versions.clone(),
            ..HelmOptions::default()
        },
        variables: args.variables.iter().cloned().collect(),
        exclude: args.exclude.clone(),
        tool: args.change.deploy_tool,
        finds_values: !old_version::is_one_installation(&args.change),
        shared: Arc::new(SharedSettings {
            environments: args.environment.clone(),
            definitions: args.crds.clone(),
            operators: Vec::new(),
        }),
        ..Request::default()
    };
    let named = NamedPaths {
        manifests: [request.paths.as_slice(), &args.change.from].concat(),
        files: [named_values_files(args), args.crds.clone()].concat(),
        allowed: args.allow_path.clone(),
    };
    let mut boundary = sources::boundary(working_directory, &named);
    boundary.is_offline = args.offline;
    boundary.allows_commands = args.allow_commands;
    Request { boundary, ..request }
}

fn settings(args: &TestArgs, project: &Project, working_directory: &Path) -> Result<Context, Failure> {
    let version = args.kube_version.as_ref().or(project.kube_version.as_ref());
    let directory = working_directory.join(&project.directory);
    Ok(Context {
        facts: project.apps.clone(),
        programs: ProgramPolicy {
            mode: args.process_images,
            project: directory.canonicalize().unwrap_or(directory),
            allowed: args.allow_path.clone(),
        },
        kubernetes_minor: version.map(|version| project::minor_version(version)).transpose().map_err(usage_error)?,
        cluster: project.cluster.clone(),
        edge: project.edge.clone(),
        availability: project.availability.clone(),
        assumptions: project.assumptions,
        enforced_rules: project.enforce.iter().map(|rule| rule.id()).collect(),
        pod_security: match args.pod_security {
            Some(standard) => [(ANY_NAMESPACE.to_owned(), standard)].into(),
            None => project.pod_security.clone(),
        },
    })
}

const fn has_baseline(args: &TestArgs) -> bool {
    args.baseline.is_some() || args.write_baseline.is_some()
}

fn exit_code(args: &TestArgs, report: &Report) -> u8 {
    let has_losses = report.workloads.iter().flat_map(|workload| &workload.rows).any(|row| row.has_losses());
    let has_advice = report.findings.iter().any(FindingReport::is_open);
    let fails = match args.fail_on {
        // A baseline cannot list advice or lost requests as known. With a baseline, only new errors therefore fail the
        // test.
        FailOn::Any => report.verdict == Verdict::Fail || (!has_baseline(args) && (has_losses || has_advice)),
        FailOn::Errors => report.verdict == Verdict::Fail,
        FailOn::Fixable => report.findings.iter().any(|finding| finding.fails() && finding.fix.is_some()),
        FailOn::Never => return 0,
    };
    match fails {
        true if report.verdict != Verdict::Inconclusive => 1,
        _ if report.is_incomplete() => INCONCLUSIVE,
        _ => 0,
    }
}

/// Returns an error about the flags or the input. Control characters are escaped, because the text may quote file names
/// and manifests.
fn usage_error(text: impl AsRef<str>) -> Failure {
    Failure::error(without_url_credentials(text.as_ref()).lines().map(visible).collect::<Vec<_>>().join("\n"))
        .with_code(EXIT_USAGE)
}
