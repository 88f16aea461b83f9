//! Searches for the Helm values that apply a fix to a chart's rendered objects.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::{Value, json};
use squall_manifest_files::change::{self, Change};
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_files::sources::ChartParts;
use squall_manifest_files::target::{ChartInput, Document, Target};

use super::candidates::{Candidate, EVICTION_POLICY, Goal, candidates};
use super::catalog::Catalog;
use super::settings::{self, Setting};
use crate::edit::merge::{merge, merge_patch};
use crate::edit::rendering::{Original, Rendering};
use crate::edit::translator::VerifiedFix;

/// The maximum number of Helm runs in the search for the values of one chart.
const MAX_RUNS: usize = 200;
/// After this many candidates for one change, the search settles for an imperfect match. Such a match needs the user's
/// review, or its PodDisruptionBudget lacks [`EVICTION_POLICY`].
const MAX_TRIES_WITH_MATCH: usize = 4;
/// The number of renderings that are kept.
const CACHE_SIZE: usize = 8;

/// The values for one fix.
#[derive(Debug, Clone, Default)]
pub struct Solution {
    /// The edits to the chart's values.
    pub values: Vec<Change>,
    /// The parts of the fix for which no chart value was found.
    pub missing: Vec<Change>,
    /// Why the user has to review the values.
    pub caveat: Option<String>,
    /// Whether the chart's PodDisruptionBudget lacks [`EVICTION_POLICY`].
    pub lacks_policy: bool,
}

/// The search in one chart. It renders the chart repeatedly, with different values.
pub struct Search<'a> {
    target: &'a Target,
    input: &'a ChartInput,
    catalog: Catalog,
    /// The values that take precedence over the defaults of the chart.
    pub user_values: Value,
    settings: Vec<Setting<'a>>,
    original: Original<'a>,
    unchanged: Rendering,
    /// The template file of each object, by the object's kind and name.
    templates: BTreeMap<String, String>,
    /// The changes of all fixes. One value may produce several of them.
    all_changes: Vec<Change>,
    /// Recent values and their renderings. The error is Helm's message.
    cache: VecDeque<(Value, Result<Rc<Rendering>, String>)>,
    runs: usize,
}

/// The input of the search for one [`Change`]. It includes the results for the earlier changes of the same fix.
struct Task<'a> {
    change: &'a Change,
    /// The changes that the values must produce, including `change`.
    expected: &'a [Change],
    /// The edits to the chart's values that have been found so far.
    values: &'a [Change],
}

