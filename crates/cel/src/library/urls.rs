//! The `url` functions.

use std::sync::Arc;

use crate::library::Outcome;
use crate::library_types::{LibraryValue, Url, url_problem};
use crate::value::{Key, Value};

/// Calls a function that parses a URL, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    match (function, args) {
        ("isURL", [Value::String(text)]) => Some(Ok(Value::Bool(url_problem(text).is_none()))),
        ("url", [Value::String(text)]) => Some(match Url::parse(text) {
            Ok(url) => Ok(Value::Library(LibraryValue::Url(Arc::new(url)))),
            Err(problem) => Err(format!("URL parse error during conversion from string: {problem}")),
        }),
        _ => None,
    }
}

/// Calls a method of a URL.
pub fn call_method(url: &Url, function: &str) -> Option<Outcome> {
    Some(Ok(match function {
        "getScheme" => Value::String(url.scheme.clone()),
        "getHost" => Value::String(url.host.clone()),
        "getHostname" => Value::from(url.host_and_port().0),
        "getPort" => Value::from(url.host_and_port().1),
        "getEscapedPath" => Value::String(url.path.clone()),
        "getQuery" => {
            let list = |values: &Vec<Arc<str>>| Value::List(values.iter().cloned().map(Value::String).collect());
            let parameter = |(name, values): (&Arc<str>, &Vec<Arc<str>>)| (Key::String(name.clone()), list(values));
            Value::Map(Arc::new(url.query.iter().map(parameter).collect()))
        }
        _ => return None,
    }))
}
