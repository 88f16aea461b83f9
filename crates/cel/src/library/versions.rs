//! The `semver` functions.

use std::sync::Arc;

use crate::library::{Outcome, comparison_result};
use crate::library_types::{LibraryValue, Version};
use crate::value::Value;

/// Calls a function that parses a semantic version, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let version = match args {
        _ if !matches!(function, "semver" | "isSemver") => return None,
        [Value::String(text)] | [Value::String(text), Value::Bool(false)] => Version::parse(text),
        [Value::String(text), Value::Bool(true)] => Version::parse_lenient(text),
        _ => return None,
    };
    Some(match function {
        "semver" => version.map(|version| Value::Library(LibraryValue::Semver(Arc::new(version)))),
        _ => Ok(Value::Bool(version.is_ok())),
    })
}

/// Calls a method of a version.
pub fn call_method(version: &Version, function: &str, args: &[Value]) -> Option<Outcome> {
    let [major, minor, patch] = version.numbers;
    // Use a wrapping cast, as Go does.
    let number = |number: u64| Some(Ok(Value::Int(number.cast_signed())));
    match (function, args) {
        ("major", []) => number(major),
        ("minor", []) => number(minor),
        ("patch", []) => number(patch),
        (_, [Value::Library(LibraryValue::Semver(other))]) => comparison_result(function, version.cmp(other)),
        _ => None,
    }
}
