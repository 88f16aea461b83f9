//! Splits a change to the manifests into parts, such as single fields. Searches for a minimal set of parts that still
//! causes a failure.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_collections::CollectMap;
use squall_manifest_files::target::{Document, Target};
use squall_objects::ObjectId;
use squall_objects::pointer::escape;
use squall_workload::site::Site;

/// The fields that identify an item of a list, best first.
const ITEM_KEYS: [&str; 2] = ["name", "mountPath"];

/// A field, a list item or an object that a change adds, removes or replaces.
#[derive(Debug, Clone)]
pub struct Part {
    /// Where the part is in the new version. For a removed list item, this points to the list.
    pub site: Site,
    pub old: Option<Value>,
    pub new: Option<Value>,
    /// Whether `old` and `new` are single lines of a longer text, such as a configuration file.
    pub is_line: bool,
    /// If the part removes a list item, the name of that item, such as the name of a variable.
    pub removed_item: Option<String>,
}

/// Returns the parts of the change between two versions.
#[must_use]
pub fn parts(old: &Target, new: &Target) -> Vec<Part> {
    let mut mixer = Mixer { applied: &BTreeSet::new(), parts: Vec::new() };
    mixer.documents(old, new);
    mixer.parts
}

/// Returns the new version with all [`parts`] reverted, except those at the indexes in `applied`.
#[must_use]
pub fn partly_applied(old: &Target, new: &Target, applied: &BTreeSet<usize>) -> Target {
    Target { documents: Mixer { applied, parts: Vec::new() }.documents(old, new), other_version: None, ..new.clone() }
}

/// Returns a minimal set of parts for which `fails` is true. The search assumes that all `count` parts together cause
/// the failure. Finding each part takes one binary search. Returns `None` if `fails` gives up by returning `None`.
///
/// # Errors
/// If `fails` returns an error.
pub async fn minimize<E>(
    count: usize,
    mut fails: impl AsyncFnMut(&BTreeSet<usize>) -> Result<Option<bool>, E>,
) -> Result<Option<BTreeSet<usize>>, E> {
    let mut needed = BTreeSet::new();
    // The parts in `needed`, together with the first `enough` parts, cause the failure.
    let mut enough = count;
    while enough > 0 && fails(&needed).await? != Some(true) {
        let mut too_few = 0;
        while enough - too_few > 1 {
            let middle = too_few.midpoint(enough);
            match fails(&needed.iter().copied().chain(0..middle).collect()).await? {
                Some(true) => enough = middle,
                Some(false) => too_few = middle,
                None => return Ok(None),
            }
        }
        enough -= 1;
        needed.insert(enough);
    }
    Ok(Some(needed))
}

/// Builds a mix of two versions. It records each part that differs, and uses either its old or its new value.
struct Mixer<'a> {
    applied: &'a BTreeSet<usize>,
    parts: Vec<Part>,
}

