//! Tests of edits in the text of a file.

use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};
use squall_api::manifest;

use super::YamlText;
use crate::change::{self, Change, escape};
use crate::sources::tests::yaml;

/// Parses `POINTER=VALUE`, or `POINTER` for a removal. The first segment is the index of the object.
fn change(text: &str) -> Change {
    let (document, rest) = text.split_at(1);
    let Ok(document) = document.parse() else { return Change::Add(yaml(text)) };
    match rest.split_once('=') {
        Some((pointer, value)) => Change::Set { document, pointer: pointer.to_owned(), value: yaml(value) },
        None => Change::Remove { document, pointer: rest.to_owned() },
    }
}

fn apply(text: &str, change: Change) -> Result<String, String> {
    YamlText::new(text.to_owned()).apply(&[change]).map_err(|error| error.to_string())
}

#[test]
fn only_the_changed_lines_differ() {
    for (before, edit, after) in [
        ("a:   1  # one\nb: 2\n", "0/a=2", "a:   2  # one\nb: 2\n"),
        ("a: 'x'\n", "0/a=z", "a: 'z'\n"),
        ("a: {} # hook\n  # b: 1\n\nc: 1\n", "0/a/b/c=5", "a: # hook\n  b:\n    c: 5\n  # b: 1\n\nc: 1\n"),
        ("a: # none\nb:\n", "0/a=1", "a: 1 # none\nb:\n"),
        ("a:\n  {}\n  # b: 1\n", "0/a/b=2", "a:\n  b: 2\n  # b: 1\n"),
        ("a:\n  b: 1\n    # more\n\n# c\nc: 1\n", "0/a/d=2", "a:\n  b: 1\n    # more\n  d: 2\n\n# c\nc: 1\n"),
        ("a:\n    b:\n        - 1\n", "0/c/-={d: {e: 1}}", "a:\n    b:\n        - 1\nc:\n    - d:\n          e: 1\n"),
        ("a:\n- b: |\n    x\n    # z\n\nc: 1\n", "0/a/0/d=1", "a:\n- b: |\n    x\n    # z\n  d: 1\n\nc: 1\n"),
        ("a: |\n  x: 1\nb: 1\n", r#"0/a="x: 1\nz: 2\n""#, "a: |\n  x: 1\n  z: 2\nb: 1\n"),
        ("a: 1\nb: é", "0/c=2", "a: 1\nb: é\nc: 2"),
        ("a: { b: 1 } # c\n", "0/a/c/d=2", "a: { b: 1, c: {d: 2} } # c\n"),
        ("a: {b: 1, c: 2}\n", "0/a/c", "a: {b: 1}\n"),
        ("a:\n- b: 1\n  c: 2\n", "0/a/0/b", "a:\n- c: 2\n"),
        ("a:\n  b: 1 # b\n  # c\n  c: 2\n", "0/a/b", "a:\n  # c\n  c: 2\n"),
        ("a: # all\n  b: 1\nc: 2\n", "0/a/b", "a: {} # all\nc: 2\n"),
        ("---\na: 1\n--- # two\na: 1\n...\n", "1/b=2", "---\na: 1\n--- # two\na: 1\nb: 2\n...\n"),
        ("kind: List\nitems:\n- a: 1\n- a: 1\n", "1/a=2", "kind: List\nitems:\n- a: 1\n- a: 2\n"),
        ("a: &x\n  b: 1\nc:\n  <<: *x\n", "0/c/b=2", "a: &x\n  b: 1\nc:\n  <<: *x\n  b: 2\n"),
        ("a: {b: ${B}, c: \"${C}\"}\n", "0/d=['${B}', '${C}']", "a: {b: ${B}, c: \"${C}\"}\nd: [${B}, \"${C}\"]\n"),
        ("{\n\t\"a\": 1\n}\n", "0/b/c=d", "{\n\t\"a\": 1,\n\t\"b\": {\n\t\t\"c\": \"d\"\n\t}\n}\n"),
        ("a:\n  b: |+\n    x\n\n\nc: 1\n", "0/a/d=1", "a:\n  b: |+\n    x\n\n\n  d: 1\nc: 1\n"),
        ("a:\n- >+\n  x\n\n", "0/b=1", "a:\n- >+\n  x\n\nb: 1\n"),
        ("a: |+\n  x\n\n", "{b: 1}", "a: |+\n  x\n\n---\nb: 1\n"),
        (
            "a: &x\n  b: {c: 1}\ne:\n  <<: *x\n",
            "0/e/b/f=2",
            "a: &x\n  b: {c: 1}\ne:\n  <<: *x\n  b:\n    c: 1\n    f: 2\n",
        ),
        ("a: &x\n  b: [1]\ne:\n- <<: [*x]\n", "0/e/0/b/-=2", "a: &x\n  b: [1]\ne:\n- <<: [*x]\n  b: [1, 2]\n"),
        ("a: &x\n  b: 1\nd: *x # same\n", "0/d/f=2", "a: &x\n  b: 1\nd:\n  <<: *x # same\n  f: 2\n"),
        ("a: &x\n  b: 1\nd:\n- *x\n", "0/d/0/b=2", "a: &x\n  b: 1\nd:\n- <<: *x\n  b: 2\n"),
        ("a:\n  <<: {b: [1]}\n", "0/a/b/-=2", "a:\n  <<: {b: [1]}\n  b: [1, 2]\n"),
        ("a: &x 1\nd: *x\n", "0/d=2", "a: &x 1\nd: 2\n"),
        ("# values\n{}\n", "0/a/b=1", "# values\na:\n  b: 1\n"),
        ("---\nnull # none\n", "0/a=1", "---\n# none\na: 1\n"),
        ("---\n...\n", "0/a=1", "---\na: 1\n"),
        ("# values\n", "0/a/b=1", "# values\na:\n  b: 1\n"),
        ("a: 1\nb: 1", "{c: 1}", "a: 1\nb: 1\n---\nc: 1\n"),
        ("a: 1\n---\n", "{c: 1}", "a: 1\n---\nc: 1\n"),
        (r#"{"kind": "List", "items": [{"a": 1}]}"#, "{b: 1}", r#"{"kind": "List", "items": [{"a": 1}, {"b": 1}]}"#),
    ] {
        assert_eq!(apply(before, change(edit)).as_deref(), Ok(after));
        let windows = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
        assert_eq!(apply(&windows(before), change(edit)), Ok(windows(after)));
    }
}

#[test]
fn field_that_an_anchor_shares_is_not_edited() {
    let text = "a: &x\n  b: {c: 1}\nd: *x\ne:\n  <<: *x\n";
    for edit in ["0/a/b/c=2", "0/a/f=2", "0/d/b", "0/e/b"] {
        assert!(apply(text, change(edit)).unwrap_err().contains("anchor"), "{edit}");
    }
}

#[test]
fn moved_item_keeps_its_comments_and_order() {
    let change = Change::Move { document: 0, from: "/a".to_owned(), index: 0, to: "/b".to_owned() };
    let moved = apply("a:\n  - z: 1 # last\n    # first\n    c: 2\n  - z: 3\n", change);
    assert_eq!(moved.unwrap(), "a:\n  - z: 3\nb:\n  - z: 1 # last\n    # first\n    c: 2\n");
}

fn values() -> impl Strategy<Value = Value> {
    let leaves = json!([null, true, 1, "", "no", "a b", "a: b", "é", "25%", "-", "[x]", "it's"]);
    prop::sample::select(leaves.as_array().unwrap().clone()).prop_recursive(3, 16, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map("[ab/]{1,2}", inner, 0..4).prop_map(Value::from_iter),
        ]
    })
}

