//! Compares a benchmark report with a baseline from an earlier run.

use std::collections::BTreeMap;
use std::path::Path;

use serde::de::DeserializeOwned;
use serde_json::Value;
use squall_client::files;
use squall_cluster::own_name;
use squall_ctl_commands::failure::Failure;

/// The fields that identify an element of a list.
const KEY_FIELDS: [&str; 3] = ["name", "clients", "member"];

/// Reads an earlier report.
pub fn read<R: DeserializeOwned>(file: &Path) -> Result<R, Failure> {
    let text = files::text(file).map_err(|error| invalid_baseline(file, &error))?;
    serde_json::from_str(&text).map_err(|error| invalid_baseline(file, &error))
}

fn invalid_baseline(file: &Path, error: &dyn std::fmt::Display) -> Failure {
    let file = file.display();
    let name = own_name();
    Failure::error(format!("{file}: {error}; save a baseline with \"{name} bench ... -o json > FILE\""))
}

/// Returns a table with a row for each metric that both reports contain. A row has the baseline value, the current
/// value and their ratio.
pub fn table(file: &Path, now: &Value) -> Result<Vec<Vec<String>>, Failure> {
    let rows = ratios(&numbers_by_path(&read(file)?), &numbers_by_path(now));
    if rows.is_empty() {
        return Err(invalid_baseline(file, &"the file has no results for this benchmark"));
    }
    let mut cells = vec![["METRIC", "BASELINE", "CURRENT", "RATIO"].map(str::to_owned).to_vec()];
    cells.extend(rows.into_iter().map(|(name, baseline, now)| {
        let ratio = if baseline == 0.0 { "-".to_owned() } else { format!("{:.2}", now / baseline) };
        vec![name, format_number(baseline), format_number(now), ratio]
    }));
    Ok(cells)
}

fn format_number(number: f64) -> String {
    if number.fract() == 0.0 { format!("{number:.0}") } else { format!("{number:.2}") }
}

fn ratios(before: &BTreeMap<String, f64>, now: &BTreeMap<String, f64>) -> Vec<(String, f64, f64)> {
    now.iter().filter_map(|(name, now)| Some((name.clone(), *before.get(name)?, *now))).collect()
}

/// Returns all numbers in a report, keyed by path, like `phases.create.seconds`.
fn numbers_by_path(report: &Value) -> BTreeMap<String, f64> {
    let mut found = BTreeMap::new();
    let mut pending = vec![(String::new(), report)];
    while let Some((path, value)) = pending.pop() {
        let child_path = |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        match value {
            Value::Object(fields) => pending.extend(fields.iter().map(|(name, value)| (child_path(name), value))),
            Value::Array(items) => {
                pending.extend(items.iter().enumerate().map(|(index, item)| (child_path(&name_of(item, index)), item)));
            }
            Value::Number(number) => {
                found.extend(number.as_f64().map(|number| (path, number)));
            }
            Value::Null | Value::Bool(_) | Value::String(_) => {}
        }
    }
    found
}

fn name_of(item: &Value, index: usize) -> String {
    match KEY_FIELDS.iter().find_map(|name| item.get(name)) {
        Some(Value::String(name)) => name.clone(),
        Some(other) => other.to_string(),
        None => index.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    #[test]
    fn values_are_compared_by_path() {
        let before =
            json!({"pods": 10, "phases": [{"name": "create", "seconds": 4.0}, {"name": "gone", "seconds": 1}]});
        let now = json!({"pods": 10, "phases": [{"name": "new", "seconds": 1}, {"name": "create", "seconds": 2.0}]});
        let rows = ratios(&numbers_by_path(&before), &numbers_by_path(&now));
        assert_eq!(rows, [("phases.create.seconds".to_owned(), 4.0, 2.0), ("pods".to_owned(), 10.0, 10.0)]);
        assert_eq!(
            numbers_by_path(&json!([{"clients": 16, "p": [1, 2]}])).keys().collect::<Vec<_>>(),
            ["16.clients", "16.p.0", "16.p.1"]
        );
    }

    #[test]
    fn baseline_without_matching_values_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("earlier.json");
        let error_for = |text: &str| {
            fs::write(&file, text).unwrap();
            table(&file, &json!({"a": 1})).unwrap_err().text()
        };
        assert!(error_for("{").contains("ctl bench ... -o json"));
        assert!(error_for("{\"b\": 1}").contains("the file has no results for this benchmark"));
        fs::write(&file, "{\"a\": 2}").unwrap();
        assert_eq!(table(&file, &json!({"a": 1})).unwrap()[1], ["a", "2", "1", "0.50"]);
    }
}
