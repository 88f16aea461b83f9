//! Tests `ctl ui` with a real browser, and its access control.

use std::time::{Duration, Instant};

use anyhow::Context;
use rustix::process::Signal;
use squall_client::wait_for;
use squall_tests::browser::Browser;
use squall_tests::processes::{cluster_dir, send_signal, wait_for_no_processes_in};
use squall_tests::{Ctl, Scratch, holds, require_some};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::process::{Child, ChildStdout};

use crate::lessons::Viewer;

/// The number of steps that have a button in the UI's guided lesson.
const STEPS: usize = 14;

/// A running `ctl ui` process.
pub struct UiServer {
    process: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl UiServer {
    pub fn start(ctl: &Ctl, args: &str) -> anyhow::Result<Self> {
        let mut process = ctl.start(args)?;
        let lines = BufReader::new(process.stdout.take().context("capturing the output of ctl ui")?).lines();
        Ok(Self { process, lines })
    }

    /// Interrupts the process, so that it also stops the apiserver of a replay.
    pub async fn stop(mut self) -> anyhow::Result<()> {
        send_signal(self.process.id(), Signal::INT)?;
        anyhow::ensure!(self.process.wait().await?.success(), "ctl ui failed");
        Ok(())
    }

    /// Returns the next URL that the process prints.
    pub async fn link(&mut self) -> anyhow::Result<String> {
        loop {
            let line = self.lines.next_line().await?.context("ctl ui exited")?;
            if let Some(start) = line.find("http://") {
                return Ok(line.get(start..).unwrap_or_default().to_owned());
            }
        }
    }
}

/// Starts the UI and opens it in a browser. Returns `None` if Chromium is not installed.
pub async fn open_ui(ctl: &Ctl) -> anyhow::Result<Option<(UiServer, Browser)>> {
    open_command(ctl, "ui").await
}

/// Like [`open_ui`], with further arguments.
pub async fn open_command(ctl: &Ctl, args: &str) -> anyhow::Result<Option<(UiServer, Browser)>> {
    let mut server = UiServer::start(ctl, args)?;
    let browser = Browser::open(&server.link().await?, 1280, 800).await?;
    Ok(require_some("Chromium", browser).map(|browser| (server, browser)))
}

/// Waits until the lesson pauses at `step`.
pub async fn wait_for_step(browser: &Browser, step: usize) -> anyhow::Result<()> {
    browser
        .wait_until(&format!("document.querySelector('[data-phase=Reading] h2')?.innerText.startsWith('{step}. ')"))
        .await
}

/// Opens the card of an element and clicks a button on the card.
async fn act_on(browser: &Browser, selector: &str, button: &str) -> anyhow::Result<()> {
    browser.click(selector).await?;
    browser.click(&format!("#card:popover-open {button}")).await
}

fn exists(selector: &str) -> String {
    format!("document.querySelector({selector:?}) !== null")
}

#[tokio::test]
async fn chapter_lesson_can_be_completed_in_the_browser() {
    let (dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach").await.unwrap();
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    let link = browser.evaluate("document.querySelector('#gallery').href").await.unwrap();
    let viewer = Viewer::watch(link.as_str().unwrap()).await.unwrap();
    browser.click("#lesson [value=begin]").await.unwrap();
    for step in 1..=STEPS {
        wait_for_step(&browser, step).await.unwrap();
        match step {
            4 => {
                // Delete the ReplicationController of the rolling update behind the lesson's back. The lesson must
                // notice this, and offer to repeat the step.
                ctl.succeed("delete rc kubia-v2 -n squall-lesson").await.unwrap();
                browser.click("[data-phase=Astray] [value=again]").await.unwrap();
                wait_for_step(&browser, step).await.unwrap();
            }
            6 => browser.wait_until(&exists(".cut[data-thing='link/client/apiservers']")).await.unwrap(),
            8 => browser.wait_for_text("1 of 3: only a client can finish this update").await.unwrap(),
            9 => browser.wait_for_text("Every request fails").await.unwrap(),
            12 => browser.wait_until(&exists(".managers .dead")).await.unwrap(),
            _ => {}
        }
        browser.click("#lesson [value=do]").await.unwrap();
    }
    wait_for_step(&browser, STEPS + 1).await.unwrap();
    browser.wait_for_text("complete: 3 of 3 run v1").await.unwrap();
    browser.wait_until(&format!("!({})", exists(".dead, #faults li"))).await.unwrap();
    let received = viewer.received_until(&format!("<h2>{}. ", STEPS + 1)).await.unwrap();
    for private in ["<form", "$ squall", "-n squall-lesson", "--update-period", ".yaml", "app=kubia"] {
        assert!(!received.contains(private), "a read-only viewer received {private}");
    }

    // Clicking a mark on the timeline shows the processes and requests at that moment. This also works in a saved
    // recording that is opened without a server.
    let is_at_kill = format!("{} && {}", exists(".managers .dead"), exists(".columns .v2"));
    let kill = "#marks [data-tip*='controller-manager'].fault";
    browser.evaluate(&format!("document.querySelector({kill:?}).click()")).await.unwrap();
    browser.wait_until(&format!("{is_at_kill} && {}", exists(".again #write h2"))).await.unwrap();
    let recording = browser.evaluate("fetch('recording').then((answer) => answer.text())").await.unwrap();
    let file = dir.path().join("recording.html");
    std::fs::write(&file, recording.as_str().unwrap()).unwrap();
    ctl.succeed("cluster down").await.unwrap();
    browser.navigate(&format!("file://{}", file.display())).await.unwrap();
    browser.wait_until(&exists(&format!(".playing {kill}"))).await.unwrap();
    browser.evaluate(&format!("document.querySelector({kill:?}).click()")).await.unwrap();
    browser.wait_until(&is_at_kill).await.unwrap();
}

#[tokio::test]
async fn faults_are_injected_and_healed_by_clicking() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach").await.unwrap();
    ctl.succeed("create deployment kubia --image=luksa/kubia:v1 --replicas=3").await.unwrap();
    ctl.succeed("expose deployment kubia --port=8080").await.unwrap();
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    browser.wait_for_text("complete: 3 of 3 run v1").await.unwrap();
    browser.click("#load button").await.unwrap();
    browser.wait_for_text("All users are served").await.unwrap();

    act_on(&browser, "#apiservers .leader", "[value=kill]").await.unwrap();
    browser.wait_until(&format!("{} && {}", exists("#apiservers .dead"), exists("#apiservers .leader"))).await.unwrap();
    browser.wait_until(&exists(".flags .takeover")).await.unwrap();
    act_on(&browser, "#apiservers .dead", "[name=heal]").await.unwrap();
    browser.wait_until("document.querySelectorAll('.member.follower').length === 2").await.unwrap();

    let line = "[data-thing='link/apiserver-0/apiserver-1']";
    act_on(&browser, line, ".harm").await.unwrap();
    act_on(&browser, &format!("{line}.cut"), "[name=heal]").await.unwrap();
    browser.wait_until("document.querySelector('#notice').innerText.startsWith('cut-1 healed')").await.unwrap();

    act_on(&browser, ".workload h3 button", "[value*='fault unready']").await.unwrap();
    browser.wait_for_text("Every request fails").await.unwrap();
    browser.wait_for_text("hit by the fault unready-1").await.unwrap();
    act_on(&browser, ".pod.errs", "[name=heal]").await.unwrap();
    browser.wait_for_text("complete: 3 of 3 run v1").await.unwrap();

    // A version whose pods are ready but fail every request.
    act_on(&browser, ".workload h3 button", "[value*='kubia:v3']").await.unwrap();
    browser.wait_for_text("complete, but every request to v3 fails").await.unwrap();
    browser.wait_until(&exists(".columns [data-tip*='HTTP 500 Internal Server Error (v3)']")).await.unwrap();
    let missing_config_patch = r#"[{"op":"add","path":"/spec/template/spec/containers/0/envFrom","value":[{"configMapRef":{"name":"settings"}}]}]"#;
    ctl.succeed(&format!("patch deployment kubia --type=json -p {missing_config_patch}")).await.unwrap();
    browser.wait_for_text("stuck: config map settings is missing").await.unwrap();
    browser.wait_for_text("create the config map settings").await.unwrap();

    // User-controlled names and messages must be escaped.
    browser.click("#run").await.unwrap();
    browser.type_text("create configmap x --from-literal=a='<img src=x onerror=alert(1)>' -o yaml").await.unwrap();
    browser.click("#run + button").await.unwrap();
    browser.wait_until("document.querySelector('#commands pre')?.textContent.includes('<img src=x')").await.unwrap();
    assert_eq!(browser.evaluate("document.querySelectorAll('img').length").await.unwrap(), 0);
}

/// A browser-less HTTP session with the UI.
pub struct Session {
    host: String,
    path: String,
    cookie: String,
}

impl Session {
    pub async fn open(link: &str) -> anyhow::Result<Self> {
        let (host, path) = link.trim_start_matches("http://").split_once('/').context("no link")?;
        let redirect = raw(host, &get(path, "")).await?;
        Ok(Self { host: host.to_owned(), path: header(&redirect, "location: /"), cookie: cookie(&redirect) })
    }

