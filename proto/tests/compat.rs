//! Programs that use the names of earlier releases still compile and behave the same.

#![expect(deprecated, reason = "these tests use the deprecated aliases")]

use prost::Message as _;
use serde_json::json;
use squall_proto::core::v1::ConfigMap;
use squall_proto::json::{Extent, Fields, Shown, tidy};
use squall_proto::schema::Message;
use squall_proto::squall::faults::v1::fault::What;
use squall_proto::squall::faults::v1::{ClockFault, Fault};

#[test]
fn old_json_names_work() {
    let message = Message::find("core.v1.ConfigMap").unwrap();
    let mut fields: Fields = serde_json::from_value(json!({"data": {"a": "b"}, "unknown": 1})).unwrap();
    tidy(&mut fields, message).unwrap();
    assert_eq!(fields.keys().collect::<Vec<_>>(), ["data"]);

    let config_map = ConfigMap { data: [("a".to_owned(), "b".to_owned())].into(), ..ConfigMap::default() };
    let bytes = config_map.encode_to_vec();
    let json = serde_json::to_value(Shown::new(message, &bytes, Extent::Sent)).unwrap();
    assert_eq!(json["data"], json!({"a": "b"}));
}

#[test]
fn fault_can_be_built_and_matched_exhaustively() {
    let sent = Fault { name: "late".to_owned(), what: Some(What::Clock(ClockFault { skew_ms: 5 })) };
    let skew = match Fault::decode(sent.encode_to_vec().as_slice()).unwrap().what.unwrap() {
        What::Clock(clock) => Some(clock.skew_ms),
        What::Link(_) | What::Disk(_) | What::Watch(_) | What::Node(_) => None,
    };
    assert_eq!(skew, Some(5));
}
