//! Finds the objects that pods need, and that only a file which nothing deploys defines.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use squall_objects::ObjectId;

use super::lapses::needed_objects;
use crate::sources::request::Request;
use crate::sources::{appearance, paths, placeholders};
use crate::target::{Document, Input, Objection, ObjectionKind, Target};
use crate::{boundary, operators};

/// The files that no tool applies. They are parsed only once some pods lack an object.
#[derive(Default)]
pub struct Unlisted {
    /// The canonical paths.
    files: BTreeSet<PathBuf>,
    request: Arc<Request>,
    documents: OnceLock<Vec<Document>>,
}

impl Unlisted {
    pub const fn new(files: BTreeSet<PathBuf>, request: Arc<Request>) -> Self {
        Self { files, request, documents: OnceLock::new() }
    }

    /// Reports the objects in these files that `target` needs. Other rules report those that its `old` version has, and one that
    /// the old pods use without having it exists already.
    pub fn needed_by(&self, target: &Target, old: Option<&Target>) -> Vec<Objection> {
        if self.files.is_empty() || (target.owners.is_empty() && !matches!(target.input, Input::Overlay(_))) {
            return Vec::new();
        }
        let is_listed = |it: &&Document| !self.files.contains(&boundary::resolve(Path::new(&it.file)));
        let provided = target.documents.iter().filter(|it| it.lender.is_none() || is_listed(it));
        let mut known: HashSet<ObjectId> = provided.map(|it| it.id(&target.namespace)).collect();
        if let Some(old) = old {
            known.extend(needed_objects(old).into_keys().chain(old.own_documents().map(|it| it.id(&old.namespace))));
        }
        let missing = needed_objects(target).into_iter().filter(|(id, _)| !known.contains(id) && !target.is_undeployed);
        let objections = missing.filter_map(|(id, user)| {
            let documents = self.documents.get_or_init(|| self.read());
            let definition = documents.iter().find(|it| it.id(&id.namespace) == id && !is_sample(it))?;
            let message = format!(
                "nothing deploys this file, so the pods that need {id} cannot start\n\
                 {} needs it. List the file in the kustomization, or move it to a deployed directory.",
                user.title()
            );
            Some(Objection::to(ObjectionKind::NotDeployed, definition, "", message))
        });
        objections.collect()
    }

    /// Returns the objects in the files, and those that operators would create for them.
    fn read(&self) -> Vec<Document> {
        let Request { boundary, shared, .. } = &*self.request;
        let mut all = Target::default();
        for file in self.files.iter().filter(|file| appearance::has_manifest_extension(file)) {
            // What cannot be read defines nothing.
            let (objects, _) = placeholders::parse_with_placeholders(&boundary.text(file).unwrap_or_default());
            let name = paths::display(&paths::shorten(file));
            all.documents.extend(objects.into_iter().map(|(json, position)| Document::parsed(json, &name, position)));
        }
        operators::add_products(&mut all, &shared.operators, &BTreeMap::new());
        all.documents
    }
}

/// A Secret in clear text is usually a sample, or is applied by hand.
fn is_sample(document: &Document) -> bool {
    document.kind() == "Secret" && document.stand_in.is_none() && !document.has("/sops")
}
