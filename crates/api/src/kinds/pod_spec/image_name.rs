//! Reads an image name, as far as the default pull policy depends on it.

use squall_names::image::NameParts;

const MAX_REPOSITORY_BYTES: usize = 255;

/// Returns whether an image name is valid and has the tag `latest`. A name without a tag or digest implies that tag.
pub(super) fn is_latest(image: &str) -> bool {
    let NameParts { name, tag, digest, .. } = NameParts::split(image);
    // 64 hexadecimal digits are an image ID.
    let has_tag = tag.map_or(digest.is_none() && !is_hex(image, 64), |tag| tag == "latest");
    if !has_tag || !digest.is_none_or(is_digest) {
        return false;
    }
    let (repository, implied_prefix) = match name.split_once('/') {
        Some((registry, repository)) if is_registry(registry) => (repository, ""),
        Some(_) => (name, ""),
        None => (name, "library/"),
    };
    repository.len().saturating_add(implied_prefix.len()) <= MAX_REPOSITORY_BYTES
        && repository.split('/').all(is_component)
}

fn is_digest(digest: &str) -> bool {
    [("sha256:", 64), ("sha384:", 96), ("sha512:", 128)]
        .into_iter()
        .any(|(algorithm, length)| digest.strip_prefix(algorithm).is_some_and(|hash| is_hex(hash, length)))
}

fn is_hex(text: &str, length: usize) -> bool {
    text.len() == length && text.chars().all(|c| matches!(c, '0'..='9' | 'a'..='f'))
}

fn is_registry(text: &str) -> bool {
    let host = text.rsplit_once(':').filter(|(_, port)| port.parse::<u64>().is_ok()).map_or(text, |(host, _)| host);
    let is_label = |label: &str| {
        !label.is_empty()
            && label.trim_matches('-') == label
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    (host.starts_with('[') && host.ends_with(']')) || host.split('.').all(is_label)
}

fn is_component(text: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator = |part: &str| matches!(part, "." | "_" | "__") || part.chars().all(|c| c == '-');
    text.starts_with(is_plain) && text.ends_with(is_plain) && text.split(is_plain).all(is_separator)
}
