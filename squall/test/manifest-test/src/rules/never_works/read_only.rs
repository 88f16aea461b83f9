//! Real containers that exit because their root file system is read-only.

use squall_lab::runner::measurement::Failure;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::case::{Case, POD};
use squall_manifest_model::Workload;
use squall_manifest_model::knowledge::COMMANDS;

/// How many lines at the end of a log are searched for the cause of an exit. One of these lines is Squall's own record
/// of the exit.
const LAST_WORDS: usize = 4;

/// Whether `readOnlyRootFilesystem` is the cause of a real container's failure.
pub fn is_cause(workload: &Workload, failure: &Failure) -> bool {
    let mut exited = workload.image_containers().filter(|container| failure.exited.as_ref() == Some(&container.name));
    exited.any(|container| {
        let is_about_root = |line: &String| {
            let mounts = container.volume_mounts.iter().map(|mount| mount.mount_path.as_str());
            COMMANDS.read_only_errors.occurs_in(line)
                && !mounts.chain(COMMANDS.kernel_files.iter()).any(|other| line.contains(other))
        };
        let context = container.security_context.as_ref().filter(|context| context.privileged != Some(true));
        context.is_some_and(|context| context.read_only_root_filesystem == Some(true))
            && failure.log.iter().rev().take(LAST_WORDS).any(is_about_root)
    })
}

/// Reports a container that exits because it cannot write to its root file system.
pub fn read_only_root(case: &Case<'_>) -> Option<Finding> {
    let failure = case.workload.measurement.as_ref()?.as_ref().err();
    let failure = failure.filter(|failure| is_cause(case.workload, failure))?;
    let message = format!("{} after it fails to write to a read-only file system", failure.reason);
    let finding = Finding {
        details: failure.log.clone(),
        log: failure.log.clone(),
        ..case.finding(RULE, POD, message, Vec::new())
    };
    let text =
        "Mount an `emptyDir` volume on each directory that the program writes to, or remove `readOnlyRootFilesystem`.";
    Some(finding.fatal().caused_by("read-only").with_basis("your image").with_decision(text, Vec::new()))
}
