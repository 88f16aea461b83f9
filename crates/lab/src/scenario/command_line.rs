//! Converts between a command line, which is one string in YAML, and its arguments. Quoting works as in a shell.

use serde::{Deserialize, Deserializer, Serializer, de};

/// Deserializes a command line into arguments.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let line = String::deserialize(deserializer)?;
    shlex::split(&line).ok_or_else(|| de::Error::custom(format!("unbalanced quotes in {line:?}")))
}

/// Serializes arguments as a command line.
pub fn serialize<S: Serializer>(args: &[String], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&join(args))
}

/// Joins `args` into a command line, with quotes where needed. Omits arguments that contain a NUL byte, which no
/// process accepts.
pub fn join(args: &[String]) -> String {
    let is_plain = |arg: &str| arg.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:=,@%+".contains(&byte));
    let quoted = args.iter().filter_map(|arg| match !arg.is_empty() && is_plain(arg) {
        true => Some(arg.into()),
        false => shlex::try_quote(arg).ok(),
    });
    quoted.collect::<Vec<_>>().join(" ")
}
