//! Subresources: the parts of an object that have their own path.

use squall_api::Kind;
use squall_api::kinds::Version;

/// A subresource, or the object itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Subresource {
    /// The object itself, or a collection.
    #[default]
    Whole,
    /// The observed state.
    Status,
    /// The number of replicas, as a Scale.
    Scale,
    /// The approval of a CertificateSigningRequest.
    Approval,
    /// The binding of a pod to a node.
    Binding,
    /// The ephemeral containers of a pod.
    EphemeralContainers,
    /// The CPU and memory of a pod, which change in place.
    Resize,
    /// The eviction of a pod.
    Eviction,
    /// The finalizers of a namespace.
    Finalize,
    /// A token of a service account.
    Token,
    /// The log of a pod.
    Log,
    /// A streaming connection to a pod.
    Streams(StreamKind),
    /// A proxy request to a pod or a service. The value is the path to request there, without its leading slash.
    Proxy(String),
    /// A subresource that the kind does not have. Every verb rejects it.
    Unknown(String),
}

/// The type of a streaming connection to a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamKind {
    /// Runs a new command.
    Exec,
    /// Attaches to the main process of a container.
    Attach,
    /// Forwards the pod's ports.
    PortForward,
}

impl Subresource {
    /// Parses a subresource name. An empty string means the object itself.
    #[must_use]
    pub fn parse(kind: Kind, version: Option<&Version>, text: &str) -> Self {
        match (kind, text) {
            (_, "") => Self::Whole,
            (Kind::Custom(_), "status") if version.is_some_and(Version::has_status) => Self::Status,
            (Kind::Custom(_), "scale") if version.is_some_and(|version| version.scale().is_some()) => Self::Scale,
            (kind, "status") if kind.has_subresource("status") => Self::Status,
            (kind, "scale") if kind.has_subresource("scale") => Self::Scale,
            (kind, "approval") if kind.has_subresource("approval") => Self::Approval,
            (Kind::Pod, "binding") => Self::Binding,
            (Kind::Pod, "ephemeralcontainers") => Self::EphemeralContainers,
            (Kind::Pod, "resize") => Self::Resize,
            (Kind::Pod, "eviction") => Self::Eviction,
            (Kind::Pod, "log") => Self::Log,
            (Kind::Pod, "exec") => Self::Streams(StreamKind::Exec),
            (Kind::Pod, "attach") => Self::Streams(StreamKind::Attach),
            (Kind::Pod, "portforward") => Self::Streams(StreamKind::PortForward),
            (Kind::Namespace, "finalize") => Self::Finalize,
            (Kind::ServiceAccount, "token") => Self::Token,
            (Kind::Pod | Kind::Service, text) => match text.strip_prefix("proxy") {
                Some("") => Self::Proxy(String::new()),
                Some(rest) if rest.starts_with('/') => Self::Proxy(rest.trim_start_matches('/').to_owned()),
                Some(_) | None => Self::Unknown(text.to_owned()),
            },
            (_, text) => Self::Unknown(text.to_owned()),
        }
    }

    /// Returns whether this is the object itself.
    #[must_use]
    pub const fn is_whole(&self) -> bool {
        matches!(self, Self::Whole)
    }

    /// Returns the name used in rules, errors and `managedFields`; empty for the object itself.
    #[must_use]
    pub fn as_str(&self) -> &str {
        match self {
            Self::Whole => "",
            Self::Status => "status",
            Self::Scale => "scale",
            Self::Approval => "approval",
            Self::Binding => "binding",
            Self::EphemeralContainers => "ephemeralcontainers",
            Self::Resize => "resize",
            Self::Eviction => "eviction",
            Self::Finalize => "finalize",
            Self::Token => "token",
            Self::Log => "log",
            Self::Streams(StreamKind::Exec) => "exec",
            Self::Streams(StreamKind::Attach) => "attach",
            Self::Streams(StreamKind::PortForward) => "portforward",
            Self::Proxy(_) => "proxy",
            Self::Unknown(name) => name,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_subresource_parses_by_name() {
        for kind in Kind::ALL {
            for part in kind.subresources() {
                let parsed = Subresource::parse(*kind, None, part.name);
                assert!(!matches!(parsed, Subresource::Unknown(_)), "{kind:?} {}", part.name);
                assert_eq!(parsed.as_str(), part.name);
            }
        }
    }

    #[test]
    fn subresource_of_another_kind_is_unknown() {
        for (kind, text) in [
            (Kind::Node, "log"),
            (Kind::Pod, "finalize"),
            (Kind::Pod, "proxyx"),
            (Kind::Node, "proxy"),
            (Kind::Secret, "status"),
            (Kind::ConfigMap, "scale"),
            (Kind::Pod, "scale"),
        ] {
            assert_eq!(Subresource::parse(kind, None, text), Subresource::Unknown(text.to_owned()));
        }
        assert_eq!(Subresource::parse(Kind::Pod, None, "proxy/a/b"), Subresource::Proxy("a/b".to_owned()));
        assert!(Subresource::parse(Kind::Pod, None, "").is_whole());
    }
}
