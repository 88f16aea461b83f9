//! Parses the flags of Kubernetes binaries: `--name=value`, `--name value`, or `--name` alone. Unknown flags are
//! accepted, because suites add their own.

/// The names and values of the flags of a command line.
#[derive(Debug, Default)]
pub struct Flags(Vec<(String, String)>);

impl Flags {
    /// Parses a command line.
    pub fn parse(args: impl Iterator<Item = String>) -> Self {
        let mut args = args.peekable();
        let mut flags = Vec::new();
        while let Some(arg) = args.next() {
            let arg = arg.trim_start_matches('-');
            flags.push(match arg.split_once('=') {
                Some((name, value)) => (name.to_owned(), value.to_owned()),
                None => (arg.to_owned(), args.next_if(|next| !next.starts_with('-')).unwrap_or_default()),
            });
        }
        Self(flags)
    }

    /// Returns the name and value of each flag, including repeated ones.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns the last value of a flag, unless it is empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.iter().rfind(|(flag, _)| *flag == name).map(|(_, value)| value).filter(|value| !value.is_empty())
    }

    /// Returns whether a flag is present.
    pub fn has(&self, name: &str) -> bool {
        self.iter().any(|(flag, _)| flag == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_flags_with_and_without_values() {
        let flags = Flags::parse(["--a=b=c", "-d", "--a", "e"].map(str::to_owned).into_iter());
        assert_eq!((flags.get("a"), flags.get("d"), flags.has("d"), flags.has("x")), (Some("e"), None, true, false));
    }
}
