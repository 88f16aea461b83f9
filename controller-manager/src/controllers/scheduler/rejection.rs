//! The result of a filter that rejects a node.

/// The reasons why a node cannot run a pod.
pub struct Rejection {
    /// The reasons, in Kubernetes' wording.
    pub reasons: Vec<String>,
    /// Whether preemption might help (Kubernetes: `Unschedulable` rather than `UnschedulableAndUnresolvable`).
    pub is_resolvable: bool,
}

impl Rejection {
    /// Returns a rejection that evicting other pods cannot resolve.
    pub fn unresolvable(reason: &str) -> Self {
        Self { reasons: vec![reason.to_owned()], is_resolvable: false }
    }

    /// Returns a rejection that evicting other pods might resolve.
    pub fn resolvable(reason: &str) -> Self {
        Self { reasons: vec![reason.to_owned()], is_resolvable: true }
    }
}
