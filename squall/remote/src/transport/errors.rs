//! Converts failed requests to API errors.

use http::StatusCode;
use prost::Message;
use serde_json::Value;
use squall_api::Error;
use squall_api::error::Reason;
use squall_api::metav1::v1::Status;
use squall_api::runtime::Unknown;

/// The first bytes of a response in the protobuf encoding.
pub const PROTOBUF_PREFIX: &[u8] = b"k8s\0";
/// If a response is not a `Status`, the error quotes up to this many of its characters.
const MAX_QUOTED_CHARS: usize = 200;

/// Converts a failed response to an API error. The response may come from a load balancer instead of the apiserver.
pub fn from_response(code: StatusCode, body: &[u8]) -> Error {
    let status = decode_status(body).unwrap_or_default();
    let message = status["message"].as_str().map(str::to_owned).unwrap_or_else(|| {
        let text = String::from_utf8_lossy(body);
        let line = text.trim().lines().next().filter(|line| !line.starts_with('<'));
        let quote = line.map(|line| format!(": {}", line.chars().take(MAX_QUOTED_CHARS).collect::<String>()));
        format!("the server responded with {code}{}", quote.unwrap_or_default())
    });
    match reason(&status, code.as_u16().into()) {
        Reason::Unauthorized => {
            Error::new(Reason::Unauthorized, format!("You must be logged in to the server ({message})"), None)
        }
        reason => Error::new(reason, message, None),
    }
}

/// Converts a `Status` to an API error. Drops the retry delay, because this crate has already retried the request.
pub fn from_status(status: &Value) -> Error {
    let message = status["message"].as_str().unwrap_or("the server reported an error without a message");
    Error::new(reason(status, status["code"].as_i64().unwrap_or_default()), message.to_owned(), None)
}

fn decode_status(body: &[u8]) -> Option<Value> {
    let Some(envelope) = body.strip_prefix(PROTOBUF_PREFIX) else { return serde_json::from_slice(body).ok() };
    serde_json::to_value(Status::decode(&Unknown::decode(envelope).ok()?.raw[..]).ok()?).ok()
}

fn reason(status: &Value, code: i64) -> Reason {
    let named = Reason::ALL.into_iter().find(|reason| status["reason"] == reason.as_str());
    let by_code = || Reason::ALL.into_iter().find(|reason| i64::from(reason.http()) == code);
    named.or_else(by_code).unwrap_or(Reason::InternalError)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_response_becomes_a_readable_error() {
        for (code, body, reason, message) in [
            (403, r#"{"reason": "Forbidden", "message": "no"}"#, Reason::Forbidden, "no"),
            (410, r#"{"reason": "Gone", "message": "old"}"#, Reason::Expired, "old"),
            (502, "<html>", Reason::InternalError, "the server responded with 502 Bad Gateway"),
            (404, "no route\nmore", Reason::NotFound, "the server responded with 404 Not Found: no route"),
        ] {
            let error = from_response(StatusCode::from_u16(code).unwrap(), body.as_bytes());
            assert_eq!((error.reason(), error.to_string().as_str()), (Some(reason), message));
        }
    }
}
