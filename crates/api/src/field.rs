//! The validation errors of an object, with Kubernetes' field paths and messages.

use std::fmt::{self, Display};
use std::ops::RangeInclusive;

use serde::Serialize;

use squall_proto::meta::v1::StatusCause;
use squall_proto::resource::Quantity;

use crate::names::Rule;
use crate::quantity::{self, Milli};

/// A field path, such as `spec.template.spec.containers[0].name`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Path(String);

impl Path {
    /// The path of a top-level field.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self(name.to_owned())
    }

    /// A field of the object at this path.
    #[must_use]
    pub fn child(&self, name: &str) -> Self {
        // Paths are also built for valid objects, so use concatenation, which is cheaper than `format!`.
        if self.0.is_empty() { Self::new(name) } else { Self([&self.0, ".", name].concat()) }
    }

    /// An element of the list at this path.
    #[must_use]
    pub fn index(&self, index: usize) -> Self {
        Self(format!("{}[{index}]", self.0))
    }

    /// A value of the map at this path.
    #[must_use]
    pub fn key(&self, key: &str) -> Self {
        Self(format!("{}[{key}]", self.0))
    }
}

impl Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_empty() { "<nil>" } else { &self.0 })
    }
}

/// The types of field errors, with Kubernetes' reasons and messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Problem {
    /// A value is missing.
    Required,
    /// A value is invalid.
    Invalid,
    /// A value is of the wrong type.
    TypeInvalid,
    /// A value is not among the supported values.
    NotSupported,
    /// The field may not be set here.
    Forbidden,
    /// A value occurs twice.
    Duplicate,
    /// A value is longer than allowed.
    TooLong,
    /// A list has more elements than allowed.
    TooMany,
    /// A referenced value does not exist.
    NotFound,
    /// The value cannot be checked.
    Internal,
}

impl Problem {
    const fn reason(self) -> &'static str {
        match self {
            Self::Required => "FieldValueRequired",
            Self::Invalid => "FieldValueInvalid",
            Self::TypeInvalid => "FieldValueTypeInvalid",
            Self::NotSupported => "FieldValueNotSupported",
            Self::Forbidden => "FieldValueForbidden",
            Self::Duplicate => "FieldValueDuplicate",
            Self::TooLong => "FieldValueTooLong",
            Self::TooMany => "FieldValueTooMany",
            Self::NotFound => "FieldValueNotFound",
            Self::Internal => "InternalError",
        }
    }

    const fn description(self) -> &'static str {
        match self {
            Self::Required => "Required value",
            Self::Invalid | Self::TypeInvalid => "Invalid value",
            Self::NotSupported => "Unsupported value",
            Self::Forbidden => "Forbidden",
            Self::Duplicate => "Duplicate value",
            Self::TooLong => "Too long",
            Self::TooMany => "Too many",
            Self::NotFound => "Not found",
            Self::Internal => "Internal error",
        }
    }
}

/// A validation error of one field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldError {
    path: Path,
    problem: Problem,
    message: String,
}

impl FieldError {
    /// Converts the error to a cause in a `Status`.
    #[must_use]
    pub fn cause(&self) -> StatusCause {
        StatusCause {
            reason: self.problem.reason().to_owned(),
            message: self.message.clone(),
            field: self.path.to_string(),
        }
    }
}

impl Display for FieldError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path, self.message)
    }
}

/// The maximum number of errors kept. Without a limit, an object with thousands of invalid labels would cause a
/// response larger than the object.
const MAX_ERRORS: usize = 256;

/// The validation errors of an object, in the order in which they were found.
#[derive(Debug, Default, Clone)]
pub struct Errors(Vec<FieldError>);

impl Errors {
    /// Whether there are no errors.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the errors, without duplicates.
    pub fn iter(&self) -> impl Iterator<Item = &FieldError> {
        self.0.iter()
    }

