//! The assignments of `--set`, which override every values file.

use serde_json::Value;
use squall_manifest_files::change::{Change, escape};

/// One `KEY=VALUE`.
#[derive(Debug, PartialEq, Eq)]
pub struct Setting<'a> {
    /// The whole assignment.
    pub text: &'a str,
    pub key: &'a str,
    /// The JSON pointer of the value. If the key leads into a list, this is the pointer of the list.
    pub pointer: String,
}

impl Setting<'_> {
    /// Converts the assignment to a [`Change`] of the chart's values. Returns `None` for a list or a list item.
    pub fn change(&self) -> Option<Change> {
        let text =
            self.text.get(self.key.len() + 1..).filter(|text| !text.starts_with('{') && !self.key.contains('['))?;
        let value = text.parse::<Value>().unwrap_or_else(|_| text.into());
        Some(Change::set(&self.pointer, value))
    }
}

/// Splits the arguments of `--set` into assignments.
pub fn parse(flags: &[String]) -> Vec<Setting<'_>> {
    let settings = flags.iter().flat_map(|flag| split(flag, ',')).map(|text| {
        let key = split(text, '=')[0];
        let names = split(split(key, '[')[0], '.').into_iter();
        Setting {
            text,
            key,
            pointer: names.flat_map(|name| ["/".to_owned(), escape(&name.replace('\\', ""))]).collect(),
        }
    });
    settings.filter(|setting| !setting.key.is_empty()).collect()
}

/// Splits a text at each separator that is neither escaped nor in braces.
fn split(text: &str, separator: char) -> Vec<&str> {
    let mut is_escaped = false;
    let mut is_in_braces = false;
    let is_separator = |character: char| {
        if std::mem::take(&mut is_escaped) {
            return false;
        }
        is_escaped = character == '\\';
        is_in_braces = character == '{' || (is_in_braces && character != '}');
        character == separator && !is_in_braces
    };
    text.split(is_separator).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_split_as_helm_splits_them() {
        let flags = [r"a.b=1,c={x,y},d\.io/e=u\,v".to_owned(), "f[0].g=h=i,".to_owned()];
        let pointers: Vec<String> = parse(&flags).into_iter().map(|setting| setting.pointer).collect();
        assert_eq!(pointers, ["/a/b", "/c", "/d.io~1e", "/f"]);
    }
}