impl Mixer<'_> {
    fn documents(&mut self, old: &Target, new: &Target) -> Vec<Document> {
        let mut earlier: BTreeMap<ObjectId, &Document> = old.ids().zip(&old.documents).collect();
        let mut pairs: Vec<_> =
            new.ids().zip(&new.documents).map(|(id, new)| (earlier.remove(&id), Some(new), id)).collect();
        // If an added and a removed object differ only in metadata, treat them as one renamed or moved object.
        let content = |document: &Document| {
            let fields = document.json.as_object().into_iter().flatten().filter(|(name, _)| *name != "metadata");
            Vec::from_iter(fields.map(|(_, value)| value.to_string()))
        };
        let mut removed = BTreeMap::from_iter(earlier.iter().map(|(id, document)| (content(document), id.clone())));
        for (old, new, _) in pairs.iter_mut().filter(|(old, ..)| old.is_none()) {
            *old = new.and_then(|new| earlier.remove(&removed.remove(&content(new))?));
        }
        pairs.extend(earlier.into_iter().map(|(id, old)| (Some(old), None, id)));
        let mixed = pairs.into_iter().filter_map(|(old, new, id)| {
            let json = self.value(&Site::new(&id, ""), old.map(|old| &old.json), new.map(|new| &new.json))?;
            Some(Document { json, ..new.or(old)?.clone() })
        });
        mixed.collect()
    }

    fn value(&mut self, site: &Site, old: Option<&Value>, new: Option<&Value>) -> Option<Value> {
        match (old, new) {
            _ if old == new => new.cloned(),
            (Some(Value::Object(old)), Some(Value::Object(new))) => {
                let names = new.keys().chain(old.keys().filter(|name| !new.contains_key(*name)));
                let fields = names.filter_map(|name| {
                    let site = site.join(&format!("/{}", escape(name)));
                    Some((name.clone(), self.value(&site, old.get(name), new.get(name))?))
                });
                Some(Value::Object(fields.collect_map()))
            }
            (Some(Value::String(old)), Some(Value::String(new))) if old.contains('\n') && new.contains('\n') => {
                Some(self.text(site, old, new))
            }
            (Some(Value::Array(old)), Some(Value::Array(new))) => Some(self.list(site, old, new)),
            _ => {
                let chosen = if self.applied.contains(&self.parts.len()) { new } else { old };
                let (site, old, new) = (site.clone(), old.cloned(), new.cloned());
                self.parts.push(Part { site, old, new, is_line: false, removed_item: None });
                chosen.cloned()
            }
        }
    }

    /// Treats a text as a list of lines.
    fn text(&mut self, site: &Site, old: &str, new: &str) -> Value {
        let [old, new] = [old, new].map(|text| Vec::from_iter(text.split('\n').map(Value::from)));
        let first = self.parts.len();
        let lines = self.list(site, &old, &new);
        for part in &mut self.parts[first..] {
            (part.site, part.is_line) = (site.clone(), true);
        }
        Vec::from_iter(lines.as_array().into_iter().flatten().filter_map(Value::as_str)).join("\n").into()
    }

    /// Pairs list items by key, and then pairs the remaining items by position.
    fn list(&mut self, site: &Site, old: &[Value], new: &[Value]) -> Value {
        let key = |item: &Value| ITEM_KEYS.iter().find_map(|key| item.get(key)).unwrap_or(item).to_string();
        let [old_keys, new_keys] = [old, new].map(|items| items.iter().map(key).collect::<BTreeSet<_>>());
        let (mut old, mut new) = (old.iter().peekable(), new.iter().enumerate().peekable());
        let mut items = Vec::new();
        while old.peek().is_some() || new.peek().is_some() {
            let is_removed = old.peek().is_some_and(|item| !new_keys.contains(&key(item)));
            let is_added = new.peek().is_some_and(|(_, item)| !old_keys.contains(&key(item)));
            let (before, after) = (old.next_if(|_| is_removed || !is_added), new.next_if(|_| is_added || !is_removed));
            let site = site.join(&after.map(|(index, _)| format!("/{index}")).unwrap_or_default());
            items.extend(self.value(&site, before, after.map(|(_, item)| item)));
            if let Some((removed, part)) = before.filter(|_| after.is_none()).zip(self.parts.last_mut()) {
                part.removed_item = ITEM_KEYS.iter().find_map(|key| removed[key].as_str()).map(str::to_owned);
            }
        }
        items.into()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use squall_manifest_model::fixtures::target;

    use super::*;

    #[test]
    fn search_finds_every_cause_among_six_parts() {
        for bits in 0..64 {
            let cause: BTreeSet<usize> = (0..6).filter(|part| bits >> part & 1 == 1).collect();
            let found = minimize(6, async |applied| Ok::<_, ()>(Some(applied.is_superset(&cause)))).now_or_never();
            assert_eq!(found, Some(Ok(Some(cause))));
        }
    }

    #[test]
    fn no_parts_give_the_old_version_and_all_parts_the_new_one() {
        let lists = [
            "[]",
            "[a]",
            "[a, b]",
            "[b, a]",
            "[a, a, c]",
            "[{name: a, x: 1}, b]",
            "[c, {name: a}]",
            "1",
            "\"a\\nb\\n\"",
            "\"c\\na\"",
        ];
        let version = |list| target(&format!("{{apiVersion: a/v1, kind: A, metadata: {{name: a}}, spec: {list}}}"));
        for (old, new) in lists.iter().flat_map(|old| lists.iter().map(move |new| (version(old), version(new)))) {
            for (count, expected) in [(0, &old), (parts(&old, &new).len(), &new)] {
                let mixed = partly_applied(&old, &new, &(0..count).collect());
                assert_eq!(mixed.documents[0].json, expected.documents[0].json);
            }
        }
    }

    #[test]
    fn inserted_item_is_one_part() {
        let version = |list| target(&format!("{{apiVersion: a/v1, kind: A, metadata: {{name: a}}, spec: {list}}}"));
        let found = parts(&version("[{name: a, x: 1}, {name: b}]"), &version("[{name: c}, {name: a, x: 2}]"));
        assert_eq!(Vec::from_iter(found.iter().map(|part| &part.site.pointer)), ["/spec/0", "/spec/1/x", "/spec"]);
        assert_eq!(Vec::from_iter(found.iter().map(|part| part.removed_item.as_deref())), [None, None, Some("b")]);
    }
}
