//! `squall why --wait`: follows rollouts, Jobs and releases until all are complete, or one cannot succeed. It then
//! makes the diagnosis of plain `squall why`, and fails if that is stuck.
//!
//! It polls instead of watching, because a diagnosis also depends on how long a state has lasted.

use std::time::Duration;

use squall_api::Object;
use squall_api::apps::v1::{DaemonSet, StatefulSet};
use squall_api::kinds::OneKind;
use squall_platform::time::Instant;
use squall_why::{Diagnosis, Outlook, Reason, Target};
use tokio::time::sleep;

use super::lookup::{self, Question};
use super::printer::Printer;
use crate::cli::WhyArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line_error, named};
use crate::selection;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How long a rollout must stay blocked. One diagnosis is not enough, because it reads its objects one after another.
const CONFIRMATION: Duration = Duration::from_secs(3);
/// How often the progress is printed while the rollout waits at the same gate.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(15);
/// How long errors are retried. An apiserver that has just restarted may even deny access for a moment.
const RETRY_LIMIT: Duration = Duration::from_secs(15);
/// How long transient errors are retried once the cluster has responded.
const OUTAGE_LIMIT: Duration = Duration::from_secs(300);

/// An object that is not complete yet.
struct Followed {
    object: Object,
    latest: Option<Diagnosis>,
    stall: Stall,
    printed_at: Instant,
}

/// The objects of the wait.
#[derive(Default)]
struct Progress {
    pending: Vec<Followed>,
    /// The latest diagnosis of each object that is complete.
    complete: Vec<Diagnosis>,
    /// What is stuck although every object is complete.
    blocked: Option<Diagnosis>,
}

/// Since when an object has been blocked without interruption, and at which generation.
#[derive(Default)]
struct Stall(Option<(Instant, i64)>);

/// Whether the cluster has responded before.
#[derive(Clone, Copy)]
enum Contact {
    First,
    Established,
}

pub async fn run(context: &Context, args: &WhyArgs, printer: &mut Printer<'_>) -> Result<(), Failure> {
    let mut progress = Progress::default();
    let timeout = args.timeout.filter(|timeout| !timeout.is_zero()).unwrap_or(Duration::MAX);
    let wait = async {
        match follow(context, args, &mut progress).await? {
            None => examine_result(context, args, &mut progress).await,
            blocked => Ok(blocked),
        }
    };
    let ended = tokio::time::timeout(timeout, wait).await;
    if ended.is_err() {
        // The time is up, so do not spend more on simulations.
        printer.skip_verification("the wait timed out");
    }
    let blocker = progress.blocked.as_ref().map(|it| Target::from(&it.object));
    for diagnosis in progress.complete.iter().filter(|it| Some(Target::from(&it.object)) != blocker) {
        printer.print(diagnosis).await;
    }
    let Ok(ended) = ended else {
        for diagnosis in progress.pending.iter().filter_map(|it| it.latest.as_ref()).chain(&progress.blocked) {
            printer.print(diagnosis).await;
        }
        return Err(Failure::error(format!("timed out after {timeout:?} waiting for the rollout")));
    };
    let Some(blocked) = ended? else { return Ok(()) };
    printer.print(&blocked).await;
    let state = if blocked.outlook == Outlook::NeedsPerson { "is waiting for a manual step" } else { "is stuck" };
    Err(Failure::error(format!("{} {state}", named(&blocked.object))))
}

/// Waits until every object is complete. Returns the diagnosis of the first one that cannot succeed, if any.
async fn follow(
    context: &Context,
    args: &WhyArgs,
    Progress { pending, complete, .. }: &mut Progress,
) -> Result<Option<Diagnosis>, Failure> {
    let objects = with_retries(Contact::First, async || lookup::objects(context, args).await).await?;
    if objects.is_empty() {
        return Err(Failure::error("found no rollout to wait for; check the namespace"));
    }
    let followed = |object| Followed { object, latest: None, stall: Stall::default(), printed_at: Instant::now() };
    pending.extend(objects.into_iter().map(followed));
    loop {
        let started = Instant::now();
        let mut index = 0;
        while let Some(followed) = pending.get_mut(index) {
            let is_named =
                args.resource.iter().any(|word| word.rsplit('/').next() == Some(followed.object.meta().name.as_str()));
            let result = diagnose_again(context, args, &followed.object, Question::Completion).await;
            if !is_named && result.as_ref().is_err_and(Failure::is_not_found) {
                line_error(&format!("{} was deleted.", named(&pending.remove(index).object)));
                continue;
            }
            let diagnosis = result?;
            if is_done(&diagnosis) || (!is_named && is_idle_daemon_set(&diagnosis.object)) {
                pending.remove(index);
                complete.push(diagnosis);
            } else if followed.stall.confirms(diagnosis.outlook, diagnosis.object.meta().generation, Instant::now()) {
                return Ok(Some(diagnosis));
            } else {
                followed.print_progress(diagnosis);
                index += 1;
            }
        }
        if pending.is_empty() {
            return Ok(None);
        }
        // A slow apiserver is asked less often.
        sleep(started.elapsed().clamp(POLL_INTERVAL, PROGRESS_INTERVAL)).await;
    }
}

