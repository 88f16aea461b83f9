//! Flattens the variables, arguments and mounted files of a container into a list of named values, called *settings*.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::{Container, EnvVarSource, KeyToPath, PodSpec, VolumeSource};
use squall_objects::ObjectId;
use squall_objects::pointer::escape;
use squall_objects::variables::expand_with;

use crate::knowledge::PROGRAMS;
use crate::object::Object;
use crate::script::UNKNOWN;
use crate::site::Site;

/// The [`Reference::user`] of a reference in the command line.
pub const ARGUMENT: &str = "an argument";
/// The maximum number of settings and files to read for one container.
const MAX_SETTINGS: usize = 1_000;
/// A longer value counts as unknown.
const MAX_VALUE_LEN: usize = 2_048;
/// The limit for [`Setting::text`].
const MAX_TEXT_LEN: usize = 65_536;

/// The valid objects of built-in kinds in one version.
pub type Objects<'a> = BTreeMap<ObjectId, &'a Object>;

/// The configuration of a container.
#[derive(Default)]
pub struct Settings {
    pub all: Vec<Setting>,
    /// The mounted files, each with its ConfigMap or Secret.
    pub files: BTreeMap<String, ObjectId>,
    /// The object and the key of each mounted file, in the order of the mounts.
    pub mounted: Vec<(ObjectId, String)>,
    /// The directories whose complete contents are listed in `files`.
    pub directories: BTreeSet<String>,
    /// The ConfigMaps and Secrets whose entries are unknown. They may provide any variable or file.
    pub unknown_sources: BTreeSet<ObjectId>,
    /// The command and the arguments, with their variables expanded.
    pub line: Vec<String>,
    /// Each `$(NAME)` that no earlier variable defines.
    pub unexpanded: Vec<Reference>,
    /// What exceeds a limit, and so is missing from `all`.
    pub unread: BTreeSet<String>,
    /// The key of each file in its ConfigMap or Secret.
    keys: BTreeMap<String, String>,
    /// Whether a setting did not fit.
    is_full: bool,
    /// The indexes in `all`, by origin and name.
    by_name: BTreeMap<(Origin, String), Vec<usize>>,
}

/// A reference of the form `$(NAME)`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    pub name: String,
    /// The name of the variable whose value has the reference, or `an argument`.
    pub user: String,
}

pub struct Setting {
    pub origin: Origin,
    /// The name, without leading dashes. It is empty for a positional argument.
    pub name: String,
    /// The number of earlier settings with the same origin and name.
    pub repetition: usize,
    /// The words of the name, in lower case.
    pub words: Vec<String>,
    pub value: String,
    pub site: Site,
    /// The ConfigMap or Secret that supplies all or part of the value.
    pub source: Option<ObjectId>,
    long_value: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    Argument,
    Variable,
    /// A line of the file with this name.
    File(String),
}

impl Settings {
    /// Reads the container at `site`.
    pub fn read(container: &Container, pod: &PodSpec, site: &Site, objects: &Objects<'_>) -> Self {
        let mut settings = Self::default();
        settings.read_variables(container, site, objects, &site.object.namespace);
        settings.read_arguments(container, site);
        settings.find_files(container, pod, site, objects);
        for (id, key) in settings.mounted.clone() {
            settings.read_file(&id, objects[&id], &key);
        }
        settings
    }

    /// Reads a container of `owner` for a caller that searches whole texts, so `all` has only the variables. The pod's
    /// namespace counts as unknown, because it would look like the name of a host.
    pub fn unsplit(container: &Container, pod: &PodSpec, owner: &ObjectId, objects: &Objects<'_>) -> Self {
        let (mut settings, site) = (Self::default(), Site::new(owner, ""));
        settings.read_variables(container, &site, objects, UNKNOWN);
        let line = container.command.iter().chain(&container.args);
        settings.line = line.map(|argument| settings.expand(argument, ARGUMENT).0).collect();
        settings.find_files(container, pod, &site, objects);
        settings
    }

    /// Given the setting `other` from another version, returns the matching setting in this version.
    pub fn counterpart(&self, other: &Setting) -> Option<&Setting> {
        let indexes = self.by_name.get(&(other.origin.clone(), other.name.clone()))?;
        self.all.get(*indexes.get(other.repetition)?)
    }

