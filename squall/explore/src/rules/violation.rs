//! The result of a rule that does not hold.

/// The maximum number of differences or names in a message.
pub const MAX_LISTED: usize = 3;

/// A violation of a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The rule's name.
    pub rule: String,
    /// The object or request concerned, under a name that is the same in every run. Violations with the same `rule` and
    /// `about` are reported as one finding.
    pub about: String,
    /// A description of the violation.
    pub text: String,
}

impl Violation {
    pub fn new(rule: &str, about: &str, text: String) -> Self {
        Self { rule: rule.to_owned(), about: about.to_owned(), text }
    }
}
