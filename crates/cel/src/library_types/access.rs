//! Authorization checks, as in `authorizer.group('apps').resource('deployments').check('get').allowed()`.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

/// The attributes of an action to authorize.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct AccessCheck {
    /// The namespace and name of a service account, or `None` for the requesting user.
    pub service_account: Option<(String, String)>,
    /// The verb, such as `get`.
    pub verb: String,
    /// A non-resource path such as `/metrics`, or `None` for a resource.
    pub path: Option<String>,
    /// The API group of the resource. Empty for the core group.
    pub group: String,
    /// The resource, such as `pods`.
    pub resource: String,
    /// The subresource, or an empty string.
    pub subresource: String,
    /// The namespace. Empty for all namespaces and for cluster-scoped resources.
    pub namespace: String,
    /// The object name. Empty for all objects.
    pub name: String,
}

/// A function that decides whether an action is allowed. It returns the reason why the action is allowed, or `None` if
/// it is denied.
pub type Authorizer = Arc<dyn Fn(&AccessCheck) -> Option<String> + Send + Sync>;

/// The stage that a chain of calls has reached. For example, `authorizer.group('')` is in the `Group` stage, and
/// `check` produces a `Decision`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum CheckState {
    Authorizer,
    Path,
    Group,
    Resource,
    /// The reason why the action is allowed, or `None` if it is denied.
    Decision(Option<String>),
}

/// An authorization check that is being built by a chain of calls.
#[derive(Clone)]
pub struct Access {
    pub state: CheckState,
    pub check: AccessCheck,
    authorizer: Authorizer,
}

impl Access {
    pub fn new(state: CheckState, check: AccessCheck, authorizer: Authorizer) -> Self {
        Self { state, check, authorizer }
    }

    /// Returns the CEL type name for the current state.
    pub fn type_name(&self) -> &'static str {
        match self.state {
            CheckState::Authorizer => "kubernetes.authorization.Authorizer",
            CheckState::Path => "kubernetes.authorization.PathCheck",
            CheckState::Group => "kubernetes.authorization.GroupCheck",
            CheckState::Resource => "kubernetes.authorization.ResourceCheck",
            CheckState::Decision(_) => "kubernetes.authorization.Decision",
        }
    }

    /// Returns a copy in the given state, with `change` applied to its attributes.
    pub fn with(&self, state: CheckState, change: impl FnOnce(&mut AccessCheck)) -> Self {
        let mut check = self.check.clone();
        change(&mut check);
        Self { state, check, authorizer: self.authorizer.clone() }
    }

    /// Runs the check for `verb` and returns the decision.
    pub fn decide(&self, verb: &str) -> Self {
        let complete = self.with(CheckState::Authorizer, |check| verb.clone_into(&mut check.verb));
        let reason = (complete.authorizer)(&complete.check);
        Self { state: CheckState::Decision(reason), ..complete }
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Access").field("state", &self.state).field("check", &self.check).finish_non_exhaustive()
    }
}

impl PartialEq for Access {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Access {}

impl PartialOrd for Access {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Access {
    fn cmp(&self, other: &Self) -> Ordering {
        (&self.state, &self.check).cmp(&(&other.state, &other.check))
    }
}
