//! Interprets the error output of Helm 3 and 4.

use crate::sources::paths;
use crate::sources::request::HelmOptions;

/// Why a library chart is not tested.
pub const LIBRARY: &str = "it is a library chart, which cannot be installed; test a chart that uses it";

/// A position in a template, as named in a Helm error.
#[derive(Debug, PartialEq, Eq)]
pub struct Position {
    /// The template's path, which begins with the name of the chart: `web/templates/deployment.yaml`.
    pub source: String,
    /// The line in the template, if Helm names one.
    pub line: Option<u64>,
}

/// Returns why the chart is skipped, and what the user has to do. Returns `None` if the chart itself is at fault.
pub fn reason_to_skip(output: &str, chart: &str, options: &HelmOptions) -> Option<String> {
    let rest_of_line = |marker: &str| output.split_once(marker).and_then(|(_, rest)| rest.lines().next());
    if let Some(names) = rest_of_line("missing in charts/ directory: ") {
        let chart = paths::as_shell_argument(chart);
        return Some(format!("its dependencies are not downloaded ({names}); run `helm dependency build {chart}`"));
    }
    if let Some(constraint) = rest_of_line("chart requires kubeVersion: ").filter(|_| options.kube_version.is_none()) {
        return Some(format!("it requires Kubernetes {constraint}; choose a version with --kube-version"));
    }
    if output.contains("unknown flag: --skip-schema-validation") {
        return Some(
            "its values schema refers to a file or a URL that may not be read; install Helm 3.16 or later".into(),
        );
    }
    output.contains("library charts are not installable").then(|| LIBRARY.to_owned())
}

/// Whether a template or a values file cannot be parsed, whatever the other files contain.
pub fn is_syntax_error(output: &str) -> bool {
    ["parse error at", "failed to parse", "cannot load values.yaml"].iter().any(|start| output.contains(start))
}

/// Whether a downloaded chart would fail in any cluster with these values.
pub fn is_fault_of_values(output: &str) -> bool {
    violates_schema(output) || is_syntax_error(output)
}

/// Whether a chart refused to render, with `required`, `fail` or its schema.
pub fn demands_values(output: &str) -> bool {
    output.contains("execution error at") || violates_schema(output)
}

/// Whether a chart failed to render because its values do not match its schema.
pub fn violates_schema(output: &str) -> bool {
    output.contains("values don't meet the specifications")
}

/// Returns the first template that an error names. In a chain of `include` calls, that is the outermost one.
pub fn position(output: &str) -> Option<Position> {
    let error = output.find("Error:").map_or(output, |start| &output[start..]);
    let word = error.split([' ', '\n', '(', ')', '"']).find(|word| word.contains("/templates/"))?;
    let mut parts = word.split(':');
    // Ignore the line number in "YAML parse error on FILE: … line 2". It refers to the rendered text, not to the
    // template.
    Some(Position { source: parts.next()?.to_owned(), line: parts.next().and_then(|line| line.parse().ok()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_their_template() {
        for (output, line) in [
            ("Error: execution error at (web/templates/a.yaml:8:15): image.tag is required", Some(8)),
            ("Error: parse error at (web/templates/a.yaml:2): function \"foo\" not defined", Some(2)),
            ("Error: web/templates/a.yaml:2:13\n  executing \"web/templates/a.yaml\" at <.Values.a.b>:", Some(2)),
            ("Error: template: web/templates/a.yaml:4:3: executing \"web/templates/a.yaml\" at <include>", Some(4)),
            ("Error: YAML parse error on web/templates/a.yaml: error converting YAML to JSON: yaml: line 2: a", None),
        ] {
            assert_eq!(position(output), Some(Position { source: "web/templates/a.yaml".to_owned(), line }));
        }
        assert_eq!(position("Error: Chart.yaml file is missing"), None);
    }

    #[test]
    fn syntax_error_is_no_demand_for_values() {
        assert!(demands_values("Error: execution error at (web/templates/a.yaml:8:15): image.tag is required"));
        assert!(!demands_values("Error: parse error at (web/templates/a.yaml:2)"));
    }

    #[test]
    fn only_failures_of_the_environment_are_skipped() {
        for (output, expected) in [
            ("Error: found in Chart.yaml, but missing in charts/ directory: redis", Some("helm dependency build web")),
            ("Error: chart requires kubeVersion: <1.20 which is incompatible", Some("--kube-version")),
            ("Error: execution error at (web/templates/a.yaml:8:15): image.tag is required", None),
        ] {
            let reason = reason_to_skip(output, "web", &HelmOptions::default());
            assert_eq!(reason.is_some(), expected.is_some(), "{output}");
            assert!(reason.unwrap_or_default().contains(expected.unwrap_or_default()), "{output}");
        }
    }
}
