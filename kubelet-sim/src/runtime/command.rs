//! Runs commands in a simulated container, for probes, hooks, `exec` and interactive shells.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::mpsc;

use super::input::Typed;
use super::log::{self, Log};
use super::outlet::Outlet;
use super::shell::{self, Ending, Session, is_shell};
use super::streams::Streams;
use super::surroundings::Surroundings;
use super::terminal::{Key, Line};
use super::value::Basis;

/// The exit code of a command that was interrupted.
const INTERRUPTED: i32 = 130;

/// The maximum number of buffered keystrokes.
const MOST_KEYS: usize = 1 << 20;

/// A command and its streams.
pub struct Command {
    /// The command and its arguments.
    pub words: Vec<String>,
    /// The standard input, or `None` if it is not attached.
    pub stdin: Option<mpsc::Receiver<Bytes>>,
    /// Whether the client is a terminal.
    pub tty: bool,
    /// Receives the command's output.
    pub output: mpsc::Sender<Chunk>,
}

/// The prefix of the notices that explain where a simulated container differs from a real one.
pub const SIMULATED: &str = "squall: this container is simulated:";

impl Command {
    /// Runs the command and returns its exit code.
    pub async fn run(mut self, place: &Surroundings) -> i32 {
        match self.stdin.take() {
            Some(stdin) if is_shell(&self.words) => self.converse(stdin, place).await,
            Some(stdin) => {
                let typed = Arc::new(Typed::new());
                let collected = async {
                    typed.collect(stdin).await;
                    std::future::pending().await
                };
                tokio::select! {
                    code = self.once(place, Some(typed.clone())) => code,
                    code = collected => code,
                }
            }
            None => self.once(place, None).await,
        }
    }

    /// Runs a non-interactive command and returns its exit code.
    async fn once(&self, place: &Surroundings, typed: Option<Arc<Typed>>) -> i32 {
        let words = &self.words;
        if let Some(code) = self.described(words, place).await {
            return code;
        }
        let is_noted = self.surveyed(words, place).await;
        let outlet = Arc::new(Outlet::default());
        let streams = Streams { typed, ..Streams::to_outlet(&outlet) };
        match self.pass_on(&outlet, shell::run(words, place, streams)).await {
            Ending::Exited(outcome) => {
                if outcome.basis == Basis::Assumed && !is_noted {
                    self.note(&format!("a real container may respond to {:?} differently", words.join(" "))).await;
                }
                outcome.code
            }
            Ending::Serves => 0,
        }
    }

    /// Applies the image's predefined result for a command, whether or not the command is wrapped in a shell.
    async fn described(&self, words: &[String], place: &Surroundings) -> Option<i32> {
        let predefined = place.described(&words.join(" ")).or_else(|| place.described(text_of(words).trim()));
        let (code, text) = predefined?;
        self.write(text.to_owned()).await;
        Some(code)
    }

    /// Warns if part of a command is not simulated, so the user does not mistake the empty output for a result. Returns
    /// whether a warning was printed.
    async fn surveyed(&self, words: &[String], place: &Surroundings) -> bool {
        let survey =
            shell::survey(words, &|command| place.described(command).is_some(), &|path| place.files.text(path));
        if let Some(command) = &survey.unsimulated {
            self.note(&format!("{command:?} does nothing unless its image describes it")).await;
        }
        survey.unsimulated.is_some()
    }

    /// Forwards the output in `outlet` to the client until `running` completes.
    async fn pass_on<T>(&self, outlet: &Outlet, running: impl Future<Output = T>) -> T {
        let running = async {
            let ended = running.await;
            outlet.end();
            ended
        };
        let passing = async {
            while let Some(piece) = outlet.next().await {
                let piece = match piece {
                    Chunk::Stdout(bytes) | Chunk::Stderr(bytes) if self.tty => Chunk::Stdout(for_terminal(&bytes)),
                    piece => piece,
                };
                drop(self.output.send(piece).await);
            }
        };
        tokio::join!(running, passing).0
    }

    async fn write_all(&self, lines: impl Stream<Item = cri::LogLine>) {
        let mut lines = pin!(lines);
        while let Some(line) = lines.next().await {
            self.write(line.text + "\n").await;
        }
    }

    /// Prints a notice about a difference from a real container.
    async fn note(&self, note: &str) {
        let note = format!("{SIMULATED} {note}\n");
        drop(self.output.send(Chunk::Stderr(self.shown(note))).await);
    }

    async fn write(&self, text: String) {
        if !text.is_empty() {
            drop(self.output.send(Chunk::Stdout(self.shown(text))).await);
        }
    }

