//! Tests in a real browser that the HTML report and the web UI can be read on a laptop and on a phone.

use squall_tests::browser::Browser;
use squall_tests::{Scratch, require_some};

use crate::ui::{open_command, open_ui};

const WIDTHS: [u32; 2] = [390, 1280];
const HEIGHT: u32 = 800;
const FITS_WIDTH: &str = "document.documentElement.scrollWidth <= innerWidth";
/// A script that returns the numbers in tables that are broken across lines.
const WRAPPED_NUMBERS: &str = r"[...document.querySelectorAll('td')].flatMap((cell) => [...cell.childNodes])
    .flatMap((node) => [...(node.data ?? '').matchAll(/\d[\d.]+/g)].filter((number) => {
        const range = new Range();
        range.setStart(node, number.index);
        range.setEnd(node, number.index + number[0].length);
        return range.getClientRects().length > 1;
    })).join()";

#[tokio::test]
async fn report_has_a_fix_on_the_first_screen_and_wraps_no_number() {
    let (dir, ctl) = Scratch::new().unwrap();
    let manifests = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
    std::fs::write(dir.path().join("web.yaml"), manifests).unwrap();
    ctl.succeed("test web.yaml --only rollout --fail-on never --report out.html").await.unwrap();
    let url = format!("file://{}/out.html", dir.path().display());
    let Some(browser) = require_some("Chromium", Browser::open(&url, 1280, HEIGHT).await.unwrap()) else { return };
    browser.click(".checks a").await.unwrap();
    browser.wait_until("document.querySelector(':target svg').checkVisibility()").await.unwrap();
    browser.evaluate("document.querySelectorAll('details').forEach((one) => one.open = true)").await.unwrap();
    for width in WIDTHS {
        browser.resize(width, HEIGHT).await.unwrap();
        let top = browser.evaluate("document.querySelector('.remedy .snippet').offsetTop").await.unwrap();
        assert!(top.as_u64().unwrap() < u64::from(HEIGHT), "the fix is at {top} at a width of {width}");
        assert_eq!(browser.evaluate(FITS_WIDTH).await.unwrap(), true, "{width}");
        assert_eq!(browser.evaluate(WRAPPED_NUMBERS).await.unwrap(), "", "{width}");
    }
}

#[tokio::test]
async fn each_error_has_a_timeline_of_its_own_losses_and_the_replay_opens_at_the_first() {
    let (dir, ctl) = Scratch::new().unwrap();
    std::fs::write(dir.path().join("web.yaml"), app("web", "")).unwrap();
    let output = ctl.run("test web.yaml --only drain -o json --report out.html").await.unwrap();
    let result: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let command = output.stderr.lines().find_map(|line| line.split_once(" ui ")).unwrap().1;
    let Some((server, browser)) = open_command(&ctl, &format!("ui {command}")).await.unwrap() else { return };
    browser.wait_until("document.querySelector('.verdict h2.bad') !== null").await.unwrap();
    server.stop().await.unwrap();

    browser.navigate(&format!("file://{}/out.html", dir.path().display())).await.unwrap();
    let script = "[...document.querySelectorAll('.error .picture[open]')].map((picture) => [
        [...picture.querySelectorAll('rect.bad')].reduce((sum, bar) => sum + parseInt(bar.textContent), 0),
        Number(picture.textContent.match(/(\\d+) of/)[1])]).sort((one, other) => other[0] - one[0])";
    let causes = result["apps"][0]["rows"][0]["causes"].as_array().unwrap();
    let expected = Vec::from_iter(causes.iter().map(|cause| [&cause["lost"]; 2]));
    assert_eq!((browser.evaluate(script).await.unwrap(), expected.len()), (serde_json::json!(expected), 2));
}

#[tokio::test]
async fn call_graph_marks_only_the_call_that_fails() {
    let (dir, ctl) = Scratch::new().unwrap();
    let version = |address| [app("shop", "http://cart:80"), app("cart", address), app("stock", "")].join("---\n");
    std::fs::write(dir.path().join("old.yaml"), version("http://stock:80")).unwrap();
    for (address, broken) in [("http://stock:81", "cart → stock"), ("http://stok:80", "cart → stok:80")] {
        std::fs::write(dir.path().join("new.yaml"), version(address)).unwrap();
        ctl.run("test new.yaml --from old.yaml --only application --report out.html").await.unwrap();
        let url = format!("file://{}/out.html", dir.path().display());
        let Some(browser) = require_some("Chromium", Browser::open(&url, 390, HEIGHT).await.unwrap()) else { return };
        for (selector, expected) in
            [(".error .broken", broken), (".group .broken", broken), (".error .call:not(.broken)", "shop → cart")]
        {
            let script = format!("[...document.querySelectorAll('{selector}')].map((call) => call.textContent).join()");
            assert_eq!(browser.evaluate(&script).await.unwrap(), expected, "{selector}");
        }
        assert_eq!(browser.evaluate(FITS_WIDTH).await.unwrap(), true);
    }
}

