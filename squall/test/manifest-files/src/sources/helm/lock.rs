//! Finds a `Chart.lock` that `helm dependency build` refuses. Follows `HashReq` in `internal/resolver/resolver.go` of helm/helm.

use std::path::Path;

use ring::digest::{SHA256, digest};
use serde_json::Value;
use squall_api::manifest;

use super::copy::CHART_FILE;
use super::dependencies::subcharts;
use crate::boundary::Boundary;
use crate::sources::paths;
use crate::sources::workload::items;
use crate::target::{Objection, ObjectionKind};

pub const LOCK_FILE: &str = "Chart.lock";
/// The fields of a dependency, in the order in which Helm writes them.
const FIELDS: [&str; 8] = ["name", "version", "repository", "condition", "tags", "enabled", "import-values", "alias"];

/// Reports a lock file that does not fit the chart's dependencies. Nothing reads it if all subcharts are in `charts/`.
pub fn stale(chart: &Path, boundary: &Boundary) -> Option<Objection> {
    let read = |name| manifest::parse(&boundary.text(&chart.join(name)).ok()?).ok();
    let (definition, lock) = (read(CHART_FILE)?, read(LOCK_FILE)?);
    let lists = [&definition, &lock].map(|file| items(file, "/dependencies"));
    lists[0].iter().find(|it| subcharts(chart, it["name"].as_str().unwrap_or_default(), boundary).is_empty())?;
    let [declared, locked] = lists.map(|list| Option::<Vec<_>>::from_iter(list.iter().map(as_json)));
    let json = format!("[[{}],[{}]]", declared?.join(","), locked?.join(","));
    let hash = String::from_iter(digest(&SHA256, json.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")));
    let message = format!(
        "`helm dependency build` fails, because {LOCK_FILE} is out of sync with {CHART_FILE}\n\
         Run `helm dependency update`, and commit {LOCK_FILE}."
    );
    (lock["digest"].as_str()? != format!("sha256:{hash}"))
        .then(|| Objection::at(ObjectionKind::Refused, paths::first_line(&chart.join(LOCK_FILE)), message))
}

/// Writes a dependency as Go's `encoding/json` does. Returns `None` if Helm would first convert a field, as it replaces the name
/// of a repository by its URL.
fn as_json(dependency: &Value) -> Option<String> {
    let mut fields = Vec::new();
    for name in FIELDS {
        let mut value = dependency[name].clone();
        value.sort_all_objects();
        match (name, value.to_string().as_str()) {
            (_, text) if value.is_number() || text.starts_with("\"@") || text.starts_with("\"alias:") => return None,
            ("repository", "null" | "\"\"") => fields.push("\"repository\":\"\"".to_owned()),
            (_, "null" | "false" | "[]" | "\"\"") => {}
            (_, text) => fields.push(format!("\"{name}\":{text}")),
        }
    }
    let escaped = fields.join(",").replace('<', "\\u003c").replace('>', "\\u003e").replace('&', "\\u0026");
    Some(format!("{{{escaped}}}"))
}
