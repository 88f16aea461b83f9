//! Impersonation (`kubectl --as`): a caller acts with another user's name, groups, UID and extra attributes.

use http::{HeaderMap, HeaderValue};
use squall_api::Error;
use squall_server::identity::Caller;

use super::{Action, SERVICE_ACCOUNT_PREFIX, Target, service_account_groups};
use crate::request::percent_decode;

/// The verb that authorizes impersonation.
pub const IMPERSONATE: &str = "impersonate";
const USER: &str = "impersonate-user";
const GROUP: &str = "impersonate-group";
const UID: &str = "impersonate-uid";
/// The prefix of the headers for extra attributes. The attribute's name follows.
const EXTRA: &str = "impersonate-extra-";
/// The common prefix of all impersonation headers.
const PREFIX: &str = "impersonate-";

/// Returns the effective caller of a request: the impersonated user if there is one, otherwise `caller`. As in
/// Kubernetes, `caller` needs the `impersonate` verb on each impersonated attribute, and `is_allowed` checks this.
/// Extra attributes are authorized but then ignored.
pub fn effective_caller(
    caller: Caller,
    headers: &HeaderMap,
    is_allowed: impl Fn(&Action<'_>) -> bool,
) -> Result<Caller, Error> {
    let groups: Vec<String> = headers.get_all(GROUP).iter().map(header_text).collect::<Result<_, _>>()?;
    let user = headers.get(USER).map(header_text).transpose()?.filter(|user| !user.is_empty());
    let Some(user) = user else {
        let has_other_headers = headers.keys().any(|name| name.as_str().starts_with(PREFIX) && name.as_str() != USER);
        return if has_other_headers {
            Err(Error::bad_request("requested an impersonation without impersonating a user"))
        } else {
            Ok(caller)
        };
    };
    let impersonated = impersonate(&caller, &user, &groups, &is_allowed)?;
    let uid = headers.get(UID).map(header_text).transpose()?.unwrap_or_default();
    let authorize_attribute = |resource, subresource: &str, name: &str| {
        let target = Target::Resource { group: AUTHENTICATION_GROUP, resource, subresource, namespace: "", name };
        authorize(&caller, target, &is_allowed)
    };
    if !uid.is_empty() {
        authorize_attribute("uids", "", &uid)?;
    }
    for (name, value) in headers {
        if let Some(key) = name.as_str().strip_prefix(EXTRA) {
            let key = percent_decode(key).unwrap_or_else(|| key.to_owned());
            authorize_attribute("userextras", &key, &header_text(value)?)?;
        }
    }
    Ok(impersonated.with_uid(&uid))
}

/// Authorizes `caller` to impersonate `user` with `groups`, and returns the impersonated caller.
pub fn impersonate(
    caller: &Caller,
    user: &str,
    groups: &[String],
    is_allowed: impl Fn(&Action<'_>) -> bool,
) -> Result<Caller, Error> {
    let authorize_attribute = |resource, namespace, name| {
        authorize(caller, Target::Resource { group: "", resource, subresource: "", namespace, name }, &is_allowed)
    };
    let account = user.strip_prefix(SERVICE_ACCOUNT_PREFIX).and_then(|account| account.split_once(':'));
    match account {
        Some((namespace, name)) => authorize_attribute("serviceaccounts", namespace, name)?,
        None => authorize_attribute("users", "", user)?,
    }
    groups.iter().try_for_each(|group| authorize_attribute("groups", "", group))?;
    let account_groups = account.filter(|_| groups.is_empty()).map(|(namespace, _)| service_account_groups(namespace));
    let groups: Vec<&str> = account_groups.as_ref().map_or(groups, |own| &own[..]).iter().map(String::as_str).collect();
    Ok(Caller::impersonated(user, &groups))
}

fn authorize(caller: &Caller, target: Target<'_>, is_allowed: impl Fn(&Action<'_>) -> bool) -> Result<(), Error> {
    let action = Action { verb: IMPERSONATE, target };
    if is_allowed(&action) { Ok(()) } else { Err(action.forbidden(caller.user())) }
}

/// The API group of uids and extra attributes.
const AUTHENTICATION_GROUP: &str = "authentication.k8s.io";

fn header_text(value: &HeaderValue) -> Result<String, Error> {
    let result = value.to_str().map(str::to_owned);
    result.map_err(|_| Error::bad_request("an impersonation header contains a non-ASCII character"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allow_all(_: &Action<'_>) -> bool {
        true
    }

    #[test]
    fn impersonation_headers_replace_the_caller() {
        let mut headers = HeaderMap::new();
        let mallory = || Caller::new("mallory", &[]);
        assert_eq!(effective_caller(mallory(), &headers, allow_all).unwrap(), mallory());
        headers.append(GROUP, "squall:viewers".parse().unwrap());
        assert!(effective_caller(mallory(), &headers, allow_all).is_err());
        headers.append(USER, "eve".parse().unwrap());
        let eve = effective_caller(mallory(), &headers, allow_all).unwrap();
        assert!(eve.user() == "eve" && eve.is_in("squall:viewers") && eve.is_authenticated() && !eve.is_master());
        let mut anonymous = HeaderMap::new();
        anonymous.insert(USER, "system:anonymous".parse().unwrap());
        assert!(!effective_caller(mallory(), &anonymous, allow_all).unwrap().is_authenticated());
        for alone in [GROUP, UID, "impersonate-extra-scopes"] {
            let mut headers = HeaderMap::new();
            headers.insert(alone, "x".parse().unwrap());
            assert!(effective_caller(mallory(), &headers, allow_all).is_err(), "{alone}");
            headers.insert(USER, "".parse().unwrap());
            assert!(effective_caller(mallory(), &headers, allow_all).is_err(), "{alone}");
        }
        let mut non_ascii = HeaderMap::new();
        non_ascii.insert(USER, HeaderValue::from_bytes(&[0xe9]).unwrap());
        assert!(effective_caller(mallory(), &non_ascii, allow_all).is_err());
    }

    #[test]
    fn each_impersonated_attribute_requires_permission() {
        let robot = "system:serviceaccount:a:robot";
        for (header, value, resource, detail) in [
            (USER, "eve", "users", "resource \"users\" in API group \"\" at the cluster scope"),
            (USER, robot, "serviceaccounts", "resource \"serviceaccounts\" in API group \"\" in the namespace \"a\""),
            (GROUP, "g", "groups", "resource \"groups\" in API group \"\" at the cluster scope"),
            (UID, "1", "uids", "resource \"uids\" in API group \"authentication.k8s.io\" at the cluster scope"),
            (
                "impersonate-extra-a%2fb",
                "v",
                "userextras",
                "resource \"userextras/a/b\" in API group \"authentication.k8s.io\" at the cluster scope",
            ),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(USER, "eve".parse().unwrap());
            headers.insert(header, value.parse().unwrap());
            let all_but_resource = |action: &Action<'_>| !matches!(action.target, Target::Resource { resource: actual, .. } if actual == resource);
            let rejected =
                effective_caller(Caller::new("mallory", &[]), &headers, all_but_resource).unwrap_err().to_string();
            assert!(rejected.contains(&format!("User \"mallory\" cannot impersonate {detail}")), "{rejected}");
            assert!(effective_caller(Caller::new("mallory", &[]), &headers, allow_all).is_ok(), "{header}");
        }
        let mut headers = HeaderMap::new();
        headers.insert(USER, robot.parse().unwrap());
        let robot = effective_caller(Caller::new("mallory", &[]), &headers, allow_all).unwrap();
        assert!(robot.is_in("system:serviceaccounts") && robot.is_in("system:serviceaccounts:a"));
    }
}
