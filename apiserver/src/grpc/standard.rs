//! The standard services for health checks and reflection, with which generic gRPC tools find their way.

use std::sync::LazyLock;
use std::time::Duration;

use axum::Router;
use axum::extract::Request as HttpRequest;
use axum::routing::post;
use futures_util::stream::{self, BoxStream, StreamExt};
use squall_proto::definitions::DESCRIPTORS;
use squall_proto::squall::admin::v1::admin_server;
use squall_proto::squall::api::v1::{access_server, objects_server};
use squall_server::identity::Caller;
use tonic::body::Body;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::{self, Health, HealthServer};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};
use tonic_reflection::pb::{v1, v1alpha};
use tonic_reflection::server::Builder;
use tower::ServiceExt;
use tower::util::BoxCloneSyncService;

use super::status::{status, stream_response};
use crate::registry::Registry;

const REFLECTION: &str = v1::server_reflection_server::SERVICE_NAME;
/// Python's client and older tools know only this version.
const OLD_REFLECTION: &str = v1alpha::server_reflection_server::SERVICE_NAME;
/// The services for clients. Only other apiservers may call the Raft service.
const SERVICES: [&str; 4] = [
    objects_server::SERVICE_NAME,
    access_server::SERVICE_NAME,
    admin_server::SERVICE_NAME,
    health_server::SERVICE_NAME,
];
const HEALTH_POLL_INTERVAL: Duration = Duration::from_millis(250);

type Service = BoxCloneSyncService<HttpRequest, http::Response<Body>, std::convert::Infallible>;
/// The descriptors are indexed on first use, because most apiservers are never asked for them.
type LazyService = LazyLock<Result<Service, tonic_reflection::server::Error>>;

static V1: LazyService = LazyLock::new(|| reflection(REFLECTION).build_v1().map(Service::new));
static V1_ALPHA: LazyService = LazyLock::new(|| reflection(OLD_REFLECTION).build_v1alpha().map(Service::new));

/// Adds the standard services to a router. They serve every authenticated caller.
pub fn with_standard_services(mut router: Router, registry: Registry) -> Router {
    let health = Service::new(HealthServer::new(HealthService(registry)));
    for (name, reflection) in
        [(health_server::SERVICE_NAME, None), (REFLECTION, Some(&V1)), (OLD_REFLECTION, Some(&V1_ALPHA))]
    {
        let health = health.clone();
        let handler = move |request: HttpRequest| async move {
            if !request.extensions().get().is_some_and(Caller::is_authenticated) {
                return Ok(status(squall_api::Error::unauthorized()).into_http());
            }
            match reflection.map_or(Ok(&health), |service| service.as_ref()) {
                Ok(service) => service.clone().oneshot(request).await,
                Err(error) => Ok(Status::internal(format!("indexing the descriptors: {error}")).into_http()),
            }
        };
        router = router.route(&format!("/{name}/{{method}}"), post(handler));
    }
    router
}

fn reflection(own_name: &'static str) -> Builder<'static> {
    let builder = Builder::configure()
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET);
    SERVICES.into_iter().chain([own_name]).fold(builder, Builder::with_service_name)
}

/// Reports an apiserver as serving while it has a leader and a quorum.
#[derive(Clone)]
struct HealthService(Registry);

impl HealthService {
    /// Returns the status of a service. The empty name stands for the whole server.
    fn status_of(&self, service: &str) -> ServingStatus {
        match (service.is_empty() || SERVICES.contains(&service), self.0.is_ready()) {
            (false, _) => ServingStatus::ServiceUnknown,
            (true, true) => ServingStatus::Serving,
            (true, false) => ServingStatus::NotServing,
        }
    }
}

#[tonic::async_trait]
impl Health for HealthService {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(&self, request: Request<HealthCheckRequest>) -> Result<Response<HealthCheckResponse>, Status> {
        match self.status_of(&request.get_ref().service) {
            ServingStatus::ServiceUnknown => Err(Status::not_found("there is no such service")),
            status => Ok(Response::new(HealthCheckResponse { status: status.into() })),
        }
    }

    async fn watch(&self, request: Request<HealthCheckRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let start = (self.clone(), request.into_inner().service, ServingStatus::Unknown);
        let changes = stream::unfold(start, |(health, service, sent)| async move {
            loop {
                let status = health.status_of(&service);
                if status != sent {
                    return Some((Ok(HealthCheckResponse { status: status.into() }), (health, service, status)));
                }
                tokio::time::sleep(HEALTH_POLL_INTERVAL).await;
            }
        });
        stream_response(std::future::ready(Ok(changes.boxed()))).await
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;
    use squall_api::Kind;

    use super::*;

    #[test]
    fn reflection_describes_every_built_in_kind() {
        assert!(V1.is_ok() && V1_ALPHA.is_ok());
        let files = prost_types::FileDescriptorSet::decode(DESCRIPTORS).unwrap().file;
        for kind in Kind::ALL {
            let (package, name) = kind.info().message.rsplit_once('.').unwrap();
            let mut messages =
                files.iter().filter(|file| file.package() == package).flat_map(|file| &file.message_type);
            assert!(messages.any(|message| message.name() == name), "{package}.{name}");
        }
    }
}
