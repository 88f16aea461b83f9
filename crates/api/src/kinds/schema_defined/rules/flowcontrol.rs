//! Validates the API Priority and Fairness kinds: FlowSchema and PriorityLevelConfiguration.

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{name, required};
use crate::field::{Errors, Path};
use crate::names;

const VERBS: [&str; 9] = ["create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch"];
const EXEMPT: &str = "exempt";
const LOWEST_PRECEDENCE: i64 = 10_000;
const MAX_QUEUES: i64 = 10_000_000;
/// The number of hash bits available for shuffle sharding.
const HASH_BITS: u32 = 60;

pub(super) fn schema(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let precedence = spec.child("matchingPrecedence");
    match precedence.number() {
        ..=0 => errors.invalid(&precedence.path, &precedence.number(), "must be a positive value"),
        1 if new.metadata.name != EXEMPT => {
            let detail = "only the schema named 'exempt' may have matchingPrecedence 1";
            errors.invalid(&precedence.path, precedence.value, detail);
        }
        number if number > LOWEST_PRECEDENCE => {
            errors.invalid(&precedence.path, &number, &format!("must not be greater than {LOWEST_PRECEDENCE}"));
        }
        _ => {}
    }
    let method = spec.child("distinguisherMethod");
    let type_field = method.child("type");
    if method.is_set() && !["ByNamespace", "ByUser"].contains(&type_field.text()) {
        // Kubernetes prints the whole internal struct.
        let value = serde_json::json!({"Type": type_field.text()}).to_string();
        errors.not_supported_text(&type_field.path, value, &["ByNamespace", "ByUser"]);
    }
    let level = spec.child("priorityLevelConfiguration").child("name");
    if required(&level, "must reference a priority level", errors) {
        name(&level, names::dns1123_subdomain, errors);
    }
    for rule in spec.child("rules").items() {
        let subjects = rule.child("subjects");
        required(&subjects, "subjects must contain at least one value", errors);
        subjects.items().for_each(|one| subject(&one, errors));
        let resources = rule.child("resourceRules");
        let others = rule.child("nonResourceRules");
        if resources.len() == 0 && others.len() == 0 {
            let detail = "at least one of resourceRules and nonResourceRules has to be non-empty";
            errors.required(&rule.path, detail);
        }
        resources.items().for_each(|rule| resource_rule(&rule, errors));
        others.items().for_each(|rule| url_rule(&rule, errors));
    }
}

fn subject(subject: &FieldRef<'_>, errors: &mut Errors) {
    const KINDS: [(&str, &str); 3] = [("ServiceAccount", "serviceAccount"), ("User", "user"), ("Group", "group")];
    let kind = subject.child("kind");
    let Some((name_of_kind, own_field)) = KINDS.iter().find(|(name, _)| *name == kind.text()) else {
        return errors.not_supported(&kind.path, &kind.text(), &["Group", "ServiceAccount", "User"]);
    };
    let field = subject.child(own_field);
    if !field.is_set() {
        errors.required(&field.path, &format!("{own_field} is required when subject kind is '{name_of_kind}'"));
    } else {
        let subject_name = field.child("name");
        if required(&subject_name, "", errors) && *own_field == "serviceAccount" && subject_name.text() != "*" {
            name(&subject_name, names::dns1123_subdomain, errors);
        }
        let namespace = field.child("namespace");
        if *own_field == "serviceAccount" && required(&namespace, "must specify namespace for service account", errors)
        {
            name(&namespace, names::dns1123_label, errors);
        }
    }
    for (other, field_name) in KINDS.iter().filter(|(_, field_name)| field_name != own_field) {
        let field = subject.child(field_name);
        if field.is_set() {
            errors.forbidden(&field.path, &format!("{field_name} is forbidden when subject kind is not '{other}'"));
        }
    }
}

/// Validates a list that contains either `*` or specific values. Returns whether it contains specific values.
fn values(list: &FieldRef<'_>, missing: &str, others: &str, errors: &mut Errors) -> bool {
    let has_all = list.items().any(|value| value.text() == "*");
    if required(list, missing, errors) && has_all && list.len() > 1 {
        errors.invalid(&list.path, list.value, &format!("if '*' is present, must not specify other {others}"));
    }
    !has_all && list.len() > 0
}

fn verbs(rule: &FieldRef<'_>, errors: &mut Errors) {
    let verbs = rule.child("verbs");
    let has_names = values(&verbs, "verbs must contain at least one value", "verbs", errors);
    if has_names && !verbs.items().all(|verb| VERBS.contains(&verb.text())) {
        errors.not_supported(&verbs.path, verbs.value, &VERBS);
    }
}

fn resource_rule(rule: &FieldRef<'_>, errors: &mut Errors) {
    verbs(rule, errors);
    let missing = "resource rules must supply at least one api group";
    values(&rule.child("apiGroups"), missing, "api groups", errors);
    let missing = "resource rules must supply at least one resource";
    values(&rule.child("resources"), missing, "resources", errors);
    let namespaces = rule.child("namespaces");
    if namespaces.len() == 0 && rule.child("clusterScope").is_true() {
        return;
    }
    let missing = "resource rules that are not cluster scoped must supply at least one namespace";
    if values(&namespaces, missing, "namespaces", errors) {
        for namespace in namespaces.items() {
            for problem in names::dns1123_label(namespace.text()) {
                let detail = format!("each member of this list must be '*' or a DNS-1123 label; {problem}");
                errors.invalid(&namespace.path, namespace.value, &detail);
            }
        }
    }
}

