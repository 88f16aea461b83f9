//! Finds routes whose backend Service is missing from the manifests.

use super::declaration::RULE;
use crate::application::old_version;
use crate::finding::{Finding, Guess};
use squall_manifest_model::{DanglingBackend, Model};

/// Reports a route that names a missing Service and probably means a similar one.
///
/// A Service is similar if the two names differ only by a prefix or a suffix. For example, a chart may prefix a
/// Service's name with the release name, and forget that prefix in the route. Services that already have a route are
/// never suggested. With an old version, the simulation of the application needs no such guess.
pub fn backends(model: &Model) -> Vec<Finding> {
    let findings = model.dangling_backends.iter().filter(|_| old_version(model).is_none()).filter_map(
        |DanglingBackend { document, backend, similar }| {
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
        },
    );
    findings.collect()
}
