//! Makes fixes in a kustomization: a patch for each changed object, and a file for each new one. If all overlays of a
//! base need the same fix, the base is edited instead.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use futures_util::future::LocalBoxFuture;
use serde_json::{Value, json};
use squall_api::Kind;
use squall_manifest_files::change::{self, Change};
use squall_manifest_files::rewrite::{FileChanges, Files, real_path, rewrites};
use squall_manifest_files::sources::OverlayFiles;
use squall_manifest_files::target::{Document, Input, Target};
use squall_manifest_files::yaml::to_block_yaml;
use squall_manifest_model::{Model, items, text};
use squall_objects::difference::{Difference, differences};
use squall_objects::pointer::segments;

use super::merge::merge;
use super::plain::{Plain, ensure_no_placeholder_is_lost};
use super::rendering::Original;
use super::translator::{Step, Translator, VerifiedFix};
use crate::report::patch;

/// The [`Translator`] of a kustomization.
pub struct Overlay<'a> {
    target: &'a Target,
    fixes: &'a [VerifiedFix<'a>],
    sources: OverlayFiles,
    /// The translator for the base, whose manifests are edited as plain files.
    plain: Plain<'a>,
    /// The indexes of the fixes that are made in the base instead of the overlay.
    shared: Vec<usize>,
    /// Whether to prefer strategic merge patches, which are easier to read than JSON patches.
    merges: bool,
    /// Why a fix did not produce the expected kustomize output. The key is the index of the fix.
    failures: BTreeMap<usize, String>,
}

/// The content that a set of fixes adds to an overlay.
#[derive(Default)]
struct Additions {
    /// The changes to the kustomization.
    changes: Vec<Change>,
    /// The new objects, by the path of their file.
    resources: BTreeMap<PathBuf, Value>,
}

impl<'a> Overlay<'a> {
    pub fn new(model: &'a Model, directory: &Path, fixes: &'a [VerifiedFix<'a>]) -> Self {
        let target = &model.target;
        Self {
            target,
            fixes,
            plain: Plain::new(model, fixes),
            shared: Vec::new(),
            sources: OverlayFiles::new(directory, target),
            merges: true,
            failures: BTreeMap::new(),
        }
    }

    fn object_changes(&self, fixes: &[usize]) -> Vec<Change> {
        let all: Vec<Change> = fixes.iter().flat_map(|fix| self.fixes[*fix].symbolic.clone()).collect();
        all.iter().map(|change| change.with_longest_grace_period(&all)).collect()
    }

    fn additions(&self, fixes: &[usize]) -> Additions {
        let mut additions = Additions::default();
        let mut by_document: BTreeMap<usize, Vec<Change>> = BTreeMap::new();
        let all = self.object_changes(fixes);
        let own = fixes.iter().filter(|fix| !self.shared.contains(fix)).flat_map(|fix| &self.fixes[*fix].symbolic);
        for change in own.map(|change| change.with_longest_grace_period(&all)) {
            if let Some(entry) = self.replicas_entry(&change) {
                additions.changes.push(entry);
            } else if let Some(document) = change.document() {
                by_document.entry(document).or_default().push(change);
            } else if let Change::Add(mut object) = change {
                object["metadata"]["name"] = self.own_name(&object).into();
                let name = self.file_name(&object);
                additions.resources.insert(self.sources.file.with_file_name(&name), object);
                additions.changes.push(Change::set("/resources/-", name.into()));
            }
        }
        let patches =
            by_document.iter().map(|(document, changes)| Change::set("/patches/-", self.patch(*document, changes)));
        additions.changes.extend(patches);
        additions
    }

    /// Expresses `change` as an edit of the kustomization's `replicas` list, because that list overrides any patch.
    /// Returns `None` if `change` does not set `spec.replicas`, or if the list has no entry for the object.
    fn replicas_entry(&self, change: &Change) -> Option<Change> {
        let Change::Set { document, pointer, value } = change else { return None };
        let document = &self.target.documents[*document];
        let names = [document.name(), self.own_name(document.written())];
        let mut entries = items(&self.sources.kustomization, "/replicas").enumerate();
        let (index, entry) =
            entries.rfind(|(_, entry)| pointer == "/spec/replicas" && names.contains(&text(entry, "/name")))?;
        let value = json!({"name": entry["name"], "count": value});
        Some(Change::set(&format!("/replicas/{index}"), value))
    }

    /// Converts one object's changes to an entry for the kustomization's `patches` list.
    fn patch(&self, index: usize, changes: &[Change]) -> Value {
        let document = &self.target.documents[index];
        let object = document.written();
        let name = self.own_name(object);
        // kustomize reads the `target.name` of a patch as a regular expression.
        let escape = |c: char| if ".${}".contains(c) { format!("[{c}]") } else { c.to_string() };
        let mut target = json!({"kind": document.kind(), "name": name.chars().map(escape).collect::<String>()});
        if self.target.documents.iter().filter(|other| other.title() == document.title()).count() > 1 {
            target["namespace"] = document.namespace_or("default").into();
        }
        let patch = if self.merges && can_merge(document, changes) {
            let header =
                json!({"apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": {"name": name}});
            let mut patch = patch::merge_patches(self.target, changes).remove(&index).unwrap_or_default();
            merge(&mut patch, &header);
            patch
        } else {
            json_patch(object, changes)
        };
        json!({"target": target, "patch": to_block_yaml(&patch).trim_end()})
    }

    /// Returns an object's name without the overlay's prefix and suffix. kustomize adds them only after the patches.
    fn own_name<'o>(&self, object: &'o Value) -> &'o str {
        let name = text(object, "/metadata/name");
        let name = name.strip_prefix(text(&self.sources.kustomization, "/namePrefix")).unwrap_or(name);
        name.strip_suffix(text(&self.sources.kustomization, "/nameSuffix")).unwrap_or(name)
    }

    fn file_name(&self, object: &Value) -> String {
        let kind = text(object, "/kind").replace("PodDisruptionBudget", "pdb");
        let mut stem = format!("{}-{kind}", text(object, "/metadata/name")).to_lowercase();
        stem.retain(|c| c.is_ascii_alphanumeric() || c == '-');
        let mut names = [format!("{stem}.yaml")].into_iter().chain((2..).map(|number| format!("{stem}-{number}.yaml")));
        names.find(|name| self.sources.file.with_file_name(name).symlink_metadata().is_err()).unwrap_or_default()
    }

    async fn build(&self, fixes: &[usize], files: &mut Files) -> Result<()> {
        let rewrites = rewrites(&self.changes(fixes, files)?)?;
        let texts = rewrites.into_iter().map(|rewrite| (rewrite.file.real.clone(), rewrite.text)).collect();
        let mut original = Original::new(self.target.documents.iter().map(Document::written));
        let rendering = original.pair(self.sources.build_with(&texts).await?);
        let changes = self.object_changes(fixes);
        if original.side_effect(&changes, &changes, &rendering).is_some() {
            // The tested objects may differ from kustomize's output even without a fix. Ignore those differences.
            original.ignore_noise(&original.pair(self.sources.build_with(&BTreeMap::new()).await?));
        }
        original.confirm(&changes, &rendering)
    }
}

