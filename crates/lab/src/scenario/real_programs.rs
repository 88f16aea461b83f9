//! Finds the real programs of a scenario. They cannot run on a virtual clock, so they need separate processes.

use std::path::Path;

use serde_json::Value;
use squall_api::core::v1::Pod;
use squall_api::manifest;

use super::{Arm, Images, Scenario, Step};

/// The prefix of an image that names a real program.
const PROCESS_IMAGE: &str = "process:";

/// Describes the first real program that a scenario runs, if any.
pub fn find(scenario: &Scenario) -> Option<String> {
    let mut steps = scenario.arms.iter().flat_map(Arm::all_steps);
    steps.find(|step| matches!(step, Step::Program(_))).map(describe).or_else(|| find_beside_clients(scenario))
}

/// Like [`find`], but leaves out the programs of `client` steps, which can be bridged into a simulation.
pub fn find_beside_clients(scenario: &Scenario) -> Option<String> {
    let mut steps = scenario.arms.iter().flat_map(Arm::all_steps);
    let in_step = steps.find_map(|step| {
        let runs_program = match step {
            Step::Run(_) => true,
            Step::Apply(apply) => serde_json::to_string(&apply.objects).is_ok_and(|text| has_process_image(&text)),
            Step::Ctl(ctl) => {
                let is_image = |arg: &String| arg.split('=').any(|part| part.starts_with(PROCESS_IMAGE));
                ctl.args.iter().any(|arg| is_image(arg) || has_process_image(arg))
                    || manifest_paths(&ctl.args).any(|path| path_has_process_image(&scenario.dir.join(path)))
            }
            _ => false,
        };
        runs_program.then(|| describe(step))
    });
    in_step.or_else(|| in_catalog(scenario))
}

/// Describes the real program that an image of a pod names, if any.
#[must_use]
pub fn real_pod(pod: &Pod) -> Option<String> {
    let mut containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
    let image = &containers.find(|container| container.image.starts_with(PROCESS_IMAGE))?.image;
    Some(format!("the image {image} runs a real program"))
}

fn describe(step: &Step) -> String {
    format!("the step \"{step}\" runs a real program")
}

fn in_catalog(scenario: &Scenario) -> Option<String> {
    let images = match scenario.images.as_ref()? {
        Images::Inline(images) => images.clone(),
        Images::File(path) => {
            let catalog: Value = manifest::typed(&squall_client::files::text(scenario.dir.join(path)).ok()?).ok()?;
            catalog.get("images")?.as_array()?.iter().filter_map(Value::as_object).cloned().collect()
        }
    };
    let is_set = |value: &Value| !matches!(value, Value::Null | Value::Bool(false));
    let image =
        images.iter().find(|image| ["process", "real"].iter().any(|key| image.get(*key).is_some_and(is_set)))?;
    Some(format!("the image {} runs a real program", image.get("name").and_then(Value::as_str).unwrap_or("?")))
}

/// Returns the files and directories from which a command reads manifests.
fn manifest_paths(args: &[String]) -> impl Iterator<Item = &str> {
    let separate = args.windows(2).filter(|pair| pair[0] == "-f" || pair[0] == "--filename").map(|pair| &*pair[1]);
    separate.chain(args.iter().filter_map(|arg| arg.strip_prefix("--filename=").or_else(|| arg.strip_prefix("-f="))))
}

/// Searches a manifest, or the manifests in a directory. A file that cannot be read makes its command fail later.
fn path_has_process_image(path: &Path) -> bool {
    let in_file = |path: &Path| squall_client::files::text(path).is_ok_and(|text| has_process_image(&text));
    in_file(path) || std::fs::read_dir(path).into_iter().flatten().flatten().any(|entry| in_file(&entry.path()))
}

/// Returns whether YAML or JSON has an `image` field that names a real program.
fn has_process_image(text: &str) -> bool {
    let is_separator = |character: char| character.is_whitespace() || "\"':".contains(character);
    text.match_indices(PROCESS_IMAGE).any(|(at, _)| text[..at].trim_end_matches(is_separator).ends_with("image"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_found_in_steps_manifests_and_catalogs() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("real.yaml"), "containers:\n- image: 'process:./web'\n").unwrap();
        std::fs::write(dir.path().join("plain.yaml"), "# One process: web\nimage: web\n").unwrap();
        std::fs::write(dir.path().join("images.yaml"), "images: [{name: web, process: {command: [web]}}]").unwrap();
        for (images, step, needs_processes) in [
            ("null", "ctl: apply -f plain.yaml", false),
            ("[{name: web}]", "sleep: 1s", false),
            ("null", "ctl: apply -f real.yaml", true),
            ("null", "ctl: apply --filename=.", true),
            ("null", "ctl: 'set image deployment/web web=process:./web'", true),
            (
                "null",
                "apply: {apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{image: 'process:a'}]}}",
                true,
            ),
            ("null", "run: ./controller, as: controller", true),
            ("[{name: web, real: true}]", "sleep: 1s", true),
            ("[{name: web, real: false}]", "sleep: 1s", false),
            ("images.yaml", "sleep: 1s", true),
            ("[{name: web, process: {command: [web]}}]", "sleep: 1s", true),
        ] {
            let text =
                format!("name: a\ntitle: t\nexplain: e\nimages: {images}\narms: [{{name: a, steps: [{{{step}}}]}}]");
            let scenario = Scenario::read(&text, "x.yaml", dir.path()).unwrap();
            assert_eq!(find(&scenario).is_some(), needs_processes, "{text}");
        }
    }
}
