//! Parses user-written manifests: YAML or JSON, with multiple documents and lists.

use std::fmt;
use std::ops::Add;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::location::SourceLocation;
pub use crate::yaml::Footprint;
use crate::{duplicates, yaml};

/// The maximum file size. A bundle of large CRDs is about 4 MiB. Larger files are rejected without being parsed.
const MAX_BYTES: usize = 16 << 20;
/// The maximum length of the `apiVersion` and the `kind` of a typed list together. Each item gets a copy of them.
const MAX_LIST_TYPE_BYTES: usize = 512;

/// Parses the documents of a file: YAML separated by `---`, or concatenated JSON. Each item of a `List` counts as a
/// document. The last of several duplicate keys wins, as in kubectl. The error does not contain the file's name.
pub fn documents(text: &str) -> Result<Vec<Value>, String> {
    Ok(located_documents(text)?.into_iter().map(|(value, _)| value).collect())
}

/// Like [`documents`], but also returns the location of each document in the file.
pub fn located_documents(text: &str) -> Result<Vec<(Value, SourceLocation)>, String> {
    check_size(text)?;
    let mut documents = Vec::new();
    for section in sections(text) {
        documents.extend(section.map_err(|error| error.message)?.parse()?);
    }
    Ok(documents)
}

/// A document that cannot be parsed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyntaxError {
    /// The 1-based line in the file.
    pub line: u64,
    /// The error message.
    pub message: String,
}

/// Like [`located_documents`], but continues after a document that cannot be parsed. Errors have line numbers relative
/// to the file, whereas kubectl's line numbers are relative to the document.
#[must_use]
pub fn located_documents_lenient(text: &str) -> (Vec<(Value, SourceLocation)>, Vec<SyntaxError>) {
    if let Err(message) = check_size(text) {
        return (Vec::new(), vec![SyntaxError { line: 1, message }]);
    }
    let mut documents = Vec::new();
    let mut errors = Vec::new();
    for section in sections(text) {
        match section.and_then(|section| section.parse().map_err(|message| section.locate(message))) {
            Ok(parsed) => documents.extend(parsed),
            Err(error) => errors.push(error),
        }
    }
    (documents, errors)
}

/// Returns the memory that the documents of a file need. Fails if the file is too large to be parsed.
pub fn footprint(text: &str) -> Result<Footprint, String> {
    if text.len() > MAX_BYTES {
        return Err(format!("the file is larger than {} MiB", MAX_BYTES >> 20));
    }
    let parts = sections(text).into_iter().flatten().map(|section| Footprint::of_document(section.text));
    Ok(parts.fold(Footprint::default(), Add::add))
}

/// Like [`documents`], for one of several files that are limited together. `used` is the footprint of the earlier
/// files, and grows by that of this file.
pub fn documents_within(text: &str, used: &mut Footprint) -> Result<Vec<Value>, String> {
    Ok(located_documents_within(text, used)?.into_iter().map(|(value, _)| value).collect())
}

/// Like [`documents_within`], but also returns the location of each document in the file.
pub fn located_documents_within(text: &str, used: &mut Footprint) -> Result<Vec<(Value, SourceLocation)>, String> {
    let own = footprint(text)?;
    own.check()?;
    *used = used.add(own);
    used.check().map_err(|problem| format!("together with the earlier files, {problem}"))?;
    located_documents(text)
}

fn check_size(text: &str) -> Result<(), String> {
    if yaml::may_be_large(text) { footprint(text)?.check() } else { Ok(()) }
}

/// The text between two `---` separators.
struct Section<'a> {
    text: &'a str,
    first_line: u64,
}

impl Section<'_> {
    fn parse(&self) -> Result<Vec<(Value, SourceLocation)>, String> {
        let values = parse_concatenated(self.text)?;
        let location = SourceLocation::of(self.text, self.first_line, values.len());
        let mut documents = Vec::new();
        for value in values.into_iter().filter(|value| !value.is_null()) {
            flatten(value, &location, &mut documents)?;
        }
        Ok(documents)
    }

    /// Finds the line of the error that [`Self::parse`] returned.
    fn locate(&self, message: String) -> SyntaxError {
        let Err(error) = yaml::to_json(self.text) else { return SyntaxError { line: self.first_line, message } };
        let offset = error.line.saturating_sub(1) as u64;
        SyntaxError {
            line: self.first_line.saturating_add(offset),
            message: format!("invalid YAML: {}", error.message),
        }
    }
}

