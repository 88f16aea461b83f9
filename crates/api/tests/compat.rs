//! Programs that use the names of earlier releases still compile and behave the same.

#![expect(deprecated, reason = "these tests use the deprecated aliases")]

use std::collections::BTreeMap;

use squall_api::manifest::{self, Mistake};
use squall_api::place::Place;
use squall_api::{Kind, cel, names};

#[test]
fn old_manifest_names_work() {
    let documents = manifest::placed("kind: A\n---\nkind: B\n").unwrap();
    let location: &Place = &documents[1].1;
    assert_eq!(location.line(""), 3);

    let error: Mistake = manifest::typed::<BTreeMap<String, u16>>("a: 1\nb: x").unwrap_err();
    assert!(error.in_file("ports.yaml").starts_with("ports.yaml:2:4: "), "{error}");
}

#[test]
fn old_kind_methods_work() {
    assert_eq!(Kind::of_word("deploy"), Some(Kind::Deployment));
    assert!(Kind::Deployment.has_part("scale"));
    assert!(!Kind::ConfigMap.has_part("scale"));
}

#[test]
fn modules_that_became_crates_keep_their_paths() {
    assert_eq!(cel::MOST_FOR_A_CALL, cel::PER_CALL_COST_LIMIT);
    assert!(names::dns1123_subdomain("example.com").is_empty());
}
