//! Maps the user and group IDs of a container to those of the supervisor. Performs no I/O.
//!
//! In the supervisor's user namespace, ID 0 is the user who runs Squall. If the host has subordinate IDs, the IDs 1 to
//! 65535 exist too. Each container has a user namespace nested in the supervisor's.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::linux::wire::{Identity, UserMapping};

/// The number of IDs in a full range.
pub const ID_COUNT: u32 = 65_536;
/// IDs that distributions do not assign. They stand in for IDs beyond the range, such as OpenShift's.
const SPARE_IDS: Range<u32> = 61_184..63_232;

/// The ID maps of a container.
#[derive(Debug, Serialize, Deserialize)]
pub struct IdMaps {
    pub users: IdMap,
    pub groups: IdMap,
}

/// A map from a container's IDs to the supervisor's.
#[derive(Debug, Serialize, Deserialize)]
pub struct IdMap {
    /// The IDs below this number map to themselves, unless `exceptions` mentions them.
    count: u32,
    exceptions: BTreeMap<u32, u32>,
}

impl IdMaps {
    pub fn of(identity: &Identity) -> Self {
        Self {
            users: IdMap::new(identity.mapping, identity.user, &[]),
            groups: IdMap::new(identity.mapping, identity.group, &identity.groups),
        }
    }
}

impl IdMap {
    fn new(mapping: UserMapping, main: u32, others: &[u32]) -> Self {
        if matches!(mapping, UserMapping::Single | UserMapping::SingleAsRoot) {
            return Self { count: 0, exceptions: BTreeMap::from([(main, 0)]) };
        }
        let needed: BTreeSet<u32> = others.iter().copied().chain([main]).collect();
        let mut taken = needed.clone();
        // Root needs a line of its own, because no line may span two lines of the supervisor's map.
        let mut exceptions = BTreeMap::from([(0, 0)]);
        for id in needed.range(ID_COUNT..).take(SPARE_IDS.len()) {
            // The choice depends on the ID, so that containers which share a volume agree on it.
            let first = (*id as usize).rem_euclid(SPARE_IDS.len());
            exceptions.extend(
                SPARE_IDS.skip(first).chain(SPARE_IDS).find(|spare| taken.insert(*spare)).map(|spare| (*id, spare)),
            );
        }
        Self { count: ID_COUNT, exceptions }
    }

    /// Returns the supervisor's ID for an ID of the container, or `None` if the container does not have the ID.
    pub fn outside(&self, id: u32) -> Option<u32> {
        self.exceptions.get(&id).copied().or((id < self.count).then_some(id))
    }

    /// Returns the map in the format of `/proc/PID/uid_map`.
    pub fn text(&self) -> String {
        let mut lines: Vec<String> =
            self.exceptions.iter().map(|(inside, outside)| format!("{inside} {outside} 1\n")).collect();
        let gaps: BTreeSet<u32> = self.exceptions.iter().flat_map(|(inside, outside)| [*inside, *outside]).collect();
        let mut start = 0;
        for gap in gaps.range(..self.count).chain([&self.count]) {
            if *gap > start {
                lines.push(format!("{start} {start} {}\n", gap.saturating_sub(start)));
            }
            start = gap.saturating_add(1);
        }
        lines.concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_needed_id_is_mapped_once() {
        use UserMapping::{Range, Single};
        for (mapping, main, others, expected) in [
            (Single, 999, &[5][..], "999 0 1"),
            (Range, 999, &[5], "0 0 1, 1 1 65535"),
            (Range, 65_536, &[67_584], "0 0 1, 65536 61184 1, 67584 61185 1, 1 1 61183, 61186 61186 4350"),
        ] {
            assert_eq!(IdMap::new(mapping, main, others).text().trim_end().replace('\n', ", "), expected);
        }
    }
}
