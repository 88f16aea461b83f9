//! What a change will do in each environment: the objects that it creates, changes and deletes, and the pods that restart.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use squall_manifest_files::target::Document;
use squall_manifest_model::{Strategy, Workload};
use squall_objects::ObjectId;
use squall_objects::escape::visible;

use super::data::{Action, EnvironmentReport, ObjectChange, Report};
use super::object_diff::object_diff;
use crate::engine::Outcome;
use crate::phrases::first_of;
use crate::redaction::SecretValues;
use crate::upgrade::{Fate, Transition, is_restarted_otherwise};

/// A summary names this many objects for each action.
const MAX_NAMED: usize = 12;

impl Report {
    /// Adds what the tested change will do. The objects of a cluster have fields from its server, so they give no useful diff.
    pub fn add_effects(&mut self, outcome: &Outcome, secrets: &SecretValues) {
        let Some((change, base)) = self.change.as_mut().zip(outcome.base.as_ref().filter(|it| !it.is_cluster)) else {
            return;
        };
        let mut places: BTreeMap<&str, EnvironmentReport> = BTreeMap::new();
        for transition in outcome.targets.iter().filter_map(|target| Transition::of(&target.model)) {
            let target = &transition.new.model.target;
            let place = places.entry(target.place()).or_default();
            let start = place.objects.len();
            place.add_upgrade(&transition, secrets);
            // An object that seems new may have been in a file that cannot be read.
            if base.broken.get(&target.name).is_some_and(|it| it.ancestor.is_none()) {
                place.objects.extract_if(start.., |it| it.action == Action::Created).for_each(drop);
            }
        }
        for (place, owners) in &base.owner_changes {
            let [old, new] =
                [&owners.old, &owners.new].map(|all| BTreeMap::from_iter(all.iter().map(|it| (it.id(""), it))));
            let removal = if owners.is_pruned { Action::Deleted } else { Action::Abandoned };
            for id in BTreeSet::from_iter(old.keys().chain(new.keys())) {
                let versions = [old.get(id).copied(), new.get(id).copied()];
                places.entry(place).or_default().add(id, versions, removal, secrets);
            }
        }
        for (name, mut place) in places.into_iter().filter(|(_, it)| !it.objects.is_empty() || !it.restarts.is_empty())
        {
            place.objects.sort_unstable();
            place.objects.dedup();
            change.environments.push(EnvironmentReport { name: visible(name), ..place });
        }
    }
}

impl EnvironmentReport {
    fn add_upgrade(&mut self, transition: &Transition<'_>, secrets: &SecretValues) {
        let Transition { old, new, .. } = transition;
        for item in new.items().filter(|item| item.lender.is_none()) {
            self.add(
                &item.key,
                [old.get(&item.key).map(|it| it.document), Some(item.document)],
                Action::Deleted,
                secrets,
            );
        }
        for item in old.items().filter(|item| item.lender.is_none() && new.get(&item.key).is_none()) {
            let is_deleted =
                transition.fate(item) == Fate::Deleted || item.deletion().is_some_and(|it| it.is_automatic);
            self.add(
                &item.key,
                [Some(item.document), None],
                if is_deleted { Action::Deleted } else { Action::Abandoned },
                secrets,
            );
        }
        let has_new_data = |id: &ObjectId| {
            old.get(id).zip(new.get(id)).is_some_and(|(old, new)| old.data().texts().ne(new.data().texts()))
        };
        let is_reloaded = |workload: &Workload| {
            is_restarted_otherwise(new.of(workload), workload)
                && new.of(workload).needs().iter().any(|need| has_new_data(&need.object))
        };
        let rolled = transition.pairs().filter(|(_, old, new)| {
            new.strategy != Strategy::Manual && (transition.replaces_pods(old, new) || is_reloaded(new))
        });
        let ids = rolled.map(|(_, _, workload)| &new.of(workload).key).filter(|id| old.get(id).is_some());
        self.restarts.extend(ids.filter(|id| !transition.rejections.contains_key(id)).map(title));
    }

    /// `removal` is what happens if the new version lacks the object.
    fn add(&mut self, id: &ObjectId, versions: [Option<&Document>; 2], removal: Action, secrets: &SecretValues) {
        let action = match versions {
            [None, _] => Action::Created,
            [_, None] => removal,
            [Some(old), Some(new)] if old.json == new.json => return,
            [Some(_), Some(_)] => Action::Changed,
        };
        let [old, new] = versions.map(|document| document.map_or(&Value::Null, |it| &it.json));
        self.objects.push(ObjectChange { action, object: title(id), diff: object_diff(old, new, secrets) });
    }

    /// Returns a line for each action, such as `Restarts: Deployment shop/web`.
    pub(super) fn summary(&self) -> Vec<String> {
        let with =
            |action| Vec::from_iter(self.objects.iter().filter(|it| it.action == action).map(|it| it.object.clone()));
        let lists = [
            ("Deletes", with(Action::Deleted)),
            ("Leaves behind in the cluster", with(Action::Abandoned)),
            ("Creates", with(Action::Created)),
            ("Changes", with(Action::Changed)),
            ("Restarts", self.restarts.clone()),
        ];
        let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
        lists.map(|(label, names)| format!("{label}: {}", first_of(&names, MAX_NAMED))).collect()
    }
}

fn title(id: &ObjectId) -> String {
    visible(&if id.namespace.is_empty() { id.to_string() } else { format!("{} {}/{}", id.kind, id.namespace, id.name) })
}
