//! Queries for the user's permissions and identity.

use squall_api::timing::later;
use squall_proto::apiextensions::v1::CustomResourceDefinition;
use squall_proto::rbac::v1::PolicyRule;
use squall_proto::squall::api::v1::access_client::AccessClient;
use squall_proto::squall::api::v1::{KindsRequest, Resource, ReviewRequest, RulesRequest, WhoAmIRequest};
use tokio::time::Instant;
use tonic::{Response, Status};

use crate::bearer::AuthChannel;
use crate::client::Client;
use crate::error::Error;
use crate::resource::ResourceRef;
use crate::retry::with_retries;
use crate::status::api_error;
use crate::transport::{timed_out, unreachable_error};

/// The result of a permission check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Review {
    /// Whether the action is allowed.
    pub allowed: bool,
    /// The role that allows the action.
    pub reason: String,
}

/// The identity of the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The user name, from the client certificate.
    pub user: String,
    /// The groups of the user.
    pub groups: Vec<String>,
}

impl Client {
    /// Checks whether the user may perform a verb on a resource. The resource need not exist.
    pub async fn can_i(&self, verb: &str, target: &ResourceRef, subresource: &str) -> Result<Review, Error> {
        let resource = Resource { subresource: subresource.to_owned(), ..target.to_proto() };
        self.can_i_on(verb, resource).await
    }

    /// Like [`Self::can_i`], for a resource that need not be a kind, such as `users` or `*`.
    pub async fn can_i_on(&self, verb: &str, resource: Resource) -> Result<Review, Error> {
        self.review(ReviewRequest { verb: verb.to_owned(), resource: Some(resource), path: String::new() }).await
    }

    /// Checks whether the user may perform a verb on a non-resource URL path.
    pub async fn can_i_at(&self, verb: &str, path: &str) -> Result<Review, Error> {
        self.review(ReviewRequest { verb: verb.to_owned(), resource: None, path: path.to_owned() }).await
    }

    /// Returns the `CustomResourceDefinition` called `name`. If `name` is empty, returns all definitions without their
    /// schemas.
    pub async fn kinds(&self, name: &str) -> Result<Vec<CustomResourceDefinition>, Error> {
        let request = KindsRequest { name: name.to_owned() };
        let reply = self
            .call_access(|mut access| {
                let request = request.clone();
                async move { access.kinds(request).await }
            })
            .await?;
        Ok(reply.definitions)
    }

    async fn review(&self, request: ReviewRequest) -> Result<Review, Error> {
        let reply = self
            .call_access(|mut access| {
                let request = request.clone();
                async move { access.review(request).await }
            })
            .await?;
        Ok(Review { allowed: reply.allowed, reason: reply.reason })
    }

    /// Returns everything that the user may do in a namespace.
    pub async fn my_rules(&self, namespace: &str) -> Result<Vec<PolicyRule>, Error> {
        let (headers, extensions, message) =
            self.new_request(RulesRequest { namespace: namespace.to_owned() })?.into_parts();
        let reply = self
            .call_access(|mut access| {
                let request = tonic::Request::from_parts(headers.clone(), extensions.clone(), message.clone());
                async move { access.rules(request).await }
            })
            .await?;
        Ok(reply.rules)
    }

    /// Returns the identity of the user.
    pub async fn who_am_i(&self) -> Result<Identity, Error> {
        let reply = self.call_access(|mut access| async move { access.who_am_i(WhoAmIRequest {}).await }).await?;
        Ok(Identity { user: reply.user, groups: reply.groups })
    }

    async fn call_access<A, F>(&self, call: impl Fn(AccessClient<AuthChannel>) -> F) -> Result<A, Error>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        with_retries(later(Instant::now(), self.deadline()), || self.try_each_apiserver(&call)).await
    }

    /// Tries each apiserver in turn until one with a quorum responds.
    async fn try_each_apiserver<A, F>(&self, call: &impl Fn(AccessClient<AuthChannel>) -> F) -> Result<A, Error>
    where
        F: Future<Output = Result<Response<A>, Status>>,
    {
        let mut last_status = timed_out();
        for (_, channel) in self.channels() {
            match tokio::time::timeout(self.deadline(), call(AccessClient::new(channel))).await {
                Ok(Ok(reply)) => return Ok(reply.into_inner()),
                Ok(Err(status)) if !status.details().is_empty() && !api_error(&status).is_no_quorum() => {
                    return Err(api_error(&status).into());
                }
                Ok(Err(status)) => last_status = status,
                Err(_) => {}
            }
        }
        Err(unreachable_error(&self.endpoints(), &last_status))
    }
}
