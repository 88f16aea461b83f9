//! Reads scenarios from YAML. Reports each error with its line and column.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};
use serde_saphyr::{Location, Spanned};
use squall_api::{duration, manifest};
use squall_referee::evidence::Floor;
use squall_server::faults::mutants::Mutant;

use super::check::StepValidator;
use super::matrix::{self, Expansion, Matrix, combinations, substitute};
use super::step::{Expectation, Step};
use super::{Arm, ClusterConfig, Images, Scenario};

/// Returns the default time limit of a scenario.
const fn limit() -> Duration {
    Duration::from_secs(180)
}

/// Returns the default recovery time of a scenario.
const fn settle() -> Duration {
    Duration::from_secs(60)
}

/// A scenario for `squall chaos run`: what users do, which faults occur, and what must be true at the end.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ScenarioFile {
    /// The name of the scenario.
    name: String,
    /// A one-sentence summary.
    title: String,
    /// What the scenario shows.
    #[serde(default)]
    explain: String,
    /// The cluster to start.
    #[serde(default)]
    cluster: ClusterConfig,
    /// The time limit for all steps.
    #[serde(default = "limit", with = "duration")]
    #[schemars(with = "String")]
    limit: Duration,
    /// How long the cluster may take to recover after all faults are healed.
    #[serde(default = "settle", with = "duration")]
    #[schemars(with = "String")]
    settle: Duration,
    /// The name of a mutant, which disables the safety mechanism that this scenario tests. `--mutant own` enables the
    /// mutant, and the scenario must then fail.
    #[serde(default, deserialize_with = "known_mutant")]
    mutant: Option<String>,
    /// Whether a fault may have no effect without making the run inconclusive.
    #[serde(default)]
    faults_may_miss: bool,
    /// Simulated images in addition to the built-in images.
    images: Option<Images>,
    /// The arms of the scenario. Each arm is a list of steps, and all arms run concurrently.
    #[schemars(with = "Vec<ArmForm>", length(min = 1))]
    arms: Vec<Spanned<ArmForm>>,
}

/// An arm: a list of steps that run in order, concurrently with the other arms.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[schemars(rename = "Arm")]
struct ArmForm {
    /// The name of the arm.
    name: String,
    /// A namespace that several arms can share. Defaults to the arm's name.
    namespace: Option<String>,
    /// Creates one arm for each combination of values, and replaces `${key}` by the value.
    #[serde(default)]
    for_each: Matrix,
    /// The steps, in order.
    #[schemars(with = "Vec<Step>")]
    steps: Vec<Spanned<Step>>,
    /// The conditions that must hold at the end.
    #[serde(default)]
    #[schemars(with = "Vec<Expectation>")]
    expect: Vec<Spanned<Expectation>>,
    /// Whether failed client requests are expected in this arm and do not degrade the verdict.
    #[serde(default)]
    clients_may_fail: bool,
    /// Whether the arm may end with a stuck rollout without degrading the verdict.
    #[serde(default)]
    rollouts_may_be_stuck: bool,
    /// The minimum numbers of ready pods that workloads must keep.
    #[serde(default)]
    never_fewer: Vec<Floor>,
}

fn known_mutant<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let Some(name) = Option::<String>::deserialize(deserializer)? else { return Ok(None) };
    if Mutant::of(&name).is_some() {
        return Ok(Some(name));
    }
    let known = Mutant::ALL.map(Mutant::as_str).join(", ");
    Err(de::Error::custom(format!("unknown mutant {name:?}; known mutants: {known}")))
}

/// An error message and its location in the file.
type LocatedError = (Location, String);

impl Scenario {
    /// Parses a scenario. `file` is the file name for error messages, and `dir` is the working directory of the
    /// scenario's commands.
    pub fn read(text: &str, file: &str, dir: &Path) -> Result<Self, String> {
        let read: ScenarioFile = manifest::typed(text).map_err(|error| error.in_file(file))?;
        let scenario = validate_scenario(read, dir)
            .map_err(|(at, problem)| format!("{file}:{}:{}: {problem}", at.line(), at.column()))?;
        scenario.check_link_ends().map(|()| scenario).map_err(|problem| format!("{file}: {problem}"))
    }
}

fn validate_scenario(file: ScenarioFile, dir: &Path) -> Result<Scenario, LocatedError> {
    let mut arms: Vec<Arm> = Vec::new();
    let mut names = BTreeSet::new();
    let mut expansion = Expansion::default();
    for form in file.arms {
        let at = form.referenced;
        for arm in expand_arm(form.value, at, &file.cluster, dir, &mut expansion)? {
            if !names.insert(arm.name.clone()) {
                return Err((at, format!("duplicate arm name {:?}", arm.name)));
            }
            arms.push(arm);
        }
    }
    if arms.is_empty() {
        return Err((Location::UNKNOWN, "a scenario needs at least one arm".to_owned()));
    }
    Ok(Scenario {
        name: file.name,
        title: file.title,
        explain: file.explain.trim_end().to_owned(),
        cluster: file.cluster,
        limit: file.limit,
        settle: file.settle,
        mutant: file.mutant,
        arms,
        faults_may_miss: file.faults_may_miss,
        images: file.images,
        dir: dir.to_owned(),
    })
}

