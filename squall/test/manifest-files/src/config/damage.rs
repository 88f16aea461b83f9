//! Compares the old and new [`Texts`] (field values) of an object, and finds likely templating mistakes.

use base64::prelude::{BASE64_STANDARD, Engine};

use super::syntax::{self, TEMPLATE_FLAWS};
use super::texts::{self, Shape, Text, Texts, code_lines, unquoted};

/// The longest text that is examined.
pub const MAX_TEXT_LEN: usize = 256 << 10;
/// The maximum nesting depth of embedded files, such as JSON inside a YAML file inside a ConfigMap.
const MAX_DEPTH: usize = 3;

/// A description of a likely templating mistake in a field. It never quotes the field's value, which may be secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// The JSON pointer of the field.
    pub pointer: String,
    /// The subject of the description, such as `` `host` in `app.yaml` ``.
    pub subject: String,
    /// The rest of the sentence, such as `becomes empty`.
    pub problem: String,
}

/// Returns the damage that `new` has and `old` does not.
#[must_use]
pub fn damages(old: &Texts, new: &Texts) -> Vec<Damage> {
    compare(old, new, 0)
}

fn compare(old: &Texts, new: &Texts, depth: usize) -> Vec<Damage> {
    let mut all = Vec::new();
    for (path, text) in new.iter().filter(|(_, text)| text.value.len() <= MAX_TEXT_LEN) {
        let before = old.get(path);
        if before.is_some_and(|before| before.value == text.value && (depth == 0 || before.shape == text.shape)) {
            continue;
        }
        let subject = format!("`{}`", path.trim_start_matches("spec.template.spec."));
        let damage = |subject, problem| Damage { pointer: text.pointer.clone(), subject, problem };
        let (old_text, new_text) = (before.map(|it| it.value.as_str()), text.value.as_str());
        let whole = before
            .and_then(|before| changed_value(before, text))
            .or_else(|| lost_children(old, path, text).filter(|_| depth > 0))
            .map(str::to_owned)
            .or_else(|| syntax::of_format(path, new_text, old_text).filter(|_| depth == 0 || new_text.contains('\n')));
        if let Some(problem) = whole {
            all.push(damage(subject, problem));
            continue;
        }
        let tree = syntax::tree(new_text);
        let inner = match &tree {
            _ if depth == MAX_DEPTH => Vec::new(),
            Some(tree) => {
                let before = old_text.and_then(syntax::tree).map(|it| texts::of_tree(&it));
                compare(&before.unwrap_or_default(), &texts::of_tree(tree), depth + 1)
            }
            None if text.shape == Shape::List || new_text.contains([' ', '\n']) => {
                compare(&texts::of_lines(old_text.unwrap_or_default()), &texts::of_lines(new_text), MAX_DEPTH)
            }
            None => Vec::new(),
        };
        if inner.is_empty() && tree.is_none() {
            all.extend(new_flaw(path, old_text, new_text).map(|problem| damage(subject.clone(), problem.to_owned())));
        }
        all.extend(inner.into_iter().map(|it| damage(format!("{} in {subject}", it.subject), it.problem)));
    }
    all
}

/// Describes a new value that is a mangled form of the old one.
fn changed_value(before: &Text, after: &Text) -> Option<&'static str> {
    let (old, new) = (before.value.as_str(), after.value.as_str());
    let is_binary = |text: &str| text.contains(char::REPLACEMENT_CHARACTER);
    let is_word = !old.contains(char::is_whitespace);
    Some(match () {
        () if old.trim().is_empty() => return None,
        () if new.trim().is_empty() && after.shape != Shape::List => "becomes empty",
        () if old == new => match after.shape {
            Shape::String => "keeps its value, but becomes a string",
            Shape::Literal => "keeps its value, but is no longer a string",
            Shape::List => "keeps its value, but becomes a list",
        },
        () if after.shape == Shape::List && has_unsplit_flag(new) && !has_unsplit_flag(old) => {
            "has a flag and its value in one argument, without `=`"
        }

        () if BASE64_STANDARD.encode(old) == new => "is encoded in base64 once more than before",
        () if BASE64_STANDARD.encode(new) == old || (is_binary(new) && !is_binary(old)) => {
            "is encoded in base64 once less than before"
        }
        () if unquoted(new.trim()) == Some(old.trim()) => "gains quotes that are part of the value",
        () if is_word && new.trim() == old => "gains white space that is part of the value",
        () if new.starts_with(['|', '>']) && code_lines(new).skip(1).eq(code_lines(old)) => {
            "starts with the marker of a YAML block"
        }
        () if after.shape != Shape::List
            && new.strip_prefix('[').and_then(|it| it.strip_suffix(']')) == Some(&old.replace([',', '\n'], " ")) =>
        {
            "becomes a list in Go's own notation"
        }
        () if old.trim().contains('\n') && old.trim().replace('\n', " ") == new.trim() => {
            "has its lines or items joined into one"
        }
        () => return None,
    })
}

/// Describes a file section that turns into a single value, usually because of wrong indentation.
fn lost_children(old: &Texts, path: &str, text: &Text) -> Option<&'static str> {
    let was_section =
        !text.pointer.is_empty() && (has_below(old, &format!("{path}.")) || has_below(old, &format!("{path}[")));
    (was_section && text.shape != Shape::List && (text.value.is_empty() || text.value.contains(':'))).then_some(
        if text.value.is_empty() { "loses everything below it" } else { "turns from a section into a string" },
    )
}

fn has_below(texts: &Texts, start: &str) -> bool {
    texts.range(start.to_owned()..).next().is_some_and(|(path, _)| path.starts_with(start))
}

fn has_unsplit_flag(arguments: &str) -> bool {
    let mut flags = arguments.lines().filter_map(|line| line.strip_prefix("--")?.split_once(' '));
    !arguments.contains("\\\n") && flags.any(|(name, _)| texts::is_name(name))
}

fn new_flaw(path: &str, old: Option<&str>, new: &str) -> Option<&'static str> {
    if old.is_none() && new.is_empty() && path.starts_with("--") {
        return Some("is added without a value");
    }
    let [old, new] = [old.unwrap_or_default(), new].map(|text| Vec::from_iter(code_lines(text)).join("\n"));
    TEMPLATE_FLAWS.iter().find(|flaw| (flaw.is_in)(&new) && !(flaw.is_in)(&old)).map(|flaw| flaw.problem)
}
