//! The faults between a kubelet and its runtime: a runtime that hangs, and a container that is killed from outside.

use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;

use futures_util::FutureExt;
use squall_proto::squall::cri::v1 as cri;
use squall_server::faults::{What, process};
use tower::Service;

use super::runtime_client::{Runtime, Transport};

/// Returns a client whose requests wait while the runtime hangs.
pub fn client(transport: Transport) -> Runtime {
    Runtime::new(Transport::InProcess(Arc::new(move |request| {
        let mut transport = transport.clone();
        async move {
            wait_while_hung().await;
            poll_fn(|context| transport.poll_ready(context)).await?;
            transport.call(request).await
        }
        .boxed()
    })))
}

/// Waits until no fault makes the runtime hang.
pub async fn wait_while_hung() {
    let faults = process();
    let mut updates = faults.updates();
    let hang = || faults.worst(|what| matches!(what, What::Runtime(_)).then_some(()));
    let Some(found) = hang() else { return };
    found.count();
    while updates.changed().await.is_ok() && hang().is_some() {}
}

/// Kills each container of `node` that a fault names.
pub async fn kill_containers(node: &str, runtime: &Runtime) -> Infallible {
    let faults = process();
    let mut updates = faults.updates();
    let victim = |what: &What| {
        let What::Container(fault) = what else { return None };
        (fault.node == node).then(|| vec![fault.id.clone()])
    };
    loop {
        let ids = faults.find(victim, |first, second| [first, second].concat()).map(|found| found.value);
        for id in ids.unwrap_or_default() {
            let fault = faults.worst(|what| victim(what).filter(|ids| ids.contains(&id)));
            let request = cri::StopContainerRequest { id, grace_period_millis: 0 };
            match Box::pin(runtime.clone().stop_container(request)).await {
                Ok(_) => fault.iter().for_each(|fault| fault.count()),
                Err(error) => tracing::warn!(%error, "could not kill a container"),
            }
        }
        // This cannot fail: `faults` holds the sender.
        drop(updates.changed().await);
    }
}
