//! Parses image names, and normalizes them as Docker does: `nginx` means `docker.io/library/nginx:latest`.

use std::fmt;

use squall_names::image::{DOCKER_HUB, NameParts};

use crate::digest::Digest;
use crate::error::{Error, Result, excerpt};

const MAX_NAME_BYTES: usize = 255;
const MAX_TAG_BYTES: usize = 128;

/// A valid image name. It is displayed in its shortest spelling, which is the same for all equivalent names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    /// A host with an optional port.
    pub registry: String,
    pub repository: String,
    /// Absent only if there is a digest.
    pub tag: Option<String>,
    /// The digest of the manifest or index. It overrides the tag.
    pub digest: Option<Digest>,
}

impl Name {
    pub fn parse(text: &str) -> Result<Self> {
        let invalid = |reason| Error::invalid(format!("invalid image name \"{}\": {reason}", excerpt(text)));
        let NameParts { name, registry, repository, tag, digest, .. } = NameParts::split(text);
        let digest = digest
            .map(|text| Digest::try_from(text.to_owned()))
            .transpose()
            .map_err(|_| invalid("the digest is malformed"))?;
        let tag = tag.or(digest.is_none().then_some("latest"));
        if name.len() > MAX_NAME_BYTES {
            return Err(invalid("it is longer than 255 characters"));
        }
        if !is_registry(registry) {
            return Err(invalid("the registry must be a host with an optional port"));
        }
        if !repository.split('/').all(is_component) {
            return Err(invalid("the repository must consist of lowercase letters and digits, joined by . _ - or /"));
        }
        if !tag.is_none_or(is_tag) {
            return Err(invalid("the tag must consist of 1 to 128 letters, digits, and . _ -"));
        }
        let prefix = if registry == DOCKER_HUB && !repository.contains('/') { "library/" } else { "" };
        Ok(Self {
            registry: registry.to_ascii_lowercase(),
            repository: format!("{prefix}{repository}"),
            tag: tag.map(str::to_owned),
            digest,
        })
    }

    /// Returns the digest or tag to request from the registry.
    pub fn reference(&self) -> &str {
        self.digest.as_ref().map(Digest::as_ref).or(self.tag.as_deref()).unwrap_or_default()
    }

    /// Returns every spelling of the registry and repository, with the shortest last.
    pub fn spellings(&self) -> Vec<String> {
        if self.registry != DOCKER_HUB {
            return vec![format!("{}/{}", self.registry, self.repository)];
        }
        let official = self.repository.strip_prefix("library/").filter(|rest| !rest.contains('/'));
        let mut spellings = Vec::new();
        for repository in [self.repository.as_str()].into_iter().chain(official) {
            spellings.extend([format!("index.docker.io/{repository}"), format!("docker.io/{repository}")]);
            if NameParts::split(repository).repository == repository {
                spellings.push(repository.to_owned());
            }
        }
        spellings
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.digest.is_some() { '@' } else { ':' };
        write!(f, "{}{separator}{}", self.spellings().pop().unwrap_or_default(), self.reference())
    }
}

fn is_registry(text: &str) -> bool {
    let host = text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(text, |(host, _)| host);
    match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<std::net::Ipv6Addr>().is_ok(),
        None => host.to_ascii_lowercase().split('.').all(is_component),
    }
}

fn is_component(text: &str) -> bool {
    let is_alphanumeric = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit();
    let is_separator = |text: &str| matches!(text, "." | "_" | "__") || text.bytes().all(|byte| byte == b'-');
    text.starts_with(is_alphanumeric)
        && text.ends_with(is_alphanumeric)
        && text.split(is_alphanumeric).all(is_separator)
}

fn is_tag(text: &str) -> bool {
    (1..=MAX_TAG_BYTES).contains(&text.len())
        && !text.starts_with(['.', '-'])
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_normalized() {
        for (text, registry, repository, shown) in [
            ("nginx", "docker.io", "library/nginx", "nginx:latest"),
            ("index.docker.io/library/nginx:1.27", "docker.io", "library/nginx", "nginx:1.27"),
            ("me/my__app:V1", "docker.io", "me/my__app", "me/my__app:V1"),
            ("localhost/app", "localhost", "app", "localhost/app:latest"),
            ("[::1]:5000/a/b:1", "[::1]:5000", "a/b", "[::1]:5000/a/b:1"),
            ("docker.io/ghcr.io/app", "docker.io", "ghcr.io/app", "docker.io/ghcr.io/app:latest"),
        ] {
            let name = Name::parse(text).unwrap();
            assert_eq!([&name.registry, &name.repository, &name.to_string()], [registry, repository, shown]);
            assert_eq!(Name::parse(shown).unwrap(), name);
        }
    }

    #[test]
    fn digest_overrides_tag() {
        let digest = crate::digest::sha256(b"");
        assert_eq!(Name::parse(&format!("app:1@{digest}")).unwrap().to_string(), format!("app@{digest}"));
    }

    #[test]
    fn malformed_names_are_rejected() {
        for text in ["", "App", "a:", "-a", "-a.b/c", "a/../b", "../a", "a@sha256:1", "https://a.b/c", "a:b?c", "a b"] {
            assert!(Name::parse(text).is_err(), "{text}");
        }
    }
}