#[tokio::test]
async fn report_of_seeds_links_each_run_and_opens_with_the_failed_requests() {
    let (dir, ctl) = Scratch::new().unwrap();
    let scenario = "{name: a, title: Pods are unready, cluster: {apiservers: 1, controllerManagers: 1, nodes: 1}, arms: [{name: b, \
        steps: [{ctl: create deployment web --image=luksa/kubia:v1}, \
        {ctl: expose deployment web --port=8080}, {await: {rolledOut: {deployment: web}}}, {sleep: 1s}, \
        {load: {service: web, pause: 50ms}}, {fault: {unready: deployment/web}, for: 1s}, {sleep: 2s}]}]}";
    std::fs::write(dir.path().join("a.yaml"), scenario).unwrap();
    let output =
        ctl.run("chaos run a.yaml --backend simulation --seeds 1..2 --no-shrink --report out.html").await.unwrap();
    let url = format!("file://{}/out.html", dir.path().display());
    let Some(browser) = require_some("Chromium", Browser::open(&url, 390, HEIGHT).await.unwrap()) else { return };
    let script =
        "[...document.querySelectorAll('.overview a')].map((link) => document.getElementById(link.hash.slice(1)))
        .map((run) => run && ['h1', 'h2'].map((tag) => run.querySelector(tag).textContent).join(': '))";
    let expected = [1, 2].map(|seed| format!("DEGRADED Pods are unready (seed\u{a0}{seed}): Failed requests"));
    assert_eq!(browser.evaluate(script).await.unwrap(), serde_json::json!(expected), "{output:?}");
    browser.resize(390, HEIGHT).await.unwrap();
    assert_eq!(browser.evaluate(FITS_WIDTH).await.unwrap(), true);
}

/// Returns a Deployment that calls an address, and its Service.
fn app(name: &str, address: &str) -> String {
    let manifests = "
{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME}, spec: {replicas: 3, selector: {matchLabels: {app: NAME}},
  template: {metadata: {labels: {app: NAME}}, spec: {containers: [{name: main, image: 'NAME:1',
    ports: [{containerPort: 80}], readinessProbe: {httpGet: {port: 80}}, env: [{name: API_URL, value: 'ADDRESS'}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {name: NAME}, spec: {selector: {app: NAME}, ports: [{port: 80}]}}
";
    manifests.replace("NAME", name).replace("ADDRESS", address)
}

#[tokio::test]
async fn ui_tells_similar_pods_apart_and_shows_routes_and_wide_output() {
    let (dir, ctl) = Scratch::new().unwrap();
    std::fs::write(dir.path().join("ui.yaml"), include_str!("../../data/fixtures/ui.yaml")).unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --nodes 1").await.unwrap();
    ctl.succeed("apply -f ui.yaml").await.unwrap();
    let Some((_server, browser)) = open_ui(&ctl).await.unwrap() else { return };
    let all = |selector: &str| format!("[...document.querySelectorAll('{selector}')]");
    let texts = |selector| format!(r"{}.map((one) => one.innerText.replace(/\s+/g, ' ')).sort().join()", all(selector));
    let pods = "1111111…1111 0 …stable,1111111…1111 1 …stable,1111111…1117 …canary";
    browser.wait_until(&format!("{} === '{pods}'", texts("#nodes .pod"))).await.unwrap();
    let shares = "20% → missing (canary) no such Service,80% → storefront-production-checkout-stable 1111111…1111";
    browser.wait_until(&format!("{} === '{shares}'", texts(".route li"))).await.unwrap();
    let colors = format!("new Set({}.map((one) => getComputedStyle(one).borderColor)).size", all("#nodes .pod i"));
    assert_eq!(browser.evaluate(&colors).await.unwrap(), 2);

    let is_whole = |selector| format!("{}.every((one) => one.scrollWidth <= one.clientWidth)", all(selector));
    for width in WIDTHS {
        browser.resize(width, HEIGHT).await.unwrap();
        browser.wait_until(&format!("{FITS_WIDTH} && {}", is_whole("#stage, .pod b, .pod span"))).await.unwrap();
    }
    browser.click("#run").await.unwrap();
    browser.type_text("get pods").await.unwrap();
    browser.click("#run + button").await.unwrap();
    browser.wait_for_text("RESTARTS").await.unwrap();
    browser.wait_until(&is_whole("#commands pre")).await.unwrap();
    browser.click(".collapse").await.unwrap();
    browser.wait_for_text("Expand").await.unwrap();
}
