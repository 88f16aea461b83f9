//! A builder for command-line arguments.

use std::ffi::OsString;

/// The arguments of a command line, without the binary name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ArgList(Vec<OsString>);

/// Returns the long form of a flag, such as `--name`.
#[must_use]
pub fn long(name: &str) -> String {
    format!("--{name}")
}

impl ArgList {
    /// Adds a flag with its value.
    #[must_use]
    pub fn flag(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.0.extend([long(name).into(), value.into()]);
        self
    }

    /// Adds a flag with its value, if there is a value.
    #[must_use]
    pub fn option(self, name: &str, value: Option<impl Into<OsString>>) -> Self {
        match value {
            Some(value) => self.flag(name, value),
            None => self,
        }
    }

    /// Adds a flag once for each value.
    #[must_use]
    pub fn repeated(self, name: &str, values: impl IntoIterator<Item = impl Into<OsString>>) -> Self {
        values.into_iter().fold(self, |args, value| args.flag(name, value))
    }

    /// Adds a flag without a value, if it is set.
    #[must_use]
    pub fn switch(mut self, name: &str, is_set: bool) -> Self {
        self.0.extend(is_set.then(|| long(name).into()));
        self
    }

    /// Adds a positional argument.
    #[must_use]
    pub fn arg(mut self, arg: impl Into<OsString>) -> Self {
        self.0.push(arg.into());
        self
    }

    /// Appends the arguments of `other`.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }
}

impl IntoIterator for ArgList {
    type Item = OsString;
    type IntoIter = std::vec::IntoIter<OsString>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

/// Parses `args` with clap, as the server does. Only for tests.
#[cfg(test)]
pub fn parse_args<F: clap::Args + clap::FromArgMatches>(args: ArgList) -> F {
    let command = F::augment_args(clap::Command::new("server"));
    let program = std::iter::once(OsString::from("server"));
    let matches = command.try_get_matches_from(program.chain(args)).unwrap_or_else(|error| panic!("{error}"));
    F::from_arg_matches(&matches).unwrap_or_else(|error| panic!("{error}"))
}
