//! Reads one file that may contain plain manifests.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use squall_client::files;

use super::classify::{self, Class};
use crate::sources::entry::Entry;
use crate::sources::placeholders::{self, Assumed};
use crate::sources::request::Request;
use crate::sources::walk::STDIN;
use crate::sources::{appearance, download, generator, paths, separators, template, workload};
use crate::target::{Document, Location, ReadError, Skipped};

/// The name of standard input in reports.
const STDIN_NAME: &str = "STDIN";

/// A file with manifests.
#[derive(Debug, Default)]
pub struct ManifestFile {
    /// The path, as reports show it.
    pub path: PathBuf,
    /// The objects, with their placeholders filled in.
    pub documents: Vec<Document>,
    /// The errors in reading or parsing the file.
    pub errors: Vec<ReadError>,
    /// The values that its placeholders were given.
    pub assumed: Assumed,
    /// The size of the text.
    pub bytes: usize,
}

/// What a file contains.
pub enum Content {
    /// Manifests, which may be broken.
    Manifests(ManifestFile),
    /// Something that may contain workloads and cannot be tested.
    Skipped(Skipped),
    /// Something that looks like a manifest but has no effect, for this reason.
    Inert(&'static str),
    /// Something else.
    Other,
}

/// Reads a file. If the user named the file, all of its content counts as manifests.
pub fn read(entry: &Entry, request: &Request) -> Content {
    let file = if entry.path == Path::new(STDIN) { STDIN_NAME.to_owned() } else { entry.path.display().to_string() };
    if (entry.is_named || generator::is_helmfile(&entry.path))
        && appearance::is_helmfile_text(&appearance::sample(&entry.path))
    {
        return Content::Skipped(paths::skipped("helmfile", &entry.path, generator::NOT_ALLOWED.to_owned()));
    }
    if !entry.is_named && !appearance::has_manifest_extension(&entry.path) {
        return unrendered(file, &appearance::sample(&entry.path));
    }
    let text = match read_text(entry) {
        Ok(text) => text,
        Err(error) => return unreadable(entry, file, &error),
    };
    if !entry.is_named && classify::is_obviously_other(&text) {
        return Content::Other;
    }
    let admit = |text: &str| request.boundary.aliases.admit(&file, text);
    if let Err(error) = admit(&text).and_then(|()| placeholders::masked(&text).map_or(Ok(()), |text| admit(&text))) {
        return unreadable(entry, file, &error);
    }
    let (located, mut errors) = placeholders::parse_with_placeholders(&text);
    let mut documents: Vec<Document> =
        located.into_iter().map(|(json, position)| Document::parsed(json, &file, position)).collect();
    if !entry.is_named {
        match classify::classify(&entry.path, &text, &documents, &errors) {
            Class::Manifest => documents.retain(|document| !classify::is_tool_configuration(document)),
            Class::Template | Class::Generator => return unrendered(file, &text),
            // If a `---` is missing, the keys of this object may have overwritten those of a real manifest. Keep the
            // file, so that the missing `---` is reported.
            Class::Inert(_) if !separators::missing(&text).is_empty() => documents.clear(),
            Class::Inert(reason) => return Content::Inert(reason),
            Class::Other => return Content::Other,
        }
    }
    errors.extend(separators::missing(&text));
    let assumed = placeholders::fill(&mut documents, request);
    let errors = errors
        .into_iter()
        .map(|error| ReadError { location: Location { file: file.clone(), line: error.line }, message: error.message });
    Content::Manifests(ManifestFile {
        path: PathBuf::from(&file),
        documents,
        errors: errors.collect(),
        assumed,
        bytes: text.len(),
    })
}

/// Returns the text on standard input. It is read once, so that a second test gets it too.
pub fn standard_input() -> io::Result<String> {
    static TEXT: LazyLock<io::Result<String>> = LazyLock::new(|| files::text_of(io::stdin()));
    TEXT.as_ref().cloned().map_err(|error| io::Error::new(error.kind(), error.to_string()))
}

fn read_text(entry: &Entry) -> io::Result<String> {
    match entry.path.to_str().filter(|_| entry.is_named) {
        Some(STDIN) => standard_input(),
        Some(url) if download::is_url(url) => download::text(url).map_err(io::Error::other),
        _ => files::text(&entry.path),
    }
}

fn unreadable(entry: &Entry, file: String, error: &io::Error) -> Content {
    let message = format!("the file cannot be read: {error}");
    let is_bad_content = matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::FileTooLarge);
    if entry.is_named || is_bad_content && appearance::resembles_manifest(&appearance::sample(&entry.path)) {
        let errors = vec![ReadError { location: Location { file: file.clone(), line: 1 }, message }];
        Content::Manifests(ManifestFile { path: PathBuf::from(file), errors, ..ManifestFile::default() })
    } else if is_bad_content {
        Content::Other
    } else {
        Content::Skipped(paths::skipped("file", &entry.path, message))
    }
}

/// Skips a file that needs another tool to render it, or that lacks the extension of a manifest.
fn unrendered(file: String, text: &str) -> Content {
    let is_workload = |line: &str| template::top_level_value(line, "kind").is_some_and(workload::is_workload_kind);
    let line = text.lines().position(is_workload).map_or(1, |index| index as u64 + 1);
    let (documents, errors) = placeholders::parse_with_placeholders(text);
    let is_readable =
        errors.is_empty() && !text.contains("{{") && documents.iter().any(|(it, _)| it["kind"].is_string());
    let reason = if is_readable && !appearance::has_manifest_extension(Path::new(&file)) {
        let name = paths::as_shell_argument(&file);
        format!("its name does not end in .yaml, .yml or .json; run `squall test {name}`, or list it in squall.yaml")
    } else {
        "another tool has to render it; pass the result to `squall test -`, or exclude the file".to_owned()
    };
    Content::Skipped(Skipped { what: format!("template {file}"), location: Location { file, line }, reason })
}
