//! Checks which changes to a text are reported as templating mistakes (*damage*).

use serde_json::{Value, json};

use super::{damages, texts};
use crate::target::Document;

fn found(versions: [Value; 2]) -> String {
    let [old, new] = versions.map(|json| texts(&Document { json, ..Document::default() }));
    Vec::from_iter(damages(&old, &new).iter().map(|it| format!("{} {}", it.subject, it.problem))).join("; ")
}

/// Returns the damage between two versions of a file. In `text`, `«old¦new»` marks where they differ.
fn in_file(name: &str, text: &str) -> String {
    found([0, 1].map(|version| {
        let text: String = text.split(['«', '»']).map(|part| part.split('¦').nth(version).unwrap_or(part)).collect();
        json!({"kind": "ConfigMap", "data": {name: text}})
    }))
}

#[test]
fn accidents_of_templates_are_named() {
    for (name, text, expected) in [
        ("a", "«db¦»", "`a` becomes empty"),
        ("a", "run \\\n  --host=«db¦» \\\n  --x", "`--host` in `a` becomes empty"),
        ("a", "[db]\nhost = \"«db¦»\"", "`db.host` in `a` becomes empty"),
        ("a", "db:\n  host: «db¦»", "`db.host` in `a` becomes empty"),
        ("a", "db:\n«  ¦»host: a", "`db` in `a` loses everything"),
        ("a", "db:«¦ |»\n  host: a", "into a string"),
        ("a", "a: «1¦'1'»\n", "becomes a string"),
        ("a", "a: «[b]¦b»\n", "becomes a string"),
        ("a", "run -v«¦ --id=»", "without a value"),
        ("a", "«abc¦YWJj»", "once more"),
        ("a", "«YWJj¦abc»", "once less"),
        ("a", "«abc¦\"abc\"»", "gains quotes"),
        ("a", "abc«¦\n»", "white space"),
        ("a", "«¦|\n  »a = b", "YAML block"),
        ("a", "«a,b¦[a b]»", "a list in Go"),
        ("a", "x = «1¦map[a:b]»", "a map in Go"),
        ("a", "«1000000¦1e+06»", "exponent"),
        ("a", "«web¦{{ .Release.Name }}»", "not rendered"),
        ("a", "redis://«db¦»:6379", "address"),
        ("a", "http://«¦http://»db", "address"),
        ("a", "a: 1\n«¦  »b: 2", "not valid YAML at its line 2"),
        ("a.yml", "a: 1\n«b¦a»: 2", "duplicate key"),
        ("a", "{\"a\": 1«¦,»}", "not valid JSON"),
    ] {
        assert!(in_file(name, text).contains(expected), "{text}: {}", in_file(name, text));
    }
}

#[test]
fn ordinary_changes_are_no_damage() {
    for (name, text) in [
        ("a", "«abc¦a(\"c»"),
        ("a", "«¦db»"),
        ("a", "«¦a:\n  »b: 1\n"),
        ("a", "a: 1\n«b: 2¦c: ''»"),
        ("a", "a: «b¦'b'»\nc: [«d¦»]"),
        ("a", "x = «b¦\"b\"»\n«¦# 1) {{ .Values.a }}»"),
        ("a.json", "{\"a\": $«A¦B»}"),
        ("a.yaml", "- a\n«¦- b»"),
        ("a.yaml", "a: 1\n«¦---\na: 2»"),
        ("a.toml", "[[a]]\nx = 1\n«¦[[a]]\nx = [true]»"),
        ("a", "set -e\n«¦case $a in\nb) echo done;;\nesac»"),
        ("a", "«a¦redis://:pass@db:6379 file:///a http://[::1]:80 http://$HOST:$PORT»"),
    ] {
        assert_eq!(in_file(name, text), "", "{text}");
    }
}

#[test]
fn texts_are_compared_as_programs_get_them() {
    let secret = |field: &str, value: &str| json!({"kind": "Secret", field: {"a": value}});
    assert_eq!(found([secret("stringData", "abc"), secret("data", "YWJj")]), "");
    assert!(found([secret("data", "YWJj"), secret("stringData", "YWJj")]).contains("once more"));
    assert!(found(["--a=1", "--a 1"].map(|it| json!({"args": [it]}))).contains("one argument"));
    let [set, empty] = [json!({"name": "A", "value": "a"}), json!({"name": "B", "value": ""})];
    assert_eq!(found([json!({"env": [set, empty]}), json!({"env": [empty, set]})]), "");
    assert_eq!(found(["db", ""].map(|it| json!({"args": ["--host", it]}))), "`--host` in `args` becomes empty");
}

proptest::proptest! {
    #[test]
    fn any_text_is_examined_without_a_panic(text in "([-a:=é\"{\\[\n \\\\]{0,20}«[a:é\n]{0,9}¦[a=é\n]{0,9}»){1,3}") {
        in_file("a", &text);

    }
}
