//! Classifies resources by name.

pub(super) const HUGE_PAGES: &str = "hugepages-";

/// Returns whether a resource can be set at the pod level.
pub(super) fn is_pod_level_resource(resource: &str) -> bool {
    ["cpu", "memory"].contains(&resource) || resource.starts_with(HUGE_PAGES)
}
