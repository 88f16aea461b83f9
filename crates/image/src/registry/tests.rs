//! Tests pulls from mock registries. `tests/integration/interfaces/image_sources.rs` uses a real one.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::digest::sha256;
use crate::error::assert_fails;
use crate::settings::{LoginSource, Settings};
use crate::testing::{Blobs, ImageBuilder, Layer, MockServer, Reply, Request, gzip, write_script};
use crate::{ErrorKind, Image, Progress, PullPolicy, Result, Selection, Store};

/// The header for the user `me` with the password `secret`.
const BASIC: &str = "Basic bWU6c2VjcmV0";

/// A registry with the tags `1` and `2`, which share a layer, and a cache for its images.
struct Fixture {
    server: MockServer,
    settings: Settings,
    events: Mutex<Vec<Progress>>,
    dir: TempDir,
}

impl Fixture {
    /// `handler` is given each request with the normal reply.
    fn new(handler: impl Fn(&Request, Reply) -> Reply + Send + Sync + 'static) -> Self {
        let blobs = blobs();
        let server = MockServer::start(move |request| handler(request, blobs.reply(request)));
        let dir = tempfile::tempdir().unwrap();
        let login_sources = vec![LoginSource::File(dir.path().join("config.json"))];
        let settings = Settings { login_sources, retry_delay: Duration::from_millis(1), ..Settings::default() };
        Self { server, settings, events: Mutex::default(), dir }
    }

    fn with_login(self, login: &Value) -> Self {
        let config = json!({"auths": {self.server.address.to_string(): login}});
        fs::write(self.dir.path().join("config.json"), config.to_string()).unwrap();
        self
    }

    fn with_password(self) -> Self {
        self.with_login(&json!({"username": "me", "password": "secret"}))
    }

    fn store(&self) -> Store {
        Store::with_settings(self.dir.path(), self.settings.clone()).unwrap()
    }

    fn get(&self, reference: &str, policy: PullPolicy) -> Result<Image> {
        let name = format!("{}/team/app{reference}", self.server.address);
        self.store().get(&name, policy, &|event| self.events.lock().push(event))
    }

    fn pull(&self) -> Result<Image> {
        self.get(":1", PullPolicy::Always)
    }
}

fn base_layer() -> Layer {
    Layer::new().file("base", 0o644, b"base")
}

fn base_digest() -> String {
    sha256(&gzip(&base_layer().to_bytes()))
}

fn blobs() -> Blobs {
    let mut blobs = Blobs::default();
    let base = ImageBuilder::new().layer(base_layer());
    blobs.tag("1", &base);
    blobs.tag("2", &base.layer(Layer::new().file("more", 0o644, b"")));
    blobs
}

