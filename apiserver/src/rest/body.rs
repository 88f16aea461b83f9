//! Reads the body of a request, with limits on its size and duration.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt;
use squall_api::Error;

use super::MAX_REQUEST_BYTES;
use crate::body_timeout::{BODY_TIMEOUT, BODY_TIMEOUT_MESSAGE};

/// The timeout for the next chunk of a body.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(10);

/// How much of an oversized body is read and discarded. Most clients only read the error response after they have sent
/// the whole body.
const DISCARDED_BYTES: usize = 4 * MAX_REQUEST_BYTES;

/// Reads the body of a request, up to the maximum size. `front` already sets a timeout for most callers. The timeout
/// here also covers requests from other apiservers, which `front` exempts.
pub(super) async fn read_body(body: axum::body::Body) -> Result<Bytes, Error> {
    tokio::time::timeout(BODY_TIMEOUT, collect(body)).await.map_err(|_| body_timeout_error())?
}

fn body_timeout_error() -> Error {
    Error::timeout(BODY_TIMEOUT_MESSAGE)
}

async fn collect(mut body: axum::body::Body) -> Result<Bytes, Error> {
    let mut bytes = BytesMut::new();
    let mut length = 0_usize;
    while let Some(frame) = tokio::time::timeout(CHUNK_TIMEOUT, body.frame()).await.map_err(|_| body_timeout_error())? {
        let frame = frame.map_err(|error| Error::bad_request(format!("reading the request body: {error}")))?;
        let Ok(data) = frame.into_data() else { continue };
        length = length.saturating_add(data.len());
        if length <= MAX_REQUEST_BYTES {
            bytes.extend_from_slice(&data);
        } else if length > DISCARDED_BYTES {
            break;
        }
    }
    if length > MAX_REQUEST_BYTES { Err(Error::too_large(MAX_REQUEST_BYTES)) } else { Ok(bytes.freeze()) }
}
