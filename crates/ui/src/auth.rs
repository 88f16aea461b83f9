//! Authenticates browsers with single-use links.
//!
//! The UI has cluster-admin permissions, and other users of the machine can connect to its port. A cookie alone is not
//! enough protection: browsers send cookies to every port of an address, so another user could collect the cookie by
//! listening on another port. The UI is therefore served under an unguessable path, and the cookie is scoped to that
//! path.
//!
//! A second unguessable path serves a read-only view. Anyone who knows that path can use it, any number of times.

use std::fmt::Write;

use axum::http::{HeaderMap, Method, header};
use parking_lot::{Mutex, MutexGuard};
use uuid::Uuid;

/// The maximum number of browser sessions. When it is exceeded, the oldest session is dropped.
const MAX_SESSIONS: usize = 16;

const COOKIE: &str = "squall";

/// The authentication state of the UI.
#[derive(Debug)]
pub struct Auth {
    /// The UI's `address:port`, as browsers send it in the `Host` header.
    host: String,
    /// The secret first path segment of the UI.
    admin_prefix: String,
    /// The secret first path segment of the read-only view.
    read_only_prefix: String,
    keys: Mutex<Keys>,
}

#[derive(Debug)]
struct Keys {
    /// The key of the next single-use link.
    link: String,
    /// The session keys of authenticated browsers.
    sessions: Vec<String>,
}

/// Why a request is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Rejection {
    /// The `Host` header is wrong, as in a DNS rebinding attack.
    #[error("unexpected Host header")]
    Host,
    /// The request came from another origin.
    #[error("cross-origin requests are not allowed")]
    Origin,
    /// The browser has no valid session.
    #[error("open the link that \"squall ui\" prints; it works once, and for this browser only")]
    Unauthenticated,
}

impl Auth {
    /// Creates the authentication state for a UI at `address:port`.
    #[must_use]
    pub fn new(address: &str) -> Self {
        // Browsers omit the default port.
        let host = address.strip_suffix(":80").unwrap_or(address).to_owned();
        Self {
            host,
            admin_prefix: random_key(),
            read_only_prefix: random_key(),
            keys: Mutex::new(Keys { link: random_key(), sessions: Vec::new() }),
        }
    }

    /// Returns the path of the UI: `/SECRET/`.
    #[must_use]
    pub fn path(&self) -> String {
        format!("/{}/", self.admin_prefix)
    }

    /// Returns the path of the read-only view.
    #[must_use]
    pub fn read_only_path(&self) -> String {
        format!("/{}/", self.read_only_prefix)
    }

    /// Returns the link that the next browser can open.
    #[must_use]
    pub fn link(&self) -> String {
        format!("http://{}/open?key={}", self.host, self.keys().link)
    }

    /// Redeems the key of a link. Returns the session cookie, or `None` if the key is wrong or already used.
    pub fn redeem(&self, link_key: &str) -> Option<String> {
        let mut keys = self.keys();
        if !constant_time_eq(&keys.link, link_key) {
            return None;
        }
        keys.link = random_key();
        let session = random_key();
        keys.sessions.push(session.clone());
        if keys.sessions.len() > MAX_SESSIONS {
            keys.sessions.remove(0);
        }
        // `Lax` lets the link be opened from another page. Form submissions are protected by the origin check.
        Some(format!("{COOKIE}={session}; Path={}; HttpOnly; SameSite=Lax", self.path()))
    }

    /// Checks that a request comes from the page itself, or from the address bar.
    pub fn check_origin(&self, method: &Method, headers: &HeaderMap) -> Result<(), Rejection> {
        let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
        if text(header::HOST) != Some(self.host.as_str()) {
            return Err(Rejection::Host);
        }
        let own = format!("http://{}", self.host);
        let is_own = match text(header::ORIGIN) {
            Some(origin) => origin == own,
            None => *method == Method::GET,
        };
        if is_own { Ok(()) } else { Err(Rejection::Origin) }
    }

    /// Checks that the browser has a valid session.
    pub fn check_browser(&self, headers: &HeaderMap) -> Result<(), Rejection> {
        let cookies = headers.get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
        let sent = cookies.flat_map(|cookies| cookies.split("; ")).filter_map(|cookie| cookie.split_once('='));
        let keys = self.keys();
        let is_known = |key: &str| keys.sessions.iter().any(|known| constant_time_eq(known, key));
        let mut own = sent.filter(|(cookie, _)| *cookie == COOKIE);
        if own.any(|(_, key)| is_known(key)) { Ok(()) } else { Err(Rejection::Unauthenticated) }
    }

    fn keys(&self) -> MutexGuard<'_, Keys> {
        self.keys.lock()
    }
}

/// Returns a key with 244 bits of system randomness.
fn random_key() -> String {
    let mut text = String::new();
    for part in [Uuid::new_v4(), Uuid::new_v4()] {
        // Writing to a string cannot fail.
        write!(text, "{}", part.simple()).ok();
    }
    text
}

/// Compares keys in constant time.
fn constant_time_eq(one: &str, other: &str) -> bool {
    one.len() == other.len() && one.bytes().zip(other.bytes()).fold(0, |difference, (a, b)| difference | (a ^ b)) == 0
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;

    use super::*;

    fn headers(pairs: &[(header::HeaderName, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.clone(), HeaderValue::from_str(value).unwrap())).collect()
    }

    #[test]
    fn link_authenticates_one_browser() {
        let auth = Auth::new("127.0.0.1:8080");
        let link = auth.link();
        let key = link.split_once("key=").unwrap().1;
        assert_eq!(auth.redeem("x"), None);
        let cookie = auth.redeem(key).unwrap();
        assert!(cookie.contains(&format!("Path={};", auth.path())), "{cookie}");
        assert_eq!(auth.redeem(key), None, "a stolen link was used");
        assert_ne!(auth.link(), link);
        let (sent, _) = cookie.split_once(';').unwrap();
        assert_eq!(auth.check_browser(&headers(&[(header::COOKIE, &format!("a=b; {sent}"))])), Ok(()));
        for other in ["", "a=b", "squall=", "squall=x", &sent.replace("squall", "other")] {
            assert_eq!(
                auth.check_browser(&headers(&[(header::COOKIE, other)])),
                Err(Rejection::Unauthenticated),
                "{other}"
            );
        }
    }

    #[test]
    fn cross_origin_and_wrong_host_are_rejected() {
        let auth = Auth::new("127.0.0.1:8080");
        let check = |method, pairs: &[_]| auth.check_origin(&method, &headers(pairs));
        let host = (header::HOST, "127.0.0.1:8080");
        assert_eq!(check(Method::GET, std::slice::from_ref(&host)), Ok(()));
        assert_eq!(check(Method::POST, &[host.clone(), (header::ORIGIN, "http://127.0.0.1:8080")]), Ok(()));
        assert_eq!(check(Method::POST, std::slice::from_ref(&host)), Err(Rejection::Origin));
        for origin in ["http://127.0.0.1:81", "http://evil.example", "null"] {
            assert_eq!(
                check(Method::GET, &[host.clone(), (header::ORIGIN, origin)]),
                Err(Rejection::Origin),
                "{origin}"
            );
        }
        assert_eq!(check(Method::GET, &[(header::HOST, "evil.example:8080")]), Err(Rejection::Host));
        assert_eq!(check(Method::GET, &[]), Err(Rejection::Host));
        let usual = Auth::new("127.0.0.1:80").check_origin(&Method::GET, &headers(&[(header::HOST, "127.0.0.1")]));
        assert_eq!(usual, Ok(()));
    }
}
