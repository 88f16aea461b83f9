//! A difference between a run and the baseline runs, and its description.

use std::fmt::{self, Display};

use squall_lab::objects::fields::{OPAQUE, Path, dotted};

/// The maximum number of characters of a value in a message.
const MAX_VALUE_CHARS: usize = 80;

/// A difference between a run and the baseline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    /// The normalized name of the objects, such as `Pod default/web-*`.
    pub object_name: String,
    pub(super) mismatch: Mismatch,
}

/// What differs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mismatch {
    /// The number of objects differs.
    Count { actual: usize, expected: usize },
    /// A field differs. Each side has the sorted values of the objects that have the field.
    Values { path: Path, actual: Vec<String>, expected: Vec<String> },
}

impl Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { object_name, mismatch } = self;
        match mismatch {
            Mismatch::Count { actual: 0, expected: 1 } => write!(f, "{object_name} is missing"),
            Mismatch::Count { actual: 1, expected: 0 } => {
                write!(f, "{object_name} exists, but not in the runs without faults")
            }
            Mismatch::Count { actual, expected } => write!(f, "found {actual} of {object_name}, expected {expected}"),
            Mismatch::Values { path, actual, expected }
                if object_name.starts_with("Secret ") && !actual.is_empty() && !expected.is_empty() =>
            {
                write!(f, "{object_name}: {} has another value than in the runs without faults", dotted(path))
            }
            Mismatch::Values { path, actual, expected } => {
                let [actual, expected] = [actual, expected].map(|values| match values.is_empty() {
                    true => "unset".to_owned(),
                    false if object_name.starts_with("Secret ") => "set".to_owned(),
                    false => values.join(", ").replace(OPAQUE, "set").replace(char::is_control, " "),
                });
                let path = dotted(path);
                write!(f, "{object_name}: {path} is {actual:.MAX_VALUE_CHARS$}, expected {expected:.MAX_VALUE_CHARS$}")
            }
        }
    }
}
