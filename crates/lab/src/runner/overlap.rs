//! Runs a second client beside the first, as when a pipeline starts before the one of the previous commit has ended.

use std::pin::pin;

use squall_referee::evidence::{FaultRecord, Harm, Receipt};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::arm::ArmRunner;
use super::client::ClientFailure;
use super::record::NoteKind;
use super::writes;
use crate::scenario::{Arm, Client, Overlap};
use crate::tap::{Action, Tap};

const FAULT_NAME: &str = "overlap";

/// How the second of two overlapping clients has ended.
#[derive(Debug, Clone)]
pub struct Overlapped {
    /// Why it did not complete its steps.
    pub failure: Option<ClientFailure>,
}

/// A second client that waits for its write.
pub struct Peer<'a> {
    overlap: &'a Overlap,
    /// The name of the first client's arm.
    arm: String,
    /// It has its own commands and its own files, as another job of a pipeline does.
    runner: ArmRunner,
    tap: Tap,
}

impl<'a> Peer<'a> {
    /// Must be called before the client of `first` starts.
    pub async fn prepare(first: &ArmRunner, overlap: &'a Overlap) -> anyhow::Result<Self> {
        let (name, namespace) = (format!("{}-next", first.name()), Some(first.namespace().to_owned()));
        let arm = Arm { name, namespace, steps: Vec::new(), ..Arm::clone(&first.arm) };
        let mut runner = ArmRunner::new(first.state.runner.clone(), arm, first.state.slot);
        runner.launcher.copy_workspace(&first.launcher).await?;
        let context = first.state.fault_context();
        let cluster = context.cluster.lock().await;
        let tap = writes::act_at(&cluster, context.written_namespace(), &overlap.at, Action::HoldResponse).await?;
        Ok(Self { overlap, arm: first.name().to_owned(), runner, tap })
    }

    /// Runs the repair of `client`, unless the first client ends before the write.
    pub async fn run(self, client: &Client, first_ended: &CancellationToken) -> anyhow::Result<Option<Overlapped>> {
        let Self { overlap: Overlap { at, hold }, arm, mut runner, tap } = self;
        let state = runner.state.clone();
        let has_hit = first_ended.run_until_cancelled(tap.suspended()).await.is_some();
        let (from, text) = (state.runner.now(), "a second client starts");
        let record = |receipt: String| {
            let receipt = Receipt { took_effect: has_hit, failed: false, text: receipt };
            let (name, text, to) = (FAULT_NAME.to_owned(), text.to_owned(), state.runner.now());
            let (victims, harm) = (Vec::new(), Harm::default());
            state.runner.record_fault(FaultRecord { arm, name, text, victims, from, to, receipt, harm });
        };
        if !has_hit {
            record(format!("the client ended before the write {at}"));
            return Ok(None);
        }
        state.note_event(NoteKind::FaultInjected { name: FAULT_NAME.to_owned() }, format!("injected: {text}"));
        let mut attempt = pin!(runner.attempt(&client.repair, client.within));
        let in_time = timeout(*hold, &mut attempt).await;
        drop(tap);
        record(format!("the response to {at} was held for {:.1?}", state.runner.now().saturating_sub(from)));
        let failure = match in_time {
            Ok(ended) => ended,
            Err(_) => attempt.await,
        }?;
        Ok(Some(Overlapped { failure }))
    }
}
