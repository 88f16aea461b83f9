//! Makes up the next version of a chart, so that an upgrade can be tested without an old version. The next version has
//! the same files, with a higher chart version and app version.

use std::path::Path;

use anyhow::{anyhow, ensure};
use serde_json::Value;
use squall_api::{encoding, manifest};

use super::upgrade::{Upgrade, differs_from_installation};
use super::{output, volatile};

use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{Document, Input, Refusal, Target};

/// A version constraint that every version meets.
const ANY_VERSION: &str = ">=0.0.0-0";

/// Renders the next version of the chart whose files are `contents`.
pub async fn render(contents: &Contents, request: &Request, workspace: &Workspace) -> anyhow::Result<Vec<Document>> {
    output::of_contents(with_next_versions(contents)?, request, workspace).await
}

/// Returns the next version of `target`. `contents` holds the files of its chart. If the caller has already run
/// [`render`], `early` is the result.
pub async fn target(
    target: &mut Target,
    contents: &Contents,
    early: Option<anyhow::Result<Vec<Document>>>,
    request: &Request,
    workspace: &Workspace,
) -> anyhow::Result<Target> {
    if let Input::Chart(input) = &target.input
        && differs_from_installation(target, contents)
    {
        let upgrade = Upgrade { target, input, contents: with_next_versions(contents)?, installed: target, workspace };
        match upgrade.render().await {
            Ok([mut next, _]) => {
                ensure!(next.documents.len() == target.documents.len(), "that version has other objects");
                next.documents.iter_mut().for_each(|document| document.symbolic = None);
                return Ok(next);
            }
            Err(error) => match upgrade.refusal(error).await {
                Ok(refusal) => target.refusal = Some(Refusal { is_caused_by_change: false, ..refusal }),
                Err(error) => target.assumptions.push(format!("the chart keeps its generated values: {error:#}")),
            },
        }
    }
    let rendered = match early {
        Some(rendered) => rendered?,
        None => render(contents, request, workspace).await?,
    };
    let lines_up = rendered.iter().map(Document::kind).eq(target.documents.iter().map(Document::kind));
    ensure!(lines_up, "that version has other objects");

    let mut next = target.clone();
    for (document, rendered) in next.documents.iter_mut().zip(rendered) {
        document.json = rendered.json;
        document.symbolic = None;
    }
    volatile::stabilize(target, &mut next).await?;

    Ok(next)
}

fn with_next_versions(contents: &Contents) -> anyhow::Result<Contents> {
    let mut contents = contents.clone();
    for (path, bytes) in contents.files.iter_mut().filter(|(path, _)| is_definition(path)) {
        let parsed = encoding::text(bytes).ok().and_then(|text| manifest::parse(&text).ok());
        let mut definition = parsed.ok_or_else(|| anyhow!("{} cannot be read", path.display()))?;
        for field in ["version", "appVersion"] {
            if let Some(version) = definition.get_mut(field).filter(|version| !version.is_null()) {
                *version = next_patch(&version.as_str().map_or_else(|| version.to_string(), str::to_owned)).into();
            }
        }
        // Helm applies the alias and the condition of a dependency only to a subchart of a matching version. The
        // subcharts get new versions too, so accept any version.
        let dependencies = definition.get_mut("dependencies").and_then(Value::as_array_mut).into_iter().flatten();
        for version in dependencies.filter_map(|dependency| dependency.get_mut("version")) {
            *version = ANY_VERSION.into();
        }
        *bytes = definition.to_string().into_bytes();
    }
    Ok(contents)
}

/// Returns whether a file defines the chart or one of its subcharts.
fn is_definition(path: &Path) -> bool {
    let is_in_chart = path.ancestors().nth(2).is_none_or(|above| above.ends_with("charts"));
    is_in_chart && (path.ends_with("Chart.yaml") || path.ends_with("requirements.yaml"))
}

/// Returns the next patch version. A version without digits, such as `latest`, is kept, because it does not change
/// between releases.
fn next_patch(version: &str) -> String {
    let (core, suffix) = version.split_at(version.find(['-', '+']).unwrap_or(version.len()));
    let is_numeric = core.trim_start_matches('v').split('.').all(|part| part.parse::<u32>().is_ok());
    let last = core.rsplit_once('.').and_then(|(start, last)| Some((start, last.parse::<u64>().ok()?)));
    match last {
        _ if !version.contains(|c: char| c.is_ascii_digit()) => version.to_owned(),
        _ if !is_numeric => format!("{version}-1"),
        Some((start, patch)) if start.contains('.') => format!("{start}.{}{suffix}", patch.saturating_add(1)),
        Some(_) => format!("{core}.1{suffix}"),
        None => format!("{core}.0.1{suffix}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_patch_version_rises() {
        for (version, expected) in [
            ("1.4.9", "1.4.10"),
            ("v2.0.0-rc.1+build", "v2.0.1-rc.1+build"),
            ("1.27-alpine", "1.27.1-alpine"),
            ("16", "16.0.1"),
            ("3f9c2ab", "3f9c2ab-1"),
            ("latest", "latest"),
            ("", ""),
        ] {
            assert_eq!(next_patch(version), expected);
        }
    }
}
