//! Gives each version its own color, which the version keeps for as long as it has pods.

use std::collections::BTreeMap;

use super::{Pod, repository};

/// The number of hues that are easy to tell apart.
pub const HUES: usize = 6;
/// The number of colors. Each hue has six shades.
const COLORS: usize = HUES * 6;

/// A color of the palette.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Color(usize);

/// The colors of the versions that have pods, and of recent versions, which the request chart may still show.
#[derive(Debug, Clone, Default)]
pub struct Palette {
    versions: BTreeMap<String, Assignment>,
    /// The number of versions that have been given a color.
    assignments: u64,
}

#[derive(Debug, Clone)]
struct Assignment {
    color: Color,
    /// The image repository of the version's latest pod.
    repository: String,
    usage: Usage,
}

/// How much a color or a hue is used. The least used one is the best choice.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Usage {
    pods: usize,
    /// The value of [`Palette::assignments()`] when a pod was last removed.
    last_used: u64,
}

impl Color {
    /// Returns the index of the hue. The first two versions are blue (1) and orange (2).
    #[must_use]
    pub const fn hue(self) -> usize {
        (self.0 + 1) % HUES
    }

    /// Returns the index of the shade; 0 is the pure hue.
    #[must_use]
    pub const fn shade(self) -> usize {
        self.0 / HUES
    }
}

impl Palette {
    /// Returns the color of a version, unless the version is unknown.
    #[must_use]
    pub fn color(&self, version: &str) -> Option<Color> {
        self.versions.get(version).map(|assignment| assignment.color)
    }

    /// Returns the number of versions that have been given a color.
    #[must_use]
    pub const fn assignments(&self) -> u64 {
        self.assignments
    }

    /// Counts a pod, and chooses a color if its version is new.
    pub fn add(&mut self, pod: &Pod) {
        let repository = repository(&pod.image);
        if let Some(known) = self.versions.get_mut(&pod.version) {
            known.usage.pods += 1;
            repository.clone_into(&mut known.repository);
            return;
        }
        let color = self.choose(repository);
        self.versions.retain(|_, other| other.color != color || other.usage.pods > 0);
        self.assignments += 1;
        let usage = Usage { pods: 1, last_used: self.assignments };
        self.versions.insert(pod.version.clone(), Assignment { color, repository: repository.to_owned(), usage });
    }

    /// Stops counting a pod.
    pub fn remove(&mut self, pod: &Pod) {
        if let Some(known) = self.versions.get_mut(&pod.version) {
            known.usage = Usage { pods: known.usage.pods.saturating_sub(1), last_used: self.assignments };
        }
    }

    /// Prefers a color that no pod has, and then a hue that no other version of the same image has.
    fn choose(&self, repository: &str) -> Color {
        let mut colors = [Usage::default(); COLORS];
        let mut hues = [Usage::default(); HUES];
        for other in self.versions.values() {
            colors[other.color.0] = colors[other.color.0].max(other.usage);
            if other.repository == repository {
                hues[other.color.hue()] = hues[other.color.hue()].max(other.usage);
            }
        }
        let cost = |color: &Color| (colors[color.0].pods > 0, hues[color.hue()], colors[color.0]);
        (0..COLORS).map(Color).min_by_key(cost).unwrap_or(Color(0))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;

    fn pod(image: &str) -> Pod {
        Pod::of(&serde_json::from_value(json!({"spec": {"containers": [{"image": image}]}})).unwrap())
    }

    #[test]
    fn running_versions_do_not_share_a_color() {
        let mut palette = Palette::default();
        (0..COLORS).for_each(|number| palette.add(&pod(&format!("app{}:v{number}", number % 4))));
        let colors: BTreeSet<_> = (0..COLORS).filter_map(|number| palette.color(&format!("v{number}"))).collect();
        assert_eq!(colors.len(), COLORS);
    }

    #[test]
    fn canaries_differ_in_hue_from_the_stable_version_among_many_other_images() {
        for others in [0, 5, 11, 100] {
            let mut palette = Palette::default();
            palette.add(&pod("web:stable"));
            let stable = palette.color("stable").unwrap();
            (0..others).for_each(|number| palette.add(&pod(&format!("app{number}:{number}"))));
            for number in 0..200 {
                let canary = pod(&format!("web:canary{number}"));
                palette.add(&canary);
                assert_ne!(palette.color(&canary.version).unwrap().hue(), stable.hue());
                palette.remove(&canary);
            }
            assert_eq!(palette.color("stable"), Some(stable));
            assert!(palette.versions.len() <= COLORS + others);
        }
    }
}
