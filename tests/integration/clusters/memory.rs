//! Tests that the memory of an apiserver and of `chaos judge` is bounded, regardless of the number of writes.

use serde_json::json;
use squall_api::core::v1::{ConfigMap, Pod};
use squall_client::{Api, DeleteParams};
use squall_cluster::{MemberName, Role};
use squall_tests::{Lab, require};

/// The size of the object, close to the maximum.
const OBJECT_BYTES: usize = 900_000;
/// The number of writes. It is far below 2,000, the limit on the number of retained log entries, so only the limit on
/// their size applies.
const WRITES: usize = 80;
/// The memory limit: far less than retaining every version of the object would take, and far more than the store needs.
const MAX_PEAK_MIB: f64 = 500.0;

/// While a member is frozen, the leader must retain the entries that the member is missing, or a snapshot.
#[tokio::test]
async fn rewriting_a_large_object_uses_bounded_memory() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let maps: Api<ConfigMap> = Api::new(lab.client.clone(), "default");
    let mut map = ConfigMap::default();
    "large".clone_into(&mut map.metadata.name);
    maps.create(map).await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let apiservers = [0, 1, 2].map(|index| MemberName { role: Role::Apiserver, index });
    let frozen = *apiservers.iter().find(|member| **member != leader).unwrap();
    for write in 0..WRITES {
        if write == WRITES / 4 {
            lab.cluster.pause(frozen).unwrap();
        }
        let letter = char::from(b'a' + u8::try_from(write % 26).unwrap());
        maps.patch("large", &json!({"data": {"value": letter.to_string().repeat(OBJECT_BYTES)}})).await.unwrap();
    }
    lab.cluster.resume(frozen).unwrap();
    lab.wait_for_agreement().await.unwrap();
    for member in apiservers {
        let peak = lab.cluster.usage(member).unwrap().peak_mib();
        assert!(peak < MAX_PEAK_MIB, "{member} peaked at {peak:.0} MiB");
    }
}

#[tokio::test]
async fn judge_needs_no_more_memory_for_a_longer_journal() {
    const PEAK_KIB: &str = "import resource, subprocess, sys
print(subprocess.run(sys.argv[1:], capture_output=True).stdout.decode(), resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)";
    if !require("Python", std::process::Command::new("python3").arg("-V").output().is_ok()) {
        return;
    }
    let lab = Lab::with_size(1, 1, 0).await.unwrap();
    let pods = lab.pods();
    let mut peaks = Vec::new();
    for rounds in [10, 90] {
        let churn = async |name: usize| {
            let metadata = json!({"name": format!("p{name}"), "annotations": {"a": "x".repeat(10_000)}});
            let pod = json!({"metadata": metadata, "spec": {"nodeName": "none", "containers": [{"name": "a", "image": "a"}]}});
            let pod: Pod = serde_json::from_value(pod).unwrap();
            for _ in 0..rounds {
                let name = pods.create(pod.clone()).await.unwrap().metadata.name;
                drop(
                    pods.delete(&name, DeleteParams { grace_period: Some(0), ..DeleteParams::default() })
                        .await
                        .unwrap(),
                );
            }
        };
        futures_util::future::join_all((0..20).map(churn)).await;
        let mut judge = tokio::process::Command::new("python3");
        judge
            .args(["-c", PEAK_KIB])
            .arg(lab.ctl().unwrap().binary())
            .args(["chaos", "judge", "--dir"])
            .arg(lab.cluster.dir());
        let printed = String::from_utf8(judge.output().await.unwrap().stdout).unwrap();
        assert!(printed.contains("invariants: 0 violations"), "{printed}");
        peaks.push(printed.split_whitespace().last().unwrap().parse::<u64>().unwrap());
    }
    assert!(peaks[1] < peaks[0] * 3 / 2, "the peaks in KiB are {peaks:?}");
}
