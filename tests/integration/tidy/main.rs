//! Tests repository rules that no linter enforces:
//!
//! - Dependencies between crates, and between the directories of a crate, point in the allowed direction.
//! - Files are short and have module documentation.
//! - Lists in the code and tables in the documentation are complete.
//! - The links, paths and code excerpts in Markdown files are valid.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

mod builds;
mod documents;
mod reads;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use squall_api::{Kind, manifest};
use squall_lab::scenario::built_in;
use squall_referee::invariants;
use squall_tests::modules::{Graph, files_with_extension, production_code, sources};

/// The maximum length of a file, without its tests.
const MAX_LINES: usize = 450;
const VAGUE_FILE_NAMES: [&str; 6] = ["util", "utils", "common", "helpers", "misc", "prelude"];
/// Libraries that only some crates may depend on. Each entry is a library and the crates that may use it.
const EXCLUSIVE_DEPENDENCIES: [(&str, &[&str]); 4] = [
    ("openraft", &["apiserver"]),
    ("prost-build", &["proto"]),
    ("rcgen", &["apiserver", "cluster"]),
    ("libc", &["entropy", "fork", "sandbox"]),
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

fn text(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Returns the backtick-quoted parts of `text`.
fn quoted(text: &str) -> Vec<String> {
    text.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

/// Returns each crate and its workspace dependencies, from the table in `ARCHITECTURE.md`.
fn crate_table() -> BTreeMap<String, BTreeSet<String>> {
    let page = text("ARCHITECTURE.md");
    let rows = page.lines().skip_while(|line| *line != "| Crate | Purpose | Uses |").skip(2);
    let rows = rows.take_while(|line| line.starts_with('|'));
    let cells = rows.map(|row| row.trim_matches('|').split('|').map(str::trim).map(str::to_owned).collect::<Vec<_>>());
    cells.map(|cells| (quoted(&cells[0])[0].clone(), quoted(cells.last().unwrap()).into_iter().collect())).collect()
}

/// Returns a crate's package name without the `squall-` prefix: `api` for `crates/api`.
fn package(dir: &str) -> &str {
    match dir {
        "squall/tests" => "tool-tests",
        "squall/tests/clients" => "client-tests",
        "ctl/commands" => "ctl-commands",
        "squall/bench/etcd" => "compare-etcd",
        "squall/bench/kwok" => "compare-kwok",
        other => other.rsplit('/').next().unwrap_or(other),
    }
}

#[test]
fn crate_dependencies_match_architecture_doc() {
    let table = crate_table();
    let directory = |package: &serde_json::Value| {
        let manifest = Path::new(package["manifest_path"].as_str().unwrap());
        manifest.parent().unwrap().strip_prefix(root()).unwrap().display().to_string()
    };
    let members = BTreeSet::from_iter(builds::workspace_packages().iter().map(directory));
    assert_eq!(table.keys().cloned().collect::<BTreeSet<_>>(), members, "the table has a row for each crate");
    for (name, uses) in &table {
        let manifest = text(&format!("{name}/Cargo.toml"));
        let is_used = |other: &&String| {
            let name = format!("squall-{}", package(other));
            manifest.lines().any(|line| line.split(['.', ' ']).next() == Some(&name))
        };
        let used: BTreeSet<String> = members.iter().filter(is_used).map(|member| package(member).to_owned()).collect();
        assert_eq!(&used, uses, "{name}: its manifest on the left, ARCHITECTURE.md on the right");
        for (library, owners) in EXCLUSIVE_DEPENDENCIES {
            let is_dependency = manifest.lines().any(|line| line.starts_with(library));
            assert!(!is_dependency || owners.contains(&package(name)), "{name} must not depend on {library}");
        }
    }
}

#[test]
fn nothing_outside_squall_imports_a_tool() {
    let (table, is_tool) = (crate_table(), |name: &str| Path::new(name).starts_with("squall"));
    for (name, uses) in table.iter().filter(|(name, _)| !is_tool(name)) {
        let tool = table.keys().find(|other| is_tool(other) && uses.contains(package(other)));
        assert_eq!(tool, None, "{name} must not depend on a tool");
    }
}

/// The crates that do arithmetic on untrusted input.
const CHECKED_ARITHMETIC_CRATES: [&str; 16] = [
    "apiserver",
    "controller-manager",
    "crates/api",
    "crates/cel",
    "crates/client",
    "crates/edge",
    "crates/image",
    "crates/journal",
    "crates/kubeconfig",
    "crates/names",
    "squall/remote",
    "crates/sandbox",
    "crates/server",
    "crates/sim-shell",
    "kubelet-sim",
    "proto",
];

#[test]
fn crates_with_untrusted_input_lint_arithmetic() {
    for name in CHECKED_ARITHMETIC_CRATES {
        let has_lint = text(&format!("{name}/src/lib.rs")).contains("warn(clippy::arithmetic_side_effects)");
        assert!(has_lint, "{name} does not enable the arithmetic lint");
    }
}

#[test]
fn crates_that_run_in_a_simulation_cannot_bypass_the_platform() {
    let settings = text("crates/platform/components.clippy.toml");
    let missing: Vec<_> =
        text("clippy.toml").lines().filter(|line| !settings.contains(line)).map(str::to_owned).collect();
    assert!(missing.is_empty(), "the settings of components lack {missing:?}");
    // These crates use the platform's types, but run only in real processes.
    let exempt = ["ctl", "squall/bench", "squall/explore", "crates/sweep", "crates/ui"];
    for (name, uses) in crate_table() {
        if uses.contains("platform") && !exempt.contains(&name.as_str()) && !name.starts_with("tests") {
            assert_eq!(text(&format!("{name}/clippy.toml")), settings, "{name}/clippy.toml must link to the settings");
        }
    }
}

#[test]
fn no_import_cycles_between_directories() {
    for name in crate_table().keys() {
        let cycles = Graph::read(&root().join(name).join("src")).cycles();
        assert!(cycles.is_empty(), "{name}:\n{}", cycles.join("\n"));
    }
}

#[test]
fn no_import_cycles_between_the_files_of_squall_test_and_squall_why() {
    let of_test = ["squall/test/manifest-files", "squall/test/manifest-model", "squall/test/manifest-test"];
    for name in of_test.into_iter().chain(["crates/why", "squall/remote", "crates/remedy"]) {
        let cycles = Graph::read(&root().join(name).join("src")).cycles_between_files();
        assert!(cycles.is_empty(), "{name}:\n{}", cycles.join("\n"));
    }
}

/// The code of `squall test` that reads, patches or writes objects and settings. `manifest-files` does nothing else.
const JSON_CODE: &[&str] = &[
    "manifest-model/src/reading",
    "manifest-model/src/fixtures.rs",
    // The project file.
    "manifest-model/src/cluster/block.rs",
    "manifest-model/src/facts.rs",
    "manifest-test/src/project.rs",
    "manifest-test/src/project/template.rs",
    "manifest-test/src/real_images/settings.rs",
    // Fixes are written into files, and objects are written to a test cluster or into a report.
    "manifest-test/src/edit",
    "manifest-test/src/plan",
    "manifest-test/src/report",
    // A credential can be in an object of any kind.
    "manifest-test/src/derived.rs",
    "manifest-test/src/redaction.rs",
    // An upgrade patches each object of the old version.
    "manifest-test/src/upgrade/admission.rs",
    "manifest-test/src/upgrade/apply.rs",
    "manifest-test/src/upgrade/difference.rs",
    "manifest-test/src/upgrade/policies.rs",
];

#[test]
fn json_appears_only_where_objects_are_read_patched_or_written() {
    let crates = root().join("squall/test");
    let is_test = |path: &Path| {
        ["tests.rs", "properties.rs", "schemas.rs", "table.rs"].iter().any(|end| path.to_string_lossy().ends_with(end))
    };
    let mut misplaced = Vec::new();
    for path in ["manifest-model", "manifest-test"].iter().flat_map(|name| sources(&crates.join(name))) {
        let relative = path.strip_prefix(&crates).unwrap();
        if is_test(&path) || JSON_CODE.iter().any(|allowed| relative.starts_with(allowed)) {
            continue;
        }
        // A rule builds the values of its fix, and `Case` hands it the fields that the fix copies.
        let forbidden: &[&str] = match relative.to_str().unwrap() {
            "manifest-test/src/rules/case.rs" => &[],
            name if name.starts_with("manifest-test/src/rules/") => &[".json", ".pointer(&", "from_value"],
            _ => &[".json[", ".json.", ".json)", ".json,", "serde_json"],
        };
        let code = production_code(&path);
        let found = forbidden.iter().filter(|text| code.contains(*text));
        misplaced.extend(found.map(|text| format!("{}: {text}", relative.display())));
    }
    assert!(misplaced.is_empty(), "use the typed model instead of JSON:\n{}", misplaced.join("\n"));
}

#[test]
fn files_are_short_documented_and_well_named() {
    let mut checked = 0;
    // Generated code is exempt.
    let is_handwritten = |path: &PathBuf| !path.starts_with(root().join("proto/src/generated"));
    for path in crate_table().keys().flat_map(|name| sources(&root().join(name))).filter(is_handwritten) {
        let text = fs::read_to_string(&path).unwrap();
        let length = text.split("#[cfg(test)]\nmod tests").next().unwrap().lines().count();
        assert!(length <= MAX_LINES, "{} has {length} lines", path.display());
        assert!(text.starts_with("//!"), "{} does not start with module documentation", path.display());
        let stem = path.file_stem().unwrap().to_string_lossy().into_owned();
        assert!(!VAGUE_FILE_NAMES.contains(&stem.as_str()), "{} has a vague name", path.display());
        checked += 1;
    }
    assert!(checked > 0, "no sources were found");
}

#[test]
fn tests_never_sleep() {
    let directories = ["tests/integration", "squall/tests"].map(|name| root().join(name));
    // The simulation has a virtual clock, and the other directories hold the programs under test.
    let exempt = ["tests/integration/simulation", "squall/tests/clients/src", "squall/tests/clients/examples"]
        .map(|name| root().join(name));
    for path in directories
        .iter()
        .flat_map(|directory| sources(directory))
        .filter(|path| !exempt.iter().any(|dir| path.starts_with(dir)))
    {
        let sleeps = !path.ends_with("tidy/main.rs") && fs::read_to_string(&path).unwrap().contains("sleep(");
        assert!(!sleeps, "{} sleeps", path.display());
    }
}

/// Returns the stems of the source files in `dir` that contain `text`.
fn files_with(dir: &str, text: &str) -> BTreeSet<String> {
    let found = sources(&root().join(dir)).into_iter().filter(|path| fs::read_to_string(path).unwrap().contains(text));
    found.map(|path| path.file_stem().unwrap().to_string_lossy().into_owned()).collect()
}

/// Returns the module names in the `Name => module,` lines of a file.
fn listed_modules(path: &str) -> BTreeSet<String> {
    let page = text(path);
    let list = page.lines().skip_while(|line| !line.ends_with("s! {")).skip(1).take_while(|line| *line != "}");
    list.filter_map(|line| line.trim_end_matches(',').rsplit(' ').next()).map(str::to_owned).collect()
}

#[test]
fn each_fault_and_each_invariant_is_in_its_list() {
    assert_eq!(
        files_with("crates/lab/src/faults", "\nimpl FaultKind for "),
        listed_modules("crates/lab/src/faults/mod.rs")
    );
    assert_eq!(
        files_with("crates/referee/src/invariants", "\npub const RULE: Rule"),
        listed_modules("crates/referee/src/invariants/mod.rs")
    );
    let page = text("docs/reference/crash-lab.md");
    for invariant in invariants::ALL {
        assert!(
            page.contains(&format!("| {}", invariant.rule.name)),
            "docs/reference/crash-lab.md lacks {}",
            invariant.rule.name
        );
    }
}

#[test]
fn each_rule_is_registered_and_named_only_inside_rules() {
    let dir = root().join("squall/test/manifest-test/src/rules");
    let pages = files_with_extension(&dir, "md");
    let modules: BTreeSet<&str> = pages.iter().filter_map(|page| page.parent()?.file_name()?.to_str()).collect();
    let registry = fs::read_to_string(dir.join("mod.rs")).unwrap();
    let lines = registry.lines().skip_while(|line| *line != "registry! {").skip(1).take_while(|line| *line != "}");
    assert_eq!(lines.map(|line| line.trim_matches([' ', ','])).collect::<BTreeSet<_>>(), modules);
    for module in &modules {
        let declaration: String = sources(&dir.join(module)).iter().map(|path| production_code(path)).collect();
        assert!(declaration.contains(&format!("id: {:?}", module.replace('_', "-"))), "{module} has another id");
    }
    // The modules of the rules are private, so only an identifier could name a rule. Those of one word are also the
    // names of fields.
    let ids = modules.iter().filter(|module| module.contains('_')).map(|module| module.replace('_', "-"));
    let comparisons =
        ["rule.id ==", "rule.id !=", "rule.id() == \"", "rule.id() != \"", "match finding.rule", "Rule::named"];
    let forbidden: Vec<String> = ids.map(|id| format!("{id:?}")).chain(comparisons.map(str::to_owned)).collect();
    let is_outside = |path: &PathBuf| !path.starts_with(&dir) && !path.to_string_lossy().ends_with("tests.rs");
    for path in ["squall/test/manifest-test", "squall/commands", "ctl"]
        .iter()
        .flat_map(|name| sources(&root().join(name)))
        .filter(is_outside)
    {
        let code = production_code(&path);
        let found = forbidden.iter().find(|text| code.contains("rule") && code.contains(*text));
        assert_eq!(found, None, "{} names a rule; add a property to its declaration instead", path.display());
    }
}

#[test]
fn each_controller_is_started_and_described() {
    let list = text("controller-manager/src/controllers/mod.rs");
    let docs = text("docs/reference/compatibility/controllers.md");
    let dirs = fs::read_dir(root().join("controller-manager/src/controllers")).unwrap().flatten();
    for dir in dirs.filter(|entry| entry.path().is_dir()) {
        let name = dir.file_name().to_string_lossy().into_owned();
        assert!(list.contains(&format!("({name}::")), "{name} is not started");
        assert!(
            docs.contains(&format!("{name}`")),
            "docs/reference/compatibility/controllers.md does not describe {name}"
        );
    }
}

/// The compiler checks that each variant has a match arm. This test checks that each command module is called from an
/// arm, and that each variant has a help text.
#[test]
fn each_command_has_a_module_match_arm_and_help() {
    let list = text("ctl/commands/src/commands/mod.rs") + &text("squall/commands/src/commands/mod.rs");
    let cli = text("ctl/commands/src/cli/mod.rs");
    let modules: BTreeSet<&str> =
        list.lines().filter_map(|line| line.strip_prefix("mod ")?.strip_suffix(';')).collect();
    let helpers = BTreeSet::from(["change_cause"]);
    for module in modules.difference(&helpers) {
        assert!(list.contains(&format!("=> {module}::")), "no command calls the module {module}");
    }
    let mut has_help = false;
    for line in cli.lines().skip_while(|line| !line.starts_with("pub enum Command")) {
        let is_variant = line.starts_with("    ") && line[4..].starts_with(char::is_uppercase) && line.contains('(');
        if is_variant {
            let flattens = ["    Read(", "    Change("].iter().any(|variant| line.starts_with(variant));
            assert!(has_help || flattens, "a command has no help text: {line}");
        }
        has_help = (has_help && !is_variant) || line.starts_with("    ///");
    }
}

#[test]
fn each_kind_and_each_scenario_is_described() {
    let api = text("docs/reference/compatibility/api.md");
    for kind in Kind::ALL {
        assert!(
            api.contains(kind.info().kind),
            "docs/reference/compatibility/api.md does not describe {}",
            kind.info().kind
        );
    }
    let lab = text("docs/reference/crash-lab.md");
    for name in built_in::names() {
        assert!(lab.contains(&format!("| `{name}` |")), "docs/reference/crash-lab.md has no row for {name}");
        assert!(root().join(format!("examples/chaos/{name}.yaml")).is_file(), "{name} has no file");
    }
}

#[test]
fn examples_parse() {
    let mut count = 0;
    for entry in fs::read_dir(root().join("examples/chapter")).unwrap() {
        let path = entry.unwrap().path();
        for json in manifest::documents(&fs::read_to_string(&path).unwrap()).unwrap() {
            let string_field = |field: &str| json[field].as_str().unwrap_or_default().to_owned();
            let kind = Kind::of_manifest(&string_field("apiVersion"), &string_field("kind")).unwrap();
            squall_api::decode::from_json(kind, json, squall_api::decode::FieldValidation::Strict).unwrap();
            count += 1;
        }
    }
    assert!(count >= 8, "only {count} manifests");
}
