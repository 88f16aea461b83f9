//! Orders a merged list, like `visitListItems` in structured-merge-diff. Items in both lists follow the order of the
//! applied list, and the other items stay near their neighbors.

use std::collections::BTreeSet;

use super::fields::PathElement;
use crate::counts::tally;

/// An item of a merged list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Item {
    /// The item at this index of the old list, which is not in the applied list.
    Old(usize),
    /// The item at this index of the applied list.
    New(usize),
}

/// Returns the items of two lists in their merged order, each once.
pub(super) fn merged(old: &[PathElement], new: &[PathElement]) -> Vec<Item> {
    let in_old: BTreeSet<&PathElement> = old.iter().collect();
    let in_new: BTreeSet<&PathElement> = new.iter().collect();
    let mut shared = new.iter().filter(|element| in_old.contains(element));
    let mut next_shared = shared.next();
    let mut taken: BTreeSet<&PathElement> = BTreeSet::new();
    let mut items = Vec::new();
    let mut left = 0;
    let mut right = 0;
    while left < old.len() || right < new.len() {
        if let (Some(one), Some(other)) = (old.get(left), new.get(right)) {
            if one == other {
                items.push(Item::New(right));
                taken.insert(other);
                (left, right) = (left.saturating_add(1), right.saturating_add(1));
                next_shared = shared.next();
                continue;
            }
            // The item is in both lists, but comes later in the applied list.
            if in_new.contains(one) && next_shared.is_some_and(|next| next != one) {
                left = left.saturating_add(1);
                continue;
            }
        }
        if let Some(one) = old.get(left) {
            if !in_new.contains(one) {
                items.push(Item::Old(left));
                left = left.saturating_add(1);
                continue;
            }
            if taken.contains(one) {
                left = left.saturating_add(1);
            }
        }
        if let Some(other) = new.get(right) {
            items.push(Item::New(right));
            taken.insert(other);
            right = right.saturating_add(1);
            if next_shared == Some(other) {
                next_shared = shared.next();
            }
        }
    }
    items
}

/// Returns the path elements that occur more than once.
pub(super) fn duplicates(elements: impl Iterator<Item = PathElement>) -> Vec<PathElement> {
    tally(elements).into_iter().filter(|(_, count)| *count > 1).map(|(element, _)| element).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn elements(text: &str) -> Vec<PathElement> {
        text.chars().map(|name| PathElement::Value(name.to_string())).collect()
    }

    fn order(old: &str, new: &str) -> String {
        let left = elements(old);
        let right = elements(new);
        let name = |item| match item {
            Item::Old(index) => old.chars().nth(index).unwrap(),
            Item::New(index) => new.chars().nth(index).unwrap(),
        };
        merged(&left, &right).into_iter().map(name).collect()
    }

    #[test]
    fn applied_order_wins_and_other_items_stay_near_neighbors() {
        for (old, new, expected) in [
            ("abc", "abc", "abc"),
            ("abc", "cba", "cba"),
            ("abc", "", "abc"),
            ("", "abc", "abc"),
            ("ab", "ba", "ba"),
            ("axb", "ba", "xba"),
            ("ax", "ab", "axb"),
            ("xa", "ba", "xba"),
            ("abxc", "ac", "abxc"),
            ("ab", "acb", "acb"),
        ] {
            assert_eq!(order(old, new), expected, "{old:?} {new:?}");
        }
    }

    proptest! {
            #[test]
            fn merged_list_has_each_item_once(old in "[a-h]{0,8}", new in "[a-h]{0,8}") {
                let unique = |text: &str| {
                    let mut seen = BTreeSet::new();
                    text.chars().filter(|name| seen.insert(*name)).collect::<String>()
                };
                let old = unique(&old);
    let new = unique(&new);
                let found = order(&old, &new);
                let all: BTreeSet<char> = old.chars().chain(new.chars()).collect();
                prop_assert_eq!(found.chars().count(), all.len());
                prop_assert_eq!(found.chars().collect::<BTreeSet<char>>(), all);
                let applied: String = found.chars().filter(|name| new.contains(*name)).collect();
                prop_assert_eq!(&applied, &new);
                let rest = |text: &str| text.chars().filter(|name| !new.contains(*name)).collect::<String>();
                prop_assert_eq!(rest(&found), rest(&old));
            }
        }
}
