//! Tests that [`manifest::typed`] reports the same positions and messages as the YAML library without type erasure.

use std::collections::BTreeMap;

use serde::Deserialize;
use squall_api::manifest;

#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct File {
    name: String,
    port: u16,
    items: Vec<Item>,
    nested: BTreeMap<String, File>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Item {
    mode: Mode,
    address: Option<std::net::IpAddr>,
}

#[derive(Debug, PartialEq, Deserialize)]
enum Mode {
    On,
    Every(u8),
}

#[test]
fn errors_keep_their_position_and_message() {
    let mistakes = [
        "port: x",
        "port: 70000",
        "port: [1]",
        "prot: 1",
        "\"a\\tb\\\\c\": 1",
        "items: 3",
        "items:\n- {}",
        "items:\n- mode: On\n- mode: Off",
        "items:\n- mode: {Every: -1}",
        "items:\n- mode: On\n  address: nowhere",
        "items: [",
        "name: &text x\nport: *text",
        "port: *missing",
    ];
    let mut differences = Vec::new();
    for mistake in mistakes {
        for text in [mistake.to_owned(), format!("nested:\n  a:\n    {}", mistake.replace('\n', "\n    "))] {
            let error = serde_saphyr::from_str::<File>(&text).unwrap_err();
            let (location, message) = (error.location().unwrap(), error.without_snippet().to_string());
            let message = message.split(" at line ").next().unwrap().trim_end_matches(" (defined");
            let expected = format!("{}:{}: {message}", location.line(), location.column());
            let actual = manifest::typed::<File>(&text).unwrap_err().to_string();
            if actual != expected {
                differences.push(format!("{text:?}: {actual:?} instead of {expected:?}"));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn empty_documents_are_read_as_by_the_library() {
    for text in ["", "# a comment\n", "---\n", "{}"] {
        assert_eq!(manifest::typed::<File>(text).ok(), serde_saphyr::from_str(text).ok(), "{text:?}");
    }
}
