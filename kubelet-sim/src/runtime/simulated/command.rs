//! Runs commands in a simulated container, for probes, hooks, `exec` and interactive shells.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use squall_sim_shell::environment::Environment;
use squall_sim_shell::input::StdinBuffer;
use squall_sim_shell::outlet::Outlet;
use squall_sim_shell::shell::{self, RunResult, Session, is_shell};
use squall_sim_shell::streams::Streams;
use squall_sim_shell::value::Provenance;
use tokio::sync::mpsc;

use super::terminal::{KeyEvent, LineEditor};
use crate::runtime::log::{self, Log};

/// The exit code of a command that was interrupted.
const INTERRUPTED: i32 = 130;

/// The maximum number of buffered keystrokes.
const MAX_BUFFERED_KEYS: usize = 1 << 20;

/// A command and its streams.
pub struct Command {
    /// The command and its arguments.
    pub args: Vec<String>,
    /// The standard input, or `None` if it is not attached.
    pub stdin: Option<mpsc::Receiver<Bytes>>,
    /// Whether the client is a terminal.
    pub tty: bool,
    /// Receives the command's output.
    pub output: mpsc::Sender<Chunk>,
}

/// The prefix of the notices that explain where a simulated container differs from a real one.
pub const SIMULATED_NOTICE: &str = "squall: this container is simulated:";

impl Command {
    /// Runs the command and returns its exit code.
    pub async fn run(mut self, environment: &Environment) -> i32 {
        match self.stdin.take() {
            Some(stdin) if is_shell(&self.args) => self.run_interactive(stdin, environment).await,
            Some(stdin) => {
                let input = Arc::new(StdinBuffer::new());
                let collected = async {
                    input.collect(stdin).await;
                    std::future::pending().await
                };
                tokio::select! {
                    code = self.run_once(environment, Some(input.clone())) => code,
                    code = collected => code,
                }
            }
            None => self.run_once(environment, None).await,
        }
    }

    /// Runs a non-interactive command and returns its exit code.
    async fn run_once(&self, environment: &Environment, input: Option<Arc<StdinBuffer>>) -> i32 {
        let args = &self.args;
        if let Some(code) = self.run_predefined(args, environment).await {
            return code;
        }
        let has_warned = self.warn_unsimulated(args, environment).await;
        let outlet = Arc::new(Outlet::default());
        let streams = Streams { client_input: input, ..Streams::to_outlet(&outlet) };
        match self.forward_output(&outlet, shell::run(args, environment, streams)).await {
            RunResult::Exited(outcome) => {
                if outcome.provenance == Provenance::Assumed && !has_warned {
                    self.note(&format!("a real container may respond to {:?} differently", args.join(" "))).await;
                }
                outcome.code
            }
            RunResult::Serves => 0,
        }
    }

    /// If the image catalog has a predefined result for a command, prints its output and returns its exit code. The
    /// command may be wrapped in `sh -c`.
    async fn run_predefined(&self, args: &[String], environment: &Environment) -> Option<i32> {
        let predefined = environment
            .predefined_result(&args.join(" "))
            .or_else(|| environment.predefined_result(text_of(args).trim()));
        let (code, text) = predefined?;
        self.write(text.to_owned()).await;
        Some(code)
    }

    /// Warns if part of a command is not simulated, so the user does not mistake the empty output for a result. Returns
    /// whether a warning was printed.
    async fn warn_unsimulated(&self, args: &[String], environment: &Environment) -> bool {
        let survey = shell::survey(args, &|command| environment.predefined_result(command).is_some(), &|path| {
            environment.files.text(path)
        });
        if let Some(command) = &survey.unsimulated {
            self.note(&format!("{command:?} does nothing unless its image describes it")).await;
        }
        survey.unsimulated.is_some()
    }

    /// Forwards the output in `outlet` to the client until `running` completes.
    async fn forward_output<T>(&self, outlet: &Outlet, running: impl Future<Output = T>) -> T {
        let running = async {
            let result = running.await;
            outlet.end();
            result
        };
        let forwarding = async {
            while let Some(chunk) = outlet.next().await {
                let chunk = match chunk {
                    Chunk::Stdout(bytes) | Chunk::Stderr(bytes) if self.tty => Chunk::Stdout(for_terminal(&bytes)),
                    chunk => chunk,
                };
                drop(self.output.send(chunk).await);
            }
        };
        tokio::join!(running, forwarding).0
    }

