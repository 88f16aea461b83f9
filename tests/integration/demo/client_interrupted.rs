//! Tests the scenario that interrupts the client during both kinds of update, and its reports.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::runs::{outcome, reasons};
use squall_tests::{Ctl, require};

use crate::SERIAL;

#[tokio::test]
async fn client_interrupted_scenario_passes_and_writes_reports() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let output = ctl.run("chaos run client-interrupted --report out.html --junit out.xml -o json").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    let record: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!((outcome(&record[0]), reasons(&record[0]).as_str()), ("pass", ""));
    let arms = record[0]["arms"].as_array().unwrap();
    assert_eq!(arms.len(), 4);
    assert!(arms.iter().all(|arm| arm["requests"]["answered"]["v2"].as_u64() > Some(100)), "{arms:?}");
    let html = std::fs::read_to_string(dir.path().join("out.html")).unwrap();
    assert_eq!(html.matches("<svg").count(), 4);
    for external in ["<script", "<link", "src=", "url(", "href=\"http"] {
        assert!(!html.contains(external), "the report loads an external resource: {external}");
    }
    let xml = std::fs::read_to_string(dir.path().join("out.xml")).unwrap();
    assert!(xml.contains("tests=\"1\"") && xml.contains("failures=\"0\"") && xml.contains("errors=\"0\""), "{xml}");
    check_report_in_browser(&ctl, dir.path()).await;
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_report_leads_with_both_results() {
    let dir = tempfile::tempdir().unwrap();
    let output =
        Ctl::in_dir(dir.path()).unwrap().succeed("chaos run client-interrupted --backend simulation").await.unwrap();
    let head = output.stdout.lines().take(15).map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
    assert_eq!(head.filter(|line| line == "result left half done finished").count(), 2, "{}", output.stdout);
}

/// Opens a report in a browser, in both color schemes.
async fn check_report_in_browser(ctl: &Ctl, dir: &std::path::Path) {
    let shell = ctl.shell(&dir.join("none"));
    if !require("Chromium", shell.run("command -v chromium").await.unwrap().code == 0) {
        return;
    }
    let browser = "chromium --headless --no-sandbox --disable-gpu --user-data-dir=browser --window-size=1300,1400";
    let page = format!("file://{}/out.html", dir.display());
    for (name, flag) in [("light", ""), ("dark", "--blink-settings=preferredColorScheme=0")] {
        let screenshot = shell.run(&format!("{browser} {flag} --screenshot={name}.png {page}")).await.unwrap();
        assert_eq!(screenshot.code, 0, "{screenshot:?}");
        // A screenshot of an empty page is only a few kilobytes.
        let bytes = std::fs::metadata(dir.join(format!("{name}.png"))).unwrap().len();
        assert!(bytes > 40_000, "the screenshot has only {bytes} bytes");
    }
    let dom = shell.run(&format!("{browser} --dump-dom {page}")).await.unwrap();
    for part in ["<title>client-interrupted: PASS</title>", "Faults and their receipts", "declarative-cut-off"] {
        assert!(dom.stdout.contains(part), "{part} is not in the page");
    }
}
