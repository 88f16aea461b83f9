//! A root cause with its remedies. A chain of [`Link`]s leads from the cause through each affected object.

use std::fmt::{self, Display};

use squall_api::kinds::OneKind;

use crate::explanation::Evidence;
use crate::log::Log;
use crate::masking::{masked, without_word};
use crate::reason::Reason;
use crate::remedy::{Remedy, Target};
use crate::text::printable;

/// A diagnosis under construction. The fields are those of [`Diagnosis`](crate::Diagnosis) and its explanation.
#[derive(Debug, Clone)]
pub struct Finding {
    pub reason: Reason,
    /// What blocks the last object of the chain directly, if that has another name than the root cause.
    pub gate: Option<Reason>,
    pub countdown: Option<String>,
    pub evidence: Vec<Evidence>,
    /// The object whose absence is the root cause.
    pub missing: Option<Target>,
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
    /// Set only for a Service or a route whose requests were followed.
    pub loss: Loss,
}

/// The share of the requests on a path that fail, from 0 to 1.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Loss {
    /// The share that fails according to the objects.
    pub certain: f64,
    /// The sum of the shares that each doubt concerns. It can exceed 1, so that one doubt never hides another.
    pub doubtful: f64,
}

impl Loss {
    /// Returns the loss of a path with both problems, assuming that they hit different requests.
    pub fn plus(self, other: Self) -> Self {
        Self { certain: (self.certain + other.certain).min(1.0), doubtful: self.doubtful + other.doubtful }
    }

    /// Returns what this loss contributes to a path that sends only `share` of its requests this way.
    pub fn times(self, share: f64) -> Self {
        Self { certain: self.certain * share, doubtful: self.doubtful * share }
    }

    pub fn as_doubt(self) -> Self {
        Self { certain: 0.0, doubtful: self.certain + self.doubtful }
    }
}

