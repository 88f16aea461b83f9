//! Impersonation (`kubectl --as`): a caller acts with another user's name, groups, UID and extra attributes.

use http::{HeaderMap, HeaderValue};
use squall_api::Error;
use squall_process::identity::Caller;

use super::{ACCOUNT, Action, Target, accounts_in};
use crate::request::decoded;

/// The verb that authorizes impersonation.
pub const IMPERSONATE: &str = "impersonate";
const USER: &str = "impersonate-user";
const GROUP: &str = "impersonate-group";
const UID: &str = "impersonate-uid";
/// The prefix of the headers for extra attributes. The attribute's name follows.
const EXTRA: &str = "impersonate-extra-";
/// The common prefix of all impersonation headers.
const PREFIX: &str = "impersonate-";

/// Returns the effective caller of a request. `is_allowed` authorizes the authenticated caller, which needs the
/// `impersonate` verb on each impersonated attribute, as in Kubernetes. Extra attributes are authorized but not used.
pub fn acting(caller: Caller, headers: &HeaderMap, may: impl Fn(&Action<'_>) -> bool) -> Result<Caller, Error> {
    let groups: Vec<String> = headers.get_all(GROUP).iter().map(text).collect::<Result<_, _>>()?;
    let user = headers.get(USER).map(text).transpose()?.filter(|user| !user.is_empty());
    let Some(user) = user else {
        let asked = headers.keys().any(|name| name.as_str().starts_with(PREFIX) && name.as_str() != USER);
        return if asked {
            Err(Error::bad_request("requested an impersonation without impersonating a user"))
        } else {
            Ok(caller)
        };
    };
    let impersonated = acting_as(&caller, &user, &groups, &may)?;
    let uid = headers.get(UID).map(text).transpose()?.unwrap_or_default();
    let takes_on = |resource, subresource: &str, name: &str| {
        let target = Target::Resource { group: IDENTITIES, resource, subresource, namespace: "", name };
        permitted(&caller, target, &may)
    };
    if !uid.is_empty() {
        takes_on("uids", "", &uid)?;
    }
    for (name, value) in headers {
        if let Some(key) = name.as_str().strip_prefix(EXTRA) {
            let key = decoded(key).unwrap_or_else(|| key.to_owned());
            takes_on("userextras", &key, &text(value)?)?;
        }
    }
    Ok(impersonated.with_uid(&uid))
}

/// Authorizes `caller` to impersonate `user` with `groups`, and returns the impersonated caller.
pub fn acting_as(
    caller: &Caller,
    user: &str,
    groups: &[String],
    may: impl Fn(&Action<'_>) -> bool,
) -> Result<Caller, Error> {
    let takes_on = |resource, namespace, name| {
        permitted(caller, Target::Resource { group: "", resource, subresource: "", namespace, name }, &may)
    };
    let account = user.strip_prefix(ACCOUNT).and_then(|account| account.split_once(':'));
    match account {
        Some((namespace, name)) => takes_on("serviceaccounts", namespace, name)?,
        None => takes_on("users", "", user)?,
    }
    groups.iter().try_for_each(|group| takes_on("groups", "", group))?;
    let of_account = account.filter(|_| groups.is_empty()).map(|(namespace, _)| accounts_in(namespace));
    let groups: Vec<&str> = of_account.as_ref().map_or(groups, |own| &own[..]).iter().map(String::as_str).collect();
    Ok(Caller::impersonated(user, &groups))
}

fn permitted(caller: &Caller, target: Target<'_>, may: impl Fn(&Action<'_>) -> bool) -> Result<(), Error> {
    let action = Action { verb: IMPERSONATE, target };
    if may(&action) { Ok(()) } else { Err(action.forbidden(caller.user())) }
}

/// The API group of uids and extra attributes.
const IDENTITIES: &str = "authentication.k8s.io";

fn text(value: &HeaderValue) -> Result<String, Error> {
    let result = value.to_str().map(str::to_owned);
    result.map_err(|_| Error::bad_request("an impersonation header contains a non-ASCII character"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn anything(_: &Action<'_>) -> bool {
        true
    }

    #[test]
    fn headers_name_another_caller() {
        let mut headers = HeaderMap::new();
        let mallory = || Caller::new("mallory", &[]);
        assert_eq!(acting(mallory(), &headers, anything).unwrap(), mallory());
        headers.append(GROUP, "squall:viewers".parse().unwrap());
        assert!(acting(mallory(), &headers, anything).is_err());
        headers.append(USER, "eve".parse().unwrap());
        let eve = acting(mallory(), &headers, anything).unwrap();
        assert!(eve.user() == "eve" && eve.is_in("squall:viewers") && eve.is_known() && !eve.is_master());
        let mut nobody = HeaderMap::new();
        nobody.insert(USER, "system:anonymous".parse().unwrap());
        assert!(!acting(mallory(), &nobody, anything).unwrap().is_known());
        for alone in [GROUP, UID, "impersonate-extra-scopes"] {
            let mut headers = HeaderMap::new();
            headers.insert(alone, "x".parse().unwrap());
            assert!(acting(mallory(), &headers, anything).is_err(), "{alone}");
            headers.insert(USER, "".parse().unwrap());
            assert!(acting(mallory(), &headers, anything).is_err(), "{alone}");
        }
        let mut strange = HeaderMap::new();
        strange.insert(USER, HeaderValue::from_bytes(&[0xe9]).unwrap());
        assert!(acting(mallory(), &strange, anything).is_err());
    }

    #[test]
    fn everything_that_is_taken_on_needs_a_right() {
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
            let but_this = |action: &Action<'_>| !matches!(action.target, Target::Resource { resource: asked, .. } if asked == resource);
            let refused = acting(Caller::new("mallory", &[]), &headers, but_this).unwrap_err().to_string();
            assert!(refused.contains(&format!("User \"mallory\" cannot impersonate {detail}")), "{refused}");
            assert!(acting(Caller::new("mallory", &[]), &headers, anything).is_ok(), "{header}");
        }
        let mut headers = HeaderMap::new();
        headers.insert(USER, robot.parse().unwrap());
        let robot = acting(Caller::new("mallory", &[]), &headers, anything).unwrap();
        assert!(robot.is_in("system:serviceaccounts") && robot.is_in("system:serviceaccounts:a"));
    }
}
