//! Tests that simulations which share a checkpoint cannot affect each other.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::path::Path;

use squall_cluster::TimingProfile;
use squall_lab::runner::{Checkpoints, Record, RunOptions, Stage};
use squall_lab::scenario::Scenario;
use squall_referee::verdict::Outcome;

const DEPLOYMENT: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: 'example/web:1'}]}
";
const DEPLOY: &str = "{ctl: apply -f web.yaml}, {await: {rolledOut: {deployment: web}}}";
/// The new image cannot be pulled, which only the catalog of the last stage says.
const BREAK: &str = "{ctl: 'set image deployment web web=example/web:2'}, {sleep: 20s}";
/// The apiserver must find its own log when it restarts.
const RESTART: &str = "{fault: {kill: apiserver-0}, for: 2s}, {sleep: 10s}, {ctl: scale deployment web --replicas=3}, \
                       {await: {rolledOut: {deployment: web}}}";

fn scenario(steps: &str, images: &str) -> Scenario {
    let cluster = "{apiservers: 1, controllerManagers: 1, nodes: 2, links: false}";
    let text = format!(
        "{{name: a, title: b, explain: c, cluster: {cluster}, images: [{images}], \
         arms: [{{name: d, rolloutsMayBeStuck: true, steps: [{steps}]}}]}}"
    );
    Scenario::read(&text, "a.yaml", Path::new(".")).unwrap()
}

async fn run(checkpoints: &Checkpoints, directory: &Path, steps: &str) -> Record {
    let deployed = scenario(DEPLOY, "");
    let whole = scenario(&format!("{DEPLOY}, {steps}"), "{name: 'example/web:2', missing: true}");
    let stages = [
        Stage { scenario: Scenario { arms: Vec::new(), ..deployed.clone() }, files: Vec::new() },
        Stage { scenario: deployed, files: vec![("web.yaml".to_owned(), DEPLOYMENT)] },
        Stage { scenario: whole, files: Vec::new() },
    ];
    let options = RunOptions::new(TimingProfile::K8s, None, directory.to_owned());
    let record = checkpoints.run(&stages, &options).await.unwrap().with_history_hash();
    assert_eq!(record.verdict.outcome, Outcome::Pass, "{:?}", record.verdict.reasons);
    record
}

#[tokio::test]
async fn run_is_the_same_whichever_runs_share_its_checkpoints() {
    let temporary = tempfile::tempdir().unwrap();
    let directory = |name: &str| temporary.path().join(name);
    let shared = Checkpoints::new(temporary.path(), 2);
    let directories = ["broken", "restarted"].map(directory);
    let (broken, restarted) =
        tokio::join!(run(&shared, &directories[0], BREAK), run(&shared, &directories[1], RESTART));
    assert_eq!(shared.created(), 2);
    shared.close().await;

    for (name, steps, expected) in [("first", BREAK, &broken), ("second", RESTART, &restarted)] {
        let own = Checkpoints::new(temporary.path(), 1);
        assert_eq!(run(&own, &directory(name), steps).await.history_hash, expected.history_hash, "{steps}");
        own.close().await;
    }
    assert_ne!(broken.history_hash, restarted.history_hash);
    assert!(format!("{:?}", broken.history).contains("ErrImagePull"));
    let mut names: Vec<_> = std::fs::read_dir(temporary.path()).unwrap().map(|one| one.unwrap().file_name()).collect();
    names.sort();
    assert_eq!(names, ["broken", "first", "restarted", "second"]);
    assert!(directory("broken").join("web.yaml").exists());
}
