//! `squall explore`: tests a controller by crashing it at each write and delaying its watches.

use std::path::{Path, PathBuf};

use squall_api::manifest;
use squall_client::files;
use squall_cluster::own_name;
use squall_ctl_commands::cli::Global;
use squall_ctl_commands::failure::{EXIT_USAGE, Failure};
use squall_ctl_commands::inputs::checksum;
use squall_ctl_commands::interruption::{Interruption, has_earlier_result, on_own_thread};
use squall_ctl_commands::output::{line, line_error, text};
use squall_explore::{
    self as explore, Document, MANIFEST_DIRS, ManifestSource, Options, Outcome, Progress, Project, Report,
    ReproduceCommand,
};
use squall_lab::series::Series;

use crate::cli::ExploreArgs;

/// The default number of parallel clusters per CPU, up to `MAX_CLUSTERS`. Several clusters fit on one CPU because they
/// are mostly idle.
const CLUSTERS_PER_CPU: usize = 3;
const MAX_CLUSTERS: usize = 16;
/// The default config file, which `--new` also writes.
const CONFIG_FILE: &str = "explore.yaml";
/// Progress is printed each time this many fault plans have run.
const PROGRESS_INTERVAL: usize = 25;
/// The exit code when there is no verdict.
const EXIT_INCONCLUSIVE: u8 = 4;

/// Runs the command.
pub async fn run(global: &Global, args: ExploreArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let unfinished = Report { interrupted: true, ..Report::default() };
    if !args.merge.is_empty() {
        let paths = args.merge.clone();
        let report = match interruption.run(on_own_thread(move || merge_reports(&paths))).await {
            Ok(merged) => merged?.map_err(|failure| failure.with_code(EXIT_USAGE))?,
            Err(_) => unfinished,
        };
        let missing = report.series.as_ref().and_then(Series::missing);
        return finish(&args, &report, missing.map(|missing| format!("the reports have {missing}")).as_deref());
    }
    let config = load_config(global, &args).map_err(|failure| failure.with_code(EXIT_USAGE))?;
    if args.new && Path::new(CONFIG_FILE).exists() {
        return Err(Failure::usage("explore", format!("{CONFIG_FILE} exists; --new does not replace it")));
    }
    // The report of an earlier run must not stand for a run that gets killed.
    if let Some(path) = args.junit.as_ref().filter(|path| !args.new && has_earlier_result(path)) {
        write_quietly(path, &unfinished.junit(None))?;
    }
    let dir = tempfile::Builder::new().prefix("squall-explore-").tempdir().map_err(Failure::error)?;
    let default_parallelism =
        std::thread::available_parallelism().map_or(1, usize::from).saturating_mul(CLUSTERS_PER_CPU).min(MAX_CLUSTERS);
    let options = Options {
        parallelism: args.clusters.map_or(default_parallelism, usize::from),
        dir: dir.path().to_owned(),
        plans: args.plan.clone(),
        repeats: args.repeat.into(),
        shrinks: !args.no_shrink && args.plan.is_empty(),
        shard: args.shard,
        max_plans: args.plans,
        time_budget: args.time_limit,
        cancel: Default::default(),
        command: reproduce_command(global, &args),
    };
    if args.new {
        write(Path::new(CONFIG_FILE), &interruption.run(Box::pin(explore::describe(&config, &options))).await??)?;
        let flags = args.sandbox.to_args().switch("builtin", args.builtin);
        line(&flags.into_iter().fold(format!("{} explore {CONFIG_FILE}", own_name()), |command, flag| {
            format!("{command} {}", flag.display())
        }));
        return Ok(());
    }
    let interrupted = async {
        interruption.wait().await;
        options.cancel.cancel();
        std::future::pending().await
    };
    let report = tokio::select! {
        report = explore::explore(&config, &options, print_progress) => report?,
        never = interrupted => never,
    };
    let series = args.shard.map(|shard| Series::new(checksum(&inputs(&options.command)), Some(shard)));
    finish(&args, &Report { series, ..report }, None)
}

fn is_manifest(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| ["yaml", "yml", "json"].iter().any(|it| extension.eq_ignore_ascii_case(it)))
}

