//! A parser for command-line options.

use crate::value::text;

/// The options and operands of a command line.
#[derive(Debug, Default)]
pub struct Options<'a> {
    given: Vec<(&'a str, &'a str)>,
    /// The arguments that are not options.
    pub operands: Vec<&'a str>,
}

impl<'a> Options<'a> {
    /// Parses the arguments of a command. `value_options` lists the options that take a value, separated by spaces and
    /// without dashes. A trailing `?`, as in `p?`, means that the value is optional and must be attached to the option,
    /// as in `-psecret`.
    pub fn parse<T: AsRef<str>>(args: &'a [T], value_options: &str) -> Self {
        let takes_value = |name: &str| value_options.split(' ').any(|value_options| value_options == name);
        let mut options = Self::default();
        let mut args = args.iter().map(text);
        while let Some(word) = args.next() {
            if word == "--" {
                options.operands.extend(args);
                break;
            } else if let Some(long) = word.strip_prefix("--") {
                let (name, value) = match long.split_once('=') {
                    Some((name, value)) => (name, Some(value)),
                    None => (long, if takes_value(long) { args.next() } else { None }),
                };
                options.given.push((name, value.unwrap_or_default()));
            } else if let Some(short) = word.strip_prefix('-').filter(|short| !short.is_empty()) {
                for (at, ch) in short.char_indices() {
                    let (_, rest) = short.split_at(at);
                    let (name, rest) = rest.split_at(ch.len_utf8());
                    let is_optional = takes_value(&format!("{name}?"));
                    if takes_value(name) || is_optional {
                        let value = if rest.is_empty() && !is_optional { args.next() } else { Some(rest) };
                        options.given.push((name, value.unwrap_or_default()));
                        break;
                    }
                    options.given.push((name, ""));
                }
            } else {
                options.operands.push(word);
            }
        }
        options
    }

    /// Returns the last value of an option, under any of its `names`.
    pub fn get(&self, names: &[&str]) -> Option<&'a str> {
        self.given.iter().rev().find(|(name, _)| names.contains(name)).map(|(_, value)| *value)
    }

    /// Whether an option is given.
    pub fn has(&self, names: &[&str]) -> bool {
        self.get(names).is_some()
    }

    /// Returns how many times an option was given.
    pub fn count(&self, name: &str) -> usize {
        self.given.iter().filter(|(given, _)| *given == name).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_long_and_attached_options_are_parsed() {
        let line = "-zvw2 -h db --port=5432 --user root --quiet -psecret -p - 80 -- -x";
        let args: Vec<&str> = line.split(' ').collect();
        let options = Options::parse(&args, "w h port user p?");
        let get = |name| options.get(&[name]);
        assert_eq!((get("w"), get("h"), get("port"), get("user")), (Some("2"), Some("db"), Some("5432"), Some("root")));
        assert!(options.has(&["z"]) && options.has(&["q", "quiet"]) && !options.has(&["x"]));
        assert_eq!((options.count("p"), &options.operands[..]), (2, ["-", "80", "-x"].as_slice()));
    }
}
