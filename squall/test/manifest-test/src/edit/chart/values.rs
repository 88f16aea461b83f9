//! Expresses the fixes of one chart as Helm values.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use futures_util::future::LocalBoxFuture;
use squall_collections::Order;
use squall_manifest_files::change::Change;
use squall_manifest_files::rewrite::{FileChanges, Files, real_path};
use squall_manifest_files::target::{ChartInput, Input, Target};
use squall_manifest_files::yaml::to_block_yaml;
use squall_manifest_model::Model;

use super::candidates::EVICTION_POLICY;
use super::destination::Destination;
use super::search::{Search, Solution};
use crate::edit::merge::overlap;
use crate::edit::plain::Plain;
use crate::edit::translator::{Step, Translator, VerifiedFix};
use crate::report::patch;
use crate::rule::Property;

/// The [`Translator`] of a chart.
pub struct Chart<'a> {
    target: &'a Target,
    fixes: &'a [VerifiedFix<'a>],
    /// The translator for objects that are deployed next to the chart.
    plain: Plain<'a>,
    destination: Destination<'a>,
    defaults: Destination<'a>,
    /// The indexes of the fixes that are written to the chart's default values instead of `destination`.
    shared: Vec<usize>,
    search: Option<Search<'a>>,
    /// The result of the search for each fix, by its index.
    solutions: BTreeMap<usize, Solution>,
    /// Why some fixes have no entry in `solutions`.
    failure: String,
}

impl<'a> Chart<'a> {
    /// Searches for the chart values that produce each fix.
    pub async fn search(model: &'a Model, input: &'a ChartInput, fixes: &'a [VerifiedFix<'a>], files: &Files) -> Self {
        let mut chart = Self {
            target: &model.target,
            fixes,
            plain: Plain::new(model, fixes),
            destination: Destination::of(input, files),
            defaults: Destination::defaults(input, files),
            shared: Vec::new(),
            search: None,
            solutions: BTreeMap::new(),
            failure: String::new(),
        };
        if !fixes.is_empty()
            && let Err(error) = chart.solve(model, input).await
        {
            chart.failure = format!("could not look for a chart value ({error:#})");
        }
        chart
    }

    async fn solve(&mut self, model: &Model, input: &'a ChartInput) -> Result<()> {
        let search = self.search.insert(Search::new(self.target, input, self.fixes).await?);
        let mut fixes: Vec<_> =
            self.fixes.iter().enumerate().filter(|(_, fix)| !is_plain(&self.plain, search, fix)).collect();
        // Solve a fix's prerequisites before the fix itself. For example, many charts render a PodDisruptionBudget only
        // if there are several replicas.
        let needs = |fix: &VerifiedFix<'_>, other: &VerifiedFix<'_>| {
            fix.finding.rule.has(Property::ChartNeeds(other.finding.rule.id))
                && fix.finding.workload == other.finding.workload
        };
        fixes.order_by_key(|(_, fix)| (!self.fixes.iter().any(|other| needs(other, fix)), fix.finding.severity));
        for (index, fix) in fixes {
            let workload = fix.finding.workload.map_or(0, |workload| model.workloads[workload].object.document);
            let needed = self.solutions.iter().filter(|(other, _)| needs(fix, &self.fixes[**other]));
            let given: Vec<Change> = needed.flat_map(|(_, solution)| solution.values.clone()).collect();
            self.solutions.insert(index, search.solve(fix, workload, &given).await?);
        }
        Ok(())
    }

    /// Returns the chart values to set for `fixes`. Fails if a value is missing or needs the user's review.
    fn values(&self, fixes: &[usize]) -> Result<Vec<Change>> {
        let mut values = Vec::new();
        for fix in fixes {
            let solution = self.solutions.get(fix).with_context(|| self.failure.clone())?;
            ensure!(solution.missing.is_empty(), "found no chart value for it; edit the template");
            if let Some(caveat) = &solution.caveat {
                bail!("{caveat}");
            }
            let new: Vec<Change> = solution.values.iter().filter(|change| !values.contains(*change)).cloned().collect();
            values.extend(new);
        }
        Ok(values)
    }

    fn is_plain(&self, fix: usize) -> bool {
        self.search.as_ref().is_some_and(|search| is_plain(&self.plain, search, &self.fixes[fix]))
    }

    fn template_step(&self, fix: usize, changes: &[Change], reason: &str) -> Step {
        let location = changes.iter().find_map(|change| match change {
            Change::Set { document, pointer, .. }
            | Change::Remove { document, pointer }
            | Change::Move { document, from: pointer, .. } => Some(self.target.documents[*document].location(pointer)),
            Change::Add(_) => None,
        });
        let file = location.as_ref().unwrap_or(&self.fixes[fix].finding.location).file.clone();
        // The templates of a packaged chart are not files that the user could edit.
        let action = match (location, file.split('/').any(|directory| directory == "templates")) {
            (Some(location), true) => format!("edit the template {location}"),
            (Some(_), false) => "patch the chart's output with a post-renderer".to_owned(),
            (None, true) => format!("add a template next to {file}"),
            (None, false) => "deploy the object next to the chart".to_owned(),
        };
        Step { file, instruction: format!("{reason}; {action}"), yaml: patch::yaml(self.target, changes) }
    }
}

