//! Selects the cluster of every command, before the command runs.
//!
//! `--dir` names a cluster by its directory. `--kubeconfig`, `--context`, `--cluster` and `--server` name one by a
//! kubeconfig entry. Each form is translated into the other, so both mean the same to every command. Without these
//! flags, a command for objects follows [`crate::kubeconfig`], and a command for processes takes the nearest `.squall`.

use std::path::{Path, PathBuf};

use squall_client::{DIR, Kubeconfig};
use squall_cluster::{Cluster, has_remains, own_name};
use squall_kubeconfig::{Kubeconfigs, Overrides, Target};
use squall_objects::escape::shell_word;

use crate::cli::{Cli, ClusterCommand, Command, ConfigCommand, DownArgs, Global, Scope};
use crate::failure::{EXIT_USAGE, Failure};
use crate::kubeconfig;

/// The name of the kubeconfig in a cluster's directory.
const KUBECONFIG: &str = "kubeconfig";

/// The directory of a cluster on this machine. It need not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalCluster {
    pub dir: PathBuf,
    /// Whether a flag named the directory, or a file that leads to it. A context's name is the same in every cluster.
    pub is_named: bool,
}

impl LocalCluster {
    /// Returns what a suggested command line needs at its end to select the same cluster.
    pub fn flag(&self) -> String {
        if self.is_named { format!(" --dir {}", shell_word(&self.dir.display().to_string())) } else { String::new() }
    }
}

/// Checks that the flags name one cluster, which the command can use, and completes them: afterwards `--dir` is set for
/// a command that needs a directory, and `--kubeconfig` for one that needs a kubeconfig. Returns notes for the user.
pub fn select(Cli { command, global }: &mut Cli) -> Result<Vec<String>, Failure> {
    // For a command with a verdict, the usual exit code would mean that the verdict is bad.
    let is_usage_error = global.scope == Scope::None || matches!(command, Command::Chaos(_) | Command::Test(_));
    let refusal = |failure: Failure| if is_usage_error { failure.with_code(EXIT_USAGE) } else { failure };
    let mut notes = Vec::new();
    match global.scope {
        Scope::Api | Scope::Kubeconfig => global.kubeconfig = kubeconfig_of(global).map_err(refusal)?,
        Scope::Local | Scope::Destructive => {
            let cluster = local_cluster(global).map_err(refusal)?;
            let is_implied = !cluster.is_named && !names_an_entry(global);
            if is_implied && deletes_data(command) && (Cluster::exists(&cluster.dir) || has_remains(&cluster.dir)) {
                check_not_elsewhere(&cluster.dir, "--dir")?;
            }
            if is_implied && global.scope == Scope::Destructive && Cluster::exists(&cluster.dir) {
                notes.extend(other_kubeconfig(&cluster.dir).map(|other| {
                    let (other, dir) = (other.display(), cluster.dir.display());
                    format!("note: KUBECONFIG names another cluster ({other}); this command acts on the one in {dir}")
                }));
            }
            global.dir = cluster.is_named.then_some(cluster.dir);
        }
        Scope::Plan => check_plan(command, global).map_err(refusal)?,
        Scope::None if global.dir.is_some() => {
            return Err(refusal(Failure::error("--dir names a cluster, but this command uses no existing cluster")));
        }
        Scope::None => {}
    }
    notes.extend(ignored_flags(command, global));
    if matches!(global.scope, Scope::Plan | Scope::None) {
        (global.dir, global.kubeconfig, global.connection) = (None, None, Overrides::default());
    }
    Ok(notes)
}

