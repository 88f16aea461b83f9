//! Looks in the old version of a changed workload for evidence that supports the guesses about the new version. The old
//! version is assumed to work in production.

use squall_workload::fact::{Evidence, Fact};
use squall_workload::known_images::repository_name;

use super::app::App;
use super::summary::Profile;

/// Returns a copy of `profile`, in which the guesses that the `old` version supports have [`Evidence::OldVersion`]. The
/// old version is evidence only if both versions run the same program.
pub fn confirmed(new: &App, profile: &Profile, old: &App, old_profile: &Profile) -> Profile {
    let [after, before] = [new.container(), old.container()];
    let mut profile = profile.clone();
    if repository_name(&after.image) != repository_name(&before.image)
        || (&after.command, &after.args) != (&before.command, &before.args)
    {
        return profile;
    }
    confirm(&mut profile.allows_second_pod, &old_profile.allows_second_pod);
    let [port, old_port] = [&new.entry, &old.entry].map(|entry| entry.as_ref()?.container_port);
    if port == old_port
        && let Some((listens, listened)) = profile.listens.as_mut().zip(old_profile.listens.as_ref())
    {
        confirm(listens, listened);
        confirm(&mut profile.has_users, &old_profile.has_users);
        confirm(&mut profile.role, &old_profile.role);
    }
    profile
}

fn confirm<T: PartialEq>(fact: &mut Fact<T>, old: &Fact<T>) {
    if fact.is_guessed() && !old.is_guessed() && fact.value == old.value {
        fact.evidence = Evidence::OldVersion;
        fact.reason = format!("in the old version, {}", old.reason);
    }
}