/// Parses one YAML or JSON document.
pub fn parse(text: &str) -> Result<Value, String> {
    yaml::check_footprint(text)?;
    if let Ok(mut value) = serde_json::from_str(text) {
        whole_numbers(&mut value);
        return Ok(value);
    }
    yaml::to_json(text).map_err(|error| format!("error converting YAML to JSON: yaml: {error}"))
}

/// Lists the duplicate keys of a YAML or JSON document, for example `line 9: key "foo" already set in map`. The list is
/// empty if the document cannot be parsed.
#[must_use]
pub fn duplicate_keys(text: &str) -> Vec<String> {
    // Most clients send JSON, which is much faster to check.
    if duplicates::from_slice(text.as_bytes()).is_ok_and(|(_, found)| found.is_empty()) {
        return Vec::new();
    }
    let found = yaml::to_json_with_duplicates(text).map(|(_, found)| found).unwrap_or_default();
    found.iter().map(|key| format!("line {}: key {:?} already set in map", key.line, key.name)).collect()
}

/// An error from deserializing a file, with its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ParseError {
    /// The line and the column, if they are known.
    position: Option<(u64, u64)>,
    text: String,
}

impl ParseError {
    /// Only the text of an error passes through the type-erased deserializer. Each enclosing value may append its
    /// position to that text, so the first position is the most exact. For an alias, this returns where it is used.
    fn of(error: &serde_saphyr::Error, source: &str) -> Self {
        let text = error.without_snippet().to_string();
        let position_after = |prefix: &str| {
            text.match_indices(prefix).find_map(|(start, _)| Some((start, position(&text[start..][prefix.len()..])?)))
        };
        let first = position_after(" at line ");
        let message = &text[..first.map_or(text.len(), |(start, _)| start)];
        let message = message.trim_end_matches(" (defined").lines().next().unwrap_or_default();
        let empty_value = first.and_then(|(_, (line, column))| yaml::explain_empty_value(source, line, column));
        Self {
            position: position_after("(used at line ").or(first).map(|(_, position)| position),
            text: empty_value.unwrap_or_else(|| message.to_owned()),
        }
    }

    /// Formats the error with a file name, for example `hosts.yaml:3:5: unknown field`.
    #[must_use]
    pub fn in_file(&self, file: &str) -> String {
        format!("{file}:{}{self}", if self.position.is_some() { "" } else { " " })
    }
}

/// Parses the start of a text such as `3, column 5`.
fn position(text: &str) -> Option<(u64, u64)> {
    let is_other = |character: char| !character.is_ascii_digit();
    let (line, rest) = text.split_at(text.find(is_other)?);
    let column = rest.strip_prefix(", column ")?.split(is_other).next()?;
    Some((line.parse().ok()?, column.parse().ok()?))
}

impl fmt::Display for ParseError {
    /// Formats the error with its position, for example `3:5: unknown field`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((line, column)) = self.position {
            write!(f, "{line}:{column}: ")?;
        }
        f.write_str(&self.text)
    }
}

/// Deserializes one of Squall's own YAML files, such as a fault scenario. Accepts the same syntax as manifests.
pub fn typed<T: DeserializeOwned>(text: &str) -> Result<T, ParseError> {
    if let Some(text) = yaml::check_footprint(text).err().or_else(|| find_trailing_comma(text)) {
        return Err(ParseError { position: None, text });
    }
    yaml::read(text).or_else(|error| {
        // Retry with the manifest parser, which also accepts `3.0` for 3, and duplicate keys.
        let plain = parse(text).ok().and_then(|value| yaml::read(&value.to_string()).ok());
        plain.ok_or_else(|| ParseError::of(&error, text))
    })
}

/// Parses the text between two `---` separators. It holds concatenated JSON documents, one YAML document, or JSON
/// documents followed by one YAML document.
fn parse_concatenated(text: &str) -> Result<Vec<Value>, String> {
    if !text.trim_start().starts_with('{') {
        return Ok(vec![parse(text)?]);
    }
    let mut values = Vec::new();
    let mut stream = serde_json::Deserializer::from_str(text).into_iter::<Value>();
    while let Some(value) = stream.next() {
        match value {
            Ok(mut value) => {
                whole_numbers(&mut value);
                values.push(value);
            }
            Err(error) => {
                let rest = text.get(stream.byte_offset()..).unwrap_or_default();
                values.push(parse_yaml_fallback(text, rest, &error)?);
                break;
            }
        }
    }
    Ok(values)
}

