//! The flags that every process has.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Args;

use crate::flags::arg_list::ArgList;

/// The logging, shutdown and threading flags of a process.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct ProcessFlags {
    /// Log filter: a level, or `module=level` pairs separated by commas [default: info,openraft=error]
    #[arg(long, env = "SQUALL_LOG")]
    pub log: Option<String>,

    /// Shut down when standard input closes, for example because the parent process died
    #[arg(long)]
    pub end_with_stdin: bool,

    /// Number of threads that serve requests [default: 1]
    #[arg(long)]
    pub worker_threads: Option<usize>,

    /// Keep this address bound without listening, which shows other clusters that its network is in use
    #[arg(long, value_name = "ADDRESS", hide = true)]
    pub hold: Option<SocketAddr>,

    /// The file that standard error appends to. Whenever it reaches 4 MiB, its lines replace those in FILE.1
    #[arg(long, value_name = "FILE", hide = true)]
    pub rotate_log: Option<PathBuf>,
}

impl ProcessFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { log, end_with_stdin, worker_threads, hold, rotate_log } = self;
        let threads = worker_threads.map(|count| count.to_string());
        ArgList::default()
            .option("log", log.as_ref())
            .switch("end-with-stdin", *end_with_stdin)
            .option("worker-threads", threads)
            .option("hold", hold.map(|address| address.to_string()))
            .option("rotate-log", rotate_log.as_ref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;

    #[test]
    fn flags_round_trip() {
        let hold = "127.64.48.253:6443".parse().ok();
        let full = ProcessFlags {
            log: Some("debug".to_owned()),
            end_with_stdin: true,
            worker_threads: Some(4),
            hold,
            rotate_log: Some("a.log".into()),
        };
        for flags in [full, ProcessFlags { log: Some("info".to_owned()), ..ProcessFlags::default() }] {
            assert_eq!(parse_args::<ProcessFlags>(flags.to_args()), flags);
        }
    }
}
