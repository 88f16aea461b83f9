//! Renders a chart as an upgrade from an installed version, in the same way as the chart's deploy tool.
//!
//! Helm lets the chart look up the installed objects. Argo CD renders without a cluster. With either tool, each upgrade
//! generates new random values, such as passwords. A chart can keep such a value only by looking it up.

use std::collections::HashSet;
use std::path::Path;

use anyhow::{Context, bail};
use futures_util::future::OptionFuture;
use serde_json::Value;

use super::origin::Origins;
use super::{circumstances, copy, culprit, failure, output, pseudonyms, replacement, volatile};
use crate::config;
use crate::sources::contents::Contents;
use crate::sources::identity::have_same_objects;
use crate::sources::paths;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{ChartInput, Document, Input, Location, Refusal, Target};

/// The fields that hold the entries of a ConfigMap or a Secret.
const DATA_FIELDS: [&str; 2] = ["data", "stringData"];
/// The fields that a real cluster fills in, and that Squall's simulated `lookup` does not return.
const SERVER_FIELDS: [&str; 6] = ["status", "clusterIP", "nodePort", "volumeName", ".uid", ".secrets"];
/// A `lookup` of an object outside the release may cause a rendering error. This is the maximum number of such lookups
/// to check. Each check takes one rendering.
const MAX_FOREIGN_LOOKUPS: usize = 8;

/// The upgrade of a release to a chart.
pub struct Upgrade<'a> {
    /// The chart, rendered without an installed version.
    pub target: &'a Target,
    pub input: &'a ChartInput,
    pub contents: Contents,
    pub installed: &'a Target,
    pub workspace: &'a Workspace,
}

/// How to treat a redeploy. An upgrade is a *redeploy* if both charts have the same version number and render the same
/// objects, even though their files differ.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Redeploy {
    /// Test it as an upgrade.
    Tested,
    /// Treat the chart as unchanged. Both versions get the same objects.
    Ignored,
}

/// Renders `new` again as an upgrade from `old`, and replaces its objects with the result.
pub async fn render_pair(
    new: &mut Target,
    old: &mut Target,
    redeploy: Redeploy,
    workspace: &Workspace,
) -> anyhow::Result<()> {
    let (Input::Chart(after), Input::Chart(before)) = (&new.input, &old.input) else {
        return volatile::stabilize(new, old).await;
    };
    if after.copy == before.copy {
        return Ok(());
    }
    let (contents, old_contents) = (Contents::read_copy(&after.copy)?, Contents::read_copy(&before.copy)?);
    let upgrade = Upgrade { target: new, input: after, contents, installed: old, workspace };
    let repetition = Upgrade { target: old, input: before, contents: old_contents, installed: old, workspace };
    if !(differs_from_installation(new, &upgrade.contents) || differs_from_installation(old, &repetition.contents)) {
        return volatile::stabilize(new, old).await;
    }
    let is_new_release = redeploy == Redeploy::Tested || upgrade.chart_version() != repetition.chart_version();
    match tokio::join!(upgrade.render(), repetition.render()) {
        (Ok(upgraded), Ok(repeated)) if !is_new_release && has_same_effect(&upgraded, &repeated[0]) => {
            old.documents.clone_from(&new.documents);
        }
        (Ok([upgraded, _]), _) => *new = upgraded,
        (Err(error), repeated) => {
            let mut refusal = upgrade.refusal(error).await;
            if let Ok(refusal) = &mut refusal {
                refusal.is_caused_by_change &= repeated.is_ok();
                let prepare = |chart| upgrade.prepare_variant(chart, None);
                refusal.cause =
                    culprit::find(&upgrade.contents, &repetition.contents, &refusal.message, prepare, workspace).await;
            }
            volatile::stabilize(new, old).await?;
            new.refusal = Some(refusal?);
        }
    }
    Ok(())
}

/// Whether a chart may render differently in an upgrade than in an installation.
pub fn differs_from_installation(target: &Target, contents: &Contents) -> bool {
    volatile::is_generating(contents) || (target.tool.is_helm() && circumstances::matter_to(contents))
}

/// Compares a ConfigMap or a Secret with `again`, its second rendering. Returns the keys whose values differ.
pub fn differing_keys(document: &Document, again: &Document) -> Vec<String> {
    let entries = DATA_FIELDS.iter().flat_map(|field| {
        let entries = document.json[field].as_object().into_iter().flatten();
        entries.filter(move |(key, value)| again.json[field][key] != **value)
    });
    entries.map(|(key, _)| key.clone()).collect()
}

