//! The subresources of each kind.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use squall_collections::Order;

use super::{Kind, Object, StatusUpdate, Version};

/// A subresource of a kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Subresource {
    /// The name in URL paths, such as `scale`.
    pub name: &'static str,
    /// The kind of the objects that are sent and returned.
    pub kind: &'static str,
    /// The group of that kind.
    pub group: &'static str,
    /// The verbs that the subresource supports.
    pub verbs: &'static [&'static str],
}

const UPDATE_VERBS: &[&str] = &["get", "patch", "update"];
/// The verbs of streaming subresources.
const CONNECT_VERBS: &[&str] = &["create", "get"];

/// The names of all subresources of all built-in kinds.
static SUBRESOURCE_NAMES: LazyLock<BTreeSet<(Kind, &'static str)>> = LazyLock::new(|| {
    let names = |kind: &Kind| kind.subresources().into_iter().map(|subresource| subresource.name).collect::<Vec<_>>();
    Kind::ALL.iter().flat_map(|kind| names(kind).into_iter().map(move |name| (*kind, name))).collect()
});

impl Kind {
    /// Whether the kind has a subresource of this name.
    #[must_use]
    pub fn has_subresource(self, name: &'static str) -> bool {
        SUBRESOURCE_NAMES.contains(&(self, name))
    }

    /// Returns the subresources of the kind, sorted by name.
    #[must_use]
    pub fn subresources(self) -> Vec<Subresource> {
        let info = self.info();
        let same_kind = |name, verbs| Subresource { name, kind: info.kind, group: info.group, verbs };
        let other_kind = |name, kind, group, verbs| Subresource { name, kind, group, verbs };
        let mut subresources = match self {
            Self::Pod => vec![
                other_kind("attach", "PodAttachOptions", "", CONNECT_VERBS),
                other_kind("binding", "Binding", "", &["create"]),
                same_kind("ephemeralcontainers", UPDATE_VERBS),
                other_kind("eviction", "Eviction", "policy", &["create"]),
                other_kind("exec", "PodExecOptions", "", CONNECT_VERBS),
                same_kind("log", &["get"]),
                other_kind("portforward", "PodPortForwardOptions", "", CONNECT_VERBS),
                other_kind("proxy", "PodProxyOptions", "", &["create", "delete", "get", "patch", "update"]),
                same_kind("resize", UPDATE_VERBS),
            ],
            Self::Service => {
                vec![other_kind("proxy", "ServiceProxyOptions", "", &["create", "delete", "get", "patch", "update"])]
            }
            Self::Namespace => vec![same_kind("finalize", &["update"])],
            Self::Kept(_) if info.kind == "CertificateSigningRequest" => vec![same_kind("approval", UPDATE_VERBS)],
            Self::ServiceAccount => vec![other_kind("token", "TokenRequest", "authentication.k8s.io", &["create"])],
            _ => Vec::new(),
        };
        let (has_scale, has_status) = self.has_scale_and_status();
        if has_scale {
            subresources.push(other_kind("scale", "Scale", "autoscaling", UPDATE_VERBS));
        }
        if has_status {
            subresources.push(same_kind("status", UPDATE_VERBS));
        }
        subresources.order_by_key(|subresource| subresource.name);
        subresources
    }

    fn has_scale_and_status(self) -> (bool, bool) {
        if let Self::Kept(kind) = self {
            return (kind.description().scale, kind.description().status);
        }
        let Ok(mut sample) = Object::decode(self, &[]) else { return (false, false) };
        let has_status = sample.clone().prepare_status_update(&sample) == StatusUpdate::Taken;
        (sample.replicas_mut().is_some(), has_status)
    }
}

impl Version {
    /// Returns the subresources of a version of a custom kind, sorted by name.
    #[must_use]
    pub fn subresources(&self) -> Vec<Subresource> {
        let info = self.kind().info();
        let scale = Subresource { name: "scale", kind: "Scale", group: "autoscaling", verbs: UPDATE_VERBS };
        let status = Subresource { name: "status", kind: info.kind, group: info.group, verbs: UPDATE_VERBS };
        let subresources = [(self.scale().is_some(), scale), (self.has_status(), status)];
        subresources.into_iter().filter(|(has, _)| *has).map(|(_, subresource)| subresource).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subresources_follow_from_kind_capabilities() {
        let names = |kind: Kind| kind.subresources().iter().map(|subresource| subresource.name).collect::<Vec<_>>();
        assert_eq!(names(Kind::Deployment), ["scale", "status"]);
        assert_eq!(
            names(Kind::Pod),
            [
                "attach",
                "binding",
                "ephemeralcontainers",
                "eviction",
                "exec",
                "log",
                "portforward",
                "proxy",
                "resize",
                "status"
            ]
        );
        assert_eq!(names(Kind::Namespace), ["finalize", "status"]);
        assert!(names(Kind::ConfigMap).is_empty());
        assert!(
            Kind::Pod.has_subresource("status")
                && !Kind::Secret.has_subresource("status")
                && !Kind::Pod.has_subresource("scale")
        );
    }
}
