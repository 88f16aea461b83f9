//! Drives headless Chromium over the DevTools protocol, with real mouse clicks.

use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use squall_client::wait_for;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::sync::Mutex;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

use crate::holds;

/// The timeout of a DevTools request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A script that returns the coordinates of the element that `find` returns, or null if there is no such element. The
/// script also blocks clicks on all other elements until `wasHit` is called. `wasHit` returns whether the click reached
/// the element.
const LOCATE_SCRIPT: &str = "(find) => {
    const element = find();
    if (element === null) return null;
    element.scrollIntoView({ block: 'center' });
    let isHit = false;
    const guard = (event) => {
        const isMeant = find()?.contains(event.target) ?? false;
        if (event.type === 'click') isHit = isMeant;
        if (isMeant) return;
        event.preventDefault();
        event.stopImmediatePropagation();
    };
    const events = ['mousedown', 'mouseup', 'click'];
    for (const event of events) addEventListener(event, guard, true);
    window.wasHit = () => {
        for (const event of events) removeEventListener(event, guard, true);
        return isHit;
    };
    const box = element.getBoundingClientRect();
    return [box.x + box.width / 2, box.y + box.height / 2];
}";

/// A browser with one page. The browser is killed on drop.
pub struct Browser {
    _process: Child,
    _profile: TempDir,
    connection: Mutex<Connection>,
    session: String,
}

struct Connection {
    stream: WebSocketStream<TcpStream>,
    next_id: u64,
}

impl Browser {
    /// Opens a page in a window of this size. Returns `None` if Chromium is not installed.
    pub async fn open(url: &str, width: u32, height: u32) -> anyhow::Result<Option<Self>> {
        let profile = tempfile::tempdir()?;
        let spawned = Command::new("chromium")
            .args(["--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-port=0"])
            .args(["--no-first-run", "--disable-background-networking", "--disable-component-update"])
            .arg(format!("--user-data-dir={}", profile.path().display()))
            .arg(format!("--window-size={width},{height}"))
            .stderr(Stdio::piped())
            .stdout(Stdio::null())
            .kill_on_drop(true)
            .spawn();
        let mut process = match spawned {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            spawned => spawned.context("starting chromium")?,
        };
        let mut lines = BufReader::new(process.stderr.take().context("capturing chromium's stderr")?).lines();
        let address = loop {
            let line = lines.next_line().await?.context("chromium exited before it was ready")?;
            if let Some((_, address)) = line.split_once("listening on ") {
                break address.to_owned();
            }
        };
        // Keep draining stderr so that Chromium never blocks on a full pipe.
        tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
        let host = address.trim_start_matches("ws://").split('/').next().unwrap_or_default();
        let (stream, _) = tokio_tungstenite::client_async(&address, TcpStream::connect(host).await?).await?;
        let connection = Mutex::new(Connection { stream, next_id: 1 });
        let mut browser = Self { _process: process, _profile: profile, connection, session: String::new() };
        let page = browser.call("Target.createTarget", json!({"url": "about:blank"})).await?;
        let attach = json!({"targetId": page["targetId"], "flatten": true});
        let attached = browser.call("Target.attachToTarget", attach).await?;
        attached["sessionId"].as_str().context("no session")?.clone_into(&mut browser.session);
        browser.navigate(url).await?;
        Ok(Some(browser))
    }

    /// Navigates the page to `url` and waits for it to load.
    pub async fn navigate(&self, url: &str) -> anyhow::Result<()> {
        let opened = self.call("Page.navigate", json!({"url": url})).await?;
        ensure!(opened["errorText"].is_null(), "opening {url}: {opened}");
        self.wait_until("document.readyState === 'complete'").await
    }

    /// Sets the size of the viewport, which can be narrower than the smallest window.
    pub async fn resize(&self, width: u32, height: u32) -> anyhow::Result<()> {
        let metrics = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", metrics).await.map(drop)
    }

