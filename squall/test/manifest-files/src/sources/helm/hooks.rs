//! Filters and sorts rendered objects by their Helm hook annotations.

use squall_collections::Order;

use crate::target::Document;

/// When Helm applies an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Rollback,
    Definitions,
    Before { weight: i64 },
    Release,
    After { weight: i64 },
}

/// Removes the hooks that never run during an installation, upgrade or rollback. Sorts the remaining objects in the
/// order in which Helm applies them.
pub fn arrange(documents: &mut Vec<Document>) {
    documents.retain(|document| phase(document).is_some());
    documents.order_by_key(phase);
}

fn phase(document: &Document) -> Option<Phase> {
    let events = document.text("/metadata/annotations/helm.sh~1hook");
    let runs_on = |names: &[&str]| events.split(',').any(|event| names.contains(&event.trim().to_lowercase().as_str()));
    let weight = document.text("/metadata/annotations/helm.sh~1hook-weight").trim().parse().unwrap_or(0);
    if events.is_empty() {
        Some(if document.kind() == "CustomResourceDefinition" { Phase::Definitions } else { Phase::Release })
    } else if runs_on(&["pre-install", "pre-upgrade"]) {
        Some(Phase::Before { weight })
    } else if runs_on(&["post-install", "post-upgrade"]) {
        Some(Phase::After { weight })
    } else {
        runs_on(&["pre-rollback", "post-rollback"]).then_some(Phase::Rollback)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_hooks_of_deploys_remain() {
        let hook = |events: &str| Document {
            json: json!({"metadata": {"name": events, "annotations": {"helm.sh/hook": events}}}),
            ..Document::default()
        };
        let events =
            ["post-install", "", "test", "pre-delete,post-rollback", "pre-delete, pre-upgrade", "test-success"];
        let mut documents = events.map(hook).to_vec();
        arrange(&mut documents);
        let names: Vec<&str> = documents.iter().map(Document::name).collect();
        assert_eq!(names, ["pre-delete,post-rollback", "pre-delete, pre-upgrade", "", "post-install"]);
    }
}
