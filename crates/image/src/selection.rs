//! Selects images by patterns of their names.

use serde::{Deserialize, Serialize};

use crate::error::{Error, Result, excerpt};
use crate::name::Name;

/// A set of images. The default is empty.
///
/// A pattern is an image name in which `*` matches any text, including `/`. A pattern without a tag matches every tag.
/// All spellings of a name are equivalent, so `nginx` matches `docker.io/library/nginx:1.27`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>")]
pub struct Selection(Vec<String>);

impl Selection {
    /// Selects every image.
    #[must_use]
    pub fn all() -> Self {
        Self(vec!["*".to_owned()])
    }

    /// Selects the images that match any of the patterns. Fails if a pattern is malformed.
    pub fn new(patterns: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self> {
        patterns.into_iter().map(|pattern| validate(pattern.as_ref().trim())).collect::<Result<_>>().map(Self)
    }

    /// Returns whether the image with this name is selected.
    #[must_use]
    pub fn contains(&self, image: &str) -> bool {
        let mut spellings = vec![image.to_owned()];
        if let Ok(name) = Name::parse(image) {
            let tag = name.tag.as_ref().map(|tag| format!(":{tag}")).unwrap_or_default();
            let digest = name.digest.as_ref().map(|digest| format!("@{digest}")).unwrap_or_default();
            for base in name.spellings() {
                spellings.extend(["", &tag, &digest, &format!("{tag}{digest}")].map(|end| format!("{base}{end}")));
            }
        }
        self.0.iter().any(|pattern| spellings.iter().any(|spelling| matches(pattern, spelling)))
    }

    /// Returns whether there are no patterns.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the patterns as they were written.
    #[must_use]
    pub fn patterns(&self) -> &[String] {
        &self.0
    }
}

impl TryFrom<Vec<String>> for Selection {
    type Error = Error;

    fn try_from(patterns: Vec<String>) -> Result<Self> {
        Self::new(patterns)
    }
}

fn validate(pattern: &str) -> Result<String> {
    if !pattern.contains('*') {
        Name::parse(pattern)?;
    } else if !pattern.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"*._-/:@[]".contains(&byte)) {
        let error = Error::invalid(format!("invalid image pattern \"{}\"", excerpt(pattern)));
        return Err(error.hint("write an image name in which * stands for any text, such as ghcr.io/team/*"));
    }
    Ok(pattern.to_owned())
}

fn matches(pattern: &str, text: &str) -> bool {
    let mut literals = pattern.split('*');
    let (Some(first), Some(last)) = (literals.next(), literals.next_back()) else { return pattern == text };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle.and_then(|middle| literals.try_fold(middle, |rest, literal| Some(rest.split_once(literal)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_normalized_names() {
        let pinned = format!("nginx:1@{}", crate::digest::sha256(b""));
        for (pattern, image, expected) in [
            ("nginx", "docker.io/library/nginx:1.27", true),
            ("docker.io/nginx:latest", "nginx", true),
            ("nginx:1", &pinned, true),
            ("nginx", "nginx-exporter", false),
            ("nginx", "ghcr.io/me/nginx", false),
            ("*/nginx", "ghcr.io/me/nginx:1", true),
            ("nginx:1.*", "nginx:1.27", true),
            ("nginx:1.*", "nginx:2", false),
            ("ghcr.io/me/*", "ghcr.io/me/a/b:1", true),
            ("ghcr.io/me/*", "docker.io/ghcr.io/me/a", false),
            ("a*b*b", "ab", false),
            ("*", "${IMAGE}", true),
        ] {
            assert_eq!(Selection::new([pattern]).unwrap().contains(image), expected, "{pattern} {image}");
        }
        assert!(!Selection::default().contains("nginx"));
    }

    #[test]
    fn selection_is_a_validated_list_in_json() {
        assert_eq!(serde_json::to_string(&Selection::all()).unwrap(), r#"["*"]"#);
        assert_eq!(serde_json::from_str::<Selection>(r#"["*"]"#).unwrap(), Selection::all());
        for text in [r#"[""]"#, r#"["a b*"]"#, r#"["Nginx"]"#] {
            assert!(serde_json::from_str::<Selection>(text).is_err(), "{text}");
        }
    }
}