impl<'a> Search<'a> {
    /// Reads a chart, and renders it again with unchanged values to learn which fields are random.
    pub async fn new(target: &'a Target, input: &'a ChartInput, fixes: &[VerifiedFix<'_>]) -> Result<Self> {
        let settings = settings::parse(&input.options.set);
        let mut user_values = json!({});
        input.user_values()?.iter().for_each(|layer| merge(&mut user_values, layer));
        let user_values =
            change::applied(&user_values, &settings.iter().filter_map(Setting::change).collect::<Vec<_>>());
        let catalog = Catalog::new(&ChartParts::read(&input.copy).context("reading the chart")?, &user_values);

        let documents =
            input.render(target, &json!({}), input.options.set.clone()).await?.map_err(anyhow::Error::msg)?;
        let templates = documents.iter().map(|it| (it.title(), it.file.clone())).collect();
        let mut original = Original::new(target.documents.iter().map(|document| &document.json));
        let unchanged = original.pair(documents.into_iter().map(|document| document.json).collect());
        original.ignore_noise(&unchanged);
        let all_changes = fixes.iter().flat_map(|fix| fix.changes).cloned().collect();
        Ok(Self {
            target,
            input,
            catalog,
            user_values,
            settings,
            original,
            unchanged,
            templates,
            all_changes,
            cache: VecDeque::new(),
            runs: 0,
        })
    }

    /// Finds the values for a fix. `workload` is the index of the workload's document. `given` has the values that were
    /// found for the fixes that this fix depends on.
    pub async fn solve(&mut self, fix: &VerifiedFix<'_>, workload: usize, given: &[Change]) -> Result<Solution> {
        let mut solution = Solution::default();
        let mut expected = Vec::new();
        for (change, symbolic) in self.harmonized(fix.changes).iter().zip(self.harmonized(&fix.symbolic)) {
            let document = change.document().unwrap_or(workload);
            let candidates = self.candidates(document, &expected, change, &symbolic);
            expected.push(change.clone());
            let values = [given, &solution.values].concat();
            if let Some(found) = self.choose(&Task { change, expected: &expected, values: &values }, candidates).await?
            {
                solution.values.extend(found.values);
                solution.caveat = solution.caveat.or(found.caveat);
                solution.lacks_policy |= found.lacks_policy;
            } else {
                expected.pop();
                solution.missing.push(symbolic);
            }
        }
        if solution.values.is_empty() && solution.missing.is_empty() {
            solution.values = given.to_vec();
        }
        let overrides = self.overrides(&solution.values);
        if let Some(setting) = self.settings.iter().find(|setting| overrides.pointer(&setting.pointer).is_some()) {
            solution.caveat =
                Some(format!("--set {} overrides this value, so change or remove that setting", setting.key));
        }
        Ok(solution)
    }

    /// Renders the chart with `values`, and fails unless they produce exactly `changes`.
    pub async fn confirm(&mut self, values: &[Change], changes: &[Change]) -> Result<()> {
        let rendering = self.render(values).await?.map_err(|error| anyhow!("helm rejects the values: {error}"))?;
        self.original.confirm(&self.harmonized(changes), &rendering)
    }

    /// Converts the changes in `values` to the content of a values file. Helm merges mappings, and replaces lists.
    pub fn overrides(&self, values: &[Change]) -> Value {
        merge_patch(&self.catalog.values, &change::applied(&self.catalog.values, values))
    }

    /// Whether an object comes from the chart.
    pub fn renders(&self, document: &Document) -> bool {
        self.templates.contains_key(&document.title())
    }

    /// Uses the longest grace period among a workload's fixes, so that one chart value suits all of those fixes.
    fn harmonized(&self, changes: &[Change]) -> Vec<Change> {
        changes.iter().map(|change| change.with_longest_grace_period(&self.all_changes)).collect()
    }

    /// Returns the candidates for a change, each with the reason, if any, why the user has to review it.
    ///
    /// A value with `{{ .Release.Name }}` is tried first. Not every chart expands templates in its values, so the next
    /// candidate has the literal release name.
    fn candidates(
        &self,
        index: usize,
        earlier: &[Change],
        change: &Change,
        symbolic: &Change,
    ) -> Vec<(Candidate, Option<String>)> {
        let document = &self.target.documents[index];
        let template = self.templates.get(&document.title()).map_or("", String::as_str);
        let propose = |change, object: &Value| {
            let object = &change::applied(object, earlier.iter().filter(|other| other.document() == Some(index)));
            candidates(&self.catalog, Goal { change, document, object, template })
        };
        let general = propose(symbolic, document.written());
        let mut specific = propose(change, &document.json);
        specific.retain(|candidate| !general.contains(candidate));
        let caveat = "it contains the made-up release name; run the test with --release NAME";
        let caveat = self.input.options.release.is_none().then(|| caveat.to_owned());
        let mut all = Vec::new();
        for group in general.chunk_by(|first, second| first.pointer == second.pointer) {
            all.extend(group.iter().map(|candidate| (candidate.clone(), None)));
            let same = specific.extract_if(.., |candidate| candidate.pointer == group[0].pointer);
            all.extend(same.map(|candidate| (candidate, caveat.clone())));
        }
        all
    }

    /// Returns the first candidate that renders exactly the expected objects. Falls back to the first imperfect match.
    async fn choose(
        &mut self,
        task: &Task<'_>,
        candidates: Vec<(Candidate, Option<String>)>,
    ) -> Result<Option<Solution>> {
        // First try without a new value, because many charts add a PodDisruptionBudget as soon as there are two
        // replicas. If that budget lacks the eviction policy, keep looking for a candidate that sets the policy.
        let nothing = Candidate { pointer: String::new(), changes: Vec::new(), is_preset: false };
        let mut best: Option<Solution> = None;
        let mut tried = vec![json!({})];
        for (candidate, caveat) in [(nothing, None)].into_iter().chain(candidates) {
            let values = [task.values, &candidate.changes].concat();
            let overrides = self.overrides(&values);
            // Once a chart value works, do not try to add a raw object to a list such as `extraDeploy`. The chart value
            // is better, even if it needs a review.
            if best.is_some() && (tried.len() > MAX_TRIES_WITH_MATCH || candidate.is_object_list()) {
                break;
            } else if tried.contains(&overrides) {
                continue;
            }
            tried.push(overrides);
            ensure!(self.runs < MAX_RUNS, "the search stopped after {MAX_RUNS} runs of Helm");
            // A chart may reject a candidate, for example through its schema.
            let Ok(rendering) = self.render(&values).await? else { continue };
            let Some(mut found) = self.judge(task, candidate, &rendering) else { continue };
            found.caveat = found.caveat.or(caveat);
            let may_improve = found.caveat.is_some() || (found.lacks_policy && found.values.is_empty());
            if !may_improve && (!found.lacks_policy || best.as_ref().is_none_or(|best| best.caveat.is_some())) {
                return Ok(Some(found));
            }
            best = best.or(Some(found));
        }
        Ok(best)
    }

    fn judge(&self, task: &Task<'_>, candidate: Candidate, rendering: &Rendering) -> Option<Solution> {
        let mut found = Solution { values: candidate.changes, ..Solution::default() };
        if !self.original.has(task.change, task.expected, rendering) {
            let Change::Set { document, pointer, .. } = task.change else { return None };
            let field = |rendering: &Rendering| rendering.counterparts[*document].as_ref()?.pointer(pointer).cloned();
            let own =
                field(rendering).filter(|own| candidate.is_preset && Some(own) != field(&self.unchanged).as_ref())?;
            let own = to_inline_yaml(&own);
            return Some(Solution {
                caveat: Some(format!("the chart renders {own}, which differs from the verified fix")),
                ..found
            });
        }
        if let Some(wanted) = task.change.added() {
            let added = self.original.find_added(wanted, rendering)?;
            found.lacks_policy =
                wanted["spec"].get(EVICTION_POLICY).is_some_and(|policy| added["spec"][EVICTION_POLICY] != *policy);
            let is_policy =
                |change: &Change| matches!(change, Change::Set { pointer, .. } if pointer.ends_with(EVICTION_POLICY));
            found.values.retain(|change| !(found.lacks_policy && is_policy(change)));
        }
        let effect = self.original.side_effect(task.expected, &self.all_changes, rendering);
        Some(Solution { caveat: effect.map(|effect| format!("it also {effect}")), ..found })
    }

    /// Renders the chart with `values` applied. Leaves out any `--set` flag that would override these values.
    async fn render(&mut self, values: &[Change]) -> Result<Result<Rc<Rendering>, String>> {
        let overrides = self.overrides(values);
        if let Some((_, known)) = self.cache.iter().find(|(values, _)| *values == overrides) {
            return Ok(known.clone());
        }
        let kept = self.settings.iter().filter(|setting| overrides.pointer(&setting.pointer).is_none());
        let kept = kept.map(|setting| setting.text.to_owned()).collect();
        self.runs += 1;
        let documents = self.input.render(self.target, &overrides, kept).await?;
        let rendering =
            documents.map(|documents| Rc::new(self.original.pair(documents.into_iter().map(|it| it.json).collect())));
        self.cache.push_front((overrides, rendering.clone()));
        self.cache.truncate(CACHE_SIZE);
        Ok(rendering)
    }
}
