//! Tests `squall chaos sweep`. `tests/compare/sweep` has the comparisons that take longer.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::runs::Workdir;

async fn run(workdir: &Workdir, command: &str, args: &str, code: i32) -> Value {
    let output = workdir.ctl.run(&format!("chaos {command} -o json {args}")).await.unwrap();
    assert_eq!(output.code, code, "{args}: {output:?}");
    serde_json::from_str(&output.stdout).unwrap_or(output.stderr.into())
}

fn outcomes(grid: &Value) -> Vec<&str> {
    grid["cells"].as_array().unwrap().iter().map(|cell| cell["outcome"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn only_rolling_update_is_left_half_done_and_a_cell_can_be_repeated() {
    let workdir = Workdir::new();
    let map = run(&workdir, "sweep", "--fault kill-client --report map.html", 3).await;
    let [by_client, by_controller] = [0, 1].map(|index| outcomes(&map["updates"][index]));
    let steps = map["updates"][0]["steps"].as_array().unwrap();
    let last_write = steps.iter().rposition(|step| step["text"].as_str().unwrap().starts_with("client")).unwrap();
    assert!(last_write > 10 && by_client[..last_write].iter().all(|outcome| *outcome == "halfDone"), "{map}");
    assert_eq!(by_client[last_write], "finished");
    assert!(
        by_controller.len() > 10 && by_controller.iter().all(|outcome| ["finished", "noEffect"].contains(outcome)),
        "{map}"
    );

    let cell = &map["updates"][0]["cells"][8];
    let command = cell["replay"].as_str().unwrap();
    assert!(std::fs::read_to_string(workdir.path().join("map.html")).unwrap().contains(command));
    let args = command.split_once(" sweep ").unwrap().1;
    let (first, second) = (run(&workdir, "sweep", args, 3).await, run(&workdir, "sweep", args, 3).await);
    assert!(first[0]["verdict"]["reasons"][0]["text"].as_str().unwrap().ends_with(cell["detail"].as_str().unwrap()));
    assert_eq!(first[0]["historyHash"], second[0]["historyHash"]);
}

#[tokio::test]
async fn shards_add_up_to_the_whole_and_a_missing_one_is_no_pass() {
    let workdir = Workdir::new();
    let args = "--arm deployment --pairs --fault kill-client --fault kill-raft-leader --sample 4";
    for shard in [1, 2] {
        run(&workdir, "sweep", &format!("{args} --shard {shard}/2 --results {shard}.json"), 0).await;
    }
    let whole = run(&workdir, "sweep", args, 0).await;
    assert!(whole["summary"].to_string().contains("left out, at random: a sample of 4"), "{whole}");
    assert_eq!(run(&workdir, "merge", "2.json 1.json", 0).await["updates"], whole["updates"]);
    run(&workdir, "merge", "1.json", 4).await;
    run(&workdir, "merge", "1.json 1.json", 2).await;
    let nothing = run(&workdir, "sweep", "--arm deployment --time-limit 0s", 4).await;
    assert!(nothing["summary"].to_string().contains("the time limit"), "{nothing}");
}

#[tokio::test]
async fn manifests_are_swept_unless_the_update_fails_by_itself() {
    let workdir = Workdir::new();
    let manifest = include_str!("../../../../examples/careful/deployment.yaml");
    std::fs::write(workdir.path().join("app.yaml"), manifest).unwrap();
    let update = "-f app.yaml --sample 2 -- kubectl set image deployment/kubia nodejs=luksa/kubia:v2";
    for (flags, code, expected) in [("--fault kill-node", 3, "lostRequests"), ("--mutant no-floor", 1, "violation")] {
        let map = run(&workdir, "sweep", &format!("{flags} {update}"), code).await;
        assert_eq!(outcomes(&map["updates"][0]), [expected; 2]);
    }
    run(&workdir, "sweep", &format!(r#"--fault {{"kill":"pod/typo"}} {update}"#), 4).await;
    for (args, problem) in [
        ("-f app.yaml -- scale deployment/other --replicas=1", "not found"),
        ("-f app.yaml -- get pods", "changes nothing"),
        ("--fault meteor", "kill-client"),
        ("--arm deployment --cell deployment/kill-node@0", "a step from 1"),
    ] {
        let error = run(&workdir, "sweep", args, 2).await;
        assert!(error.to_string().contains(problem), "{args}: {error}");
    }
}

#[tokio::test]
async fn pairs_of_faults_raise_no_false_alarm() {
    let workdir = Workdir::new();
    let grow = (include_str!("../../../compare/sweep/deployment.yaml"), "scale deployment/web --replicas=7");
    let resume = (include_str!("../../../compare/sweep/job.yaml"), r#"patch job/work -p {"spec":{"suspend":false}}"#);
    for ((manifest, command), cell, code) in [
        // A pod becomes ready while the store is down, and the next leader dates this by the kubelet's report.
        (grow, "kill-raft-leader@3+lose-quorum@7 --seed 2", 0),
        (grow, "isolate-raft-leader@3+freeze-raft-leader@10 --seed 2", 0),
        // The controller counts a pod whose loss of readiness has not reached its cache yet.
        // The dead node loses requests, which gives the exit code 3.
        (grow, "kill-node@4+isolate-controller@5 --for 2s --seed 4", 3),
        // The last pod has finished, so no node is the busiest.
        (resume, "kill-controller@3+kill-kubelet@13 --seed 2", 0),
    ] {
        std::fs::write(workdir.path().join("app.yaml"), manifest).unwrap();
        run(&workdir, "sweep", &format!("--cell update/{cell} -f app.yaml -- {command}"), code).await;
    }
}
