//! Compares one group of objects with the same group in each baseline run, at the end of one phase.

use std::collections::{BTreeMap, BTreeSet};

use super::difference::Mismatch;
use super::generated_keys::ANY_KEY;
use squall_lab::objects::fields::{OPAQUE, Path};

/// The objects that share a normalized name, such as `Pod default/web-*`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The number of objects.
    pub count: usize,
    /// The sorted values of each field.
    pub fields: BTreeMap<Path, Vec<String>>,
}

/// How a group or one of its fields departs from every baseline run. An empty path stands for the whole group.
#[derive(Debug)]
pub enum Departure {
    /// The baseline runs agree, and the run differs.
    Wrong(Mismatch),
    /// The run is unlike the baseline runs, but they do not show that it is wrong.
    Unusual(Path),
    /// The value is new in every run.
    Random(Path),
    /// A map has more generated keys. This is expected after a restart, if each process adds a key.
    MoreKeys(Path),
}

impl Group {
    /// Returns the sorted values of a field.
    pub fn values(&self, path: &[String]) -> &[String] {
        self.fields.get(path).map_or(&[], Vec::as_slice)
    }
}

/// Returns how `actual` departs from `baseline`, which has one group for each baseline run.
pub fn departures(actual: &Group, baseline: &[&Group]) -> Vec<Departure> {
    if baseline.contains(&actual) {
        return Vec::new();
    }
    let counts: BTreeSet<usize> = baseline.iter().map(|group| group.count).collect();
    match counts.first() {
        Some(&expected) if counts.len() == 1 && expected != actual.count => {
            vec![Departure::Wrong(Mismatch::Count { actual: actual.count, expected })]
        }
        _ if !counts.contains(&actual.count) => vec![Departure::Unusual(Path::new())],
        _ if counts.len() > 1 => vec![Departure::Random(Path::new())],
        _ => {
            let paths = paths(&[baseline, &[actual]].concat());
            paths.into_iter().filter_map(|path| field_departure(path, actual.values(path), baseline)).collect()
        }
    }
}

/// Returns the fields on which the baseline runs disagree, each with its number of distinct values. An empty path
/// stands for the number of objects.
pub fn noise(baseline: &[&Group]) -> Vec<(Path, usize)> {
    let counts: BTreeSet<usize> = baseline.iter().map(|group| group.count).collect();
    if counts.len() > 1 {
        return vec![(Path::new(), counts.len())];
    }
    let noisy = paths(baseline).into_iter().filter_map(|path| {
        let seen = distinct_values(path, baseline);
        (seen.len() > 1 && !seen.iter().all(|values| is_opaque(values))).then(|| (path.clone(), seen.len()))
    });
    noisy.collect()
}

fn field_departure(path: &Path, actual: &[String], baseline: &[&Group]) -> Option<Departure> {
    let seen = distinct_values(path, baseline);
    if seen.contains(actual) {
        return None;
    }
    let path = path.clone();
    let is_missing = seen.iter().all(|values| actual.len() < values.len());
    if is_opaque(actual) && seen.iter().all(|values| is_opaque(values)) {
        // A fault may well leave an additional message or timestamp.
        return is_missing.then_some(Departure::Unusual(path));
    }
    let has_more = seen.iter().all(|values| actual.len() > values.len());
    Some(if has_more && path.iter().any(|key| key == ANY_KEY) {
        Departure::MoreKeys(path)
    } else if is_missing || seen.len() == 1 {
        Departure::Wrong(Mismatch::Values { path, actual: actual.to_vec(), expected: seen.first()?.to_vec() })
    } else if seen.len() * 2 < baseline.len() {
        // The baseline runs choose among a few values, and this is none of them.
        Departure::Unusual(path)
    } else {
        Departure::Random(path)
    })
}

fn paths<'a>(groups: &[&'a Group]) -> BTreeSet<&'a Path> {
    groups.iter().flat_map(|group| group.fields.keys()).collect()
}

fn distinct_values<'a>(path: &[String], groups: &[&'a Group]) -> BTreeSet<&'a [String]> {
    groups.iter().map(|group| group.values(path)).collect()
}

fn is_opaque(values: &[String]) -> bool {
    values.iter().all(|value| value == OPAQUE)
}
