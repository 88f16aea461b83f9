//! Quotes the line of a finding from the user's file.

use std::collections::BTreeMap;
use std::path::Path;

use squall_manifest_files::boundary::Boundary;
use squall_objects::escape::visible;

use super::data::Report;

/// A longer line is not quoted.
const MAX_LINE_BYTES: usize = 100;
/// The keys whose lines may be quoted. Any other line may hold a password that redaction does not know, for
/// example in a file that cannot be parsed.
const PUBLIC_KEYS: [&str; 24] = [
    "accessModes",
    "apiVersion",
    "claimName",
    "clusterIP",
    "containerPort",
    "hostPort",
    "image",
    "maxReplicas",
    "maxSurge",
    "maxUnavailable",
    "minAvailable",
    "minReadySeconds",
    "minReplicas",
    "mountPath",
    "name",
    "number",
    "port",
    "replicas",
    "serviceName",
    "storage",
    "storageClassName",
    "targetPort",
    "terminationGracePeriodSeconds",
    "type",
];

impl Report {
    /// Adds the source line to each new error or piece of advice. Input from a pipe cannot be read again, so its
    /// findings get no line.
    pub fn quote_sources(&mut self, boundary: &Boundary) {
        let mut files: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for finding in self.findings.iter_mut().filter(|finding| finding.is_open()) {
            let path = Path::new(&finding.file);
            let lines = files.entry(finding.file.clone()).or_insert_with(|| {
                let text = path.is_file().then(|| boundary.text(path).ok()).flatten();
                text.unwrap_or_default().lines().map(|line| line.trim().to_owned()).collect()
            });
            let line = usize::try_from(finding.line).ok().and_then(|number| lines.get(number.checked_sub(1)?));
            // A finding about a whole workload points to its first line, which is not worth quoting.
            let is_telling = |line: &&str| finding.workload.is_none() || !line.starts_with("apiVersion:");
            finding.source = line.and_then(|line| public_part(line)).filter(is_telling).map(visible);
        }
    }
}

/// Returns `line` without its comment, or `None` if the line is not safe to quote. A line is safe if its key has no
/// value. It is also safe if its key is in [`PUBLIC_KEYS`] and has a single value.
fn public_part(line: &str) -> Option<&str> {
    let line = line.split(" #").next().filter(|line| line.len() <= MAX_LINE_BYTES)?;
    let (key, value) = line.trim_start_matches("- ").split_once(':')?;
    (value.is_empty() || (PUBLIC_KEYS.contains(&key) && !value.contains(": "))).then_some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_cannot_hold_a_password_are_quoted() {
        for (line, expected) in [
            ("replicas: 1 # hunter2", Some("replicas: 1")),
            ("- name: {{ .Chart.Name }}", Some("- name: {{ .Chart.Name }}")),
            ("selector:", Some("selector:")),
            ("value: postgres://app:hunter2@db", None),
            ("name: PASSWORD, value: hunter2}", None),
            ("- --password=hunter2", None),
        ] {
            assert_eq!(public_part(line), expected);
        }
    }
}
