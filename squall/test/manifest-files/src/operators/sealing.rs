//! Finds a `SealedSecret` that was renamed, moved or copied without being sealed again. The name and the namespace are a
//! part of the encrypted data; see "Scopes" in the README of bitnami-labs/sealed-secrets.

use std::collections::HashMap;
use std::fmt::{self, Display};

use crate::target::{DEFAULT_NAMESPACE, Document, Objection, ObjectionKind, Target};

/// Reports the objects of `new` with a value that the `old` targets have only under another name.
pub fn unreadable_seals(new: &Target, old: &[Target]) -> Vec<Objection> {
    if new.own_documents().all(|document| values(document).next().is_none()) {
        return Vec::new();
    }
    let mut scopes: HashMap<&str, Vec<Scope<'_>>> = HashMap::new();
    for (target, document) in old.iter().flat_map(|target| target.documents.iter().map(move |it| (target, it))) {
        values(document).for_each(|(_, value)| scopes.entry(value).or_default().push(scope(document, target)));
    }
    let objections = new.own_documents().filter_map(|document| {
        let own = scope(document, new);
        let other = |value| scopes.get(value).filter(|all| !all.iter().any(|it| it.may_equal(own)))?.first();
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

/// What a value is sealed for. A namespace is `None` if neither the object nor its deploy tool names one.
#[derive(Clone, Copy)]
enum Scope<'a> {
    Cluster,
    Namespace(Option<&'a str>),
    Object(Option<&'a str>, &'a str),
}

impl Scope<'_> {
    fn may_equal(self, other: Self) -> bool {
        let may_match = |one: Option<&str>, other: Option<&str>| one.is_none() || other.is_none() || one == other;
        match (self, other) {
            (Self::Cluster, Self::Cluster) => true,
            (Self::Namespace(one), Self::Namespace(other)) => may_match(one, other),
            (Self::Object(one, name), Self::Object(other, other_name)) => may_match(one, other) && name == other_name,
            _ => false,
        }
    }
}

impl Display for Scope<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster => f.write_str("the whole cluster"),
            Self::Namespace(namespace) => write!(f, "the namespace {}", namespace.unwrap_or(DEFAULT_NAMESPACE)),
            Self::Object(namespace, name) => write!(f, "{}/{name}", namespace.unwrap_or(DEFAULT_NAMESPACE)),
        }
    }
}

fn scope<'a>(document: &'a Document, target: &'a Target) -> Scope<'a> {
    let is = |scope: &str| document.annotation(&format!("sealedsecrets.bitnami.com/{scope}-wide")) == "true";
    let is_known =
        document.has("/metadata/namespace") || target.namespace != DEFAULT_NAMESPACE || !target.owners.is_empty();
    let namespace = is_known.then(|| document.namespace_or(&target.namespace));
    match (is("cluster"), is("namespace")) {
        (true, _) => Scope::Cluster,
        (false, true) => Scope::Namespace(namespace),
        (false, false) => Scope::Object(namespace, document.name()),
    }
}
