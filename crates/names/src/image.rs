//! Splits the name of a container image into its parts, without validating them.

/// The registry of a name that has none.
pub const DOCKER_HUB: &str = "docker.io";
/// The prefix of an image name that refers to a real program on the host, for example `process:./web`.
pub const PROCESS_PREFIX: &str = "process:";

/// The parts of an image name as they are written. They need not be valid, so a name with a placeholder has parts too.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NameParts<'a> {
    /// Everything before the tag and the digest.
    pub name: &'a str,
    /// The rest: the tag and the digest, each with its separator.
    pub suffix: &'a str,
    /// The registry; `docker.io` if the name has none.
    pub registry: &'a str,
    /// The path in the registry. `library/` is not added.
    pub repository: &'a str,
    /// The tag.
    pub tag: Option<&'a str>,
    /// The digest, with its algorithm.
    pub digest: Option<&'a str>,
}

impl<'a> NameParts<'a> {
    /// Splits an image name.
    #[must_use]
    pub fn split(text: &'a str) -> Self {
        let (rest, digest) = text.split_once('@').map_or((text, None), |(rest, digest)| (rest, Some(digest)));
        let (name, tag) = split_tag(rest);
        let (registry, repository) = match name.split_once('/') {
            Some(("index.docker.io", repository)) => (DOCKER_HUB, repository),
            Some((host, repository)) if host.contains(['.', ':']) || host == "localhost" => (host, repository),
            _ => (DOCKER_HUB, name),
        };
        Self { name, suffix: &text[name.len()..], registry, repository, tag, digest }
    }

    /// Returns the name of one of Docker Hub's official images; `None` for any other image.
    #[must_use]
    pub fn official(&self) -> Option<&'a str> {
        let name = self.repository.strip_prefix("library/").unwrap_or(self.repository);
        (self.registry == DOCKER_HUB && !name.contains('/')).then_some(name)
    }

    /// Returns the last part of the repository, for example `redis` for `docker.io/bitnami/redis:7`.
    #[must_use]
    pub fn base_name(&self) -> &'a str {
        self.repository.rsplit('/').next().unwrap_or_default()
    }

    /// Returns what tells two versions of an image apart: the tag, or else the digest, or else the whole name.
    #[must_use]
    pub fn version(&self) -> &'a str {
        self.tag.or(self.digest).unwrap_or(self.name)
    }
}

/// Splits `process:PATH:TAG` into the path and the tag, which may be empty. Returns `None` for other image names.
#[must_use]
pub fn process_path_and_tag(image: &str) -> Option<(&str, &str)> {
    let (path, tag) = split_tag(image.strip_prefix(PROCESS_PREFIX)?);
    Some((path, tag.unwrap_or_default()))
}

/// Splits off the tag. A colon before the last slash belongs to the port of a registry.
fn split_tag(text: &str) -> (&str, Option<&str>) {
    match text.rsplit_once(':') {
        Some((name, tag)) if !tag.contains('/') => (name, Some(tag)),
        _ => (text, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_of_a_registry_is_no_tag() {
        for (text, name, suffix, base_name, version) in [
            ("nginx", "nginx", "", "nginx", "nginx"),
            ("nginx:1.27", "nginx", ":1.27", "nginx", "1.27"),
            ("localhost:5000/a/web", "localhost:5000/a/web", "", "web", "localhost:5000/a/web"),
            ("localhost:5000/web:v2", "localhost:5000/web", ":v2", "web", "v2"),
            ("web@sha256:ab", "web", "@sha256:ab", "web", "sha256:ab"),
            ("web:v2@sha256:ab", "web", ":v2@sha256:ab", "web", "v2"),
        ] {
            let parts = NameParts::split(text);
            assert_eq!(
                (parts.name, parts.suffix, parts.base_name(), parts.version()),
                (name, suffix, base_name, version)
            );
        }
    }
}