impl Translator for Overlay<'_> {
    fn steps(&self, fix: usize) -> Vec<Step> {
        if self.shared.contains(&fix) {
            return self.plain.steps(fix);
        }
        let Additions { changes, resources } = self.additions(&[fix]);
        // Show only the new or changed items of each list.
        let as_item = |change: &Change| {
            let Change::Set { pointer, value, .. } = change else { return None };
            Some(Change::set(&format!("{}/-", pointer.rsplit_once('/')?.0), value.clone()))
        };
        let shown: Vec<Change> = changes.iter().filter_map(as_item).collect();
        let verb = if shown == changes { "add to" } else { "set in" };
        let failure = self.failures.get(&fix).map(|failure| format!(" (not confirmed: {failure})")).unwrap_or_default();
        let step = |verb: &str, file: &Path, value: &Value| Step {
            file: file.display().to_string(),
            instruction: format!("{verb} {}{failure}", file.display()),
            yaml: to_block_yaml(value),
        };
        let created = resources.iter().map(|(file, object)| step("create", file, object));
        created.chain([step(verb, &self.sources.file, &change::applied(&Value::Null, &shown))]).collect()
    }

    fn changes(&self, fixes: &[usize], files: &mut Files) -> Result<Vec<FileChanges>> {
        for change in self.object_changes(fixes) {
            if let Some(document) = change.document() {
                ensure_no_placeholder_is_lost(&self.target.documents[document], &change)?;
            }
        }
        let Additions { changes, resources } = self.additions(fixes);
        let file = files.open(&self.sources.file)?;
        ensure!(file.content.objects.len() == 1, "cannot edit {}: it is not one YAML document", file.name);
        let mut all = vec![FileChanges { file, changes }];
        for (path, object) in resources {
            all.push(FileChanges { file: files.open(&path)?, changes: vec![Change::Add(object)] });
        }
        for fix in fixes.iter().filter(|fix| self.shared.contains(fix)) {
            all.extend(self.changes_in_base(*fix, files).context("cannot edit the base")?);
        }
        Ok(all)
    }

    fn changes_in_base(&self, fix: usize, files: &mut Files) -> Option<Vec<FileChanges>> {
        let fix = &self.fixes[fix];
        let in_base = |change: &Change| {
            let document = self.plain.document(fix, change)?;
            let file = files.open(Path::new(&document.file)).ok()?;
            // Overlays may add a prefix and a suffix to the name, so search by substring. A later kustomize build
            // checks that the right object was edited.
            let name = text(document.written(), "/metadata/name");
            let objects = file.content.objects.iter().enumerate();
            let similar =
                objects.filter(|(_, it)| it["kind"] == document.kind() && name.contains(text(it, "/metadata/name")));
            let (index, source) = similar.max_by_key(|(_, it)| text(it, "/metadata/name").len())?;
            let change = match change.added() {
                Some(object) => Change::Add(for_base(object, document.written(), source)),
                None => change.for_document(index),
            };
            Some(FileChanges { file, changes: vec![change] })
        };
        fix.symbolic.iter().map(in_base).collect()
    }

    fn share(&mut self, fixes: &[usize]) {
        (self.shared, self.merges, self.failures) = (fixes.to_vec(), true, BTreeMap::new());
    }

    fn confirm<'a>(&'a mut self, fixes: &'a [usize], files: &'a mut Files) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let mut result = self.build(fixes, files).await;
            if result.is_err() && self.merges {
                self.merges = false;
                result = self.build(fixes, files).await;
                self.merges = result.is_err();
            }
            match &result {
                Ok(()) => self.failures.retain(|fix, _| !fixes.contains(fix)),
                Err(error) => self.failures.extend(fixes.last().map(|fix| (*fix, format!("{error:#}")))),
            }
            result
        })
    }

    /// If another overlay includes this one, every edit conflicts. Even a fix that both overlays need is a conflict,
    /// because the other overlay would get it twice.
    fn conflicts(&self, _: &FileChanges, other: &Target, _: &[&FileChanges]) -> bool {
        let Input::Overlay(directory) = &other.input else { return false };
        if !other.owners.is_empty() && matches!(&self.target.input, Input::Overlay(own) if own == directory) {
            return true;
        }
        // Reading the other overlay is slow, so first check that the two overlays share a source file.
        let first = self.target.documents.first().map(|document| &document.file);
        other.documents.iter().any(|document| Some(&document.file) == first)
            && OverlayFiles::new(directory, other).includes(&real_path(&self.sources.file))
    }
}