    /// Returns the text of a mounted file.
    pub fn file(&self, path: &str, objects: &Objects<'_>) -> Option<String> {
        Some(objects.get(self.files.get(path)?)?.content.data().get(self.keys.get(path)?)?.text()?.into_owned())
    }

    pub fn variable(&self, name: &str) -> Option<&Setting> {
        self.all.get(*self.by_name.get(&(Origin::Variable, name.to_owned()))?.first()?)
    }

    /// Returns whether these settings have a value, or an entry in `unknown_sources`, that `old` lacks. Such an
    /// addition may change the program's behavior.
    pub fn adds_to(&self, old: &Self) -> bool {
        let values: BTreeSet<_> = old.all.iter().map(|setting| (&setting.name, &setting.value)).collect();
        self.all.iter().any(|setting| !values.contains(&(&setting.name, &setting.value)))
            || !self.unknown_sources.is_subset(&old.unknown_sources)
    }

    /// Returns a ConfigMap or a Secret if its entries are known. An empty one is assumed to be filled by a controller.
    fn open<'a>(&mut self, id: &ObjectId, objects: &Objects<'a>) -> Option<&'a Object> {
        let object = objects.get(id).copied().filter(|object| !object.content.data().is_empty());
        self.unknown_sources.extend(object.is_none().then(|| id.clone()));
        object
    }

    fn read_variables(&mut self, container: &Container, site: &Site, objects: &Objects<'_>, namespace: &str) {
        let id = |kind, name: &str| ObjectId::built_in(kind, &site.object.namespace, name);
        for from in &container.env_from {
            let map = from.config_map_ref.iter().map(|map| id("ConfigMap", &map.local_object_reference.name));
            for id in map.chain(from.secret_ref.iter().map(|one| id("Secret", &one.local_object_reference.name))) {
                let Some(object) = self.open(&id, objects) else { continue };
                for (key, value) in object.content.data().texts().take(MAX_SETTINGS + 1) {
                    let name = format!("{}{key}", from.prefix);
                    self.add(Origin::Variable, &name, &value, entry_site(&id, object, key), Some(id.clone()));
                }
            }
        }
        for (index, variable) in container.env.iter().enumerate() {
            let (value, source) = match &variable.value_from {
                None => self.expand(&variable.value, &variable.name),
                Some(from) => {
                    let entry = variable_source(from, &site.object.namespace);
                    let value = entry.as_ref().and_then(|(id, key)| objects.get(id)?.content.data().get(key)?.text());
                    let is_namespace = from.field_ref.as_ref().is_some_and(|it| it.field_path == "metadata.namespace");
                    let otherwise = if is_namespace { namespace } else { UNKNOWN };
                    (value.as_deref().unwrap_or(otherwise).to_owned(), entry.map(|(id, _)| id))
                }
            };
            self.add(Origin::Variable, &variable.name, &value, site.join(&format!("/env/{index}")), source);
        }
    }

    fn read_arguments(&mut self, container: &Container, site: &Site) {
        let mut flag: Option<String> = None;
        for (field, list) in [("command", &container.command), ("args", &container.args)] {
            for (index, argument) in list.iter().enumerate() {
                let (text, source) = self.expand(argument, ARGUMENT);
                self.line.push(text.clone());
                for word in text.split_whitespace().take(MAX_SETTINGS + 1) {
                    let previous = flag.take().unwrap_or_default();
                    let (name, value) = match word.split_once('=').filter(|(name, _)| !name.contains('/')) {
                        Some(pair) => pair,
                        None if word.starts_with('-') => ("", flag.insert(word.to_owned()).as_str()),
                        None => (previous.as_str(), word),
                    };
                    let site = site.join(&format!("/{field}/{index}"));
                    self.add(Origin::Argument, name.trim_start_matches('-'), value, site, source.clone());
                }
            }
        }
    }

    fn find_files(&mut self, container: &Container, pod: &PodSpec, site: &Site, objects: &Objects<'_>) {
        for mount in &container.volume_mounts {
            let Some(volume) = pod.volumes.iter().find(|volume| volume.name == mount.name) else { continue };
            let directory = mount.mount_path.trim_end_matches('/');
            for (kind, name, items) in file_sources(&volume.volume_source) {
                let id = ObjectId::built_in(kind, &site.object.namespace, name);
                let Some(object) = self.open(&id, objects) else { continue };
                if mount.sub_path.is_empty() && volume.volume_source.projected.is_none() {
                    self.directories.insert(directory.to_owned());
                }
                let all = object.content.data().keys().filter(|_| items.is_empty()).map(|key| (key, key));
                for (key, file) in all.chain(items.iter().map(|item| (&*item.key, &*item.path))).take(MAX_SETTINGS + 1)
                {
                    match mount.sub_path.as_str() {
                        "" => self.add_file(format!("{directory}/{file}"), &id, key),
                        only if only == file => self.add_file(directory.to_owned(), &id, key),
                        _ => {}
                    }
                }
            }
        }
    }

    fn add_file(&mut self, path: String, id: &ObjectId, key: &str) {
        if self.mounted.len() >= MAX_SETTINGS {
            self.unread.insert(format!("it has more than {MAX_SETTINGS} mounted files"));
            return;
        }
        self.keys.insert(path.clone(), key.to_owned());
        self.files.insert(path, id.clone());
        self.mounted.push((id.clone(), key.to_owned()));
    }

    /// Reads lines of the form `name: value`, `name = value` or `name value;`. These forms cover most file formats.
    fn read_file(&mut self, id: &ObjectId, object: &Object, key: &str) {
        let entry = object
            .content
            .data()
            .get(key)
            .filter(|_| PROGRAMS.other_files.suffix_of(key).is_none() && self.has_room(key));
        let Some(text) = entry.and_then(|entry| entry.text()) else { return };
        let lines = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';']) && !line.starts_with("//"));
        let lines = lines.filter_map(|line| line.split(" #").next());
        for statement in
            lines.flat_map(|line| line.split("; ")).flat_map(|part| part.split("{ ")).take(MAX_SETTINGS + 1)
        {
            let statement = statement.trim_start_matches(['-', ' ', '"', '<']);
            let end = statement.find(['=', ' ', '\t', '"', '>']).unwrap_or(0);
            let (name, value) = statement.split_at(end);
            let value =
                value.trim_start_matches(['=', ':', ' ', '\t', '"', '>']).split("</").next().unwrap_or_default();
            let site = entry_site(id, object, key);
            self.add(Origin::File(key.to_owned()), name.trim_end_matches(':'), value, site, Some(id.clone()));
        }
    }

    /// Replaces each `$(NAME)` as a kubelet does, in the value that `user` names. If a substituted value comes from a
    /// Secret, also returns that Secret.
    fn expand(&mut self, text: &str, user: &str) -> (String, Option<ObjectId>) {
        let (mut secret, mut references) = (None, 0);
        let expanded = expand_with(text, &mut |name| {
            references += 1;
            if references > MAX_SETTINGS {
                self.unread.insert(format!("{user} has more than {MAX_SETTINGS} references"));
                return None;
            }
            let Some(variable) = self.variable(name) else {
                self.unexpanded.push(Reference { name: name.to_owned(), user: user.to_owned() });
                return None;
            };
            secret = secret.take().or_else(|| variable.source.clone().filter(|_| variable.is_secret()));
            Some(variable.value.clone())
        });
        (expanded, secret)
    }

    /// Returns whether another setting can be read. Records the first `place` at which that is not so.
    fn has_room(&mut self, place: &str) -> bool {
        if self.all.len() >= MAX_SETTINGS && !std::mem::replace(&mut self.is_full, true) {
            self.unread
                .insert(format!("it has more than {MAX_SETTINGS} settings, and the rest from {place} on was not read"));
        }
        !self.is_full
    }

    fn add(&mut self, origin: Origin, name: &str, value: &str, site: Site, source: Option<ObjectId>) {
        let place = match &origin {
            Origin::File(file) => file,
            Origin::Variable => name,
            Origin::Argument => "the arguments",
        };
        // A long value without a colon is a key or a certificate, and not a list of addresses.
        if [name, value].iter().any(|text| text.len() > MAX_VALUE_LEN && text.contains(':')) {
            self.unread.insert(format!("a value in {place} is longer than {MAX_VALUE_LEN} bytes"));
        }
        if !self.has_room(place) || name.len() > MAX_VALUE_LEN {
            return;
        }
        let long_value = (MAX_VALUE_LEN + 1..MAX_TEXT_LEN).contains(&value.len()).then(|| value.to_owned());
        let value = if value.len() > MAX_VALUE_LEN { UNKNOWN } else { value };
        let value = value.trim().trim_matches(['"', '\'', ';', ',']).to_owned();
        let indexes = self.by_name.entry((origin.clone(), name.to_owned())).or_default();
        let replaced = indexes.first().copied().filter(|_| origin == Origin::Variable);
        let setting = Setting {
            origin,
            name: name.to_owned(),
            repetition: 0,
            words: words(name),
            value,
            site,
            source,
            long_value,
        };
        match replaced {
            Some(index) => self.all[index] = setting,
            None => {
                self.all.push(Setting { repetition: indexes.len(), ..setting });
                indexes.push(self.all.len() - 1);
            }
        }
    }
}

