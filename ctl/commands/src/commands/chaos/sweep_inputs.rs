//! Turns the flags of `squall chaos sweep` into the updates to sweep, and its settings.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use clap::CommandFactory;
use squall_cluster::own_name;
use squall_lab::scenario::{Ctl, Exit, Program, Step};
use squall_lab::series::Series;
use squall_server::flags::ClientAccess;
use squall_sweep::cell::Afterwards;
use squall_sweep::row::OVERLAP;
use squall_sweep::secrets::Secrets;
use squall_sweep::step::Writes;
use squall_sweep::subject::{Manifests, Subject, chapter};
use squall_sweep::sweeper::{Requests, Settings};
use squall_sweep::update::Update;

use super::find;
use super::run::{DEFAULT_SEED, check_images_of, mutant_of, select_arm};
use crate::cli::{Cli, Global, SweepArgs};
use crate::cluster_selection::names_an_entry;
use crate::failure::Failure;
use crate::inputs::checksum;
use crate::run_cluster;

/// How long a command may take in virtual time, and a program in real time.
const TIMEOUT: Duration = Duration::from_secs(600);

/// Returns the updates. The built-in files must have been unpacked into `files`.
pub async fn updates(args: &SweepArgs, global: &Global, files: &Path) -> Result<Vec<Update>, Failure> {
    let mut updates = if args.update.is_empty() {
        let scenario = match &args.scenario {
            Some(name_or_path) => find(name_or_path, files)?,
            None => chapter(files)?,
        };
        let name = scenario.name.clone();
        check_images_of(&scenario, &name)?;
        Update::of_arms(&select_arm(scenario, &name, args.arm.as_deref())?).map_err(Failure::error)?
    } else {
        let update = subject(args, global).await?.update();
        select_arm(update.setup.clone(), "the command line", args.arm.as_deref())?;
        vec![update]
    };
    let second = args.repair.as_deref().or(args.next.as_deref()).map(step_of_line).transpose()?;
    if args.pairs && args.fault.iter().any(|fault| fault == OVERLAP) {
        return Err(Failure::error("the row overlap cannot be one of a pair; leave out --pairs"));
    }
    for update in &mut updates {
        let Update { setup, client, afterwards, .. } = update;
        let cluster = &mut setup.cluster;
        cluster.recovery = args.recovery.unwrap_or(cluster.recovery);
        cluster.lean &= !args.check_store;
        if args.check_store && cluster.checkers == 0 {
            (cluster.checkers, cluster.readers, cluster.watchers) = (1, 1, 1);
        }
        if cluster.checkers > 0 && setup.arms.iter().any(|arm| arm.namespace() == "default") {
            return Err(Failure::error(
                "the clients that check the store write in the namespace default, so the update needs another",
            ));
        }
        *afterwards = match (&second, &args.next) {
            (_, Some(_)) => Afterwards::Next,
            (Some(_), None) => Afterwards::Repair,
            (None, None) if args.no_repair => Afterwards::Nothing,
            (None, None) => Afterwards::Repeat,
        };
        if *afterwards != Afterwards::Repeat {
            client.repair = Vec::from_iter(second.clone());
        }
        client.repair_after = args.next_after.unwrap_or_default();
        if args.expect_failure {
            update.expect_failure();
        }
    }
    Ok(updates)
}

/// Returns the settings for sweeping these updates.
pub fn settings(args: &SweepArgs, global: &Global, updates: &[Update]) -> Result<Settings, Failure> {
    let arguments = arguments(args, global.namespace.as_deref());
    let selection = Vec::from_iter(arguments.iter().cloned().chain(args.quick.then(|| "--quick".to_owned())));
    Ok(Settings {
        command: format!("{} chaos sweep", own_name()),
        series: Series::new(checksum(&selection), args.shard),
        arguments,
        backend: args.backend,
        seed: args.seed.unwrap_or(DEFAULT_SEED),
        mutant: mutant_of(&updates.first().context("there is no update")?.setup, args.mutant.as_deref())?,
        access: access(args)?,
        faults: args.fault.clone(),
        duration: args.duration,
        writes: if args.all_writes { Writes::All } else { Writes::Decisions },
        requests: match &args.service {
            Some(name) => Requests::Service(name.clone()),
            None if args.update.is_empty() => Requests::OfScenario,
            None => Requests::ChangedWorkloads,
        },
        timeout: args.timeout,
        ignored: args.ignore.clone(),
        secrets: secrets(args),
    })
}

async fn subject(args: &SweepArgs, global: &Global) -> Result<Subject, Failure> {
    let namespace = global.namespace.as_deref();
    let command = step_of(&args.update)?;
    if !command.is_mutating() {
        return Err(Failure::error("the command changes nothing; name an update, like: apply -f v2.yaml"));
    }
    let fallback = namespace.unwrap_or(if args.check_store { "update" } else { "default" });
    let manifests = match global.extension.filter(|_| !args.filename.is_empty()) {
        Some(extension) => (extension.load_manifests)(&args.filename, fallback).await?,
        None => Manifests::read(&args.filename)?,
    };
    let install = args.install.as_deref().map(step_of_line).transpose()?;
    Ok(Subject {
        namespace: namespace.unwrap_or_else(|| manifests.namespace(fallback)).to_owned(),
        timeout: args.timeout.unwrap_or(TIMEOUT),
        dir: std::env::current_dir().context("finding the working directory")?,
        manifests,
        install,
        command,
    })
}