    async fn write_all(&self, lines: impl Stream<Item = cri::LogLine>) {
        let mut lines = pin!(lines);
        while let Some(line) = lines.next().await {
            self.write(line.text + "\n").await;
        }
    }

    /// Prints a notice about a difference from a real container.
    async fn note(&self, note: &str) {
        let note = format!("{SIMULATED_NOTICE} {note}\n");
        drop(self.output.send(Chunk::Stderr(self.encode(note))).await);
    }

    async fn write(&self, text: String) {
        if !text.is_empty() {
            drop(self.output.send(Chunk::Stdout(self.encode(text))).await);
        }
    }

    fn encode(&self, text: String) -> Bytes {
        if self.tty { for_terminal(text.as_bytes()) } else { text.into() }
    }

    /// Runs an interactive shell until the user exits.
    async fn run_interactive(&self, mut stdin: mpsc::Receiver<Bytes>, environment: &Environment) -> i32 {
        let mut line = LineEditor::new(self.tty);
        let mut keys = VecDeque::new();
        let mut status = 0;
        let mut session = Session::new(environment);
        self.prompt().await;
        loop {
            let Some(key) = keys.pop_front() else {
                match stdin.recv().await {
                    Some(more) => keys.extend(more),
                    None => break,
                }
                continue;
            };
            let mut echo = Vec::new();
            let event = line.handle_byte(key, &mut echo);
            if !echo.is_empty() {
                drop(self.output.send(Chunk::Stdout(echo.into())).await);
            }
            match event {
                KeyEvent::More => continue,
                KeyEvent::End => return status,
                KeyEvent::Interrupt => status = INTERRUPTED,
                KeyEvent::Line(text) => match self.run_line(&text, &mut stdin, &mut keys, &mut session).await {
                    Ok(code) => status = code,
                    Err(code) => return code,
                },
            }
            self.prompt().await;
        }
        let rest = line.finish();
        if rest.trim().is_empty() {
            return status;
        }
        self.run_line(&rest, &mut stdin, &mut keys, &mut session).await.unwrap_or_else(|code| code)
    }

    /// Runs one line. Keys typed in the meantime are buffered for the next line, and on a terminal, Ctrl-C interrupts
    /// the line. Returns `Err` with the exit code if the line exits the shell.
    async fn run_line(
        &self,
        text: &str,
        stdin: &mut mpsc::Receiver<Bytes>,
        keys: &mut VecDeque<u8>,
        session: &mut Session<'_>,
    ) -> Result<i32, i32> {
        if text.trim().is_empty() {
            return Ok(0);
        }
        let running = async {
            let args = ["sh", "-c", text].map(str::to_owned);
            if let Some(code) = self.run_predefined(&args, session.environment()).await {
                return Ok(code);
            }
            self.warn_unsimulated(&args, session.environment()).await;
            let outlet = Arc::new(Outlet::default());
            self.forward_output(&outlet, session.line(text, Streams::to_outlet(&outlet))).await
        };
        let interrupted = async {
            while keys.len() < MAX_BUFFERED_KEYS
                && let Some(more) = stdin.recv().await
            {
                if self.tty && more.contains(&0x03) {
                    return;
                }
                keys.extend(more);
            }
            std::future::pending::<()>().await;
        };
        tokio::select! {
            code = running => code,
            () = interrupted => {
                self.write("^C\n".to_owned()).await;
                Ok(INTERRUPTED)
            }
        }
    }

    async fn prompt(&self) {
        if self.tty {
            self.write("# ".to_owned()).await;
        }
    }
}

/// Streams new output of a container's main process until the process exits. Input is discarded.
pub async fn follow(output: &mpsc::Sender<Chunk>, mut stdin: mpsc::Receiver<Bytes>, log: Arc<Log>, tty: bool) -> i32 {
    let command = Command { args: Vec::new(), stdin: None, tty, output: output.clone() };
    let request = cri::LogsRequest { follow: true, tail_lines: Some(0), ..cri::LogsRequest::default() };
    let unread = async {
        while stdin.recv().await.is_some() {}
        std::future::pending::<()>().await;
    };
    tokio::select! {
        () = command.write_all(log::lines(log, request)) => {}
        () = unread => {}
    }
    0
}