fn url_rule(rule: &FieldRef<'_>, errors: &mut Errors) {
    verbs(rule, errors);
    let urls = rule.child("nonResourceURLs");
    let missing = "nonResourceURLs must contain at least one value";
    if !values(&urls, missing, "non-resource URLs", errors) {
        return;
    }
    for url in urls.items() {
        let text = url.text();
        let wildcards = text.matches('*').count();
        let problem = match text {
            "" => "must not be empty",
            "/" => continue,
            _ if !text.starts_with('/') => "must start with slash",
            _ if text.contains(' ') => "must not contain white-space",
            _ if text.contains("//") => "must not contain double slash",
            _ if wildcards > 1 || (wildcards == 1 && !text.ends_with("/*")) => "wildcard can only do suffix matching",
            _ => continue,
        };
        errors.invalid(&url.path, &text, problem);
    }
}

pub(super) fn level(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    const PRESERVE_ZERO_ANNOTATION: &str = "flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares";
    if new.metadata.annotations.contains_key(PRESERVE_ZERO_ANNOTATION) {
        let path = Path::new("metadata").child("annotations");
        errors.forbidden(&path, &format!("annotation '{PRESERVE_ZERO_ANNOTATION}' is forbidden"));
    }
    let spec = new.field("spec");
    let type_field = spec.child("type");
    let limited = spec.child("limited");
    let exempt = spec.child("exempt");
    if (new.metadata.name == EXEMPT) != (type_field.text() == "Exempt") {
        errors.invalid(&type_field.path, &type_field.text(), "must be 'Exempt' if and only if `name` is 'exempt'");
    }
    match type_field.text() {
        "Exempt" => {
            if limited.is_set() {
                errors.forbidden(&limited.path, "must be nil if the type is not Limited");
            }
            shares(&exempt, errors);
            lendable(&exempt, errors);
        }
        "Limited" => {
            if exempt.is_set() {
                errors.forbidden(&exempt.path, "must be nil if the type is Limited");
            }
            if limited.is_set() {
                limits(&limited, errors);
            } else {
                errors.required(&limited.path, "must not be empty when type is Limited");
            }
        }
        other => errors.required_one_of(&type_field.path, other, &["Exempt", "Limited"]),
    }
}

fn shares(field: &FieldRef<'_>, errors: &mut Errors) {
    let nominal = field.child("nominalConcurrencyShares");
    if nominal.number() < 0 {
        errors.invalid(&nominal.path, nominal.value, "must be a non-negative integer");
    }
}

fn lendable(field: &FieldRef<'_>, errors: &mut Errors) {
    let percent = field.child("lendablePercent");
    errors.in_range(&percent.path, percent.number(), 0..=100);
}

fn limits(limited: &FieldRef<'_>, errors: &mut Errors) {
    shares(limited, errors);
    let response = limited.child("limitResponse");
    let type_field = response.child("type");
    let queuing = response.child("queuing");
    match type_field.text() {
        "Reject" if queuing.is_set() => {
            errors.forbidden(&queuing.path, "must be nil if limited.limitResponse.type is not Limited");
        }
        "Queue" if !queuing.is_set() => {
            errors.required(&queuing.path, "must not be empty if limited.limitResponse.type is Limited");
        }
        "Queue" => queues(&queuing, errors),
        other => errors.required_one_of(&type_field.path, other, &["Queue", "Reject"]),
    }
    lendable(limited, errors);
    let borrowed = limited.child("borrowingLimitPercent");
    if borrowed.number() < 0 {
        errors.invalid(&borrowed.path, borrowed.value, "if specified, must be a non-negative integer");
    }
}

fn queues(queuing: &FieldRef<'_>, errors: &mut Errors) {
    let [length, queues, hand] = ["queueLengthLimit", "queues", "handSize"].map(|name| queuing.child(name));
    if length.number() <= 0 {
        errors.invalid(&length.path, &length.number(), "must be positive");
    }
    match queues.number() {
        ..=0 => errors.invalid(&queues.path, &queues.number(), "must be positive"),
        number if number > MAX_QUEUES => {
            errors.invalid(&queues.path, &number, &format!("must not be greater than {MAX_QUEUES}"));
        }
        _ => {}
    }
    let deck = queues.number();
    let hand_size = hand.number();
    if hand_size <= 0 {
        errors.invalid(&hand.path, &hand_size, "must be positive");
    } else if hand_size > deck {
        errors.invalid(&hand.path, &hand_size, &format!("should not be greater than queues ({deck})"));
    } else {
        let bits = entropy(deck, hand_size);
        if bits > HASH_BITS {
            let detail = format!(
                "required entropy bits of deckSize {deck} and handSize {hand_size} should not be greater than \
                 {HASH_BITS}"
            );
            errors.invalid(&hand.path, &hand_size, &detail);
        }
    }
}

/// Returns the number of hash bits that shuffle sharding needs to choose `hand` queues out of `deck` queues, as in
/// Kubernetes.
fn entropy(deck: i64, hand: i64) -> u32 {
    #[expect(clippy::cast_precision_loss, reason = "both are 32-bit numbers")]
    let bits = (deck as f64).log2() * hand as f64;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "not negative, and saturates")]
    let whole = bits.ceil() as u32;
    whole
}
