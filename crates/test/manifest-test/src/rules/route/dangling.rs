//! Routes to a Service that the manifests do not define.

use super::declaration::RULE;
use crate::finding::{Finding, Guess};
use squall_manifest_model::{DanglingBackend, Model};

/// Reports a route whose backend does not exist, if the route probably means a Service with a similar name.
///
/// The similar Service must have no route, and its name must be the backend's name plus a prefix or a suffix. Charts
/// prefix a Service's name with the release name, and may forget that prefix in the route.
pub fn backends(model: &Model) -> Vec<Finding> {
    let findings = model.dangling_backends.iter().filter_map(|DanglingBackend { document, backend, similar }| {
        let (written, meant) = (&backend.service, &model.services[(*similar)?].object);
        let route = model.document(*document);
        let message = format!("the route names the Service {written}, but the manifests define {}", meant.name);
        let finding = Finding::new(RULE, route.title(), route.location(&backend.pointer), message);
        let guess = Guess { condition: format!("no Service {written} is defined elsewhere"), setting: None };
        let text = format!("If the route is meant for {}, name that Service.", meant.name);
        Some(
            Finding { guesses: vec![guess], ..finding }
                .caused_by(format!("{written}/missing"))
                .with_decision(text, Vec::new()),
        )
    });
    findings.collect()
}
