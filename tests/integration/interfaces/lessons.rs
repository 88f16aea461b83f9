//! Tests the lessons of `ctl ui` with real commands, the page's languages, and what read-only viewers receive.
//!
//! The module `ui` takes the lesson on rolling updates from start to end.

use std::collections::BTreeSet;

use anyhow::Context;
use squall_tests::browser::Browser;
use squall_tests::{Scratch, holds, require_some, wait_for};
use tokio::sync::watch;

use crate::ui::{Session, UiServer, open_ui, wait_for_step};

const SMALL_CLUSTER: &str = "cluster up --detach --apiservers 1 --nodes 1";
const PHONE: [u32; 2] = [390, 700];
const MAX_VIEWERS: usize = 64;
const READING: &str = "data-phase=\"Reading\"";
const STEP_IS_ON_SCREEN: &str = "((box) => box.top >= 0 && box.bottom <= innerHeight && box.right <= innerWidth)\
    (document.querySelector('.step').getBoundingClientRect())";

/// A read-only viewer that keeps everything that its live stream delivers.
pub struct Viewer {
    session: Session,
    streamed: watch::Receiver<String>,
}

impl Viewer {
    pub async fn watch(link: &str) -> anyhow::Result<Self> {
        let session = Session::read_only(link)?;
        let mut lines = session.stream().await?;
        let (sender, streamed) = watch::channel(String::new());
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                sender.send_modify(|all| all.push_str(&line.replace('\\', "")));
            }
        });
        Ok(Self { session, streamed })
    }

    /// Waits until the stream has delivered `text`. Returns the whole stream, the page, and every card that it offered.
    pub async fn received_until(&self, text: &str) -> anyhow::Result<String> {
        let has_text = async || holds(self.streamed.borrow().contains(text), "it has not arrived".to_owned());
        wait_for(text, has_text).await?;
        let streamed = self.streamed.borrow().clone();
        let things = streamed.split("data-thing=\"").skip(1).filter_map(|rest| rest.split('"').next());
        let mut received = self.session.get("").await?;
        for thing in BTreeSet::from_iter(things) {
            received += &self.session.get(&format!("card?key={thing}")).await?;
        }
        Ok(received + &streamed)
    }

    /// Returns the page at each revision.
    async fn past(&self) -> anyhow::Result<String> {
        let streamed = self.streamed.borrow().clone();
        let (_, rest) = streamed.rsplit_once("\"last\":").context("no update has arrived")?;
        let last: u64 = rest.split(',').next().unwrap_or_default().parse()?;
        let mut pages = String::new();
        for revision in 1..=last {
            pages += &self.session.get(&format!("at/{revision}")).await?;
        }
        Ok(pages)
    }
}

#[tokio::test]
async fn manifests_lesson_ends_with_a_fixed_sample_that_passes_on_a_phone() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(SMALL_CLUSTER).await.unwrap();
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    browser.resize(PHONE[0], PHONE[1]).await.unwrap();
    browser.click("#lesson [value=test]").await.unwrap();
    for step in 1..=3 {
        wait_for_step(&browser, step).await.unwrap();
        browser.wait_until(STEP_IS_ON_SCREEN).await.unwrap();
        if step < 3 {
            browser.click("#lesson [value=do]").await.unwrap();
        }
    }
    // The newest test comes first, and only an exit code other than 0 is shown.
    let codes = "[...document.querySelectorAll('#answer .line')].map((line) => line.querySelector('.bad')?.innerText)";
    let expected = serde_json::json!([null, "exit code 1"]);
    assert_eq!(browser.evaluate(codes).await.unwrap(), expected, "{}", browser.text().await.unwrap());
    browser.click("#lesson [value=leave]").await.unwrap();
    browser.wait_for_text("take a lesson").await.unwrap();
}

