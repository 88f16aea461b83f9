//! Validators for Kubernetes' named string formats.

use jiff::civil::Date;
use squall_names as names;

use crate::library_types::url;

/// A named string format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum NamedFormat {
    Dns1123Label,
    Dns1123Subdomain,
    Dns1035Label,
    QualifiedName,
    Dns1123LabelPrefix,
    Dns1123SubdomainPrefix,
    Dns1035LabelPrefix,
    LabelValue,
    Uri,
    Uuid,
    Byte,
    Date,
    DateTime,
}

impl NamedFormat {
    /// Returns the format with the given name.
    pub fn named(name: &str) -> Option<Self> {
        Some(match name {
            "dns1123Label" => Self::Dns1123Label,
            "dns1123Subdomain" => Self::Dns1123Subdomain,
            "dns1035Label" => Self::Dns1035Label,
            "qualifiedName" => Self::QualifiedName,
            "dns1123LabelPrefix" => Self::Dns1123LabelPrefix,
            "dns1123SubdomainPrefix" => Self::Dns1123SubdomainPrefix,
            "dns1035LabelPrefix" => Self::Dns1035LabelPrefix,
            "labelValue" => Self::LabelValue,
            "uri" => Self::Uri,
            "uuid" => Self::Uuid,
            "byte" => Self::Byte,
            "date" => Self::Date,
            "datetime" => Self::DateTime,
            _ => return None,
        })
    }

    /// Returns the cost of validating a string of `length` characters. Kubernetes charges for a regular expression
    /// match, with an assumed pattern length for each format.
    pub fn validation_cost(self, length: u64) -> u64 {
        let pattern = match self {
            Self::Dns1123Label | Self::Dns1035Label | Self::Dns1123LabelPrefix | Self::Dns1035LabelPrefix => 30,
            Self::Dns1123Subdomain | Self::QualifiedName | Self::Dns1123SubdomainPrefix => 60,
            Self::LabelValue => 40,
            Self::Uri => 1103,
            Self::Uuid => 70,
            Self::Byte => 84,
            Self::Date | Self::DateTime => 71,
        };
        length.saturating_add(1).div_ceil(10).saturating_mul(u64::div_ceil(pattern, 4))
    }

    /// Returns the validation errors for a string.
    pub fn problems(self, text: &str) -> Vec<String> {
        let check = |is_valid: bool, problem: &str| if is_valid { Vec::new() } else { vec![problem.to_owned()] };
        match self {
            Self::Dns1123Label => names::dns1123_label(text),
            Self::Dns1123Subdomain => names::dns1123_subdomain(text),
            Self::Dns1035Label => names::dns1035_label(text),
            Self::QualifiedName => names::qualified_name(text),
            Self::Dns1123LabelPrefix => names::dns1123_label(&mask_trailing_dash(text)),
            Self::Dns1123SubdomainPrefix => names::dns1123_subdomain(&mask_trailing_dash(text)),
            Self::Dns1035LabelPrefix => names::dns1035_label(&mask_trailing_dash(text)),
            Self::LabelValue => names::label_value(text),
            Self::Uri => url::problem(text).into_iter().collect(),
            Self::Uuid => check(is_uuid(text), "does not match the UUID format"),
            Self::Byte => check(is_base64(text), "invalid base64"),
            Self::Date => check(is_date(text), "invalid date"),
            Self::DateTime => check(is_date_time(text), "invalid datetime"),
        }
    }
}

/// Replaces a trailing hyphen and the preceding character with a letter, as Kubernetes does. A name cannot end with a
/// hyphen, but a prefix can, because more characters will follow it.
fn mask_trailing_dash(prefix: &str) -> String {
    let before = prefix.strip_suffix('-').and_then(|before| before.get(..before.len().checked_sub(1)?));
    before.map_or_else(|| prefix.to_owned(), |before| format!("{before}a"))
}

fn are_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether a string has five groups of hexadecimal digits, with optional hyphens between them.
fn is_uuid(text: &str) -> bool {
    let mut rest = text;
    for length in [8, 4, 4, 4, 12] {
        let Some((digits, after)) = rest.split_at_checked(length) else { return false };
        if !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return false;
        }
        rest = if length < 12 { after.strip_prefix('-').unwrap_or(after) } else { after };
    }
    rest.is_empty()
}