fn read(path: &Path) -> Result<String, Failure> {
    files::text(path).map_err(|error| Failure::error(format!("reading {}: {error}", path.display())))
}

/// Builds the test configuration from the config file, the flags and the manifests.
fn load_config(global: &Global, args: &ExploreArgs) -> Result<Project, Failure> {
    let (file, program) = match args.program.as_slice() {
        [] if args.builtin => (None, &[][..]),
        [] if Path::new(CONFIG_FILE).exists() => (Some(Path::new(CONFIG_FILE)), &[][..]),
        [] => return Err(Failure::usage("explore", format!("specify the controller to run, or create {CONFIG_FILE}"))),
        [file, program @ ..] if is_manifest(Path::new(file)) => (Some(Path::new(file)), program),
        program => (None, program),
    };
    let read_config = |file: &Path| Project::read(&read(file)?, &file.display().to_string()).map_err(Failure::error);
    let mut config = file.map(read_config).transpose()?.unwrap_or_default();
    if let Some((first, rest)) = program.split_first() {
        // The program runs in the config file's directory, so make its path absolute.
        let absolute = std::path::absolute(first).ok().filter(|_| file.is_some() && first.contains('/'));
        config.run = [&[absolute.map_or_else(|| first.clone(), |path| path.display().to_string())], rest].concat();
    }
    if args.builtin != config.run.is_empty() {
        return Err(Failure::usage(
            "explore",
            "specify either a controller (as an argument, or with `run` in the config file) or --builtin",
        ));
    }
    let dir = file.and_then(Path::parent).filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    config.dir = std::path::absolute(dir).map_err(Failure::error)?;
    config.namespace = global.namespace.clone().unwrap_or(config.namespace);
    config.service_account = args.service_account.clone().or(config.service_account);
    config.sandbox = args.sandbox;
    config.without.extend(&args.without);
    config.ignore.extend(args.ignore.iter().cloned());
    (config.settle_time, config.idle_timeout) =
        (args.settle_time.unwrap_or(config.settle_time), args.idle_timeout.unwrap_or(config.idle_timeout));
    config.only = Some(args.steps.clone()).filter(|steps| !steps.is_empty());
    match (file, args.filename.as_slice()) {
        (None, []) => config.add_manifests(&discover_manifests()?, ManifestSource::Discovered),
        (_, paths) => config.add_manifests(&read_manifests(paths, dir)?, ManifestSource::Named),
    }
    args.then
        .iter()
        .try_for_each(|line| config.add_step(line))
        .and_then(|()| config.validate())
        .map_err(Failure::error)?;
    Ok(config)
}

/// Returns the manifest files in a directory, sorted by name.
fn manifest_files(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|it| it.path()).filter(|it| is_manifest(it) && it.is_file()).collect();
    paths.sort();
    paths
}

fn document(path: &Path, used: &mut manifest::Footprint) -> Result<Document, Failure> {
    let file = path.strip_prefix(".").unwrap_or(path).display().to_string();
    let objects = manifest::documents_within(&read(path)?, used)
        .map_err(|problem| Failure::error(format!("{file}: {problem}")))?;
    Ok(Document { file, objects })
}

/// Reads the manifests in the conventional project directories. Skips files that do not parse, such as templates.
fn discover_manifests() -> Result<Vec<Document>, Failure> {
    let mut used = manifest::Footprint::default();
    let paths = MANIFEST_DIRS.iter().flat_map(|dir| manifest_files(Path::new(dir)));
    let documents = paths.filter_map(|path| document(&path, &mut used).ok()).collect();
    used.check().map_err(|problem| Failure::error(format!("reading the project's manifests: {problem}")))?;
    Ok(documents)
}

/// Reads the manifests that the user passed with `-f`. The test steps run in `dir`, so the paths are made absolute
/// unless `dir` is the current directory.
fn read_manifests(paths: &[PathBuf], dir: &Path) -> Result<Vec<Document>, Failure> {
    let files = paths.iter().flat_map(|path| if path.is_dir() { manifest_files(path) } else { vec![path.clone()] });
    let absolute = |path: PathBuf| if dir == Path::new(".") { Ok(path) } else { std::path::absolute(path) };
    let mut used = manifest::Footprint::default();
    files.map(|path| document(&absolute(path).map_err(Failure::error)?, &mut used)).collect()
}