impl Translator for Chart<'_> {
    fn steps(&self, fix: usize) -> Vec<Step> {
        if self.is_plain(fix) {
            return self.plain.steps(fix);
        }
        let Some((solution, search)) = self.solutions.get(&fix).zip(self.search.as_ref()) else {
            return vec![self.template_step(fix, &self.fixes[fix].symbolic, &self.failure)];
        };
        let mut steps = Vec::new();
        if !solution.values.is_empty() {
            let remark = match &solution.caveat {
                Some(caveat) => format!(" (review: {caveat})"),
                None if solution.lacks_policy => {
                    format!(" (the chart's budget has no {EVICTION_POLICY}, so crashing pods can block a drain)")
                }
                None => String::new(),
            };
            let destination = if self.shared.contains(&fix) { &self.defaults } else { &self.destination };
            let yaml = to_block_yaml(&search.overrides(&solution.values));
            steps.push(Step { file: destination.file(), instruction: destination.instruction() + &remark, yaml });
        }
        if !solution.missing.is_empty() {
            steps.push(self.template_step(fix, &solution.missing, "found no chart value for this"));
        }
        steps
    }

    fn changes(&self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>> {
        let search = self.search.as_ref().with_context(|| self.failure.clone())?;
        let (plain, fixes): (Vec<usize>, Vec<usize>) = fixes.iter().partition(|fix| self.is_plain(**fix));
        let mut changes = self.plain.changes(&plain, files)?;
        let (shared, own): (Vec<usize>, Vec<usize>) = fixes.iter().partition(|fix| self.shared.contains(fix));
        let overrides = |fixes: &[usize]| self.values(fixes).map(|values| search.overrides(&values));
        if !shared.is_empty() {
            changes.push(self.defaults.changes(&overrides(&shared)?, files)?);
        }
        if !own.is_empty() {
            // A list in the user's values replaces the chart's default list. If a fix adds items to the default list,
            // the user's list must repeat those items.
            let own = if overlap(&overrides(&own)?, &overrides(&shared)?) { &fixes } else { &own };
            changes.push(self.destination.changes(&overrides(own)?, files)?);
        }
        Ok(changes)
    }

    fn changes_in_base(&self, fix: usize, files: &mut Files) -> Option<Vec<FileChanges>> {
        let search = self.search.as_ref()?;
        let overrides = search.overrides(&self.values(&[fix]).ok()?);
        let changes = self.defaults.changes(&overrides, files).ok()?;
        (!overlap(&overrides, &search.user_values)).then(|| vec![changes])
    }

    fn share(&mut self, fixes: &[usize]) {
        self.shared = fixes.to_vec();
    }

    fn confirm<'a>(&'a mut self, fixes: &'a [usize], _: &'a mut Files) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let fixes: Vec<usize> = fixes.iter().copied().filter(|fix| !self.is_plain(*fix)).collect();
            let values = self.values(&fixes)?;
            let changes: Vec<Change> = fixes.iter().flat_map(|fix| self.fixes[*fix].changes).cloned().collect();
            self.search.as_mut().with_context(|| self.failure.clone())?.confirm(&values, &changes).await
        })
    }

    fn conflicts(&self, own: &FileChanges, other: &Target, theirs: &[&FileChanges]) -> bool {
        let Input::Chart(input) = &other.input else { return false };
        let file = &own.file.real;
        let is_shared = match &self.destination {
            Destination::Release(release, _) => {
                input.release_object.as_ref().is_some_and(|other| other.location("") == release.location(""))
            }
            Destination::UserFile(_) | Destination::Defaults(_) | Destination::Nowhere => {
                (file.ends_with("values.yaml") && file.starts_with(real_path(&input.path)))
                    || input.options.values_files().iter().any(|values| real_path(values) == *file)
            }
        };
        is_shared && theirs.iter().all(|theirs| theirs.changes != own.changes)
    }
}

/// Whether a fix changes only objects that the chart does not render.
fn is_plain(plain: &Plain<'_>, search: &Search<'_>, fix: &VerifiedFix<'_>) -> bool {
    fix.changes.iter().all(|change| plain.document(fix, change).is_some_and(|document| !search.renders(document)))
}
