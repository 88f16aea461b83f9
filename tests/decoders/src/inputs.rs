//! Fuzz targets for requests from clients and other members, short strings within them, and files.

use std::path::Path;

use bytes::Bytes;
use squall_api::authorization::v1::SelfSubjectAccessReview;
use squall_api::autoscaling::v1::Scale;
use squall_api::core::v1::Binding;
use squall_api::duration;
use squall_api::field_selector::FieldSelector;
use squall_api::labels::{Labels, Selector};
use squall_api::metav1::v1::DeleteOptions;
use squall_api::policy::v1::Eviction;
use squall_api::quantity::{self, Milli, Quantity};
use squall_apiserver::handlers::Body;
use squall_apiserver::raft::decoders;
use squall_apiserver::{conversion, rest};
use squall_lab::scenario::Scenario;

use crate::split;

/// Decodes the messages that are not stored objects. The first byte selects the encoding.
pub fn messages(bytes: &[u8]) {
    let Some((first, rest)) = bytes.split_first() else { return };
    let bytes = Bytes::copy_from_slice(rest);
    let body = match first % 3 {
        0 => Body::Json(bytes),
        1 => Body::Yaml(bytes),
        _ => Body::Protobuf(bytes),
    };
    drop(body.clone().message::<Scale>("autoscaling.v1.Scale"));
    drop(body.clone().message::<Binding>("core.v1.Binding"));
    drop(body.clone().message::<Eviction>("policy.v1.Eviction"));
    drop(body.clone().message::<DeleteOptions>("meta.v1.DeleteOptions"));
    drop(body.message::<SelfSubjectAccessReview>("authorization.v1.SelfSubjectAccessReview"));
}

/// Decodes a conversion webhook's response.
pub fn conversions(bytes: &[u8]) {
    drop(conversion::decoders::response(bytes));
}

/// Parses a URL: its path, parameters and continue token.
pub fn urls(bytes: &[u8]) {
    drop(rest::decoders::url(bytes));
}

/// Parses headers: accepted types, user agent and impersonation.
pub fn headers(bytes: &[u8]) {
    drop(rest::decoders::headers(bytes));
}

/// Decodes the SPDY connection of an exec or port-forward request.
pub fn spdy(bytes: &[u8]) {
    drop(rest::decoders::spdy(bytes));
}

/// Decodes Raft messages, and applies those that pass validation.
pub fn raft(bytes: &[u8]) {
    drop(decoders::append(bytes));
    drop(decoders::proposal(bytes));
    drop(decoders::message(bytes));
}

/// Parses selectors. Asserts that a printed selector parses to an equivalent one.
pub fn selectors(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    drop(FieldSelector::parse(text));
    let Ok(selector) = Selector::parse(text) else { return };
    let printed = selector.to_string();
    let again = Selector::parse(&printed);
    for pairs in [&[][..], &[("a", "b")], &[("a", ""), ("b", "c")], &[("a", "1")]] {
        let labels: Labels = pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        let matches = again.as_ref().map(|again| again.matches(&labels));
        assert_eq!(matches, Ok(selector.matches(&labels)), "{text:?} prints as {printed:?}");
    }
}

/// Parses quantities and durations. Asserts that printing preserves a quantity's value and a duration's milliseconds.
pub fn quantities(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    if let Ok(parsed) = duration::parse(text) {
        let printed = duration::format(parsed);
        let again = duration::parse(&printed).map(duration::format);
        assert_eq!(again.as_ref(), Ok(&printed), "{text:?} prints as {printed:?}");
    }
    let Some(amount) = quantity::parse(&Quantity { string: text.to_owned() }) else { return };
    // Longer numbers can be written but not parsed.
    if amount.0.unsigned_abs() < 10_u128.pow(20) {
        for written in [quantity::decimal(amount), quantity::binary(amount)] {
            let again: Option<Milli> = quantity::parse(&Quantity { string: written.clone() });
            assert_eq!(again, Some(amount), "{text:?} is written as {written:?}");
        }
    }
}

/// Reads the input as a log segment, and again as the bodies of frames with valid checksums.
pub fn log(bytes: &[u8]) {
    drop(decoders::log(bytes));
    drop(decoders::log(&decoders::segment(split(bytes))));
}

/// Reads the input as a snapshot file, and again as the items of blocks with valid checksums.
pub fn snapshot(bytes: &[u8]) {
    drop(decoders::snapshot(bytes));
    let file = decoders::snapshot_of(split(bytes));
    if let Ok(file) = file {
        drop(decoders::snapshot(&file));
    }
}

/// Reads a scenario.
pub fn scenario(bytes: &[u8]) {
    if let Ok(text) = std::str::from_utf8(bytes) {
        drop(Scenario::read(text, "scenario.yaml", Path::new(".")));
    }
}
