//! Batches concurrent writes into one request, because the overhead of a request exceeds the cost of most writes. Each
//! write has its own outcome.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::objects_client::ObjectsClient;
use squall_proto::squall::api::v1::write_reply::Outcome;
use squall_server::batch::{Batcher, Bounds, Pending};
use squall_server::grpc::{FIRST_ATTEMPT, REQUEST_AGE};
use tokio::sync::oneshot;
use tonic::metadata::MetadataValue;
use tonic::{Code, Request, Response, Status};

use crate::bearer::AuthChannel;

/// The size limits of a batch.
const BATCH_BOUNDS: Bounds = Bounds { items: 128, bytes: 512 << 10 };
/// The timeout of a batch request. Each caller also has its own, shorter timeout.
const BATCH_TIMEOUT: Duration = Duration::from_secs(15);

type WriteResult = Result<Response<proto::ObjectReply>, Status>;

/// The encoded writes that have not been sent yet, by apiserver index.
#[derive(Default)]
pub struct WriteBatcher {
    batchers: Mutex<BTreeMap<usize, Arc<Batcher<Bytes, WriteResult>>>>,
}

impl WriteBatcher {
    /// Sends a write to an apiserver, batched with the other writes that are ready.
    pub async fn send(
        &self,
        index: usize,
        client: ObjectsClient<AuthChannel>,
        operation: proto::Operation,
    ) -> WriteResult {
        let batcher = self.batchers.lock().entry(index).or_insert_with(|| Batcher::new(BATCH_BOUNDS)).clone();
        let operation: Bytes = operation.encode_to_vec().into();
        let length = operation.len();
        let response = batcher.submit(operation, length, move |batch| send(client.clone(), batch)).await;
        response.unwrap_or_else(|| Err(Status::unavailable("the batch request was dropped")))
    }
}

async fn send(client: ObjectsClient<AuthChannel>, batch: Vec<Pending<Bytes, WriteResult>>) {
    let (operations, responses): (Vec<_>, Vec<_>) =
        batch.into_iter().map(|pending| (pending.item, Some(pending.response))).unzip();
    let mut responses = Responders(responses);
    let failure = receive(client, operations, &mut responses).await.err();
    let failure = failure.unwrap_or_else(|| Status::unavailable("the response stream ended early"));
    responses.0.iter_mut().filter_map(Option::take).for_each(|response| drop(response.send(Err(failure.clone()))));
}

/// The response channels of the callers that are still waiting.
struct Responders(Vec<Option<oneshot::Sender<WriteResult>>>);

async fn receive(
    mut client: ObjectsClient<AuthChannel>,
    operations: Vec<Bytes>,
    responses: &mut Responders,
) -> Result<(), Status> {
    let mut request = Request::new(proto::WriteRequest { operations });
    request.set_timeout(BATCH_TIMEOUT);
    // A retry is never batched.
    request.metadata_mut().insert(REQUEST_AGE, MetadataValue::from_static(FIRST_ATTEMPT));
    let mut replies = client.write(request).await?.into_inner();
    while let Some(proto::WriteReply { place: index, outcome }) = replies.message().await? {
        let response = usize::try_from(index).ok().and_then(|index| responses.0.get_mut(index)?.take());
        if let Some(response) = response {
            // The caller may have given up.
            drop(response.send(into_result(outcome)));
        }
    }
    Ok(())
}

fn into_result(outcome: Option<Outcome>) -> WriteResult {
    match outcome {
        Some(Outcome::Reply(reply)) => Ok(Response::new(reply)),
        Some(Outcome::Failure(failure)) => {
            Err(Status::with_details(Code::from(failure.code), failure.message, failure.details))
        }
        None => Err(Status::internal("a write has no outcome")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batch_outcome_converts_to_status_or_reply() {
        let failure = proto::Failure { code: Code::Aborted.into(), message: "m".to_owned(), details: vec![7].into() };
        let status = into_result(Some(Outcome::Failure(failure))).unwrap_err();
        assert_eq!((status.code(), status.message(), status.details()), (Code::Aborted, "m", &[7][..]));
        assert!(into_result(None).is_err() && into_result(Some(Outcome::Reply(Default::default()))).is_ok());
    }
}
