//! What the users of an app send, as `squall.yaml` describes it.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};
use squall_lab::scenario::Protocol;

use super::durations::{duration_schema, read_duration};

/// The highest gRPC status code.
pub const MAX_GRPC_STATUS: u16 = 16;
/// The highest `rate`. It is limited because requests account for most of a simulation's cost.
const MAX_RATE: u32 = 200;
const MAX_HEADERS: usize = 32;
/// The maximum length of a path, a header name or a header value.
const MAX_LINE_BYTES: usize = 4 << 10;
const MAX_METHOD_BYTES: usize = 20;
const MAX_BODY_BYTES: usize = 64 << 10;
/// The headers that Squall's clients set themselves. The clients also set the headers with the prefix `squall-`.
const RESERVED_HEADERS: [&str; 5] = ["connection", "content-length", "host", "transfer-encoding", "upgrade"];

/// The requests that the users of an app send. Squall infers the fields that are not set.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Traffic {
    /// The path, with any query. For gRPC, this is `/package.Service/Method`.
    #[serde(deserialize_with = "read_path")]
    pub path: Option<String>,
    /// The HTTP method. The default is `GET`.
    #[serde(deserialize_with = "read_method")]
    pub method: Option<String>,
    /// Additional request headers.
    #[serde(deserialize_with = "read_headers")]
    pub headers: BTreeMap<String, String>,
    /// The request body. At most 64 KiB.
    #[serde(deserialize_with = "read_body")]
    pub body: Option<String>,
    /// The HTTP or gRPC status of a real program's healthy response, or a list of such statuses. The default is the
    /// status that the program returns before any fault.
    #[serde(deserialize_with = "read_status")]
    #[schemars(with = "Option<StatusCodes>", skip_serializing_if = "Vec::is_empty")]
    pub status: Vec<u16>,
    /// The number of requests per second, each on a new connection.
    #[serde(deserialize_with = "read_rate")]
    #[schemars(range(min = 1, max = MAX_RATE))]
    pub rate: Option<u32>,
    /// The protocol. By default, Squall infers it from the manifests.
    pub protocol: Option<Protocol>,
    /// Whether clients keep their connections between requests. The default is true.
    pub keep_alive: Option<bool>,
    /// How long the longest request takes, such as `2m`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub longest_request: Option<Duration>,
    /// How long a streamed response must last without interruption, such as `10m`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub stream: Option<Duration>,
}

/// An HTTP or gRPC status, or a list of them.
#[derive(Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a status code or a list of them")]
enum StatusCodes {
    One(u16),
    Many(Vec<u16>),
}

impl Traffic {
    /// Returns this description, with missing fields taken from `fallback`.
    #[must_use]
    pub fn or(self, fallback: Self) -> Self {
        Self {
            path: self.path.or(fallback.path),
            method: self.method.or(fallback.method),
            headers: fallback.headers.into_iter().chain(self.headers).collect(),
            body: self.body.or(fallback.body),
            status: if self.status.is_empty() { fallback.status } else { self.status },
            rate: self.rate.or(fallback.rate),
            protocol: self.protocol.or(fallback.protocol),
            keep_alive: self.keep_alive.or(fallback.keep_alive),
            longest_request: self.longest_request.or(fallback.longest_request),
            stream: self.stream.or(fallback.stream),
        }
    }
}

/// Deserializes a value, and fails with `expected` unless the value is valid.
fn checked<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
    is_valid: impl Fn(&T) -> bool,
    expected: &str,
) -> Result<T, D::Error> {
    let value = T::deserialize(deserializer)?;
    if is_valid(&value) { Ok(value) } else { Err(de::Error::custom(expected)) }
}

fn read_path<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~!$&'()*+,;=:@/?%[]".contains(&byte);
    let is_valid =
        |path: &String| path.starts_with('/') && path.len() <= MAX_LINE_BYTES && path.bytes().all(is_allowed);
    checked(deserializer, is_valid, "a path must start with /, be percent-encoded, and have at most 4 KiB").map(Some)
}

fn read_method<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let is_valid = |method: &String| {
        let is_word = method.bytes().all(|byte| byte.is_ascii_uppercase());
        (1..=MAX_METHOD_BYTES).contains(&method.len()) && is_word && method != "CONNECT"
    };
    checked(deserializer, is_valid, "a method must be an upper-case word such as POST, and not CONNECT").map(Some)
}

fn read_headers<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, String>, D::Error> {
    let is_short = |headers: &BTreeMap<String, String>| headers.len() <= MAX_HEADERS;
    let headers = checked(deserializer, is_short, "there can be at most 32 headers")?;
    let normalize = |(name, value): (String, String)| {
        let name = name.to_ascii_lowercase();
        let is_token = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
        if !is_token || !(1..=MAX_LINE_BYTES).contains(&name.len()) {
            return Err(de::Error::custom("a header name must consist of letters, digits, and the characters -_."));
        }
        if RESERVED_HEADERS.contains(&name.as_str()) || name.starts_with("squall-") {
            return Err(de::Error::custom(format!("Squall sets the header {name} itself")));
        }
        if value.len() > MAX_LINE_BYTES || !value.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
            return Err(de::Error::custom(format!("the header {name} must have at most 4 KiB of printable ASCII")));
        }
        Ok((name, value))
    };
    headers.into_iter().map(normalize).collect()
}

fn read_body<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    checked(deserializer, |body: &String| body.len() <= MAX_BODY_BYTES, "a body can have at most 64 KiB").map(Some)
}

fn read_status<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u16>, D::Error> {
    let mut codes = match StatusCodes::deserialize(deserializer)? {
        StatusCodes::One(code) => vec![code],
        StatusCodes::Many(codes) => codes,
    };
    codes.sort_unstable();
    codes.dedup();
    match codes.iter().find(|code| **code > MAX_GRPC_STATUS && !(200..500).contains(*code)) {
        Some(code) => Err(de::Error::custom(format!("{code} is not a healthy status: use 200 to 499, or a gRPC code"))),
        None => Ok(codes),
    }
}

fn read_rate<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u32>, D::Error> {
    let is_valid = |rate: &u32| (1..=MAX_RATE).contains(rate);
    checked(deserializer, is_valid, "a rate must be from 1 to 200 requests per second").map(Some)
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    #[test]
    fn invalid_traffic_is_rejected_with_the_reason() {
        let valid =
            "{path: '/a?b=1', method: POST, headers: {X-Key: a}, body: '{}', status: 404, rate: 20, stream: 10m}";
        let traffic: Traffic = manifest::typed(valid).unwrap();
        assert_eq!((traffic.status, traffic.headers["x-key"].as_str()), (vec![404], "a"));
        for (text, reason) in [
            ("{path: api}", "must start with /"),
            ("{path: '/a b'}", "percent-encoded"),
            ("{method: get}", "upper-case"),
            ("{headers: {a: \"b\\r\\nc: d\"}}", "printable"),
            ("{headers: {Content-Length: '1'}}", "itself"),
            ("{status: [200, 503]}", "503 is not"),
            ("{rate: 0}", "from 1 to 200"),
            ("{longestRequest: 9h}", "30 minutes"),
        ] {
            let error = manifest::typed::<Traffic>(text).unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
