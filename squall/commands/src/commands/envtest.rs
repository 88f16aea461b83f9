//! `squall envtest DIR`: creates a directory for `KUBEBUILDER_ASSETS`.

use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::Path;

use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::output::line;

use crate::cli::EnvtestArgs;
use crate::envtest::BINARY_NAMES;

/// Creates the symlinks and prints the `export` line that points a test suite at them.
pub fn run(args: &EnvtestArgs) -> Result<(), Failure> {
    let path_error = |path: &Path| {
        let path = path.display().to_string();
        move |error| Failure::error(format!("{path}: {error}"))
    };
    std::fs::create_dir_all(&args.dir).map_err(path_error(&args.dir))?;
    let dir = args.dir.canonicalize().map_err(path_error(&args.dir))?;
    let current_exe = std::env::current_exe().map_err(Failure::error)?;
    for name in BINARY_NAMES {
        let path = dir.join(name);
        match path.symlink_metadata() {
            Ok(found) if !found.is_symlink() => {
                return Err(Failure::error(format!(
                    "{} exists and is not a symlink, so it was not replaced; choose another directory",
                    path.display()
                )));
            }
            Ok(_) => std::fs::remove_file(&path).map_err(path_error(&path))?,
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(path_error(&path)(error)),
        }
        symlink(&current_exe, &path).map_err(path_error(&path))?;
    }
    let text = dir.display().to_string();
    let quoted = shlex::try_quote(&text).map_err(Failure::error)?;
    line(&format!("export KUBEBUILDER_ASSETS={quoted}"));
    Ok(())
}
