//! The request headers with which one user acts as another.

use http::{HeaderMap, HeaderName};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use squall_kubeconfig::User;

/// The key of an extra field becomes part of a header name, so it is percent-encoded. The apiserver decodes it.
const ENCODED_IN_KEYS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');

pub fn headers(user: &User) -> Result<HeaderMap, http::Error> {
    let mut headers = HeaderMap::new();
    let mut add = |field: &str, values: &[String]| -> Result<(), http::Error> {
        let name = HeaderName::try_from(format!("impersonate-{field}"))?;
        for value in values {
            headers.try_append(&name, value.try_into()?)?;
        }
        Ok(())
    };
    add("user", user.as_user.as_slice())?;
    add("uid", user.as_uid.as_slice())?;
    add("group", user.as_groups.as_deref().unwrap_or_default())?;
    for (key, values) in user.as_user_extra.iter().flatten() {
        add(&format!("extra-{}", utf8_percent_encode(key, ENCODED_IN_KEYS)), values)?;
    }
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_value_gets_a_header() {
        let user =
            json!({"as": "a", "as-uid": "1", "as-groups": ["b", "c"], "as-user-extra": {"example.com/team": ["d"]}});
        let headers = headers(&serde_json::from_value(user).unwrap()).unwrap();
        let values = |field| Vec::from_iter(headers.get_all(format!("impersonate-{field}")));
        assert_eq!(values("user"), ["a"]);
        assert_eq!(values("uid"), ["1"]);
        assert_eq!(values("group"), ["b", "c"]);
        assert_eq!(values("extra-example.com%2fteam"), ["d"]);
    }
}