/// Returns the step that runs a command.
fn step_of(words: &[String]) -> Result<Step, Failure> {
    let parse =
        |args: &[String]| Cli::from_args(["ctl".into()].into_iter().chain(args.iter().map(Into::into)).collect());
    let own = match words {
        [first, rest @ ..] if first == "squall" || first == "ctl" => rest,
        [first, ..] if first == "kubectl" && !is_installed(first) => {
            return Err(Failure::error("kubectl is not in PATH; install it, or write ctl for Squall's own client"));
        }
        [first, ..] if first.starts_with('-') || Cli::command().find_subcommand(first).is_some() => words,
        _ => return Ok(Step::Program(Program::new(words.to_vec()))),
    };
    // The command would refuse these flags too, but the map would show a refused repair as a fault of the update.
    if parse(own).is_ok_and(|cli| cli.global.dir.is_some() || names_an_entry(&cli.global)) {
        return Err(run_cluster::refusal());
    }
    Ok(Step::Ctl(Ctl { args: own.to_vec(), background: None, exit: Exit::Success }))
}

fn is_installed(program: &str) -> bool {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).any(|dir| dir.join(program).is_file())
}

/// Like [`step_of`], for the value of a flag. A shell runs it if it has more than words and quotes.
fn step_of_line(line: &str) -> Result<Step, Failure> {
    let words = shlex::split(line).filter(|words| !words.is_empty());
    let words = words
        .ok_or_else(|| Failure::error(format!("{line:?} is no command: it is empty, or has unbalanced quotes")))?;
    let has_operator = words.iter().any(|word| ["&&", "||", "|", ";"].contains(&word.as_str()) || word.ends_with(';'));
    Ok(match step_of(&words)? {
        own @ Step::Ctl(_) if !has_operator => own,
        program if !line.contains(|letter| "&|;<>$`*?~\n".contains(letter)) && !words[0].contains('=') => program,
        _ => Step::Program(Program::new(["sh", "-c", line].map(str::to_owned).into())),
    })
}

/// Returns what the user allows a program, with canonical paths.
fn access(args: &SweepArgs) -> anyhow::Result<ClientAccess> {
    let canonical = |path: &PathBuf| path.canonicalize().with_context(|| format!("--allow-path {}", path.display()));
    if let Some(name) = args.access.allow_env.iter().find(|name| std::env::var_os(name).is_none()) {
        anyhow::bail!("--allow-env: the variable {} is not set", name.split('=').next().unwrap_or_default());
    }
    let allow_path = args.access.allow_path.iter().map(canonical).collect::<anyhow::Result<_>>()?;
    Ok(ClientAccess { allow_path, ..args.access.clone() })
}

/// Returns the secret values that the user passes to the client.
fn secrets(args: &SweepArgs) -> Secrets {
    let mut secrets = Secrets::default();
    args.access.allow_env.iter().flat_map(std::env::var).for_each(|value| secrets.add(&value));
    for words in args
        .install
        .iter()
        .chain(&args.repair)
        .chain(&args.next)
        .filter_map(|line| shlex::split(line))
        .chain([args.update.clone()])
    {
        secrets.add_assignments(&words);
    }
    secrets
}

/// Returns the arguments that determine what happens in a cell.
fn arguments(args: &SweepArgs, namespace: Option<&str>) -> Vec<String> {
    let mut words = Vec::from_iter(args.scenario.clone());
    let single = [
        ("--arm", args.arm.clone()),
        ("--install", args.install.clone()),
        ("--repair", args.repair.clone()),
        ("--next", args.next.clone()),
        ("--next-after", args.next_after.map(squall_api::duration::format)),
        ("--service", args.service.clone()),
        ("--namespace", namespace.map(str::to_owned)),
        ("--for", args.duration.map(squall_api::duration::format)),
        ("--timeout", args.timeout.map(squall_api::duration::format)),
        ("--seed", args.seed.map(|seed| seed.to_string())),
        ("--recovery", args.recovery.map(|recovery| recovery.as_str().to_owned())),
        ("--mutant", args.mutant.clone()),
    ];
    let files = args.filename.iter().map(|path| ("-f", Some(path.display().to_string())));
    let faults = args.fault.iter().map(|fault| ("--fault", Some(fault.clone())));
    let ignored = args.ignore.iter().map(|field| ("--ignore", Some(field.clone())));
    let flags = files.chain(faults).chain(ignored).chain(single);
    words.extend(flags.filter_map(|(flag, value)| Some([flag.to_owned(), value?])).flatten());
    words.extend(args.access.to_args().into_iter().map(|word| word.to_string_lossy().into_owned()));
    let switches = [
        ("--all-writes", args.all_writes),
        ("--check-store", args.check_store),
        ("--no-repair", args.no_repair),
        ("--expect-failure", args.expect_failure),
        ("--", !args.update.is_empty()),
    ];
    words.extend(switches.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    words.extend(args.update.iter().cloned());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_commands_of_squall_are_no_programs() {
        for (line, expected) in [
            ("set image deployment/web web=v2", "ctl set image deployment/web web=v2"),
            ("ctl apply -f v2.yaml", "ctl apply -f v2.yaml"),
            ("squall apply --typo", "ctl apply --typo"),
            ("helm upgrade web ./chart --set a=b", "helm upgrade web ./chart --set a=b"),
            ("./apply -f x", "./apply -f x"),
            ("./apply -f a && ./check", "sh -c './apply -f a && ./check'"),
            ("TAG=v1 ./deploy.sh", "sh -c 'TAG=v1 ./deploy.sh'"),
        ] {
            assert_eq!(step_of_line(line).ok().map(|step| step.to_string()).as_deref(), Some(expected));
        }
    }

    #[test]
    fn own_command_cannot_name_a_cluster() {
        for flag in ["--kubeconfig prod", "--dir=prod", "--context prod", "--cluster prod", "-s https://127.0.0.1:1"] {
            for line in [format!("ctl {flag} delete service web"), format!("delete service web {flag}")] {
                assert!(step_of_line(&line).is_err(), "{line}");
            }
        }
    }
}
