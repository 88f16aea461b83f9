//! Sends warnings to the client as `Warning` headers.

use axum::response::Response;
use http::HeaderValue;
use http::header::WARNING;

/// The maximum total length of all warnings, in characters. If the warnings exceed it, each one is truncated to
/// [`MAX_WARNING_CHARS`]. Kubernetes has the same two limits.
const MAX_TOTAL_WARNING_CHARS: usize = 4_096;
const MAX_WARNING_CHARS: usize = 256;

/// Returns the warnings that fit in the response headers, truncated if necessary.
fn truncate_warnings(warnings: &[String]) -> Vec<String> {
    let total: usize = warnings.iter().map(|warning| warning.chars().count()).sum();
    if total <= MAX_TOTAL_WARNING_CHARS {
        return warnings.to_vec();
    }
    let mut remaining = MAX_TOTAL_WARNING_CHARS;
    let shortened = warnings.iter().map(|warning| warning.chars().take(MAX_WARNING_CHARS).collect::<String>());
    let fits = |warning: &String| {
        let length = warning.chars().count();
        let fits = length <= remaining;
        remaining = remaining.saturating_sub(length);
        fits
    };
    shortened.take_while(fits).collect()
}

/// Adds warnings as `Warning` headers, as Kubernetes does.
pub(super) fn add_warnings(response: &mut Response, warnings: &[String]) {
    for warning in truncate_warnings(warnings) {
        let escaped = warning.replace('\\', "\\\\").replace('"', "\\\"");
        if let Ok(value) = HeaderValue::from_str(&format!("299 - \"{escaped}\"")) {
            response.headers_mut().append(WARNING, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_truncated_to_header_limit() {
        let few = ["unknown field \"a\"".to_owned(), "x".repeat(4_000)];
        assert_eq!(truncate_warnings(&few), few);
        let many: Vec<String> = (0..10_000).map(|number| format!("unknown field \"é{number}\"")).collect();
        let truncated = truncate_warnings(&many);
        assert!(
            truncated.len() > 100 && truncated.iter().map(|warning| warning.chars().count()).sum::<usize>() <= 4_096
        );
        let long = vec!["é".repeat(5_000)];
        assert_eq!(truncate_warnings(&long)[0].chars().count(), 256);
    }
}