/// Returns one arm for each combination of the `forEach` values.
fn expand_arm(
    mut form: ArmForm,
    at: Location,
    cluster: &ClusterConfig,
    dir: &Path,
    expansion: &mut Expansion,
) -> Result<Vec<Arm>, LocatedError> {
    let for_each = std::mem::take(&mut form.for_each);
    let arm = validate_arm(form, cluster, dir)?;
    // The debug form contains all text of the arm, so its length is a measure of the arm's size.
    let bytes = format!("{arm:?}").len().saturating_mul(matrix::count(&for_each));
    expansion.add(bytes).map_err(|problem| (at, problem))?;
    let fill = |values: Vec<(&str, &str)>| {
        // The arm's name is also its default namespace, so make it a valid namespace name.
        let name = substitute(&arm.name, &values, expansion)?.replace([':', '_'], "-").to_lowercase();
        let steps = substitute(&arm.steps, &values, expansion)?;
        let expect = substitute(&arm.expect, &values, expansion)?;
        Ok(Arm { name, steps, expect, ..arm.clone() })
    };
    combinations(&for_each).map(fill).collect::<Result<_, String>>().map_err(|problem| (at, problem))
}

/// Validates the steps and expectations of an arm, and names its unnamed faults.
fn validate_arm(form: ArmForm, cluster: &ClusterConfig, dir: &Path) -> Result<Arm, LocatedError> {
    let mut validator = StepValidator::new(cluster);
    let mut steps = Vec::new();
    for Spanned { value: step, referenced: at, .. } in form.steps {
        let translated = match step {
            Step::ChaosMesh(file) => file
                .translate(dir)
                .map_err(|problem| (at, problem))?
                .into_iter()
                .map(Box::new)
                .map(Step::Fault)
                .collect(),
            other => vec![other],
        };
        for mut step in translated {
            validator.check(&mut step).map_err(|problem| (at, problem))?;
            steps.push(step);
        }
    }
    let mut expect = Vec::new();
    for Spanned { value: expectation, referenced: at, .. } in form.expect {
        validator.check_condition(&expectation.condition).map_err(|problem| (at, problem))?;
        expect.push(expectation);
    }
    let ArmForm { name, namespace, clients_may_fail, rollouts_may_be_stuck, never_fewer, .. } = form;
    Ok(Arm { name, namespace, steps, expect, clients_may_fail, rollouts_may_be_stuck, never_fewer })
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use squall_api::Kind;
    use squall_api::decode::{self, FieldValidation};

    use super::super::Objects;
    use super::*;

    const GOOD: &str = "
name: example
title: An example
explain: Of a scenario.
arms:
- name: arm-${step}
  forEach:
    step: ['scale-up:1', 'pod:2']
  steps:
  - ctl: rolling-update a b --stop-after ${step}
    as: updater
  - await: {command: {name: updater, is: stopped}}
    within: 5s
  - fault: {kill: command updater}
    for: 1s
  - name: cut
    fault: {cut: {from: client}}
    when: {newReplicaSet: {deployment: kubia, replicas: '>=2'}}
  - heal: cut
  expect:
  - that: {controller: {name: b, replicas: 1}}
";

    fn read(text: &str) -> Result<Scenario, String> {
        Scenario::read(text, "x.yaml", Path::new("."))
    }

    #[test]
    fn for_each_cannot_expand_without_limit() {
        let many_arms = |key: usize| format!("k{key}: [a, b, c, d]");
        let long_text = |key: usize| format!("k{key}: ['{}']", format!("${{k{}}}", key + 1).repeat(100));
        for entries in [Vec::from_iter((10..50).map(many_arms)), Vec::from_iter((10..50).map(long_text))] {
            let error = read(
                &GOOD.replace("step: ['scale-up:1', 'pod:2']", &entries.join("\n    ")).replace("${step}", "${k10}"),
            );
            assert!(error.unwrap_err().starts_with("x.yaml:6:3: the arms expand to more than 16 MiB"));
        }
    }

    #[test]
    fn read_expands_arms_and_names_faults() {
        let scenario = read(GOOD).unwrap();
        let names: Vec<&str> = scenario.arms.iter().map(|arm| arm.name.as_str()).collect();
        assert_eq!(names, ["arm-scale-up-1", "arm-pod-2"]);
        assert!(matches!(&scenario.arms[1].steps[0], Step::Ctl(ctl) if ctl.args[4] == "pod:2"));
        let faults: Vec<&str> = scenario.faults().map(|(_, fault)| fault.name.as_str()).collect();
        assert_eq!(faults, ["fault-1", "cut", "fault-1", "cut"]);
    }

    /// Each incident has an arm that fails and an arm with the fix. Its row in the README table links to the file, and
    /// cites the same source URL as the scenario.
    #[test]
    fn every_incident_parses_and_is_listed_in_readme() {
        let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/incidents");
        let table = std::fs::read_to_string(dir.join("README.md")).unwrap();
        let files = std::fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
        let files: Vec<_> = files.filter(|path| path.extension().is_some_and(|end| end == "yaml")).collect();
        assert!(files.len() >= 15, "only {} incidents", files.len());
        for path in files {
            let name = path.file_stem().unwrap().to_str().unwrap();
            let text = std::fs::read_to_string(&path).unwrap();
            let scenario = Scenario::read(&text, name, &dir).unwrap();
            assert_eq!(scenario.name, name);
            let arms: Vec<&str> = scenario.arms.iter().map(|arm| arm.name.as_str()).collect();
            assert_eq!(arms, ["fails", "holds"], "{name}");
            let source = scenario.explain.lines().find(|line| line.starts_with("https://")).unwrap();
            let is_row = |row: &str| row.contains(&format!("({name}.yaml)")) && row.contains(source);
            assert!(table.lines().any(is_row), "the table has no row for {name} with {source}");
            let steps = scenario.arms.iter().flat_map(|arm| &arm.steps);
            let applied =
                steps.filter_map(|step| if let Step::Apply(apply) = step { Some(&apply.objects) } else { None });
            for object in applied.flat_map(Objects::iter) {
                let string_field = |field: &str| object[field].as_str().unwrap();
                let kind = Kind::of_manifest(string_field("apiVersion"), string_field("kind")).unwrap();
                let decoded = decode::from_json(kind, Value::Object(object.clone()), FieldValidation::Strict);
                assert!(decoded.is_ok(), "{name}: {}: {}", string_field("kind"), decoded.err().unwrap());
            }
        }
    }

    #[test]
    fn load_accepts_service_or_host_and_path() {
        for (form, text) in [
            ("{service: web}", "load of web"),
            ("{service: web, port: 8080, path: /cart}", "load of web/cart"),
            ("{host: shop.example.com, path: /cart, clients: 4}", "load of shop.example.com/cart"),
        ] {
            let scenario = read(&GOOD.replace("heal: cut", &format!("load: {form}"))).unwrap();
            assert_eq!(scenario.arms[0].steps.last().unwrap().to_string(), text);
        }
    }

    #[test]
    fn errors_include_line_and_column() {
        for (from, to, expected) in [
            ("within: 5s", "within: soon", "x.yaml:13:13: invalid duration \"soon\""),
            ("within: 5s", "for: 5s", "x.yaml:13:5: unknown field `for`, expected one of await, within"),
            ("kill: command updater", "kill: command nobody", "x.yaml:14:5: no earlier step starts a command named"),
            ("kill: command updater", "kill: the-moon", "x.yaml:14:19: unknown victim \"the-moon\""),
            ("kill: command updater", "restart: command updater", "x.yaml:14:22: unknown victim \"command updater\""),
            ("kill: command updater", "tear: node-1", "x.yaml:14:19: \"node-1\" is not a valid victim"),
            ("kill: command updater", "fullDisk: kubelets", "x.yaml:14:23: \"kubelets\" is not a valid victim"),
            ("cut: {from: client}", "cut: {from: runtime-0}", "x.yaml:17:25: \"runtime-0\" is not a valid victim"),
            ("cut: {from: client}", "hold: {of: raft-leader}", "x.yaml:17:24: \"raft-leader\" is not a valid victim"),
            ("cut: {from: client}", "hold: {of: node-1, kind: pods}", "x.yaml:17:38: unknown kind \"pods\""),
            (
                "{command: {name: updater, is: stopped}}",
                "{all: [{noController: a}, {command: {name: nobody, is: ended}}]}",
                "x.yaml:12:5: no earlier step starts a command named \"nobody\"",
            ),
            ("- heal: cut", "- heal: other", "x.yaml:19:5: no earlier step injects a fault named \"other\""),
            ("- heal: cut", "- heal: cut\n    load: {service: x}", "x.yaml:20:5: unknown field `load`"),
            ("- heal: cut", "- load: {clients: 2}", "x.yaml:19:5: a load needs a `service` or a `host`"),
            ("- heal: cut", "- load: {service: web, path: cart}", "x.yaml:19:5: \"cart\" is not a valid path"),
            ("- heal: cut", "- within: 5s", "x.yaml:19:"),
            ("- heal: cut", "- await: {acknowledged: '>=1'}", "x.yaml:19:5: this scenario has no checkers"),
            (
                "    for: 1s",
                "    for: 1s\n    until: {noController: a}",
                "x.yaml:14:5: a fault can have `for` or `until`",
            ),
            ("kill:", "slay:", "x.yaml:14:13: unknown variant `slay`"),
            ("expect:", "expects:", "x.yaml:20:3: unknown field `expects`"),
            ("replicas: 1", "replicas: one", "x.yaml:21:"),
            ("title: An", "mutant: none\ntitle: An", "x.yaml:3:9: unknown mutant \"none\""),
            ("step: [", "stage: [", "x.yaml:6:3: no value for ${step}"),
        ] {
            let problem = read(&GOOD.replace(from, to)).unwrap_err();
            assert!(problem.starts_with(expected), "{problem}\ndoes not start with\n{expected}");
        }
    }
}
