//! Looks up kinds by the names used in URL paths, manifests and command lines.

use std::collections::HashMap;
use std::sync::LazyLock;

use super::{Kind, KindInfo};

/// The kinds by group and plural. This is a map because the store looks up a kind on each write.
static BY_GROUP_AND_PLURAL: LazyLock<HashMap<(&str, &str), Kind>> = LazyLock::new(|| {
    let names = Kind::ALL.iter().map(|kind| (kind.info().group, kind.info().plural));
    names
        .filter_map(|(group, plural)| {
            Some(((group, plural), Kind::find_preferred(|info| info.group == group && info.plural == plural)?))
        })
        .collect()
});

impl Kind {
    /// Returns the kind with this plural in this group. If there are several versions, returns the storage version.
    #[must_use]
    pub fn find(group: &str, plural: &str) -> Option<Self> {
        BY_GROUP_AND_PLURAL.get(&(group, plural)).copied()
    }

    /// Returns the kind with this plural in a version of a group.
    #[must_use]
    pub fn served(group: &str, version: &str, plural: &str) -> Option<Self> {
        let found = Self::find(group, plural).filter(|kind| kind.info().version == version);
        found.or_else(|| {
            Self::find_preferred(|info| info.group == group && info.plural == plural && info.version == version)
        })
    }

    /// Returns the kind that matches a predicate, preferring a storage version to a converted version.
    fn find_preferred(predicate: impl Fn(&KindInfo) -> bool) -> Option<Self> {
        let matching = Self::ALL.iter().copied().filter(|kind| predicate(kind.info()));
        matching.min_by_key(|kind| kind.stored() != *kind)
    }

    /// Returns the kind of a manifest.
    #[must_use]
    pub fn of_manifest(api_version: &str, name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.info().kind == name && kind.info().api_version() == api_version)
    }

    /// Returns the kind that a user means by `deploy`, `deployments`, `Deployment`, `deployments.apps` or
    /// `deployment.v1.apps`.
    #[must_use]
    pub fn from_user_name(input: &str) -> Option<Self> {
        let input = input.to_ascii_lowercase();
        let (name, group) = input.split_once('.').map_or((input.as_str(), None), |(name, group)| (name, Some(group)));
        Self::find_preferred(|info| {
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
    fn from_user_name_accepts_all_spellings() {
        for input in ["deploy", "deployment", "Deployments", "deployments.apps", "deployment.v1.apps"] {
            assert_eq!(Kind::from_user_name(input), Some(Kind::Deployment), "{input}");
        }
        for input in ["", "foo", "pods.apps", "deploy.apps"] {
            assert_eq!(Kind::from_user_name(input), None, "{input}");
        }
    }
}
