//! Compares the results of CEL validation rules with those of Kubernetes.
//!
//! `expressions.jsonl` holds results from Kubernetes' own code (`apiextensions-apiserver` 0.36.3). Each case has the
//! errors from validating a definition that contains a rule. It also has the errors from evaluating the rule on a new
//! and an old value. Some rules exceed the cost budget, and their errors state by what factor. The first line has the
//! schema and the value that most cases share.

#![expect(clippy::unwrap_used, reason = "tests may panic")]

use regex::Regex;
use serde_json::{Value, json};
use squall_api::field::{Errors, Path};
use squall_api::structural::{check_rules, compile, validate};

const CASES: &str = include_str!("expressions.jsonl");

/// Normalizes an error by removing generated names and parser-specific text.
fn comparable(text: &str) -> String {
    let replaced =
        |text: &str, pattern: &str, with: &str| Regex::new(pattern).unwrap().replace_all(text, with).into_owned();
    let text = replaced(text, r"selfType\d+(\.@?[\w@]+)*", "object");
    let text = text.replace("\\u003c", "<").replace("\\u003e", ">").replace("\\u0026", "&");
    // The details of a syntax error depend on the parser.
    replaced(&text, r"(?s)Syntax error: .*", "Syntax error")
}

fn expected_errors(errors: &Value) -> Vec<String> {
    let mut texts: Vec<String> =
        errors.as_array().into_iter().flatten().map(|text| comparable(text.as_str().unwrap())).collect();
    texts.sort();
    texts
}

fn actual_errors(errors: &Errors) -> Vec<String> {
    let mut texts: Vec<String> = errors.iter().map(|error| comparable(&error.to_string())).collect();
    texts.sort();
    texts
}

/// Expands a case. Most cases give only a rule and use the common schema and value.
fn expand(case: &Value, common: &Value) -> Value {
    let mut case = case.clone();
    if let Some(rule) = case.get("rule").cloned() {
        let mut spec = common["spec"].clone();
        spec["x-kubernetes-validations"] = json!([rule]);
        case["schema"] = json!({"type": "object", "properties": {"spec": spec}});
        if case.get("new").is_none() {
            case["new"] = json!({"spec": common["value"]});
        }
    }
    case
}

fn evaluate(case: &Value) -> (Vec<String>, Vec<String>) {
    let props = serde_json::from_value(case["schema"].clone()).unwrap();
    let path = Path::new("spec").child("validation").child("openAPIV3Schema");
    let mut definition = Errors::default();
    let mut errors = Errors::default();
    validate(&props, &path, &mut definition);
    if definition.is_empty()
        && let Some(new) = case.get("new")
    {
        check_rules(new, case.get("old"), &compile(&props).unwrap(), &Path::default(), &mut errors);
    }
    (actual_errors(&definition), actual_errors(&errors))
}

#[test]
fn cel_rules_match_kubernetes() {
    let mut mismatches = Vec::new();
    let mut count = 0;
    let mut lines = CASES.lines();
    let common = serde_json::from_str(lines.next().unwrap()).unwrap();
    for line in lines {
        let case = expand(&serde_json::from_str(line).unwrap(), &common);
        count += 1;
        let actual = evaluate(&case);
        let expected = (expected_errors(&case["definition"]), expected_errors(&case["errors"]));
        if actual != expected {
            mismatches.push(format!("{line}\nours:   {actual:#?}\ntheirs: {expected:#?}\n"));
        }
    }
    assert!(count > 300 && mismatches.is_empty(), "{} of {count} differ:\n{}", mismatches.len(), mismatches.join("\n"));
}