/// Returns the directory of the cluster that the flags name, or else the default one.
pub fn local_cluster(global: &Global) -> Result<LocalCluster, Failure> {
    let preferred = global.dir.clone().map_or_else(default_dir, Ok)?;
    if !names_an_entry(global) {
        return Ok(LocalCluster { dir: preferred, is_named: global.dir.is_some() });
    }
    let named = |dir| Ok(LocalCluster { dir, is_named: true });
    let home = global.kubeconfig.as_deref().and_then(home_of);
    if let (Some(dir), Some(home)) = (&global.dir, &home)
        && !is_same_path(dir, home)
    {
        return Err(disagreement(global, dir));
    }
    // A cluster's own kubeconfig names the cluster even if the file is damaged, or is yet to be written.
    if let Some(file) = global.kubeconfig.as_ref().filter(|_| !global.connection.selects_cluster()) {
        let mut dirs = [Some(preferred.clone()), home].into_iter().flatten();
        if let Some(dir) = dirs.find(|dir| is_same_path(file, &dir.join(KUBECONFIG))) {
            return named(dir);
        }
    }
    let global = Global { kubeconfig: global.kubeconfig.clone().or_else(|| own_kubeconfig(global)), ..global.clone() };
    let target = kubeconfig::target(&global)?;
    if global.dir.is_some() {
        return if describes(&target, &preferred) { named(preferred) } else { Err(disagreement(&global, &preferred)) };
    }
    let homes = kubeconfig::files(&global).unwrap_or_default().into_iter().filter_map(|file| home_of(&file));
    let dir = homes.chain([preferred.clone()]).find(|dir| describes(&target, dir)).ok_or_else(|| not_local(&target))?;
    match is_same_path(&dir, &preferred) {
        true => Ok(LocalCluster { dir: preferred, is_named: global.kubeconfig.is_some() }),
        false => named(dir),
    }
}

/// Returns the directory of the cluster that a command for objects uses, if that cluster is on this machine.
pub fn cluster_behind(global: &Global) -> Option<PathBuf> {
    let target = kubeconfig::target(global).ok().filter(|_| !squall_platform::is_simulated())?;
    let homes = kubeconfig::files(global).unwrap_or_default().into_iter().filter_map(|file| home_of(&file));
    homes.chain(default_dir().ok()).find(|dir| describes(&target, dir))
}

/// Returns whether a command for processes selects this directory without a flag.
pub fn is_default(dir: &Path) -> bool {
    default_dir().is_ok_and(|default| is_same_path(&default, dir))
}

/// Returns the first file in `KUBECONFIG`, unless the variable names the cluster in `dir`.
pub fn other_kubeconfig(dir: &Path) -> Option<PathBuf> {
    let listed = kubeconfig::from_environment();
    let existing: Vec<PathBuf> = listed.iter().filter(|file| file.exists()).cloned().collect();
    let target = Kubeconfigs::read(&existing).and_then(|files| files.select(&Overrides::default()));
    let is_own = match target {
        // A copy of a cluster's directory has the same CA and addresses.
        Ok(Some(target)) => {
            let home = existing.iter().filter_map(|file| home_of(file)).find(|home| describes(&target, home));
            describes(&target, dir) && home.is_none_or(|home| is_same_path(&home, dir))
        }
        // A cluster's own kubeconfig names the cluster even if the file is damaged or missing.
        Ok(None) | Err(_) => listed.iter().all(|file| is_same_path(file, &dir.join(KUBECONFIG))),
    };
    listed.into_iter().next().filter(|_| !is_own)
}

/// Returns whether a command for processes deletes the data of a cluster or of a member.
const fn deletes_data(command: &Command) -> bool {
    matches!(command, Command::Cluster(ClusterCommand::Down(DownArgs { delete: true }) | ClusterCommand::Remove(_)))
}

/// Refuses to delete data in `dir` while the other commands show another cluster. `flag` would name `dir`.
fn check_not_elsewhere(dir: &Path, flag: &str) -> Result<(), Failure> {
    let Some(other) = other_kubeconfig(dir) else { return Ok(()) };
    let (other, dir) = (other.display(), shell_word(&dir.display().to_string()));
    Err(Failure::error(format!(
        "this command would delete data of the cluster in {dir}, but KUBECONFIG names another cluster ({other}); name \
         the one that you mean, for example with {flag} {dir}"
    )))
}

/// Returns the value that `--kubeconfig` must have, so that a command for objects follows `--dir`.
fn kubeconfig_of(global: &Global) -> Result<Option<PathBuf>, Failure> {
    let Some(dir) = &global.dir else { return Ok(global.kubeconfig.clone()) };
    if !dir.join(KUBECONFIG).is_file() {
        let (dir, name) = (dir.display(), own_name());
        return Err(Failure::error(format!(
            "there is no cluster in {dir}; start one with \"{name} cluster up --dir {dir}\""
        )));
    }
    local_cluster(global)?;
    Ok(global.kubeconfig.clone().or_else(|| own_kubeconfig(global)))
}

