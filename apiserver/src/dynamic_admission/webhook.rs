//! Builds admission webhook requests and parses the responses (Kubernetes: `admission/plugin/webhook/request`). Pure
//! functions.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use squall_api::Error;
use squall_api::apiextensions::v1::WebhookClientConfig;
use squall_api::metav1::v1::Status;
use squall_api::patch::{Patch, PatchType, Problem};
use squall_objects::admission::{Condition, FailurePolicy, Matcher, Reinvocation};

/// The supported `AdmissionReview` versions. Their requests differ only in `apiVersion`.
const VERSIONS: [&str; 2] = ["v1", "v1beta1"];
const BAD_REQUEST: i32 = 400;

/// One webhook of a MutatingWebhookConfiguration or ValidatingWebhookConfiguration.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Webhook {
    pub name: String,
    pub client_config: WebhookClientConfig,
    #[serde(flatten)]
    pub matcher: Matcher,
    #[serde(rename = "failurePolicy")]
    pub on_failure: FailurePolicy,
    pub timeout_seconds: Option<u64>,
    pub admission_review_versions: Vec<String>,
    #[serde(rename = "reinvocationPolicy")]
    pub reinvocation: Reinvocation,
    #[serde(rename = "matchConditions")]
    pub conditions: Vec<Condition>,
}

/// The type of a webhook. Both types can reject a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WebhookType {
    /// May modify the object.
    Mutating,
    /// May not modify the object.
    Validating,
}

/// The validated response of a webhook.
#[derive(Debug)]
pub struct Decision {
    /// The error, if the webhook rejected the request.
    pub rejection: Option<Error>,
    /// The webhook's changes to the object.
    pub patch: Option<Patch>,
    /// Warnings for the client.
    pub warnings: Vec<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Response {
    uid: String,
    allowed: bool,
    status: Option<Status>,
    patch: Option<String>,
    patch_type: Option<String>,
    warnings: Vec<String>,
}

/// The new and the old object of a request as JSON. An absent object is null.
#[derive(Default)]
pub struct JsonPair {
    pub new: Value,
    pub old: Value,
}

impl Webhook {
    /// Returns the `AdmissionReview` to send.
    pub fn review(&self, mut request: Value, uid: &str, objects: JsonPair) -> Value {
        request["uid"] = uid.into();
        request["object"] = objects.new;
        request["oldObject"] = objects.old;
        json!({"kind": "AdmissionReview", "apiVersion": self.version(), "request": request})
    }

    fn version(&self) -> String {
        let known = self.admission_review_versions.iter().find(|version| VERSIONS.contains(&version.as_str()));
        format!("admission.k8s.io/{}", known.map_or(VERSIONS[0], String::as_str))
    }

    /// Parses and validates a response (Kubernetes: `VerifyAdmissionResponse`).
    pub fn parse_response(&self, webhook_type: WebhookType, uid: &str, bytes: &[u8]) -> Result<Decision, String> {
        self.read(webhook_type, uid, bytes).map_err(|problem| format!("received invalid webhook response: {problem}"))
    }

    fn read(&self, webhook_type: WebhookType, uid: &str, bytes: &[u8]) -> Result<Decision, String> {
        let mut review: Map<String, Value> = serde_json::from_slice(bytes).map_err(|error| error.to_string())?;
        let expected = self.version();
        // Kubernetes does not verify v1beta1 responses: they need neither a type nor a uid.
        let is_checked = expected.ends_with("/v1");
        let [version, kind] = ["apiVersion", "kind"].map(|field| review.get(field).and_then(Value::as_str));
        let [version, kind] = [version, kind].map(|value| value.unwrap_or_default().to_owned());
        let has_another_type =
            !["", &expected].contains(&version.as_str()) || !["", "AdmissionReview"].contains(&kind.as_str());
        let mut response = review.remove("response").unwrap_or_default();
        match &mut response {
            Value::Null => return Err("webhook response was absent".to_owned()),
            // Go treats null as an absent value.
            Value::Object(fields) => fields.retain(|_, value| !value.is_null()),
            _ => {}
        }
        let response: Response = serde_json::from_value(response).map_err(|error| error.to_string())?;
        if is_checked && response.uid != uid {
            return Err(format!("expected response.uid={uid:?}, got {:?}", response.uid));
        }
        if has_another_type || (is_checked && (version.is_empty() || kind.is_empty())) {
            let version = if version.contains('/') { version } else { format!("/{version}") };
            return Err(format!(
                "expected webhook response of {expected}, Kind=AdmissionReview, got {version}, Kind={kind}"
            ));
        }
        let patch = read_patch(webhook_type, is_checked, &response)?;
        let rejection = (!response.allowed).then(|| self.rejection(response.status.unwrap_or_default()));
        Ok(Decision { rejection, patch, warnings: response.warnings })
    }

