//! Builds the view of a cluster without a journal, using one watch for each displayed kind.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::select_all;
use squall_api::error::Reason;
use squall_api::{Kind, Object};
use squall_client::{Client, Error, Event, Selection, Watch};
use tokio::sync::watch;

use crate::film::Film;
use crate::picture::Picture;
use crate::surroundings::Surroundings;

/// Watches all displayed kinds. Returns only on error. Kinds that the user may not read are reported and skipped.
pub async fn follow(film: &Film, client: &Client, seen: &watch::Sender<Surroundings>) -> Error {
    let watches = Picture::COLLECTIONS.into_iter().filter_map(|collection| {
        let kind = Kind::of_word(collection)?;
        Some(Box::pin(async move {
            match follow_kind(film, client, kind, collection).await {
                Error::Api(error) if error.is(Reason::Forbidden) => {
                    seen.send_modify(|around| around.left_out.push(error.status.message));
                    std::future::pending().await
                }
                error => error,
            }
        }))
    });
    select_all(watches).await.0
}

async fn follow_kind(film: &Film, client: &Client, kind: Kind, collection: &str) -> Error {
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
    // The displayed objects, and those that a restarted watch has not yet listed again.
    let (mut shown, mut unseen) = (BTreeSet::new(), BTreeSet::new());
    loop {
        match watch.next().await {
            Ok(Event::Begin) => unseen.append(&mut shown),
            Ok(Event::Complete(revision)) => {
                std::mem::take(&mut unseen).iter().for_each(|key| film.show(key, None, revision));
            }
            Ok(Event::Applied(object, revision)) => {
                let key = key(&object);
                film.show(&key, Some(&object.encode()), revision);
                unseen.remove(&key);
                shown.insert(key);
            }
            Ok(Event::Deleted(object, revision)) => {
                let key = key(&object);
                film.show(&key, None, revision);
                shown.remove(&key);
            }
            Ok(Event::Progress(_)) => {}
            Err(error) => return error,
        }
    }
}
