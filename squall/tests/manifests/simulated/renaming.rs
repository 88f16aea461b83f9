//! Tests that names decide no verdict: no error may appear or disappear when a case is renamed in one of two ways.
//!
//! - Every workload, image and port gets a *meaningless* name. Cases with a well-known image are left out.
//! - Every workload, container, volume, file and namespace gets a *misleading* name, which suggests a purpose that it
//!   does not have. Images stay, so cases with a well-known image take part.
//!
//! A port that is named for metrics gets no requests, so an error that the note `wrong-guess` has announced may appear.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use regex::{Captures, Regex};
use serde_json::Value;
use squall_api::manifest;
use squall_tool_tests::Case;

use crate::SERIAL;

/// The cases whose well-known image is in a Job. Only workloads have profiles, so no profile reports that image.
const KNOWN_IMAGE_IN_JOB: [&str; 1] = ["unfinished-work/endless-container"];

/// Words that suggest a purpose, or that contain a keyword of the shell.
const MISLEADING_WORDS: [&str; 5] = ["returns", "upgrade", "data", "cache", "worker"];

/// The cases that are simulated after the renaming.
#[derive(Clone, Copy, PartialEq)]
enum Scope {
    ChangedProfiles,
    All,
}

#[tokio::test]
async fn names_in_profiles_decide_no_error() -> anyhow::Result<()> {
    check_all(async |case| with_meaningless_names(case, Scope::ChangedProfiles).await).await
}

/// Also finds a rule that reads a name by itself, instead of through the profile.
#[tokio::test]
#[ignore = "simulates every case once more; ./check full runs it"]
async fn names_decide_no_error() -> anyhow::Result<()> {
    check_all(async |case| with_meaningless_names(case, Scope::All).await).await
}

/// To save time, this test uses all words at once, and only the cases with more to rename than their workloads.
#[tokio::test]
async fn misleading_names_decide_no_error_of_an_application() -> anyhow::Result<()> {
    let has_more_names = Regex::new(r"volumeMounts:|initContainers:|command:|\.default\.")?;
    check_all(async |case| {
        if !tests_application(case) || !case.files.values().any(|text| has_more_names.is_match(text)) {
            return Ok(None);
        }
        with_misleading_names(case, &MISLEADING_WORDS.join("-")).await
    })
    .await
}

/// Also finds a word whose effect another word cancels, as `cache` could for `data`.
#[tokio::test]
#[ignore = "simulates every application once for each word; ./check full runs it"]
async fn no_misleading_word_decides_an_error_of_an_application() -> anyhow::Result<()> {
    for word in MISLEADING_WORDS {
        check_all(
            async |case| if tests_application(case) { with_misleading_names(case, word).await } else { Ok(None) },
        )
        .await?;
    }
    Ok(())
}

fn tests_application(case: &Case) -> bool {
    case.flags.iter().flat_map(|flag| flag.split(',')).any(|check| ["application", "cold-start"].contains(&check))
}

async fn check_all(violation: impl AsyncFn(&Case) -> anyhow::Result<Option<String>>) -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let (cases, violation) = (Case::all()?, &violation);
    let results = stream::iter(&cases).map(|case| async move { violation(case).await.context(case.id.clone()) });
    let results: Vec<_> = results.buffered(std::thread::available_parallelism()?.get()).try_collect().await?;
    let violations: Vec<String> = results.into_iter().flatten().collect();
    ensure!(violations.is_empty(), "names decide the errors of these cases:\n{}", violations.join("\n"));
    Ok(())
}

async fn with_meaningless_names(case: &Case, scope: Scope) -> anyhow::Result<Option<String>> {
    let renamed = renamed(case)?;
    let profiles = profiles(case).await?;
    let is_known = profiles.iter().any(|fact| fact.ends_with("known image")) || KNOWN_IMAGE_IN_JOB.contains(&&*case.id);
    if is_known || (scope == Scope::ChangedProfiles && self::profiles(&renamed).await? == profiles) {
        return Ok(None);
    }
    violation(case, &renamed).await
}

async fn with_misleading_names(case: &Case, prefix: &str) -> anyhow::Result<Option<String>> {
    let violation = violation(case, &prefixed(case, prefix)?).await?;
    Ok(violation.map(|text| format!("{text}, with names that start with {prefix}")))
}

