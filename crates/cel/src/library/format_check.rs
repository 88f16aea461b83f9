//! Checks a literal format string against the types of its arguments at compile time.

use crate::error::Problem;
use crate::library::format::expand;
use crate::library::format_clause::{Clause, type_mismatch};
use crate::typed::{Checked, Typed};
use crate::types::Type;

/// A format error, with the position of the offending argument if there is one.
struct FormatError {
    at: Option<usize>,
    message: String,
}

impl From<String> for FormatError {
    fn from(message: String) -> Self {
        Self { at: None, message }
    }
}

/// Returns the problem with the `format` call at offset `at`, if there is one.
pub fn problem(at: usize, format: &str, args: &[(Checked, bool)]) -> Option<Problem> {
    let check = |clause: Clause, index: usize| match args.get(index).and_then(|(arg, _)| find_mismatch(clause, arg)) {
        Some(arg) => {
            let message = format!("error during formatting: {}", type_mismatch(clause, runtime_name(&arg.kind)));
            Err(FormatError { at: Some(arg.at), message })
        }
        None => Ok(String::new()),
    };
    match expand(format, args.len(), check) {
        Err(error) => Some(Problem::new(error.at.unwrap_or(at), error.message)),
        Ok((_, used)) if used < args.len() => {
            let counts = format!("expected {used}, got {}", args.len());
            Some(Problem::new(at, format!("too many arguments supplied to string.format ({counts})")))
        }
        Ok(_) => None,
    }
}

/// Returns the argument, or the nested element, that the clause does not accept.
fn find_mismatch(clause: Clause, arg: &Checked) -> Option<&Checked> {
    if !accepts(clause, &arg.kind) {
        return Some(arg);
    }
    match &arg.node {
        _ if clause != Clause::Any => None,
        Typed::List(items) => items.iter().find_map(|(item, _)| find_mismatch(clause, item)),
        Typed::Map(entries) => {
            entries.iter().flat_map(|(key, value, _)| [key, value]).find_map(|part| find_mismatch(clause, part))
        }
        _ => None,
    }
}

fn accepts(clause: Clause, kind: &Type) -> bool {
    match kind {
        Type::Dyn | Type::Variable(_) | Type::Error => true,
        Type::Object(_) | Type::Library(_) | Type::Optional(_) => false,
        Type::Int | Type::Uint => !matches!(clause, Clause::Fixed(_) | Clause::Scientific(_)),
        // Some strings, such as `NaN`, are accepted as numbers.
        Type::String => !matches!(clause, Clause::Decimal | Clause::Binary | Clause::Octal),
        Type::Double => matches!(clause, Clause::Any | Clause::Fixed(_) | Clause::Scientific(_)),
        Type::Bool => matches!(clause, Clause::Any | Clause::Binary),
        Type::Bytes => matches!(clause, Clause::Any | Clause::Hexadecimal | Clause::UpperHexadecimal),
        Type::Null | Type::Duration | Type::Timestamp | Type::Metatype | Type::List(_) | Type::Map(..) => {
            clause == Clause::Any
        }
    }
}

/// Returns the name of a type as CEL's `type` function reports it.
fn runtime_name(kind: &Type) -> &'static str {
    match kind {
        Type::Null => "null_type",
        Type::Bool => "bool",
        Type::Int => "int",
        Type::Uint => "uint",
        Type::Double => "double",
        Type::String => "string",
        Type::Bytes => "bytes",
        Type::Duration => "google.protobuf.Duration",
        Type::Timestamp => "google.protobuf.Timestamp",
        Type::Metatype => "type",
        Type::Library(name) => name,
        Type::List(_) => "list",
        Type::Map(..) => "map",
        Type::Optional(_) => "optional_type",
        Type::Object(_) => "object",
        Type::Dyn | Type::Variable(_) | Type::Error => "dyn",
    }
}
