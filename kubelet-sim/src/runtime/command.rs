//! Commands in a running container: those of probes and hooks, and those that people run or type.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Piece;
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

/// Number of keys that may be typed ahead.
const MOST_KEYS: usize = 1 << 20;

/// The streams of a command.
pub struct Command {
    /// The command and its arguments.
    pub words: Vec<String>,
    /// Its input; `None` if it reads none.
    pub stdin: Option<mpsc::Receiver<Bytes>>,
    /// Whether a terminal is at the other end.
    pub tty: bool,
    /// Where its output goes.
    pub output: mpsc::Sender<Piece>,
}

/// How a container says where it is not like a real one.
pub const SIMULATED: &str = "squall: this container is simulated:";

impl Command {
    /// Runs it. Returns its exit code.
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

    /// Runs one command. Returns its exit code.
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
                    self.note(&format!("a real one may answer {:?} differently", words.join(" "))).await;
                }
                outcome.code
            }
            Ending::Serves => 0,
        }
    }

    /// Does what the image says of a command, be it run in a shell or not.
    async fn described(&self, words: &[String], place: &Surroundings) -> Option<i32> {
        let described = place.described(&words.join(" ")).or_else(|| place.described(text_of(words).trim()));
        let (code, text) = described?;
        self.write(text.to_owned()).await;
        Some(code)
    }

    /// Says what of a command does nothing, lest somebody takes that for its result. Returns whether there is something.
    async fn surveyed(&self, words: &[String], place: &Surroundings) -> bool {
        let survey =
            shell::survey(words, &|command| place.described(command).is_some(), &|path| place.files.text(path));
        if let Some(command) = &survey.unsimulated {
            self.note(&format!("{command:?} does nothing unless its image describes it")).await;
        }
        survey.unsimulated.is_some()
    }

    /// Passes on what something writes, until it ends.
    async fn pass_on<T>(&self, outlet: &Outlet, running: impl Future<Output = T>) -> T {
        let running = async {
            let ended = running.await;
            outlet.end();
            ended
        };
        let passing = async {
            while let Some(piece) = outlet.next().await {
                let piece = match piece {
                    Piece::Stdout(bytes) | Piece::Stderr(bytes) if self.tty => Piece::Stdout(for_terminal(&bytes)),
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

    /// Says where the container is not like a real one.
    async fn note(&self, note: &str) {
        let note = format!("{SIMULATED} {note}\n");
        drop(self.output.send(Piece::Stderr(self.shown(note))).await);
    }

    async fn write(&self, text: String) {
        if !text.is_empty() {
            drop(self.output.send(Piece::Stdout(self.shown(text))).await);
        }
    }

    fn shown(&self, text: String) -> Bytes {
        if self.tty { for_terminal(text.as_bytes()) } else { text.into() }
    }

    /// Runs the commands that somebody types, until they leave.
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
                drop(self.output.send(Piece::Stdout(shown.into())).await);
            }
            match typed {
                Key::More => continue,
                Key::End => return status,
                Key::Interrupt => status = INTERRUPTED,
                Key::Line(text) => match self.typed(&text, &mut stdin, &mut keys, &mut session).await {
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
        self.typed(&rest, &mut stdin, &mut keys, &mut session).await.unwrap_or_else(|code| code)
    }

    /// Runs a line. Keys that are typed meanwhile are for the next one; at a terminal, Ctrl-C ends it. It is an error if the
    /// line ends the shell.
    async fn typed(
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

/// Passes on the output of the process of a container from now on, until it ends. It reads no input.
pub async fn follow(output: &mpsc::Sender<Piece>, mut stdin: mpsc::Receiver<Bytes>, log: Arc<Log>, tty: bool) -> i32 {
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

/// A terminal goes to the beginning of a line only if it is told to.
fn for_terminal(bytes: &[u8]) -> Bytes {
    let pieces: Vec<&[u8]> = bytes.split(|byte| *byte == b'\n').collect();
    pieces.join(&b"\r\n"[..]).into()
}

/// Returns a command as somebody typed it: without the shell that runs it.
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

    /// Runs a command with this input. Returns its exit code and what it writes.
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
                Piece::Stdout(bytes) | Piece::Stderr(bytes) => text.push_str(std::str::from_utf8(&bytes).unwrap()),
                Piece::ExitCode(_) => {}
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
                "squall: this container is simulated: a real one may answer \"cat /app/x\" differently\n".to_owned(),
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
