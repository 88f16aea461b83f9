//! Fuzzing entry points for HTTP requests. They run the same code as the routes.

use std::io;

use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use squall_api::Error;
use squall_api::field_selector::FieldSelector;
use squall_api::labels::Selector;
use squall_api::metav1::v1::DeleteOptions;
use squall_server::identity::Caller;

use super::accept::Format;
use super::options::{Write, delete_options, write_options};
use super::path::{self, Target};
use super::proxy;
use super::query::Query;
use crate::authorization::effective_caller;
use crate::registry::Continuation;
use crate::request::BuiltInKinds;
use crate::streams::decode_spdy;

/// Parses the path and parameters of a URL. Returns whether the path resolves to a target.
pub fn url(bytes: &[u8]) -> Result<bool, Error> {
    let uri = Uri::try_from(bytes).map_err(|error| Error::bad_request(error.to_string()))?;
    let is_resolved = match path::parse(uri.path(), &BuiltInKinds) {
        None => false,
        Some(Target::Objects(resource)) => !resource.name.is_empty() || !proxy::is_proxy(&resource),
        Some(Target::Bindings(_) | Target::Review(_) | Target::Metrics(_)) => true,
    };
    let query = Query::parse(&uri)?;
    let list = query.watch()?.list;
    drop(Selector::parse(&list.labels));
    drop(FieldSelector::parse(&list.fields));
    if let Ok(page) = Continuation::parse(&list.continue_token) {
        assert_eq!(Continuation::parse(&page.token()).ok().as_ref(), Some(&page));
    }
    write_options(Write::Delete(&delete_options(DeleteOptions::default(), &query)?), &query, &HeaderMap::new())?;
    Ok(is_resolved)
}

/// Parses headers, given as one `name:value` per line.
pub fn headers(bytes: &[u8]) -> Result<(), Error> {
    let mut headers = HeaderMap::new();
    for line in bytes.split(|byte| *byte == b'\n').take(64) {
        let mut parts = line.splitn(2, |byte| *byte == b':');
        let name = parts.next().unwrap_or_default();
        let value = parts.next().unwrap_or_default();
        if let (Ok(name), Ok(value)) = (HeaderName::from_bytes(name), HeaderValue::from_bytes(value)) {
            headers.append(name, value);
        }
    }
    effective_caller(Caller::server(), &headers, |_| true)?;
    write_options(Write::Create, &Query::default(), &headers)?;
    Format::negotiate(&headers).map(drop)
}

/// Decodes the bytes of a SPDY connection.
pub fn spdy(bytes: &[u8]) -> io::Result<()> {
    decode_spdy(bytes)
}
