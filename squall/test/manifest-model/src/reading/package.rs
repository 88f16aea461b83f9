//! Reads the `package.json` of a Node.js app.

use serde_json::Value;

/// Returns the script `name`, or npm's default for it.
pub fn script(text: &str, name: &str) -> Option<String> {
    let package: Value = serde_json::from_str(text).ok()?;
    package["scripts"][name].as_str().or((name == "start").then_some("node server.js")).map(str::to_owned)
}