/// Makes the diagnoses of plain `why`, and returns one that stays stuck. That waits until all objects are complete, because
/// a request may pass through several of them.
async fn examine_result(
    context: &Context,
    args: &WhyArgs,
    Progress { complete, blocked, .. }: &mut Progress,
) -> Result<Option<Diagnosis>, Failure> {
    let is_stuck = |diagnosis: &Diagnosis| diagnosis.outlook == Outlook::Stuck;
    let mut stall = Stall::default();
    loop {
        for diagnosis in complete.iter_mut() {
            match diagnose_again(context, args, &diagnosis.object, Question::Requests).await {
                // A finished Job may be deleted at once.
                Err(failure) if failure.is_not_found() && !is_stuck(diagnosis) => {}
                result => *diagnosis = result?,
            }
        }
        *blocked = complete.iter().find(|it| is_stuck(it)).cloned();
        if blocked.is_none() && args.resource.is_empty() {
            let survey = with_retries(Contact::Established, async || lookup::survey(context, args).await).await?;
            *blocked = survey.diagnoses.into_iter().find(is_stuck);
        }
        let Some(diagnosis) = blocked else { return Ok(None) };
        if stall.confirms(diagnosis.outlook, diagnosis.object.meta().generation, Instant::now()) {
            return Ok(blocked.clone());
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn is_done(diagnosis: &Diagnosis) -> bool {
    diagnosis.outlook == Outlook::Complete
        || (diagnosis.reason == Reason::Partition && diagnosis.object.kind() == StatefulSet::kind())
}

/// Returns whether the object is a DaemonSet that matches no node, like one for Windows in a cluster of Linux nodes.
fn is_idle_daemon_set(object: &Object) -> bool {
    DaemonSet::try_from(object.clone()).is_ok_and(|set| {
        set.status.observed_generation >= set.metadata.generation && set.status.desired_number_scheduled == 0
    })
}

async fn diagnose_again(
    context: &Context,
    args: &WhyArgs,
    object: &Object,
    question: Question,
) -> Result<Diagnosis, Failure> {
    let diagnose = async || {
        if squall_why::is_release(object) {
            return lookup::diagnose(context, args, object, question).await;
        }
        let current =
            selection::get(&context.client, object.kind(), &object.meta().namespace, &object.meta().name).await?;
        lookup::diagnose(context, args, &current, question).await
    };
    with_retries(Contact::Established, diagnose).await
}

async fn with_retries<T>(contact: Contact, read: impl AsyncFn() -> Result<T, Failure>) -> Result<T, Failure> {
    let started = Instant::now();
    let mut delay = POLL_INTERVAL;
    loop {
        let failure = match read().await {
            Ok(value) => return Ok(value),
            Err(failure) => failure,
        };
        let limit = match contact {
            Contact::First if failure.is_transient() => RETRY_LIMIT,
            Contact::Established if failure.is_transient() => OUTAGE_LIMIT,
            Contact::Established if !failure.is_not_found() => RETRY_LIMIT,
            Contact::First | Contact::Established => Duration::ZERO,
        };
        if started.elapsed() >= limit {
            return Err(failure);
        }
        line_error(&format!("Retrying in {delay:?}: {}", failure.text()));
        sleep(delay).await;
        delay = (delay * 2).min(PROGRESS_INTERVAL);
    }
}

impl Followed {
    fn print_progress(&mut self, diagnosis: Diagnosis) {
        let is_new = self.latest.as_ref().is_none_or(|latest| latest.explanation.gate != diagnosis.explanation.gate);
        if let Some(cause) =
            diagnosis.chain.first().filter(|_| is_new || self.printed_at.elapsed() >= PROGRESS_INTERVAL)
        {
            line_error(&format!("Waiting: {cause}."));
            self.printed_at = Instant::now();
        }
        self.latest = Some(diagnosis);
    }
}

impl Stall {
    /// Records a diagnosis, and returns whether the rollout has been blocked for long enough to fail.
    fn confirms(&mut self, outlook: Outlook, generation: i64, now: Instant) -> bool {
        self.0 = match outlook {
            Outlook::Complete | Outlook::Progressing => None,
            Outlook::NeedsPerson | Outlook::Stuck => {
                self.0.filter(|(_, known)| *known == generation).or(Some((now, generation)))
            }
        };
        self.0.is_some_and(|(since, _)| now.duration_since(since) >= CONFIRMATION)
    }
}

#[cfg(test)]
mod tests {
    use Outlook::{NeedsPerson, Progressing, Stuck};

    use super::*;

    #[test]
    fn only_a_lasting_stall_of_one_generation_fails() {
        let start = Instant::now();
        let mut stall = Stall::default();
        for (seconds, outlook, generation, fails) in [
            (0, Progressing, 1, false),
            (900, Progressing, 1, false),
            (901, Stuck, 1, false),
            (902, Progressing, 1, false),
            (905, Stuck, 1, false),
            (909, Stuck, 2, false),
            (912, Stuck, 2, true),
            (913, NeedsPerson, 2, true),
        ] {
            assert_eq!(stall.confirms(outlook, generation, start + Duration::from_secs(seconds)), fails, "{seconds}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn transient_errors_are_retried_for_longer_than_others() {
        use squall_api::{Error, Kind};
        for (contact, error, outage_seconds, survives) in [
            (Contact::Established, Error::unavailable("restarting"), 200, true),
            (Contact::Established, Error::unavailable("gone"), 400, false),
            (Contact::Established, Error::forbidden(Kind::Pod, "web", "no"), 5, true),
            (Contact::Established, Error::forbidden(Kind::Pod, "web", "no"), 60, false),
            (Contact::Established, Error::not_found(Kind::Pod, "web"), 1, false),
            (Contact::First, Error::internal("leader changed"), 5, true),
            (Contact::First, Error::forbidden(Kind::Pod, "web", "no"), 1, false),
        ] {
            let start = Instant::now();
            let read =
                async || if start.elapsed().as_secs() < outage_seconds { Err(error.clone().into()) } else { Ok(()) };
            assert_eq!(with_retries(contact, read).await.is_ok(), survives, "{error} for {outage_seconds} s");
        }
    }
}
