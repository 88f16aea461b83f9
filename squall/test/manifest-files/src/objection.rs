//! What only the files and the settings of a deploy tool show, and the rendered objects do not.

use crate::document::Document;
use crate::location::{Location, Skipped};

/// A reason to believe that a deploy will not do what the files say.
///
/// Squall does not see every setting of the user's tools. An objection that also applies to the old version is therefore
/// dropped, because that version is deployed. Without an old version, an objection is only advice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Objection {
    /// What happens.
    pub kind: ObjectionKind,
    /// The kind and the name of the object; empty if the objection concerns a whole target.
    pub object: String,
    /// Where the cause is.
    pub location: Location,
    /// What is wrong. The first line identifies the objection in both versions, and further lines are details.
    pub message: String,
    /// Whether the objection is an error, as opposed to advice.
    pub is_error: bool,
}

/// The kinds of [`Objection`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObjectionKind {
    /// The deploy tool, an operator or the cluster reports a failure.
    Refused,
    /// A part of the files silently has no effect.
    NotDeployed,
}

/// A part of a target that cannot be rendered, such as a remote base that is not in the cache.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownPart {
    /// How the part is reported.
    pub skipped: Skipped,
    /// Everything that the part is rendered from. If this differs between two versions, the change is not fully tested.
    pub inputs: String,
    /// The kind of its objects, if that is known.
    pub kind: Option<String>,
}

impl Objection {
    /// Returns an error at a place in a file.
    #[must_use]
    pub const fn at(kind: ObjectionKind, location: Location, message: String) -> Self {
        Self { kind, object: String::new(), location, message, is_error: true }
    }

    /// Returns an error about a field of an object.
    #[must_use]
    pub fn to(kind: ObjectionKind, document: &Document, pointer: &str, message: String) -> Self {
        Self { object: document.title(), ..Self::at(kind, document.location(pointer), message) }
    }

    /// Lowers the objection to advice.
    #[must_use]
    pub fn into_advice(self) -> Self {
        Self { is_error: false, ..self }
    }

    /// Returns what identifies the objection in both versions.
    #[must_use]
    pub fn identity(&self) -> String {
        format!("{}: {}", self.object, self.message.lines().next().unwrap_or_default())
    }
}
