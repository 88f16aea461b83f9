//! The faults that keep a kubelet from using its runtime, while the containers keep running.

use std::future::poll_fn;
use std::sync::Arc;

use futures_util::FutureExt;
use squall_server::faults::{PodEffect, process};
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

/// Returns whether a fault has stopped the runtime, which then fails its health checks at once.
pub fn is_down() -> bool {
    process().on_pods(|fault| fault.effect() == PodEffect::RuntimeDown).inspect(|found| found.count()).is_some()
}

/// Waits until no fault makes the runtime hang, or has stopped it.
pub async fn wait_while_hung() {
    let faults = process();
    let mut updates = faults.updates();
    let hang = || faults.on_pods(|fault| matches!(fault.effect(), PodEffect::Hang | PodEffect::RuntimeDown));
    let Some(found) = hang() else { return };
    found.count();
    while updates.changed().await.is_ok() && hang().is_some() {}
}
