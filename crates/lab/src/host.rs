//! Finds out which kinds of sandbox work on this host. The container runtime tries each one in a new process.

use squall_cluster::Programs;

/// A feature of the host that sandboxes use.
#[derive(Debug, Clone, Copy)]
pub enum SandboxFeature {
    /// Linux namespaces, which container images need.
    Namespaces,
    /// A range of user IDs, with which a container can have several users.
    UserIds,
    /// Landlock, which confines programs where namespaces are unavailable.
    Landlock,
}

/// Tries to create a container.
///
/// # Errors
/// Returns the reason why that failed, and the remedy.
pub fn probe_namespaces() -> Result<(), String> {
    probe(SandboxFeature::Namespaces)
}

/// Tries to use a feature.
///
/// # Errors
/// Returns the reason why the feature is unavailable.
pub fn probe(feature: SandboxFeature) -> Result<(), String> {
    let name = match feature {
        SandboxFeature::Namespaces => "namespaces",
        SandboxFeature::UserIds => "user-ids",
        SandboxFeature::Landlock => "landlock",
    };
    let output = Programs::find()
        .and_then(|programs| Ok(programs.command("kubelet-sim")?.args(["check-sandbox", name]).output()?))
        .map_err(|error| format!("starting kubelet-sim: {error:#}"))?;
    match String::from_utf8_lossy(&output.stderr).trim_end() {
        _ if output.status.success() => Ok(()),
        "" => Err(format!("the trial ended with {}", output.status)),
        reason => Err(reason.to_owned()),
    }
}
