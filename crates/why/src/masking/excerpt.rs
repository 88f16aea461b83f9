//! Reduces a text that a container has written to the error that Squall recognizes in it, and the names beside that error.
//!
//! Nothing in the form of a word shows that it is not a password. So no word is kept for being ordinary.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use squall_api::core::v1::Pod;
use squall_collections::Order;
use squall_objects::pod_references;

use super::credentials::MASK;
use crate::known_errors::recognize;

/// The labels that follow the name and the namespace in the host name of a Service.
const CLUSTER_DOMAIN: [&str; 3] = ["svc", "cluster", "local"];
/// A longer run of punctuation between two kept parts is masked.
const MAX_PUNCTUATION: usize = 3;

/// The names, addresses, ports and paths that the objects of a cluster show anyway.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Names {
    pub of_pod: Arc<BTreeSet<String>>,
    pub of_cluster: Arc<BTreeSet<String>>,
}

impl Names {
    /// Returns the names in `pod`. The values of variables and arguments are not names.
    pub fn of(pod: &Pod) -> Self {
        let (meta, spec) = (&pod.metadata, &pod.spec);
        let own = [&meta.name, &meta.namespace, &spec.service_account_name, &pod.status.pod_ip];
        let mut names = BTreeSet::from(own.map(String::clone));
        let references = pod_references(spec);
        names.extend(references.iter().flat_map(|it| it.key.into_iter().chain([it.name])).map(str::to_owned));
        names.extend(spec.volumes.iter().map(|volume| volume.name.clone()));
        for container in spec.containers.iter().chain(&spec.init_containers) {
            names.extend([&container.name, &container.image].into_iter().chain(container.command.first()).cloned());
            names.extend(container.env.iter().map(|variable| variable.name.clone()));
            names.extend(container.volume_mounts.iter().map(|mount| mount.mount_path.clone()));
            names.extend(container.ports.iter().map(|port| port.container_port.to_string()));
            let probes = [&container.liveness_probe, &container.readiness_probe, &container.startup_probe];
            for handler in probes.into_iter().flatten().map(|probe| &probe.handler) {
                names.extend(handler.exec.iter().filter_map(|exec| exec.command.first()).cloned());
                names.extend(handler.http_get.iter().map(|request| request.path.clone()));
                let ports =
                    handler.http_get.iter().map(|it| &it.port).chain(handler.tcp_socket.iter().map(|it| &it.port));
                names.extend(ports.filter_map(|port| Some(port.as_int()?.to_string())));
            }
        }
        Self { of_pod: Arc::new(names), of_cluster: Arc::default() }
    }

    /// Returns whether `word` is a name, or a host like `db.shop.svc` that consists of names.
    pub fn contains(&self, word: &str) -> bool {
        let is_name = |word: &str| !word.is_empty() && (self.of_pod.contains(word) || self.of_cluster.contains(word));
        let is_host = || {
            let mut labels = word.split('.');
            word.starts_with(char::is_alphabetic)
                && labels.next().is_some_and(is_name)
                && labels.all(|label| is_name(label) || CLUSTER_DOMAIN.contains(&label))
        };
        is_name(word) || is_host()
    }

    /// Returns the places of the names in `line`.
    fn find(&self, line: &str) -> Vec<Range<usize>> {
        let mut places = Vec::new();
        let mut start = 0_usize;
        for part in line.split_inclusive(is_separator) {
            let word = part.trim_end_matches(is_separator).trim_end_matches('.');
            places.extend(self.contains(word).then(|| start..start.saturating_add(word.len())));
            start = start.saturating_add(part.len());
        }
        let paths = self.of_pod.iter().filter(|name| name.starts_with('/') && name.len() > 1);
        places.extend(paths.flat_map(|path| whole_words(line, path)));
        places
    }
}

/// Returns the recognized error in `text`, with the names in its line. A mask replaces each other part. A text without
/// a known error becomes one mask.
pub fn excerpt(text: &str, names: &Names) -> String {
    let Some((line, mut places)) = recognize(text) else { return MASK.to_owned() };
    places.extend(names.find(line));
    places.order_by_key(|place| place.start);
    let (mut excerpt, mut end) = (String::new(), 0);
    for place in places {
        if place.end > end {
            let start = place.start.max(end);
            excerpt.extend([&between_kept_parts(&line[end..start]), &line[start..place.end]]);
            end = place.end;
        }
    }
    excerpt += &between_kept_parts(&line[end..]);
    let is_partial = text.trim().contains('\n') && !excerpt.contains(MASK);
    excerpt.extend(is_partial.then(|| format!(" {MASK}")));
    excerpt.trim_matches(|letter: char| letter.is_whitespace() || ".,:".contains(letter)).to_owned()
}

/// Keeps a few separators, and masks anything else. Quotes and brackets are dropped, because their partner may be masked.
fn between_kept_parts(text: &str) -> String {
    let text = text.replace(|letter| "\"'`()[]{}<>\\".contains(letter), "");
    let is_punctuation = text.len() <= MAX_PUNCTUATION && text.chars().all(|it| is_separator(it) || it == '.');
    if is_punctuation { text } else { format!(" {MASK} ") }
}

/// Replaces each occurrence of `word` in `text` with a mask, except inside a longer word.
pub fn without_word(text: &str, word: &str) -> String {
    let (mut result, mut end) = (String::new(), 0);
    for place in whole_words(text, word) {
        result.extend([&text[end..place.start], MASK]);
        end = place.end;
    }
    result + &text[end..]
}

fn whole_words<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = Range<usize>> + 'a {
    let is_in_word = |letter: char| !is_separator(letter) && letter != '.';
    let places = text.match_indices(word).map(|(start, _)| start..start.saturating_add(word.len()));
    places.filter(move |place| {
        !place.is_empty() && !text[..place.start].ends_with(is_in_word) && !text[place.end..].starts_with(is_in_word)
    })
}

/// Any other character belongs to a word, so a password like `shop!42` is not taken for the name `shop`.
fn is_separator(letter: char) -> bool {
    letter.is_whitespace() || "\"'`()[]{}<>\\,;:/@=".contains(letter)
}
