//! Finds the kubeconfig files of a command, and the cluster that they select.

use std::path::{Path, PathBuf};

use squall_client::Kubeconfig;
use squall_cluster::own_name;
use squall_kubeconfig::{Kubeconfigs, ServiceAccount, Target};
use squall_platform::{is_simulated, process};

use crate::cli::{Global, Intent};
use crate::failure::Failure;
use crate::request_log;

/// If this variable is `off`, no command uses `~/.kube/config` or a pod's service account by default.
const FALLBACK_VARIABLE: &str = "SQUALL_KUBECONFIG_FALLBACK";

/// Returns the cluster and the user of a command.
pub fn target(global: &Global) -> Result<Target, Failure> {
    let paths = paths(global)?;
    paths.iter().for_each(|path| request_log::config_loaded(global.verbosity, path));
    if paths.is_empty() && global.connection.context().is_some() {
        return Err(no_cluster(global));
    }
    let selected = Kubeconfigs::read(&paths)?.select(&global.connection)?;
    let account = may_fall_back(global).then(ServiceAccount::find).flatten();
    let Some(mut target) = selected.or_else(|| Some(account.as_ref()?.target(&global.connection))) else {
        return Err(paths.first().map_or_else(|| no_cluster(global), |path| no_context(path)));
    };
    // In a pod, kubectl defaults to the pod's namespace.
    if target.namespace.is_none() && !target.is_squall() {
        target.namespace = account.and_then(|account| account.namespace());
    }
    Ok(target)
}

/// Returns the kubeconfig files of a command. There is at least one.
pub fn files(global: &Global) -> Result<Vec<PathBuf>, Failure> {
    Some(paths(global)?).filter(|paths| !paths.is_empty()).ok_or_else(|| no_cluster(global))
}

/// Returns the files listed in `KUBECONFIG`.
pub fn from_environment() -> Vec<PathBuf> {
    let listed = process::var("KUBECONFIG").unwrap_or_default();
    std::env::split_paths(&listed).filter(|path| !path.as_os_str().is_empty()).collect()
}

/// Returns the files of the first source that is present: `--kubeconfig`, `KUBECONFIG`, `.squall` or `~/.kube/config`.
fn paths(global: &Global) -> Result<Vec<PathBuf>, Failure> {
    if let Some(path) = &global.kubeconfig {
        return Ok(vec![process::resolve(path)]);
    }
    let listed = from_environment();
    if !listed.is_empty() {
        return Ok(listed.iter().map(process::resolve).filter(|path| path.exists()).collect());
    }
    let home = process::var("HOME").filter(|home| !home.is_empty() && may_fall_back(global));
    let home = home.map(|home| Path::new(&home).join(".kube/config")).filter(|path| path.exists());
    let cwd = std::env::current_dir().map_err(anyhow::Error::from)?.join(process::resolve(""));
    let local = Kubeconfig::find(None, Vec::new(), &cwd).ok().filter(|_| !global.is_kubectl_plugin);
    Ok(match (local, home, global.connection.context()) {
        (Some(local), Some(home), Some(context)) if !Kubeconfigs::read(&local)?.has_context(context) => vec![home],
        (Some(local), ..) => local,
        (None, home, _) => home.into_iter().collect(),
    })
}

/// Returns whether the command may use the cluster that kubectl uses by default.
fn may_fall_back(global: &Global) -> bool {
    global.intent != Intent::SquallOnly
        && !is_simulated()
        && process::var(FALLBACK_VARIABLE).is_none_or(|value| value != "off")
}

fn no_context(path: &Path) -> Failure {
    Failure::error(format!("{} has no current context with a cluster; select one with --context", path.display()))
}

fn no_cluster(global: &Global) -> Failure {
    if let Some(path) = from_environment().first() {
        return Failure::error(format!("no cluster found: KUBECONFIG names {}, which does not exist", path.display()));
    }
    let home = match global.intent {
        Intent::SquallOnly => "this command never falls back to ~/.kube/config".to_owned(),
        _ if may_fall_back(global) => "there is no ~/.kube/config".to_owned(),
        _ => format!("{FALLBACK_VARIABLE} is off"),
    };
    let hint = "pass a kubeconfig with --kubeconfig or KUBECONFIG";
    if global.is_kubectl_plugin {
        return Failure::error(format!("no cluster found: {home}; {hint}"));
    }
    Failure::error(format!(
        "no cluster found: no .squall/kubeconfig in this directory or its parents, and {home}; start a cluster with \
         \"{} cluster up\", or {hint}",
        own_name()
    ))
}
