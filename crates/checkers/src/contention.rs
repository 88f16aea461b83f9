//! Clients that compete for a few names with every verb. Values repeat and names are reused, so many writes change
//! nothing or are refused. A member that lags gives a different answer to those, and a reply can carry another client's
//! object. Clients that own their keys and only count upwards see neither.

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use squall_api::core::v1::ConfigMap;
use squall_api::meta::parse_resource_version;
use squall_api::{Kind, Object};
use squall_client::{Client, DeleteRequest, Error, Reason, ResourceRef, WriteOptions, manifest};
use squall_platform::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::ledger::Ledger;
use crate::linearizability::{Operation, Reply, Request, Version, first_violation};
use crate::pace::pace_competing;

const CLIENTS: usize = 4;
const NAMES: [&str; 2] = ["contested-a", "contested-b"];
const VALUES: u8 = 2;
const NAMESPACE: &str = "default";
/// The pause between two requests of one client.
const PAUSE: Duration = Duration::from_millis(10);
/// Only a write that was answered within this time is repeated, so that the store still remembers it.
const MAX_AGE_OF_REPEAT: Duration = Duration::from_millis(200);

/// Runs the clients until `cancel` is cancelled, and then judges their replies.
pub async fn run(client: &Client, ledger: &RefCell<Ledger>, cancel: &CancellationToken) {
    let client = client.persistent().with_recent_request_ids();
    let histories = NAMES.map(|_| RefCell::new(Vec::new()));
    let contenders = (0..CLIENTS).map(|_| cancel.run_until_cancelled(contend(&client, &histories, ledger)));
    join_all(contenders).await;
    let mut ledger = ledger.borrow_mut();
    for (name, history) in NAMES.into_iter().zip(histories.map(RefCell::into_inner)) {
        ledger.replies += history.iter().filter(|operation| operation.reply != Reply::Unknown).count() as u64;
        if let Some(Operation { request, is_dry_run, reply, ended, .. }) = first_violation(&history) {
            let mode = if *is_dry_run { " (dry run)" } else { "" };
            ledger.record_violation(format!(
                "no order of the requests for {name} explains the reply {reply:?} to {request:?}{mode}, {:.3} s after the start",
                ended.as_secs_f64()
            ));
        }
    }
}

async fn contend(client: &Client, histories: &[RefCell<Vec<Operation>>; 2], ledger: &RefCell<Ledger>) {
    let start = ledger.borrow().start();
    let now = || Instant::now().saturating_duration_since(start);
    let mut seen = [None, None];
    loop {
        let index = fastrand::usize(..NAMES.len());
        let (name, history) = (NAMES[index], &histories[index]);
        let request = choose_request(seen[index].as_ref());
        let is_dry_run = request != Request::Get && fastrand::u8(..8) == 0;
        let options = WriteOptions {
            request_id: fastrand::u128(..).to_le_bytes().to_vec().into(),
            dry_run: is_dry_run,
            ..Default::default()
        };
        // The operation is recorded first, because the client may be cancelled while it waits.
        let (started, position) = (now(), history.borrow().len());
        history.borrow_mut().push(Operation {
            request,
            is_dry_run,
            reply: Reply::Unknown,
            started,
            ended: Duration::MAX,
        });
        let reply = send(client, name, request, &options).await;
        let operation = Operation { request, is_dry_run, reply: reply.clone(), started, ended: now() };
        let is_repeatable = has_written(&operation) && operation.ended - started < MAX_AGE_OF_REPEAT;
        history.borrow_mut()[position] = operation;
        pace_competing(PAUSE).await;
        if is_repeatable && fastrand::bool() {
            let again = send(client, name, request, &options).await;
            if again != reply && again != Reply::Unknown {
                let text =
                    format!("{request:?} for {name} got the reply {reply:?}, and {again:?} when it was repeated");
                ledger.borrow_mut().record_violation(text);
            }
        }
        if let (Reply::Object(version), false) = (reply, is_dry_run) {
            seen[index] = Some(version);
        }
    }
}

/// Chooses a request. Its precondition is the version that this client saw last, which is often outdated.
fn choose_request(seen: Option<&Version>) -> Request {
    let value = fastrand::u8(..VALUES);
    match (fastrand::u8(..10), seen.map(|version| version.revision)) {
        (0 | 1, _) => Request::Get,
        (2 | 3, _) => Request::Patch { value },
        (4..=6, Some(revision)) => Request::Update { revision, value },
        (7, revision) => Request::Delete { revision: revision.filter(|_| fastrand::bool()) },
        _ => Request::Create { value },
    }
}

/// Returns whether the reply proves that an operation has written.
fn has_written(operation: &Operation) -> bool {
    let (Reply::Object(version), false) = (&operation.reply, operation.is_dry_run) else { return false };
    match operation.request {
        Request::Create { .. } | Request::Delete { .. } => true,
        Request::Update { revision, .. } => version.revision != revision,
        Request::Get | Request::Patch { .. } => false,
    }
}

/// Sends a request to a random apiserver. The client retries until no apiserver can still apply it.
async fn send(client: &Client, name: &str, request: Request, options: &WriteOptions) -> Reply {
    let client = client.with_first_endpoint(fastrand::usize(..client.endpoints().len()));
    let resource = ResourceRef::object(Kind::ConfigMap, NAMESPACE, name);
    let text = |revision: Option<u64>| revision.map(|revision| revision.to_string()).unwrap_or_default();
    let map = |revision, value: u8| {
        let mut map = ConfigMap::default();
        (map.metadata.name, map.metadata.resource_version) = (name.to_owned(), text(revision));
        map.data.insert("value".to_owned(), value.to_string());
        manifest(&map.into())
    };
    let options = options.clone();
    let written = match request {
        Request::Get => return reply_of(client.get(&resource, "").await.and_then(|any| Ok(Object::from_any(&any)?))),
        Request::Create { value } => {
            client.create(&ResourceRef::collection(Kind::ConfigMap, NAMESPACE), map(None, value), options).await
        }
        Request::Update { revision, value } => client.update(&resource, map(Some(revision), value), options).await,
        Request::Patch { value } => {
            client.patch(&resource, &json!({"data": {"value": value.to_string()}}), options).await
        }
        Request::Delete { revision } => {
            let request = DeleteRequest {
                precondition_resource_version: text(revision),
                options: Some(options),
                ..Default::default()
            };
            client.delete(&resource, request).await
        }
    };
    reply_of(written.and_then(|reply| reply.object()))
}

fn reply_of(result: Result<Object, Error>) -> Reply {
    match result {
        // A reply that lacks a field gets a value that no request has, and is thus reported.
        Ok(object) => Reply::Object(Version {
            uid: object.meta().uid.clone(),
            revision: parse_resource_version(&object.meta().resource_version).unwrap_or(0),
            value: ConfigMap::try_from(object)
                .ok()
                .and_then(|map| map.data.get("value")?.parse().ok())
                .unwrap_or(u8::MAX),
        }),
        Err(error) if error.is(Reason::NotFound) => Reply::NotFound,
        Err(error) if error.is(Reason::AlreadyExists) => Reply::AlreadyExists,
        Err(error) if error.is(Reason::Conflict) => Reply::Conflict,
        Err(_) => Reply::Unknown,
    }
}