/// Returns the kubeconfig in `--dir`, unless `--context` names a context that only another file can have.
fn own_kubeconfig(global: &Global) -> Option<PathBuf> {
    let file = global.dir.as_ref()?.join(KUBECONFIG);
    let lacks = |context| Kubeconfigs::read(std::slice::from_ref(&file)).is_ok_and(|own| !own.has_context(context));
    let is_elsewhere = global.connection.context().is_some_and(lacks) && !kubeconfig::from_environment().is_empty();
    (!is_elsewhere).then_some(file)
}

/// Checks that the flags name no cluster but that of the plan.
fn check_plan(command: &Command, global: &Global) -> Result<(), Failure> {
    let plan = match command {
        Command::Cluster(ClusterCommand::Join(args)) => args.dir.as_path(),
        Command::Cluster(ClusterCommand::Leave(args)) => {
            if args.plan.is_none() && global.dir.is_none() && !names_an_entry(global) && args.plan().exists() {
                check_not_elsewhere(args.plan(), "--plan")?;
            }
            args.plan()
        }
        _ => return Ok(()),
    };
    let is_other_dir = global.dir.as_ref().is_some_and(|dir| !is_same_path(dir, plan));
    let is_other_entry = names_an_entry(global) && !kubeconfig::target(global).is_ok_and(|it| describes(&it, plan));
    match is_other_dir || is_other_entry {
        true => Err(Failure::error(format!(
            "this command acts on the cluster of {}, but the flags name another one; omit --dir, --kubeconfig and --context",
            plan.display()
        ))),
        false => Ok(()),
    }
}

/// Warns about the flags that choose a cluster or an identity, if the command uses none.
fn ignored_flags(command: &Command, global: &Global) -> Option<String> {
    let file = global.kubeconfig.as_ref().map(|_| "kubeconfig");
    let has_selected = |flag: &&str| {
        matches!(global.scope, Scope::Local | Scope::Destructive | Scope::Plan)
            && ["kubeconfig", "context", "cluster", "server"].contains(flag)
    };
    let sets_context = matches!(command, Command::Config(ConfigCommand::SetContext { .. }));
    let is_context_field = |flag: &&str| sets_context && ["cluster", "user"].contains(flag);
    let given = file.into_iter().chain(global.connection.given()).filter(|flag| !is_context_field(flag));
    let ignored: Vec<&str> = given.filter(|flag| !global.scope.uses(flag) && !has_selected(flag)).collect();
    let reason = match global.scope {
        Scope::None => "uses no existing cluster",
        Scope::Kubeconfig => "connects to no cluster",
        Scope::Api | Scope::Local | Scope::Destructive | Scope::Plan => "acts as the cluster's administrator",
    };
    (!ignored.is_empty()).then(|| format!("warning: ignoring --{}: this command {reason}", ignored.join(", --")))
}

/// Returns whether a flag names a kubeconfig, or a cluster in one.
pub fn names_an_entry(global: &Global) -> bool {
    global.kubeconfig.is_some() || global.connection.selects_cluster()
}

/// Returns the nearest `.squall` in the working directory or a parent. If there is none, returns the one that would be in
/// the working directory.
fn default_dir() -> Result<PathBuf, Failure> {
    let cwd = std::env::current_dir().map_err(anyhow::Error::from)?;
    Ok(squall_client::nearest_dir(&cwd).filter(|nearest| *nearest != cwd.join(DIR)).unwrap_or_else(|| DIR.into()))
}

/// Returns the cluster directory that a kubeconfig lies in. Those of a link proxy's clients are one level further down.
pub fn home_of(file: &Path) -> Option<PathBuf> {
    let resolved = if file.is_symlink() { file.canonicalize().ok()? } else { file.to_owned() };
    let parent = resolved.parent()?;
    let dirs = [Some(parent), parent.parent().filter(|_| parent.ends_with("run"))].into_iter().flatten();
    let mut dirs = dirs.map(|dir| if dir.as_os_str().is_empty() { Path::new(".") } else { dir });
    dirs.find(|dir| Cluster::exists(dir)).map(Path::to_owned)
}

