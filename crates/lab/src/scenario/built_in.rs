//! The built-in scenarios: embedded copies of `examples/chaos` and the manifests that they use, with the same directory
//! layout.

use std::path::{Path, PathBuf};

use anyhow::Context;

use super::Scenario;

/// A path relative to `examples/` and the file's contents.
type File = (&'static str, &'static str);

macro_rules! files {
    ($($path:literal),* $(,)?) => {
        &[$(($path, include_str!(concat!("../../../../examples/", $path)))),*]
    };
}

/// Every built-in scenario, in the order of `squall chaos list`.
const SCENARIOS: &[File] = files![
    "chaos/client-interrupted.yaml",
    "chaos/client-interrupted-every-step.yaml",
    "chaos/controller-killed.yaml",
    "chaos/controller-paused.yaml",
    "chaos/raft-leader-paused.yaml",
    "chaos/lagging-apiserver.yaml",
    "chaos/held-watch.yaml",
    "chaos/late-successor.yaml",
    "chaos/leader-isolated.yaml",
    "chaos/quorum-lost.yaml",
    "chaos/node-isolated.yaml",
    "chaos/nodes-apart.yaml",
    "chaos/deaf-node.yaml",
    "chaos/bad-version.yaml",
    "chaos/clock-skew.yaml",
    "chaos/late-endpoints.yaml",
    "chaos/user-storm.yaml",
    "chaos/disk-trouble.yaml",
    "chaos/stateful-set-isolated.yaml",
    "chaos/daemon-set-node-killed.yaml",
    "chaos/job-interrupted.yaml",
    "chaos/clock-jumps.yaml",
    "chaos/volume-moves.yaml",
    "chaos/nodes-replaced.yaml",
];

/// The manifests that the scenarios' commands use.
const MANIFESTS: &[File] = files![
    "careful/controller-long-hook.yaml",
    "careful/controller.yaml",
    "careful/deployment-long-hook.yaml",
    "careful/deployment.yaml",
    "chapter/kubia-deployment-and-service-v1.yaml",
    "chapter/kubia-deployment-v1.yaml",
    "chapter/kubia-deployment-v2.yaml",
    "chapter/kubia-deployment-v3-with-readinesscheck.yaml",
];

/// Returns the names of all built-in scenarios, in the order in which they are listed.
pub fn names() -> impl Iterator<Item = &'static str> {
    SCENARIOS.iter().map(|(path, _)| name(path))
}

fn name(path: &'static str) -> &'static str {
    path.trim_start_matches("chaos/").trim_end_matches(".yaml")
}

/// Returns the built-in scenario with this name, or `None` if there is none. The scenario expects its files where
/// [`unpack`] writes them.
pub fn find(scenario_name: &str, dir: &Path) -> Option<Result<Scenario, String>> {
    let (path, text) = SCENARIOS.iter().find(|(path, _)| name(path) == scenario_name)?;
    Some(Scenario::read(text, path, &scenario_dir(dir)))
}

/// Returns the directory of the built-in scenarios once their files are unpacked into `dir`.
#[must_use]
pub fn scenario_dir(dir: &Path) -> PathBuf {
    dir.join("chaos")
}

/// Writes the scenarios' manifests to `dir`.
pub fn unpack(dir: &Path) -> anyhow::Result<()> {
    let chaos = scenario_dir(dir);
    std::fs::create_dir_all(&chaos).with_context(|| format!("creating {}", chaos.display()))?;
    for (path, text) in MANIFESTS {
        let path = dir.join(path);
        let parent = path.parent().unwrap_or(dir);
        std::fs::create_dir_all(parent).with_context(|| format!("creating {}", parent.display()))?;
        std::fs::write(&path, text).with_context(|| format!("writing {}", path.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_scenarios_parse_and_match_file_names() {
        for scenario_name in names() {
            let scenario = find(scenario_name, Path::new(".")).unwrap().unwrap();
            assert_eq!(scenario.name, scenario_name);
            assert!(scenario.explain.len() > 100, "{scenario_name} has no explanation");
        }
    }

    #[test]
    fn every_example_scenario_is_built_in() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/chaos");
        let file_count = std::fs::read_dir(dir).unwrap().count();
        assert_eq!(file_count, names().count());
    }
}
