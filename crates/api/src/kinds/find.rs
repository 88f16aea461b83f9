//! Looks up kinds by the names used in URL paths, manifests and command lines.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::{Kind, KindInfo};

/// The kinds by group and plural. The store looks one up on each write.
static FOUND: LazyLock<HashMap<(&str, &str), Kind>> = LazyLock::new(|| {
    let names = Kind::ALL.iter().map(|kind| (kind.info().group, kind.info().plural));
    names
        .filter_map(|(group, plural)| {
            Some(((group, plural), Kind::best(|info| info.group == group && info.plural == plural)?))
        })
        .collect()
});

impl Kind {
    /// Returns the kind with this plural in this group. If there are several versions, returns the storage version.
    #[must_use]
    pub fn find(group: &str, plural: &str) -> Option<Self> {
        FOUND.get(&(group, plural)).copied()
    }

    /// Returns the kind with this plural in a version of a group.
    #[must_use]
    pub fn served(group: &str, version: &str, plural: &str) -> Option<Self> {
        let found = Self::find(group, plural).filter(|kind| kind.info().version == version);
        found.or_else(|| Self::best(|info| info.group == group && info.plural == plural && info.version == version))
    }

    /// Returns the kind that matches a predicate, preferring a storage version to a converted version.
    fn best(is_wanted: impl Fn(&KindInfo) -> bool) -> Option<Self> {
        let wanted = Self::ALL.iter().copied().filter(|kind| is_wanted(kind.info()));
        wanted.min_by_key(|kind| kind.stored() != *kind)
    }

    /// Returns the kind of a manifest.
    #[must_use]
    pub fn of_manifest(api_version: &str, name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.info().kind == name && kind.info().api_version() == api_version)
    }

    /// Returns the kind that a user means by `deploy`, `deployments`, `Deployment`, `deployments.apps` or
    /// `deployment.v1.apps`.
    #[must_use]
    pub fn of_word(word: &str) -> Option<Self> {
        let word = word.to_ascii_lowercase();
        let (name, group) = word.split_once('.').map_or((word.as_str(), None), |(name, group)| (name, Some(group)));
        Self::best(|info| {
            let versioned = format!("{}.{}", info.version, info.group);
            let in_group = group.is_none_or(|group| group == info.group || group == versioned.trim_end_matches('.'));
            let named =
                name == info.plural || name == info.singular || (group.is_none() && info.short_names.contains(&name));
            in_group && named
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_name_kinds_in_many_ways() {
        for word in ["deploy", "deployment", "Deployments", "deployments.apps", "deployment.v1.apps"] {
            assert_eq!(Kind::of_word(word), Some(Kind::Deployment), "{word}");
        }
        for word in ["", "foo", "pods.apps", "deploy.apps"] {
            assert_eq!(Kind::of_word(word), None, "{word}");
        }
    }
}
