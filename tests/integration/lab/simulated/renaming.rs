//! Tests that names decide no verdict. Every workload, image and port of each case gets a name without a meaning. No
//! error may appear or disappear, unless the profile of the original reports a well-known image. A port
//! that is named for metrics gets no requests, so an error that the note `wrong-guess` has announced may appear.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use regex::{Captures, Regex};
use serde_json::Value;
use squall_api::manifest;
use squall_tests::rule_case::Case;

use crate::SERIAL;

/// The cases whose well-known image is in a Job. Only workloads have profiles, so no profile reports that image.
const KNOWN_IMAGE_IN_JOB: [&str; 1] = ["unfinished-work/endless-container"];

/// The cases that are simulated after the renaming.
#[derive(Clone, Copy, PartialEq)]
enum Scope {
    ChangedProfiles,
    All,
}

#[tokio::test]
async fn names_in_profiles_decide_no_error() -> anyhow::Result<()> {
    check_all(Scope::ChangedProfiles).await
}

/// Also finds a rule that reads a name by itself, instead of through the profile.
#[tokio::test]
#[ignore = "simulates every case once more; ./check full runs it"]
async fn names_decide_no_error() -> anyhow::Result<()> {
    check_all(Scope::All).await
}

async fn check_all(scope: Scope) -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let cases = Case::all()?;
    let results = stream::iter(&cases).map(|case| async move { violation(case, scope).await.context(case.id.clone()) });
    let results: Vec<_> = results.buffered(std::thread::available_parallelism()?.get()).try_collect().await?;
    let violations: Vec<String> = results.into_iter().flatten().collect();
    ensure!(violations.is_empty(), "names decide the errors of these cases:\n{}", violations.join("\n"));
    Ok(())
}

/// Describes how the errors of a case change with its names; `None` if they stay the same.
async fn violation(case: &Case, scope: Scope) -> anyhow::Result<Option<String>> {
    let renamed = renamed(case)?;
    let profiles = profiles(case).await?;
    let is_known = profiles.iter().any(|fact| fact.ends_with("known image")) || KNOWN_IMAGE_IN_JOB.contains(&&*case.id);
    if is_known || (scope == Scope::ChangedProfiles && self::profiles(&renamed).await? == profiles) {
        return Ok(None);
    }
    let snapshot = fs::read_to_string(&case.snapshot)?;
    let mut before: Vec<&str> =
        snapshot.lines().filter_map(|line| line.strip_prefix("ERROR ")?.split(':').next()).collect();
    let conditional = snapshot.lines().filter(|line| line.starts_with("NOTE wrong-guess: "));
    let announced: Vec<&str> =
        conditional.filter_map(|line| line.rsplit(": ").next()).flat_map(|rules| rules.split(", ")).collect();
    let run = renamed.run("simulation").await?;
    let errors = run.list("findings").filter(|finding| finding["severity"] == "error");
    let mut after: Vec<&str> = errors.filter_map(|error| error["rule"].as_str()).collect();
    after.retain(|rule| before.contains(rule) || !announced.contains(rule));
    before.sort_unstable();
    after.sort_unstable();
    Ok((before != after).then(|| format!("{}: {before:?} became {after:?}", case.id)))
}

/// Returns the value and the evidence of each fact about each workload.
async fn profiles(case: &Case) -> anyhow::Result<Vec<String>> {
    let output = case.output("--explain profiles").await?;
    ensure!(output.code == 0, "{output:?}");
    let fact = Regex::new(r"(?m)^  \S.*?: ([^:]+ \([a-z ]+): ")?;
    Ok(fact.captures_iter(&output.stdout).map(|captures| captures[1].to_owned()).collect())
}

/// Returns the case with each word of its names rotated by 13 letters, wherever the word is used. A misspelled word is
/// rotated too, so that it stays a misspelling.
fn renamed(case: &Case) -> anyhow::Result<Case> {
    let mut names = BTreeSet::new();
    // Some cases are about a file that cannot be parsed.
    let documents = case.files.values().filter_map(|text| manifest::located_documents(text).ok()).flatten();
    documents.for_each(|(document, _)| collect_names(&document, "", &mut names));
    let words: BTreeSet<&str> = names.iter().flat_map(|name| name.split(|c: char| !c.is_ascii_lowercase())).collect();
    let is_name = |word: &str| word.len() > 1 && words.iter().any(|own| *own == word || is_misspelling(word, own));
    // The first alternative matches what is no name: a field that has a fixed vocabulary, or the scheme of a URL.
    let token = Regex::new(r"((?:apiVersion|appProtocol|role): [\w./-]+|\w+://)|([A-Za-z]+)(:\s)?")?;
    let mut renamed = case.clone();
    for text in renamed.files.values_mut() {
        let rename = |captures: &Captures<'_>| match captures.get(2).map(|word| word.as_str()) {
            // Of the keys, only those in the facts about an app are names.
            Some(word) if is_name(word) && (captures.get(3).is_none() || is_key_in_facts(text, captures)) => {
                captures[0].chars().map(rotated).collect()
            }
            _ => captures[0].to_owned(),
        };
        *text = token.replace_all(text, rename).into_owned();
    }
    Ok(renamed)
}

/// Collects the names of the workloads, images and ports below a field.
fn collect_names(value: &Value, field: &str, names: &mut BTreeSet<String>) {
    let is_workload = !value["spec"]["template"].is_null() || !value["spec"]["jobTemplate"].is_null();
    let own = [
        value["metadata"]["name"].as_str().filter(|_| is_workload),
        value["image"].as_str().and_then(|image| image.split(':').next()),
        value["name"].as_str().filter(|_| field == "ports"),
    ];
    names.extend(own.into_iter().flatten().map(str::to_owned));
    value.as_array().into_iter().flatten().for_each(|item| collect_names(item, field, names));
    value.as_object().into_iter().flatten().for_each(|(field, child)| collect_names(child, field, names));
}

fn is_key_in_facts(text: &str, captures: &Captures<'_>) -> bool {
    let before = &text[..captures.get(0).map_or(0, |token| token.start())];
    before.lines().any(|line| line.starts_with("apps:"))
        || before.lines().last().is_some_and(|line| line.contains("squall.dev/"))
}

/// Whether a word has the letters of `name` in another order, or one letter more or fewer.
fn is_misspelling(word: &str, name: &str) -> bool {
    let lacks = |one: &str, other: &str| {
        one.chars().filter(|c| one.matches(*c).count() > other.matches(*c).count()).collect::<BTreeSet<_>>().len()
    };
    name.len() > 3
        && word.len().abs_diff(name.len()) <= 1
        && word.get(..1) == name.get(..1)
        && lacks(word, name) + lacks(name, word) <= 1
}

fn rotated(letter: char) -> char {
    match u8::try_from(letter) {
        Ok(byte @ b'a'..=b'z') => char::from(b'a' + (byte - b'a' + 13) % 26),
        _ => letter,
    }
}
