//! Finds the pod template in an object of a custom kind, whose schema Squall does not know.

use serde_json::Value;

use crate::change::escape;
use crate::model::profile::knowledge::{NAMES, Words};
use crate::target::Document;

/// How many levels below `spec` a pod template is looked for.
const MAX_DEPTH: usize = 5;

/// Why an object has no pod template that can be tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unusable {
    /// The object has no pod template.
    Missing,
    /// The object has several pod templates.
    Several,
    /// The pods run to completion.
    Job,
    /// A controller merges the template into one of its own.
    Partial,
}

impl Unusable {
    /// Returns the reason as reports give it.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Missing => "it has no pod template",
            Self::Several => "it has several pod templates, and only its controller knows how they work together",
            Self::Job => "its pods run to completion, so it has no rollouts",
            Self::Partial => "its pod template is only a part of what its controller creates",
        }
    }
}

/// Returns the JSON pointer of the object's only pod template, if that is complete and its pods keep running.
pub fn find(document: &Document) -> Result<String, Unusable> {
    let mut found = Vec::new();
    collect(&document.json["spec"], &mut vec!["spec"], &mut found);
    let (pointer, template) = found.pop().ok_or(Unusable::Missing)?;
    let path = pointer.to_lowercase();
    let kind_ends_with = |suffixes: &Words| suffixes.suffix_of(document.kind()).is_some();
    let pod = &template["spec"];
    let containers = pod["containers"].as_array().map_or(&[][..], Vec::as_slice);
    // The image triggers of OpenShift fill in the images.
    let has_images = document.kind() == "DeploymentConfig" || containers.iter().all(|one| one["image"].is_string());
    let is_override = kind_ends_with(&NAMES.pattern_kinds) || NAMES.override_fields.occurs_in(&path);
    let ends = matches!(pod["restartPolicy"].as_str(), Some("Never" | "OnFailure"));
    if ends || kind_ends_with(&NAMES.job_kinds) || path.contains("job") {
        Err(Unusable::Job)
    } else if !found.is_empty() {
        Err(Unusable::Several)
    } else if containers.is_empty() || !has_images || is_override {
        Err(Unusable::Partial)
    } else {
        Ok(pointer)
    }
}

/// Collects up to two pod templates below `value`, which is at `path`.
fn collect<'a>(value: &'a Value, path: &mut Vec<&'a str>, found: &mut Vec<(String, &'a Value)>) {
    for (name, child) in value.as_object().into_iter().flatten() {
        if found.len() > 1 || path.len() > MAX_DEPTH {
            return;
        }
        path.push(name);
        if child["spec"]["containers"].is_array() {
            found.push((path.iter().map(|name| format!("/{}", escape(name))).collect(), child));
        } else {
            collect(child, path, found);
        }
        path.pop();
    }
}
