//! Looks up the LimitRanges and the node against which a write to `pods/resize` is admitted.

use squall_api::core::v1::Node;
use squall_api::{Error, Kind, Object, Resource};

use super::classes::ensure_no_problems;
use super::{Registry, decode_stored};
use crate::{admission, keys};

impl Registry {
    /// Returns the stored pod with the resources of `new`.
    pub(super) fn admit_resize(&self, new: Object, old: &Object) -> Result<Object, Error> {
        let (Object::Pod(mut new), Object::Pod(old)) = (new, old) else {
            return Err(Error::no_such_subresource(old.kind(), &old.meta().name, "resize"));
        };
        let limits = self.limits(&old.metadata.namespace)?;
        new.set_defaults();
        limits.iter().for_each(|range_limits| admission::set_default_resources(&mut new, range_limits));
        let pod = admission::resize(*new, old)?;
        for range_limits in &limits {
            ensure_no_problems(&admission::pod_violations(&pod, range_limits))
                .map_err(|detail| Error::forbidden(Kind::Pod, &pod.metadata.name, &detail))?;
        }
        if !pod.spec.node_name.is_empty() && pod.metadata.generation != old.metadata.generation {
            let state = self.member().view().state();
            let entry = state.get(&keys::object(Kind::Node, "", &pod.spec.node_name));
            let node = entry.map(|entry| decode_stored(Kind::Node, entry)).transpose()?;
            admission::check_resize_fits(&pod, node.and_then(|node| Node::try_from(node).ok()).as_ref())?;
        }
        Ok(pod.into())
    }
}