/// Parses the remaining text as YAML after a JSON error, because YAML flow mappings also start with `{`.
fn parse_yaml_fallback(text: &str, rest: &str, error: &serde_json::Error) -> Result<Value, String> {
    if let Some(problem) = trailing_comma_message(text, error) {
        return Err(problem);
    }
    let is_meant_as_json = rest.trim_start().strip_prefix('{').is_some_and(|inner| inner.trim_start().starts_with('"'));
    parse(rest).map_err(|problem| if is_meant_as_json { format!("json: {error}") } else { problem })
}

/// Returns an error message if a JSON text has a trailing comma.
fn find_trailing_comma(text: &str) -> Option<String> {
    let is_json = text.trim_start().starts_with('{');
    // Parse into a `Value`, because `serde_json` does not report trailing commas in values that it skips.
    serde_json::from_str::<Value>(text).err().filter(|_| is_json).and_then(|error| trailing_comma_message(text, &error))
}

/// Returns kubectl's message if `error` is about a trailing comma. kubectl rejects such a comma in JSON, although it is
/// valid in YAML.
fn trailing_comma_message(text: &str, error: &serde_json::Error) -> Option<String> {
    if !error.to_string().starts_with("trailing comma") {
        return None;
    }
    let before = text.split_inclusive('\n').take(error.line().saturating_sub(1)).map(str::len);
    let offset = before.fold(error.column(), usize::saturating_add);
    let (found, expected) = match text.as_bytes().get(offset.saturating_sub(1)) {
        Some(b']') => (']', "value"),
        _ => ('}', "object key string"),
    };
    Some(format!(
        "json: offset {offset}: invalid character '{found}' looking for beginning of {expected}: remove the comma \
         before it (line {})",
        error.line()
    ))
}

/// Converts floats with integer values, such as `3.0`, to integers throughout `value`.
fn whole_numbers(value: &mut Value) {
    match value {
        Value::Number(number) if number.is_f64() => {
            if let Some(float) = number.as_f64() {
                *value = yaml::whole_number(float);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(whole_numbers),
        Value::Object(fields) => fields.values_mut().for_each(whole_numbers),
        _ => {}
    }
}

/// Formats a document as YAML like kubectl.
#[must_use]
pub fn to_yaml(value: &Value) -> String {
    yaml::write(value)
}

/// Splits a file at the lines that start with `---`. A separator line with other content yields an error.
fn sections(text: &str) -> Vec<Result<Section<'_>, SyntaxError>> {
    let mut sections = Vec::new();
    let mut start = 0_usize;
    let mut position = 0_usize;
    let mut first_line = 1_u64;
    for (number, line) in (1_u64..).zip(text.split_inclusive('\n')) {
        let end = position.saturating_add(line.len());
        if let Some(rest) = line.strip_prefix("---").map(str::trim) {
            sections.push(Ok(Section { text: &text[start..position], first_line }));
            if !rest.is_empty() && !rest.starts_with('#') {
                let message = format!("invalid Yaml document separator: {rest}");
                sections.push(Err(SyntaxError { line: number, message }));
            }
            start = end;
            first_line = number.saturating_add(1);
        }
        position = end;
    }
    sections.push(Ok(Section { text: &text[start..], first_line }));
    sections.retain(|section| !section.as_ref().is_ok_and(|section| section.text.trim().is_empty()));
    sections
}

fn flatten(
    value: Value,
    location: &SourceLocation,
    documents: &mut Vec<(Value, SourceLocation)>,
) -> Result<(), String> {
    let Value::Object(mut fields) = value else {
        return Err("error converting YAML to JSON: the document is not an object".to_owned());
    };
    let str_field = |field: &str| fields.get(field).and_then(Value::as_str).unwrap_or_default().to_owned();
    let api_version = str_field("apiVersion");
    let kind = str_field("kind");
    match (kind.strip_suffix("List"), fields.remove("items")) {
        (Some(kind), Some(Value::Array(items))) => (0..).zip(items).try_for_each(|(number, item)| {
            flatten(with_list_kind(item, &api_version, kind), &location.item(number), documents)
        }),
        (_, items) => {
            fields.extend(items.map(|items| ("items".to_owned(), items)));
            documents.push((Value::Object(fields), location.clone()));
            Ok(())
        }
    }
}

/// Sets the kind of an item of a typed list such as `ConfigMapList`, whose items may omit it.
fn with_list_kind(mut item: Value, api_version: &str, kind: &str) -> Value {
    if let Some(fields) = item.as_object_mut()
        && !kind.is_empty()
        && api_version.len().saturating_add(kind.len()) <= MAX_LIST_TYPE_BYTES
        && !fields.contains_key("kind")
        && !fields.contains_key("apiVersion")
    {
        fields.insert("apiVersion".to_owned(), api_version.into());
        fields.insert("kind".to_owned(), kind.into());
    }
    item
}

/// Returns a string from the metadata of a manifest, such as the name or namespace; empty if absent.
#[must_use]
pub fn meta<'a>(manifest: &'a Value, field: &str) -> &'a str {
    manifest.get("metadata").and_then(|meta| meta.get(field)).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the annotations of a manifest, and creates them if there are none.