    /// Reports a missing value; `detail` may be empty.
    pub fn required(&mut self, path: &Path, detail: &str) {
        self.push(path, Problem::Required, None, detail);
    }

    /// Reports an invalid value.
    pub fn invalid(&mut self, path: &Path, value: &impl Serialize, detail: &str) {
        self.push(path, Problem::Invalid, self.format_value(value), detail);
    }

    /// Like [`Errors::invalid`], for a value that is already formatted.
    pub fn invalid_text(&mut self, path: &Path, value: String, detail: &str) {
        self.push(path, Problem::Invalid, Some(value), detail);
    }

    /// Reports a value of the wrong type.
    pub fn type_invalid(&mut self, path: &Path, value: &impl Serialize, detail: &str) {
        self.push(path, Problem::TypeInvalid, self.format_value(value), detail);
    }

    /// Reports a value that is not among the supported values.
    pub fn not_supported(&mut self, path: &Path, value: &impl Serialize, allowed: &[&str]) {
        self.not_supported_text(path, self.format_value(value).unwrap_or_default(), allowed);
    }

    /// Like [`Errors::not_supported`], for a value that is already formatted.
    pub fn not_supported_text(&mut self, path: &Path, value: String, allowed: &[&str]) {
        let quoted: Vec<String> = allowed.iter().map(|value| format!("{value:?}")).collect();
        self.push(path, Problem::NotSupported, Some(value), &format!("supported values: {}", quoted.join(", ")));
    }

    /// Reports `value` if it is not in `allowed`.
    pub fn one_of(&mut self, path: &Path, value: &str, allowed: &[&str]) {
        if !allowed.contains(&value) {
            self.not_supported(path, &value, allowed);
        }
    }

    /// Reports `value` if it is empty or not in `allowed`.
    pub fn required_one_of(&mut self, path: &Path, value: &str, allowed: &[&str]) {
        if value.is_empty() {
            self.required(path, "");
        } else {
            self.one_of(path, value, allowed);
        }
    }

    /// Reports each way in which `name` violates `rule`.
    pub fn named(&mut self, path: &Path, name: &str, rule: Rule) {
        for problem in rule(name) {
            self.invalid(path, &name, &problem);
        }
    }

    /// Reports a reference to something that does not exist.
    pub fn not_found(&mut self, path: &Path, value: &str) {
        self.not_found_because(path, value, "");
    }

    /// Like [`Errors::not_found`], with a reason.
    pub fn not_found_because(&mut self, path: &Path, value: &str, detail: &str) {
        self.push(path, Problem::NotFound, Some(json(&value)), detail);
    }

    /// Reports a list that is longer than allowed.
    pub fn too_many(&mut self, path: &Path, count: usize, max: usize) {
        let items = if max == 1 { "item" } else { "items" };
        let detail = format!("must have at most {max} {items}");
        self.push(path, Problem::TooMany, Some(count.to_string()), &detail);
    }

    /// Reports a number outside a range.
    pub fn in_range(&mut self, path: &Path, value: i64, range: RangeInclusive<i64>) {
        if !range.contains(&value) {
            let detail = format!("must be between {} and {}, inclusive", range.start(), range.end());
            self.invalid(path, &value, &detail);
        }
    }

    /// Reports a number that is not greater than zero.
    pub fn positive(&mut self, path: &Path, value: i64) {
        if value <= 0 {
            self.invalid(path, &value, "must be greater than zero");
        }
    }

    /// Reports a quantity that is malformed or negative.
    pub fn quantity(&mut self, path: &Path, amount: &Quantity) {
        match quantity::parse(amount) {
            None => self.invalid(path, &amount.string, quantity::SYNTAX),
            Some(Milli(..0)) => self.invalid(path, &amount.string, "must be greater than or equal to 0"),
            Some(_) => {}
        }
    }

    /// Appends the errors of `other`.
    pub fn append(&mut self, other: Self) {
        for error in other.0 {
            self.push_unique(error);
        }
    }

