//! Explains what an object is waiting for, follows that to its root cause, and proposes remedies.
//!
//! 1. The `reader` module fills a [`Snapshot`] with the objects that the analysis looks up. All other modules are pure.
//! 2. The `root_cause` module walks from each object to the objects that it waits for, and derives a [`Diagnosis`]: the
//!    chain of causes, the [`Outlook`], and each [`Remedy`]. An [`Explanation`] is that diagnosis in one sentence.
//!
//! The `survey` module selects the objects to examine when none is named. The [`masking`] module keeps secret values out
//! of a diagnosis, and out of the output of the other commands.

mod diagnosis;
mod explanation;
mod finding;
mod helm;
mod images;
mod known_errors;
mod listing;
mod log;
pub mod masking;
mod query;
mod reader;
mod reason;
mod remedy;
mod root_cause;
mod snapshot;
mod status;
mod survey;
mod text;
mod url;
mod walk;

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::{Kind, Object};
use squall_client::{Client, Error};

pub use diagnosis::{Diagnosis, Survey};
pub use explanation::{Evidence, Explanation};
pub use finding::{Link, Outlook};
pub use helm::{is_release, release, release_of};
pub use images::correct_image_name;
pub use log::Log;
pub use masking::ContainerOutput;
pub use reader::Clients;
pub use reason::Reason;
pub use remedy::{Action, Cleanup, Remedy, Target};
pub use root_cause::{Effect, FinalState};
pub use snapshot::{Snapshot, Unread};
pub use survey::explainable_kinds;
pub use text::printable;
pub use url::Url;
use walk::{Need, Requests};

/// The gate of a PersistentVolumeClaim that waits for its first pod. That is the normal state of an unused claim.
const UNUSED_CLAIM: Option<Reason> = Some(Reason::Consumer);

/// Returns whether [`explain`] supports objects of `kind`. [`diagnose`] accepts every kind.
#[must_use]
pub fn explains(kind: Kind) -> bool {
    kind.is_custom() || explainable_kinds().any(|known| known == kind)
}

/// Finds the root cause of an object's state at the time `now`.
///
/// # Errors
/// If a request fails. A forbidden read is not an error, but is reported in [`Diagnosis::unread`].
pub async fn diagnose<'a>(
    clients: impl Into<Clients<'a>>,
    object: &Object,
    now: Timestamp,
) -> Result<Diagnosis, Error> {
    diagnose_for(clients.into(), Snapshot::of(object, now), object, &Need::Completion).await
}

/// Like [`diagnose`], but also follows the requests of a route, a Service or a workload to their pods. With `url`, only
/// the rule that matches is followed.
///
/// # Errors
/// If the apiserver cannot be reached. A read that keeps failing is reported in [`Diagnosis::unread`].
pub async fn diagnose_requests(
    clients: Clients<'_>,
    object: &Object,
    url: Option<Url>,
    now: Timestamp,
) -> Result<Diagnosis, Error> {
    let need = Need::Requests(url.map_or(Requests::All, Requests::For));
    diagnose_for(clients, Snapshot::of(object, now).accepting_gaps(), object, &need).await
}

/// Finds what a fix for `diagnosis` does to the requests of the workloads that it leaves in the states `ends`.
///
/// # Errors
/// If a request to the apiserver fails.
pub async fn effect_on_requests(
    clients: Clients<'_>,
    diagnosis: &Diagnosis,
    ends: &[FinalState],
) -> Result<Effect, Error> {
    clients.run(&mut diagnosis.snapshot.reuse(), |snapshot| root_cause::effect(snapshot, ends)).await
}

/// Returns the route that gets a request for `url`. Searches all namespaces, or `namespace` if the user may read no
/// others.
///
/// # Errors
/// If no route matches, or a request to the apiserver fails.
pub async fn find_route(clients: Clients<'_>, namespace: &str, url: &Url) -> Result<Object, Error> {
    let mut snapshot = Snapshot::default();
    let found =
        clients.run(&mut snapshot, |snapshot| root_cause::route_serving(snapshot, namespace, url).cloned()).await?;
    let unread: String = snapshot.unread().iter().map(|unread| format!("; could not read {unread}")).collect();
    found.map_err(|message| Error::Config(message + &unread))
}

async fn diagnose_for(
    clients: Clients<'_>,
    mut snapshot: Snapshot,
    object: &Object,
    need: &Need,
) -> Result<Diagnosis, Error> {
    let diagnosis = clients.run(&mut snapshot, |snapshot| root_cause::diagnose_named(snapshot, object, need)).await?;
    Ok(Diagnosis { unread: snapshot.unread(), snapshot: Arc::new(snapshot), ..diagnosis })
}

