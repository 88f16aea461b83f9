//! Finds a `SealedSecret` that was renamed, moved or copied without being sealed again. The name and the namespace are a
//! part of the encrypted data; see "Scopes" in the README of bitnami-labs/sealed-secrets.

use std::collections::HashMap;

use crate::target::{Document, Objection, ObjectionKind, Target};

/// Reports the objects of `new` with a value that the `old` targets have only under another name.
pub fn unreadable_seals(new: &Target, old: &[Target]) -> Vec<Objection> {
    if new.own_documents().all(|document| values(document).next().is_none()) {
        return Vec::new();
    }
    let mut scopes: HashMap<&str, Vec<String>> = HashMap::new();
    for (target, document) in old.iter().flat_map(|target| target.documents.iter().map(move |it| (target, it))) {
        values(document).for_each(|(_, value)| scopes.entry(value).or_default().push(scope(document, target)));
    }
    let objections = new.own_documents().filter_map(|document| {
        let own = scope(document, new);
        let other = |value| scopes.get(value).filter(|all| !all.contains(&own))?.first();
        let (key, other) = values(document).find_map(|(key, value)| Some((key, other(value)?)))?;
        let message = format!(
            "the key `{key}` cannot be decrypted for {own}, because it was sealed for {other}\n\
             Seal the values again with kubeseal, or keep the old name and namespace."
        );
        Some(Objection::to(ObjectionKind::Refused, document, "/metadata/name", message))
    });
    objections.collect()
}

fn values(document: &Document) -> impl Iterator<Item = (&String, &str)> {
    let data = document.json["spec"]["encryptedData"].as_object().filter(|_| document.kind() == "SealedSecret");
    data.into_iter().flatten().filter_map(|(key, value)| Some((key, value.as_str()?)))
}

fn scope(document: &Document, target: &Target) -> String {
    let is = |scope: &str| document.annotation(&format!("sealedsecrets.bitnami.com/{scope}-wide")) == "true";
    let namespace = document.namespace_or(&target.namespace);
    match (is("cluster"), is("namespace")) {
        (true, _) => "the whole cluster".to_owned(),
        (false, true) => format!("the namespace {namespace}"),
        (false, false) => format!("{namespace}/{}", document.name()),
    }
}
