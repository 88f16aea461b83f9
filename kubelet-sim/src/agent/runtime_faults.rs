//! The fault that makes a kubelet's runtime hang.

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

/// Waits until no fault makes the runtime hang.
pub async fn wait_while_hung() {
    let faults = process();
    let mut updates = faults.updates();
    let hang = || faults.on_pods(|fault| fault.effect() == PodEffect::Hang);
    let Some(found) = hang() else { return };
    found.count();
    while updates.changed().await.is_ok() && hang().is_some() {}
}
