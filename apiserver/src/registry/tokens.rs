//! Issues and authenticates service account tokens. A token becomes invalid when its account or its bound object is
//! deleted.

use jiff::{SignedDuration, Timestamp};
use squall_api::authentication::v1::{BoundObjectReference, TokenRequest, TokenRequestStatus};
use squall_api::field::{Errors, Path};
use squall_api::metav1::v1::Time;
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use super::{Freshness, Registry, decode_stored};
use crate::authorization::service_account_groups;
use crate::keys;
use crate::request::ResourceRef;
use crate::store::State;
use crate::tokens::{Account, BoundObject, Claims, ISSUER, Reference, Tokens};

/// The default, minimum and maximum token lifetime, in seconds (Kubernetes: at most 2^32).
const DEFAULT_EXPIRATION_SECONDS: i64 = 3_600;
const MIN_EXPIRATION_SECONDS: i64 = 600;
const MAX_EXPIRATION_SECONDS: i64 = 1 << 32;

/// How long a token stays valid after its account or bound object is marked for deletion. This matters when finalizers
/// delay the removal.
const DELETION_GRACE_PERIOD: SignedDuration = SignedDuration::from_secs(60);

/// Why a token could not be authenticated.
#[derive(Debug)]
pub enum TokenError {
    /// The token is not valid.
    Invalid(&'static str),
    /// This apiserver could not check the token, for example because it has no quorum.
    Failed(Error),
}

impl Registry {
    /// Returns the signing key.
    pub(crate) fn tokens(&self) -> Result<&Tokens, Error> {
        let no_key = || Error::unavailable("this apiserver has no key for tokens: start it with --service-account-key");
        self.tokens.as_deref().ok_or_else(no_key)
    }

    /// Issues a service account token.
    ///
    /// A node only gets tokens that are bound to its pods (Kubernetes: the NodeRestriction admission plugin).
    pub async fn issue_token(
        &self,
        resource: &ResourceRef,
        mut request: TokenRequest,
        node: Option<&str>,
    ) -> Result<TokenRequest, Error> {
        let namespace = resource.namespace.as_str();
        let name = resource.name.as_str();
        let spec = &mut request.spec;
        let seconds = *spec.expiration_seconds.get_or_insert(DEFAULT_EXPIRATION_SECONDS);
        validate(seconds)?;
        if spec.audiences.is_empty() {
            spec.audiences.push(ISSUER.to_owned());
        }
        let state = self.state(Freshness::MostRecent).await?;
        let account =
            account_of(&state, namespace, name).ok_or_else(|| Error::not_found(Kind::ServiceAccount, name))?;
        if !request.metadata.uid.is_empty() && request.metadata.uid != account.uid {
            let detail = "the UID in the token request does not match the UID of the service account";
            return Err(Error::conflict(Kind::ServiceAccount, name, detail));
        }
        let bound = match &mut spec.bound_object_ref {
            Some(reference) => Some(resolve_bound_object(&state, &account, reference)?),
            None => None,
        };
        let pod_node = match &bound {
            Some(BoundObject::Pod(pod)) => node_of_pod(&state, namespace, &pod.name),
            Some(BoundObject::Secret(_) | BoundObject::Node(_)) | None => None,
        };
        if let Some(node) = node
            && pod_node.as_ref().is_none_or(|found| found.name != node)
        {
            let detail = format!("node {node:?} can only request tokens that are bound to a pod on it");
            return Err(Error::forbidden(Kind::ServiceAccount, name, &detail));
        }
        let mut claims = Claims::new(&account, bound, spec.audiences.clone(), self.now(), seconds);
        claims.kubernetes.node = claims.kubernetes.node.or(pod_node);
        let token = self.tokens()?.sign(&claims).map_err(|error| Error::internal(format!("{error:#}")))?;
        let expires = Timestamp::from_second(claims.exp).unwrap_or(Timestamp::MAX);
        request.status = TokenRequestStatus { token, expiration_timestamp: Time::from_timestamp(expires) };
        (request.metadata.namespace, request.metadata.name) = (namespace.to_owned(), name.to_owned());
        request.metadata.uid.clone_from(&account.uid);
        request.metadata.creation_timestamp = Time::from_timestamp(self.now());
        Ok(request)
    }