    /// Opens the read-only link, which needs no cookie.
    pub fn read_only(link: &str) -> anyhow::Result<Self> {
        let (host, path) = link.trim_start_matches("http://").split_once('/').context("no link")?;
        Ok(Self { host: host.to_owned(), path: path.to_owned(), cookie: String::new() })
    }

    /// Returns the response to a request for `path`, which is relative to the page.
    pub async fn get(&self, path: &str) -> anyhow::Result<String> {
        raw(&self.host, &get(&format!("{}{path}", self.path), &self.cookie)).await
    }

    /// Opens the live stream.
    pub async fn stream(&self) -> anyhow::Result<Lines<BufReader<TcpStream>>> {
        let mut stream = BufReader::new(TcpStream::connect(&self.host).await?);
        stream
            .write_all(get(&format!("{}live", self.path), &self.cookie).replace("HOST", &self.host).as_bytes())
            .await?;
        Ok(stream.lines())
    }

    /// Returns the current page, as the first event of the live stream.
    pub async fn live(&self) -> anyhow::Result<String> {
        let mut lines = self.stream().await?;
        loop {
            let line = lines.next_line().await?.context("the stream ended")?;
            if line.starts_with("data: ") {
                return Ok(line.replace('\\', ""));
            }
        }
    }

    pub async fn post(&self, body: &str) -> anyhow::Result<String> {
        raw(&self.host, &post(&self.path, &format!("{}Origin: http://HOST\r\n", self.cookie), body)).await
    }

