//! Serves access reviews, rules reviews, `SelfSubjectReview` and `TokenReview`.

use std::future::ready;

use axum::extract::Request;
use axum::response::Response;
use http::{Method, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use squall_api::Error;
use squall_api::authentication::v1::{
    ExtraValue, SelfSubjectReview, SelfSubjectReviewStatus, TokenReview, TokenReviewSpec, TokenReviewStatus, UserInfo,
};
use squall_api::authorization::v1::{
    LocalSubjectAccessReview, NonResourceRule, ResourceAttributes, ResourceRule, SelfSubjectAccessReview,
    SelfSubjectRulesReview, SubjectAccessReview, SubjectAccessReviewSpec, SubjectAccessReviewStatus,
    SubjectRulesReviewStatus,
};
use squall_api::metav1::v1::{ObjectMeta, Time};
use squall_server::identity::Caller;

use super::accept::{Encoding, Shape};
use super::objects::RequestHead;
use super::options::Write;
use super::path::Review;
use super::warnings::add_warnings;
use crate::admission::{check_access_review, clear_server_fields};
use crate::authorization::{Action, Target, Verb};
use crate::handlers::{Body, Handlers};
use crate::registry::TokenError;
use crate::tokens::ISSUER;

const AUTHORIZATION: &str = "authorization.k8s.io";

/// Serves a review.
pub async fn serve(handlers: Handlers, review: Review, request: Request) -> Result<Response, Error> {
    let (parts, body) = request.into_parts();
    if parts.method != Method::POST {
        return Err(Error::no_such_method());
    }
    authorize_review(&handlers, &review)?;
    let head = RequestHead::read(handlers.clone(), &parts.uri, parts.headers)?;
    let body = head.body(body).await?;
    if head.writer.format.shape != Shape::Objects {
        // Kubernetes: a review cannot be returned as a table or as partial metadata.
        return Err(Error::not_acceptable(&Encoding::ALL.map(Encoding::content_type)));
    }
    match review {
        Review::Access => {
            answer(&head, body, "authorization.v1.SelfSubjectAccessReview", |given| {
                ready(review_self_access(&handlers, given))
            })
            .await
        }
        Review::Rules => {
            answer(&head, body, "authorization.v1.SelfSubjectRulesReview", |given| ready(rules(&handlers, &given)))
                .await
        }
        Review::AccessOfOthers => {
            let review = |mut given: SubjectAccessReview| {
                let status = review_subject_access(&handlers, &mut given.metadata, &given.spec, "");
                ready(status.map(|status| SubjectAccessReview { status, ..given }))
            };
            answer(&head, body, "authorization.v1.SubjectAccessReview", review).await
        }
        Review::LocalAccess(namespace) => {
            let review = |mut given: LocalSubjectAccessReview| {
                let status = review_subject_access(&handlers, &mut given.metadata, &given.spec, &namespace);
                ready(status.map(|status| LocalSubjectAccessReview { status, ..given }))
            };
            answer(&head, body, "authorization.v1.LocalSubjectAccessReview", review).await
        }
        Review::Subject => {
            answer(&head, body, "authentication.v1.SelfSubjectReview", |_| ready(Ok(subject(&handlers)))).await
        }
        Review::Token => {
            let review = |mut given: TokenReview| async move {
                clear_server_fields(&mut given.metadata);
                given.status = token(&handlers, &given.spec).await?;
                Ok(given)
            };
            answer(&head, body, "authentication.v1.TokenReview", review).await
        }
    }
}

/// Decodes the message called `name`, and responds with what `review` makes of it.
async fn answer<M, F>(
    head: &RequestHead,
    body: Body,
    name: &str,
    review: impl FnOnce(M) -> F,
) -> Result<Response, Error>
where
    M: prost::Message + Default + Serialize + DeserializeOwned,
    F: Future<Output = Result<M, Error>>,
{
    let (given, warnings) = body.checked_message(name, head.options(Write::Create)?.validation)?;
    let (group, kind) = name.split_once(".v1.").unwrap_or_default();
    let reviewed = review(given).await?;
    let mut response = head.writer.message(&reviewed, kind, &format!("{group}.k8s.io/v1"), StatusCode::CREATED)?;
    add_warnings(&mut response, &warnings);
    Ok(response)
}

/// Authorizes a review. Any authenticated caller may review itself. A review of another user needs the `create`
/// permission on the review resource.
fn authorize_review(handlers: &Handlers, review: &Review) -> Result<(), Error> {
    let (group, resource, namespace) = match review {
        Review::Access | Review::Rules | Review::Subject => {
            return if handlers.caller().is_authenticated() { Ok(()) } else { Err(Error::unauthorized()) };
        }
        Review::AccessOfOthers => (AUTHORIZATION, "subjectaccessreviews", ""),
        Review::LocalAccess(namespace) => (AUTHORIZATION, "localsubjectaccessreviews", namespace.as_str()),
        Review::Token => ("authentication.k8s.io", "tokenreviews", ""),
    };
    let target = Target::Resource { group, resource, subresource: "", namespace, name: "" };
    handlers.authorize_action(&Action { verb: Verb::Create.as_str(), target })
}

fn review_self_access(
    handlers: &Handlers,
    mut requested: SelfSubjectAccessReview,
) -> Result<SelfSubjectAccessReview, Error> {
    let spec = SubjectAccessReviewSpec {
        resource_attributes: requested.spec.resource_attributes.clone(),
        non_resource_attributes: requested.spec.non_resource_attributes.clone(),
        user: handlers.caller().user().to_owned(),
        ..SubjectAccessReviewSpec::default()
    };
    admit(&mut requested.metadata, &spec, "")?;
    requested.status = access(handlers, handlers.caller(), &spec);
    Ok(requested)
}

/// Reviews another user's access.
fn review_subject_access(
    handlers: &Handlers,
    metadata: &mut ObjectMeta,
    spec: &SubjectAccessReviewSpec,
    namespace: &str,
) -> Result<SubjectAccessReviewStatus, Error> {
    admit(metadata, spec, namespace)?;
    // Use exactly the groups in the request, without adding implicit ones.
    Ok(access(handlers, &Caller::reviewed(&spec.user, &spec.groups), spec))
}

fn admit(metadata: &mut ObjectMeta, spec: &SubjectAccessReviewSpec, namespace: &str) -> Result<(), Error> {
    clear_server_fields(metadata);
    metadata.managed_fields.clear();
    namespace.clone_into(&mut metadata.namespace);
    check_access_review(metadata, spec, namespace)
}

fn access(handlers: &Handlers, caller: &Caller, spec: &SubjectAccessReviewSpec) -> SubjectAccessReviewStatus {
    let (verb, target) = match (&spec.resource_attributes, &spec.non_resource_attributes) {
        (Some(resource), _) => (resource.verb.as_str(), resource_target(resource)),
        (None, Some(path)) => (path.verb.as_str(), Target::Path(&path.path)),
        (None, None) => ("", Target::Path("")),
    };
    let review = handlers.review(caller, &Action { verb, target });
    SubjectAccessReviewStatus { allowed: review.allowed, reason: review.reason, ..SubjectAccessReviewStatus::default() }
}

fn resource_target(resource: &ResourceAttributes) -> Target<'_> {
    Target::Resource {
        group: &resource.group,
        resource: &resource.resource,
        subresource: &resource.subresource,
        namespace: &resource.namespace,
        name: &resource.name,
    }
}

