//! Finds the texts that a chart derives from secret values, with `urlquery`, `sha256sum` or any other function.
//!
//! A rendered line is public if it consists of the chart's own words, or if it is the same with other secret values.
//! Every other line counts as derived. So if a chart rejects the other values, more is masked, never less.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashSet};

use serde_json::{Value, json};
use squall_api::patch::Patch;
use squall_collections::Order;
use squall_manifest_files::target::{Document, Input, Target};
use squall_why::masking::values_in_file;

/// A shorter text is a part of many others by chance.
const MIN_LEN: usize = 4;

/// Returns the derived lines of a target, and the words in them that a message may quote on their own. `secrets` are
/// the secret values of the whole test.
pub async fn texts(target: &Target, secrets: &BTreeSet<String>) -> BTreeSet<String> {
    let Input::Chart(chart) = &target.input else { return BTreeSet::new() };
    let (mut used, mut values) = (BTreeSet::new(), json!({}));
    let mut is_secret = |value: &str| {
        let secret = secrets.get(value);
        used.extend(secret.map(String::as_str));
        secret.is_some()
    };
    let set = Vec::from_iter(chart.options.set.iter().map(|list| altered_assignments(list, &mut is_secret)));
    for layer in chart.user_values().unwrap_or_default().into_iter().filter(Value::is_object) {
        // A merge patch cannot fail.
        Patch::Merge(layer).apply(&mut values, None).ok();
    }
    let mut given = BTreeSet::from_iter(chart.options.set.iter().chain(&chart.options.set_string).cloned());
    add_fields(&values, &mut given);
    alter_values(&mut values, &mut is_secret);
    if used.is_empty() {
        return BTreeSet::new();
    }

    let literals = Literals::of(used.iter().copied().map(str::to_owned));
    let given = literals.removed_from(&Vec::from_iter(given).join("\n"));
    // If the chart's files cannot be read, only the second rendering can clear a line.
    let source = [&chart.text().unwrap_or_default(), &given, chart.release(), &target.namespace, "Helm"].join("\n");
    let mut vocabulary: HashSet<&str> = words(&source).collect();
    let all_secrets = Vec::from_iter(used.iter().copied()).join("\n").to_lowercase();
    let is_public = |line: &str| {
        let rest = literals.removed_from(line);
        // A secret may consist of words that the chart has too.
        words(&rest).all(|word| vocabulary.contains(word))
            && (!words(&rest).any(|word| all_secrets.contains(&word.to_lowercase())) || source.contains(line))
    };
    let mut derived = rendered_lines(target);
    derived.retain(|line| !is_public(line));
    if derived.is_empty() {
        return derived;
    }

    let mut others = BTreeSet::new();
    match chart.render(target, &values, set).await {
        Ok(Ok(documents)) => documents.iter().for_each(|document| add_fields(&document.json, &mut others)),
        Ok(Err(message)) => add_text(text_of_template(&message), &mut others),
        Err(_) => {}
    }
    let other_literals = Literals::of(used.iter().copied().map(altered));
    let others = BTreeSet::from_iter(others.iter().map(|line| other_literals.removed_from(line)));
    derived.retain(|line| !others.contains(&literals.removed_from(line)));
    vocabulary.extend(others.iter().flat_map(|line| words(line)));
    let is_distinct = |word: &&str| word.len() >= MIN_LEN && !vocabulary.contains(word);
    let quotable = Vec::from_iter(derived.iter().flat_map(|line| words(line)).filter(is_distinct).map(str::to_owned));
    derived.extend(quotable);
    derived
}

/// The lines of the secret values, longest first. The masker finds these as they are, and leaves the text around them
/// readable.
struct Literals(Vec<String>);

impl Literals {
    fn of(secrets: impl Iterator<Item = String>) -> Self {
        let mut lines = Vec::new();
        for secret in secrets {
            lines.extend(secret.lines().map(str::trim).filter(|line| line.len() >= MIN_LEN).map(str::to_owned));
        }
        lines.order_by_key(|line| Reverse(line.len()));
        Self(lines)
    }

    fn removed_from(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, literal| text.replace(literal, " "))
    }
}

