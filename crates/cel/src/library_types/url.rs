//! URLs, parsed like Go's `net/url`.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::go::quoted;
use crate::library_types::address;
use crate::library_types::url_escape::Part;

/// Query parameters. Each parameter can have several values.
pub type Parameters = BTreeMap<Arc<str>, Vec<Arc<str>>>;

/// The parts of a URL that rules can access.
#[derive(Debug, Default)]
pub struct Url {
    /// The scheme, in lower case.
    pub scheme: Arc<str>,
    /// The host, with the port if there is one.
    pub host: Arc<str>,
    pub path: Arc<str>,
    /// The values of each parameter.
    pub query: Parameters,
    /// The canonical form, which is used for comparisons.
    text: String,
}

/// The syntax to parse.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// A request URI, which has no fragment, such as `/path` or `https://example.com`.
    Request,
    /// A URI reference, in which `//example.com` names a host.
    Reference,
}

/// Maximum number of query parameters. If a query has more, Go returns no parameters at all.
const MAX_PARAMETERS: usize = 10_000;

/// Returns the parse error if a string is not a valid URL.
pub fn problem(text: &str) -> Option<String> {
    parse_as(Form::Request, text).err().map(|reason| parse_error(text, &reason))
}

fn parse_error(text: &str, reason: &str) -> String {
    format!("parse {}: {reason}", quoted(text))
}

fn parse(text: &str) -> Result<Url, String> {
    if let Some(problem) = problem(text) {
        return Err(problem);
    }
    let (before, fragment) = text.split_once('#').unwrap_or((text, ""));
    let mut url = parse_as(Form::Reference, before).map_err(|reason| parse_error(before, &reason))?;
    if !fragment.is_empty() {
        let fragment = Part::Fragment.canonical(fragment).map_err(|reason| parse_error(text, &reason))?;
        url.text = format!("{}#{fragment}", url.text);
    }
    Ok(url)
}

fn parse_as(form: Form, text: &str) -> Result<Url, String> {
    if text.contains(|c: char| c.is_ascii_control()) {
        return Err("net/url: invalid control character in URL".to_owned());
    }
    if text.is_empty() {
        return Err("empty url".to_owned());
    }
    if text == "*" {
        return Ok(Url { path: text.into(), text: text.to_owned(), ..Url::default() });
    }
    let (scheme, rest) = scheme(text)?;
    let (rest, query) = rest.split_once('?').map_or((rest, None), |(rest, query)| (rest, Some(query)));
    let start = if scheme.is_empty() { String::new() } else { format!("{scheme}:") };
    let end = query.map_or_else(String::new, |query| format!("?{query}"));
    let url = Url { scheme: scheme.as_str().into(), query: parameters(query.unwrap_or_default()), ..Url::default() };
    if !rest.starts_with('/') {
        // An opaque URL such as `mailto:user`, which Go does not parse further.
        return match scheme.as_str() {
            "" => Err("invalid URI for request".to_owned()),
            _ => Ok(Url { text: format!("{start}{rest}{end}"), ..url }),
        };
    }
    let has_host = !scheme.is_empty() || (form == Form::Reference && !rest.starts_with("///"));
    let Some(rest) = rest.strip_prefix("//").filter(|_| has_host) else {
        let path = Part::Path.canonical(rest)?;
        return Ok(Url { text: format!("{start}{path}{end}"), path: path.into(), ..url });
    };
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let (user, host) = authority.rsplit_once('@').map_or((None, authority), |(user, host)| (Some(user), host));
    let host = parse_host(&scheme, host)?;
    let user = user.map(parse_userinfo).transpose()?.unwrap_or_default();
    let path = Part::Path.canonical(path)?;
    let named = [user.as_str(), &Part::Host.escaped(&host), &path].concat();
    let slashes = if named.is_empty() { "" } else { "//" };
    let host = String::from_utf8_lossy(&host).into();
    Ok(Url { text: format!("{start}{slashes}{named}{end}"), host, path: path.into(), ..url })
}

