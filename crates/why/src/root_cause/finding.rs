//! A root cause with its remedies, to which each caller adds the effect on its own object.

use crate::diagnosis::{Link, Outlook};
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::Log;
use crate::text::printable;

/// A diagnosis under construction. The fields are those of [`Diagnosis`](crate::Diagnosis).
#[derive(Debug, Clone)]
pub struct Finding {
    pub reason: Reason,
    pub outlook: Outlook,
    pub chain: Vec<Link>,
    pub remedies: Vec<Remedy>,
    pub advice: Vec<String>,
    pub log: Option<Log>,
    pub is_reproducible: bool,
}

impl Finding {
    /// Starts a chain with a cause that does not clear by itself.
    pub fn stuck(reason: Reason, cause: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self {
            reason,
            outlook: Outlook::Stuck,
            chain: vec![Link::new(cause.into(), message.as_ref())],
            remedies: Vec::new(),
            advice: Vec::new(),
            log: None,
            is_reproducible: true,
        }
    }

    /// Starts a chain with a cause that only needs time.
    pub fn progressing(reason: Reason, cause: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self { outlook: Outlook::Progressing, ..Self::stuck(reason, cause, message) }
    }

    /// Starts a chain with an intentional hold.
    pub fn held(reason: Reason, cause: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self { outlook: Outlook::NeedsPerson, ..Self::stuck(reason, cause, message) }
    }

    /// Describes an object that nothing blocks.
    pub fn complete(object: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self { outlook: Outlook::Complete, ..Self::stuck(Reason::Unspecified, object, message) }
    }

    /// Appends an effect to the chain.
    pub fn so(mut self, object: impl Into<Target>, message: impl AsRef<str>) -> Self {
        self.chain.push(Link::new(object.into(), message.as_ref()));
        self
    }

    /// Appends remedies, unless an earlier remedy makes the same writes.
    pub fn remedies(mut self, remedies: impl IntoIterator<Item = Remedy>) -> Self {
        for remedy in remedies {
            if !self.remedies.iter().any(|known| known.actions == remedy.actions) {
                self.remedies.push(remedy);
            }
        }
        self
    }

    pub fn advise(mut self, advice: impl AsRef<str>) -> Self {
        self.advice.push(printable(advice.as_ref()));
        self
    }

    /// Marks a cause that lies outside the API objects, such as a registry or the program itself.
    pub fn external(self) -> Self {
        Self { is_reproducible: false, ..self }
    }

    pub fn with_log(self, log: Option<&Log>) -> Self {
        Self { log: log.filter(|log| !log.lines.is_empty()).cloned(), ..self.external() }
    }

    /// Keeps the outlook only if the condition holds. Otherwise the cause may still clear by itself.
    pub fn only_if(self, is_certain: bool) -> Self {
        if is_certain { self } else { Self { outlook: Outlook::Progressing, ..self } }
    }
}
