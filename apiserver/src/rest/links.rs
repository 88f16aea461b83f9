//! Rewrites the links in a proxied response, so that they lead through the proxy again. Pure functions.

use std::ops::Range;

/// The attributes whose value is a URL.
const URL_ATTRIBUTES: [&str; 14] = [
    "action",
    "background",
    "cite",
    "classid",
    "codebase",
    "data",
    "formaction",
    "href",
    "longdesc",
    "manifest",
    "poster",
    "profile",
    "src",
    "usemap",
];
/// The elements whose content is not markup.
const TEXT_ELEMENTS: [&str; 4] = ["script", "style", "textarea", "title"];
/// The size of a rewritten page after which its remaining links stay unchanged.
const MAX_OUTPUT_BYTES: usize = 4 << 20;

/// Maps the URLs of one pod to URLs of the proxy.
pub struct Links<'a> {
    /// The path of the proxy, such as `/api/v1/namespaces/a/pods/b/proxy`.
    pub prefix: &'a str,
    /// The `Host` header that the pod has received.
    pub host: &'a str,
}

impl Links<'_> {
    /// Returns the new URL, or `None` if the URL is relative, names another host, or already leads through the proxy.
    pub fn rewrite_url(&self, url: &str) -> Option<String> {
        let path = match ["http://", "https://", "//"].iter().find_map(|scheme| url.strip_prefix(scheme)) {
            Some(rest) => rest.strip_prefix(self.host)?,
            None => url,
        };
        (path.starts_with('/') && !path.starts_with(self.prefix)).then(|| format!("{}{path}", self.prefix))
    }

    /// Rewrites the URLs in the attributes of an HTML page. All other bytes stay unchanged.
    pub fn rewrite_page(&self, page: &[u8]) -> Vec<u8> {
        let mut output = Vec::with_capacity(page.len());
        let mut copied = 0;
        for range in (Scanner { page, position: 0 }).urls() {
            let url = page.get(range.clone()).and_then(|url| self.rewrite_url(str::from_utf8(url).ok()?));
            let Some(url) = url else { continue };
            output.extend_from_slice(page.get(copied..range.start).unwrap_or_default());
            output.extend_from_slice(url.as_bytes());
            copied = range.end;
            if output.len() > MAX_OUTPUT_BYTES {
                break;
            }
        }
        output.extend_from_slice(page.get(copied..).unwrap_or_default());
        output
    }
}

/// Reads a page once, from start to end.
struct Scanner<'a> {
    page: &'a [u8],
    position: usize,
}

impl Scanner<'_> {
    /// Returns the positions of the URLs in attributes.
    fn urls(mut self) -> Vec<Range<usize>> {
        let mut urls = Vec::new();
        while self.skip_past("<") {
            if self.accept("!--") {
                self.skip_past("-->");
            } else if self.rest().first().is_some_and(u8::is_ascii_alphabetic) {
                let element = self.name_among(&TEXT_ELEMENTS);
                self.attributes(&mut urls);
                if let Some(element) = element {
                    self.skip_past(&format!("</{element}"));
                }
            }
        }
        urls
    }

    fn attributes(&mut self, urls: &mut Vec<Range<usize>>) {
        loop {
            self.take_until(|byte| !byte.is_ascii_whitespace() && byte != b'/');
            if self.rest().is_empty() || self.accept(">") {
                return;
            }
            let is_url = self.name_among(&URL_ATTRIBUTES).is_some();
            self.take_until(|byte| !byte.is_ascii_whitespace());
            if self.accept("=") {
                let value = self.value();
                urls.extend(is_url.then_some(value));
            }
        }
    }

    /// Reads a name, and returns it if it is one of `known`.
    fn name_among(&mut self, known: &[&'static str]) -> Option<&'static str> {
        let range = self.take_until(|byte| byte.is_ascii_whitespace() || b"/=>".contains(&byte));
        let name = self.page.get(range)?;
        known.iter().copied().find(|known| name.eq_ignore_ascii_case(known.as_bytes()))
    }

    fn value(&mut self) -> Range<usize> {
        self.take_until(|byte| !byte.is_ascii_whitespace());
        let Some(quote) = ["\"", "'"].into_iter().find(|quote| self.accept(quote)) else {
            return self.take_until(|byte| byte.is_ascii_whitespace() || byte == b'>');
        };
        let value = self.take_until(|byte| quote.as_bytes() == [byte]);
        self.accept(quote);
        value
    }

    /// Advances past the next occurrence of `text`, or to the end. Returns whether `text` was found.
    fn skip_past(&mut self, text: &str) -> bool {
        let found = self.rest().windows(text.len()).position(|window| window.eq_ignore_ascii_case(text.as_bytes()));
        self.advance(found.map_or(self.rest().len(), |start| start.saturating_add(text.len())));
        found.is_some()
    }

    /// Advances past `text` if it comes next.
    fn accept(&mut self, text: &str) -> bool {
        let is_next = self.rest().starts_with(text.as_bytes());
        self.advance(if is_next { text.len() } else { 0 });
        is_next
    }

    fn take_until(&mut self, is_end: impl Fn(u8) -> bool) -> Range<usize> {
        let start = self.position;
        self.advance(self.rest().iter().take_while(|byte| !is_end(**byte)).count());
        start..self.position
    }

    fn advance(&mut self, bytes: usize) {
        self.position = self.position.saturating_add(bytes);
    }

    fn rest(&self) -> &[u8] {
        self.page.get(self.position..).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINKS: Links<'static> = Links { prefix: "/PROXY", host: "pod:80" };

    fn rewrite(page: &str) -> String {
        String::from_utf8(LINKS.rewrite_page(page.as_bytes())).unwrap()
    }

    #[test]
    fn only_absolute_urls_of_the_pod_are_rewritten() {
        for (url, expected) in [
            ("/a?b#c", Some("/PROXY/a?b#c")),
            ("http://pod:80/a", Some("/PROXY/a")),
            ("http://pod:8080/a", None),
            ("//example.com/a", None),
            ("../a", None),
            ("/PROXY/a", None),
        ] {
            assert_eq!(LINKS.rewrite_url(url).as_deref(), expected, "{url}");
        }
    }

    #[test]
    fn only_url_attributes_are_rewritten() {
        for expected in [
            r#"<a href="/PROXY/a">href="/b"</a>"#,
            "<IMG hidden alt='> src=/a' SRC = '/PROXY/b'/><form action=/PROXY/c>",
            r#"<script src="/PROXY/a">"<a href='/b'>"</SCRIPT><link href="/PROXY/c">"#,
            r#"1 < 2 <!-- <a href="/a"> --><a title="/b" href="/PROXY/é">"#,
        ] {
            assert_eq!(rewrite(&expected.replace("/PROXY", "")), expected);
        }
    }

    proptest::proptest! {
        #[test]
        fn malformed_pages_only_gain_prefixes(page in "(<a|<script|<!--| href|[=/\"'<> é]){0,30}") {
            assert_eq!(rewrite(&page).replace("/PROXY", ""), page);
        }
    }
}