fn rules(handlers: &Handlers, requested: &SelfSubjectRulesReview) -> Result<SelfSubjectRulesReview, Error> {
    if requested.spec.namespace.is_empty() {
        return Err(Error::bad_request("no namespace on request"));
    }
    let (paths, resources): (Vec<_>, Vec<_>) =
        handlers.rules(&requested.spec.namespace).into_iter().partition(|rule| !rule.non_resource_urls.is_empty());
    let resource_rules = resources.into_iter().map(|rule| ResourceRule {
        verbs: rule.verbs,
        api_groups: rule.api_groups,
        resources: rule.resources,
        resource_names: rule.resource_names,
    });
    let non_resource_rules =
        paths.into_iter().map(|rule| NonResourceRule { verbs: rule.verbs, non_resource_urls: rule.non_resource_urls });
    let status = SubjectRulesReviewStatus {
        resource_rules: resource_rules.collect(),
        non_resource_rules: non_resource_rules.collect(),
        ..SubjectRulesReviewStatus::default()
    };
    Ok(SelfSubjectRulesReview { status, ..SelfSubjectRulesReview::default() })
}

fn subject(handlers: &Handlers) -> SelfSubjectReview {
    let user_info = user_info(handlers.caller());
    let metadata =
        ObjectMeta { creation_timestamp: Time::from_timestamp(handlers.registry().now()), ..ObjectMeta::default() };
    SelfSubjectReview { metadata, status: SelfSubjectReviewStatus { user_info } }
}

fn user_info(caller: &Caller) -> UserInfo {
    UserInfo {
        username: caller.user().to_owned(),
        uid: caller.uid().to_owned(),
        groups: caller.groups().to_vec(),
        ..UserInfo::default()
    }
}

/// Authenticates a token. The audience defaults to the apiserver.
async fn token(handlers: &Handlers, spec: &TokenReviewSpec) -> Result<TokenReviewStatus, Error> {
    if spec.token.is_empty() {
        return Err(Error::bad_request("token is required for TokenReview in authentication"));
    }
    let default_audiences = [ISSUER];
    let audiences: Vec<&str> = spec.audiences.iter().map(String::as_str).collect();
    let accepted_audiences: &[&str] = if audiences.is_empty() { &default_audiences } else { &audiences };
    Ok(match handlers.registry().authenticate_token(&spec.token, accepted_audiences).await {
        Ok((caller, claims)) => TokenReviewStatus {
            authenticated: true,
            user: UserInfo {
                extra: claims
                    .extra()
                    .into_iter()
                    .map(|(name, value)| (name, ExtraValue { items: vec![value] }))
                    .collect(),
                ..user_info(&caller)
            },
            audiences: claims
                .aud
                .into_iter()
                .filter(|audience| accepted_audiences.contains(&audience.as_str()))
                .collect(),
            error: String::new(),
        },
        Err(TokenError::Invalid(reason)) => {
            TokenReviewStatus { error: reason.to_owned(), ..TokenReviewStatus::default() }
        }
        Err(TokenError::Failed(error)) => return Err(error),
    })
}
