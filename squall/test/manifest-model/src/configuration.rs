//! Passes the [`Settings`] of containers to an interpreter of texts. What containers share is interpreted only once.

use std::collections::BTreeMap;

use squall_api::core::v1::Container;
use squall_objects::ObjectId;
use squall_workload::settings::{Objects, Settings};

use super::manifests::Manifests;
use super::spec::WorkloadSpec;

/// The ConfigMaps and Secrets, and the conclusions of type `T` from their entries.
pub struct Configurations<'a, T> {
    objects: Objects<'a>,
    /// The conclusions by object, and by the names of the variables and the files that are taken from it.
    shared: BTreeMap<(ObjectId, [Vec<String>; 2]), T>,
    merge: fn(&mut T, &T),
}

/// Returns the ConfigMaps and Secrets.
pub fn objects(manifests: &Manifests) -> Objects<'_> {
    manifests.objects_of("ConfigMap").chain(manifests.objects_of("Secret")).map(|it| (it.id(), it)).collect()
}

impl<'a, T: Default> Configurations<'a, T> {
    pub fn new(manifests: &'a Manifests, merge: fn(&mut T, &T)) -> Self {
        Self { objects: objects(manifests), shared: BTreeMap::new(), merge }
    }

    /// Calls `add` with the name and the text of each variable and file. The command line comes first, without a name.
    pub fn read(&mut self, workload: &WorkloadSpec, container: &Container, add: impl Fn(&mut T, &str, &str)) -> T {
        let (id, mut all) = (workload.object.id(), T::default());
        let settings = Settings::unsplit(container, workload.pod(), &id, &self.objects);
        add(&mut all, "", &settings.line.join(" "));
        let mut taken: BTreeMap<&ObjectId, [Vec<String>; 2]> = BTreeMap::new();
        for variable in &settings.all {
            match variable.site.object == id {
                true => add(&mut all, &variable.name, variable.text()),
                false => taken.entry(&variable.site.object).or_default()[0].push(variable.name.clone()),
            }
        }
        settings.mounted.iter().for_each(|(source, key)| taken.entry(source).or_default()[1].push(key.clone()));
        for (source, names) in taken {
            let shared = self.shared.entry((source.clone(), names)).or_insert_with_key(|(_, [variables, files])| {
                let (data, mut one) = (self.objects[source].content.data(), T::default());
                let variables =
                    variables.iter().filter_map(|name| Some((name, settings.variable(name)?.text().into())));
                let files = files.iter().filter_map(|key| Some((key, data.get(key)?.text()?)));
                files.chain(variables).for_each(|(name, text)| add(&mut one, name, &text));
                one
            });
            (self.merge)(&mut all, shared);
        }
        all
    }
}
