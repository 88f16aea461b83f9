//! Runs admission webhooks and policies before a client connects to a pod: exec, attach, port forwarding and the proxy.

use http::Uri;
use serde_json::{Value, json};
use squall_api::Error;

use super::query::Query;
use crate::dynamic_admission::{Admission, Operation, Request, may_apply};
use crate::handlers::Handlers;
use crate::request::{ResourceRef, StreamKind, Subresource, WriteOptions};

/// Returns an error if a webhook or a policy rejects the connection.
pub(super) async fn admit(handlers: &Handlers, resource: &ResourceRef, uri: &Uri) -> Result<(), Error> {
    if !may_apply(handlers.registry(), resource.kind) {
        return Ok(());
    }
    let options = &WriteOptions { caller: handlers.caller().clone(), ..WriteOptions::default() };
    let request = Request { operation: Operation::Connect, resource, options };
    let parameters = parameters(&resource.subresource, &Query::parse(uri)?);
    // Boxed so that this future does not enlarge the future of every request.
    Box::pin(Admission::new(handlers.registry(), request, resource)?.connect(parameters)).await
}

/// Returns the fields of an object such as `PodExecOptions`. As in Kubernetes, empty fields are omitted.
fn parameters(subresource: &Subresource, query: &Query) -> Value {
    let mut fields = match subresource {
        Subresource::Proxy(path) => json!({"path": format!("/{path}")}),
        Subresource::Streams(StreamKind::PortForward) => {
            let ports = query.all("ports").flat_map(|ports| ports.split(','));
            json!({"ports": ports.filter_map(|port| port.parse().ok()).collect::<Vec<u16>>()})
        }
        _ => json!({"stdin": query.flag("stdin"), "stdout": query.flag("stdout"), "stderr": query.flag("stderr"),
            "tty": query.flag("tty"), "container": query.text("container")}),
    };
    if *subresource == Subresource::Streams(StreamKind::Exec) {
        fields["command"] = query.all("command").collect();
    }
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|_, value| ![json!(false), json!(""), json!([])].contains(value));
    }
    fields
}
