//! Suggests a correction for a misspelled image name. The suggestions come only from Squall's built-in catalog of
//! simulated images. A name that resembles none of them may be the user's own image.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::Value;
use squall_api::names::image::{DOCKER_HUB, NameParts};
use squall_api::{manifest, spelling};

const CATALOG: &str = include_str!("../../../examples/images.yaml");

/// The catalog's repositories with their tags. The list of tags is empty if every tag exists.
static KNOWN: LazyLock<BTreeMap<String, Vec<String>>> = LazyLock::new(read_catalog);

fn read_catalog() -> BTreeMap<String, Vec<String>> {
    let catalog = manifest::parse(CATALOG).unwrap_or_default();
    let mut known: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for image in catalog["images"].as_array().into_iter().flatten() {
        let name = image["name"].as_str().unwrap_or_default();
        if let NameParts { name: repository, tag: Some(tag), .. } = NameParts::split(name) {
            let tags = known.entry(repository.to_owned()).or_default();
            tags.extend((tag != "*" && image["missing"] != Value::Bool(true)).then(|| tag.to_owned()));
        }
    }
    known
}

/// Splits `nginx:1.27` into the repository and the tag, and strips Docker's default registry.
fn parts(image: &str) -> (&str, &str) {
    let parts = NameParts::split(image);
    let on_docker_hub = (parts.registry == DOCKER_HUB).then_some(parts.repository);
    (parts.official().or(on_docker_hub).unwrap_or(parts.name), parts.suffix)
}

/// Returns the likely correction of a misspelled image, like `nginx:1.27` for `ngnix:1.27`.
#[must_use]
pub fn correct_image_name(image: &str) -> Option<String> {
    let (repository, tag) = parts(image);
    let known = &*KNOWN;
    if known.contains_key(repository) {
        return None;
    }
    spelling::nearest(repository, known.keys().map(String::as_str)).map(|name| format!("{name}{tag}"))
}

/// Suggests another name or tag for an image that does not exist.
pub fn suggestion(image: &str) -> Option<String> {
    if let Some(corrected) = correct_image_name(image) {
        return Some(format!("did you mean {corrected}?"));
    }
    let (repository, tag) = parts(image);
    let tags = KNOWN.get(repository).filter(|tags| !tags.is_empty())?;
    let is_known = tags.iter().any(|known| tag.strip_prefix(':') == Some(known));
    (!is_known).then(|| format!("{repository} has the tags {}", tags.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelled_image_gets_suggestion() {
        for (image, expected) in [
            ("ngnix:1.27", Some("did you mean nginx:1.27?")),
            ("luksa/kubai:v2", Some("did you mean luksa/kubia:v2?")),
            ("docker.io/library/bussybox", Some("did you mean busybox?")),
            ("luksa/kubia:v9", Some("luksa/kubia has the tags v1, v2, v3, v4, latest")),
            ("luksa/kubia:v2", None),
            ("nginx:1.27", None),
            ("example.com:5000/shop/web:v1", None),
            ("shop:v1", None),
            ("", None),
        ] {
            assert_eq!(suggestion(image).as_deref(), expected, "{image}");
        }
    }
}
