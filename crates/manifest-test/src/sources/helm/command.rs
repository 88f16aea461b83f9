//! The command line of `helm template`.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::ensure;
use squall_api::Kind;
use tokio::process::Command;

use crate::sources::paths;
use crate::sources::request::{HelmOptions, Request};

/// The release name, unless the user chooses another one.
const DEFAULT_RELEASE: &str = "test";
/// The Kubernetes version that Squall's apiserver reports.
const KUBERNETES_VERSION: &str = "1.36.0";

/// Returns the release name.
pub fn release(options: &HelmOptions) -> &str {
    options.release.as_deref().unwrap_or(DEFAULT_RELEASE)
}

/// Fails if a values file does not exist. This is checked up front, so that the error is not blamed on a chart.
pub fn check_values_files(options: &HelmOptions) -> anyhow::Result<()> {
    for file in &options.values {
        // Helm also accepts URLs, and several files separated by commas.
        let is_one_file = !file.to_string_lossy().contains([':', ',']);
        ensure!(!is_one_file || file.exists(), "the values file {file:?} does not exist");
    }
    Ok(())
}

/// Returns the command that renders a chart as a release.
pub fn template(chart: &Path, release: &str, request: &Request) -> Command {
    let options = &request.helm;
    let mut command = Command::new("helm");
    command.args(["template", "--include-crds", "--skip-tests", "--namespace", request.default_namespace()]);
    command.args(["--kube-version", options.kube_version.as_deref().unwrap_or(KUBERNETES_VERSION)]);
    for version in served_api_versions().iter().chain(&options.api_versions) {
        command.args(["--api-versions", version]);
    }
    for file in &options.values {
        command.arg("--values").arg(file);
    }
    for value in &options.set {
        command.args(["--set", value]);
    }
    for value in &options.set_string {
        command.args(["--set-string", value]);
    }
    command.args(options.is_upgrade.then_some("--is-upgrade"));
    command.args(["--", release]).arg(paths::as_argument(chart));
    // The result must not depend on the cluster that the user happens to be connected to.
    command.env("KUBECONFIG", "/nonexistent/kubeconfig");
    for variable in ["HELM_NAMESPACE", "HELM_KUBECONTEXT", "HELM_KUBEAPISERVER", "HELM_DEBUG"] {
        command.env_remove(variable);
    }
    command
}

/// Returns the values of `.Capabilities.APIVersions` during a real installation, such as `policy/v1` and
/// `policy/v1/PodDisruptionBudget`.
fn served_api_versions() -> BTreeSet<String> {
    let infos = Kind::ALL.iter().map(|kind| kind.info());
    infos.flat_map(|info| [info.api_version(), format!("{}/{}", info.api_version(), info.kind)]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn helm_gets_the_same_capabilities_as_an_installation() {
        let helm = HelmOptions { api_versions: vec!["example.com/v1".to_owned()], ..HelmOptions::default() };
        let command = template(Path::new("-web"), "test", &Request { helm, ..Request::default() });
        let args: Vec<_> = command.as_std().get_args().map(|word| word.to_string_lossy()).collect();
        let line = args.join(" ");
        for expected in [
            "--include-crds --skip-tests --namespace default --kube-version 1.",
            "--api-versions apiregistration.k8s.io/v1 ",
            "--api-versions policy/v1 ",
            "--api-versions policy/v1/PodDisruptionBudget ",
            "--api-versions example.com/v1 -- test ./-web",
        ] {
            assert!(line.contains(expected), "{expected} is not in {line}");
        }
    }
}
