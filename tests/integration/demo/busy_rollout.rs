//! Tests the commands that change a Deployment while its controller keeps writing the status.

use squall_tests::Ctl;

const SCENARIO: &str = r#"
name: busy
title: A slow client changes a Deployment during its rollout
explain: The status changes several times between each read and write of the client.
arms:
- name: default
  steps:
  - ctl: create deployment web --image=luksa/kubia:v1 --replicas=50
  - await: {rolledOut: {deployment: web}}
  - ctl: patch deployment web -p '{"spec":{"minReadySeconds":1,"strategy":{"rollingUpdate":{"maxSurge":1,"maxUnavailable":0}}}}'
  - ctl: set image deployment web kubia=luksa/kubia:v2
  - fault: {slow: {from: client, delay: 150ms}}
"#;

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_status_writes_do_not_make_a_command_fail() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    for (command, effect) in [
        (
            "ctl: set image deployment web kubia=luksa/kubia:v4",
            "await: {pods: {image: 'luksa/kubia:v4', ready: '>=1'}}",
        ),
        ("ctl: rollout pause deployment web", "ctl: rollout resume deployment web"),
        ("ctl: label deployment web team=a", "{ctl: label deployment web team=b, exit: failure}"),
        ("{ctl: label deployment web team=a --resource-version=1, exit: failure}", "ctl: label deployment web team=b"),
    ] {
        let steps = format!("  - {command}\n  - {effect}\n  - await: {{rolledOut: {{deployment: web}}}}\n");
        std::fs::write(dir.path().join("busy.yaml"), SCENARIO.to_owned() + &steps).unwrap();
        let output = ctl.run("chaos run busy.yaml --backend simulation --no-shrink").await.unwrap();
        assert_eq!(output.code, 0, "{command}\n{}{}", output.stdout, output.stderr);
    }
}
