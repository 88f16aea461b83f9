//! Builds the view of a cluster that Squall does not run, using one watch for each displayed kind. Such a cluster has
//! no journal of changes to follow.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select_all;
use squall_api::error::Reason;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Event, Selection, Watch};
use tokio::sync::watch;

use crate::environment::Environment;
use crate::timeline::Timeline;
use crate::view::{ClusterView, rollout_kind};

/// The least time between two attempts to watch a kind. The connection adds its own back-off.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Watches all displayed kinds, each in the first of `namespaces` in which the user may read it. Returns only on error.
/// Kinds that the user may not read are reported and skipped.
pub async fn follow(
    timeline: &Timeline,
    client: &Client,
    namespaces: &[&str],
    publisher: &watch::Sender<Environment>,
) -> Error {
    let kinds = ClusterView::COLLECTIONS.into_iter().filter_map(Kind::from_user_name).chain(rollout_kind());
    let watches = kinds.map(|kind| {
        Box::pin(async move {
            for namespace in if kind.info().is_namespaced() { namespaces } else { &[""] } {
                let selection = Selection { namespace: (*namespace).to_owned(), ..Selection::all(kind) };
                match follow_kind(timeline, Watch::new(client.clone(), selection), kind, publisher).await {
                    // Argo Rollouts is not installed.
                    error if kind.is_custom() && error.is_not_found() => break,
                    error if !error.is(Reason::Forbidden) => return error,
                    _ if kind.info().is_namespaced() && namespace.is_empty() => {
                        report(publisher, "other namespaces, which you may not read");
                    }
                    error => report(publisher, &error.to_string()),
                }
            }
            std::future::pending().await
        })
    });
    select_all(watches).await.0
}

/// Shows what is left out of the view, once.
fn report(publisher: &watch::Sender<Environment>, text: &str) {
    publisher.send_modify(|env| {
        if !env.left_out.iter().any(|known| known == text) {
            env.left_out.push(text.to_owned());
        }
    });
}

async fn follow_kind(
    timeline: &Timeline,
    mut watch: Watch,
    kind: Kind,
    publisher: &watch::Sender<Environment>,
) -> Error {
    let collection = &kind.info().plural_group();
    let key = |object: &Object| -> Arc<str> {
        let meta = object.meta();
        [collection.as_str(), &meta.namespace, &meta.name]
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join("/")
            .into()
    };
    // `shown` has the keys of the displayed objects. When the watch restarts, they move to `unseen` until they are
    // listed again.
    let mut shown = BTreeSet::new();
    let mut unseen = BTreeSet::new();
    loop {
        let next = watch.next().await;
        if next.is_ok() {
            // A quiet kind may have no event for a long time, so any event shows that an outage is over.
            publisher.send_if_modified(|env| env.outage.take().is_some());
        }
        match next {
            Ok(Event::Begin) => unseen.append(&mut shown),
            Ok(Event::Complete(revision)) => {
                std::mem::take(&mut unseen).iter().for_each(|key| timeline.put(key, None, revision));
            }
            Ok(Event::Applied(object, revision)) => {
                let key = key(&object);
                timeline.put(&key, Some(&object.encode()), revision);
                unseen.remove(&key);
                shown.insert(key);
            }
            Ok(Event::Deleted(object, revision)) => {
                let key = key(&object);
                timeline.put(&key, None, revision);
                shown.remove(&key);
            }
            Ok(Event::Progress(_)) => {}
            Err(error) if error.is(Reason::InternalError) => {
                publisher.send_modify(|env| env.outage = Some(error.to_string()));
                tokio::time::sleep(RETRY_DELAY).await;
            }
            Err(error) => return error,
        }
    }
}
