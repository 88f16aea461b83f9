//! The responses of simulated servers to HTTP requests.

use std::time::Duration;

use rustix::io::Errno;
use squall_sim_shell::files::{FileError, Files, WriteMode};
use squall_sim_shell::value::readable;

use crate::catalog::{HttpResponse, Image};

/// The kind of a simulated server, which determines its responses. Most variants are subcommands of agnhost, the
/// Kubernetes test image.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Site {
    /// Responds as the image's catalog entry describes.
    Image,
    /// agnhost's `netexec`, with endpoints for the host name, health, echo and exit.
    Netexec,
    /// agnhost's `serve-hostname`, which responds with the pod name.
    Hostname,
    /// agnhost's `test-webserver`, which serves the container's files.
    Files,
    /// agnhost's `liveness`, which is healthy for ten seconds.
    Liveness,
    /// agnhost's `webhook`, which admits and converts objects.
    Webhook,
}

/// The inputs that determine a response.
#[derive(Clone, Copy)]
pub struct Request<'a> {
    /// The path without its query, for example `/healthz`.
    pub path: &'a str,
    /// The query, for example `msg=hi`.
    pub query: &'a str,
    /// The zero-based sequence number of the request.
    pub number: u64,
    /// The client address.
    pub client: &'a str,
    /// The name of the pod.
    pub pod: &'a str,
    /// Whether the request is a probe.
    pub is_probe: bool,
    /// A Service that has no endpoints although the image lists it in `probesNeed`, if any.
    pub unavailable_service: Option<&'a str>,
    /// How long the container has run, in cluster time, which may run faster than real time.
    pub age: Duration,
    /// The files of the container.
    pub files: &'a Files,
}

/// A response, and the exit code if the server exits after sending it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SiteResponse {
    /// The HTTP status.
    pub status: u16,
    /// The body.
    pub body: String,
    /// The exit code, if the request stops the server.
    pub exit: Option<i32>,
}

/// How long `liveness` is healthy.
const HEALTHY_PERIOD: Duration = Duration::from_secs(10);

/// A file that the agnhost image contains.
const CERTIFICATE: &str = "/localhost.crt";

impl Site {
    /// Creates the image files that the server needs.
    pub fn create_files(self, files: &Files) {
        if self == Self::Files {
            // On a read-only file system, the file stays missing.
            files.seen_from("/").write(CERTIFICATE, WriteMode::Replace).ok();
        }
    }

    /// Returns the response to a request.
    #[must_use]
    pub fn respond(self, image: &Image, request: Request<'_>) -> SiteResponse {
        let page = |status: u16, body: String| SiteResponse { status, body, exit: None };
        match self {
            Self::Image => {
                if let Some(service) = request.unavailable_service.filter(|_| request.is_probe) {
                    return page(503, format!("{service} does not respond\n"));
                }
                let is_spared = image.spares_probes && request.is_probe;
                let failed = !is_spared && image.fail_after_requests.is_some_and(|limit| request.number >= limit);
                let HttpResponse { status, body } =
                    image.failure.as_ref().filter(|_| failed).unwrap_or(&image.response);
                page(*status, body.replace("{pod}", request.pod))
            }
            Self::Hostname => page(200, request.pod.to_owned()),
            Self::Files => match request.files.seen_from("/").read(request.path) {
                Ok(value) => page(200, readable(&value.text).into_owned()),
                Err(FileError::Os(Errno::NOENT | Errno::NOTDIR)) => page(404, "404 page not found\n".to_owned()),
                // The path is a directory, or an image file whose content is not simulated.
                Err(_) => page(200, String::new()),
            },
            Self::Liveness if request.path == "/healthz" && request.age > HEALTHY_PERIOD => {
                page(500, format!("error: {}", request.age.as_secs_f64()))
            }
            Self::Liveness | Self::Webhook => page(200, "ok".to_owned()),
            Self::Netexec => netexec(request),
        }
    }
}

fn netexec(request: Request<'_>) -> SiteResponse {
    let page = |status: u16, body: &str| SiteResponse { status, body: body.to_owned(), exit: None };
    match request.path {
        "/hostname" | "/hostName" => page(200, request.pod),
        "/clientip" => page(200, request.client),
        "/echo" => page(200, request.query.strip_prefix("msg=").unwrap_or_default()),
        "/healthz" | "/readyz" => page(200, ""),
        "/exit" => {
            let code = request.query.split('&').find_map(|part| part.strip_prefix("code=")?.parse().ok());
            SiteResponse { exit: Some(code.unwrap_or(0)), ..page(200, "") }
        }
        "/shutdown" => SiteResponse { exit: Some(0), ..page(200, "") },
        "/" => page(200, "NOW: 1970-01-01 00:00:00 +0000 UTC"),
        _ => page(404, "404 page not found\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::Catalog;

    #[test]
    fn file_server_serves_existing_files() {
        let files = Files::for_test();
        let image = Catalog::load(None).unwrap().find("busybox").unwrap();
        let status = |path| {
            let request = Request { path, ..request("", 0, &files) };
            Site::Files.respond(&image, request).status
        };
        Site::Files.create_files(&files);
        assert_eq!([CERTIFICATE, "/", "/tmp/x"].map(status), [200, 200, 404]);
        files.seen_from("/").rename(CERTIFICATE, "/tmp/x").unwrap();
        assert_eq!(status("/tmp/x"), 200);
    }

    fn request<'a>(path: &'a str, age: u64, files: &'a Files) -> Request<'a> {
        let age = Duration::from_secs(age);
        Request {
            path,
            query: "",
            number: age.as_secs(),
            client: "127.0.0.9",
            pod: "p",
            is_probe: false,
            unavailable_service: None,
            age,
            files,
        }
    }

    fn respond(site: Site, path: &str, query: &str, age: u64) -> (u16, String, Option<i32>) {
        let image = Catalog::load(None).unwrap().find("luksa/kubia:v3").unwrap();
        let page = site.respond(&image, Request { query, ..request(path, age, &Files::for_test()) });
        (page.status, page.body, page.exit)
    }

    #[test]
    fn spares_probes_keeps_probes_passing() {
        let text = "images: [{name: a, failAfterRequests: 0, failure: {status: 500, body: no}, sparesProbes: true}]";
        let image = Catalog::parse(text).unwrap().find("a").unwrap();
        let status =
            |is_probe| Site::Image.respond(&image, Request { is_probe, ..request("/", 7, &Files::for_test()) }).status;
        assert_eq!([status(true), status(false)], [200, 500]);
    }

    #[test]
    fn each_site_has_expected_responses() {
        let text = |body: &str| body.to_owned();
        assert_eq!(respond(Site::Image, "/", "", 0), (200, text("This is v3 running in pod p\n"), None));
        assert_eq!(respond(Site::Image, "/", "", 9).0, 500);
        assert_eq!(respond(Site::Hostname, "/x", "", 0), (200, text("p"), None));
        assert_eq!(respond(Site::Netexec, "/echo", "msg=hi", 0), (200, text("hi"), None));
        assert_eq!(respond(Site::Netexec, "/exit", "code=3", 0), (200, text(""), Some(3)));
        assert_eq!(respond(Site::Netexec, "/nothing", "", 0).0, 404);
        assert_eq!(
            (respond(Site::Liveness, "/healthz", "", 9).0, respond(Site::Liveness, "/healthz", "", 11).0),
            (200, 500)
        );
    }
}
