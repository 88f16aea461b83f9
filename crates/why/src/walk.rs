//! The state of a walk through the objects that wait for each other. The `root_cause::graph` module drives the walk.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::Object;

use crate::finding::{Finding, Outlook};
use crate::remedy::Target;
use crate::url::Url;

/// What one object needs from another.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// The object reaches its desired state.
    Completion,
    /// The Service gets the address of its load balancer, if it has one.
    Address,
    /// The Service passes a call to a ready pod. The value is the called port, if it is known.
    Call(Option<i32>),
    /// The object is complete, and the requests that pass through it reach working pods.
    Requests(Requests),
    /// The Service carries the requests of a route from this port to working pods.
    Backend(i32, Edge),
    /// The ready pods of a called Service can do their work.
    Dependency,
}

/// Which requests of a route to follow.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Requests {
    All,
    /// Those of the rule that matches a URL.
    For(Url),
    /// Those that go to one of these Services.
    To(BTreeSet<Target>),
}

/// The ingress controller or gateway that serves a route.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Edge {
    /// The namespace of its pods, or empty for any namespace.
    pub namespace: String,
    /// The label selector of its pods, or empty if they are unknown.
    pub labels: String,
    /// The Service that has the route's published address.
    pub service: Option<Target>,
}

/// An edge of the graph.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wait {
    pub target: Target,
    pub need: Need,
}

/// The result of examining one object.
pub enum Step {
    /// Nothing blocks the object.
    Done(Finding),
    /// The cause is known.
    Cause(Finding),
    /// The result depends on these objects, which have not been examined yet.
    WaitsFor(Vec<(Wait, Object)>),
}

/// The progress of the search for a root cause.
#[derive(Debug, Default)]
pub struct Walk {
    /// The objects on the current path, starting with the diagnosed object.
    pub path: Vec<Target>,
    pub visits: usize,
    /// The Services that were visited for [`Need::Dependency`].
    pub dependencies: Vec<Target>,
    /// The objects that the diagnosis rests on. A survey does not record them.
    pub examined: BTreeSet<Target>,
    /// What was examined only in part, with the limit that applied.
    pub omissions: BTreeMap<&'static str, usize>,
    /// The waits of the current step that the graph has followed. Steps do not share them, because a finding depends on
    /// the path if there is a cycle.
    pub followed: BTreeMap<Wait, Finding>,
    /// The waits of the current step that the graph has yet to follow.
    pub open: Vec<(Wait, Object)>,
}

impl Walk {
    /// Ends the current step. Its `finding` counts only if no wait is open.
    pub fn end_step(&mut self, finding: Finding) -> Step {
        if !self.open.is_empty() {
            return Step::WaitsFor(std::mem::take(&mut self.open));
        }
        if finding.outlook == Outlook::Complete { Step::Done(finding) } else { Step::Cause(finding) }
    }
}