/// Returns the scheme in lower case, and the remaining text.
fn scheme(text: &str) -> Result<(String, &str), String> {
    let is_part = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '-' | '.');
    match text.split_once(':') {
        Some(("", _)) => Err("missing protocol scheme".to_owned()),
        Some((scheme, rest))
            if scheme.chars().all(is_part) && scheme.starts_with(|c: char| c.is_ascii_alphabetic()) =>
        {
            Ok((scheme.to_ascii_lowercase(), rest))
        }
        _ => Ok((String::new(), text)),
    }
}

/// Returns the user name and password in canonical form, followed by `@`.
fn parse_userinfo(text: &str) -> Result<String, String> {
    if !text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._:~!$&'()*+,;=%@".contains(&byte)) {
        return Err("net/url: invalid userinfo".to_owned());
    }
    let escaped = |text: &str| Part::User.unescaped(text).map(|plain| Part::User.escaped(&plain));
    Ok(match text.split_once(':') {
        Some((name, password)) => format!("{}:{}@", escaped(name)?, escaped(password)?),
        None => format!("{}@", escaped(text)?),
    })
}

fn parse_host(scheme: &str, text: &str) -> Result<Vec<u8>, String> {
    match text.rfind('[') {
        Some(0) => return parse_ip_literal(text),
        Some(_) => return Err("invalid IP-literal".to_owned()),
        None => {}
    }
    // Some database URLs have several hosts, each with its own port. For schemes other than HTTP, only the text after
    // the last colon is therefore checked as a port.
    let colon = if matches!(scheme, "http" | "https") { text.find(':') } else { text.rfind(':') };
    check_port(colon.and_then(|colon| text.get(colon..)).unwrap_or_default())?;
    Part::Host.unescaped(text)
}

/// Parses a bracketed IPv6 address with an optional port, such as `[fe80::1%25eth0]:80`.
fn parse_ip_literal(text: &str) -> Result<Vec<u8>, String> {
    let (address, port) = text.rsplit_once(']').ok_or("missing ']' in host")?;
    let address = address.strip_prefix('[').unwrap_or(address);
    check_port(port)?;
    let (before, zone) = address.split_at(address.find("%25").unwrap_or(address.len()));
    let inside = [Part::Host.unescaped(before)?, Part::Zone.unescaped(zone)?].concat();
    let (found, _) =
        address::parse(&String::from_utf8_lossy(&inside)).map_err(|reason| format!("invalid host: {reason}"))?;
    if found.is_ipv4() {
        return Err("invalid IP-literal".to_owned());
    }
    Ok([b"[", inside.as_slice(), b"]", port.as_bytes()].concat())
}

fn check_port(text: &str) -> Result<(), String> {
    if is_port(text) { Ok(()) } else { Err(format!("invalid port {} after host", quoted(text))) }
}

/// Returns whether a string is empty, or a colon followed by digits.
fn is_port(text: &str) -> bool {
    text.is_empty() || text.strip_prefix(':').is_some_and(|port| port.bytes().all(|digit| digit.is_ascii_digit()))
}

/// Parses a query, skipping invalid parameters.
fn parameters(query: &str) -> Parameters {
    let mut found = Parameters::new();
    let unescaped = |text: &str| Some(Arc::from(String::from_utf8_lossy(&Part::Query.unescaped(text).ok()?)));
    if query.split('&').count() <= MAX_PARAMETERS {
        for part in query.split('&').filter(|part| !part.is_empty() && !part.contains(';')) {
            let (name, value) = part.split_once('=').unwrap_or((part, ""));
            if let Some((name, value)) = unescaped(name).zip(unescaped(value)) {
                found.entry(name).or_default().push(value);
            }
        }
    }
    found
}

impl Url {
    /// Parses a URL. Like Kubernetes, this parses the text twice: first as a request URI to validate it, then as a URI
    /// reference to split off the fragment.
    pub fn parse(text: &str) -> Result<Self, String> {
        parse(text)
    }

    /// Returns the hostname, without brackets, and the port.
    pub fn host_and_port(&self) -> (&str, &str) {
        let found = self.host.rsplit_once(':').filter(|(_, port)| port.bytes().all(|digit| digit.is_ascii_digit()));
        let (host, port) = found.unwrap_or((&self.host, ""));
        (host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host), port)
    }
}

