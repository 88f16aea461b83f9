//! The objects that an update leaves without faults, and how those of another run differ from them.

use std::collections::{BTreeMap, BTreeSet};

use squall_lab::objects::Snapshot;
use squall_lab::objects::fields::OPAQUE;
use squall_lab::runner::ClientRecord;

/// A longer value is not shown, and neither is one with several lines.
const MAX_VALUE_LEN: usize = 80;

type Fields = BTreeMap<String, String>;

/// The end of an update without faults.
#[derive(Debug)]
pub struct Goal {
    before: Snapshot,
    end: Snapshot,
    /// The end of a second run without faults. What differs between the two, such as a random password, is *noise*.
    other_end: Snapshot,
    /// Kinds, and fields such as `Deployment.spec.replicas`, that the user does not want compared.
    ignored: Vec<String>,
}

impl Goal {
    /// Derives the goal from two runs without faults.
    #[must_use]
    pub fn new(one: &ClientRecord, other: &ClientRecord, ignored: &[String]) -> Self {
        let [before, end, other_end] = [&one.before, &one.first.objects, &other.first.objects].map(Snapshot::clone);
        Self { before, end, other_end, ignored: ignored.to_vec() }
    }

    /// Describes how the objects of a run differ from the goal. `before` are those at its start.
    #[must_use]
    pub fn differences(&self, before: &Snapshot, actual: &Snapshot) -> Vec<String> {
        let mut found = self.compare(&self.end, actual);
        // Whatever a noisy value is, it must change if it does without faults.
        for (name, path) in self.noise().filter(|(name, _)| actual.contains_key(*name)) {
            let changes = |old, new| value(old, name, path) != value(new, name, path);
            let is_stale = changes(&self.before, &self.end) && !changes(before, actual);
            found.extend(is_stale.then(|| format!("{name} still has its old {path}")));
        }
        found
    }

    /// Returns whether the objects are the same as at the start of their run.
    #[must_use]
    pub fn is_undone(&self, before: &Snapshot, actual: &Snapshot) -> bool {
        self.compare(before, actual).is_empty()
    }

    /// Returns the objects and fields whose values cannot be compared.
    pub fn uncompared(&self) -> impl Iterator<Item = String> {
        let renamed = self.end.keys().filter(|name| !self.other_end.contains_key(*name)).cloned();
        renamed.chain(self.noise().map(|(name, path)| format!("{name} {path}")))
    }

    fn compare(&self, expected: &Snapshot, actual: &Snapshot) -> Vec<String> {
        let is_invented = |name: &str| self.end.contains_key(name) && !self.other_end.contains_key(name);
        let has_invented_names: BTreeSet<&str> =
            self.end.keys().filter(|it| is_invented(it)).map(|it| kind(it)).collect();
        let noise: BTreeSet<_> = self.noise().collect();
        let mut found = Vec::new();
        for name in union(expected, actual).into_iter().filter(|name| !self.is_ignored(name, "")) {
            match (expected.get(name), actual.get(name)) {
                (Some(expected), Some(actual)) => {
                    let is_compared = |path: &&str| !noise.contains(&(name, *path)) && !self.is_ignored(name, path);
                    let path = differing(expected, actual).find(is_compared);
                    found.extend(path.map(|path| describe(name, path, expected.get(path), actual.get(path))));
                }
                (Some(_), None) if !is_invented(name) => found.push(format!("{name} is missing")),
                // A Job or a pod that has ended is only a record.
                (None, Some(_))
                    if !has_invented_names.contains(kind(name)) && !["Job", "Pod"].contains(&kind(name)) =>
                {
                    found.push(format!("{name} is left over"));
                }
                _ => {}
            }
        }
        // The state of a release explains the other differences.
        let (releases, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|text| kind(text) == "Helm");
        [releases, others].concat()
    }

    fn noise(&self) -> impl Iterator<Item = (&str, &str)> {
        let in_both = self.end.iter().filter_map(|(name, one)| Some((name.as_str(), one, self.other_end.get(name)?)));
        let fields = in_both.flat_map(|(name, one, other)| differing(one, other).map(move |path| (name, path)));
        fields.filter(|(name, path)| !self.is_ignored(name, path))
    }