impl Setting {
    pub fn is_secret(&self) -> bool {
        self.source.as_ref().is_some_and(|source| source.is("Secret"))
    }

    /// Returns the value, even if it is a whole document that is too long for `value`.
    pub fn text(&self) -> &str {
        self.long_value.as_ref().unwrap_or(&self.value)
    }

    pub fn is_known(&self) -> bool {
        self.value != UNKNOWN
    }

    pub fn last_word(&self) -> &str {
        self.words.last().map_or("", String::as_str)
    }

    /// Returns the name to use for the setting in messages.
    pub fn title(&self) -> String {
        match &self.origin {
            Origin::Variable => self.name.clone(),
            Origin::Argument if self.name.len() < 2 || self.is_secret() => "an argument".to_owned(),
            Origin::Argument => format!("--{}", self.name),
            Origin::File(file) => file.clone(),
        }
    }
}

fn entry_site(id: &ObjectId, object: &Object, key: &str) -> Site {
    Site::new(id, format!("/{}/{}", object.content.data().get(key).map_or("data", |entry| entry.field), escape(key)))
}

/// Returns the ConfigMap or the Secret, and the key, from which a variable gets its value.
pub fn variable_source<'a>(from: &'a EnvVarSource, namespace: &str) -> Option<(ObjectId, &'a String)> {
    let map = from.config_map_key_ref.iter().map(|it| ("ConfigMap", &it.local_object_reference, &it.key));
    let secret = from.secret_key_ref.iter().map(|it| ("Secret", &it.local_object_reference, &it.key));
    map.chain(secret).next().map(|(kind, object, key)| (ObjectId::built_in(kind, namespace, &object.name), key))
}