/// Converts `\n` to `\r\n` for a terminal.
fn for_terminal(bytes: &[u8]) -> Bytes {
    let lines: Vec<&[u8]> = bytes.split(|byte| *byte == b'\n').collect();
    lines.join(&b"\r\n"[..]).into()
}

/// Returns a command line without its `sh -c` wrapper.
fn text_of(args: &[String]) -> String {
    match args {
        [shell, flags, text] if is_shell(std::slice::from_ref(shell)) && flags.starts_with('-') => text.clone(),
        args => args.join(" "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::Catalog;
    use crate::runtime::network::Network;

    fn environment() -> Environment {
        let text = "images: [{name: a, exec: [{command: curl localhost, exitCode: 7, output: \"refused\\n\"}]}]";
        Environment::for_test(Arc::new(Catalog::parse(text).unwrap().find("a").unwrap()), Arc::new(Network::for_test()))
    }

    /// Runs a command with the given input, and returns its exit code and output.
    async fn run_command(line: &[&str], input: Option<&'static str>, tty: bool) -> (i32, String) {
        let (output, mut chunks) = mpsc::channel(64);
        let (typing, stdin) = mpsc::channel(4);
        if let Some(input) = input {
            typing.send(Bytes::from_static(input.as_bytes())).await.unwrap();
        }
        drop(typing);
        let args = line.iter().map(|word| (*word).to_owned()).collect();
        let code = Command { args, stdin: input.map(|_| stdin), tty, output }.run(&environment()).await;
        let mut text = String::new();
        while let Some(chunk) = chunks.recv().await {
            match chunk {
                Chunk::Stdout(bytes) | Chunk::Stderr(bytes) => text.push_str(std::str::from_utf8(&bytes).unwrap()),
                Chunk::ExitCode(_) => {}
            }
        }
        (code, text)
    }

    #[tokio::test(start_paused = true)]
    async fn exec_uses_predefined_or_simulated_result() {
        let note = |command| {
            format!("squall: this container is simulated: {command:?} does nothing unless its image describes it\n")
        };
        for (line, code, text) in [
            (&["curl", "localhost"][..], 7, "refused\n".to_owned()),
            (&["sh", "-c", "echo hi $HOSTNAME; exit 3"], 3, "hi p\n".to_owned()),
            (&["npm", "ls"], 0, note("npm ls")),
            (&["sh", "-c", "npm ls"], 0, note("npm ls")),
            (&["sh", "-c", "printf a; echo b > /tmp/x; cat /tmp/x"], 0, "ab\n".to_owned()),
            (&["cat", "/tmp/x"], 1, "cat: can't open '/tmp/x': No such file or directory\n".to_owned()),
            (
                &["cat", "/app/x"],
                0,
                "squall: this container is simulated: a real container may respond to \"cat /app/x\" differently\n"
                    .to_owned(),
            ),
            (&["sh", "-c", "curl localhost"], 7, "refused\n".to_owned()),
            (&["sh", "-c", "curl localhost || exit 4"], 4, "refused\n".to_owned()),
        ] {
            assert_eq!(run_command(line, None, false).await, (code, text), "{line:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn interactive_shell_runs_typed_lines() {
        assert_eq!(run_command(&["sh"], Some("echo a\ncurl localhost"), false).await, (7, "a\nrefused\n".to_owned()));
        let result = run_command(&["bash"], Some("echo a\rexit 5\recho b\r"), true).await;
        assert_eq!(result, (5, "# echo a\r\na\r\n# exit 5\r\n".to_owned()));
        assert_eq!(run_command(&["sh"], Some("A=b\necho $A"), false).await, (0, "b\n".to_owned()));
        assert_eq!(run_command(&["sh"], Some("\x04"), true).await, (0, "# ".to_owned()));
        assert_eq!(run_command(&["true"], Some("unread"), false).await, (0, String::new()));
        let copies = "cat > /tmp/x; cat /tmp/x /tmp/x";
        assert_eq!(run_command(&["sh", "-c", copies], Some("typed"), false).await, (0, "typedtyped".to_owned()));
    }
}
