//! Fills in the templates of an `ApplicationSet`. Squall runs Helm to evaluate the Go templates, because Helm has the
//! same engine and the same library of functions as Argo CD.

use std::collections::BTreeMap;

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::{Value, json};
use squall_api::manifest;

use crate::sources::contents::Contents;
use crate::sources::tool::{Invocation, Network, Tool};
use crate::sources::workspace::Workspace;

/// The maximum total size of the filled-in templates of one `ApplicationSet`.
const MAX_BYTES: usize = 32 << 20;
/// What a Go template prints for a missing parameter.
const NO_VALUE: &str = "<no value>";
/// A Helm template that evaluates the templates of an `ApplicationSet`, which are defined under the names `0`, `1` and
/// so on. It prints one document of results for each set of parameters.
const DRIVER: &str = r#"
{{- define "normalize" }}{{ regexReplaceAll "[^-a-z0-9.]" (lower .) "-" | trunc 253 | trimAll "-." }}{{ end }}
{{- $input := .Files.Get "input.json" | fromJson }}
{{- range $parameters := $input.rows }}
---
texts:
{{- range until (int $input.count) }}
- {{ include (toString .) $parameters | toJson }}
{{- end }}
{{- end }}
"#;

/// The template engine of one `ApplicationSet`.
pub struct Templates<'a> {
    /// Whether the templates are Go templates. Otherwise they can only insert a string parameter, as in `{{name}}`.
    pub is_go: bool,
    /// Whether a missing parameter is an error.
    is_strict: bool,
    workspace: &'a Workspace,
    bytes: usize,
}

impl<'a> Templates<'a> {
    /// Returns the engine that the `spec` of an `ApplicationSet` selects.
    pub fn new(spec: &Value, workspace: &'a Workspace) -> Self {
        let is_strict =
            spec["goTemplateOptions"].as_array().is_some_and(|all| all.contains(&"missingkey=error".into()));
        Self { is_go: spec["goTemplate"] == true, is_strict, workspace, bytes: 0 }
    }

    /// Fills in all keys and strings of a value, once for each set of parameters.
    pub async fn fill(&mut self, template: &Value, rows: &[Value]) -> Result<Vec<Value>> {
        self.count(template.to_string().len().saturating_mul(rows.len()))?;
        let mut texts = Vec::new();
        map_templates(template, &mut |text| {
            texts.push(text.to_owned());
            String::new()
        });
        let mut results = Vec::new();
        if self.is_go && !texts.is_empty() && !rows.is_empty() {
            results = self.evaluate(&texts, rows).await.context("evaluating its Go templates with Helm")?;
        } else {
            for (row, text) in rows.iter().flat_map(|row| texts.iter().map(move |text| (row, text))) {
                results.push(self.substitute(text, row)?);
            }
        }
        let mut results = results.into_iter();
        Ok(rows.iter().map(|_| map_templates(template, &mut |_| results.next().unwrap_or_default())).collect())
    }

    /// Adds `bytes` to the size of the generated text. Fails if the total exceeds [`MAX_BYTES`].
    pub fn count(&mut self, bytes: usize) -> Result<()> {
        self.bytes = self.bytes.saturating_add(bytes);
        ensure!(self.bytes <= MAX_BYTES, "it generates more than {} MiB", MAX_BYTES >> 20);
        Ok(())
    }

