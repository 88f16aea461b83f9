//! Tests the memory and disk usage of apiservers. Memory is bounded in bytes, regardless of the number of writes. A
//! member that cannot write to disk stops while the others continue, and rejoins once it can write again.

use std::collections::BTreeSet;
use std::fs;

use serde_json::json;
use squall_api::Kind;
use squall_api::core::v1::ConfigMap;
use squall_client::Api;
use squall_cluster::{MemberName, ProcessState, Role};
use squall_tests::processes::limit_file_size;
use squall_tests::{Lab, wait_for};

/// A file size limit above the size of the log after startup, and far below the total that the test writes.
const MAX_FILE_BYTES: u64 = 256 << 10;

/// Creates objects one by one until the member stops, and returns the names of the acknowledged objects.
async fn write_until_stopped(lab: &Lab, member: MemberName, round: usize) -> anyhow::Result<BTreeSet<String>> {
    let api: Api<ConfigMap> = Api::new(lab.client.clone(), "default");
    let mut acknowledged = BTreeSet::new();
    for number in 0..1_000 {
        let mut object = ConfigMap::default();
        object.metadata.name = format!("written-{round}-{number}");
        object.data.insert("value".to_owned(), "x".repeat(4_000));
        acknowledged.insert(api.create(object).await?.metadata.name);
        if lab.cluster.state(member).0 == ProcessState::Stopped {
            return Ok(acknowledged);
        }
    }
    anyhow::bail!("{member} is still running after {} writes", acknowledged.len())
}

#[tokio::test]
async fn member_with_full_disk_stops_and_rejoins() {
    let mut lab = Lab::with_size(3, 1, 0).await.unwrap();
    let mut acknowledged = BTreeSet::new();
    for round in 0..2 {
        let leader = lab.raft_leader().await.unwrap();
        let members = lab.cluster.members().into_iter().take(3);
        // First a follower, then the leader.
        let victim = members.into_iter().find(|member| (*member == leader) == (round == 1)).unwrap();
        limit_file_size(lab.cluster.state(victim).1.unwrap(), MAX_FILE_BYTES * (round as u64 + 1)).unwrap();
        let written = write_until_stopped(&lab, victim, round).await;
        acknowledged.extend(written.unwrap_or_else(|error| panic!("while {victim} could not write: {error:#}")));
        let log = fs::read_to_string(lab.cluster.log(victim)).unwrap();
        assert!(log.contains("raft stopped") && log.contains("File too large"), "{log}");
        lab.cluster.start(victim).unwrap();
        wait_for("the member to rejoin", || async { lab.wait_for_agreement().await }).await.unwrap();
    }
    let stored = lab.list(Kind::ConfigMap).await.unwrap();
    let stored: BTreeSet<String> = stored.iter().map(|object| object.meta().name.clone()).collect();
    assert_eq!(acknowledged.difference(&stored).collect::<Vec<_>>(), Vec::<&String>::new());
}

/// The size of the object, close to the maximum.
const OBJECT_BYTES: usize = 900_000;
/// Far fewer than the 2,000 log entries that a count limit alone would retain.
const WRITES: usize = 80;
/// Far below the memory needed to retain every version, and far above what the store needs.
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
