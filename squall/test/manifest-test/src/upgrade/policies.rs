//! Evaluates the `ValidatingAdmissionPolicies` of an environment on the built-in objects that an upgrade writes, and on their
//! pods. The apiserver's own code runs the expressions.

use serde_json::{Value, json};
use squall_api::Kind;
use squall_api::metav1::v1::ObjectMeta;
use squall_manifest_model::{NAMESPACE_NAME_LABEL, Object};
use squall_objects::admission::{Attributes, Binding, EvalContext, Matcher, Policy};

use super::difference::is_unchanged;
use super::release::Item;
use super::transition::Transition;

/// A request to create or update an object.
struct Request {
    kind: Kind,
    object: Value,
    /// Null for a new object.
    old: Value,
    metadata: ObjectMeta,
    namespace: Option<ObjectMeta>,
}

/// Returns whether a policy can be evaluated without its parameters, and without knowing who deploys.
pub fn is_evaluated(policy: &Object) -> bool {
    let text = || policy.json["spec"].to_string();
    policy.kind_name() == "ValidatingAdmissionPolicy"
        && ["paramKind", "userInfo", "authorizer", "ownerReferences"].iter().all(|it| !text().contains(it))
}

/// Returns each changed object that a policy denies, with the reason.
pub fn denials<'t, 'a>(transition: &'t Transition<'a>) -> Vec<(&'t Item<'a>, String)> {
    let model = transition.new.model;
    let bound = model.objects_of("ValidatingAdmissionPolicyBinding").filter_map(|binding| {
        let binding: Binding = serde_json::from_value(binding.json["spec"].clone()).ok()?;
        let policy = model.objects.iter().find(|it| it.name == binding.policy_name && is_evaluated(it))?;
        let policy: Policy = serde_json::from_value(policy.json["spec"].clone()).ok()?;
        binding.actions.iter().any(|action| action == "Deny").then_some((policy, binding))
    });
    let bound = Vec::from_iter(bound);
    let written = transition
        .new
        .items()
        .filter(|it| !bound.is_empty() && it.lender.is_none() && transition.tool.stage(it).is_some());
    let denials = written.filter(|it| !is_unchanged(transition.old.get(&it.key), Some(it))).filter_map(|item| {
        requests(item, transition).iter().zip(["it", "its pods"]).find_map(|(request, subject)| {
            let (name, message) = bound
                .iter()
                .find_map(|(policy, binding)| Some((&binding.policy_name, request.violation(policy, binding)?)))?;
            Some((item, format!("ValidatingAdmissionPolicy {name} denies {subject}: {message}")))
        })
    });
    denials.collect()
}

/// Returns the request for an object, and then that for a pod if its template changes.
fn requests(item: &Item<'_>, transition: &Transition<'_>) -> Vec<Request> {
    let Some(object) = item.object else { return Vec::new() };
    let namespace = Some(&object.namespace).filter(|name| !name.is_empty()).map(|name| {
        let mut metadata =
            transition.new.model.namespace(name).map(|it| it.content.metadata.clone()).unwrap_or_default();
        metadata.labels.insert(NAMESPACE_NAME_LABEL.to_owned(), name.clone());
        ObjectMeta { name: name.clone(), ..metadata }
    });
    let named =
        |it: &ObjectMeta| ObjectMeta { name: object.name.clone(), namespace: object.namespace.clone(), ..it.clone() };
    let old = transition.old.get(&item.key).and_then(|old| old.object).map(|old| old.json.clone()).unwrap_or_default();
    let pod = item
        .pods()
        .filter(|it| !item.key.is("Pod") && old.pointer(it.pointer) != object.json.pointer(it.pointer))
        .map(|pods| {
            let metadata = named(&pods.template.metadata);
            let object = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pods.template.spec});
            Request { kind: Kind::Pod, object, old: Value::Null, metadata, namespace: namespace.clone() }
        });
    let own = Request {
        kind: object.kind,
        object: object.json.clone(),
        old,
        metadata: named(&item.content.metadata),
        namespace,
    };
    [own].into_iter().chain(pod).collect()
}

impl Request {
    fn violation(&self, policy: &Policy, binding: &Binding) -> Option<String> {
        let (operation, name) = (if self.old.is_null() { "CREATE" } else { "UPDATE" }, &self.metadata.name);
        let matches = |matcher: &Matcher| {
            matcher
                .matched_version(Attributes { operation, subresource: "", name }, &[self.kind], |kind| *kind)
                .is_some()
                && matcher.selects(self.namespace.as_ref(), Some(&self.metadata), None)
        };
        let info = Some(self.kind.info())
            .filter(|_| matches(&policy.matcher) && binding.matcher.as_ref().is_none_or(matches))?;
        let kind = json!({"group": info.group, "version": info.version, "kind": info.kind});
        let resource = json!({"group": info.group, "version": info.version, "resource": info.plural});
        let request = json!({
            "operation": operation, "name": name, "namespace": self.metadata.namespace, "dryRun": false,
            "kind": kind, "requestKind": kind, "resource": resource, "requestResource": resource,
        });
        let namespace = self.namespace.as_ref().map(|it| json!({"metadata": it})).unwrap_or_default();
        let values = EvalContext::new(&self.object, &self.old, &request, &namespace);
        policy.validate(&values, (&Value::Null).into()).into_iter().next().map(|violation| violation.message)
    }
}
