//! Checks the `describe` output for the objects in `describe/objects.yaml`. `UPDATE_EXPECT=1 cargo test` rewrites the
//! expected output.

#![expect(clippy::unwrap_used, reason = "tests may panic")]

use expect_test::expect_file;
use jiff::Timestamp;
use squall_api::describe::{Related, describe};
use squall_api::{Kind, Object, manifest};

/// Five minutes after the objects were created.
const NOW: &str = "2026-11-23T21:35:07Z";

/// Describes the first object in a section of `objects.yaml`. The other objects in the section are related to the
/// first, such as its events and pods.
fn described(part: &str) -> String {
    let mut objects = manifest::documents(part).unwrap().into_iter().map(|json| {
        let str_field = |field: &str| json[field].as_str().unwrap().to_owned();
        let kind = Kind::of_manifest(&str_field("apiVersion"), &str_field("kind")).unwrap();
        let mut object = Object::from_json(kind, json).unwrap();
        object.set_defaults();
        object
    });
    let described = objects.next().unwrap();
    let mut related = Related::default();
    for object in objects {
        match object {
            Object::Event(event) => related.events.push(*event),
            Object::ReplicaSet(set) => related.replica_sets.push(*set),
            Object::Pod(pod) => related.pods.push(*pod),
            Object::EndpointSlice(slice) => related.endpoint_slices.push(*slice),
            Object::Lease(lease) => related.lease = Some(*lease),
            other => unreachable!("unexpected related object of kind {:?}", other.kind()),
        }
    }
    describe(&described, &related, NOW.parse::<Timestamp>().unwrap())
}

/// The expected output for StatefulSets, DaemonSets, Jobs and CronJobs comes from kubectl.
#[test]
fn each_kind_is_described_with_its_related_objects() {
    let parts = include_str!("describe/objects.yaml").split("# == ").skip(1).map(|part| part.split_once('\n').unwrap());
    let all: String = parts.map(|(name, part)| format!("== {name}\n{}", described(part))).collect();
    expect_file!["describe/expected.txt"].assert_eq(&all);
}
