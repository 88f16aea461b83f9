//! Tests which members conclude from a Raft message that they have lost their data.

use futures_util::stream;
use serde_json::json;
use squall_apiserver::raft::{Member, RaftService};
use squall_proto::squall::raft::v1 as proto;
use squall_proto::squall::raft::v1::raft_client::RaftClient;

use crate::server::{FOUNDER_URL, start_member};

/// The tag of a log entry that holds a membership.
const MEMBERSHIP: u8 = 2;

/// Opens a stream of appends, and sends the first entry of a group that member 1 has founded alone.
async fn append_first_entry(member: &Member) -> Result<(), tonic::Status> {
    let group = json!({"configs": [[1]], "nodes": {"1": {"addr": FOUNDER_URL}}}).to_string();
    let entry = proto::Entry {
        id: Some(proto::LogId { leader: Some(proto::LeaderId { term: 0, node: 1 }), index: 0 }),
        payload: [&[MEMBERSHIP], group.as_bytes()].concat().into(),
    };
    let vote = proto::Vote { leader: Some(proto::LeaderId { term: 1, node: 1 }), committed: true };
    let append = proto::AppendRequest { vote: Some(vote), entries: vec![entry], ..Default::default() };
    let replies = RaftClient::new(RaftService::server(member.clone())).append(stream::iter([append])).await?;
    replies.into_inner().message().await.map(drop)
}

async fn wait_for_first_entry(member: &Member) {
    while !member.status().voters.contains_key(&1) {
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn new_member_takes_a_second_stream_while_its_log_has_only_the_founder() {
    let dir = tempfile::tempdir().unwrap();
    let member = start_member(2, dir.path()).await;
    RaftClient::new(RaftService::server(member.clone())).invite(proto::InviteRequest { id: 2 }).await.unwrap();
    append_first_entry(&member).await.unwrap();
    wait_for_first_entry(&member).await;
    append_first_entry(&member).await.unwrap();
}

#[tokio::test]
async fn lone_founder_stops_at_a_message_from_its_former_group() {
    let dir = tempfile::tempdir().unwrap();
    let member = start_member(1, dir.path()).await;
    wait_for_first_entry(&member).await;
    append_first_entry(&member).await.unwrap_err();
    assert!(member.stopped().await.contains("lacks its data"));
}
