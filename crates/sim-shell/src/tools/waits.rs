//! Programs that wait for an endpoint and then run a command: `wait-for-it`, `wait-for`, `dockerize` and `wait4x`.

use futures_util::FutureExt;

use super::duration::millis;
use super::http::{self, FetchResult};
use super::options::Options;
use super::target::Target;
use super::{Call, base_name};
use crate::network::Connection;
use crate::value::{Outcome, text};

/// The time between two attempts.
const POLL_INTERVAL_MILLIS: u64 = 1_000;

/// A supported wait program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Program {
    WaitForIt,
    WaitFor,
    Dockerize,
    Wait4x,
}

/// The parsed command line of a wait program.
#[derive(Debug, PartialEq, Eq)]
pub struct Wait<'a, T> {
    program: Program,
    /// The endpoints to wait for, such as `db:5432` or `http://web/health`.
    targets: Vec<String>,
    /// The timeout. 0 means no timeout.
    limit: &'a str,
    is_quiet: bool,
    /// Whether the command runs only if the wait succeeds. Otherwise it also runs after a timeout.
    pub is_strict: bool,
    /// The command that runs afterwards.
    pub command: &'a [T],
}

/// Parses the command line of a wait program. Returns `None` for any other command.
pub fn parse_wait<T: AsRef<str>>(line: &[T]) -> Option<Wait<'_, T>> {
    let (first, rest) = line.split_first()?;
    let program = match base_name(first.as_ref()).trim_end_matches(".sh") {
        "wait-for-it" | "wait_for_it" | "waitforit" => Program::WaitForIt,
        "wait-for" | "wait-for-port" => Program::WaitFor,
        "wait4x" => Program::Wait4x,
        "dockerize" => return Some(dockerize(rest)),
        _ => return None,
    };
    let end = rest.iter().position(|word| word.as_ref() == "--").unwrap_or(rest.len());
    let (wait_args, command) = rest.split_at(end);
    let options = Options::parse(wait_args, "h i p t host interval port timeout");
    let host =
        options.get(&["h", "host"]).zip(options.get(&["p", "port"])).map(|(host, port)| format!("{host}:{port}"));
    let others = options.operands.iter().filter(|word| word.contains(':')).map(|word| (*word).to_owned());
    Some(Wait {
        program,
        targets: others.chain(host).collect(),
        limit: options.get(&["t", "timeout"]).unwrap_or(if program == Program::Wait4x { "10s" } else { "15" }),
        is_quiet: options.has(&["q", "quiet"]),
        is_strict: program != Program::WaitForIt || options.has(&["s", "strict"]),
        command: command.get(1..).unwrap_or_default(),
    })
}

/// Reads `-wait tcp://db:5432 -timeout 60s COMMAND`.
fn dockerize<T: AsRef<str>>(args: &[T]) -> Wait<'_, T> {
    let mut targets = Vec::new();
    let mut limit = "10s";
    let mut rest = args;
    while let Some((option, after)) = rest.split_first().filter(|(word, _)| word.as_ref().starts_with('-')) {
        let option = option.as_ref().trim_start_matches('-');
        rest = after;
        let (name, value) = match option.split_once('=') {
            Some(both) => both,
            None if option.is_empty() => break,
            None => {
                let value = rest.first().map_or("", text);
                rest = rest.get(1..).unwrap_or_default();
                (option, value)
            }
        };
        match name {
            "wait" => targets.push(value.to_owned()),
            "timeout" => limit = value,
            _ => {}
        }
    }
    Wait { program: Program::Dockerize, targets, limit, is_quiet: false, is_strict: true, command: rest }
}

/// Waits for the targets. The caller then runs `wait.command`.
pub async fn run<T>(wait: &Wait<'_, T>, call: &Call<'_>) -> Outcome {
    let name = call.name();
    let report = |message: String| {
        if !wait.is_quiet {
            call.streams.errors.print(&format!("{message}\n"));
        }
    };
    let seconds = wait.limit.trim_end_matches('s');
    let limit = call.environment.real_duration(millis(wait.limit).filter(|limit| *limit > 0).unwrap_or(u64::MAX));
    let mut outcome = Outcome::from_code(0);
    let all = async {
        for target in &wait.targets {
            match wait.program {
                Program::WaitForIt => report(format!("{name}: waiting {seconds} seconds for {target}")),
                Program::Dockerize => report(format!("Waiting for: {target}")),
                Program::WaitFor | Program::Wait4x => {}
            }
            let start = call.environment.age();
            outcome.provenance = outcome.provenance.and(wait_for_target(call, target).boxed().await.provenance);
            let after = call.environment.age().saturating_sub(start).as_secs();
            match wait.program {
                Program::WaitForIt => report(format!("{name}: {target} is available after {after} seconds")),
                Program::Dockerize => report(format!("Connected to {target}")),
                Program::WaitFor | Program::Wait4x => {}
            }
        }
    };
    if tokio::time::timeout(limit, all).await.is_ok() {
        return outcome;
    }
    let targets = wait.targets.join(" ");
    let (code, message) = match wait.program {
        Program::WaitForIt => (124, format!("{name}: timeout occurred after waiting {seconds} seconds for {targets}")),
        Program::WaitFor => (1, "Operation timed out".to_owned()),
        Program::Dockerize => {
            (1, format!("Timeout after {} waiting on dependencies to become available: [{targets}]", wait.limit))
        }
        Program::Wait4x => (124, "Error: context deadline exceeded".to_owned()),
    };
    report(message);
    Outcome::from_code(code)
}

/// Polls a target until it responds.
async fn wait_for_target(call: &Call<'_>, target: &str) -> Outcome {
    loop {
        if target.starts_with("http") {
            match http::fetch(call, "GET", target, None).await {
                FetchResult::Response(response) if response.status < 400 => return Outcome::from_code(0),
                FetchResult::Outside => return Outcome::ASSUMED,
                _ => {}
            }
        } else {
            match call.connect(&Target::parse(target, 80), None).await {
                Connection::Open(..) => return Outcome::from_code(0),
                Connection::Outside => return Outcome::ASSUMED,
                _ => {}
            }
        }
        tokio::time::sleep(call.environment.real_duration(POLL_INTERVAL_MILLIS)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_program_command_lines_are_parsed() {
        let read = |line: &str| {
            let args: Vec<&str> = line.split(' ').collect();
            let wait = parse_wait(&args)?;
            Some(format!("{} {} {} {}", wait.targets.join(","), wait.limit, wait.is_strict, wait.command.join(" ")))
        };
        for (line, expected) in [
            ("./wait-for-it.sh db:5432", "db:5432 15 false "),
            ("wait-for-it -h db -p 5432 -t 0 -s -- rails s", "db:5432 0 true rails s"),
            ("wait-for-it.sh db:1 --timeout=30 --strict -- a", "db:1 30 true a"),
            ("/wait-for db:5432 -t 60 -- a -- b", "db:5432 60 true a -- b"),
            ("dockerize -wait tcp://db:1 -wait http://x -timeout 60s a -b", "tcp://db:1,http://x 60s true a -b"),
            ("dockerize -wait=tcp://db:1 -- a", "tcp://db:1 10s true a"),
            ("wait4x tcp db:1 --timeout 5m", "db:1 5m true "),
        ] {
            assert_eq!(read(line).as_deref(), Some(expected), "{line}");
        }
        assert_eq!(read("wait db:1"), None);
    }
}
