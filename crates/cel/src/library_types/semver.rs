//! Semantic versions such as `1.2.3-alpha.1`.

use std::cmp::Ordering;
use std::num::IntErrorKind;

use crate::go::quoted;
use crate::library_types::MAX_TEXT_LENGTH;

/// A semantic version. Build metadata after a `+` is validated but does not affect ordering.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    /// The major, minor and patch numbers.
    pub numbers: [u64; 3],
    /// The pre-release identifiers after a `-`. A pre-release sorts before the release.
    prerelease: Vec<Identifier>,
}

/// A pre-release identifier. Numeric identifiers sort first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Identifier {
    Number(u64),
    Text(String),
}

impl Ord for Version {
    fn cmp(&self, other: &Self) -> Ordering {
        let release_order = self.prerelease.is_empty().cmp(&other.prerelease.is_empty());
        self.numbers.cmp(&other.numbers).then(release_order).then_with(|| self.prerelease.cmp(&other.prerelease))
    }
}

impl PartialOrd for Version {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Version {
    /// Parses a version strictly.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse(text)
    }

    /// Parses a version that may have a `v` prefix, leading zeros or missing numbers.
    pub fn parse_lenient(text: &str) -> Result<Self, String> {
        normalized(text).and_then(|text| parse(&text))
    }
}

/// Removes a `v` prefix and leading zeros, and adds missing numbers.
fn normalized(text: &str) -> Result<String, String> {
    let mut parts: Vec<String> = text.strip_prefix('v').unwrap_or(text).splitn(3, '.').map(without_zeros).collect();
    if parts.len() < 3 && parts.last().is_some_and(|last| last.contains(['+', '-'])) {
        return Err("short version cannot contain PreRelease/Build meta data".to_owned());
    }
    parts.resize(3, "0".to_owned());
    Ok(parts.join("."))
}

fn without_zeros(part: &str) -> String {
    let rest = part.trim_start_matches('0');
    let zero = if part.len() > 1 && !rest.starts_with(|c: char| c.is_ascii_digit()) { "0" } else { "" };
    if part.len() > 1 { format!("{zero}{rest}") } else { part.to_owned() }
}

fn parse(text: &str) -> Result<Version, String> {
    if text.is_empty() {
        return Err("Version string empty".to_owned());
    }
    if text.len() > MAX_TEXT_LENGTH {
        return Err("Version string too long".to_owned());
    }
    let mut parts = text.splitn(3, '.');
    let (Some(major), Some(minor), Some(rest)) = (parts.next(), parts.next(), parts.next()) else {
        return Err("No Major.Minor.Patch elements found".to_owned());
    };
    let major = number("Major", major)?;
    let minor = number("Minor", minor)?;
    let (rest, build) = rest.split_once('+').map_or((rest, None), |(rest, build)| (rest, Some(build)));
    let (patch, prerelease) =
        rest.split_once('-').map_or((rest, None), |(patch, prerelease)| (patch, Some(prerelease)));
    let patch = number("Patch", patch)?;
    let prerelease =
        prerelease.into_iter().flat_map(|prerelease| prerelease.split('.')).map(part).collect::<Result<_, _>>()?;
    for part in build.into_iter().flat_map(|build| build.split('.')) {
        match part {
            "" => return Err("Build meta data is empty".to_owned()),
            _ if !is_plain(part) => {
                return Err(format!("Invalid character(s) found in build meta data {}", quoted(part)));
            }
            _ => {}
        }
    }
    Ok(Version { numbers: [major, minor, patch], prerelease })
}

fn number(name: &str, text: &str) -> Result<u64, String> {
    if !text.bytes().all(|digit| digit.is_ascii_digit()) {
        return Err(format!("Invalid character(s) found in {} number {}", name.to_lowercase(), quoted(text)));
    }
    if text.len() > 1 && text.starts_with('0') {
        return Err(format!("{name} number must not contain leading zeroes {}", quoted(text)));
    }
    digits(text)
}

/// Parses a number, with Go's error message if it is too large or empty.
fn digits(text: &str) -> Result<u64, String> {
    text.parse::<u64>().map_err(|error| {
        let reason = match error.kind() {
            IntErrorKind::PosOverflow => "value out of range",
            _ => "invalid syntax",
        };
        format!("strconv.ParseUint: parsing {}: {reason}", quoted(text))
    })
}

fn part(text: &str) -> Result<Identifier, String> {
    if text.is_empty() {
        return Err("Prerelease is empty".to_owned());
    }
    if text.bytes().all(|digit| digit.is_ascii_digit()) {
        if text.len() > 1 && text.starts_with('0') {
            return Err(format!("Numeric PreRelease version must not contain leading zeroes {}", quoted(text)));
        }
        return digits(text).map(Identifier::Number);
    }
    if !is_plain(text) {
        return Err(format!("Invalid character(s) found in prerelease {}", quoted(text)));
    }
    Ok(Identifier::Text(text.to_owned()))
}

fn is_plain(text: &str) -> bool {
    text.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-')
}

#[cfg(test)]
mod tests {
    use crate::library_types::semver::*;

    #[test]
    fn versions_follow_semver_precedence() {
        let sorted = [
            "0.0.1",
            "1.0.0-1",
            "1.0.0-2",
            "1.0.0-10",
            "1.0.0-alpha",
            "1.0.0-alpha.1",
            "1.0.0-alpha.b",
            "1.0.0-beta",
            "1.0.0",
            "1.0.10",
            "1.2.0",
            "10.0.0",
        ];
        for pair in sorted.windows(2) {
            assert!(parse(pair[0]) < parse(pair[1]), "{pair:?}");
        }
        assert_eq!(parse("1.0.0+a"), parse("1.0.0+b.c"));
    }

    #[test]
    fn invalid_versions_are_rejected_with_reason() {
        for (text, reason) in [
            ("", "Version string empty"),
            ("1.2", "No Major.Minor.Patch elements found"),
            ("v1.2.3", r#"Invalid character(s) found in major number "v1""#),
            ("1.02.3", r#"Minor number must not contain leading zeroes "02""#),
            ("1..3", r#"strconv.ParseUint: parsing "": invalid syntax"#),
            ("1.2.99999999999999999999", r#"strconv.ParseUint: parsing "99999999999999999999": value out of range"#),
            ("1.2.3.4", r#"Invalid character(s) found in patch number "3.4""#),
            ("1.2.3-", "Prerelease is empty"),
            ("1.2.3-01", r#"Numeric PreRelease version must not contain leading zeroes "01""#),
            ("1.2.3-a_b", r#"Invalid character(s) found in prerelease "a_b""#),
            ("1.2.3+", "Build meta data is empty"),
            ("1.2.3+a+b", r#"Invalid character(s) found in build meta data "a+b""#),
        ] {
            assert_eq!(parse(text), Err(reason.to_owned()), "{text}");
        }
    }

    #[test]
    fn short_or_padded_version_is_normalized() {
        for (text, expected) in [
            ("v1", "1.0.0"),
            ("1.2", "1.2.0"),
            ("01.002.0003-a", "1.2.3-a"),
            ("v00.0.0-0", "0.0.0-0"),
            ("1.2.0-x", "1.2.0-x"),
            ("", ".0.0"),
        ] {
            assert_eq!(normalized(text).as_deref(), Ok(expected), "{text}");
        }
        assert!(normalized("1.2-alpha").is_err());
    }
}