/// Returns the kind, the name and the selected entries of each ConfigMap and Secret in a volume.
pub fn file_sources(volume: &VolumeSource) -> Vec<(&'static str, &str, &[KeyToPath])> {
    let mut all = Vec::new();
    all.extend(volume.config_map.iter().map(|it| ("ConfigMap", &*it.local_object_reference.name, &*it.items)));
    all.extend(volume.secret.iter().map(|it| ("Secret", &*it.secret_name, &*it.items)));
    for part in volume.projected.iter().flat_map(|projected| &projected.sources) {
        all.extend(part.config_map.iter().map(|it| ("ConfigMap", &*it.local_object_reference.name, &*it.items)));
        all.extend(part.secret.iter().map(|it| ("Secret", &*it.local_object_reference.name, &*it.items)));
    }
    all
}

/// Splits `DB_HOST`, `db-host`, `dbHost` and `PGHOST` into two words each.
pub fn words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for c in name.chars() {
        spaced.extend((c.is_ascii_uppercase() && spaced.ends_with(char::is_lowercase)).then_some(' '));
        spaced.push(if c.is_ascii_alphanumeric() { c } else { ' ' });
    }
    spaced.to_ascii_lowercase().split_whitespace().flat_map(split_compound).map(str::to_owned).collect()
}

/// Splits a word such as `dbhost` or `redisport` into the data store's name and the address part.
fn split_compound(word: &str) -> Vec<&str> {
    let is_store = |name: &&str| PROGRAMS.database_words.contains(name) || PROGRAMS.scheme_ports.contains_key(*name);
    let split = |ending| Some(vec![word.strip_suffix(ending).filter(is_store)?, ending]);
    ["host", "port", "uri", "url"].into_iter().find_map(split).unwrap_or_else(|| vec![word])
}

#[cfg(test)]
mod tests {
    #[test]
    fn names_split_into_words() {
        for (name, words) in [
            ("dbHost", "db host"),
            ("PGPORT", "pg port"),
            ("APP_DBHOST", "app db host"),
            ("REDISURL", "redis url"),
            ("GHOST_EXPORT", "ghost export"),
        ] {
            assert_eq!(super::words(name).join(" "), words);
        }
    }
}
