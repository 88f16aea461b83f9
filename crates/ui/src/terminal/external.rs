//! Builds the view of a cluster that Squall does not run, using one watch for each displayed kind. Such a cluster has
//! no journal of changes to follow.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::select_all;
use squall_api::error::Reason;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Event, Selection, Watch};
use tokio::sync::watch;

use crate::environment::Environment;
use crate::timeline::Timeline;
use crate::view::ClusterView;

/// Watches all displayed kinds. Returns only on error. Kinds that the user may not read are reported and skipped.
pub async fn follow(timeline: &Timeline, client: &Client, publisher: &watch::Sender<Environment>) -> Error {
    let watches = ClusterView::COLLECTIONS.into_iter().filter_map(|collection| {
        let kind = Kind::from_user_name(collection)?;
        Some(Box::pin(async move {
            match follow_kind(timeline, client, kind, collection).await {
                Error::Api(error) if error.is(Reason::Forbidden) => {
                    publisher.send_modify(|env| env.left_out.push(error.status.message));
                    std::future::pending().await
                }
                error => error,
            }
        }))
    });
    select_all(watches).await.0
}

async fn follow_kind(timeline: &Timeline, client: &Client, kind: Kind, collection: &str) -> Error {
    let key = |object: &Object| -> Arc<str> {
        let meta = object.meta();
        [collection, &meta.namespace, &meta.name]
            .into_iter()
            .filter(|part| !part.is_empty())
            .collect::<Vec<_>>()
            .join("/")
            .into()
    };
    let mut watch = Watch::new(client.clone(), Selection::all(kind));
    // `shown` has the keys of the displayed objects. When the watch restarts, they move to `unseen` until they are
    // listed again.
    let mut shown = BTreeSet::new();
    let mut unseen = BTreeSet::new();
    loop {
        match watch.next().await {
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
            Err(error) => return error,
        }
    }
}
