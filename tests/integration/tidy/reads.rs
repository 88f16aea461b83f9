//! Checks that no file or stream is read whole without a size limit.

use std::collections::BTreeSet;

use squall_tests::modules::{production_code, sources};

use crate::{crate_table, root};

/// The calls that read until their input ends. They are allowed on a line that also limits the input with `take`.
const WHOLE_READS: [&str; 10] = [
    "fs::read(",
    "fs::read)",
    "read_to_string",
    "read_to_end",
    ".read_until(",
    ".read_line(",
    "::from_reader",
    "pem_file",
    "wait_with_output",
    ".output()",
];

/// Each entry is a path, a call that may appear there, and the reason why its input is limited nevertheless.
const EXCEPTIONS: &[(&str, &str, &str)] = &[
    ("apiserver/src/platform/disk.rs", "read_to_end", "the member limits the size of its own log segments"),
    ("crates/cluster/src/backend/processes.rs", ".output()", "a short message of Squall's own program"),
    ("crates/cluster/src/creation.rs", ".output()", "a short message of Squall's own program"),
    ("crates/cluster/src/snapshots.rs", ".output()", "a short message of Squall's own program"),
    ("crates/image/src/archive/files.rs", "read_to_end", "the reader is a `Take`"),
    ("crates/image/src/tar_reader.rs", "read_to_end", "the reader is a `Take`"),
    ("crates/sandbox/src/linux/host.rs", "read_to_string", "fixed paths in /proc"),
    ("crates/sandbox/src/linux/host_ids.rs", ".output()", "a short message of newuidmap or newgidmap"),
    ("crates/sandbox/src/linux/host_ids.rs", "read_to_string", "fixed paths in /etc and /proc"),
    ("crates/sandbox/src/linux/root/build.rs", "read_to_string", "a fixed path in /proc"),
    ("crates/sandbox/src/linux/root/mounts.rs", "read_to_end", "a fixed path in /proc"),
    ("crates/sandbox/src/linux/supervisor.rs", "read_to_string", "a fixed path in /proc"),
    ("crates/fork/src/directory.rs", "fs::read(", "regular files that the simulator wrote"),
    ("crates/lab/src/host.rs", ".output()", "a short message of Squall's own program"),
    ("crates/lab/src/simulator.rs", "wait_with_output", "the results of Squall's own simulator"),
    ("crates/ui/src/actions/controls.rs", ".output()", "a short message of Squall's own program"),
    ("squall/test/manifest-files/src/sources", ".output()", "`Invocation::output` has a limit"),
    ("squall/remote/src/login/plugin.rs", "read_to_end", "the reader is a `Take`"),
];

/// The ends of the paths of modules that are compiled only for tests.
const TEST_MODULES: [&str; 4] =
    ["tests.rs", "argo_rollout/traces.rs", "manifest-model/src/table.rs", "testing/server.rs"];

/// The starts of the paths of crates that are in no binary that users get.
const NOT_SHIPPED: [&str; 4] = ["tests", "squall/tests", "squall/bench/", "xtask"];

#[test]
fn whole_files_are_read_with_a_limit() {
    let mut unlimited = BTreeSet::new();
    let mut unused = BTreeSet::from_iter(EXCEPTIONS);
    let crates = crate_table().into_keys().filter(|name| !NOT_SHIPPED.iter().any(|start| name.starts_with(start)));
    for path in crates.flat_map(|name| sources(&root().join(name).join("src"))) {
        let file = path.strip_prefix(root()).unwrap().to_str().unwrap();
        if TEST_MODULES.iter().any(|end| file.ends_with(end)) {
            continue;
        }
        for line in production_code(&path).lines().filter(|line| !line.contains(".take(")) {
            for call in WHOLE_READS.iter().filter(|call| line.contains(*call)) {
                match EXCEPTIONS.iter().find(|(place, allowed, _)| file.starts_with(place) && allowed == call) {
                    Some(exception) => unused.remove(exception),
                    None => unlimited.insert(format!("{file}: {}", line.trim())),
                };
            }
        }
    }
    assert!(unlimited.is_empty(), "read with `squall_server::files` or `squall_client::files`: {unlimited:#?}");
    assert!(unused.is_empty(), "remove these exceptions: {unused:#?}");
}
