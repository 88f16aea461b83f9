//! Parses the flags of Kubernetes binaries: `--name=value`, or `--name` alone. Unknown flags are accepted, because
//! suites add their own.

use std::collections::BTreeMap;

/// The flags of a command line.
#[derive(Debug, Default)]
pub struct Flags(BTreeMap<String, String>);

impl Flags {
    /// Parses a command line. If a flag is repeated, the last value wins.
    pub fn parse(args: impl Iterator<Item = String>) -> Self {
        let flag = |arg: String| {
            let (name, value) = arg.split_once('=').unwrap_or((&arg, ""));
            (name.trim_start_matches('-').to_owned(), value.to_owned())
        };
        Self(args.map(flag).collect())
    }

    /// Returns the value of a flag, unless it is empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns whether a flag is present.
    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_flags_with_and_without_values() {
        let flags = Flags::parse(["--a=b=c", "-d", "--a=e"].map(str::to_owned).into_iter());
        assert_eq!((flags.get("a"), flags.get("d"), flags.has("d"), flags.has("x")), (Some("e"), None, true, false));
    }
}