impl Finding {
    /// Starts a chain with a cause that does not clear by itself.
    pub fn stuck(reason: Reason, cause: impl Into<Target>, message: impl AsRef<str>) -> Self {
        Self {
            reason,
            gate: None,
            countdown: None,
            evidence: Vec::new(),
            missing: None,
            outlook: Outlook::Stuck,
            chain: vec![Link::new(cause.into(), message.as_ref())],
            remedies: Vec::new(),
            advice: Vec::new(),
            last_resorts: Vec::new(),
            other_causes: Vec::new(),
            changes: Vec::new(),
            log: None,
            is_reproducible: true,
            loss: Loss::default(),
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

    /// Describes an unblocked object about which there is nothing else to say.
    pub fn idle(object: impl Into<Target>) -> Self {
        Self::complete(object, "is waiting for nothing")
    }

    /// Starts a chain with an object that does not exist.
    pub fn missing(reason: Reason, object: impl Into<Target>) -> Self {
        let target = object.into();
        Self { missing: Some(target.clone()), ..Self::stuck(reason, target, "does not exist") }
    }

    /// Describes an outdated rejection: the cause is gone, but the controller has not retried yet.
    pub fn resolved(cause: Target, message: &str) -> Self {
        let message = format!("{message}; the controller retries with a back-off of up to 17 minutes");
        Self::progressing(Reason::Retry, cause, message)
    }

    /// Describes an object whose controller should have acted already.
    pub fn unattended(object: impl Into<Target>, message: &str) -> Self {
        Self::progressing(Reason::Controller, object, format!("{message}: is a controller-manager elected?"))
            .advise("start a controller-manager; \"cluster status\" shows them")
            .external()
    }

    /// Names the gate at which the last object of the chain waits.
    pub fn at(self, gate: Reason) -> Self {
        Self { gate: Some(gate), ..self }
    }

    /// Appends a fact about an object to the evidence.
    pub fn citing<K: OneKind>(mut self, object: &K, fact: impl AsRef<str>) -> Self {
        self.evidence.push(Evidence::new(K::kind(), object.meta(), fact.as_ref()));
        self
    }

    pub fn unless_complete(self) -> Option<Self> {
        (self.outlook != Outlook::Complete).then_some(self)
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
        cause.evidence.extend(self.evidence);
        Self { gate: self.gate, log: cause.log.or(self.log), ..cause }
    }

    /// Records `others` as further causes that may block the object.
    pub fn also(self, others: impl IntoIterator<Item = Self>) -> Self {
        self.noting(others.into_iter().flat_map(|other| other.chain))
    }

    /// Like [`Self::also`], for single links.
    pub fn noting(mut self, links: impl IntoIterator<Item = Link>) -> Self {
        for link in links {
            if !self.chain.contains(&link) && !self.other_causes.contains(&link) {
                self.other_causes.push(link);
            }
        }
        self
    }

    /// Combines two findings about one object. The one with the worse outlook leads.
    pub fn beside(self, other: Option<Self>) -> Self {
        match other {
            Some(mut other) if other.outlook > self.outlook => {
                other.other_causes.extend_from_slice(&self.other_causes);
                other.also(self.unless_complete())
            }
            other => self.also(other),
        }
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

    /// Masks `word`, which only a container's output has, and which may therefore be a password. The cause remains.
    pub fn hiding(mut self, word: &str) -> Self {
        for link in self.chain.iter_mut().chain(&mut self.other_causes) {
            let [namespace, name] = [&link.target.namespace, &link.target.name].map(|it| without_word(it, word));
            *link = Link::new(Target { namespace, name, ..link.target }, &without_word(&link.message, word));
        }
        let facts = self.evidence.iter_mut().map(|fact| &mut fact.message);
        for text in self.advice.iter_mut().chain(&mut self.last_resorts).chain(facts) {
            *text = without_word(text, word);
        }
        self.remedies.retain(|remedy| without_word(&remedy.summary, word) == remedy.summary);
        Self { missing: self.missing.filter(|target| target.name != word), ..self }
    }

    /// Records that `share` of the requests fail now, even if the cause may still clear.
    pub fn failing(self, share: f64) -> Self {
        Self { loss: Loss { certain: share, doubtful: 0.0 }, ..self }
    }

    /// Records that `share` of the requests fail if this finding is stuck. Any other finding is only a doubt.
    pub fn threatening(self, share: f64) -> Self {
        let finding = self.failing(share);
        if finding.outlook == Outlook::Stuck { finding } else { finding.into_doubt() }
    }

    /// Turns a problem on a path into a doubt: the objects suggest it, but requests may well succeed.
    pub fn into_doubt(self) -> Self {
        Self { loss: self.loss.as_doubt(), ..self.only_if(false) }
    }

    pub fn loses_requests(&self) -> bool {
        self.loss.certain > 0.0
    }

    /// If `is_certain` is false, sets the outlook to `Progressing`, because the cause may still clear by itself.
    pub fn only_if(self, is_certain: bool) -> Self {
        if is_certain { self } else { Self { outlook: Outlook::Progressing, ..self } }
    }
}

/// Whether an object will reach its desired state by itself. Later variants are worse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// The object is in its desired state.
    Complete,
    /// The object is moving, is merely slow, or has a problem that often clears.
    Progressing,
    /// The object is held on purpose, for example by a pause.
    NeedsPerson,
    /// The object will not move by itself.
    Stuck,
}

/// One step of a [chain of causes](crate::Diagnosis::chain).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    /// The object, which may not exist.
    pub target: Target,
    /// The object's type and name, like `pod/kubia`.
    pub object: String,
    /// A sentence about the object that omits the object's name, like `is waiting for the scheduler`.
    pub message: String,
}

impl Outlook {
    /// Returns the name for machine-readable output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::Progressing => "progressing",
            Self::NeedsPerson => "needs-person",
            Self::Stuck => "stuck",
        }
    }
}

impl Link {
    pub(crate) fn new(target: Target, message: &str) -> Self {
        Self { object: printable(&target.to_string()), target, message: masked(message) }
    }
}

impl Display for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.object, self.message)
    }
}