    /// Sets the languages that the browser asks for, as in an `Accept-Language` header.
    pub async fn prefer_languages(&self, languages: &str) -> anyhow::Result<()> {
        let agent = json!({"userAgent": "test", "acceptLanguage": languages});
        self.call("Emulation.setUserAgentOverride", agent).await.map(drop)
    }

    async fn call(&self, method: &str, params: Value) -> anyhow::Result<Value> {
        let mut connection = self.connection.lock().await;
        let id = connection.next_id;
        connection.next_id = id.saturating_add(1);
        let mut request = json!({"id": id, "method": method, "params": params});
        if !self.session.is_empty() {
            request["sessionId"] = json!(self.session);
        }
        connection.stream.send(Message::text(request.to_string())).await?;
        let await_response = async {
            while let Some(message) = connection.stream.next().await {
                let response: Value = serde_json::from_str(message?.to_text()?)?;
                if response["id"] == json!(id) {
                    ensure!(response["error"].is_null(), "{method}: {response}");
                    return Ok(response["result"].clone());
                }
            }
            bail!("chromium closed the connection")
        };
        tokio::time::timeout(REQUEST_TIMEOUT, await_response)
            .await
            .with_context(|| format!("chromium did not respond to {method}"))?
    }

    /// Evaluates an expression in the page.
    pub async fn evaluate(&self, expression: &str) -> anyhow::Result<Value> {
        let request = json!({"expression": expression, "awaitPromise": true, "returnByValue": true});
        let response = self.call("Runtime.evaluate", request).await?;
        ensure!(response["exceptionDetails"].is_null(), "{expression}: {}", response["exceptionDetails"]);
        Ok(response["result"]["value"].clone())
    }

    /// Returns the visible text of the page.
    pub async fn text(&self) -> anyhow::Result<String> {
        Ok(self.evaluate("document.body.innerText").await?.as_str().unwrap_or_default().to_owned())
    }

    /// Waits until an expression is true.
    pub async fn wait_until(&self, expression: &str) -> anyhow::Result<()> {
        let is_true = async || {
            let value = self.evaluate(expression).await.map_err(|error| format!("{error:#}"))?;
            let text = self.text().await.unwrap_or_default();
            holds(value == json!(true), text)
        };
        Ok(wait_for(expression, is_true).await?)
    }

    /// Waits until the page shows `text`.
    pub async fn wait_for_text(&self, text: &str) -> anyhow::Result<()> {
        self.wait_until(&format!("document.body.innerText.includes({})", json!(text))).await
    }

    /// Clicks the center of the first element that matches a CSS selector.
    ///
    /// Elements move while the page updates. A click that would hit another element is blocked and retried.
    pub async fn click(&self, selector: &str) -> anyhow::Result<()> {
        let query = format!("document.querySelector({})", json!(selector));
        let clicked = async || {
            let hit = self.try_click(&query).await.map_err(|error| format!("{error:#}"))?;
            holds(hit, format!("the click missed {query}"))
        };
        Ok(wait_for(&format!("a click on {query}"), clicked).await?)
    }

    /// Clicks once, and returns whether the element existed and was hit.
    async fn try_click(&self, query: &str) -> anyhow::Result<bool> {
        let point = self.evaluate(&format!("({LOCATE_SCRIPT})(() => {query})")).await?;
        if point.is_null() {
            return Ok(false);
        }
        for kind in ["mousePressed", "mouseReleased"] {
            let event = json!({"type": kind, "x": point[0], "y": point[1], "button": "left", "clickCount": 1});
            self.call("Input.dispatchMouseEvent", event).await?;
        }
        // The click may have navigated to another page, where `wasHit` is undefined.
        Ok(self.evaluate("window.wasHit?.() ?? true").await? == json!(true))
    }

    /// Types `text` into the focused element.
    pub async fn type_text(&self, text: &str) -> anyhow::Result<()> {
        self.call("Input.insertText", json!({"text": text})).await.map(drop)
    }
}