/// Returns whether a kubeconfig entry is for the cluster in `dir`: it has that cluster's CA, and one of its addresses.
pub fn describes(target: &Target, dir: &Path) -> bool {
    let Ok(config) = Kubeconfig::read(&dir.join(KUBECONFIG)) else { return false };
    let (Ok(own), Ok(server), Ok(url)) = (config.current(), config.server(), target.url()) else { return false };
    let host = format!("https://{}:", url.host_str().unwrap_or_default());
    target.authority().is_ok_and(|authority| authority.is_none_or(|authority| authority == own.ca))
        && (server.starts_with(&host) || own.endpoints.iter().any(|endpoint| endpoint.starts_with(&host)))
}

/// Returns whether two paths lead to the same file, which need not exist.
pub fn is_same_path(one: &Path, other: &Path) -> bool {
    let resolve = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path)).ok();
    resolve(one).is_some_and(|one| Some(one) == resolve(other))
}

fn disagreement(global: &Global, dir: &Path) -> Failure {
    let file = global.kubeconfig.iter().filter(|file| !is_same_path(file, &dir.join(KUBECONFIG)));
    let flags: Vec<String> =
        file.map(|file| format!("--kubeconfig={}", file.display())).chain(global.connection.to_args()).collect();
    Failure::error(format!("{} does not name the cluster in {}; pass only one of them", flags.join(" "), dir.display()))
}

fn not_local(target: &Target) -> Failure {
    let server =
        target.url().map_or_else(|_| "an invalid address".to_owned(), |url| url.origin().ascii_serialization());
    Failure::error(format!(
        "this command manages a cluster on this machine, and found no directory for the one at {server}; if \"{} cluster \
         up\" created that cluster, name its directory with --dir",
        own_name()
    ))
}

#[cfg(test)]
mod tests {
    use squall_client::ClusterEntry;

    use super::*;
    use crate::cli::samples::{commands, parse};

    /// Two cluster directories, a copy of the kubeconfig of `b`, and the kubeconfig of a cluster elsewhere.
    struct Machine(tempfile::TempDir);

    impl Machine {
        fn new() -> Self {
            let machine = Self(tempfile::tempdir().unwrap());
            for (name, host) in [("a", "127.64.48.1"), ("b", "127.65.48.1"), ("remote", "192.0.2.1")] {
                let entry = ClusterEntry {
                    name: "squall".to_owned(),
                    endpoints: vec![format!("https://{host}:6443")],
                    ca: name.into(),
                    certificate: name.into(),
                    key: name.into(),
                    token: String::new(),
                    user: "admin".to_owned(),
                    namespace: "default".to_owned(),
                };
                std::fs::create_dir_all(machine.path(name).join("run")).unwrap();
                std::fs::write(machine.path(name).join(KUBECONFIG), Kubeconfig::of(&entry).to_text()).unwrap();
                if name != "remote" {
                    std::fs::write(machine.path(name).join("cluster.json"), "").unwrap();
                }
            }
            for copy in ["copy", "b/run/client-0.kubeconfig"] {
                std::fs::copy(machine.path("b/kubeconfig"), machine.path(copy)).unwrap();
            }
            std::os::unix::fs::symlink(machine.path("b/kubeconfig"), machine.path("link")).unwrap();
            machine
        }

        fn path(&self, name: &str) -> PathBuf {
            self.0.path().canonicalize().unwrap().join(name)
        }

        /// Returns the cluster that a command would work on, `ignored` or `refused`. `@` in `flags` is the directory.
        fn outcome(&self, words: &[String], flags: &str) -> String {
            let flags = flags.split(' ').map(|flag| flag.replace('@', self.path("").to_str().unwrap()));
            let flags: Vec<String> = flags.collect();
            let mut cli = parse(&[&flags, words].concat());
            let Ok(notes) = select(&mut cli) else { return "refused".to_owned() };
            let file = match cli.global.scope {
                Scope::Api | Scope::Kubeconfig => cli.global.kubeconfig.unwrap(),
                Scope::Local | Scope::Destructive => cli.global.dir.unwrap().join(KUBECONFIG),
                Scope::Plan | Scope::None => {
                    assert!(notes.iter().all(|note| note.starts_with("warning: ignoring --")), "{notes:?}");
                    assert_eq!(
                        notes.len(),
                        usize::from(flags.iter().any(|flag| flag.starts_with("--") && flag != "--dir"))
                    );
                    assert!(!local_cluster(&cli.global).unwrap().is_named);
                    return "ignored".to_owned();
                }
            };
            String::from_utf8(Kubeconfig::read(&file).unwrap().current().unwrap().ca).unwrap()
        }
    }

