//! Locates and describes the edits that cause a finding.

use std::path::Path;

use squall_application::cause::Part;
use squall_manifest_files::inline_yaml::to_inline_yaml;
use squall_manifest_files::target::{Document, Location};
use squall_manifest_model::Model;
use squall_objects::pointer::field_path;
use squall_why::masking::{Origin, is_credential_name};
use squall_workload::site::Site;

use crate::options::Options;

/// The longest value that a description shows.
const MAX_VALUE_LEN: usize = 80;

/// One changed field, list item or object that causes a finding.
#[derive(Debug)]
pub struct Cause {
    pub site: Site,
    pub location: Location,
    /// A line for the details of the finding.
    pub description: String,
}

impl Cause {
    /// Describes `part`, which is one edit. Reads a file only to find the line number of an edit inside a multi-line
    /// string.
    pub fn of(part: &Part, model: &Model, options: &Options) -> Self {
        let Part { site, old, new, is_line, removed_item } = part;
        let mut location = locate(model, site);
        if let Some(line) = new.as_ref().and_then(|line| line.as_str()).filter(|_| *is_line)
            && let Ok(file) = options.boundary.text(Path::new(&location.file))
        {
            let mut rest = (1..).zip(file.lines()).skip_while(|(number, _)| *number <= location.line);
            location.line =
                rest.find(|(_, text)| text.trim() == line.trim()).map_or(location.line, |(number, _)| number);
        }
        let mut subject = if site.pointer.is_empty() { site.object.to_string() } else { field_path(&site.pointer) };
        subject.extend(removed_item.as_ref().map(|name| format!("[{name}]")));
        let [before, after] = [old, new].map(|value| {
            value.as_ref().map(|value| {
                value.as_str().filter(|_| *is_line).map_or_else(|| to_inline_yaml(value), |it| it.trim().to_owned())
            })
        });
        // Show only simple values. Redaction cannot recognize a credential that is apart from its name.
        let is_shown = |text: &String| {
            !text.contains(['@', '?', '=', '{'])
                && !format!("{subject} {text}")
                    .split([' ', ':', '"', ']'])
                    .any(|word| [word, word.trim_end_matches(['s', 'S'])].into_iter().any(is_credential_name))
                && text.len() <= MAX_VALUE_LEN
        };
        let change = match (&before, &after) {
            _ if !site.object.is("Secret") && before.iter().chain(&after).all(is_shown) => {
                let [before, after] = [(old, &before), (new, &after)].map(|version| match version {
                    (Some(value), Some(text)) if !value.is_number() => options.secrets.redacted(text, Origin::Input),
                    (_, text) => text.as_deref().unwrap_or("(not set)").to_owned(),
                });
                format!(": {before} → {after}")
            }
            (None, _) => " is added".to_owned(),
            (_, None) => " is removed".to_owned(),
            (Some(_), Some(_)) => " changes".to_owned(),
        };
        Self { site: site.clone(), description: format!("caused by {location} {subject}{change}"), location }
    }
}

/// Returns the line of a field. For a removed object, this is a line in the old version.
pub fn locate(model: &Model, site: &Site) -> Location {
    let found = [model].into_iter().chain(model.old_version()).find_map(|version| {
        let is_meant = |document: &&Document| document.id(&version.target.namespace) == site.object;
        version.target.documents.iter().rfind(is_meant)
    });
    found.map(|document| document.location(&site.pointer)).unwrap_or_default()
}
