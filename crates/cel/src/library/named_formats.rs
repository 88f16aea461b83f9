//! Kubernetes' named string formats, as in `format.dns1123Label().validate('a-b')`.

use std::sync::Arc;

use crate::library::Outcome;
use crate::library_types::{LibraryValue, NamedFormat};
use crate::value::Value;

/// Calls a function that looks up a format by name, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let value = |format| Value::Library(LibraryValue::Format(format));
    match (function, args) {
        ("format.named", [Value::String(name)]) => {
            Some(Ok(Value::Optional(NamedFormat::named(name).map(|format| Arc::new(value(format))))))
        }
        (_, []) => NamedFormat::named(function.strip_prefix("format.")?).map(|format| Ok(value(format))),
        _ => None,
    }
}

/// Calls a method of a format. `validate` returns the validation errors, or an empty optional if the string is valid.
pub fn call_method(format: NamedFormat, function: &str, args: &[Value]) -> Option<Outcome> {
    let ("validate", [Value::String(text)]) = (function, args) else { return None };
    let problems = format.problems(text);
    let list = || Arc::new(Value::List(problems.iter().map(|problem| Value::from(problem.as_str())).collect()));
    Some(Ok(Value::Optional((!problems.is_empty()).then(list))))
}

#[cfg(test)]
mod tests {
    use crate::library::named_formats::*;

    #[test]
    fn format_is_found_by_name() {
        let named = |name: &str| call("format.named", &[Value::from(name)]).unwrap().unwrap();
        assert_eq!(named("nothing"), Value::Optional(None));
        let format = call("format.uri", &[]).unwrap().unwrap();
        assert_eq!(named("uri"), Value::Optional(Some(Arc::new(format.clone()))));
        let Value::Library(LibraryValue::Format(format)) = format else { panic!("{format:?}") };
        let problems = call_method(format, "validate", &[Value::from("x")]).unwrap().unwrap();
        let problem = Value::from("parse \"x\": invalid URI for request");
        assert_eq!(problems, Value::Optional(Some(Arc::new(Value::List([problem].into())))));
        assert_eq!(call_method(format, "validate", &[Value::from("/x")]), Some(Ok(Value::Optional(None))));
    }
}