    /// Waits until the page contains all of `texts`.
    pub async fn wait_for_texts(&self, texts: &[&str]) -> anyhow::Result<()> {
        let has_all = async || {
            let page = self.live().await.map_err(|error| error.to_string())?;
            holds(texts.iter().all(|text| page.contains(text)), page)
        };
        Ok(wait_for(&texts.join(" and "), has_all).await?)
    }
}

/// Goes through the UI's guided lesson, pausing for `pace` at each step. The lesson must not advance during a pause.
async fn read_slowly(pace: Duration) -> anyhow::Result<()> {
    let (_dir, ctl) = Scratch::new()?;
    ctl.succeed("cluster up --detach").await?;
    let mut server = UiServer::start(&ctl, "ui")?;
    let session = Session::open(&server.link().await?).await?;
    session.wait_for_texts(&["controller-manager-1"]).await?;
    session.post("lesson=begin").await?;
    let mut ticker = tokio::time::interval(Duration::from_secs(1));
    for step in 1..=STEPS + 1 {
        let (reading, title, leader) = ("data-phase=\"Reading\"", &format!("<h2>{step}. "), "★ controller leader");
        session.wait_for_texts(&[reading, title]).await?;
        let start = Instant::now();
        while start.elapsed() < pace {
            ticker.tick().await;
            let page = session.live().await?;
            // A busy machine can cause an election. A step that needs a leader rightly withdraws its button meanwhile.
            let is_offered = page.contains(reading) || !page.contains(leader);
            anyhow::ensure!(page.contains(title) && is_offered, "step {step} did not wait: {page}");
        }
        session.wait_for_texts(&[reading, title, leader]).await?;
        session.post(if step > STEPS { "lesson=end" } else { "lesson=do" }).await?;
    }
    session.wait_for_texts(&["complete: 3 of 3 run v1", "All users are served", "<div id=\"faults-all\"></div>"]).await
}

#[tokio::test]
#[ignore = "takes 30 minutes; ./check full runs it"]
async fn lesson_works_at_any_pace() {
    let [quick, slow, slowest] = [0, 30, 120].map(|seconds| read_slowly(Duration::from_secs(seconds)));
    tokio::try_join!(quick, slow, slowest).unwrap();
}

#[tokio::test]
async fn lesson_leaves_the_objects_and_faults_of_the_user_alone() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --nodes 1").await.unwrap();
    let own =
        ["create deployment kubia --image=shop:v7", "expose deployment kubia --port=80", "fault clock node-0 1ms"];
    for command in own.into_iter().chain(["create namespace squall-lesson"]) {
        ctl.succeed(command).await.unwrap();
    }
    let mut server = UiServer::start(&ctl, "ui").unwrap();
    let session = Session::open(&server.link().await.unwrap()).await.unwrap();
    session.wait_for_texts(&["controller-manager-1"]).await.unwrap();
    assert!(session.post("lesson=begin").await.unwrap().contains("has not created the one that exists"));
    ctl.succeed("delete namespace squall-lesson").await.unwrap();