/// Diagnoses all blocked nodes, and the objects in a namespace that have not reached their desired state. An empty
/// `namespace` means all namespaces.
///
/// # Errors
/// If a request fails, or the user may not read the pods. Other forbidden kinds are only reported in
/// [`Survey::unread`].
pub async fn diagnose_all<'a>(
    clients: impl Into<Clients<'a>>,
    namespace: &str,
    now: Timestamp,
) -> Result<Survey, Error> {
    let clients = clients.into();
    let analyze = |snapshot: &Snapshot| -> Vec<Diagnosis> {
        let releases = helm::releases(snapshot, namespace, |status| status != "deployed");
        let objects = [
            survey::built_in_objects(snapshot, namespace),
            survey::supporting_objects(snapshot, namespace),
            survey::custom_objects(snapshot, namespace),
        ];
        let all = objects
            .into_iter()
            .flatten()
            .filter(|object| !root_cause::is_irrelevant_webhook(snapshot, object, namespace))
            .chain(&releases)
            .map(|object| root_cause::diagnose(snapshot, object, &Need::Completion));
        let mut blocked: Vec<Diagnosis> = all
            .filter(|found| {
                // An unused claim matters only if it blocks something else, such as a Helm release.
                let is_unused_claim = found.explanation.gate == UNUSED_CLAIM
                    && found.object.kind().info().kind == "PersistentVolumeClaim";
                found.outlook != Outlook::Complete && found.reason != Reason::Unspecified && !is_unused_claim
            })
            .collect();
        for path in broken_paths(snapshot, namespace, &blocked) {
            blocked.retain(|found| found.object.meta().uid != path.object.meta().uid);
            blocked.push(path);
        }
        blocked
    };
    let mut snapshot = Snapshot::at(now).accepting_gaps();
    let mut diagnoses = clients.run(&mut snapshot, analyze).await?;
    snapshot.require_list(Kind::Pod, namespace).map_err(|unread| Error::Config(format!("cannot read {unread}")))?;
    if snapshot.find(&Target::new(Kind::Namespace, "", namespace)) == Some(None)
        && snapshot.all("pods", namespace).is_empty()
    {
        let known = snapshot.all("namespaces", "").into_iter().map(|found| found.meta().name.as_str());
        let hint = squall_api::spelling::nearest(namespace, known).map(|name| format!("; did you mean {name}?"));
        return Err(Error::Config(format!("the namespace {namespace:?} does not exist{}", hint.unwrap_or_default())));
    }
    // Omit an owned object that another diagnosis already names as a cause.
    let causes = diagnoses.iter().flat_map(|found| {
        let own = Target::from(&found.object);
        found.chain.iter().map(|link| link.target.clone()).filter(move |target| *target != own)
    });
    let causes: BTreeSet<Target> = causes.collect();
    diagnoses.retain(|found| {
        found.object.meta().owner_references.is_empty()
            || found.reason == Reason::Deadlock
            || !causes.contains(&(&found.object).into())
    });
    let observations = match diagnoses.is_empty() {
        true => clients.run(&mut snapshot, |snapshot| root_cause::observations(snapshot, namespace)).await?,
        false => Vec::new(),
    };
    let snapshot = Arc::new(snapshot);
    for diagnosis in &mut diagnoses {
        diagnosis.snapshot = snapshot.clone();
    }
    Ok(Survey { diagnoses, observations, examined: survey::examined(&snapshot, namespace), unread: snapshot.unread() })
}

/// Diagnoses the Services and routes whose requests fail for a cause that is not yet `listed`.
fn broken_paths(snapshot: &Snapshot, namespace: &str, listed: &[Diagnosis]) -> Vec<Diagnosis> {
    // One list of each kind serves all Services.
    snapshot.all("endpointslices", namespace);
    snapshot.all("networkpolicies", namespace);
    let root = |found: &Diagnosis| found.chain.first().map(|link| (link.target.clone(), link.message.clone()));
    let roots: BTreeSet<_> = listed.iter().map(root).collect();
    let mut entries = snapshot.all("services", namespace);
    // Operators keep Services for roles that no pod has at present, such as the replicas of a database.
    entries.retain(|service| service.meta().owner_references.is_empty());
    entries.extend(root_cause::routes(snapshot, namespace));
    let all = entries.into_iter().map(|entry| root_cause::diagnose(snapshot, entry, &Need::Requests(Requests::All)));
    let is_broken = |found: &Diagnosis| found.outlook == Outlook::Stuck || found.loses_requests;
    all.filter(|found| is_broken(found) && !roots.contains(&root(found))).collect()
}

/// Returns the Helm releases in `namespace` whose status, such as `deployed`, satisfies `has_status`.
///
/// # Errors
/// If a request fails. A user who may not list Secrets gets no releases.
pub async fn releases(
    clients: Clients<'_>,
    namespace: &str,
    has_status: fn(&str) -> bool,
) -> Result<Vec<Object>, Error> {
    clients.run(&mut Snapshot::default(), |snapshot| helm::releases(snapshot, namespace, has_status)).await
}

/// Explains what an object is waiting for now. Returns `None` if [`explains`] is false for its kind.
///
/// # Errors
/// If the related objects cannot be read.
pub async fn explain(client: &Client, object: &Object) -> Result<Option<Explanation>, Error> {
    explain_at(client.into(), object, squall_platform::time::now()).await
}

/// Explains what an object was waiting for at the time `now`. The client must read the cluster as of that time.
///
/// # Errors
/// If the related objects cannot be read.
pub async fn explain_at(clients: Clients<'_>, object: &Object, now: Timestamp) -> Result<Option<Explanation>, Error> {
    let analyze = |snapshot: &Snapshot| {
        explains(object.kind()).then(|| root_cause::diagnose(snapshot, object, &Need::Completion).explanation)
    };
    Clients { reads_logs: object.kind().is_custom(), ..clients }.run(&mut Snapshot::of(object, now), analyze).await
}

/// Explains the blocked built-in objects of a namespace. This reads less than [`diagnose_all`].
///
/// # Errors
/// If a request fails. Kinds that the user may not read are skipped.
pub async fn survey(
    clients: Clients<'_>,
    namespace: &str,
    now: Timestamp,
) -> Result<Vec<(Object, Explanation)>, Error> {
    let analyze = |snapshot: &Snapshot| {
        let explain = |object: &Object| {
            let explanation = root_cause::diagnose(snapshot, object, &Need::Completion).explanation;
            (explanation.gate.is_some() && explanation.gate != UNUSED_CLAIM).then(|| (object.clone(), explanation))
        };
        survey::built_in_objects(snapshot, namespace).into_iter().filter_map(explain).collect()
    };
    Clients { reads_logs: false, ..clients }.run(&mut Snapshot::at(now), analyze).await
}
