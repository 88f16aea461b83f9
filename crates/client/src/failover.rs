//! Decides how a call continues after an attempt at one apiserver has failed.

use std::io::ErrorKind;
use std::time::Duration;

use tokio::time::Instant;
use tonic::{Code, Status};

use crate::status::api_error;
use crate::transport::{io_error_kind, is_refused_or_reset, is_transport_error, timed_out};

/// The delay between two rounds of attempts over all apiservers.
const RETRY_DELAY: Duration = Duration::from_millis(50);
/// The same delay without a quorum, which takes at least an election to return.
const NO_QUORUM_DELAY: Duration = Duration::from_millis(250);
/// How long Kubernetes holds a read without a quorum (`--request-timeout` of kube-apiserver).
const QUORUM_WAIT: Duration = Duration::from_mins(1);

/// What a call does when every apiserver has rejected it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OnOutage {
    /// It tries again until its deadline, unless nothing was listening from the start.
    Retry,
    Fail,
    /// It fails, unless the cause is a lost quorum that may return within [`QUORUM_WAIT`].
    WaitForQuorum,
    /// It fails, and already does so after the first error. An attempt without a response is continued under the same
    /// request ID, as TCP would retransmit it.
    NeverRepeat,
}

/// The failed attempts of one call.
pub struct Attempts {
    start: Instant,
    apiservers: usize,
    count: usize,
    refused: usize,
    /// The first error of an attempt that may have reached an apiserver. Silence is no error.
    first_error: Option<Status>,
    /// How many of the latest attempts were refused, reset or told that there is no quorum. Other attempts got no response.
    rejected_in_a_row: usize,
    /// The latest response that named a lost quorum, and the number of its attempt.
    no_quorum: Option<(usize, Status)>,
    /// The latest rejection, if every apiserver has just rejected the call.
    rejection: Option<Status>,
}

impl Attempts {
    pub fn new(apiservers: usize) -> Self {
        Self {
            start: Instant::now(),
            apiservers,
            count: 0,
            refused: 0,
            first_error: None,
            rejected_in_a_row: 0,
            no_quorum: None,
            rejection: None,
        }
    }

    /// Records a failed attempt, and returns the status that explains the failures best.
    pub fn record(&mut self, status: Status) -> Status {
        use ErrorKind::{ConnectionRefused, TimedOut};
        let kind = io_error_kind(&status);
        let has_no_quorum = api_error(&status).is_no_quorum();
        let is_rejected = has_no_quorum || is_refused_or_reset(&status);
        if kind != Some(ConnectionRefused) && (is_rejected || !is_transport_error(&status)) {
            self.first_error.get_or_insert_with(|| status.clone());
        }
        self.count = self.count.saturating_add(1);
        self.refused = self.refused.saturating_add(usize::from(kind == Some(ConnectionRefused)));
        self.rejected_in_a_row = if is_rejected { self.rejected_in_a_row.saturating_add(1) } else { 0 };
        let rejection =
            std::mem::replace(&mut self.rejection, (self.rejected_in_a_row >= self.apiservers).then(|| status.clone()));
        if has_no_quorum {
            self.no_quorum = Some((self.count, status.clone()));
        }
        self.no_quorum.take_if(|(attempt, _)| self.count.saturating_sub(*attempt) > self.apiservers);
        match &self.no_quorum {
            Some((_, no_quorum)) => no_quorum.clone(),
            // Several timers can end an attempt, each with its own wording.
            None if kind == Some(TimedOut) || (is_transport_error(&status) && status.code() == Code::Cancelled) => {
                // The deadline of the call may have cut short an attempt that would have been rejected too.
                rejection.unwrap_or_else(timed_out)
            }
            None => status,
        }
    }

    /// Returns whether one of the attempts may have reached an apiserver.
    pub const fn may_have_arrived(&self) -> bool {
        self.refused < self.count
    }

    /// Returns the first error of an attempt that may have reached an apiserver.
    pub const fn first_error(&self) -> Option<&Status> {
        self.first_error.as_ref()
    }

    /// Returns whether the call must fail before its deadline.
    pub fn is_hopeless(&self, on_outage: OnOutage) -> bool {
        // The first attempt may have used an old connection, so its apiserver gets another.
        let is_rejected_by_all = self.rejected_in_a_row > self.apiservers;
        match on_outage {
            OnOutage::Retry => self.refused == self.count && self.count >= self.apiservers.saturating_mul(2),
            OnOutage::WaitForQuorum if self.no_quorum.is_some() => self.start.elapsed() >= QUORUM_WAIT,
            OnOutage::Fail | OnOutage::WaitForQuorum => is_rejected_by_all,
            OnOutage::NeverRepeat => is_rejected_by_all || self.first_error.is_some(),
        }
    }

    /// Returns whether the failures are more than a failover, and the call is not about to fail.
    pub const fn is_lasting(&self, on_outage: OnOutage) -> bool {
        self.count > self.apiservers
            && match on_outage {
                OnOutage::Retry => self.refused < self.count,
                OnOutage::WaitForQuorum if self.no_quorum.is_some() => true,
                OnOutage::Fail | OnOutage::WaitForQuorum | OnOutage::NeverRepeat => self.rejected_in_a_row == 0,
            }
    }

    /// Returns the delay before the next round, if the latest attempt has completed a round.
    pub fn delay(&self) -> Option<Duration> {
        let delay = if self.no_quorum.is_some() { NO_QUORUM_DELAY } else { RETRY_DELAY };
        self.count.is_multiple_of(self.apiservers).then_some(delay)
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    fn status(name: &str) -> Status {
        let failed = |kind: ErrorKind| Status::from_error(Box::new(std::io::Error::from(kind)));
        match name {
            "refused" => failed(ErrorKind::ConnectionRefused),
            "reset" => failed(ErrorKind::ConnectionReset),
            "silent" => failed(ErrorKind::TimedOut),
            _ => Status::with_details(
                Code::Unavailable,
                name,
                squall_api::Error::no_quorum().status.encode_to_vec().into(),
            ),
        }
    }

    #[test]
    fn outcome_depends_on_all_three_apiservers() {
        for (failures, hopeless, cause) in [
            ("refused refused", [false, false, false, false], "refused"),
            ("reset", [false, false, false, true], "reset"),
            ("reset refused refused refused", [false, true, true, true], "refused"),
            ("refused refused refused refused refused refused", [true, true, true, true], "refused"),
            ("refused silent refused refused silent", [false, false, false, false], "no response"),
            ("reset reset reset silent", [false, false, false, true], "reset"),
            ("refused quorum refused refused", [false, true, false, true], "quorum"),
            ("quorum silent silent silent silent", [false, false, false, true], "no response"),
        ] {
            let mut attempts = Attempts::new(3);
            let causes: Vec<Status> = failures.split(' ').map(|name| attempts.record(status(name))).collect();
            assert!(causes.last().unwrap().message().contains(cause), "{failures}: {causes:?}");
            assert_eq!(
                [OnOutage::Retry, OnOutage::Fail, OnOutage::WaitForQuorum, OnOutage::NeverRepeat]
                    .map(|policy| attempts.is_hopeless(policy)),
                hopeless,
                "{failures}"
            );
        }
    }
}
