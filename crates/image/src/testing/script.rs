//! Writes shell scripts that stand in for container engines and credential helpers.

use std::path::Path;
use std::process::Command;

/// Writes an executable shell script.
pub fn write_script(path: &Path, commands: &str) {
    // If this process opened the file, a child of another thread could inherit it and make it too busy to execute.
    const WRITE: &str = r#"printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod 755 "$0""#;
    assert!(Command::new("sh").args(["-c", WRITE]).arg(path).arg(commands).status().unwrap().success());
}