#[tokio::test]
async fn manifests_lesson_stops_at_invalid_yaml_and_shows_a_viewer_nothing_of_the_files() {
    let (dir, ctl) = Scratch::new().unwrap();
    let manifests = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
    std::fs::write(dir.path().join("private-valid.yaml"), manifests.replace(": kubia", ": private-app")).unwrap();
    std::fs::write(dir.path().join("private-invalid.yaml"), "kind: [private-line\n").unwrap();
    ctl.succeed(SMALL_CLUSTER).await.unwrap();
    let mut server = UiServer::start(&ctl, "ui --share 127.0.0.1:0").unwrap();
    let owner = Session::open(&server.link().await.unwrap()).await.unwrap();
    let viewer = Viewer::watch(&server.link().await.unwrap()).await.unwrap();
    for (form, texts) in [
        ("lesson=test", &[READING, "<h2>1. "][..]),
        ("lesson=do&word=private-invalid.yaml", &["data-phase=\"Astray\"", "<h2>1. ", "private-invalid"]),
        ("lesson=again", &[READING, "<h2>1. "]),
        ("lesson=do&word=private-valid.yaml", &[READING, "<h2>2. ", "private-valid", "private-app"]),
        ("lesson=do", &[READING, "<h2>3. "]),
        // A killed command has a mark, which must not quote it.
        ("run=--namespace%3Dprivate-namespace+get+pods+--watch", &["private-namespace", "name=\"kill\" value=\"4\""]),
        ("kill=4", &["killed"]),
        ("run=create+service+clusterip+last+--tcp%3D80", &["services/default/last"]),
    ] {
        let response = owner.post(form).await.unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{form}: {response}");
        owner.wait_for_texts(texts).await.unwrap();
    }
    let live = viewer.received_until("services/default/last").await.unwrap();
    assert!(live.contains("<h2>3. "), "{live}");
    let (past, recording) = (viewer.past().await.unwrap(), owner.get("recording").await.unwrap());
    for (name, received) in [("the live page", live), ("the past", past), ("the recording", recording)] {
        assert!(received.contains("services/default/last"), "{name}: {received}");
        for private in ["private-", "fixed.yaml", "$ squall", "action=\"do\"", dir.path().to_str().unwrap()] {
            assert!(!received.contains(private), "{name} has {private}");
        }
    }
}

#[tokio::test]
async fn korean_phone_shows_the_chapter_lesson_and_ignores_a_second_tap() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(SMALL_CLUSTER).await.unwrap();
    let mut server = UiServer::start(&ctl, "ui").unwrap();
    let browser = Browser::open("about:blank", 1280, 800).await.unwrap();
    let Some(browser) = require_some("Chromium", browser) else { return };
    browser.resize(PHONE[0], PHONE[1]).await.unwrap();
    browser.prefer_languages("ko-KR,ko,en").await.unwrap();
    browser.navigate(&format!("{}&lang=en", server.link().await.unwrap())).await.unwrap();
    browser.wait_for_text("take a lesson").await.unwrap();
    browser.navigate(&server.link().await.unwrap()).await.unwrap();
    browser.wait_for_text("실습해 보세요").await.unwrap();

    // Record what a second tap at the same point would hit. These listeners run after those of the page.
    let record = "addEventListener('click', (event) => window.tap = event);
        addEventListener('submit', () => window.secondTap = document.elementFromPoint(tap.x, tap.y).tagName)";
    browser.evaluate(record).await.unwrap();
    for (button, step) in [("begin", 1), ("do", 2), ("do", 3)] {
        browser.click(&format!("#lesson [value={button}]")).await.unwrap();
        let hit = browser.evaluate("secondTap").await.unwrap();
        assert!(hit == "BODY" || hit == "HTML", "a second tap would hit {hit}");
        wait_for_step(&browser, step).await.unwrap();
        browser.wait_until(STEP_IS_ON_SCREEN).await.unwrap();
    }
    browser.evaluate("document.querySelector('#requests').scrollIntoView({ block: 'end' })").await.unwrap();
    browser.wait_until(STEP_IS_ON_SCREEN).await.unwrap();

    ctl.succeed("fault pause controller-manager-1").await.unwrap();
    browser.wait_for_text("controller-manager-1 일시 정지됨 (pause controller-manager-1)").await.unwrap();
}

#[tokio::test]
async fn viewer_beyond_the_limit_is_told_why_and_gets_the_next_free_place() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(SMALL_CLUSTER).await.unwrap();
    let mut server = UiServer::start(&ctl, "ui --share 127.0.0.1:0").unwrap();
    server.link().await.unwrap();
    let link = server.link().await.unwrap();
    let mut streams = Vec::new();
    for _ in 0..MAX_VIEWERS {
        let mut stream = Session::read_only(&link).unwrap().stream().await.unwrap();
        assert_eq!(stream.next_line().await.unwrap().unwrap(), "HTTP/1.1 200 OK");
        streams.push(stream);
    }
    let Some(browser) = require_some("Chromium", Browser::open(&link, 1280, 800).await.unwrap()) else { return };
    browser.wait_for_text("Too many browsers are watching").await.unwrap();
    streams.pop();
    browser.wait_for_text("node-0").await.unwrap();
}