    /// Returns the error for a denied request. As in Kubernetes, it keeps the webhook's reason and code, but the code
    /// is at least 400.
    fn rejection(&self, status: Status) -> Error {
        let denied = format!("admission webhook {:?} denied the request", self.name);
        let message = match (status.message.as_str(), status.reason.as_str()) {
            ("", "") => format!("{denied} without explanation"),
            ("", reason) => format!("{denied}: {reason}"),
            (message, _) => format!("{denied}: {message}"),
        };
        let status = Status { message, status: "Failure".to_owned(), code: status.code.max(BAD_REQUEST), ..status };
        Error { status: Box::new(status) }
    }
}

fn read_patch(webhook_type: WebhookType, is_checked: bool, response: &Response) -> Result<Option<Patch>, String> {
    let patch = BASE64_STANDARD.decode(response.patch.as_deref().unwrap_or_default());
    let patch = patch.map_err(|error| error.to_string())?;
    let problem = match (webhook_type, patch.is_empty(), response.patch_type.as_deref()) {
        _ if !is_checked => None,
        (WebhookType::Validating, false, _) => Some("validating webhook may not return response.patch".to_owned()),
        (WebhookType::Validating, true, Some(_)) => {
            Some("validating webhook may not return response.patchType".to_owned())
        }
        (WebhookType::Mutating, false, None) => {
            Some("webhook returned response.patch but not response.patchType".to_owned())
        }
        (WebhookType::Mutating, true, Some(_)) => {
            Some("webhook returned response.patchType but not response.patch".to_owned())
        }
        (WebhookType::Mutating, false, Some("JSONPatch")) | (_, true, None) => None,
        (WebhookType::Mutating, false, Some(other)) => {
            Some(format!("webhook returned invalid response.patchType of {other:?}"))
        }
    };
    match problem {
        Some(problem) => Err(problem),
        None if patch.is_empty() || webhook_type == WebhookType::Validating => Ok(None),
        None => match Patch::parse(PatchType::Json, &patch) {
            Ok(patch) => Ok(Some(patch).filter(|patch| !patch.is_empty())),
            Err(Problem::Malformed(text) | Problem::Inapplicable(text)) => Err(text),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(decision: Result<Decision, String>) -> String {
        match decision {
            Ok(Decision { rejection: Some(rejection), .. }) => format!("{}: {rejection}", rejection.status.code),
            Ok(decision) => {
                format!("allowed, {} warnings, patch: {}", decision.warnings.len(), decision.patch.is_some())
            }
            Err(problem) => problem,
        }
    }

    #[test]
    fn webhook_responses_are_validated() {
        let hook = Webhook { name: "a.b.c".to_owned(), ..Webhook::default() };
        assert_eq!(
            hook.review(json!({}), "1", JsonPair { new: json!({"a": 1}), old: Value::Null })["request"]["object"]["a"],
            1
        );
        let parse = |response: Value| {
            let review = json!({"kind": "AdmissionReview", "apiVersion": "admission.k8s.io/v1", "response": response});
            describe(hook.parse_response(WebhookType::Mutating, "1", review.to_string().as_bytes()))
        };
        let patch = BASE64_STANDARD.encode(r#"[{"op": "add", "path": "/a", "value": 1}]"#);
        let denied = r#"admission webhook "a.b.c" denied the request"#;
        for (response, expected) in [
            (json!({"uid": "1", "allowed": true}), "allowed, 0 warnings, patch: false"),
            (
                json!({"uid": "1", "allowed": true, "patch": patch, "patchType": "JSONPatch", "warnings": ["w"]}),
                "allowed, 1 warnings, patch: true",
            ),
            (
                json!({"uid": "1", "allowed": true, "patch": patch}),
                "webhook returned response.patch but not response.patchType",
            ),
            (json!({"uid": "1", "allowed": true, "patch": "?", "patchType": "JSONPatch"}), "Invalid symbol"),
            (json!({"uid": "2", "allowed": true}), r#"expected response.uid="1", got "2""#),
            (json!(null), "webhook response was absent"),
            (json!({"uid": "1", "allowed": true, "patch": null, "status": null, "warnings": null}), "patch: false"),
            (
                json!({"uid": "1", "allowed": true, "patchType": "JSONPatch"}),
                "webhook returned response.patchType but not response.patch",
            ),
            (
                json!({"uid": "1", "allowed": true, "patch": patch, "patchType": "Merge"}),
                "webhook returned invalid response.patchType of \"Merge\"",
            ),
            (json!([]), "received invalid webhook response"),
            (json!({"uid": "1"}), &format!("400: {denied} without explanation")),
            (json!({"uid": "1", "status": {"code": 403, "message": "no"}}), &format!("403: {denied}: no")),
            (json!({"uid": "1", "status": {"code": 200, "reason": "Forbidden"}}), &format!("400: {denied}: Forbidden")),
        ] {
            let text = response.to_string();
            assert!(parse(response).contains(expected), "{text}");
        }
    }

    /// The required response fields depend on the review version and on the type of webhook.
    #[test]
    fn only_v1_responses_require_type_and_uid() {
        let patch = BASE64_STANDARD.encode(r#"[{"op": "add", "path": "/a", "value": 1}]"#);
        let new = "admission.k8s.io/v1";
        let old = "admission.k8s.io/v1beta1";
        let expected = format!("expected webhook response of {new}, Kind=AdmissionReview, got");
        for (version, webhook_type, review, expected_text) in [
            ("v1", WebhookType::Mutating, json!({}), "webhook response was absent"),
            ("v1beta1", WebhookType::Mutating, json!({}), "webhook response was absent"),
            ("v1", WebhookType::Mutating, json!([]), "invalid type"),
            ("v1beta1", WebhookType::Mutating, json!([]), "invalid type"),
            ("v1beta1", WebhookType::Mutating, json!({"response": {"allowed": true}}), "allowed"),
            (
                "v1",
                WebhookType::Mutating,
                json!({"response": {"allowed": true}}),
                "expected response.uid=\"1\", got \"\"",
            ),
            (
                "v1",
                WebhookType::Mutating,
                json!({"response": {"uid": "1", "allowed": true}}),
                &format!("{expected} /, Kind="),
            ),
            (
                "v1",
                WebhookType::Mutating,
                json!({"apiVersion": old, "kind": "AdmissionReview", "response": {"uid": "1", "allowed": true}}),
                &format!("{expected} {old}, Kind=AdmissionReview"),
            ),
            (
                "v1beta1",
                WebhookType::Mutating,
                json!({"apiVersion": new, "response": {"allowed": true}}),
                "expected webhook",
            ),
            ("v1beta1", WebhookType::Mutating, json!({"response": {"allowed": true, "patch": patch}}), "patch: true"),
            (
                "v1beta1",
                WebhookType::Validating,
                json!({"response": {"allowed": true, "patch": patch}}),
                "patch: false",
            ),
            (
                "v1",
                WebhookType::Validating,
                json!({"apiVersion": new, "kind": "AdmissionReview", "response": {"uid": "1", "allowed": true, "patch": patch}}),
                "validating webhook may not return response.patch",
            ),
        ] {
            let hook = Webhook { admission_review_versions: vec![version.to_owned()], ..Webhook::default() };
            let found = describe(hook.parse_response(webhook_type, "1", review.to_string().as_bytes()));
            assert!(found.contains(expected_text), "{version} {webhook_type:?} {review}: {found}");
        }
        assert!(Webhook::default().parse_response(WebhookType::Mutating, "1", b"garbage").is_err());
    }
}
