//! Decides whether a custom object has a testable pod template.

use squall_manifest_files::pod_template::pod_templates;
use squall_manifest_files::target::Document;
use squall_workload::knowledge::{NAMES, Words};

/// Why an object has no pod template that can be tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unusable {
    /// The object has no pod template.
    Missing,
    /// The object has several pod templates.
    Several,
    /// The pods run to completion.
    Job,
    /// The template is incomplete. The object's controller generates the rest.
    Partial,
}

impl Unusable {
    /// Returns the reason as text for reports.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Missing => "it has no pod template",
            Self::Several => "it has several pod templates, and only its controller knows how they work together",
            Self::Job => "its pods run to completion, so it has no rollouts",
            Self::Partial => "its pod template is only a part of what its controller creates",
        }
    }
}

/// Returns the JSON pointer of the object's only pod template. Returns an error if the template is incomplete, or if
/// its pods run to completion.
pub fn find(document: &Document) -> Result<String, Unusable> {
    let mut found = pod_templates(document);
    let (pointer, template) = found.pop().ok_or(Unusable::Missing)?;
    let path = pointer.to_lowercase();
    let kind_ends_with = |suffixes: &Words| suffixes.suffix_of(document.kind()).is_some();
    let pod = &template["spec"];
    let containers = pod["containers"].as_array().map_or(&[][..], Vec::as_slice);
    // A DeploymentConfig needs no images, because OpenShift's image triggers fill them in.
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
