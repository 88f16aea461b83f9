//! Why a download failed, and whether another attempt may succeed.

use std::sync::LazyLock;
use std::time::Duration;

use regex::Regex;
use serde::{Deserialize, Serialize};

use super::cache;
use crate::quoted_input::without_url_credentials;

/// How Helm and git report a timeout, a broken connection, or the status 408, 429 or 5xx.
#[expect(clippy::expect_used, reason = "the tests use the pattern")]
static TEMPORARY: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r"(: |status code |HTTP )(408|429|5\d\d)([ :]|$)|timed out|[tT]imeout|deadline exceeded|reset by peer|EOF",
    )
    .expect("the pattern is valid")
});

/// A failed download. A fetch keeps it in the cache, so that the offline test can say why the item is missing.
#[derive(Debug, Serialize, Deserialize)]
pub struct Failure {
    pub reason: String,
    pub is_temporary: bool,
}

impl Failure {
    /// Classifies the error of a tool that downloads.
    pub fn of(error: &anyhow::Error) -> Self {
        let failure = Self::lasting(error);
        Self { is_temporary: TEMPORARY.is_match(&failure.reason), ..failure }
    }

    pub fn lasting(error: &anyhow::Error) -> Self {
        Self { reason: without_url_credentials(&format!("{error:#}")), is_temporary: false }
    }

    /// Returns how the last fetch of an item failed.
    pub fn recorded(key: &str) -> Option<Self> {
        serde_json::from_slice(&cache::read(&record_key(key), None, Duration::MAX)?).ok()
    }

    pub fn record(&self, key: &str) -> anyhow::Result<()> {
        cache::store(&record_key(key), &serde_json::to_vec(self)?)
    }
}

fn record_key(key: &str) -> String {
    format!("failure of {key}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_failures_of_the_moment_are_temporary() {
        for (message, is_temporary) in [
            ("failed to fetch http://a/index.yaml : 503 Service Unavailable", true),
            ("failed to fetch http://a/index.yaml : 429 Too Many Requests", true),
            ("unable to access 'http://a/b/': The requested URL returned error: 502", true),
            ("the download timed out", true),
            ("failed to fetch http://a:503/index.yaml : 401 Unauthorized", false),
            ("chart \"web\" version \"1.503.0\" not found in http://a repository", false),
        ] {
            assert_eq!(Failure::of(&anyhow::Error::msg(message)).is_temporary, is_temporary, "{message}");
        }
    }
}
