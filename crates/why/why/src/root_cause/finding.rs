//! A root cause with its remedies. A chain of [`Link`]s leads from the cause through each affected object.

use crate::diagnosis::{Link, Outlook};
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::snapshot::Log;
use crate::text::printable;

pub const MAX_OTHER_CAUSES: usize = 5;

/// A diagnosis under construction. The fields are those of [`Diagnosis`](crate::Diagnosis).
#[derive(Debug, Clone)]
pub struct Finding {
    pub reason: Reason,
    pub outlook: Outlook,
    pub chain: Vec<Link>,
    pub remedies: Vec<Remedy>,
    pub advice: Vec<String>,
    /// Advice that gives up a protection. It is shown after all other advice.
    pub last_resorts: Vec<String>,
    pub other_causes: Vec<Link>,
    pub changes: Vec<String>,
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
            last_resorts: Vec::new(),
            other_causes: Vec::new(),
            changes: Vec::new(),
            log: None,
            is_reproducible: true,
        }
    }

    /// Starts a chain with a cause that only needs time.
    pub fn progressing(reason: Reason, cause: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self { outlook: Outlook::Progressing, ..Self::stuck(reason, cause, message) }
    }

    /// Starts a chain with an intentional cause, such as a pause.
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

    /// Puts a deeper cause in front of the chain. The remedies and advice of `cause` replace those of `self`. If
    /// `cause` has neither, the advice of `self` is kept.
    pub fn because(self, cause: Option<Self>) -> Self {
        let Some(mut cause) = cause else { return self };
        if cause.remedies.is_empty() && cause.advice.is_empty() {
            cause.advice = self.advice;
        }
        cause.chain.extend(self.chain);
        cause.other_causes.extend(self.other_causes);
        Self { log: cause.log.or(self.log), ..cause }
    }

    /// Records `others` as further causes that may block the object.
    pub fn also(mut self, others: impl IntoIterator<Item = Self>) -> Self {
        for link in others.into_iter().flat_map(|other| other.chain).take(MAX_OTHER_CAUSES) {
            if !self.chain.contains(&link) && !self.other_causes.contains(&link) {
                self.other_causes.push(link);
            }
        }
        self
    }

    /// Returns whether something is wrong, even if it may still clear. Normal waits are not faults: for example, a pod
    /// is still starting, or a drain refuses to evict a pod.
    pub fn is_fault(&self) -> bool {
        use Reason::{Eviction, MinReadySeconds, Running, Starting, Terminating, Unreadable, Unspecified};
        self.outlook == Outlook::Stuck
            || !matches!(
                self.reason,
                Eviction | MinReadySeconds | Running | Starting | Terminating | Unreadable | Unspecified
            )
    }

    /// Appends remedies. Skips each remedy that makes the same writes as an earlier one.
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

    pub fn last_resort(mut self, advice: impl AsRef<str>) -> Self {
        self.last_resorts.push(printable(advice.as_ref()));
        self
    }

    /// Marks a cause that lies outside the API objects, such as a registry or the program itself.
    pub fn external(self) -> Self {
        Self { is_reproducible: false, ..self }
    }

    pub fn with_log(self, log: Option<&Log>) -> Self {
        Self { log: log.filter(|log| !log.lines.is_empty()).cloned(), ..self.external() }
    }

    /// If `is_certain` is false, sets the outlook to `Progressing`, because the cause may still clear by itself.
    pub fn only_if(self, is_certain: bool) -> Self {
        if is_certain { self } else { Self { outlook: Outlook::Progressing, ..self } }
    }
}
