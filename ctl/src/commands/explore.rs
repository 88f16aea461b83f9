//! `squall explore`: tests a controller by crashing it at each write and delaying its watches.

use std::path::{Path, PathBuf};

use squall_api::manifest;
use squall_client::files;
use squall_cluster::own_name;
use squall_lab::explore::{self, Choice, Document, News, Options, Outcome, PLACES, Report, Subject};

use crate::cli::{ExploreArgs, Global};
use crate::failure::{Failure, MISUSED};
use crate::interruption::Interruption;
use crate::output::{line, line_error, text};

/// The default number of parallel clusters per CPU, and the upper limit. The clusters are mostly idle.
const FOR_EACH: usize = 3;
const MOST: usize = 16;
/// The default config file, which `--new` also writes.
const FILE: &str = "explore.yaml";
/// Progress is printed after this many plans.
const PROGRESS: usize = 25;
/// The exit code when no fault was triggered.
const INCONCLUSIVE: u8 = 4;

/// Runs the command.
pub async fn run(global: &Global, args: ExploreArgs) -> Result<(), Failure> {
    if !args.merge.is_empty() {
        return finish(&args, &merged(&args.merge).map_err(|failure| failure.with_code(MISUSED))?);
    }
    let subject = load_config(global, &args).map_err(|failure| failure.with_code(MISUSED))?;
    if args.new && Path::new(FILE).exists() {
        return Err(Failure::usage("explore", format!("{FILE} exists; --new does not replace it")));
    }
    let mut interruption = Interruption::listen()?;
    let folder = tempfile::Builder::new().prefix("squall-explore-").tempdir().map_err(Failure::error)?;
    let lanes = std::thread::available_parallelism().map_or(1, usize::from).saturating_mul(FOR_EACH).min(MOST);
    let options = Options {
        lanes: args.clusters.map_or(lanes, usize::from),
        folder: folder.path().to_owned(),
        plans: args.plan.clone(),
        repeats: args.repeat.into(),
        shard: args.shard,
        most: args.plans,
        time: args.time,
        enough: Default::default(),
        command: command(global, &args),
    };
    let work = async {
        if !args.new {
            return finish(&args, &explore::explore(&subject, &options, tell).await?);
        }
        write(Path::new(FILE), &explore::describe(&subject, &options).await?)?;
        line(&format!("{} explore {FILE}{}", own_name(), if args.own { " --builtin" } else { "" }));
        Ok(())
    };
    let interrupted = async {
        interruption.wait().await;
        options.enough.cancel();
        std::future::pending().await
    };
    tokio::select! {
        done = work => done,
        never = interrupted => never,
    }
}

fn is_manifest(path: &Path) -> bool {
    path.extension()
        .is_some_and(|extension| ["yaml", "yml", "json"].iter().any(|it| extension.eq_ignore_ascii_case(it)))
}

fn read(path: &Path) -> Result<String, Failure> {
    files::text(path).map_err(|error| Failure::error(format!("reading {}: {error}", path.display())))
}

/// Builds the test configuration from the config file, the flags and the manifests.
fn load_config(global: &Global, args: &ExploreArgs) -> Result<Subject, Failure> {
    let (file, program) = match args.words.as_slice() {
        [] if args.own => (None, &[][..]),
        [] if Path::new(FILE).exists() => (Some(Path::new(FILE)), &[][..]),
        [] => return Err(Failure::usage("explore", format!("specify the controller to run, or create {FILE}"))),
        [file, program @ ..] if is_manifest(Path::new(file)) => (Some(Path::new(file)), program),
        program => (None, program),
    };
    let of_file = |file: &Path| Subject::read(&read(file)?, &file.display().to_string()).map_err(Failure::error);
    let mut subject = file.map(of_file).transpose()?.unwrap_or_default();
    if let Some((first, rest)) = program.split_first() {
        // The program runs in the config file's directory, so make its path absolute.
        let placed = std::path::absolute(first).ok().filter(|_| file.is_some() && first.contains('/'));
        subject.run = [&[placed.map_or_else(|| first.clone(), |path| path.display().to_string())], rest].concat();
    }
    if args.own != subject.run.is_empty() {
        return Err(Failure::usage("explore", "specify either a controller (as an argument, or with `run` in the config file) or --builtin"));
    }
    let folder = file.and_then(Path::parent).filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    subject.folder = std::path::absolute(folder).map_err(Failure::error)?;
    subject.namespace = global.namespace.clone().unwrap_or(subject.namespace);
    subject.service_account = args.service_account.clone().or(subject.service_account);
    subject.without.extend(&args.without);
    subject.ignore.extend(args.ignore.iter().cloned());
    (subject.quiet, subject.patience) =
        (args.quiet.unwrap_or(subject.quiet), args.patience.unwrap_or(subject.patience));
    subject.only = Some(args.steps.clone()).filter(|steps| !steps.is_empty());
    match (file, args.filename.as_slice()) {
        (None, []) => subject.take(&found(), Choice::Found),
        (_, paths) => subject.take(&named(paths, folder)?, Choice::Named),
    }
    args.then.iter().try_for_each(|line| subject.then(line)).and_then(|()| subject.check()).map_err(Failure::error)?;
    Ok(subject)
}

