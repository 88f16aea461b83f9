//! The command line of `helm template`.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{bail, ensure};
use squall_api::Kind;

use crate::sources::request::{HelmOptions, Request};
use crate::sources::tool::{Invocation, Network, Tool};
use crate::sources::{download, paths};
use crate::target::DEFAULT_RELEASE;

/// The flag that leaves out the hooks of `helm test`.
pub const SKIP_TESTS: &str = "--skip-tests";
/// The Kubernetes version that Squall's apiserver reports.
const KUBERNETES_VERSION: &str = "1.36.0";

/// Returns the release name.
pub fn release(options: &HelmOptions) -> &str {
    options.release.as_deref().unwrap_or(DEFAULT_RELEASE)
}

/// Fails if a values file does not exist, or if reading it is not permitted. This is checked up front, so that the
/// error is not blamed on a chart.
pub fn check_values_files(request: &Request) -> anyhow::Result<()> {
    for file in request.helm.values_files() {
        check_values_source(&file, request)?;
        ensure!(has_scheme(&file) || file.exists(), "the values file {file:?} does not exist");
    }
    Ok(())
}

/// Checks that Helm is permitted to read values from `file`, which can also be a URL.
pub fn check_values_source(file: &Path, request: &Request) -> anyhow::Result<()> {
    let name = file.to_string_lossy();
    if download::is_url(&name) {
        ensure!(!request.boundary.is_offline, "the values at {name} are not downloaded, because --offline is set");
    } else if has_scheme(file) {
        // A Helm plugin handles such a URL, and could read anything. So accept the URL only from the command line.
        ensure!(request.boundary.is_typed(file), "only --values can name the values {file:?}, which need a plugin");
    } else if name.contains(['"', '\n', '\r']) {
        // Helm parses the flag as CSV, so with these characters it could read a different, unchecked file.
        bail!("Helm cannot read the values file {file:?}; remove quotes and line breaks from its name");
    } else {
        request.boundary.check(file)?;
    }
    Ok(())
}

fn has_scheme(file: &Path) -> bool {
    file.to_string_lossy().contains("://")
}

/// Returns the command that renders a chart as a release. `chart` must be a copy with only permitted files.
pub fn template(chart: &Path, release: &str, request: &Request) -> Invocation {
    let options = &request.helm;
    let mut command = Invocation::new(Tool::Helm, Network::unless_offline(request.boundary.is_offline))
        .args(["template", "--include-crds", SKIP_TESTS, "--namespace", request.default_namespace()])
        .args(["--kube-version", options.kube_version.as_deref().unwrap_or(KUBERNETES_VERSION)]);
    for version in served_api_versions().iter().chain(&options.api_versions) {
        command = command.args(["--api-versions", version]);
    }
    for file in options.values_files() {
        command = command.arg("--values").arg(if has_scheme(&file) { file } else { paths::as_argument(&file) });
    }
    command
        .args(options.set.iter().flat_map(|value| ["--set", value]))
        .args(options.set_string.iter().flat_map(|value| ["--set-string", value]))
        .args(options.is_upgrade.then_some("--is-upgrade"))
        .args(options.skips_schema.then_some("--skip-schema-validation"))
        .args(["--", release])
        .arg(paths::as_argument(chart))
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
        let args: Vec<_> = command.arguments.iter().map(|word| word.to_string_lossy()).collect();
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
