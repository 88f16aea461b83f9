//! Compares the profiles of each manifest in `cases` with the snapshot beside it. `UPDATE_EXPECT=1` rewrites the
//! snapshots.

use std::fs;
use std::path::Path;

use expect_test::expect_file;

use super::fact::Evidence;
use crate::fixtures::{GOOD, model, upgraded};
use crate::versions::DeployTool;

#[test]
fn profiles_match_their_snapshots() {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/model/profile/cases");
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let cases: Vec<_> = paths.filter(|path| path.extension().is_some_and(|extension| extension == "yaml")).collect();
    assert!(!cases.is_empty());
    for path in cases {
        let workloads = model(&fs::read_to_string(&path).unwrap()).workloads;
        for (label, fact) in workloads.iter().flat_map(|workload| workload.profile.facts()) {
            assert!(!fact.is_guessed() || fact.setting.is_some(), "{}: nothing settles {label}", path.display());
        }
        let profiles: Vec<String> = workloads.iter().map(|one| format!("{}\n{}", one.title, one.profile)).collect();
        expect_file![path.with_extension("expected")].assert_eq(&profiles.join("\n"));
    }
}

#[test]
fn old_version_confirms_guesses_about_the_same_program() {
    let unprobed = |image: &str| {
        let lines = GOOD.lines().filter(|line| !line.contains("Probe") && !line.contains("containerPort"));
        lines.collect::<Vec<_>>().join("\n").replace("replicas: 3", "replicas: 1").replace("shop/web:1", image)
    };
    for (image, expected) in [("shop/web:2", Evidence::OldVersion), ("shop/other:1", Evidence::Guessed)] {
        let model = upgraded(GOOD, &unprobed(image), DeployTool::default());
        let profile = &model.workloads[0].profile;
        assert_eq!([profile.allows_second_pod.evidence, profile.listens.as_ref().unwrap().evidence], [expected; 2]);
    }
}
