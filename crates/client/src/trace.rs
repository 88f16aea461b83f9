//! Reports the requests of a client to an observer, for logging.

use std::future::Future;

use prost_types::Any;
use squall_api::url::percent_encode;
use squall_proto::squall::api::v1 as proto;
use tokio::time::Instant;

use crate::client::Client;
use crate::error::Error;
use crate::exchange::{Exchange, RequestBody};
use crate::resource::ResourceRef;

/// The description of a request for the observer.
pub struct RequestInfo<'a> {
    pub verb: &'static str,
    pub resource: &'a ResourceRef,
    pub query: Vec<(&'static str, String)>,
    pub sent: Option<RequestBody>,
}

/// A response that contains objects.
pub trait ResponseObjects {
    /// Returns the objects in response order.
    fn objects(&self) -> &[Any];
}

impl ResponseObjects for Any {
    fn objects(&self) -> &[Any] {
        std::slice::from_ref(self)
    }
}

impl ResponseObjects for proto::ListReply {
    fn objects(&self) -> &[Any] {
        &self.items
    }
}

impl Client {
    /// Returns the description of a request, if there is an observer.
    pub(crate) fn describe<'a>(&self, info: impl FnOnce() -> RequestInfo<'a>) -> Option<RequestInfo<'a>> {
        self.observer.is_some().then(info)
    }

    /// Awaits a response and reports the request to the observer, if there is one.
    pub(crate) fn observe<T: ResponseObjects>(
        &self,
        info: Option<RequestInfo<'_>>,
        response: impl Future<Output = Result<T, Error>>,
    ) -> impl Future<Output = Result<T, Error>> {
        // The future takes several kilobytes, which an `async fn` would add to the future of every caller.
        let response = Box::pin(response);
        async move {
            let (Some(observer), Some(info)) = (&self.observer, info) else { return response.await };
            let started = Instant::now();
            let result = response.await;
            observer(&Exchange {
                verb: info.verb,
                url: self.url(&info),
                sent: info.sent,
                received: result.as_ref().map_or(&[], ResponseObjects::objects),
                error: result.as_ref().err(),
                elapsed: started.elapsed(),
            });
            result
        }
    }

    /// Returns the URL of a request on the apiserver that responded or that will be tried next.
    fn url(&self, info: &RequestInfo<'_>) -> String {
        let server = self.channels().into_iter().next().map(|(address, _)| address).unwrap_or_default();
        let scheme = if server.contains("://") { "" } else { "https://" };
        let query: Vec<String> = info
            .query
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(key, value)| format!("{key}={}", percent_encode(value)))
            .collect();
        let mark = if query.is_empty() { "" } else { "?" };
        format!("{scheme}{server}{}{mark}{}", info.resource.path(), query.join("&"))
    }
}