    session.post("lesson=begin").await.unwrap();
    session.wait_for_texts(&["data-phase=\"Reading\"", "<h2>1. "]).await.unwrap();
    session.post("lesson=do").await.unwrap();
    session.wait_for_texts(&["data-phase=\"Reading\"", "<h2>2. "]).await.unwrap();
    session.post("lesson=leave").await.unwrap();
    ctl.wait_for_output("get rc,services -n squall-lesson -o name", str::is_empty).await.unwrap();
    ctl.succeed("get deployment/kubia service/kubia").await.unwrap();
    ctl.succeed("fault heal clock-1").await.unwrap();
}

#[tokio::test]
async fn shared_view_hides_secrets_and_is_read_only() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --nodes 1").await.unwrap();
    let mut server = UiServer::start(&ctl, "ui --share 127.0.0.1:0").unwrap();
    let owner = Session::open(&server.link().await.unwrap()).await.unwrap();
    let viewer = Session::read_only(&server.link().await.unwrap()).unwrap();

    ctl.succeed("create configmap vault --from-literal=a=b").await.unwrap();
    owner.post("run=label+configmap+vault+word%3Dsesame").await.unwrap();
    owner.wait_for_texts(&["sesame", "labeled"]).await.unwrap();
    let page = viewer.live().await.unwrap();
    assert!(page.contains("node-0") && !page.contains("sesame") && !page.contains("<form"), "{page}");
    let revision = ctl.succeed("get configmap vault -o jsonpath={.metadata.resourceVersion}").await.unwrap().stdout;
    for (session, sees_secret) in [(&owner, true), (&viewer, false)] {
        let frame = session.get(&format!("at/{revision}")).await.unwrap();
        assert_eq!((frame.contains("default/vault"), frame.contains("sesame")), (true, sees_secret), "{frame}");
    }
    assert!(viewer.post("inject=kill&of=node-0").await.unwrap().starts_with("HTTP/1.1 403"));
    let elsewhere = Session { host: viewer.host, ..owner };
    assert!(elsewhere.post("inject=kill&of=node-0").await.unwrap().starts_with("HTTP/1.1 403"));
}

/// Sends a raw request and returns the response.
async fn raw(host: &str, request: &str) -> anyhow::Result<String> {
    let mut stream = TcpStream::connect(host).await?;
    stream.write_all(request.replace("HOST", host).as_bytes()).await?;
    let mut response = Vec::new();
    stream.take(1 << 24).read_to_end(&mut response).await?;
    Ok(String::from_utf8_lossy(&response).into_owned())
}

