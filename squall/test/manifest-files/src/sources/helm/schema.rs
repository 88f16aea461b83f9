//! Decides whether Helm may validate values against the schemas of a chart. A schema can refer to any file or URL. Helm
//! would read that file, and quote it in its errors.

use serde_json::Value;

use crate::boundary::Boundary;
use crate::sources::contents::Contents;
use crate::sources::download;

/// The keywords whose value is a URL that Helm loads.
const REFERENCES: [&str; 4] = ["$dynamicRef", "$recursiveRef", "$ref", "$schema"];
/// The drafts of JSON Schema that are built into Helm, without the scheme of their URLs.
const DRAFTS: [&str; 6] = [
    "json-schema.org/schema",
    "json-schema.org/draft-04/schema",
    "json-schema.org/draft-06/schema",
    "json-schema.org/draft-07/schema",
    "json-schema.org/draft/2019-09/schema",
    "json-schema.org/draft/2020-12/schema",
];

/// Returns the reason to turn off Helm's schema validation; `None` if validation is safe.
///
/// # Errors
/// If a schema is not valid JSON.
pub fn obstacle(chart: &anyhow::Result<Contents>, boundary: &Boundary) -> Result<Option<String>, String> {
    let contents = match chart {
        Ok(contents) => contents,
        Err(error) => return Ok(Some(format!("{error:#}"))),
    };
    let is_in_chart = |path: &std::path::Path| path.ancestors().nth(2).is_none_or(|above| above.ends_with("charts"));
    let schemas = contents.files.iter().filter(|(path, _)| path.ends_with("values.schema.json") && is_in_chart(path));
    for (path, bytes) in schemas.filter(|(_, bytes)| !bytes.trim_ascii().is_empty()) {
        let text = String::from_utf8_lossy(bytes);
        // Helm ignores whatever follows the first value.
        let first = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}')).into_iter().next();
        let schema = first.transpose().map_err(|error| format!("{} is not valid JSON: {error}", path.display()))?;
        if let Some(url) = schema.as_ref().and_then(|schema| forbidden_reference(schema, boundary)) {
            let reason = if download::is_url(url) { "--offline is set" } else { "it is outside the schema" };
            return Ok(Some(format!("{} refers to {url}, and {reason}", path.display())));
        }
    }
    Ok(None)
}

fn forbidden_reference<'a>(schema: &'a Value, boundary: &Boundary) -> Option<&'a str> {
    let is_permitted = |keyword: &str, url: &str| {
        let is_draft = || url.split_once("://").is_some_and(|(_, rest)| DRAFTS.contains(&rest.trim_end_matches('#')));
        url.is_empty()
            || url.starts_with('#')
            || download::is_url(url) && (!boundary.is_offline || keyword == "$schema" && is_draft())
    };
    match schema {
        Value::Object(fields) => fields.iter().find_map(|(keyword, value)| match value.as_str() {
            Some(url) if REFERENCES.contains(&keyword.as_str()) => (!is_permitted(keyword, url)).then_some(url),
            // An ID sets the base URL for the references below it, so a `file:` ID could point them at a file.
            Some(url) if keyword == "$id" || keyword == "id" => url.to_lowercase().starts_with("file:").then_some(url),
            _ => forbidden_reference(value, boundary),
        }),
        Value::Array(items) => items.iter().find_map(|item| forbidden_reference(item, boundary)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_may_refer_only_to_itself_and_online_to_the_web() {
        for (schema, online, offline) in [
            (r##"{"$schema": "http://json-schema.org/draft-07/schema#", "$ref": "#/definitions/a"}"##, true, true),
            (r#"{"properties": {"$ref": {"type": "string"}}}"#, true, true),
            (r#"{"allOf": [{"$ref": "https://example.com/a.json"}]}"#, true, false),
            (r#"{"$schema": "https://example.com/draft"}"#, true, false),
            (r#"{"\u0024ref": "file:///etc/a.json"}"#, false, false),
            (r#"{"$dynamicRef": "../a.json"} trailing text"#, false, false),
        ] {
            let mut contents = Contents::default();
            contents.files.insert("charts/db/values.schema.json".into(), schema.into());
            let chart = Ok(contents);
            let results = [false, true].map(|is_offline| {
                let mut boundary = Boundary::default();
                boundary.is_offline = is_offline;
                obstacle(&chart, &boundary).unwrap().is_none()
            });
            assert_eq!(results, [online, offline], "{schema}");
        }
    }
}