fn challenge(request: &Request) -> Reply {
    let header = format!(r#"Bearer realm="http://{}/token",service="mock""#, request.header("host"));
    Reply::new(401, "").header("www-authenticate", &header)
}

fn require_password(request: &Request, reply: Reply) -> Reply {
    match request.header("authorization") {
        BASIC => reply,
        _ => Reply::new(401, "").header("www-authenticate", "Basic realm=\"mock\""),
    }
}

/// Returns the manifest of the tag `1`, with one field of its layer changed.
fn manifest_with(field: &str, value: Value) -> Reply {
    let mut manifest: Value = serde_json::from_slice(&blobs().0["1"]).unwrap();
    manifest["layers"][0][field] = value;
    Reply::new(200, manifest.to_string())
}

/// This test is async to show that a pull also works on a thread of a runtime.
#[tokio::test]
async fn moved_tag_is_resolved_again_only_under_always() {
    let served = Arc::new(Mutex::new(blobs()));
    let shared = Arc::clone(&served);
    let fixture = Fixture::new(move |request, _| shared.lock().reply(request));
    let id = |reference, policy| fixture.get(reference, policy).unwrap().id().to_owned();
    assert_fails(fixture.get(":1", PullPolicy::Never), ErrorKind::NotFound, "not in the cache");
    let first = id(":1", PullPolicy::IfNotPresent);
    assert_eq!(id(":1", PullPolicy::Always), first);
    let pinned = format!("@{}", sha256(&blobs().0["1"]));
    assert_eq!(id(&pinned, PullPolicy::Always), first);
    served.lock().tag("1", &ImageBuilder::new());
    assert_eq!(id(":1", PullPolicy::IfNotPresent), first);
    assert_ne!(id(":1", PullPolicy::Always), first);
    let methods: Vec<_> = fixture.server.requests("/manifests/").into_iter().map(|request| request.method).collect();
    assert_eq!(methods, ["GET", "HEAD", "HEAD", "GET"]);
}

#[test]
fn concurrent_pulls_download_everything_once() {
    let fixture = &Fixture::new(|_, reply| reply);
    std::thread::scope(|scope| {
        for tag in [":1", ":2"].repeat(4) {
            scope.spawn(move || drop(fixture.get(tag, PullPolicy::IfNotPresent).unwrap()));
        }
    });
    assert_eq!(["/manifests/", "/blobs/"].map(|path| fixture.server.requests(path).len()), [2, 4]);
    fixture.store().prune(&Selection::new(["*:2"]).unwrap(), &|_| {}).unwrap();
    assert_eq!(fs::read_dir(fixture.dir.path().join("blobs")).unwrap().count(), 1, "only the shared layer is kept");
}

#[test]
fn expired_tokens_are_renewed_with_each_kind_of_login() {
    let query = "service=mock&scope=repository%3Ateam%2Fapp%3Apull";
    let get = format!("GET /token?{query}");
    let form = format!("{query}&grant_type=refresh_token&client_id=squall&refresh_token=a%26b");
    for (login, key, expected) in [
        (json!({}), "token", [&get, "", ""]),
        (json!({"auth": "bWU6c2VjcmV0"}), "token", [&get, BASIC, ""]),
        (json!({"identitytoken": "a&b"}), "access_token", ["POST /token", "", &form]),
    ] {
        // Each token is valid for two requests.
        let served = AtomicUsize::new(0);
        let fixture = Fixture::new(move |request, reply| {
            let token = (served.load(SeqCst) / 2).to_string();
            if request.path.starts_with("/token") {
                return Reply::new(200, json!({key: token}).to_string());
            }
            if request.header("authorization") != format!("Bearer {token}") {
                return challenge(request);
            }
            served.fetch_add(1, SeqCst);
            reply
        });
        let fixture = fixture.with_login(&login);
        fixture.pull().unwrap();
        let [_, renewal] = &fixture.server.requests("/token")[..] else { panic!("{:?}", fixture.server) };
        let line = format!("{} {}", renewal.method, renewal.path);
        assert_eq!([line.as_str(), renewal.header("authorization"), &renewal.body], expected);
    }
}

#[test]
fn redirects_and_foreign_layers_get_no_credentials() {
    for (is_foreign, asks_for_login) in [(false, false), (false, true), (true, false), (true, true)] {
        let storage = Fixture::new(move |request, reply| if asks_for_login { challenge(request) } else { reply });
        let url = format!("http://{}/{}", storage.server.address, base_digest());
        let fixture = Fixture::new(move |request, reply| {
            let reply = match (is_foreign, reply.is_layer()) {
                (false, true) => Reply::new(307, "").header("location", &url),
                (true, true) => Reply::new(404, ""),
                (true, false) if request.path.contains("/manifests/") => manifest_with("urls", json!([url])),
                _ => reply,
            };
            require_password(request, reply)
        });
        assert_eq!(fixture.with_password().pull().is_ok(), !asks_for_login);
        let requests = storage.server.requests("");
        let is_anonymous = |request: &Request| request.header("authorization").is_empty() && request.body.is_empty();
        assert!(!requests.is_empty() && requests.iter().all(is_anonymous), "{requests:?}");
    }
}

#[test]
fn target_of_a_redirect_gets_an_anonymous_token() {
    let hub = Fixture::new(|request, reply| match request.header("authorization") {
        "" if request.path.starts_with("/token") => Reply::new(200, r#"{"token": "public"}"#),
        "Bearer public" if !request.path.ends_with("/private") => reply,
        _ => challenge(request),
    });
    let address = hub.server.address;
    let fixture = Fixture::new(move |request, _| {
        require_password(request, Reply::new(307, "").header("location", &format!("http://{address}{}", request.path)))
    });
    let fixture = fixture.with_password();
    fixture.pull().unwrap();
    assert_fails(fixture.get(":private", PullPolicy::Always), ErrorKind::Unauthorized, "no login follows a redirect");
    assert!(hub.server.requests("").iter().all(|request| request.header("authorization") != BASIC));
}

#[test]
fn image_that_an_engine_cannot_export_is_pulled_by_its_digest() {
    let mut blobs = blobs();
    let digest = sha256(&blobs.0["2"]);
    blobs.0.insert(digest.clone(), blobs.0["2"].clone());
    let mut fixture = Fixture::new(move |request, _| blobs.reply(request));
    let engine = fixture.dir.path().join("docker");
    fixture.settings.engines = vec![engine.display().to_string()];
    write_script(&engine, r#"cat "${0%/*}/$2""#);
    let get = |digest: &str, policy| {
        let pinned = format!("{}/team/app@{digest}", fixture.server.address);
        let inspection = json!([{"Id": digest, "RepoDigests": [pinned]}]);
        fs::write(engine.with_file_name("inspect"), inspection.to_string()).unwrap();
        fixture.get(":1", policy)
    };
    assert_fails(get(&sha256(b"a local build"), PullPolicy::Always), ErrorKind::Unavailable, "SQUALL_IMAGE_ENGINES");
    assert_fails(get(&digest, PullPolicy::Never), ErrorKind::Unavailable, "SQUALL_IMAGE_ENGINES");
    assert!(get(&digest, PullPolicy::Always).unwrap().read_file("more", 1).unwrap().is_some());
}

#[test]
fn errors_never_quote_credentials() {
    let echo = || Reply::new(403, r#"{"errors": [{"message": "secret"}]}"#);
    for (token_reply, kind, expected) in [
        (echo(), ErrorKind::Unauthorized, "renew the login in"),
        (Reply::new(200, r#"{"token": "secret"}"#), ErrorKind::Unauthorized, "403"),
        (Reply::new(200, r#"{"token": "secret\n"}"#), ErrorKind::Invalid, "invalid characters"),
        (Reply::new(200, r#""secret""#), ErrorKind::Invalid, "no token"),
        (Reply::new(302, "").header("location", "/token?signature=secret"), ErrorKind::Invalid, "more than 10 times"),
    ] {
        let fixture = Fixture::new(move |request, _| match request.header("authorization") {
            "" => challenge(request),
            BASIC => token_reply.clone(),
            _ => echo(),
        });
        let message = assert_fails(fixture.with_password().pull(), kind, expected);
        assert!(!message.contains("secret"), "{message}");
    }
}

#[test]
fn failures_are_explained_and_only_transient_ones_are_retried() {
    let limited = || Reply::new(429, r#"{"errors": [{"message": "slow\u001bdown"}]}"#);
    for (reply, attempts, kind, expected) in [
        (Reply::new(404, ""), 1, ErrorKind::NotFound, "does not have the image"),
        (Reply::new(401, ""), 1, ErrorKind::Unauthorized, "docker login 127.0.0.1:"),
        (Reply::new(503, "<html>"), 4, ErrorKind::Unavailable, "503"),
        (limited(), 4, ErrorKind::RateLimited, "slow down); a login usually raises the limit"),
        (limited().header("retry-after", "3600"), 1, ErrorKind::RateLimited, "try again in 60 min"),
        (Reply::new(200, vec![b' '; 9 << 20]), 1, ErrorKind::Invalid, "larger than 8.0 MiB"),
        (Reply::new(200, r#"{"schemaVersion": 1}"#), 1, ErrorKind::Invalid, "schema 1"),
        (manifest_with("size", json!(u64::MAX)), 1, ErrorKind::Invalid, "larger than 16.0 GiB"),
        (manifest_with("size", json!(1)), 1, ErrorKind::Invalid, "larger than its manifest says"),
        (manifest_with("digest", json!("x:../cache.lock")), 1, ErrorKind::Invalid, "parsing a manifest"),
    ] {
        let fixture =
            Fixture::new(move |request, normal| if request.path.ends_with("/1") { reply.clone() } else { normal });
        assert_fails(fixture.pull(), kind, expected);
        assert_eq!(fixture.server.requests("/manifests/").len(), attempts, "{expected}");
    }
}

#[test]
fn short_rate_limit_is_waited_out() {
    let count = AtomicUsize::new(0);
    let fixture = Fixture::new(move |_, reply| match count.fetch_add(1, SeqCst) {
        0 => Reply::new(429, "").header("retry-after", "1"),
        _ => reply,
    });
    fixture.pull().unwrap();
    assert!(matches!(&fixture.events.lock()[0], Progress::Retrying { delay, .. } if delay.as_secs() == 1));
}

#[test]
fn broken_and_stalled_downloads_resume() {
    let truncated: fn(Reply) -> Reply = Reply::truncated;
    for (interrupt, supports_ranges) in [(truncated, true), (truncated, false), (Reply::stalled, true)] {
        let mut fixture = Fixture::new(move |request, reply| {
            match request.header("range").trim_start_matches("bytes=").trim_end_matches('-').parse::<usize>() {
                Ok(start) if supports_ranges => Reply::new(206, &reply.body[start..]),
                Err(_) if reply.is_layer() => interrupt(reply),
                _ => reply,
            }
        });
        fixture.settings.timeout = Duration::from_secs(1);
        assert_eq!(fixture.pull().unwrap().read_file("base", 9).unwrap().unwrap(), b"base");
    }
}

#[test]
fn content_that_differs_from_its_digest_is_not_cached() {
    for is_layer in [true, false] {
        let fixture = Fixture::new(move |request, mut reply| {
            if request.path.contains("/blobs/") && reply.is_layer() == is_layer {
                reply.body[5] ^= 1;
            }
            reply
        });
        assert_fails(fixture.pull(), ErrorKind::Invalid, "does not match its digest");
        for dir in ["blobs", "images", "names", "tmp"] {
            assert_eq!(fs::read_dir(fixture.dir.path().join(dir)).unwrap().count(), 0, "{dir}");
        }
    }
    let fixture = Fixture::new(|_, _| Reply::new(200, blobs().0["1"].clone()));
    let digest = sha256(b"another manifest");
    assert_fails(
        fixture.get(&format!("@{digest}"), PullPolicy::Always),
        ErrorKind::Invalid,
        &format!("its digest {digest}"),
    );
}

#[test]
fn damaged_blob_is_downloaded_again() {
    let fixture = Fixture::new(|_, reply| reply);
    fixture.get(":2", PullPolicy::Always).unwrap();
    fs::write(fixture.dir.path().join(base_digest().replace("sha256:", "blobs/")), "").unwrap();
    assert_fails(fixture.pull(), ErrorKind::Invalid, "does not match");
    fixture.pull().unwrap();
}
