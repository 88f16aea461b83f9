//! Runs the programs that print manifests: helmfile, and the commands in `squall.yaml`. They can run arbitrary code, so
//! they need `--allow-commands`.

mod helmfile;
mod run;

pub use helmfile::is_helmfile;
pub use run::{Generator, NEEDS_NETWORK, NOT_ALLOWED};
