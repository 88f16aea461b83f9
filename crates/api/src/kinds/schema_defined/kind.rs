//! The identifier of a schema-defined kind: a built-in kind that is described by a schema instead of a Rust type. The
//! identifier is an index, so it is cheap to copy and compare.

use std::fmt;

use squall_proto::schema::{KEPT, KEPT_COUNT, Kept, MESSAGES, Message};

/// A schema-defined kind, represented by its index in [`KEPT`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SchemaDefinedKind(usize);

impl SchemaDefinedKind {
    /// The number of schema-defined kinds.
    pub const COUNT: usize = KEPT_COUNT;

    /// Returns the kind at `index` in [`KEPT`]. The index must be less than [`Self::COUNT`].
    pub const fn at(index: usize) -> Self {
        Self(index)
    }

    /// Returns the kind whose objects have this message type, or the first kind if there is none.
    pub(super) fn of(message: &'static Message) -> Self {
        // Compare names instead of pointers, because each crate may have its own copy of a constant.
        Self(KEPT.iter().position(|description| MESSAGES[description.message].name == message.name).unwrap_or_default())
    }

    /// Returns the index of the kind in [`KEPT`].
    pub const fn index(self) -> usize {
        self.0
    }

    /// Returns the description of the kind.
    #[must_use]
    pub const fn description(self) -> &'static Kept {
        &KEPT[self.0]
    }

    /// Returns the name of the kind, such as `StatefulSet`.
    pub fn name(self) -> &'static str {
        self.description().kind
    }

    /// Returns the protobuf message type of the kind's objects.
    pub(super) fn message(self) -> &'static Message {
        &MESSAGES[self.description().message]
    }
}

impl fmt::Debug for SchemaDefinedKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
