//! Masks what looks like a credential, and recognizes the names of credentials.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use crate::text::printable;

/// The text that replaces a credential.
pub const MASK: &str = "***";
const SECRET_NAME: &str = "(?:pass(?:word|wd|phrase)?|pwd|secret|token|credentials?|signature|sig|cookie|\
                           (?:api|access|account|private|secret|license|signing|encryption|master)[_.-]?key(?:_base)?)";
/// Matches the names, in snake case, that only describe a credential (`token_url`) or resemble one (`fastcgi_pass`).
const PUBLIC_NAME: &str = "(?:(?:^|_)(?:by|com)|(?:cgi|wsgi|grpc)_)pass$|(?:^|_)secret_(?:key_)?ref_|\
                           _(?:file|path|dir|name|ref|ur[il]|endpoint|host|port|domain|header|type|mode|enabled|ttl)$";
const VALUE: &str = r#"(?<value>\\?"(?:[^"\\]|\\.)*"?|'[^']*'?|[^ ]+)"#;

/// In each pattern, the group `value` is the credential.
static CREDENTIALS: LazyLock<Vec<Regex>> = LazyLock::new(|| {
    let patterns = [
        "://[^ :/@]*:(?<value>[^ ]+)@".to_owned(),
        "://(?<value>[^ :/@]{20,})@".to_owned(),
        r":(?<value>[^ ]+)@(?:tcp|unix)\(".to_owned(),
        r#"(?i)(?:authorization["':= \[]+(?:basic|bearer|token)|bearer) (?<value>[a-z0-9._~+/=-]{8,})"#.to_owned(),
        format!(r#"(?i)(?<name>{SECRET_NAME})\\?["']? ?(?<separator>=>? ?|: *){VALUE}"#),
        format!("(?<setting>(?i:{SECRET_NAME})_[A-Za-z0-9_]+)={VALUE}"),
        format!("(?i)(?:--[a-z-]*{SECRET_NAME}|identified by|with password|password is) {VALUE}"),
        "(?<value>(?:eyJ|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|sk_live_|AKIA|AIza)[A-Za-z0-9._-]{16,})".to_owned(),
        "PRIVATE KEY-----(?<value>.+)".to_owned(),
        "^(?<value>[A-Za-z0-9+/]{40,}=*|[A-Za-z0-9+/]{2,}=+)$".to_owned(),
    ];
    patterns.iter().filter_map(|pattern| Regex::new(pattern).ok()).collect()
});

/// Returns printable text in which credentials are masked.
pub fn masked(text: &str) -> String {
    mask_credentials(&printable(text))
}

/// Returns whether a setting, such as `DB_PASSWORD_PROD` or `auth.apiKey`, is named like a credential.
#[must_use]
pub fn is_credential_name(name: &str) -> bool {
    static PATTERNS: LazyLock<[Option<Regex>; 2]> = LazyLock::new(|| {
        // An ambiguous word, such as `cookie`, counts only at the end.
        let anywhere = "passw|(?:_pass|passphrase|pwd|secret|token|credentials?|(?:api|access|private)_?key)_";
        [Regex::new(&format!("{SECRET_NAME}[_0-9]*$|{anywhere}")).ok(), Regex::new(PUBLIC_NAME).ok()]
    });
    let mut words = String::new();
    for letter in name.chars() {
        words.extend((letter.is_ascii_uppercase() && words.ends_with(char::is_lowercase)).then_some('_'));
        words.push(if letter.is_ascii_alphanumeric() { letter } else { '_' });
    }
    words.make_ascii_lowercase();
    matches!(&*PATTERNS, [Some(secret), Some(public)] if secret.is_match(&words) && !public.is_match(&words))
}

/// Masks the credentials in one line, and keeps all other characters.
#[must_use]
pub fn mask_credentials(line: &str) -> String {
    CREDENTIALS.iter().fold(line.to_owned(), |text, pattern| {
        let replace = |found: &Captures<'_>| {
            let whole = found.get_match();
            let is_secret = found.name("setting").is_none_or(|name| is_credential_name(name.as_str()))
                && !is_prose(found, &text[whole.end()..]);
            match found.name("value").filter(|it| is_secret && !is_public_value(it.as_str())) {
                Some(value) => [&text[whole.start()..value.start()], MASK, &text[value.end()..whole.end()]].concat(),
                None => whole.as_str().to_owned(),
            }
        };
        pattern.replace_all(&text, replace).into_owned()
    })
}

/// Returns whether a value is a Boolean, or only refers to a variable, like `"${DB_PASSWORD}"`.
fn is_public_value(value: &str) -> bool {
    let value = value.trim_matches(['\\', '"', '\'', '`', ',', '.', ']', '}']);
    let name = value.strip_prefix('$');
    ["true", "false"].contains(&value)
        || name.is_some_and(|name| name.chars().all(|letter| letter.is_ascii_uppercase() || "_(){}".contains(letter)))
}

/// Returns whether a match is ordinary error text, like `failed to fetch token: connection refused`. Such text is not
/// masked.
fn is_prose(found: &Captures<'_>, rest: &str) -> bool {
    let part = |name| found.name(name).map_or("", |part| part.as_str());
    part("separator") == ": "
        && ["secret", "token", "credentials"].contains(&part("name"))
        && part("value").chars().all(|letter| letter.is_ascii_lowercase())
        && !rest.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_masked() {
        for (text, expected) in [
            ("to postgres://shop:a@b/c@db/shop", "to postgres://shop:***@db/shop"),
            ("redis://:word@cache:6379", "redis://:***@cache:6379"),
            ("https://0123456789abcdef01234@git/x", "https://***@git/x"),
            ("root:word@tcp(db:3306)/x", "root:***@tcp(db:3306)/x"),
            ("Authorization: Basic bWFkZTp1cA==", "Authorization: Basic ***"),
            ("DB_PASSWORD=wörd host=db", "DB_PASSWORD=*** host=db"),
            ("DB_PASSWORD_PROD=word TOKEN_TTL=60", "DB_PASSWORD_PROD=*** TOKEN_TTL=60"),
            ("password: word for db", "password: *** for db"),
            (r#"{"apiKey": "two \" words", "a": 1}"#, r#"{"apiKey": ***, "a": 1}"#),
            ("run --db-password word -v", "run --db-password *** -v"),
            ("got eyJmadeupmadeup.madeup.madeup", "got ***"),
            ("PRIVATE KEY-----\nabc", "PRIVATE KEY-----***"),
            (&"Ab1/".repeat(16), "***"),
        ] {
            assert_eq!(masked(text), expected);
        }
    }

    #[test]
    fn ordinary_errors_are_kept() {
        for text in [
            "secret \"db\" not found",
            "password authentication failed for user shop",
            "failed to fetch token: connection refused",
            "Set `automountServiceAccountToken: true` in the pod.",
            "ping --password=${DB_PASSWORD}",
            "Get http://db:80/ready: i/o timeout",
        ] {
            assert_eq!(masked(text), text);
        }
    }

    #[test]
    fn credential_is_recognized_anywhere_in_a_name() {
        for (names, expected) in [
            ("DB_PASSWORD_PROD PGPASSWORD DB_PASS requirepass auth.apiKey tokenForCi SECRET2", true),
            ("FASTCGI_PASS RATE_BYPASS TOKENIZER BYPASS_CACHE PASSWORD_FILE secretName secretKeyRef.key", false),
        ] {
            assert_eq!(names.split(' ').find(|name| is_credential_name(name) != expected), None);
        }
    }
}