fn install_only_keys(installed: &Document, upgraded: &Document) -> Vec<String> {
    if installed.kind() != "Secret" {
        return Vec::new();
    }
    let (mut texts, after) = (config::texts(installed), config::texts(upgraded));
    texts.retain(|key, text| !text.value.is_empty() && after.get(key).is_none_or(|it| it.value.is_empty()));
    texts.into_keys().collect()
}

fn has_same_effect([upgraded, again]: &[Target; 2], repeated: &Target) -> bool {
    let mut repeated = repeated.clone();
    volatile::copy_volatile(upgraded, again, &mut repeated);
    let marks = |target: &Target| -> HashSet<_> {
        target.documents.iter().map(|it| (it.title(), it.is_install_only, it.regenerated.clone())).collect()
    };
    have_same_objects(upgraded, &repeated) && marks(upgraded) == marks(&repeated)
}

impl Upgrade<'_> {
    /// Returns two copies of the upgraded [target](crate::target), which differ only in their generated values. The
    /// documents of `self.target` keep their indexes, and those that only the upgrade has are appended.
    pub async fn render(&self) -> anyhow::Result<[Target; 2]> {
        let (chart, request) = self.prepare(None);
        let again = volatile::is_generating(&chart).then(|| output::later(&chart, &request, self.workspace));
        let (documents, again) =
            tokio::join!(output::of_contents(chart.clone(), &request, self.workspace), OptionFuture::from(again));
        let mut documents = documents?;
        let again = again.transpose()?.unwrap_or_else(|| documents.clone());
        for (document, again) in documents.iter_mut().zip(&again) {
            document.regenerated = differing_keys(document, again);
            if document.regenerated.is_empty() && document.json != again.json {
                let (mut texts, again) = (config::texts(document), config::texts(again));
                texts.retain(|path, text| again.get(path).is_some_and(|other| other.value != text.value));
                document.regenerated_texts = texts.into_keys().collect();
            }
        }
        pseudonyms::assign(&mut documents, &again, 2);
        let [mut target, again] = [documents, again].map(|documents| self.with_documents(documents));
        if target.tool.is_helm()
            && target.documents.iter().any(|it| !it.regenerated.is_empty())
            && circumstances::calls(&self.contents, &["lookup"])
        {
            let (guarded, request) = self.prepare(Some(&self.known_names().await));
            target.has_unknown_lookups = circumstances::calls(&guarded, &["lookup"])
                || output::of_contents(guarded, &request, self.workspace).await.is_err();
        }
        Ok([target, again])
    }

    /// Converts an error of [`Self::render`] to a [`Refusal`]. Fails if the error might not occur in a real upgrade.
    pub async fn refusal(&self, error: anyhow::Error) -> anyhow::Result<Refusal> {
        let message = error.to_string();
        let is_certain = message.contains("execution error at") || message.contains("expected string");
        if !is_certain && (failure::position(&message).is_none() || SERVER_FIELDS.iter().any(|it| message.contains(it)))
        {
            return Err(error).context("rendering it as an upgrade");
        }
        if self.may_need_foreign_object(&message).await {
            bail!("its upgrade looks up an object that the manifests lack");
        }
        let definition = definition(self.input);
        let location = match failure::position(&message).filter(|_| self.input.path.is_dir()) {
            Some(position) => {
                Origins::new(self.input.path.clone(), definition.file.into(), self.target.boundary.clone())
                    .locate(&position)
            }
            None => definition,
        };
        let message = message.split("Use --debug flag").next().unwrap_or_default();
        let message = Vec::from_iter(message.split_whitespace()).join(" ");
        Ok(Refusal { location, message, cause: None, is_caused_by_change: is_certain })
    }

    /// Whether the failing template looks up an object that may exist only in the user's cluster.
    async fn may_need_foreign_object(&self, error: &str) -> bool {
        let mut known = self.known_names().await;
        for _ in 0..MAX_FOREIGN_LOOKUPS {
            let (chart, request) = self.prepare(Some(&known));
            let Err(guarded) = output::of_contents(chart, &request, self.workspace).await else { break };
            let guarded = guarded.to_string();
            let Some((_, name)) = guarded.split_once(circumstances::FOREIGN_LOOKUP) else { return false };
            if self.failing_document(&guarded) == self.failing_document(error) {
                break;
            }
            known.extend(name.split(';').next().map(str::to_owned));
        }
        true
    }

    /// Returns the template that an error names, and the number of objects before the error's line.
    fn failing_document(&self, error: &str) -> Option<(String, usize)> {
        let failure::Position { source, line } = failure::position(error)?;
        let template = self.contents.files.get(Path::new(source.split_once('/')?.1));
        let lines = template.into_iter().flat_map(|bytes| bytes.split(|byte| *byte == b'\n'));
        let mut has_object = false;
        let ends_object = |line: &&[u8]| {
            has_object |= line.starts_with(b"kind:");
            line.starts_with(b"---") && std::mem::take(&mut has_object)
        };
        Some((source, lines.take(line?.try_into().ok()?).filter(ends_object).count()))
    }

    /// Returns the names of the release's objects and of its namespace. Squall can answer a `lookup` of these.
    async fn known_names(&self) -> Vec<String> {
        let (mut lenient, request) = self.prepare(None);
        circumstances::disable_refusals(&mut lenient);
        // If this rendering fails, the result lacks the names of the upgrade-only objects.
        let mut own = output::with_all_hooks(lenient, &request, self.workspace).await.unwrap_or_default();
        if let Input::Chart(old) = &self.installed.input
            && old.copy != self.input.copy
            && let Ok(chart) = Contents::read_copy(&old.copy)
        {
            let request = Request::repeating(self.installed, old.options.clone());
            own.extend(output::with_all_hooks(chart, &request, self.workspace).await.unwrap_or_default());
        }
        let documents = own.iter().chain(&self.target.documents).chain(&self.installed.documents);
        documents.map(|it| it.name().to_owned()).chain([self.target.namespace.clone()]).collect()
    }

    fn chart_version(&self) -> Option<Value> {
        replacement::parsed(&self.contents, copy::CHART_FILE).get("version").cloned()
    }

    fn prepare(&self, known: Option<&[String]>) -> (Contents, Request) {
        self.prepare_variant(self.contents.clone(), known)
    }

    fn prepare_variant(&self, mut chart: Contents, known: Option<&[String]>) -> (Contents, Request) {
        let mut request = Request::repeating(self.target, self.input.options.clone());
        circumstances::advance_clock(&mut chart);
        request.helm.api_versions.extend(circumstances::defined_api_versions(self.installed));
        if self.target.tool.is_helm() {
            circumstances::follow(&mut chart, self.installed, known);
            request.helm.is_upgrade = true;
        }
        (chart, request)
    }

    /// Returns a copy of `self.target`, updated with `documents`, the objects of the upgrade.
    fn with_documents(&self, mut documents: Vec<Document>) -> Target {
        let mut target = self.target.clone();
        let (tool, namespace) = (target.tool, &self.target.namespace);
        let delegated: HashSet<_> = target.delegated.iter().map(|it| it.id(namespace)).collect();
        documents.retain(|it| !delegated.contains(&it.id(namespace)));
        let rendered = Target { documents, namespace: namespace.clone(), ..Target::default() };
        // Objects from outside the chart come first.
        let start = target.ids().take_while(|id| !self.input.objects.contains(id)).count();
        let foreign: Vec<Document> = target.documents.drain(..start).collect();
        let indexes = volatile::counterparts(&target, &rendered);
        let mut remaining: Vec<Option<Document>> = rendered.documents.into_iter().map(Some).collect();
        for (document, index) in target.documents.iter_mut().zip(indexes) {
            match index.and_then(|index| remaining[index].take()) {
                Some(rendered) => {
                    document.install_only_keys = install_only_keys(document, &rendered);
                    (document.json, document.regenerated) = (rendered.json, rendered.regenerated);
                    document.regenerated_texts = rendered.regenerated_texts;
                }
                None => document.is_install_only = true,
            }
            // If the upgrade does not update an object, its newly generated values never reach the cluster. So keep the
            // installed values.
            let has_unused_values = (document.is_install_only || !document.regenerated.is_empty())
                && (tool.stage(document).is_none() || tool.only_creates(document));
            let is_same = |it: &&Document| it.name() == document.name() && it.id(namespace) == document.id(namespace);
            if has_unused_values && let Some(installed) = self.installed.documents.iter().find(is_same) {
                for field in DATA_FIELDS {
                    for (key, value) in
                        document.json.get_mut(field).and_then(|it| it.as_object_mut()).into_iter().flatten()
                    {
                        installed.json[field].get(key).into_iter().for_each(|old| value.clone_from(old));
                    }
                }
                document.regenerated.clear();
            }
        }
        let file = definition(self.input).file;
        target.documents.extend(remaining.into_iter().flatten().map(|it| Document { file: file.clone(), ..it }));
        target.prepend(&foreign);
        target
    }
}

/// Returns where a chart or its release is defined.
pub fn definition(input: &ChartInput) -> Location {
    let release = input.release_object.as_ref().filter(|_| !input.path.is_dir());
    release.map_or_else(|| paths::first_line(&copy::definition_file(&input.path)), |object| object.location(""))
}
