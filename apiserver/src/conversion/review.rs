//! Builds `ConversionReview` requests and validates the webhook's responses. Pure functions.

use std::sync::Arc;

use serde_json::{Value, json};
use squall_api::kinds::Version;
use squall_api::{Error, Kind, Object};
use uuid::Uuid;

/// A request for the conversion of objects.
pub struct Review<'a> {
    uid: String,
    objects: &'a [Object],
    to: &'a Arc<Version>,
}

impl<'a> Review<'a> {
    /// Prepares the conversion of objects to a version.
    pub fn new(objects: &'a [Object], to: &'a Arc<Version>, uid: Uuid) -> Self {
        Self { uid: uid.to_string(), objects, to }
    }

    /// Returns the request body for the webhook.
    pub fn request(&self) -> Value {
        let objects: Vec<Value> = self.objects.iter().map(Object::to_json).collect();
        json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "ConversionReview", "request": {
            "uid": self.uid, "desiredAPIVersion": self.to.kind().info().api_version(), "objects": objects}})
    }

    /// Returns the error for a failed conversion, worded as in Kubernetes.
    pub fn error(&self, problem: &str) -> Error {
        let from = self.objects.first().map(|object| object.kind().info());
        let from = from.map(|info| format!("{}, Kind={}", info.api_version(), info.kind)).unwrap_or_default();
        Error::internal(format!("conversion webhook for {from} failed: {problem}"))
    }

    /// Returns the converted objects. As in Kubernetes, the webhook may not change an object's identity, and labels and
    /// annotations are the only metadata that it can change.
    pub fn results(&self, body: &[u8]) -> Result<Vec<Object>, Error> {
        let body: Value = serde_json::from_slice(body).map_err(|error| self.error(&error.to_string()))?;
        let response = &body["response"];
        if response["uid"] != self.uid.as_str() {
            return Err(self.error(&format!("expected response.uid={:?}, got {}", self.uid, response["uid"])));
        }
        if response["result"]["status"] != "Success" {
            let message = response["result"]["message"].as_str().unwrap_or("response.result.status was not Success");
            return Err(self.error(message));
        }
        let converted = response["convertedObjects"].as_array().map(Vec::as_slice).unwrap_or_default();
        if converted.len() != self.objects.len() {
            let expected = self.objects.len();
            let found = converted.len();
            return Err(self.error(&format!("webhook returned {found} objects, expected {expected}")));
        }
        self.objects.iter().zip(converted).map(|(old, new)| self.result(old, new)).collect()
    }

    fn result(&self, old: &Object, new: &Value) -> Result<Object, Error> {
        let info = self.to.kind().info();
        for (field, expected) in [("apiVersion", info.api_version()), ("kind", info.kind.to_owned())] {
            if new[field] != expected.as_str() {
                return Err(self.error(&format!("returned {field} {} instead of {expected}", new[field])));
            }
        }
        let object = Object::from_json(Kind::Custom(self.to.kind()), new.clone());
        let mut object = object.map_err(|error| self.error(&error.to_string()))?;
        let before = old.meta();
        let after = object.meta();
        if (&after.name, &after.namespace, &after.uid) != (&before.name, &before.namespace, &before.uid) {
            return Err(self.error("invalid metadata: name, namespace and uid must not change"));
        }
        let labels = after.labels.clone();
        let annotations = after.annotations.clone();
        *object.meta_mut() = before.clone();
        object.meta_mut().labels = labels;
        object.meta_mut().annotations = annotations;
        object.attach_version(Some(self.to));
        Ok(object)
    }
}

#[cfg(test)]
mod tests {
    use squall_api::apiextensions::v1::CustomResourceDefinition;
    use squall_api::kinds::Definition;

    use super::*;

    /// A modification of a webhook response.
    type Change<'a> = &'a dyn Fn(&mut Value);

    fn version(name: &str) -> Arc<Version> {
        let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
        let version = |name: &str| json!({"name": name, "served": true, "storage": name == "v1", "schema": schema});
        let definition = json!({"metadata": {"name": "widgets.example.com"}, "spec": {"group": "example.com",
            "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"},
            "versions": [version("v1"), version("v2")]}});
        let definition: CustomResourceDefinition = serde_json::from_value(definition).unwrap();
        Definition::of(&definition, 1).unwrap().version(name).unwrap().clone()
    }

    #[test]
    fn invalid_conversion_responses_are_rejected() {
        let v1 = version("v1");
        let v2 = version("v2");
        let json = json!({"metadata": {"name": "a", "uid": "1", "resourceVersion": "7"}, "spec": {"size": 1}});
        let objects = [Object::from_json(Kind::Custom(v1.kind()), json).unwrap()];
        let review = Review::new(&objects, &v2, Uuid::nil());
        assert_eq!(review.request()["request"]["desiredAPIVersion"], "example.com/v2");
        let good = json!({"apiVersion": "example.com/v2", "kind": "Widget", "spec": {"length": 1},
            "metadata": {"name": "a", "uid": "1", "resourceVersion": "9", "labels": {"x": "y"}}});
        let convert_with = |change: Change<'_>| {
            let mut body =
                json!({"response": {"uid": review.uid, "result": {"status": "Success"}, "convertedObjects": [good]}});
            change(&mut body["response"]);
            review
                .results(body.to_string().as_bytes())
                .map(|mut found| found.remove(0))
                .map_err(|error| error.status.message)
        };
        let converted = convert_with(&|_| ()).unwrap();
        assert_eq!((converted.meta().resource_version.as_str(), converted.meta().labels.len()), ("7", 1));
        assert_eq!(converted.to_json()["spec"], json!({"length": 1}));
        let changes: [(Change<'_>, &str); 6] = [
            (&|response| response["uid"] = json!("other"), "expected response.uid"),
            (&|response| response["result"] = json!({"status": "Failure", "message": "no way"}), "failed: no way"),
            (&|response| response["convertedObjects"] = json!([]), "webhook returned 0 objects, expected 1"),
            (
                &|response| response["convertedObjects"][0]["apiVersion"] = json!("example.com/v1"),
                "returned apiVersion",
            ),
            (&|response| response["convertedObjects"][0]["metadata"]["name"] = json!("b"), "invalid metadata"),
            (&|response| *response = json!(null), "expected response.uid"),
        ];
        for (change, expected) in changes {
            let problem = convert_with(change).unwrap_err();
            assert!(
                problem.contains("conversion webhook for example.com/v1, Kind=Widget failed")
                    && problem.contains(expected),
                "{problem}"
            );
        }
    }
}