    fn is_ignored(&self, name: &str, path: &str) -> bool {
        self.ignored.iter().any(|ignored| {
            let (ignored_kind, field) = ignored.split_at(ignored.find('.').unwrap_or(ignored.len()));
            let rest = path.strip_prefix(field).filter(|rest| rest.is_empty() || rest.starts_with('.'));
            ignored_kind.eq_ignore_ascii_case(kind(name)) && rest.is_some()
        })
    }
}

fn kind(name: &str) -> &str {
    name.split(' ').next().unwrap_or_default()
}

fn value<'a>(snapshot: &'a Snapshot, name: &str, path: &str) -> Option<&'a String> {
    snapshot.get(name)?.get(path)
}

fn union<'a, T>(one: &'a BTreeMap<String, T>, other: &'a BTreeMap<String, T>) -> BTreeSet<&'a str> {
    one.keys().chain(other.keys()).map(String::as_str).collect()
}

/// Returns the paths of the fields that differ. Those of the metadata come last, because they say least.
fn differing<'a>(one: &'a Fields, other: &'a Fields) -> impl Iterator<Item = &'a str> {
    let paths = union(one, other).into_iter().filter(|path| one.get(*path) != other.get(*path));
    let (metadata, others): (Vec<_>, Vec<_>) = paths.partition(|path| path.starts_with(".metadata"));
    others.into_iter().chain(metadata)
}

fn describe(name: &str, path: &str, expected: Option<&String>, actual: Option<&String>) -> String {
    let is_shown = |value: &str| value != OPAQUE && value.len() <= MAX_VALUE_LEN && !value.contains('\n');
    match (expected, actual) {
        (Some(expected), Some(actual)) if path.is_empty() => format!("{name} is {actual}, not {expected}"),
        (Some(expected), Some(actual)) if kind(name) != "Secret" && is_shown(expected) && is_shown(actual) => {
            format!("{name} has {path} {actual}, not {expected}")
        }
        (Some(_), Some(_)) => format!("{name} has another {path}"),
        (Some(_), None) => format!("{name} lacks {path}"),
        (None, _) => format!("{name} still has {path}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads objects such as `Service web .port=80`, separated by semicolons.
    fn snapshot(text: &str) -> Snapshot {
        let object = |text: &str| {
            let (name, fields) = text.split_once(" .").unwrap_or((text, ""));
            let fields = fields.split(" .").filter_map(|field| field.split_once('='));
            (name.to_owned(), fields.map(|(path, value)| (format!(".{path}"), value.to_owned())).collect())
        };
        text.split_terminator("; ").map(object).collect()
    }

    #[test]
    fn only_what_two_runs_agree_on_is_compared() {
        let before = snapshot("Secret db .key=a .salt=0; Service web .app=blue .n=1; Deployment blue");
        let goal = Goal {
            end: snapshot("Secret db .key=b .salt=1; Service web .app=green .n=2; ConfigMap log-17"),
            other_end: snapshot("Secret db .key=b .salt=2; Service web .app=green .n=2; ConfigMap log-18"),
            ignored: vec!["service.n".to_owned()],
            before: before.clone(),
        };
        for (actual, expected) in [
            ("Secret db .key=b .salt=3; Service web .app=green .n=3; ConfigMap log-19; Job migrate", vec![]),
            ("Secret db .key=b .salt=0; Service web .app=green", vec!["Secret db still has its old .salt"]),
            ("Secret db .key=a .salt=3", vec!["Secret db has another .key", "Service web is missing"]),
            (
                "Secret db .key=b .salt=3; Service web .app=blue; Deployment blue",
                vec!["Deployment blue is left over", "Service web has .app blue, not green"],
            ),
        ] {
            assert_eq!(goal.differences(&before, &snapshot(actual)), expected, "{actual}");
        }
        assert!(goal.is_undone(&before, &before) && !goal.is_undone(&before, &goal.end));
        assert_eq!(Vec::from_iter(goal.uncompared()), ["ConfigMap log-17", "Secret db .salt"]);
    }
}
