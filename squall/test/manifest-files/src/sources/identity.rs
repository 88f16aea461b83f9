//! Compares the objects of two versions of the manifests.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_objects::ObjectId;

use crate::target::Target;

/// Returns whether two [targets](crate::target) define the same objects in the same way, in whatever files and order.
pub fn have_same_objects(left: &Target, right: &Target) -> bool {
    definitions(left) == definitions(right)
}

fn definitions(target: &Target) -> BTreeMap<ObjectId, Vec<&Value>> {
    let mut definitions: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (id, document) in target.ids().zip(&target.documents) {
        definitions.entry(id).or_default().push(&document.json);
    }
    definitions
}
