//! Serves access reviews, rules reviews, `SelfSubjectReview` and `TokenReview`.

use axum::extract::Request;
use axum::response::Response;
use http::{Method, StatusCode};
use squall_api::Error;
use squall_api::authentication::v1::{
    ExtraValue, SelfSubjectReview, SelfSubjectReviewStatus, TokenReview, TokenReviewSpec, TokenReviewStatus, UserInfo,
};
use squall_api::authorization::v1::{
    LocalSubjectAccessReview, NonResourceAttributes, NonResourceRule, ResourceAttributes, ResourceRule,
    SelfSubjectAccessReview, SelfSubjectRulesReview, SubjectAccessReview, SubjectAccessReviewSpec,
    SubjectAccessReviewStatus, SubjectRulesReviewStatus,
};
use squall_server::identity::Caller;

use super::accept::{Encoding, Shape};
use super::objects::RequestHead;
use super::path::Review;
use crate::authorization::{Action, Target, Verb};
use crate::handlers::Handlers;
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
    let access = format!("{AUTHORIZATION}/v1");
    let writer = &head.writer;
    match review {
        Review::Access => {
            let requested: SelfSubjectAccessReview = body.message("authorization.v1.SelfSubjectAccessReview")?;
            let reviewed = review_self_access(&handlers, requested);
            writer.message(&reviewed, "SelfSubjectAccessReview", &access, StatusCode::CREATED)
        }
        Review::Rules => {
            let requested = body.message("authorization.v1.SelfSubjectRulesReview")?;
            writer.message(&rules(&handlers, requested)?, "SelfSubjectRulesReview", &access, StatusCode::CREATED)
        }
        Review::AccessOfOthers => {
            let mut requested: SubjectAccessReview = body.message("authorization.v1.SubjectAccessReview")?;
            requested.status = review_subject_access(&handlers, &requested.spec)?;
            writer.message(&requested, "SubjectAccessReview", &access, StatusCode::CREATED)
        }
        Review::LocalAccess(namespace) => {
            let requested = body.message("authorization.v1.LocalSubjectAccessReview")?;
            let reviewed = review_local_access(&handlers, requested, &namespace)?;
            writer.message(&reviewed, "LocalSubjectAccessReview", &access, StatusCode::CREATED)
        }
        Review::Subject => {
            writer.message(&subject(&handlers), "SelfSubjectReview", "authentication.k8s.io/v1", StatusCode::CREATED)
        }
        Review::Token => {
            let mut requested: TokenReview = body.message("authentication.v1.TokenReview")?;
            requested.status = token(&handlers, &requested.spec).await?;
            writer.message(&requested, "TokenReview", "authentication.k8s.io/v1", StatusCode::CREATED)
        }
    }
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

fn review_self_access(handlers: &Handlers, mut requested: SelfSubjectAccessReview) -> SelfSubjectAccessReview {
    let resource = &requested.spec.resource_attributes;
    let path = &requested.spec.non_resource_attributes;
    requested.status = access(handlers, handlers.caller(), resource.as_ref(), path.as_ref());
    requested
}

/// Reviews another user's access. As in Kubernetes, the spec must have either a resource or a path, but not both. It
/// must also have a user or groups.
fn review_subject_access(
    handlers: &Handlers,
    spec: &SubjectAccessReviewSpec,
) -> Result<SubjectAccessReviewStatus, Error> {
    let resource = spec.resource_attributes.as_ref();
    let path = spec.non_resource_attributes.as_ref();
    if resource.is_some() == path.is_some() {
        return Err(Error::bad_request(
            "spec: exactly one of `resourceAttributes` and `nonResourceAttributes` must be specified",
        ));
    }
    if spec.user.is_empty() && spec.groups.is_empty() {
        return Err(Error::bad_request("spec: at least one of `user` and `groups` must be specified"));
    }
    // Use exactly the groups in the request, without adding implicit ones.
    let caller = Caller::reviewed(&spec.user, &spec.groups);
    Ok(access(handlers, &caller, resource, path))
}

fn review_local_access(
    handlers: &Handlers,
    mut requested: LocalSubjectAccessReview,
    namespace: &str,
) -> Result<LocalSubjectAccessReview, Error> {
    if requested.spec.non_resource_attributes.is_some() {
        return Err(Error::bad_request("spec.nonResourceAttributes: must not be set in a local review"));
    }
    let resource = requested.spec.resource_attributes.as_ref();
    if resource.is_some_and(|resource| resource.namespace != namespace) {
        let detail = format!("spec.resourceAttributes.namespace must match the namespace: {namespace}");
        return Err(Error::bad_request(detail));
    }
    requested.status = review_subject_access(handlers, &requested.spec)?;
    Ok(requested)
}

fn access(
    handlers: &Handlers,
    caller: &Caller,
    resource: Option<&ResourceAttributes>,
    path: Option<&NonResourceAttributes>,
) -> SubjectAccessReviewStatus {
    let (verb, target) = match (resource, path) {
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

fn rules(handlers: &Handlers, mut requested: SelfSubjectRulesReview) -> Result<SelfSubjectRulesReview, Error> {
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
    requested.status = SubjectRulesReviewStatus {
        resource_rules: resource_rules.collect(),
        non_resource_rules: non_resource_rules.collect(),
        ..SubjectRulesReviewStatus::default()
    };
    Ok(requested)
}

fn subject(handlers: &Handlers) -> SelfSubjectReview {
    let user_info = user_info(handlers.caller());
    SelfSubjectReview { status: SelfSubjectReviewStatus { user_info }, ..SelfSubjectReview::default() }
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
