//! Compares the profiles of each manifest in `cases` with the snapshot beside it. `UPDATE_EXPECT=1` rewrites the
//! snapshots.

use std::fs;
use std::path::{Path, PathBuf};

use expect_test::expect_file;
use squall_api::manifest;
use squall_workload::fact::Evidence;

use crate::fixtures::{GOOD, model, target};
use crate::{Context, Model};

fn cases() -> Vec<(PathBuf, String)> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/profile/cases");
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let manifests = paths.filter(|path| path.extension().is_some_and(|extension| extension == "yaml"));
    let cases: Vec<_> = manifests.map(|path| (path.clone(), fs::read_to_string(path).unwrap())).collect();
    assert!(!cases.is_empty());
    cases
}

#[test]
fn profiles_match_their_snapshots() {
    for (path, text) in cases() {
        let workloads = model(&text).workloads;
        let profiles: Vec<String> = workloads.iter().map(|one| format!("{}\n{}", one.title, one.profile)).collect();
        expect_file![path.with_extension("expected")].assert_eq(&profiles.join("\n"));
    }
}

#[test]
fn setting_of_each_guess_settles_it_for_one_workload() {
    let namesake = GOOD.replace("metadata: {name: web}", "metadata: {name: web, namespace: other}");
    for text in cases().into_iter().map(|(_, text)| text).chain([format!("{GOOD}---\n{namesake}")]) {
        let before = model(&text).workloads;
        for (index, workload) in before.iter().enumerate() {
            for (label, guess) in workload.profile.facts().into_iter().filter(|(_, fact)| fact.is_guessed()) {
                let line = guess.setting.unwrap().to_string().replace("DURATION", "5s");
                let facts = manifest::typed(line.strip_prefix("apps: ").unwrap()).unwrap();
                let after = Model::new(target(&text), &Context { facts, ..Context::default() }).workloads;
                let (_, fact) = after[index].profile.facts().into_iter().find(|(other, _)| *other == label).unwrap();
                assert_eq!(fact.evidence, Evidence::Stated, "{label} with {line}");
                assert!(fact.value == guess.value || guess.value == "unknown", "{label} with {line}");
                let changed = before.iter().zip(&after).filter(|(before, after)| before.profile != after.profile);
                assert_eq!(changed.count(), 1, "{line}");
            }
        }
    }
}
