//! The parameters of a URL. Pure functions.

use axum::extract::Query as Pairs;
use http::Uri;
use squall_api::Error;

use crate::handlers::{ListQuery, WatchQuery};

/// The parameters of a URL, in order.
#[derive(Debug, Clone, Default)]
pub struct Query(Vec<(String, String)>);

impl Query {
    /// Parses the parameters of a URL.
    pub fn parse(uri: &Uri) -> Result<Self, Error> {
        let Pairs(pairs) = Pairs::try_from_uri(uri).map_err(|error| Error::bad_request(error.to_string()))?;
        Ok(Self(pairs))
    }

    /// Returns the value of a parameter; empty if it is missing.
    #[must_use]
    pub fn text(&self, name: &str) -> &str {
        self.0.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// Returns all values of a parameter.
    pub fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Whether a parameter is present and is neither "false" nor "0". As in Kubernetes, a parameter without a value
    /// counts as true.
    #[must_use]
    pub fn flag(&self, name: &str) -> bool {
        self.optional_flag(name).unwrap_or(false)
    }

    /// Like [`Self::flag`], but `None` if the parameter is missing.
    pub(super) fn optional_flag(&self, name: &str) -> Option<bool> {
        let (_, value) = self.0.iter().find(|(key, _)| key == name)?;
        Some(!matches!(value.to_ascii_lowercase().as_str(), "false" | "0"))
    }

    /// Parses a number, if the parameter is present.
    pub fn number(&self, name: &str) -> Result<Option<i64>, Error> {
        match self.text(name) {
            "" => Ok(None),
            text => text.parse().map(Some).map_err(|_| {
                Error::bad_request(format!("strconv.ParseInt: parsing {text:?}: invalid syntax (parameter {name})"))
            }),
        }
    }

    /// Returns the parameters of a list.
    pub fn list(&self) -> Result<ListQuery, Error> {
        Ok(ListQuery {
            labels: self.text("labelSelector").to_owned(),
            fields: self.text("fieldSelector").to_owned(),
            version: self.text("resourceVersion").to_owned(),
            matching: self.text("resourceVersionMatch").to_owned(),
            limit: self.number("limit")?.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(0),
            continue_token: self.text("continue").to_owned(),
            send_initial_events: self.optional_flag("sendInitialEvents"),
            // Kubernetes clients rely on getting 410 Expired for a compacted revision.
            allow_journal_history: false,
        })
    }

    /// Returns the parameters of a watch.
    pub fn watch(&self) -> Result<WatchQuery, Error> {
        Ok(WatchQuery {
            has_rare_bookmarks: false,
            list: self.list()?,
            bookmarks: self.flag("allowWatchBookmarks"),
            timeout_seconds: self
                .number("timeoutSeconds")?
                .and_then(|seconds| u64::try_from(seconds).ok())
                .unwrap_or(0),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(text: &str) -> Query {
        Query::parse(&format!("/x?{text}").parse().unwrap()).unwrap()
    }

    #[test]
    fn parameters_parse_as_in_kubernetes() {
        let query =
            query("labelSelector=a%3Db%2Cc&limit=5&watch&allowWatchBookmarks=true&pretty=0&sendInitialEvents=false");
        let list = query.list().unwrap();
        assert_eq!((list.labels.as_str(), list.limit, list.send_initial_events), ("a=b,c", 5, Some(false)));
        assert!(query.flag("watch") && !query.flag("pretty") && !query.flag("nosuch"));
    }

    #[test]
    fn invalid_parameters_are_rejected() {
        assert!(query("limit=many").list().is_err());
    }
}
