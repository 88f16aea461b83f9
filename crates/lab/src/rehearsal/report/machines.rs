//! The result for machines: SARIF for those that show findings at their lines, and JUnit for test runners.

use serde_json::{Value, json};

use super::super::rules;
use super::told::{Told, Verdict};
use crate::report::junit::escaped;

/// The rule of what no change mends.
const LOSS: &str = "lost-requests";
/// The rule of an object that no cluster takes.
const REFUSED: &str = "refused";

/// Returns the result as SARIF.
#[must_use]
pub fn sarif(told: &Told) -> Value {
    let mends = told.mends.iter().filter(|mend| mend.is_proven).map(|mend| {
        let text = format!("{}: {}\nMend it with:\n{}\nTried: {}", mend.app, mend.why, mend.change, mend.tried);
        result(&mend.rule, "error", &text, &mend.file, mend.line)
    });
    let refused = told.refused.iter().map(|(at, problem)| {
        let (file, line) = place(at);
        result(REFUSED, "error", problem, file, line)
    });
    let losses = told.apps.iter().flat_map(|app| {
        let is_mended = |question: &str| {
            told.mends.iter().any(|mend| mend.is_proven && mend.app == app.title && mend.tried.contains(question))
        };
        app.rows.iter().filter(move |row| row.is_bad && !is_mended(&row.question)).map(|row| {
            let (file, line) = place(&app.at);
            let text =
                format!("{}: {}: {} of {} requests lost; {}", app.title, row.title, row.lost, row.requests, row.why);
            result(LOSS, "warning", &text, file, line)
        })
    });
    let results: Vec<Value> = mends.chain(refused).chain(losses).collect();
    let rules: Vec<Value> = rules::names().chain([LOSS, REFUSED]).map(|name| json!({"id": name})).collect();
    let driver = json!({"name": "Squall", "version": env!("CARGO_PKG_VERSION"), "rules": rules});
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{"tool": {"driver": driver}, "results": results}],
    })
}

/// Takes `k8s/web.yaml:43` apart.
fn place(at: &str) -> (&str, u64) {
    let (file, line) = at.rsplit_once(':').unwrap_or((at, ""));
    (file, line.parse().unwrap_or(1))
}

fn result(rule: &str, level: &str, text: &str, file: &str, line: u64) -> Value {
    let place = json!({"artifactLocation": {"uri": uri(file)}, "region": {"startLine": line.max(1)}});
    json!({"ruleId": rule, "level": level, "message": {"text": text}, "locations": [{"physicalLocation": place}]})
}

/// A path as a relative reference.
fn uri(file: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte);
    let encoded = file
        .trim_start_matches("./")
        .bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") });
    encoded.collect()
}

/// Returns the result as JUnit XML.
#[must_use]
pub fn junit(told: &Told) -> String {
    let mut cases = Vec::new();
    for app in &told.apps {
        let class = escaped(&app.title);
        for row in &app.rows {
            let name = escaped(&row.title);
            cases.push(if row.is_bad {
                let text = escaped(&format!("{} of {} requests lost: {}", row.lost, row.requests, row.why));
                format!("<testcase classname=\"{class}\" name=\"{name}\"><failure message=\"{text}\"/></testcase>")
            } else {
                format!("<testcase classname=\"{class}\" name=\"{name}\"/>")
            });
        }
        if let Some(why) = &app.unsettled {
            let text = escaped(why);
            cases.push(format!(
                "<testcase classname=\"{class}\" name=\"works\"><failure message=\"{text}\"/></testcase>"
            ));
        }
    }
    for (at, problem) in &told.refused {
        let (name, text) = (escaped(at), escaped(problem));
        cases.push(format!(
            "<testcase classname=\"manifests\" name=\"{name}\"><failure message=\"{text}\"/></testcase>"
        ));
    }
    if told.verdict == Verdict::Inconclusive {
        let text = escaped(&told.sentence);
        cases.push(format!("<testcase classname=\"squall\" name=\"machine\"><error message=\"{text}\"/></testcase>"));
    }
    let failures = cases.iter().filter(|case| case.contains("<failure ")).count();
    let errors = cases.iter().filter(|case| case.contains("<error ")).count();
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"squall test\" tests=\"{}\" failures=\"{failures}\" \
         errors=\"{errors}\" time=\"{:.3}\">\n  {}\n</testsuite>\n",
        cases.len(),
        told.seconds,
        cases.join("\n  ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_a_reference_whatever_its_name() {
        assert_eq!(uri("./k8s/my web.yaml"), "k8s/my%20web.yaml");
        assert_eq!(place("k8s/a:b.yaml:43"), ("k8s/a:b.yaml", 43));
    }
}
