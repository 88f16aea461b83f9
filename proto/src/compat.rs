//! Deprecated names of public items, which keep programs for earlier releases compiling.
//!
//! Each submodule holds the old names of the public module with the same name, which re-exports them.

use crate::json::Fields;
use crate::schema::Message;

pub mod json {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `normalize`")]
    pub fn tidy(fields: &mut Fields, message: &'static Message) -> Result<(), String> {
        crate::json::normalize(fields, message)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `JsonView`")]
    pub type Shown<'a> = crate::json::JsonView<'a>;
}