/// Returns the manifest files in a directory, sorted by name.
fn listed(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|it| it.path()).filter(|it| is_manifest(it) && it.is_file()).collect();
    paths.sort();
    paths
}

fn document(path: &Path) -> Result<Document, Failure> {
    let file = path.strip_prefix(".").unwrap_or(path).display().to_string();
    let objects = manifest::documents(&read(path)?).map_err(|problem| Failure::error(format!("{file}: {problem}")))?;
    Ok(Document { file, objects })
}

/// Reads the manifests in the conventional project directories. Skips files that do not parse, such as templates.
fn found() -> Vec<Document> {
    PLACES.iter().flat_map(|place| listed(Path::new(place))).filter_map(|path| document(&path).ok()).collect()
}

/// Reads the manifests that the user passed with `-f`, with paths that are valid for steps run in `dir`.
fn named(paths: &[PathBuf], folder: &Path) -> Result<Vec<Document>, Failure> {
    let files = paths.iter().flat_map(|path| if path.is_dir() { listed(path) } else { vec![path.clone()] });
    let placed = |path: PathBuf| if folder == Path::new(".") { Ok(path) } else { std::path::absolute(path) };
    files.map(|path| document(&placed(path).map_err(Failure::error)?)).collect()
}

/// Returns the command line that repeats this exploration, split at the point where more flags can be inserted.
fn command(global: &Global, args: &ExploreArgs) -> (Vec<String>, Vec<String>) {
    let mut words = vec![own_name().to_owned(), "explore".to_owned()];
    let has_flags = args.words.iter().any(|word| word.starts_with('-'));
    let rest = if has_flags { [&["--".to_owned()], args.words.as_slice()].concat() } else { Vec::new() };
    words.extend(args.words.iter().filter(|_| !has_flags).cloned().chain(args.own.then(|| "--builtin".to_owned())));
    let mut add =
        |flag: &str, values: Vec<String>| words.extend(values.into_iter().flat_map(|it| [flag.to_owned(), it]));
    add("-n", global.namespace.iter().cloned().collect());
    add("-f", args.filename.iter().map(|path| path.display().to_string()).collect());
    add("--then", args.then.clone());
    add("--service-account", args.service_account.iter().cloned().collect());
    add("--without", args.without.iter().map(|part| format!("{part:?}").to_lowercase()).collect());
    add("--ignore", args.ignore.clone());
    add("--settle-time", args.quiet.map(squall_api::duration::format).into_iter().collect());
    add("--idle-timeout", args.patience.map(squall_api::duration::format).into_iter().collect());
    add("--clusters", args.clusters.iter().map(u8::to_string).collect());
    (words, rest)
}

fn tell(news: News<'_>) {
    line_error(&match news {
        News::Learned(writes, plans) => format!("{writes} writes without faults; {plans} plans"),
        News::Tried(tried, done, all) => match tried.outcome {
            Outcome::Fail => format!("{done}/{all}  {} fails", tried.plan),
            _ if done % PROGRESS == 0 => format!("{done}/{all}"),
            Outcome::Pass | Outcome::Missed => return,
        },
        News::Shrinking(_) => "shrinking: looking for fewer steps that cause the same failure".to_owned(),
    });
}

fn merged(paths: &[PathBuf]) -> Result<Report, Failure> {
    let mut all = Report::default();
    for path in paths {
        let wrong = |error| Failure::error(format!("{} is not a report from \"explore -o json\": {error}", path.display()));
        let report: Report = serde_json::from_str(&read(path)?).map_err(wrong)?;
        all.program.clone_from(&report.program);
        all.merge(report);
    }
    Ok(all)
}

fn finish(args: &ExploreArgs, report: &Report) -> Result<(), Failure> {
    match args.output {
        Some(_) => line(&serde_json::to_string_pretty(report).map_err(Failure::error)?),
        None => text(&report.text()),
    }
    args.junit.iter().try_for_each(|path| write(path, &report.junit()))?;
    match (report.findings.is_empty(), report.is_inconclusive()) {
        (false, _) => Err(Failure::silent()),
        (true, true) => Err(Failure::silent().with_code(INCONCLUSIVE)),
        (true, false) => Ok(()),
    }
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| Failure::error(format!("writing {}: {error}", path.display())))?;
    line_error(&format!("wrote {}", path.display()));
    Ok(())
}