/// Returns the lines that the chart has rendered. Secrets are left out, because all their values are masked.
fn rendered_lines(target: &Target) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    let is_rendered = |it: &&Document| it.lender.is_none() && it.stand_in.is_none() && it.kind() != "Secret";
    target.all_documents().filter(is_rendered).for_each(|document| add_fields(&document.json, &mut lines));
    let messages = target.errors.iter().map(|it| &it.message).chain(target.refusal.iter().map(|it| &it.message));
    messages.for_each(|message| add_text(text_of_template(message), &mut lines));
    lines
}

/// Returns the part of Helm's error that a template has passed to `fail` or `required`.
fn text_of_template(message: &str) -> &str {
    let text = message.split_once("execution error at (").and_then(|(_, rest)| rest.split_once("): "));
    text.and_then(|(_, text)| text.split("Use --debug flag").next()).unwrap_or_default()
}

fn add_fields(value: &Value, lines: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            lines.extend(fields.keys().cloned());
            fields.values().for_each(|field| add_fields(field, lines));
        }
        Value::Array(items) => items.iter().for_each(|item| add_fields(item, lines)),
        Value::String(text) => add_text(text, lines),
        Value::Number(number) => lines.extend(Some(number.to_string()).filter(|text| text.len() >= MIN_LEN)),
        Value::Null | Value::Bool(_) => {}
    }
}

/// Adds the lines of a text. If it is a file, also adds the values in it, which a diff may format anew.
fn add_text(text: &str, lines: &mut BTreeSet<String>) {
    let may_be_file = text.contains('\n') || text.starts_with(['{', '[']);
    let values = if may_be_file { values_in_file(text) } else { Vec::new() };
    let texts = values.iter().map(String::as_str).chain([text]);
    lines.extend(texts.flat_map(str::lines).map(|line| line.trim().to_owned()));
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// Returns an argument of `--set` in which the secret values are [`altered`].
fn altered_assignments(list: &str, is_secret: &mut dyn FnMut(&str) -> bool) -> String {
    let assignment = |part: &str| {
        let (name, value) = part.split_at(part.find('=').map_or(0, |end| end + 1));
        let plain = value.trim_matches(['{', '}']).replace('\0', ",");
        if is_secret(&plain) { format!("{name}{}", altered(value)) } else { part.to_owned() }
    };
    Vec::from_iter(list.replace("\\,", "\0").split(',').map(assignment)).join(",").replace('\0', "\\,")
}

fn alter_values(value: &mut Value, is_secret: &mut dyn FnMut(&str) -> bool) {
    match value {
        Value::Object(fields) => fields.values_mut().for_each(|field| alter_values(field, is_secret)),
        Value::Array(items) => items.iter_mut().for_each(|item| alter_values(item, is_secret)),
        Value::String(text) if is_secret(text) => *text = altered(text),
        Value::Number(number) if is_secret(&number.to_string()) => {
            *number = altered(&number.to_string()).parse().unwrap_or_else(|_| 1.into());
        }
        Value::String(_) | Value::Number(_) | Value::Null | Value::Bool(_) => {}
    }
}

/// Changes every letter and digit. The length, the case and the punctuation stay, and a hexadecimal number remains
/// one, so that most charts accept the result.
fn altered(value: &str) -> String {
    let next = |letter: char| match letter {
        '9' => '1',
        'f' => 'a',
        'F' => 'A',
        'z' => 'g',
        'Z' => 'G',
        _ if letter.is_ascii_alphanumeric() => (letter..='z').nth(1).unwrap_or(letter),
        _ if letter.is_alphanumeric() => 'x',
        _ => letter,
    };
    value.chars().map(next).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_secret_values_are_altered_and_keep_their_form() {
        for (list, expected) in [
            ("pw=Fz9/é-0a", "pw=Ag1/x-1b"),
            ("tag=public,db.pw=a=b", "tag=public,db.pw=b=c"),
            (r"pw=a\,b,all={c,public,d}", r"pw=b\,c,all={d,public,e}"),
        ] {
            assert_eq!(altered_assignments(list, &mut |value| value != "public"), expected);
        }
    }
}
