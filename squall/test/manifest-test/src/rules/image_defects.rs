//! Shared code for the rules about a container's real image.
//!
//! These rules propose no verified fix. A simulation cannot verify the changes that they suggest, and each change has a
//! consequence that only the user can judge.

use squall_api::core::v1::Container;
use squall_manifest_model::Defect;

use super::case::{Case, POD};
use crate::finding::Finding;
use crate::rule::Rule;

/// Returns the report's `basis:` text for a problem that was found by inspecting the image of `container`, without
/// running it.
pub fn basis(container: &Container) -> String {
    format!("the configuration and the files of the image {}", container.image)
}

/// A defect that was found by inspecting a container's real image.
pub struct ImageDefect<'a> {
    case: &'a Case<'a>,
    pub container: &'a Container,
    /// The JSON pointer of the container.
    pub pointer: String,
    pub defect: &'a Defect,
}

/// Returns the defects of all containers that have a real image.
pub fn defects<'a>(case: &'a Case<'a>) -> Vec<ImageDefect<'a>> {
    let pod = case.workload.pod();
    let mut found = Vec::new();
    for (list, containers) in [("initContainers", &pod.init_containers), ("containers", &pod.containers)] {
        for (index, container) in containers.iter().enumerate() {
            let defects = case.workload.inspections.get(&container.name).into_iter().flat_map(|image| &image.defects);
            let pointer = format!("{POD}/{list}/{index}");
            found.extend(defects.map(|defect| ImageDefect { case, container, pointer: pointer.clone(), defect }));
        }
    }
    found
}

impl ImageDefect<'_> {
    /// Returns an error at a field of the container.
    pub fn finding(&self, rule: Rule, field: &str, message: String) -> Finding {
        let finding = self.case.finding(rule, &format!("{}/{field}", self.pointer), message, Vec::new());
        finding.caused_by(format!("{}/{field}", self.container.name)).with_basis(basis(self.container))
    }
}
