//! Which real images a test uses: `realImages` in `squall.yaml`, or the flags that replace it.

use std::convert::Infallible;
use std::path::PathBuf;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, de};
use serde_json::Value;
use squall_image::Selection;

/// The real images of a test.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RealImages {
    /// The images to run: `true` for all, or patterns such as `ghcr.io/acme/*`.
    #[serde(default, deserialize_with = "read_selection")]
    #[schemars(schema_with = "selection_schema")]
    pub run: Selection,
    /// The images whose configuration and files are read, but which do not run: patterns, or `true` for all that `run`
    /// does not name.
    #[serde(default, deserialize_with = "read_selection")]
    #[schemars(schema_with = "selection_schema")]
    pub facts: Selection,
    /// Archives and OCI layouts that provide images. If `run` is not set, these images run, except those that `facts`
    /// selects.
    #[serde(default)]
    pub sources: Vec<ImageSource>,
}

/// An archive of `docker save`, or an OCI layout.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImageSource {
    /// The file or the directory.
    pub path: PathBuf,
    /// The name by which the manifests refer to the image, or a pattern. If it is set, `path` must hold exactly one
    /// image. By default, the names stored in `path` apply.
    pub image: Option<String>,
}

impl RealImages {
    /// Whether no real image is wanted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.run.is_empty() && self.facts.is_empty() && self.sources.is_empty()
    }

    /// Whether these settings may cause an image to run. Merely reading an image's files does not count as running it.
    #[must_use]
    pub fn wants_to_run(&self) -> bool {
        !self.run.is_empty() || (!self.sources.is_empty() && self.facts != Selection::all())
    }

    /// Whether a selected image is only inspected, and not run.
    ///
    /// Both `run` and `facts` may match the image. In that case, a specific pattern wins over `*` or `true`, and
    /// `facts` wins a tie.
    pub(super) fn wants_only_facts(&self, image: &str) -> bool {
        let is_named_to_run = self.run.contains(image) && self.run != Selection::all();
        self.facts.contains(image) && !(is_named_to_run && self.facts == Selection::all())
    }

    /// Reads `realImages`, which is either a mapping or just the value of `run`.
    pub(crate) fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let settings = match Value::deserialize(deserializer)? {
            fields @ Value::Object(_) => Self::deserialize(fields),
            run => read_selection(run).map(|run| Self { run, ..Self::default() }),
        };
        settings.map_err(|error| de::Error::custom(format!("realImages: {error}")))
    }

    /// Returns the schema of the values that [`Self::read`] accepts.
    pub(crate) fn schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({"anyOf": [selection_schema(generator), generator.subschema_for::<Self>()]})
    }
}

impl FromStr for ImageSource {
    type Err = Infallible;

    /// Parses `PATH` or `IMAGE=PATH`.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Ok(match text.split_once('=').filter(|_| !text.starts_with(['.', '/'])) {
            Some((image, path)) => Self { path: path.into(), image: Some(image.to_owned()) },
            None => Self { path: text.into(), image: None },
        })
    }
}

fn read_selection<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Selection, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Bool(true) => Ok(Selection::all()),
        Value::Bool(false) | Value::Null => Ok(Selection::default()),
        patterns @ Value::Array(_) => Selection::deserialize(patterns).map_err(de::Error::custom),
        other => Err(de::Error::custom(format!("expected true, false or a list of image patterns, found {other}"))),
    }
}

fn selection_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": ["boolean", "array", "null"], "items": {"type": "string"}})
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::yaml;

    #[test]
    fn named_image_takes_precedence_over_all_images() {
        for (settings, only_facts) in [
            ("true", [false, false]),
            ("[web, db]", [false, false]),
            ("{run: true, facts: [db]}", [false, true]),
            ("{run: [web], facts: true}", [false, true]),
            ("{run: true, facts: true}", [true, true]),
        ] {
            let images = RealImages::read(yaml(settings)).unwrap();
            assert_eq!(["web:1", "db"].map(|image| images.wants_only_facts(image)), only_facts, "{settings}");
        }
        assert!(RealImages::read(yaml("false")).unwrap().is_empty());
        assert!(RealImages::read(yaml("web")).unwrap_err().to_string().contains("a list of image patterns"));
    }
}