pub fn annotations_mut(manifest: &mut Value) -> Option<&mut Map<String, Value>> {
    let metadata = object_if_null(manifest.as_object_mut()?.entry("metadata").or_insert(Value::Null));
    object_if_null(metadata.as_object_mut()?.entry("annotations").or_insert(Value::Null)).as_object_mut()
}

/// Removes the null fields of all objects in a value, as `kubectl apply` does before it creates an object. A server
/// would read `limits: {cpu: null}` as a limit of zero.
pub fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

/// Replaces null with an empty object, because a YAML key without a value, such as `annotations:`, is null.
fn object_if_null(value: &mut Value) -> &mut Value {
    if value.is_null() {
        *value = Value::Object(Map::new());
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    /// The expected values are those of `sigs.k8s.io/yaml`.
    #[test]
    fn numbers_follow_yaml_1_1() {
        for (text, expected) in [
            ("0400", json!(256)),
            ("0o17", json!(15)),
            ("0x1F", json!(31)),
            ("-010", json!(-8)),
            ("0", json!(0)),
            ("08", json!(8)),
            ("3.0", json!(3)),
            ("1e3", json!(1000)),
            ("400", json!(400)),
            ("1.50", json!(1.5)),
            ("\"0400\"", json!("0400")),
        ] {
            assert_eq!(parse(&format!("a: {text}")), Ok(json!({"a": expected})), "{text}");
        }
    }

    #[test]
    fn annotations_mut_replaces_null() {
        let mut manifest = json!({"metadata": {"annotations": null}});
        annotations_mut(&mut manifest).unwrap().insert("a".to_owned(), "b".into());
        assert_eq!(manifest, json!({"metadata": {"annotations": {"a": "b"}}}));
        assert!(annotations_mut(&mut json!({})).is_some() && annotations_mut(&mut json!({"metadata": 1})).is_none());
    }

    #[test]
    fn documents_and_lists_are_split() {
        let text = "# a comment\nkind: A\n---\n---\nkind: List\nitems:\n- kind: B\n- kind: C\n---\n{\"kind\": \"D\"}\n";
        let kinds: Vec<Value> = documents(text).unwrap().iter().map(|d| d["kind"].clone()).collect();
        assert_eq!(kinds, [json!("A"), json!("B"), json!("C"), json!("D")]);
    }

    #[test]
    fn lenient_parsing_continues_and_counts_lines_from_the_start_of_the_file() {
        let (documents, errors) = located_documents_lenient("kind: A\n---\nkind: B\na: b: c\n---\nkind: C\n---\n- 1\n");
        assert_eq!(documents.iter().map(|(_, location)| location.line("")).collect::<Vec<_>>(), [1, 6]);
        assert_eq!(errors.iter().map(|error| error.line).collect::<Vec<_>>(), [4, 8]);
    }

    #[test]
    fn last_duplicate_key_wins() {
        assert_eq!(documents("a: 1\na: 2\n").unwrap(), [json!({"a": 2})]);
    }

    #[test]
    fn invalid_yaml_is_rejected() {
        const SYNTAX: &str = "error converting YAML to JSON: yaml: ";
        const NOT_AN_OBJECT: &str = "error converting YAML to JSON: the document is not an object";
        for (text, expected) in
            [("a: b: c", SYNTAX), ("a: [1", SYNTAX), ("- 1", NOT_AN_OBJECT), ("just text", NOT_AN_OBJECT)]
        {
            let error = documents(text).unwrap_err();
            assert!(error.starts_with(expected), "{text:?}: {error}");
        }
        assert_eq!(documents(&" ".repeat(17 << 20)).unwrap_err(), "the file is larger than 16 MiB");
    }

    #[test]
    fn limits_apply_to_all_documents_and_files_together() {
        const COPIES: &str = "anchors and aliases expand to more than 64 MiB";
        // Each document copies a little more than 10 MiB.
        let document = format!("---\na: &a {}\nb: [{}]\n", "x".repeat(1 << 16), ["*a"; 160].join(","));
        assert_eq!(documents(&document.repeat(6)).unwrap().len(), 6);
        assert_eq!(documents(&document.repeat(7)).unwrap_err(), COPIES);
        assert_eq!(located_documents_lenient(&document.repeat(7)).1[0].message, COPIES);
        assert_eq!(typed::<Value>(&document.repeat(7)).unwrap_err().to_string(), COPIES);
        let mut used = Footprint::default();
        let results = [(); 7].map(|()| documents_within(&document, &mut used).is_ok());
        assert_eq!(results, [true, true, true, true, true, true, false]);
        // Small mappings need a hundred times their text, even without aliases.
        let mappings = format!("{{\"a\": [{}0]}}", "{\"\":0},".repeat(800_000));
        for error in [parse(&mappings).unwrap_err(), documents(&mappings).unwrap_err()] {
            assert!(error.contains("more than 384 MiB"), "{error}");
        }
    }

    #[test]
    fn typed_names_the_key_that_has_no_value() {
        type Map<T> = std::collections::BTreeMap<String, T>;
        for text in ["a: 1\nb:\nc: 1", "a: 1\nb: # later\n", "a: 1\nb: ~", "a: 1\nb: null", "{a: 1,\nb: , c: 1}"] {
            for error in [typed::<Map<String>>(text).unwrap_err(), typed::<Map<u8>>(text).unwrap_err()] {
                let error = error.to_string();
                assert!(error.starts_with("2:") && error.contains(": `b` has no value;"), "{text:?}: {error}");
            }
        }
        assert!(typed::<Vec<String>>("- a\n-\n- c").unwrap_err().to_string().contains("list item has no value"));
        assert!(!typed::<Map<Option<u8>>>("a:\nb: x").unwrap_err().to_string().contains("no value"));
    }

    #[test]
    fn blank_file_has_no_documents() {
        for text in ["", "\t", "\n---\n"] {
            assert_eq!(documents(text), Ok(Vec::new()), "{text:?}");
        }
    }

    /// The expected results are those of kubectl: the number of objects, or the start of its message.
    #[test]
    fn documents_match_kubectl() {
        const A: &str = r#"{"kind": "A", "port": 80.0}"#;
        for (text, expected) in [
            (format!("{A}{A}\n\n{A}"), Ok(3)),
            (format!("{A}\n---\nkind: A\nport: 80.0\n--- # a comment\n{A}\n---\n"), Ok(3)),
            (format!("{A}\n# a comment\n"), Ok(1)),
            ("{kind: A, port: 8e1,}".to_owned(), Ok(1)),
            (r#"{"kind": "AList", "apiVersion": "v1", "items": [{"port": 80.0}, {"port": 80}]}"#.to_owned(), Ok(2)),
            (
                "{\"kind\": \"A\",\n\"port\": 80,}".to_owned(),
                Err("json: offset 26: invalid character '}' looking for beginning of object key string"),
            ),
            (format!("{A} [1, 2,]"), Err("json: offset 35: invalid character ']' looking for beginning of value")),
            ("{\"kind\": \"A\"\n\"port\": 80}".to_owned(), Err("json: expected `,` or `}` at line 2")),
            ("--- {kind: A}".to_owned(), Err("invalid Yaml document separator: {kind: A}")),
        ] {
            match (documents(&text), expected) {
                (Ok(read), Ok(count)) => {
                    assert_eq!(read.len(), count, "{text}");
                    let with_list_kind = |value: &Value| value.get("apiVersion").is_none_or(|version| version == "v1");
                    let is_complete = |value: &Value| value["kind"] == "A" && value["port"].as_i64() == Some(80);
                    assert!(read.iter().all(|value| is_complete(value) && with_list_kind(value)), "{text}: {read:?}");
                }
                (Err(problem), Err(start)) => assert!(problem.starts_with(start), "{text}: {problem}"),
                (read, _) => panic!("{text}: {read:?}"),
            }
        }
    }

    #[test]
    fn typed_accepts_manifest_syntax() {
        type File = std::collections::BTreeMap<String, u16>;
        for text in ["a: 1\nb: 010", r#"{"a": 1.0, "b": 8}"#, "a: 2\na: 1\nb: 8", "---\na: 1\nb: 8\n"] {
            assert_eq!(typed::<File>(text), Ok(File::from([("a".to_owned(), 1), ("b".to_owned(), 8)])), "{text}");
        }
        assert_eq!(typed::<File>("a: 1\nb: x").unwrap_err().to_string().split(": ").next(), Some("2:4"));
        assert!(typed::<File>(r#"{"a": 1,}"#).unwrap_err().to_string().contains("remove the comma"));
    }
}
