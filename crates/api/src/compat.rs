//! Deprecated names of public items, which keep programs for earlier releases compiling.
//!
//! Each submodule holds the old names of the public module with the same name, which re-exports them.

use std::sync::Arc;

use serde_json::Value;

use crate::core::v1::Pod;
use crate::field::Errors;
use crate::kinds::Version;
use crate::manifest::SyntaxError;
use crate::metav1::v1::{ObjectMeta, OwnerReference};
use crate::{Error, Kind};

pub mod decode {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `DecodeError`")]
    pub use crate::decode::DecodeError as Refusal;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ExpectedKind`")]
    pub type Expected<'a> = crate::decode::ExpectedKind<'a>;
}

pub mod disruption {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ExpectedScale`")]
    pub type Wanted = crate::disruption::ExpectedScale;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `expected_scale`")]
    pub fn wanted<'a>(
        pods: impl Iterator<Item = &'a Pod>,
        find: impl FnMut(&str, &OwnerReference) -> Result<Option<crate::disruption::Scale>, String>,
    ) -> Result<crate::disruption::ExpectedScale, String> {
        crate::disruption::expected_scale(pods, find)
    }
}

pub mod root {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `event_record`")]
    pub mod happening {
        pub use crate::event_record::*;
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `location`")]
    pub mod place {
        pub use crate::location::*;
    }
}

pub mod event_record {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `EventRecord`")]
    pub type Happening = crate::event_record::EventRecord;
}

pub mod kinds {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `SchemaDefinedKind`")]
    pub use crate::kinds::SchemaDefinedKind as KeptKind;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `SchemaDefinedObject`")]
    pub type KeptObject = crate::kinds::SchemaDefinedObject;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `Subresource`")]
    pub type Part = crate::kinds::Subresource;
}

pub mod manifest {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `located_documents`")]
    pub fn placed(text: &str) -> Result<Vec<(Value, crate::location::SourceLocation)>, String> {
        crate::manifest::located_documents(text)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `located_documents_lenient`")]
    pub fn placed_leniently(text: &str) -> (Vec<(Value, crate::location::SourceLocation)>, Vec<SyntaxError>) {
        crate::manifest::located_documents_lenient(text)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `ParseError`")]
    pub type Mistake = crate::manifest::ParseError;
}

pub mod meta {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `uid_mismatch`")]
    pub fn other_uid(kind: Kind, of: &ObjectMeta, requested: &str, stored: &str) -> Error {
        crate::meta::uid_mismatch(kind, of, requested, stored)
    }
}

pub mod location {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `SourceLocation`")]
    pub type Place = crate::location::SourceLocation;
}

pub mod policy_expressions {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `ResultType`")]
    pub use crate::policy_expressions::ResultType as Wanted;
}

impl Error {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `no_such_subresource`")]
    pub fn no_such_part(kind: Kind, name: &str, part: &str) -> Self {
        Self::no_such_subresource(kind, name, part)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `eviction_rejected`")]
    pub fn disruption_refused(cause: String) -> Self {
        Self::eviction_rejected(cause)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `access_denied`")]
    pub fn refused(group: &str, resource: &str, name: &str, detail: &str) -> Self {
        Self::access_denied(group, resource, name, detail)
    }
}

impl crate::kinds::CustomObject {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `attach_version`")]
    pub fn follow(&mut self, version: &Arc<Version>) {
        self.attach_version(version);
    }
}

impl Version {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `subresources`")]
    pub fn parts(&self) -> Vec<crate::kinds::Subresource> {
        self.subresources()
    }
}

impl crate::kinds::SchemaDefinedKind {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `index`")]
    pub const fn place(self) -> usize {
        self.index()
    }
}

impl Kind {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `from_user_name`")]
    pub fn of_word(word: &str) -> Option<Self> {
        Self::from_user_name(word)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `has_subresource`")]
    pub fn has_part(self, name: &'static str) -> bool {
        self.has_subresource(name)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `subresources`")]
    pub fn parts(self) -> Vec<crate::kinds::Subresource> {
        self.subresources()
    }
}

impl crate::kinds::Object {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `attach_version_on_read`")]
    pub fn read_by(&mut self, version: Option<&Arc<Version>>) -> Result<(), String> {
        self.attach_version_on_read(version)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `attach_version`")]
    pub fn follow(&mut self, version: Option<&Arc<Version>>) {
        self.attach_version(version);
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `validate_subresource_update`")]
    pub fn validate_part(&self, old: &Self, errors: &mut Errors) {
        self.validate_subresource_update(old, errors);
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `convert_to`")]
    pub fn shown_as(self, kind: Kind) -> Result<Self, Error> {
        self.convert_to(kind)
    }
}

impl crate::labels::Selector {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `indexable_requirements`")]
    pub fn sought(&self) -> impl Iterator<Item = (&str, &[String])> {
        self.indexable_requirements()
    }
}

impl crate::warnings::Warnings {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `push`")]
    pub fn say(&mut self, text: String) {
        self.push(text);
    }
}