    fn shown(&self, text: String) -> Bytes {
        if self.tty { for_terminal(text.as_bytes()) } else { text.into() }
    }

    /// Runs an interactive shell until the user exits.
    async fn converse(&self, mut stdin: mpsc::Receiver<Bytes>, place: &Surroundings) -> i32 {
        let (mut line, mut keys, mut status) = (Line::new(self.tty), VecDeque::new(), 0);
        let mut session = Session::new(place);
        self.prompt().await;
        loop {
            let Some(key) = keys.pop_front() else {
                match stdin.recv().await {
                    Some(more) => keys.extend(more),
                    None => break,
                }
                continue;
            };
            let mut shown = Vec::new();
            let typed = line.take(key, &mut shown);
            if !shown.is_empty() {
                drop(self.output.send(Chunk::Stdout(shown.into())).await);
            }
            match typed {
                Key::More => continue,
                Key::End => return status,
                Key::Interrupt => status = INTERRUPTED,
                Key::Line(text) => match self.run_line(&text, &mut stdin, &mut keys, &mut session).await {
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
            let words = ["sh", "-c", text].map(str::to_owned);
            if let Some(code) = self.described(&words, session.place()).await {
                return Ok(code);
            }
            self.surveyed(&words, session.place()).await;
            let outlet = Arc::new(Outlet::default());
            self.pass_on(&outlet, session.line(text, Streams::to_outlet(&outlet))).await
        };
        let interrupted = async {
            while keys.len() < MOST_KEYS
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
    let command = Command { words: Vec::new(), stdin: None, tty, output: output.clone() };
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
    let pieces: Vec<&[u8]> = bytes.split(|byte| *byte == b'\n').collect();
    pieces.join(&b"\r\n"[..]).into()
}

/// Returns a command line without its `sh -c` wrapper.
fn text_of(words: &[String]) -> String {
    match words {
        [shell, flags, text] if is_shell(std::slice::from_ref(shell)) && flags.starts_with('-') => text.clone(),
        words => words.join(" "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Catalogue;

    fn place() -> Surroundings {
        let text = "images: [{name: a, exec: [{command: curl localhost, exitCode: 7, output: \"refused\\n\"}]}]";
        Surroundings::alone(Catalogue::parse(text).unwrap().find("a").unwrap())
    }

    /// Runs a command with the given input, and returns its exit code and output.
    async fn ran(line: &[&str], typed: Option<&'static str>, tty: bool) -> (i32, String) {
        let (output, mut pieces) = mpsc::channel(64);
        let (typing, stdin) = mpsc::channel(4);
        if let Some(typed) = typed {
            typing.send(Bytes::from_static(typed.as_bytes())).await.unwrap();
        }
        drop(typing);
        let words = line.iter().map(|word| (*word).to_owned()).collect();
        let code = Command { words, stdin: typed.map(|_| stdin), tty, output }.run(&place()).await;
        let mut text = String::new();
        while let Some(piece) = pieces.recv().await {
            match piece {
                Chunk::Stdout(bytes) | Chunk::Stderr(bytes) => text.push_str(std::str::from_utf8(&bytes).unwrap()),
                Chunk::ExitCode(_) => {}
            }
        }
        (code, text)
    }

    #[tokio::test(start_paused = true)]
    async fn a_command_does_what_its_image_says_or_what_everybody_knows() {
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
                "squall: this container is simulated: a real container may respond to \"cat /app/x\" differently\n".to_owned(),
            ),
            (&["sh", "-c", "curl localhost"], 7, "refused\n".to_owned()),
            (&["sh", "-c", "curl localhost || exit 4"], 4, "refused\n".to_owned()),
        ] {
            assert_eq!(ran(line, None, false).await, (code, text), "{line:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_shell_runs_what_somebody_types() {
        assert_eq!(ran(&["sh"], Some("echo a\ncurl localhost"), false).await, (7, "a\nrefused\n".to_owned()));
        let typed = ran(&["bash"], Some("echo a\rexit 5\recho b\r"), true).await;
        assert_eq!(typed, (5, "# echo a\r\na\r\n# exit 5\r\n".to_owned()));
        assert_eq!(ran(&["sh"], Some("A=b\necho $A"), false).await, (0, "b\n".to_owned()));
        assert_eq!(ran(&["sh"], Some("\x04"), true).await, (0, "# ".to_owned()));
        assert_eq!(ran(&["true"], Some("unread"), false).await, (0, String::new()));
        let copies = "cat > /tmp/x; cat /tmp/x /tmp/x";
        assert_eq!(ran(&["sh", "-c", copies], Some("typed"), false).await, (0, "typedtyped".to_owned()));
    }
}
