//! A caller: a user and the user's groups.

use std::sync::{Arc, LazyLock, OnceLock};

use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;

use super::certificate::subject;

const ANONYMOUS: &str = "system:anonymous";
const UNAUTHENTICATED: &str = "system:unauthenticated";
const AUTHENTICATED: &str = "system:authenticated";
/// Members of this group may do everything.
const MASTERS: &str = "system:masters";
/// The user name in an apiserver's certificate. It identifies a member of the Raft group.
pub const MEMBER: &str = "kube-apiserver";
/// The group of kubelets.
pub const NODES: &str = "system:nodes";
const NODE_PREFIX: &str = "system:node:";
/// The group of multi-node kubelets. A multi-node kubelet is one process that runs the kubelets of many nodes.
const MULTI_NODE_GROUP: &str = "system:node-crowds";
/// The prefix of a multi-node kubelet's user name. It is followed by the half-open range of its nodes, like `0..5000`.
const MULTI_NODE_PREFIX: &str = "system:node-crowd:";

/// The caller of a request. Cloning is cheap, because clones share the user name and groups.
#[derive(Debug, Clone)]
pub struct Caller {
    inner: Arc<Names>,
    /// For the caller of an anonymous connection: the user of the first valid token that was sent on it.
    token_user: Arc<OnceLock<Self>>,
}

/// Two callers are equal if their user, UID and groups are equal.
impl PartialEq for Caller {
    fn eq(&self, other: &Self) -> bool {
        self.inner == other.inner
    }
}

impl Eq for Caller {}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Names {
    user: String,
    uid: String,
    groups: Vec<String>,
}

impl Default for Caller {
    /// Returns the anonymous caller.
    fn default() -> Self {
        Self::anonymous()
    }
}

impl Caller {
    fn of(user: &str, groups: Vec<String>) -> Self {
        let names = Names { user: user.to_owned(), uid: String::new(), groups };
        Self { inner: Arc::new(names), token_user: Arc::default() }
    }

    /// Returns the same caller with a UID, which distinguishes it from an earlier account with the same name.
    #[must_use]
    pub fn with_uid(&self, uid: &str) -> Self {
        let names = Names { uid: uid.to_owned(), ..Names::clone(&self.inner) };
        Self { inner: Arc::new(names), token_user: self.token_user.clone() }
    }

    /// Records that the anonymous caller of a connection has sent a token of `user`. Only the first user is kept.
    pub fn set_token_user(&self, user: &Self) {
        self.token_user.get_or_init(|| user.clone());
    }

    /// Returns the user whose connection limit applies to this anonymous caller.
    #[must_use]
    pub fn token_user(&self) -> Option<&Self> {
        self.token_user.get()
    }

    /// Creates an authenticated caller, who also belongs to `system:authenticated`.
    #[must_use]
    pub fn new(user: &str, groups: &[&str]) -> Self {
        let groups = groups.iter().copied().chain([AUTHENTICATED]).map(str::to_owned).collect();
        Self::of(user, groups)
    }

    /// Creates an impersonated caller. As in Kubernetes, the anonymous user does not count as authenticated.
    #[must_use]
    pub fn impersonated(user: &str, groups: &[&str]) -> Self {
        if user != ANONYMOUS {
            return Self::new(user, groups);
        }
        let groups = groups.iter().copied().chain([UNAUTHENTICATED]).map(str::to_owned).collect();
        Self::of(user, groups)
    }

    /// Creates the subject of an access review, with exactly these groups.
    #[must_use]
    pub fn reviewed(user: &str, groups: &[String]) -> Self {
        Self::of(user, groups.to_vec())
    }

    /// Creates the caller for a client without a certificate.
    #[must_use]
    pub fn anonymous() -> Self {
        static NAMES: LazyLock<Arc<Names>> =
            LazyLock::new(|| Caller::of(ANONYMOUS, vec![UNAUTHENTICATED.to_owned()]).inner);
        Self { inner: NAMES.clone(), token_user: Arc::default() }
    }

    /// Creates the caller for the server's own requests, and for clients that are trusted as much as the server itself.
    #[must_use]
    pub fn server() -> Self {
        Self::new("system:apiserver", &[MASTERS])
    }

