//! Finds the name that was probably meant when a reference is misspelled.

use squall_api::spelling;

use crate::remedy::Target;
use crate::snapshot::Snapshot;

/// If the name of `missing` looks like a typo, returns the name of the object that was probably meant.
pub fn similar_object<'a>(snapshot: &'a Snapshot, missing: &Target) -> Option<&'a str> {
    similar_name(
        &missing.name,
        snapshot.list(missing.kind, &missing.namespace)?.into_iter().map(|object| object.meta().name.as_str()),
    )
}

/// If `name` looks like a typo of a `known` name, returns that known name. The members of a series are not typos of
/// each other. For example, `db-1` is not a typo of `db-2`, nor is `zone-a` of `zone-b`.
pub fn similar_name<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let known: Vec<&str> = known.collect();
    if known.contains(&name) {
        return None;
    }
    let letters = |name: &str| name.to_lowercase().replace(['-', '_', '.'], "");
    let series = |name: &str| -> Vec<String> {
        let parts = name
            .split(['-', '_', '.'])
            .filter(|part| part.len() <= 2 || part.contains(|character: char| character.is_ascii_digit()));
        parts.map(str::to_owned).collect()
    };
    let same_letters = known.iter().copied().find(|other| letters(other) == letters(name));
    // Compare only the parts that differ, so that a long common prefix does not make `app-prod` close to `app-test`.
    let is_typo = |other: &&str| {
        let (ours, theirs): (Vec<_>, Vec<_>) = (name.split(['-', '_']).collect(), other.split(['-', '_']).collect());
        ours.len() == theirs.len()
            && ours
                .into_iter()
                .zip(theirs)
                .all(|(ours, theirs)| ours == theirs || spelling::nearest(ours, [theirs]).is_some())
    };
    same_letters.or_else(|| {
        spelling::nearest(name, known.into_iter().filter(|other| series(other) == series(name)).filter(is_typo))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspellings_are_similar_but_siblings_are_not() {
        for (name, known, is_similar) in [
            ("app-confg", "app-config", true),
            ("DB_HOST", "db-host", true),
            ("db-1", "db-2", false),
            ("us-east-1a", "us-east-1b", false),
            ("credentials-dev", "credentials-prd", false),
        ] {
            assert_eq!(similar_name(name, [known].into_iter()).is_some(), is_similar, "{name}");
        }
    }
}
