//! Removes quoted input from the error messages of Helm, kustomize and the YAML parser, and credentials from URLs.

use std::sync::LazyLock;

use regex::{Captures, Regex};

/// The start of a URL that Squall may download, its user and password, its path, and its query.
#[expect(clippy::expect_used, reason = "the tests use the pattern")]
static URL: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"(\b(?:git|https?|oci)://)([^/\s"']*@)?([^?\s"']*)(\?[^\s"')]*)?"#).expect("the pattern is valid")
});
/// The parameters of a URL that kustomize interprets.
const PUBLIC_PARAMETERS: [&str; 4] = ["ref", "submodules", "timeout", "version"];

/// What is printed in place of a value.
pub const REDACTED: &str = "***";
/// The delimiters around each quotation of the input in an error message. An empty closing delimiter means that the
/// quotation runs to the end of the message.
const QUOTATIONS: [[&str; 2]; 8] = [
    ["literal sources [", ", expected key=value"],
    ["]: line [", ""],
    ["with config: `", "`: "],
    ["from [patch: \"", "\"]"],
    ["--set data: key \"", "\" has no value"],
    ["unknown anchor '", "' referenced"],
    ["cannot decode ", " as a !!"],
    ["invalid map key: ", ""],
];

/// Masks the user, the password and the parameters of each URL in a text. Any of them may be a token.
#[must_use]
pub fn without_url_credentials(text: &str) -> String {
    let mask_parameter = |parameter: &str| match parameter.split_once('=') {
        Some((name, _)) if !PUBLIC_PARAMETERS.contains(&name.trim_start_matches('?')) => format!("{name}={REDACTED}"),
        Some(_) | None => parameter.to_owned(),
    };
    let mask = |url: &Captures<'_>| {
        let user = url.get(2).map(|_| format!("{REDACTED}@")).unwrap_or_default();
        let query = Vec::from_iter(url.get(4).into_iter().flat_map(|it| it.as_str().split('&')).map(mask_parameter));
        format!("{}{user}{}{}", &url[1], &url[3], query.join("&"))
    };
    URL.replace_all(text, mask).into_owned()
}

/// Removes the quoted input from an error message. The input could not be parsed, so there is no way to tell whether
/// the quotation contains a password.
pub fn without_quoted_input(message: &str) -> String {
    QUOTATIONS.iter().fold(without_url_credentials(message), |message, [opening, closing]| {
        let Some((before, rest)) = message.split_once(opening) else { return message };
        let Some((_, after)) = rest.rsplit_once(closing) else { return message };
        format!("{before}{opening}{REDACTED}{closing}{after}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_lose_only_the_input_that_they_quote() {
        for template in [
            "loading KV pairs: literal sources [{}, expected key=value",
            "loading KV pairs: env source files: [.env]: line [{}",
            "PatchTransformer with config: `{}`: unable to parse SM or JSON patch from [patch: \"{}\"]",
            "failed parsing --set data: key \"{}\" has no value",
            "yaml: unknown anchor '{}' referenced in File: a.yaml",
            "yaml: cannot decode {} as a !!int",
            "yaml: invalid map key: {}",
            "cannot decode the response",
        ] {
            let redacted = template.replace("{}", REDACTED);
            assert_eq!(without_quoted_input(&template.replace("{}", "a=hunter2\n]: ' \"b")), redacted);
            assert_eq!(without_quoted_input(&redacted), redacted);
        }
    }
}