    /// Authenticates a token. Returns the token's service account as a caller, and the token's claims.
    pub async fn authenticate_token(&self, token: &str, audiences: &[&str]) -> Result<(Caller, Claims), TokenError> {
        let tokens = self.tokens().map_err(TokenError::Failed)?;
        let now = self.now();
        let claims = tokens.verify(token, audiences, now).map_err(TokenError::Invalid)?;
        let local = self.member().view().state();
        if !is_alive(&local, &claims, now) {
            // Local state may be stale, so check the most recent state before rejecting.
            let recent = self.state(Freshness::MostRecent).await.map_err(TokenError::Failed)?;
            if !is_alive(&recent, &claims, now) {
                return Err(TokenError::Invalid("the token's service account or bound object no longer exists"));
            }
        }
        let Account { namespace, uid, .. } = claims.account();
        let groups = service_account_groups(&namespace);
        let caller = Caller::new(&claims.sub, &groups.each_ref().map(String::as_str)).with_uid(&uid);
        Ok((caller, claims))
    }
}

fn validate(seconds: i64) -> Result<(), Error> {
    let path = Path::new("spec").child("expirationSeconds");
    let mut errors = Errors::default();
    if seconds < MIN_EXPIRATION_SECONDS {
        errors.invalid(&path, &seconds, "may not specify a duration less than 10 minutes");
    }
    if seconds > MAX_EXPIRATION_SECONDS {
        errors.invalid(&path, &seconds, "may not specify a duration larger than 2^32 seconds");
    }
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Error::invalid_request("authentication.k8s.io", "TokenRequest", &errors))
    }
}

fn read(state: &State, kind: Kind, namespace: &str, name: &str) -> Option<Object> {
    decode_stored(kind, state.get(&keys::object(kind, namespace, name))?).ok()
}

fn account_of(state: &State, namespace: &str, name: &str) -> Option<Account> {
    let object = read(state, Kind::ServiceAccount, namespace, name)?;
    let uid = object.meta().uid.clone();
    Some(Account { namespace: namespace.to_owned(), name: name.to_owned(), uid })
}

/// Resolves the object to bind a token to, and fills in the UID of `reference`.
fn resolve_bound_object(
    state: &State,
    account: &Account,
    reference: &mut BoundObjectReference,
) -> Result<BoundObject, Error> {
    let kind = match (reference.api_version.as_str(), reference.kind.as_str()) {
        ("v1" | "", "Pod") => Kind::Pod,
        ("v1" | "", "Secret") => Kind::Secret,
        ("v1" | "", "Node") => Kind::Node,
        (version, kind) => {
            return Err(Error::bad_request(format!("cannot bind token for serviceaccount to {kind:?} in {version:?}")));
        }
    };
    let namespace = if kind == Kind::Node { "" } else { account.namespace.as_str() };
    let object =
        read(state, kind, namespace, &reference.name).ok_or_else(|| Error::not_found(kind, &reference.name))?;
    if let Object::Pod(pod) = &object
        && pod.spec.service_account_name != account.name
    {
        return Err(Error::bad_request(format!(
            "cannot bind token for serviceaccount {:?} to pod running with different serviceaccount name.",
            account.name
        )));
    }
    let uid = object.meta().uid.clone();
    if !reference.u_id.is_empty() && reference.u_id != uid {
        return Err(Error::conflict(
            kind,
            &reference.name,
            &format!(
                "the UID in the bound object reference ({}) does not match the UID in record ({uid})",
                reference.u_id
            ),
        ));
    }
    reference.u_id.clone_from(&uid);
    let found = Reference { name: reference.name.clone(), uid };
    Ok(match kind {
        Kind::Pod => BoundObject::Pod(found),
        Kind::Secret => BoundObject::Secret(found),
        _ => BoundObject::Node(found),
    })
}

/// Returns the node that a pod is bound to. The UID is empty if the node does not exist.
fn node_of_pod(state: &State, namespace: &str, pod: &str) -> Option<Reference> {
    let Object::Pod(pod) = read(state, Kind::Pod, namespace, pod)? else { return None };
    let name = Some(pod.spec.node_name).filter(|name| !name.is_empty())?;
    let uid = read(state, Kind::Node, "", &name).map(|node| node.meta().uid.clone()).unwrap_or_default();
    Some(Reference { name, uid })
}

/// Returns whether a token's service account and bound object still exist.
fn is_alive(state: &State, claims: &Claims, now: Timestamp) -> bool {
    let account = claims.account();
    let is_live = |object: &Object| {
        let deleted = object.meta().deletion_timestamp.as_ref().map(Time::timestamp);
        deleted.is_none_or(|deleted| now.duration_since(deleted) < DELETION_GRACE_PERIOD)
    };
    let exists = |kind, namespace: &str, reference: &Reference| {
        let found = read(state, kind, namespace, &reference.name);
        found.is_some_and(|object| object.meta().uid == reference.uid && is_live(&object))
    };
    let account_ref = Reference { name: account.name.clone(), uid: account.uid.clone() };
    exists(Kind::ServiceAccount, &account.namespace, &account_ref)
        && match claims.bound() {
            None => true,
            Some(BoundObject::Pod(pod)) => exists(Kind::Pod, &account.namespace, &pod),
            Some(BoundObject::Secret(secret)) => exists(Kind::Secret, &account.namespace, &secret),
            Some(BoundObject::Node(node)) => exists(Kind::Node, "", &node),
        }
}