#[tokio::test]
async fn earlier_run_is_replayed_from_its_journal() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --nodes 1").await.unwrap();
    ctl.succeed("cluster down").await.unwrap();
    let mut server = UiServer::start(&ctl, "ui .squall/data/apiserver-0/journal --revision 5").unwrap();
    let link = server.link().await.unwrap();
    let (link, revision) = link.split_once('#').unwrap();
    assert_eq!(revision, "5");
    let (host, path) = link.trim_start_matches("http://").split_once('/').unwrap();
    let redirect = raw(host, &get(path, "")).await.unwrap();
    let frame =
        raw(host, &get(&format!("{}at/5", header(&redirect, "location: /")), &cookie(&redirect))).await.unwrap();
    assert!(frame.contains("\"revision\":5") && frame.contains("Revision 5"), "{frame}");

    let replay = cluster_dir(server.process.id()).unwrap();
    send_signal(server.process.id(), Signal::INT).unwrap();
    assert!(server.process.wait().await.unwrap().success());
    wait_for_no_processes_in(&replay).await.unwrap();
    assert!(!replay.exists(), "{} was not removed", replay.display());
}

fn get(path: &str, headers: &str) -> String {
    format!("GET /{path} HTTP/1.1\r\nHost: HOST\r\nConnection: close\r\n{headers}\r\n")
}

fn post(page: &str, headers: &str, body: &str) -> String {
    format!(
        "POST /{page}do HTTP/1.1\r\nHost: HOST\r\nConnection: close\r\n{headers}Content-Length: {}\r\n\
         Content-Type: application/x-www-form-urlencoded\r\n\r\n{body}",
        body.len()
    )
}

/// Returns the rest of the header line that starts with `name`, or an empty string.
fn header(response: &str, name: &str) -> String {
    response.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default().to_owned()
}

/// Returns the cookie that a response sets, as a `Cookie` header line.
fn cookie(response: &str) -> String {
    format!("Cookie: {}\r\n", header(response, "set-cookie: ").split(';').next().unwrap_or_default())
}

#[tokio::test]
async fn unauthenticated_and_cross_origin_requests_are_rejected() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --nodes 1").await.unwrap();
    let mut server = UiServer::start(&ctl, "ui").unwrap();
    let link = server.link().await.unwrap();
    let (host, path) = link.trim_start_matches("http://").split_once('/').unwrap();
    let has_status = |response: &str, code: &str| response.starts_with(&format!("HTTP/1.1 {code}"));

    // Another local user has no cookie.
    for path in ["", "live", "at/1", "page.js", "open?key=guess"] {
        let response = raw(host, &get(path, "")).await.unwrap();
        assert!(has_status(&response, "403"), "{path}: {response}");
    }
    let redirect = raw(host, &get(path, "")).await.unwrap();
    assert!(has_status(&redirect, "303"), "{redirect}");
    let stolen = raw(host, &get(path, "")).await.unwrap();
    assert!(has_status(&stolen, "403") && stolen.contains("it works once"), "{stolen}");
    assert_ne!(server.link().await.unwrap(), link, "each browser gets a new link");

    let cookie = cookie(&redirect);
    let page = header(&redirect, "location: /");
    assert!(has_status(&raw(host, &get(&page, &cookie)).await.unwrap(), "200"));
    for path in [page.clone(), format!("{page}live"), format!("{page}at/1"), format!("{page}page.js")] {
        assert!(has_status(&raw(host, &get(&path, "")).await.unwrap(), "403"), "{path} without the cookie");
    }
    // Cross-origin requests and DNS rebinding are rejected.
    for (headers, code) in [("", "403"), ("Origin: http://127.0.0.1:1\r\n", "403"), ("Origin: http://HOST\r\n", "200")]
    {
        let response = raw(host, &post(&page, &format!("{cookie}{headers}"), "run=get+pods")).await.unwrap();
        assert!(has_status(&response, code), "{headers}: {response}");
    }
    let rebound = format!("GET /{page} HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n{cookie}\r\n");
    assert!(has_status(&raw(host, &rebound).await.unwrap(), "403"));
}
