//! The pod under a check, the parts of it that offend, and the wording that all violations share.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use squall_proto::core::v1::{Container, PodSecurityContext, PodSpec, SecurityContext};

/// One requirement of a standard that a pod does not meet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// A summary, such as `host namespaces`.
    pub reason: &'static str,
    /// The containers, fields and values, such as `hostPID=true`.
    pub detail: String,
}

impl Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.reason, self.detail)
    }
}

/// A pod, and the version of the standards that it is checked against.
pub struct Subject<'a> {
    pub annotations: &'a BTreeMap<String, String>,
    pub spec: &'a PodSpec,
    /// The init containers, the containers and the ephemeral containers, in that order.
    pub containers: Vec<Cow<'a, Container>>,
    pub minor: u64,
}

/// The parts of a pod that have forbidden values. Displays like `pod and containers "a", "b"`.
pub struct Offenders<'a, T> {
    includes_pod: bool,
    pub containers: Vec<&'a str>,
    pub values: BTreeSet<T>,
}

impl Subject<'_> {
    pub fn context(&self) -> Option<&PodSecurityContext> {
        self.spec.security_context.as_deref()
    }

    /// Whether the pod has its own user namespace, and the version relaxes some checks for such pods.
    pub fn is_in_user_namespace(&self) -> bool {
        self.minor >= 35 && self.spec.host_users == Some(false)
    }

    /// Finds the containers for which `forbidden` returns any values.
    pub fn offenders<'a, T: Ord, I: IntoIterator<Item = T>>(
        &'a self,
        forbidden: impl Fn(&'a Container) -> I,
    ) -> Offenders<'a, T> {
        let mut found = Offenders { includes_pod: false, containers: Vec::new(), values: BTreeSet::new() };
        for container in &self.containers {
            let mut values = forbidden(container).into_iter().peekable();
            if values.peek().is_some() {
                found.containers.push(&container.name);
                found.values.extend(values);
            }
        }
        found
    }

    /// Finds the containers whose security context has a forbidden value.
    pub fn setting<'a, T: Ord>(&'a self, forbidden: impl Fn(&'a SecurityContext) -> Option<T>) -> Offenders<'a, T> {
        self.offenders(|container| container.security_context.as_deref().and_then(&forbidden))
    }

    /// Finds the containers whose security context is absent or does not meet a requirement.
    pub fn lacking(&self, is_met: fn(&SecurityContext) -> bool) -> Offenders<'_, ()> {
        self.offenders(|container| (!container.security_context.as_deref().is_some_and(is_met)).then_some(()))
    }
}

impl<T: Ord> Offenders<'_, T> {
    /// Adds the pod itself, if it has a forbidden value.
    pub fn and_pod(mut self, forbidden: Option<T>) -> Self {
        self.includes_pod = forbidden.is_some();
        self.values.extend(forbidden);
        self
    }

    /// Returns `None` if nothing offends.
    pub fn any(self) -> Option<Self> {
        (!self.values.is_empty()).then_some(self)
    }
}

impl<T> Display for Offenders<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.includes_pod, self.containers.as_slice()) {
            (_, []) => f.write_str("pod"),
            (true, names) => write!(f, "pod and {}", named("container", names)),
            (false, names) => f.write_str(&named("container", names)),
        }
    }
}

/// Returns text like `"a", "b"`. As in Kubernetes, nothing is escaped.
pub fn quoted(values: impl IntoIterator<Item = impl Display>) -> String {
    values.into_iter().map(|value| format!("\"{value}\"")).collect::<Vec<_>>().join(", ")
}

/// Returns text like `volume "a"` or `volumes "a", "b"`.
pub fn named(noun: &str, names: impl IntoIterator<Item = impl Display, IntoIter: ExactSizeIterator>) -> String {
    let names = names.into_iter();
    format!("{} {}", plural(noun, names.len()), quoted(names))
}

pub fn plural(noun: &str, count: usize) -> String {
    if count == 1 { noun.to_owned() } else { format!("{noun}s") }
}

pub fn uses(subjects: usize) -> &'static str {
    if subjects == 1 { "uses" } else { "use" }
}
