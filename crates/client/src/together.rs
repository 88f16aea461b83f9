//! Batches concurrent writes into one request, because the overhead of a request exceeds the cost of most writes. Each
//! write has its own outcome.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use squall_process::batch::{Batcher, Bounds, Pending};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::objects_client::ObjectsClient;
use squall_proto::squall::api::v1::operation::Write;
use squall_proto::squall::api::v1::write_reply::Outcome;
use tokio::sync::oneshot;
use tonic::{Code, Request, Response, Status};

use crate::bearer::Wire;

/// The size limits of a batch.
const BOUNDS: Bounds = Bounds { items: 128, bytes: 512 << 10 };
/// The timeout of a batch request. Each caller also has its own, shorter timeout.
const LIMIT: Duration = Duration::from_secs(15);

type Answer = Result<Response<proto::ObjectReply>, Status>;

/// The encoded writes that have not been sent yet, by apiserver index.
#[derive(Default)]
pub struct Together {
    waiting: Mutex<BTreeMap<usize, Arc<Batcher<Bytes, Answer>>>>,
}

impl Together {
    /// Sends a write to an apiserver, batched with the other writes that are ready.
    pub async fn send(&self, place: usize, client: ObjectsClient<Wire>, operation: proto::Operation) -> Answer {
        let batcher = self.waiting.lock().entry(place).or_insert_with(|| Batcher::new(BOUNDS)).clone();
        let operation: Bytes = operation.encode_to_vec().into();
        let length = operation.len();
        let answer = batcher.submit(operation, length, move |batch| send(client.clone(), batch)).await;
        answer.unwrap_or_else(|| Err(Status::unavailable("the batch request was dropped")))
    }
}

async fn send(client: ObjectsClient<Wire>, batch: Vec<Pending<Bytes, Answer>>) {
    let (operations, answers): (Vec<_>, Vec<_>) =
        batch.into_iter().map(|pending| (pending.item, Some(pending.answer))).unzip();
    let mut answers = Answers(answers);
    let rest = receive(client, operations, &mut answers).await.err();
    let rest = rest.unwrap_or_else(|| Status::unavailable("the response stream ended early"));
    answers.0.iter_mut().filter_map(Option::take).for_each(|answer| drop(answer.send(Err(rest.clone()))));
}

/// The response channels of the callers that are still waiting.
struct Answers(Vec<Option<oneshot::Sender<Answer>>>);

async fn receive(mut client: ObjectsClient<Wire>, operations: Vec<Bytes>, answers: &mut Answers) -> Result<(), Status> {
    let mut request = Request::new(proto::WriteRequest { operations });
    request.set_timeout(LIMIT);
    let mut replies = client.write(request).await?.into_inner();
    while let Some(proto::WriteReply { place, outcome }) = replies.message().await? {
        let answer = usize::try_from(place).ok().and_then(|place| answers.0.get_mut(place)?.take());
        if let Some(answer) = answer {
            // The caller may have given up.
            drop(answer.send(outcome_of(outcome)));
        }
    }
    Ok(())
}

fn outcome_of(outcome: Option<Outcome>) -> Answer {
    match outcome {
        Some(Outcome::Reply(reply)) => Ok(Response::new(reply)),
        Some(Outcome::Failure(failure)) => {
            Err(Status::with_details(Code::from(failure.code), failure.message, failure.details))
        }
        None => Err(Status::internal("a write has no outcome")),
    }
}

/// Sends a write in its own request.
pub async fn alone(mut client: ObjectsClient<Wire>, request: Request<Write>) -> Answer {
    let (metadata, extensions, write) = request.into_parts();
    match write {
        Write::Create(request) => client.create(Request::from_parts(metadata, extensions, request)).await,
        Write::Update(request) => client.update(Request::from_parts(metadata, extensions, request)).await,
        Write::Patch(request) => client.patch(Request::from_parts(metadata, extensions, request)).await,
        Write::Delete(request) => client.delete(Request::from_parts(metadata, extensions, request)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outcome_is_that_of_a_request_of_its_own() {
        let failure = proto::Failure { code: Code::Aborted.into(), message: "m".to_owned(), details: vec![7].into() };
        let status = outcome_of(Some(Outcome::Failure(failure))).unwrap_err();
        assert_eq!((status.code(), status.message(), status.details()), (Code::Aborted, "m", &[7][..]));
        assert!(outcome_of(None).is_err() && outcome_of(Some(Outcome::Reply(Default::default()))).is_ok());
    }
}