    /// Creates the caller for another member of the apiserver's Raft group.
    #[must_use]
    pub fn member() -> Self {
        Self::new(MEMBER, &[MASTERS])
    }

    /// Returns the owner of a certificate that the TLS layer has verified. `None` if it names no user.
    #[must_use]
    pub fn of_certificate(der: &[u8]) -> Option<Self> {
        let subject = subject(der)?;
        let groups: Vec<&str> = subject.organizations.iter().map(String::as_str).collect();
        Some(Self::new(subject.common_names.first()?.as_ref()?, &groups))
    }

    /// Returns the owner of the first certificate in a PEM file, without verifying it.
    #[must_use]
    pub fn of_pem(pem: &[u8]) -> Option<Self> {
        Self::of_certificate(&CertificateDer::from_pem_slice(pem).ok()?)
    }

    /// Returns the user name.
    #[must_use]
    pub fn user(&self) -> &str {
        &self.inner.user
    }

    /// Returns the uid of a service account; empty for other users.
    #[must_use]
    pub fn uid(&self) -> &str {
        &self.inner.uid
    }

    /// Returns the user's groups, including `system:authenticated` or `system:unauthenticated`.
    #[must_use]
    pub fn groups(&self) -> &[String] {
        &self.inner.groups
    }

    /// Whether the user is in a group.
    #[must_use]
    pub fn is_in(&self, group: &str) -> bool {
        self.inner.groups.iter().any(|other| other == group)
    }

    /// Whether the user is authenticated.
    #[must_use]
    pub fn is_authenticated(&self) -> bool {
        self.is_in(AUTHENTICATED)
    }

    /// Whether the user may do everything.
    #[must_use]
    pub fn is_master(&self) -> bool {
        self.is_in(MASTERS)
    }

    /// Returns whether the caller is an apiserver of the Raft group. Administrator rights alone are not enough.
    #[must_use]
    pub fn is_member(&self) -> bool {
        self.is_master() && self.user() == MEMBER
    }

    /// Returns whether the caller is a multi-node kubelet, which acts for each of its nodes.
    #[must_use]
    pub fn is_multi_node(&self) -> bool {
        self.is_in(MULTI_NODE_GROUP)
    }

    /// Returns whether the caller is a multi-node kubelet that may act as `user`. The user must be the kubelet of one
    /// of the caller's nodes, like `system:node:node-17`.
    #[must_use]
    pub fn can_act_as(&self, user: &str) -> bool {
        let has_node = || {
            let (from, to) = self.user().strip_prefix(MULTI_NODE_PREFIX)?.split_once("..")?;
            let number = user.strip_prefix(NODE_PREFIX)?.strip_prefix("node-")?;
            // "node-007" is a different node from "node-7".
            let index: usize = number.parse().ok().filter(|index: &usize| index.to_string() == number)?;
            Some((from.parse::<usize>().ok()?..to.parse().ok()?).contains(&index))
        };
        self.is_multi_node() && has_node().unwrap_or(false)
    }

    /// Returns the name of the node if the caller is a kubelet.
    #[must_use]
    pub fn node(&self) -> Option<&str> {
        self.user().strip_prefix(NODE_PREFIX).filter(|_| self.is_in(NODES))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubelet_needs_node_group_and_user_name() {
        assert_eq!(Caller::new("system:node:node-1", &["system:nodes"]).node(), Some("node-1"));
        assert_eq!(Caller::new("system:node:node-1", &["others"]).node(), None);
        assert_eq!(Caller::new("node-1", &["system:nodes"]).node(), None);
    }

    #[test]
    fn only_apiserver_user_in_masters_is_member() {
        assert!(Caller::member().is_member());
        for (user, groups) in
            [("admin", &["system:masters"][..]), (MEMBER, &[]), ("system:apiserver", &["system:masters"])]
        {
            assert!(!Caller::new(user, groups).is_member(), "{user}");
        }
    }

    #[test]
    fn invalid_certificate_gives_no_caller() {
        assert_eq!(Caller::of_certificate(b"nonsense"), None);
        assert!(!Caller::anonymous().is_authenticated() && Caller::new("a", &[]).is_authenticated());
    }
}
