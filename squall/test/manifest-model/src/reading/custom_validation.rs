//! Validates custom objects against the CustomResourceDefinitions in the same manifests. The validation uses the
//! apiserver's own code.

use std::collections::HashMap;

use squall_api::decode::{self, ExpectedKind, FieldValidation};
use squall_api::field::Errors;
use squall_api::kinds::Definition;
use squall_api::{Kind, manifest};
use squall_manifest_files::target::{Document, TargetKind};
use squall_workload::content::json::text;

use super::validation::{self, Rejection};
use crate::manifests::{Manifests, ProblemKind};

/// Reports the custom objects that violate their definition, and removes them from [`Manifests::custom`].
pub fn check(manifests: &mut Manifests) {
    let mut definitions: HashMap<[String; 2], Option<Definition>> = HashMap::new();
    for index in std::mem::take(&mut manifests.custom) {
        let document = manifests.document(index);
        let key = [document.group(), document.kind()].map(str::to_owned);
        let definition = definitions.entry(key).or_insert_with_key(|key| definition_of(manifests, key));
        let is_chart = matches!(manifests.target.kind, TargetKind::Chart { .. });
        // Skip an object with placeholders or encrypted fields, because their real values are unknown.
        let is_known = (is_chart || document.symbolic.is_none()) && document.json.get("sops").is_none();
        let problem = definition.as_ref().filter(|_| is_known).and_then(|it| first_problem(it, document, is_chart));
        match problem {
            Some((ProblemKind::Rejected, rejection)) => validation::reject(manifests, index, &rejection),
            Some((kind, rejection)) => {
                validation::report(manifests, index, kind, &rejection);
                manifests.custom.push(index);
            }
            None => manifests.custom.push(index),
        }
    }
}

fn definition_of(manifests: &Manifests, [group, kind]: &[String; 2]) -> Option<Definition> {
    let mut definitions = manifests.objects_of("CustomResourceDefinition").map(|object| &object.json);
    let json = definitions.find(|it| text(it, "/spec/group") == group && text(it, "/spec/names/kind") == kind)?;
    // Validation has accepted the definition, so it can be compiled.
    Definition::of(&serde_json::from_value(json.clone()).ok()?, 0).ok()
}

fn first_problem(definition: &Definition, document: &Document, is_chart: bool) -> Option<(ProblemKind, Rejection)> {
    let rejected = |field: &str, message| Some((ProblemKind::Rejected, Rejection { field: field.to_owned(), message }));
    let name = document.text("/apiVersion").rsplit('/').next().unwrap_or_default();
    let Some(version) = definition.version(name) else {
        return rejected("apiVersion", format!("its CustomResourceDefinition does not serve the version {name}"));
    };
    let expected = ExpectedKind { kind: Kind::Custom(version.kind()), version: Some(version) };
    let mut json = validation::without_server_fields(&document.json);
    if !is_chart {
        manifest::remove_nulls(&mut json);
    }
    let unknown = decode::unknown_fields(expected, &json).into_iter().next();
    let mut object = match decode::from_json(expected, json, FieldValidation::Ignore) {
        Ok(decoded) => decoded.object,
        Err(error) => return rejected("", error.to_string()),
    };
    object.set_defaults();
    object.prepare_create();
    let mut errors = Errors::default();
    object.validate(&mut errors);
    if let Some(first) = errors.iter().next() {
        return rejected(&first.cause().field, first.to_string());
    }
    let field = unknown?;
    if is_chart || !manifest::meta(&document.json, "uid").is_empty() {
        return Some((ProblemKind::IgnoredField, Rejection::ignored_field(field)));
    }
    rejected(&field, format!("strict decoding error: unknown field {field:?}"))
}

#[cfg(test)]
mod tests {
    use crate::fixtures::target;
    use crate::{Context, Model};

    const DEFINITION: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: queues.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Queue, plural: queues}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [size, mode]
            x-kubernetes-validations: [{rule: self.size < 10, message: too large}]
            properties: {size: {type: integer}, mode: {type: string, default: fifo, enum: [fifo, lifo]}}
";

    #[test]
    fn custom_object_is_validated_as_a_cluster_would() {
        for (version, spec, expected) in [
            ("v1", "{size: 1}", None),
            ("v1", "{size: 1, mode: null}", None),
            ("v1", "{size: one}", Some("spec.size: Invalid value")),
            ("v1", "{}", Some("spec.size: Required value")),
            ("v1", "{size: 1, mode: random}", Some("Unsupported value")),
            ("v1", "{size: 11}", Some("too large")),
            ("v1", "{size: 1, sise: 2}", Some("unknown field \"spec.sise\"")),
            ("v2", "{size: 1}", Some("does not serve the version v2")),
        ] {
            let queue =
                format!("{{apiVersion: example.com/{version}, kind: Queue, metadata: {{name: a}}, spec: {spec}}}");
            let model = Model::new(target(&format!("{DEFINITION}---\n{queue}")), &Context::default());
            let messages: Vec<&str> = model.problems.iter().map(|problem| problem.message.as_str()).collect();
            assert_eq!(messages.len(), usize::from(expected.is_some()), "{spec}: {messages:?}");
            assert!(messages.concat().contains(expected.unwrap_or_default()), "{spec}: {messages:?}");
        }
    }
}