/// Adapts a new object for the base by removing what the overlay adds, such as a name prefix. `built` is the workload
/// in the overlay's output, and `source` is the same workload in the base.
fn for_base(object: &Value, built: &Value, source: &Value) -> Value {
    let copied = ["/metadata/name", "/metadata/namespace", "/metadata/labels", "/spec/selector"].into_iter();
    let copied = copied.filter(|field| object.pointer(field) == built.pointer(field));
    let restore = |field: &str| match source.pointer(field) {
        Some(value) => Change::set(field, value.clone()),
        None => Change::Remove { document: 0, pointer: field.to_owned() },
    };
    change::applied(object, &Vec::from_iter(copied.map(restore)))
}

/// Whether a strategic merge patch can express `changes`.
///
/// For a custom kind, kustomize replaces lists instead of merging them. kustomize also moves a patched list item to the
/// front, so a patch of the second container would make it the pod's default container.
fn can_merge(document: &Document, changes: &[Change]) -> bool {
    let is_built_in = Kind::of_manifest(document.text("/apiVersion"), document.kind()).is_some();
    changes.iter().all(|change| match change {
        Change::Set { pointer, .. } | Change::Remove { pointer, .. } => {
            let path = segments(pointer);
            let mut items = path.windows(2).filter(|pair| pair[1].parse::<usize>().is_ok());
            let extends_list = pointer.strip_suffix("/-").is_some_and(|list| document.json.pointer(list).is_some());
            !extends_list && items.all(|pair| is_built_in && pair == ["containers", "0"])
        }
        Change::Move { .. } | Change::Add(_) => false,
    })
}

/// Returns changes as a JSON patch. If the patch refers to a list item by index, it first tests the item's name. The
/// build then fails if the base ever reorders the list.
fn json_patch(object: &Value, changes: &[Change]) -> Value {
    let mut edited = change::applied(object, changes.iter().filter(|change| !matches!(change, Change::Move { .. })));
    let mut operations = Vec::new();
    operations.extend(differences(object, &edited).iter().map(Difference::operation));
    for change in change::moves_in_order(changes) {
        let Change::Move { from, index, to, .. } = change else { continue };
        if edited.pointer(to).is_none_or(Value::is_null) {
            operations.push(json!({"op": "add", "path": to, "value": []}));
        }
        operations.push(json!({"op": "move", "from": format!("{from}/{index}"), "path": format!("{to}/-")}));
        edited = change::applied(&edited, [change]);
    }
    let mut names = BTreeMap::new();
    for path in operations
        .iter()
        .flat_map(|operation| [text(operation, "/path").to_owned(), format!("{}/", text(operation, "/from"))])
    {
        let parents = path.match_indices('/').map(|(end, _)| &path[..end]);
        let pointers =
            parents.filter(|parent| parent.ends_with(|c: char| c.is_ascii_digit())).map(|item| format!("{item}/name"));
        names.extend(pointers.filter_map(|pointer| object.pointer(&pointer).map(|name| (pointer, name))));
    }
    names.iter().map(|(path, name)| json!({"op": "test", "path": path, "value": name})).chain(operations).collect()
}
