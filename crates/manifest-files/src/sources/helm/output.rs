//! Reads additional renderings of a chart, which are only compared with the first one and so need no locations.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::origin::Origins;
use super::{command, hooks};
use crate::boundary::Boundary;
use crate::sources::background;
use crate::sources::request::Request;
use crate::target::{Document, Target};

/// Renders a chart, and returns its objects in the order in which Helm applies them.
pub async fn documents(chart: &Path, request: &Request) -> anyhow::Result<Vec<Document>> {
    let output = command::template(chart, command::release(&request.helm), request).output().await?;
    background::run(move || parse(&output)).await
}

/// Returns whether the output for an upgrade has an object or a hook that the output for an installation lacks, or
/// lacks one of its Jobs.
pub fn has_other_objects(installation: &str, upgrade: &str) -> bool {
    let describe = |it: &Document| format!("{} {}", it.title(), it.text("/metadata/annotations/helm.sh~1hook"));
    let installed = parse(installation);
    let upgraded: BTreeSet<String> = parse(upgrade).iter().map(describe).collect();
    !upgraded.is_subset(&installed.iter().map(describe).collect())
        || installed.iter().any(|document| document.kind() == "Job" && !upgraded.contains(&describe(document)))
}

fn parse(output: &str) -> Vec<Document> {
    let mut target = Target::default();
    Origins::new(PathBuf::from("/nonexistent"), PathBuf::new(), Boundary::default()).read(output, &mut target);
    hooks::arrange(&mut target.documents);
    target.documents
}
