//! Replaces guesses by what the old version of a workload shows. That version is assumed to work in production.

use super::fact::{Evidence, Fact};
use crate::model::{Model, repository_name};

impl Model {
    /// Confirms the guesses about each workload that its old version bears out, if both run the same program.
    pub fn confirm_with_old_version(&mut self) {
        let Some(upgrade) = self.upgrade.clone().filter(|_| self.old_version().is_some()) else { return };
        for (new, old) in &upgrade.predecessors {
            let (Some(new), Some(old)) = (self.workloads.get_mut(*new), upgrade.other.workloads.get(*old)) else {
                continue;
            };
            let [after, before] = [new.container(), old.container()];
            if repository_name(&after.image) != repository_name(&before.image)
                || (&after.command, &after.args) != (&before.command, &before.args)
            {
                continue;
            }
            let [port, old_port] = [&new.entry, &old.entry].map(|entry| entry.as_ref()?.container_port);
            let (profile, old) = (&mut new.profile, &old.profile);
            confirm(&mut profile.allows_second_pod, &old.allows_second_pod);
            if let Some((listens, before)) =
                profile.listens.as_mut().zip(old.listens.as_ref()).filter(|_| port == old_port)
            {
                confirm(listens, before);
                confirm(&mut profile.has_users, &old.has_users);
                confirm(&mut profile.role, &old.role);
            }
        }
    }
}

fn confirm<T: PartialEq>(fact: &mut Fact<T>, old: &Fact<T>) {
    if fact.is_guessed() && !old.is_guessed() && fact.value == old.value {
        fact.evidence = Evidence::OldVersion;
        fact.reason = format!("in the old version, {}", old.reason);
    }
}
