//! A simulated shell that runs container scripts, using the commands in `tools`.
//!
//! `parser` parses a script, and `runner` runs it. `survey` determines in advance which parts are not simulated. An
//! unsimulated command does nothing, and its result is assumed to be the one that the script expects. For example, the
//! command succeeds, a file has been written, or a comparison is true.

mod arithmetic;
mod builtins;
mod calls;
mod expansion;
mod globs;
mod invocation;
mod lexer;
mod parser;
mod redirects;
mod runner;
mod survey;
pub mod syntax;

pub use invocation::{inline_script, is_shell, names_shell, parse_shebang, parse_timeout, script_file, unwrap_command};
pub use parser::parse;
pub use runner::{RunResult, Session, run};
pub use survey::survey;
