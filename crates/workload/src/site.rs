//! The place of a value in an object.

use serde::{Deserialize, Serialize};
use squall_objects::ObjectId;

/// A field of an object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    pub object: ObjectId,
    /// The JSON pointer of the field.
    pub pointer: String,
}

impl Site {
    pub fn new(object: &ObjectId, pointer: impl Into<String>) -> Self {
        Self { object: object.clone(), pointer: pointer.into() }
    }

    pub fn join(&self, rest: &str) -> Self {
        Self::new(&self.object, format!("{}{rest}", self.pointer))
    }
}