    /// Removes the errors that `known` also has. A full list is left as it is, because it may hide further errors.
    pub(crate) fn remove_known(&mut self, known: &Self) {
        if !self.is_full() {
            self.0.retain(|error| !known.0.contains(error));
        }
    }

    /// Reports a value that differs from its old value.
    pub(crate) fn immutable<T: Serialize + PartialEq>(&mut self, path: &Path, new: &T, old: &T) {
        if new != old {
            self.invalid(path, new, "field is immutable");
        }
    }

    /// Reports a length that exceeds `max` bytes.
    pub(crate) fn max_bytes(&mut self, path: &Path, length: usize, max: usize) {
        if length > max {
            self.too_long(path, &format!("may not be more than {max} bytes"));
        }
    }

    /// Reports an invalid list or object without including its value.
    pub fn invalid_whole(&mut self, path: &Path, detail: &str) {
        self.push(path, Problem::Invalid, None, detail);
    }

    /// Reports a duplicate list or object without including its value.
    pub fn duplicate_whole(&mut self, path: &Path) {
        self.push(path, Problem::Duplicate, None, "");
    }

    /// Reports a field that cannot be checked.
    pub fn internal(&mut self, path: &Path, detail: &str) {
        self.push(path, Problem::Internal, None, detail);
    }

    /// Returns whether any error is severe enough that the CEL validation rules of a custom resource should be skipped
    /// (Kubernetes: `hasBlockingErr`).
    #[must_use]
    pub fn are_blocking(&self) -> bool {
        self.0.iter().any(|error| {
            matches!(
                error.problem,
                Problem::NotSupported | Problem::Required | Problem::TooLong | Problem::TooMany | Problem::TypeInvalid
            )
        })
    }

    /// Reports a field that may not be set here.
    pub fn forbidden(&mut self, path: &Path, detail: &str) {
        self.push(path, Problem::Forbidden, None, detail);
    }

    /// Reports a value that occurs twice.
    pub fn duplicate(&mut self, path: &Path, value: &impl Serialize) {
        self.push(path, Problem::Duplicate, self.format_value(value), "");
    }

    /// Like [`Errors::duplicate`], for a value that is already formatted.
    pub fn duplicate_text(&mut self, path: &Path, value: String) {
        self.push(path, Problem::Duplicate, Some(value), "");
    }

    /// Like [`Errors::duplicate`], with a reason.
    pub fn duplicate_because(&mut self, path: &Path, value: &impl Serialize, detail: &str) {
        self.push(path, Problem::Duplicate, self.format_value(value), detail);
    }

    /// Reports a value that is longer than allowed.
    pub fn too_long(&mut self, path: &Path, detail: &str) {
        self.push(path, Problem::TooLong, None, detail);
    }

    /// Reports a negative number.
    pub fn non_negative(&mut self, path: &Path, value: i64) {
        if value < 0 {
            self.invalid(path, &value, "must be greater than or equal to 0");
        }
    }

    /// Formats a value for an error, unless the error list is full. Formatting many large values is expensive.
    fn format_value(&self, value: &impl Serialize) -> Option<String> {
        (!self.is_full()).then(|| json(value))
    }

    fn is_full(&self) -> bool {
        self.0.len() >= MAX_ERRORS
    }

    fn push(&mut self, path: &Path, problem: Problem, value: Option<String>, detail: &str) {
        if self.is_full() {
            return;
        }
        let mut message = problem.description().to_owned();
        for part in value.as_deref().into_iter().chain((!detail.is_empty()).then_some(detail)) {
            message.push_str(": ");
            message.push_str(part);
        }
        self.push_unique(FieldError { path: path.clone(), problem, message });
    }

    fn push_unique(&mut self, error: FieldError) {
        if !self.is_full() && !self.0.contains(&error) {
            self.0.push(error);
        }
    }
}

/// Formats a value as compact JSON, so strings are quoted.
fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap_or_else(|error| format!("<{error}>"))
}