/// Returns the command line that repeats this exploration, split at the point where more flags can be inserted.
fn reproduce_command(global: &Global, args: &ExploreArgs) -> ReproduceCommand {
    let mut argv = vec![own_name().to_owned(), "explore".to_owned()];
    let has_flags = args.program.iter().any(|arg| arg.starts_with('-'));
    let trailing = if has_flags { [&["--".to_owned()], args.program.as_slice()].concat() } else { Vec::new() };
    argv.extend(
        args.program.iter().filter(|_| !has_flags).cloned().chain(args.builtin.then(|| "--builtin".to_owned())),
    );
    argv.extend(args.sandbox.to_args().into_iter().map(|flag| flag.to_string_lossy().into_owned()));
    let mut add =
        |flag: &str, values: Vec<String>| argv.extend(values.into_iter().flat_map(|it| [flag.to_owned(), it]));
    add("-n", global.namespace.iter().cloned().collect());
    add("-f", args.filename.iter().map(|path| path.display().to_string()).collect());
    add("--then", args.then.clone());
    add("--service-account", args.service_account.iter().cloned().collect());
    add("--without", args.without.iter().map(|part| format!("{part:?}").to_lowercase()).collect());
    add("--ignore", args.ignore.clone());
    add("--settle-time", args.settle_time.map(squall_api::duration::format).into_iter().collect());
    add("--idle-timeout", args.idle_timeout.map(squall_api::duration::format).into_iter().collect());
    add("--clusters", args.clusters.iter().map(u8::to_string).collect());
    ReproduceCommand { args: argv, trailing }
}

fn print_progress(event: Progress<'_>) {
    line_error(&match event {
        Progress::BaselineRecorded { writes, plans } => {
            format!("the run without faults made {writes} writes; {plans} plans")
        }
        Progress::PlanFinished { result: tried, done, total: all } => match tried.outcome {
            Outcome::Fail => format!("{done}/{all}  {} fails", tried.plan),
            _ if done % PROGRESS_INTERVAL == 0 => format!("{done}/{all}"),
            Outcome::Pass | Outcome::Missed => return,
        },
        Progress::Shrinking(_) => "shrinking: looking for fewer steps that cause the same failure".to_owned(),
    });
}

/// Returns the arguments and files that determine the plans. The number of clusters does not.
fn inputs(command: &ReproduceCommand) -> Vec<String> {
    let arguments = command.args.iter().skip(1).take_while(|word| *word != "--clusters");
    arguments.chain(&command.trailing).cloned().chain([CONFIG_FILE.to_owned()]).collect()
}

fn merge_reports(paths: &[PathBuf]) -> Result<Report, Failure> {
    let mut all = Report::default();
    for path in paths {
        let invalid =
            |error| Failure::error(format!("{} is not a report from \"explore -o json\": {error}", path.display()));
        let report: Report = serde_json::from_str(&read(path)?).map_err(invalid)?;
        all.program.clone_from(&report.program);
        match (&mut all.series, &report.series) {
            (Some(known), Some(other)) => {
                known.merge(other).map_err(|error| Failure::error(format!("{}: {error}", path.display())))?;
            }
            (known, other) => *known = known.take().or_else(|| other.clone()),
        }
        all.merge(report);
    }
    Ok(all)
}

fn finish(args: &ExploreArgs, report: &Report, missing_shards: Option<&str>) -> Result<(), Failure> {
    match args.output {
        Some(_) => line(&serde_json::to_string_pretty(report).map_err(Failure::error)?),
        None => text(&report.text()),
    }
    args.junit.iter().try_for_each(|path| write(path, &report.junit(missing_shards)))?;
    match (report.findings.is_empty(), report.is_inconclusive()) {
        (false, _) => Err(Failure::silent()),
        (true, true) => Err(Failure::silent().with_code(EXIT_INCONCLUSIVE)),
        (true, false) => missing_shards.map_or(Ok(()), |text| Err(Failure::error(text).with_code(EXIT_INCONCLUSIVE))),
    }
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    write_quietly(path, text)?;
    line_error(&format!("wrote {}", path.display()));
    Ok(())
}

fn write_quietly(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))
}