impl Ord for Url {
    fn cmp(&self, other: &Self) -> Ordering {
        self.text.cmp(&other.text)
    }
}

impl PartialOrd for Url {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Url {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Url {}

#[cfg(test)]
mod tests {
    use crate::library_types::url::*;

    #[test]
    fn url_parts_match_go() {
        // Columns: the input, and its scheme, host, hostname, port and path.
        for (text, parts) in [
            ("https://user:pass@example.com:80/path?query=val#fragment", "https example.com:80 example.com 80 /path"),
            ("HTTPS://Example.com", "https Example.com Example.com  "),
            ("https://[::1]:80/", "https [::1]:80 ::1 80 /"),
            ("https://[fe80::1%25eth0]/", "https [fe80::1%eth0] fe80::1%eth0  /"),
            ("/path with spaces/é%2f", "    /path%20with%20spaces/%C3%A9/"),
            ("/a%2fb(c)", "    /a%2fb(c)"),
            ("//example.com/a", " example.com example.com  /a"),
            ("///a", "    ///a"),
            ("mailto:a@b.c", "mailto    "),
            ("postgres://a:1,b:2/x", "postgres a:1,b:2 a:1,b 2 /x"),
            ("http:/a", "http    /a"),
            ("*", "    *"),
        ] {
            let url = parse(text).unwrap_or_else(|problem| panic!("{text}: {problem}"));
            let (name, port) = url.host_and_port();
            assert_eq!([&url.scheme, &url.host, name, port, &url.path].join(" "), parts, "{text}");
        }
    }

    #[test]
    fn invalid_urls_are_rejected_with_reason() {
        for (text, reason) in [
            ("", "empty url"),
            ("../relative-path", "invalid URI for request"),
            ("a b", "invalid URI for request"),
            (":a", "missing protocol scheme"),
            ("/a\n", "net/url: invalid control character in URL"),
            ("/a%zz", r#"invalid URL escape "%zz""#),
            ("/a%4", r#"invalid URL escape "%4""#),
            ("https://a:b:c/", r#"invalid port ":b:c" after host"#),
            ("https://a b/", r#"invalid character " " in host name"#),
            ("https://a%41/", r#"invalid URL escape "%41""#),
            ("https://[::1/", "missing ']' in host"),
            ("https://a[::1]/", "invalid IP-literal"),
            ("https://[1.2.3.4]/", "invalid IP-literal"),
            ("https://[x]/", r#"invalid host: ParseAddr("x"): unable to parse IP"#),
            ("https://a\"b@c/", "net/url: invalid userinfo"),
        ] {
            assert_eq!(problem(text), Some(parse_error(text, reason)), "{text}");
        }
    }

    #[test]
    fn urls_compare_by_canonical_form() {
        for (one, other, expected) in [
            ("https://a.b/c d", "https://a.b/c%20d", true),
            ("HTTP://a", "http://a", true),
            ("http://a", "http://a/", false),
            ("/a?", "/a", false),
            ("/a#", "/a", true),
            ("/a#b c", "/a#b%20c", true),
            ("https://a%3Ab@c", "https://a%3ab@c", true),
        ] {
            assert_eq!(parse(one).unwrap() == parse(other).unwrap(), expected, "{one} {other}");
        }
    }

    #[test]
    fn query_parameters_have_multiple_values() {
        for (query, expected) in [
            ("", vec![]),
            ("k1=a&k2=b&k2=c", vec![("k1", vec!["a"]), ("k2", vec!["b", "c"])]),
            ("a+b=c%20d&e", vec![("a b", vec!["c d"]), ("e", vec![""])]),
            ("a;b=1&&c=%z&=d", vec![("", vec!["d"])]),
        ] {
            let texts = |values: Vec<&str>| values.into_iter().map(Arc::from).collect();
            let expected = expected.into_iter().map(|(name, values)| (Arc::from(name), texts(values))).collect();
            assert_eq!(parameters(query), expected, "{query}");
        }
    }
}
