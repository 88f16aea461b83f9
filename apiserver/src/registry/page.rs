//! List pagination. A continue token is an opaque encoding of a revision and a key.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::{Deserialize, Serialize};
use squall_api::Error;

use crate::store::Revision;

const VERSION: &str = "meta.k8s.io/v1";

/// The start of the next page.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Continuation {
    v: String,
    /// The revision of the list. 0 means the most recent revision at the time when the page is requested.
    rv: Revision,
    /// First remaining key, without the prefix of its collection.
    start: String,
    /// The number of remaining objects. The token carries this number, because recounting for each page would take
    /// quadratic time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(rename = "left")]
    remaining: Option<usize>,
}

impl Continuation {
    /// Creates a continuation after `key`, in a list at `revision`.
    #[must_use]
    pub fn after(key: &str, revision: Revision) -> Self {
        // The smallest key that is greater than `key`.
        Self { v: VERSION.to_owned(), rv: revision, start: format!("{key}\0"), remaining: None }
    }

    /// Sets the number of remaining objects.
    #[must_use]
    pub fn with_remaining(self, remaining: Option<usize>) -> Self {
        Self { remaining, ..self }
    }

    /// Returns the number of remaining objects, if they have been counted.
    #[must_use]
    pub fn remaining(&self) -> Option<usize> {
        self.remaining
    }

    /// Returns a continuation at the same key, in the most recent state instead of the original revision.
    #[must_use]
    pub fn inconsistent(&self) -> Self {
        Self { rv: 0, remaining: None, ..self.clone() }
    }

    /// Returns the revision; `None` for the most recent one.
    #[must_use]
    pub fn revision(&self) -> Option<Revision> {
        (self.rv != 0).then_some(self.rv)
    }

    /// Returns the first remaining key, without the prefix of its collection.
    #[must_use]
    pub fn start(&self) -> &str {
        &self.start
    }

    /// Encodes the continuation as a token.
    #[must_use]
    pub fn token(&self) -> String {
        URL_SAFE_NO_PAD.encode(serde_json::to_vec(self).unwrap_or_default())
    }

    /// Parses a token issued by any member of the cluster.
    pub fn parse(token: &str) -> Result<Self, Error> {
        let invalid = |problem: &str| Error::bad_request(format!("continue key is not valid: {problem}"));
        let bytes = URL_SAFE_NO_PAD.decode(token).map_err(|error| invalid(&error.to_string()))?;
        let parsed: Self = serde_json::from_slice(&bytes).map_err(|error| invalid(&error.to_string()))?;
        match parsed.v.as_str() {
            VERSION => Ok(parsed),
            other => Err(invalid(&format!("server does not recognize this encoded version {other:?}"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn continue_token_round_trips_and_rejects_garbage() {
        let page = Continuation::after("default/kubia", 42);
        let parsed = Continuation::parse(&page.token()).unwrap();
        assert_eq!((parsed.revision(), parsed.start()), (Some(42), "default/kubia\0"));
        assert_eq!(Continuation::parse(&parsed.inconsistent().token()).unwrap().revision(), None);
        for bad in ["", "x", "e30", "eyJ2IjoieCIsInJ2IjoxLCJzdGFydCI6IiJ9"] {
            assert!(Continuation::parse(bad).is_err(), "{bad}");
        }
    }
}