/// Describes how the errors of a case change with its names; `None` if they stay the same.
async fn violation(case: &Case, renamed: &Case) -> anyhow::Result<Option<String>> {
    let snapshot = fs::read_to_string(&case.snapshot)?;
    let mut before: Vec<&str> =
        snapshot.lines().filter_map(|line| line.strip_prefix("ERROR ")?.split([':', ' ']).next()).collect();
    let conditional = snapshot.lines().filter(|line| line.starts_with("NOTE wrong-guess: "));
    let announced: Vec<&str> =
        conditional.filter_map(|line| line.rsplit(": ").next()).flat_map(|rules| rules.split(", ")).collect();
    let run = renamed.run("simulation").await?;
    if run.exit_code > 1 {
        return Ok(Some(format!("{}: no verdict: {}", case.id, run.report["sentence"])));
    }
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

/// Returns the case in the namespace `prefix`. Each name is rotated by 13 letters, and starts with `prefix`.
fn prefixed(case: &Case, prefix: &str) -> anyhow::Result<Case> {
    let mut names = OwnNames::default();
    let documents = case.files.values().filter_map(|text| manifest::located_documents(text).ok()).flatten();
    documents.for_each(|(document, _)| names.collect(&document, ""));
    // A real image expects its files in certain directories.
    let fixed_directory = if names.has_real_image { r"|\B(?:/[\w.-]+)+" } else { "" };
    let token = Regex::new(&format!(
        r"(?x) (?:apiVersion|appProtocol|image|role):\s[^\s,]+ | \w+://
        | (?<before_namespace>namespace:\s|\.|metadata\.name:\s|kind:\sNamespace\nmetadata:\s+\{{?name:\s) default\b
        {fixed_directory}
        | (?<word>\w[\w-]*) (?<colon>:\s)?"
    ))?;
    let file = Regex::new(r"([\w-]+)\.(conf|ini|json|log|toml|txt|yaml)\b")?;
    let new_name = |name: &str| format!("{prefix}-{}", name.chars().map(rotated).collect::<String>());
    let mut renamed = case.clone();
    renamed.flags.extend(["--namespace".to_owned(), prefix.to_owned()]);
    for text in renamed.files.values_mut() {
        let with_files = file.replace_all(text, |captures: &Captures<'_>| match &captures[1] {
            stem if names.programs.contains(stem) => captures[0].to_owned(),
            stem => format!("{}.{}", new_name(stem), &captures[2]),
        });
        let rename = |captures: &Captures<'_>| {
            let may_be_name = captures.name("colon").is_none() || is_key_in_facts(&with_files, captures);
            match (captures.name("before_namespace"), captures.name("word")) {
                (Some(before), _) => format!("{}{prefix}", before.as_str()),
                (_, Some(word)) if may_be_name && names.contains(word.as_str()) => new_name(&captures[0]),
                _ => captures[0].to_owned(),
            }
        };
        *text = token.replace_all(&with_files, rename).into_owned();
    }
    Ok(renamed)
}

/// The names that the author of a case was free to choose.
#[derive(Default)]
struct OwnNames {
    names: BTreeSet<String>,
    /// The words of real images and of commands, which stay. A container is often named after its program or subcommand.
    programs: BTreeSet<String>,
    has_real_image: bool,
}

impl OwnNames {
    fn collect(&mut self, value: &Value, field: &str) {
        let is_named = ["metadata", "containers", "initContainers", "volumes"].contains(&field);
        let own = [value["name"].as_str().filter(|_| is_named), value["namespace"].as_str()];
        let is_own = |name: &&str| *name != "default" && !name.starts_with("kube-");
        self.names.extend(own.into_iter().flatten().filter(is_own).map(str::to_owned));

        let real_image = value["image"].as_str().filter(|it| !it.starts_with("acme/") && !it.starts_with("shop/"));
        self.has_real_image |= real_image.is_some();
        let command = value.as_str().filter(|_| ["command", "args"].contains(&field)).unwrap_or_default();
        let words = real_image.unwrap_or_default().split(['/', ':']).chain(command.split_whitespace());
        self.programs.extend(words.map(str::to_owned));

        value.as_array().into_iter().flatten().for_each(|item| self.collect(item, field));
        value.as_object().into_iter().flatten().for_each(|(field, child)| self.collect(child, field));
    }

    /// Returns whether a word is a name, a misspelled name, or derived from a name, as `db-0` is from `db`.
    fn contains(&self, word: &str) -> bool {
        let is_derived = |name: &str| word.strip_prefix(name).is_some_and(|it| it.is_empty() || it.starts_with('-'));
        !self.programs.contains(word.split('-').next().unwrap_or(word))
            && !self.programs.contains(word)
            && self.names.iter().any(|name| is_derived(name) || is_misspelling(word, name))
    }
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
