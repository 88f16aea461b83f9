//! The languages of the UI. The code that uses a text gives it in both languages, so a translation cannot be forgotten.

use serde::Deserialize;

/// A language of the UI.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub enum Language {
    /// English.
    #[default]
    #[serde(rename = "en")]
    English,
    /// Korean.
    #[serde(rename = "ko")]
    Korean,
}

/// A text in English and in Korean.
pub type Text = [&'static str; 2];

impl Language {
    /// Selects the text for this language.
    #[must_use]
    pub const fn select(self, [english, korean]: Text) -> &'static str {
        match self {
            Self::English => english,
            Self::Korean => korean,
        }
    }

    /// Returns the language's tag, as in `?lang=ko`.
    #[must_use]
    pub const fn tag(self) -> &'static str {
        self.select(["en", "ko"])
    }

    /// Returns the language that a browser prefers, from an `Accept-Language` header such as `de, ko-KR;q=0.9`.
    #[must_use]
    pub fn preferred(accept_language: &str) -> Self {
        let weighted = accept_language.split(',').filter_map(|range| {
            let (tag, parameter) = range.split_once(';').unwrap_or((range, "q=1"));
            let primary = tag.trim().split('-').next()?;
            let language =
                [Self::English, Self::Korean].into_iter().find(|it| primary.eq_ignore_ascii_case(it.tag()))?;
            let weight: f32 = parameter.trim().strip_prefix("q=")?.parse().ok()?;
            (weight > 0.0).then_some((language, weight))
        });
        let best = weighted.reduce(|best, next| if next.1 > best.1 { next } else { best });
        best.map(|(language, _)| language).unwrap_or_default()
    }
}

/// Formats the English or the Korean text.
macro_rules! localize {
    ($language:expr, $english:literal, $korean:literal $(,)?) => {
        match $language {
            $crate::language::Language::English => format!($english),
            $crate::language::Language::Korean => format!($korean),
        }
    };
}

pub(crate) use localize;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browser_gets_the_first_language_that_the_ui_has() {
        for (header, expected) in [
            ("ko-KR,ko;q=0.9,en-US;q=0.8", "ko"),
            ("en-US,en;q=0.9,ko;q=0.8", "en"),
            ("de, KO;q=0.5", "ko"),
            ("en;q=0.2, ko; q=0.3", "ko"),
            ("ko,en", "ko"),
            ("ko;q=0", "en"),
            ("kok, ko;q=x, *", "en"),
            ("", "en"),
        ] {
            assert_eq!(Language::preferred(header).tag(), expected, "{header}");
        }
    }
}