/// Returns whether a string consists of groups of four base64 characters, with up to two trailing `=`.
fn is_base64(text: &str) -> bool {
    let digits = text.strip_suffix("==").or_else(|| text.strip_suffix('=')).unwrap_or(text);
    !digits.is_empty()
        && text.len().is_multiple_of(4)
        && digits.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/'))
}

/// Returns whether a string is a date such as `2024-02-29`.
fn is_date(text: &str) -> bool {
    let [year, month, day] = text.split('-').collect::<Vec<_>>()[..] else { return false };
    text.len() == 10
        && year.len() == 4
        && month.len() == 2
        && [year, month, day].into_iter().all(are_digits)
        && text.parse::<Date>().is_ok()
}

/// Returns whether a string is a timestamp such as `2024-02-29T12:00:00.5Z`. Anything after a second `t` is ignored.
fn is_date_time(text: &str) -> bool {
    let text = text.to_lowercase();
    let mut parts = text.split('t');
    let (Some(date), Some(time)) = (parts.next(), parts.next()) else { return false };
    let Some((time, rest)) = time.split_at_checked(8) else { return false };
    is_date(date) && is_time(time) && has_zone(rest)
}

/// Returns whether a string is a time of day, up to `23:59:59`.
fn is_time(text: &str) -> bool {
    let parts: Vec<&str> = text.split(':').collect();
    let is_part =
        |part: &str, last: u8| part.len() == 2 && are_digits(part) && part.parse().is_ok_and(|part: u8| part <= last);
    parts.len() == 3 && parts.into_iter().zip([23, 59, 59]).all(|(part, last)| is_part(part, last))
}

/// Returns whether a string is a time zone, optionally preceded by fractional seconds.
fn has_zone(text: &str) -> bool {
    let offset = |text: &str| {
        let (before, offset) = text.split_at_checked(text.len().checked_sub(6)?)?;
        let (hours, minutes) = offset.strip_prefix(['+', '-'])?.split_once(':')?;
        (hours.len() == 2 && are_digits(hours) && are_digits(minutes)).then(|| before.to_owned())
    };
    let fraction = text.strip_suffix('z').map(str::to_owned).or_else(|| offset(text));
    fraction.is_some_and(|fraction| {
        let mut rest = fraction.chars();
        rest.next().is_none_or(|point| point != '\n' && are_digits(rest.as_str()))
    })
}

#[cfg(test)]
mod tests {
    use crate::library_types::named_format::*;

    #[test]
    fn each_format_accepts_valid_and_rejects_invalid_strings() {
        for (name, valid, invalid) in [
            ("dns1123Label", "a-b", "a.b"),
            ("dns1123Subdomain", "a.b", "A.b"),
            ("dns1035Label", "a-1", "1-a"),
            ("qualifiedName", "example.com/Name_1", "a/b/c"),
            ("dns1123LabelPrefix", "my-label-", "my.label-"),
            ("dns1123SubdomainPrefix", "my.prefix-", "my..prefix-"),
            ("dns1035LabelPrefix", "my-label-", "1-label-"),
            ("labelValue", "", "a b"),
            ("uri", "http://example.com", "example.com"),
            ("uuid", "123E4567-e89b12d3-a456-426614174000", "123e4567-e89b-12d3-a456-42661417400"),
            ("byte", "aGVsbG8=", "aGVsbG8"),
            ("byte", "aGVsbA==", ""),
            ("date", "2024-02-29", "2023-02-29"),
            ("date", "0000-01-01", "2024-2-29"),
            ("datetime", "2021-01-01T00:00:00Z", "2021-01-01T24:00:00Z"),
            ("datetime", "2021-01-01t23:59:59.999+02:00", "2021-01-01T00:00:00"),
            ("datetime", "2021-01-01T00:00:00-99:99", "2021-01-01T00:00:00.Z"),
        ] {
            let format = NamedFormat::named(name).unwrap();
            assert_eq!(format.problems(valid), Vec::<String>::new(), "{name} {valid}");
            assert_eq!(format.problems(invalid).len(), 1, "{name} {invalid}");
        }
    }
}