    /// Replaces each `{{name}}`. As in Argo CD, an unknown name stays as it is.
    fn substitute(&mut self, text: &str, parameters: &Value) -> Result<String> {
        let mut parts = text.split("{{");
        let mut result = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let known = part.split_once("}}").and_then(|(name, rest)| Some([parameters[name.trim()].as_str()?, rest]));
            let [start, rest] = known.unwrap_or(["{{", part]);
            self.count(start.len())?;
            result.extend([start, rest]);
        }
        Ok(result)
    }

    async fn evaluate(&mut self, texts: &[String], rows: &[Value]) -> Result<Vec<String>> {
        let define = |(index, text): (usize, &String)| {
            format!("{{{{ define \"{index}\" }}}}{}{{{{ end }}}}\n", with_argo_functions(text))
        };
        let files = [
            ("Chart.yaml", "{apiVersion: v2, name: set, version: 1.0.0}".to_owned()),
            ("input.json", json!({"rows": rows, "count": texts.len()}).to_string()),
            ("templates/_fields.tpl", texts.iter().enumerate().map(define).collect()),
            ("templates/all.yaml", DRIVER.to_owned()),
        ];
        let mut chart = Contents::default();
        chart.files.extend(files.map(|(name, text)| (name.into(), text.into_bytes())));
        let directory = self.workspace.directory()?;
        chart.write(&directory).context("writing to the temporary directory")?;
        let output = Invocation::new(Tool::Helm, Network::Denied).arg("template").arg(directory).output().await;
        // Keep only the cause. The rest of Helm's message is about the temporary chart.
        let output = output.map_err(|error| {
            let message = error.to_string();
            let cause = message.rsplit("_fields.tpl:").next().unwrap_or_default().split(" Use --debug").next();
            anyhow!("{}", cause.unwrap_or_default().trim_start_matches(|c: char| !c.is_alphabetic()).trim_end())
        })?;
        self.count(output.len())?;
        let mut results: Vec<String> = Vec::new();
        for line in output.lines().filter_map(|line| line.strip_prefix("- ")) {
            results.push(serde_json::from_str(line)?);
        }
        ensure!(results.len() == texts.len().saturating_mul(rows.len()), "Helm printed something else");
        for (result, text) in results.iter().zip(texts.iter().cycle()) {
            ensure!(!self.is_strict || !result.contains(NO_VALUE), "a parameter of {text:?} is missing");
        }
        Ok(results)
    }
}

/// Returns the leaves of a value by their dotted paths, such as `cluster.zones.0`.
pub fn flatten(value: &Value) -> BTreeMap<String, String> {
    let mut leaves = BTreeMap::new();
    let mut pending = vec![(String::new(), value)];
    while let Some((path, value)) = pending.pop() {
        let below = |key: &str| if path.is_empty() { key.to_owned() } else { format!("{path:.256}.{key}") };
        match value {
            Value::Object(fields) => pending.extend(fields.iter().map(|(key, field)| (below(key), field))),
            Value::Array(items) => {
                pending.extend(items.iter().enumerate().map(|(at, it)| (below(&at.to_string()), it)));
            }
            Value::String(text) => drop(leaves.insert(path, text.clone())),
            Value::Null | Value::Bool(_) | Value::Number(_) => drop(leaves.insert(path, value.to_string())),
        }
    }
    leaves
}

/// Parses YAML that may be empty. The error quotes nothing, because the text may hold passwords.
pub fn parse_optional(text: &str) -> Result<Value> {
    let is_blank = text.lines().map(str::trim).all(|line| line.is_empty() || line == "---" || line.starts_with('#'));
    if is_blank { Ok(json!({})) } else { manifest::parse(text).ok().context("it is not one valid YAML document") }
}

fn map_templates(value: &Value, replace: &mut impl FnMut(&str) -> String) -> Value {
    match value {
        Value::String(text) if text.contains("{{") => replace(text).into(),
        Value::Array(items) => items.iter().map(|item| map_templates(item, replace)).collect(),
        Value::Object(fields) => {
            let field = |(key, value): (&String, &Value)| {
                (if key.contains("{{") { replace(key) } else { key.clone() }, map_templates(value, replace))
            };
            fields.iter().map(field).collect()
        }
        Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

/// Redirects each call of `normalize` to the replacement in [`DRIVER`], because Helm lacks this Argo CD function.
fn with_argo_functions(text: &str) -> String {
    let mut result = String::new();
    let mut is_in_action = false;
    for part in text.split_inclusive("normalize") {
        let [start, end] = ["{{", "}}"].map(|delimiter| part.rfind(delimiter));
        is_in_action = if start == end { is_in_action } else { start > end };
        match part.strip_suffix("normalize").filter(|before| is_in_action && before.ends_with([' ', '|', '(', '{'])) {
            Some(before) => result.extend([before, "include \"normalize\""]),
            None => result.push_str(part),
        }
    }
    result
}