    #[test]
    fn flags_select_the_same_cluster_for_every_command() {
        let machine = Machine::new();
        // Each row has the outcome for a command for objects, for one for processes, and for one without a cluster.
        let table = [
            ("--dir @b", ["b", "b", "refused"]),
            ("--dir @b --context squall", ["b", "b", "refused"]),
            ("--dir @b --kubeconfig @copy", ["b", "b", "refused"]),
            ("--dir @b --server https://127.65.48.1:6443", ["b", "b", "refused"]),
            ("--kubeconfig @b/kubeconfig", ["b", "b", "ignored"]),
            ("--kubeconfig @b/kubeconfig --context squall", ["b", "b", "ignored"]),
            ("--kubeconfig @b/run/client-0.kubeconfig", ["b", "b", "ignored"]),
            ("--kubeconfig @link", ["b", "b", "ignored"]),
            ("--kubeconfig @copy", ["b", "refused", "ignored"]),
            ("--kubeconfig @remote/kubeconfig", ["remote", "refused", "ignored"]),
            ("--dir @a --kubeconfig @b/kubeconfig", ["refused"; 3]),
            ("--dir @a --kubeconfig @copy", ["refused"; 3]),
            ("--dir @a --kubeconfig @missing", ["refused"; 3]),
            ("--dir @a --context production", ["refused"; 3]),
            ("--dir @a --server https://127.65.48.1:6443", ["refused"; 3]),
        ];
        for (path, words) in commands() {
            for (flags, [objects, processes, none]) in table {
                let expected = match Scope::of(&path) {
                    // These commands have a `--dir` of their own, for the cluster that they create.
                    _ if path == "snapshot restore" && !flags.contains("--dir") => "refused",
                    _ if path == "chaos replay" => "ignored",
                    Scope::Api | Scope::Kubeconfig => objects,
                    Scope::Local | Scope::Destructive => processes,
                    Scope::Plan => "refused",
                    Scope::None => none,
                };
                assert_eq!(machine.outcome(&words, flags), expected, "{flags} {path}");
            }
        }
    }

    #[test]
    fn no_command_of_a_run_can_name_another_cluster() {
        let machine = Machine::new();
        let own = machine.path("b/run/client-0.kubeconfig");
        let is_accepted = |words: &[String], flags: &str| {
            let flags = flags.split_whitespace().map(|flag| flag.replace('@', machine.path("").to_str().unwrap()));
            let mut cli = parse(&[&Vec::from_iter(flags), words].concat());
            let result = crate::run_cluster::confine_to(&own, &mut cli.global).and_then(|()| select(&mut cli));
            assert!(result.is_err() || cli.global.dir.iter().all(|dir| *dir == machine.path("b")), "{words:?}");
            result.is_ok()
        };
        for (path, words) in commands().into_iter().filter(|(path, _)| Scope::of(path) != Scope::None) {
            for flags in [
                "--dir @a",
                "--kubeconfig @a/kubeconfig",
                "--kubeconfig @remote/kubeconfig",
                "--dir @b --kubeconfig @remote/kubeconfig",
                "--kubeconfig @copy --server https://127.64.48.1:6443",
            ] {
                assert!(!is_accepted(&words, flags), "{flags} {path}");
            }
            for flags in ["--dir @b", "--kubeconfig @copy", "--kubeconfig @link --context squall"] {
                let is_possible =
                    Scope::of(&path) != Scope::Plan && (path != "snapshot restore" || flags == "--dir @b");
                assert_eq!(is_accepted(&words, flags), is_possible, "{flags} {path}");
            }
        }
    }

    #[test]
    fn kubeconfig_of_a_new_cluster_agrees_with_its_directory() {
        let mut cli = parse(&["cluster", "up", "--dir=new", "--kubeconfig=./new/kubeconfig"].map(str::to_owned));
        assert_eq!(select(&mut cli).unwrap(), [""; 0]);
        assert_eq!(cli.global.dir, Some("new".into()));
    }
}