/// Returns every pointer that can be set in a value.
fn pointers(value: &Value, pointer: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(fields) => fields.iter().map(|(name, field)| (escape(name), field)).collect(),
        Value::Array(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
        _ => return vec![pointer.to_owned()],
    };
    let nested = children.into_iter().flat_map(|(name, child)| pointers(child, &format!("{pointer}/{name}")));
    nested.chain([pointer.to_owned(), format!("{pointer}/-")]).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_change_is_possible_and_an_addition_keeps_every_comment(
        spec in values(),
        new in prop::option::of(values()),
        place: Index,
    ) {
        let pointer = place.get(&pointers(&spec, "/spec")).clone();
        let is_addition = pointer.ends_with('-');
        let object = json!({"a": 1, "spec": spec, "z": 1});
        let change = match new {
            Some(value) => Change::Set { document: 0, pointer, value },
            None => Change::Remove { document: 0, pointer },
        };
        let expected = change::applied(&object, [&change]);
        let commented = manifest::to_yaml(&object).replace('\n', " # note\r\n");
        for text in [manifest::to_yaml(&object), commented, format!("{object}"), format!("{object:#}")] {
            let edited = apply(&text, change.clone());
            prop_assert_eq!(edited.as_deref().map(yaml), Ok(expected.clone()), "{:?} in {}", change, text);
            let edited = edited.unwrap();
            prop_assert!(!is_addition || edited.matches('#').count() == text.matches('#').count(), "{edited}");
            prop_assert!(!text.contains('\r') || !edited.replace("\r\n", "").contains(['\r', '\n']), "{edited:?}");
            prop_assert!(!text.starts_with('{') || serde_json::from_str::<Value>(&edited).is_ok(), "{edited}");
        }
    }
}
