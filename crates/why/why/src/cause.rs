//! The typed details of an explanation. [`Explanation::remedy`](crate::Explanation::remedy) uses them to choose a fix.

/// The details of a problem, such as the name of a missing claim.
///
/// The type of the problem is in [`Explanation::gate`](crate::Explanation::gate).
///
/// A workload that is blocked by a pod has the same cause as that pod.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Cause {
    /// No details are known.
    #[default]
    Unspecified,
    /// The apiserver, the scheduler, a controller or a kubelet reported this message.
    Reported(String),
    /// The image of a container cannot be pulled.
    ImagePull {
        /// The kubelet's message.
        message: String,
        /// The pod's image pull secrets that do not exist.
        missing_secrets: Vec<String>,
    },
    /// A container keeps stopping.
    CrashLoop {
        /// The name of the container.
        container: String,
        /// Why the container last stopped.
        termination: Termination,
    },
    /// The pod uses a PersistentVolumeClaim that does not exist. The value is the claim's name.
    MissingClaim(String),
    /// The kubelet has not started the pod.
    NotStarted {
        /// The node that the pod is bound to.
        node: String,
    },
    /// The pod's grace period has expired, but the kubelet has not confirmed the pod's termination.
    TerminationUnconfirmed,
    /// A controller should have acted, but has not. There may be no elected controller-manager.
    ControllerInactive,
}

/// Why a container stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Termination {
    /// Its process exited, or the reason is unknown.
    #[default]
    Exited,
    /// Its command could not be started.
    StartError,
    /// It exceeded its memory limit.
    OutOfMemory,
    /// Its liveness or startup probe failed.
    ProbeFailed,
    /// Its postStart hook failed.
    PostStartHookFailed,
}

impl Cause {
    /// Returns the message that a component of the cluster reported, or an empty string if there is none.
    pub(crate) fn reported_message(&self) -> &str {
        match self {
            Self::Reported(message) | Self::ImagePull { message, .. } => message,
            Self::Unspecified
            | Self::CrashLoop { .. }
            | Self::MissingClaim(_)
            | Self::NotStarted { .. }
            | Self::TerminationUnconfirmed
            | Self::ControllerInactive => "",
        }
    }
}
