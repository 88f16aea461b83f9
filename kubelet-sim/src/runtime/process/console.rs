//! The streams of real programs: pipes or a terminal, on their way to the log and to whoever is attached.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use rustix::pty::{self, OpenptFlags};
use rustix::termios::{Winsize, tcsetwinsize};
use squall_proto::squall::cri::v1 as cri;
use squall_proto::squall::cri::v1::exec_output::Output as Piece;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::sync::{Mutex, broadcast, mpsc, watch};

/// The longest piece, and the longest line of a log (as with containerd).
const PIECE: usize = 16 << 10;
/// Number of pieces that somebody who is attached may lag behind. A program waits for nobody.
const BEHIND: usize = 64;
/// A stream that is silent for so long after its command has ended belongs to what that has left running.
const SILENCE: Duration = Duration::from_millis(200);
const SIZE: Winsize = Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 };

/// A stream, and the kind of its pieces.
type Output = (fn(Bytes) -> Piece, Receiver);

/// Our ends of the streams of a program.
pub struct Streams {
    input: Option<Sender>,
    outputs: Vec<Output>,
}

/// The streams of a container's program, for those who attach to it.
pub struct Console {
    input: Mutex<Option<Sender>>,
    /// Whether the input ends with the first who types.
    is_once: bool,
    output: broadcast::Sender<Piece>,
    is_closed: watch::Sender<bool>,
}

impl Streams {
    /// Returns our ends, and the three of the program.
    pub fn open(has_input: bool, is_terminal: bool) -> io::Result<(Self, [OwnedFd; 3])> {
        let reader =
            |end: OwnedFd| rustix::io::ioctl_fionbio(&end, true).map(|()| Receiver::from_owned_fd_unchecked(end));
        if is_terminal {
            let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
            let ours = pty::openpt(flags)?;
            pty::unlockpt(&ours).and_then(|()| tcsetwinsize(&ours, SIZE))?;
            let theirs = pty::ioctl_tiocgptpeer(&ours, flags)?;
            let input = has_input.then(|| Sender::from_owned_fd_unchecked(ours.try_clone()?)).transpose()?;
            let outputs: Vec<Output> = vec![(Piece::Stdout, reader(ours)??)];
            return Ok((Self { input, outputs }, [theirs.try_clone()?, theirs.try_clone()?, theirs]));
        }
        let (input, read) = if has_input {
            let (read, write) = io::pipe()?;
            (Some(Sender::from_owned_fd(write.into())?), read.into())
        } else {
            (None, File::open("/dev/null")?.into())
        };
        let (output, errors) = (io::pipe()?, io::pipe()?);
        let outputs: Vec<Output> =
            vec![(Piece::Stdout, reader(output.0.into())??), (Piece::Stderr, reader(errors.0.into())??)];
        Ok((Self { input, outputs }, [read, output.1.into(), errors.1.into()]))
    }

    /// Carries all bytes between a command and whoever runs it. Returns its exit code.
    pub async fn converse(
        self,
        stdin: mpsc::Receiver<Bytes>,
        output: &mpsc::Sender<Piece>,
        ended: impl Future<Output = i32>,
    ) -> i32 {
        let has_ended = &watch::Sender::new(false);
        let passing = self.outputs.into_iter().map(|(piece, mut stream)| async move {
            let mut news = has_ended.subscribe();
            loop {
                let silent = async {
                    drop(news.wait_for(|has_ended| *has_ended).await);
                    tokio::time::sleep(SILENCE).await;
                };
                let read = tokio::select! { biased; read = next(&mut stream) => read, () = silent => None };
                let Some(bytes) = read else { return };
                // The command is dropped when nobody reads.
                drop(output.send(piece(bytes)).await);
            }
        });
        let waiting = async {
            let typing = async {
                type_into(&mut { self.input }, stdin).await;
                std::future::pending().await
            };
            let code = tokio::select! { code = ended => code, code = typing => code };
            has_ended.send_replace(true);
            code
        };
        tokio::join!(waiting, join_all(passing)).0
    }
}

/// Waits for bytes; `None` at the end, which a terminal tells by an error.
async fn next(stream: &mut Receiver) -> Option<Bytes> {
    stream.readable().await.ok()?;
    let mut bytes = Vec::with_capacity(PIECE);
    stream.read_buf(&mut bytes).await.ok().filter(|length| *length > 0).map(|_| bytes.into())
}

/// Passes typed input on until it ends. Input is dropped once the program has closed its end.
async fn type_into(input: &mut Option<Sender>, mut stdin: mpsc::Receiver<Bytes>) {
    while let Some(bytes) = stdin.recv().await {
        if let Some(open) = input
            && open.write_all(&bytes).await.is_err()
        {
            *input = None;
        }
    }
}

impl Console {
    /// Takes the input of a container's program.
    pub fn of(streams: &mut Streams, settings: &cri::Process) -> Self {
        let (input, output) = (Mutex::new(streams.input.take()), broadcast::Sender::new(BEHIND));
        Self { input, is_once: settings.stdin_once, output, is_closed: watch::Sender::new(false) }
    }

    /// Passes the output on, until it ends.
    pub async fn tell(&self, streams: Streams, log: &(dyn Fn(String) + Sync)) {
        let telling = streams.outputs.into_iter().map(|(piece, mut stream)| async move {
            let mut begun = Vec::new();
            while let Some(bytes) = next(&mut stream).await {
                lines(&mut begun, &bytes, &mut |line| log(line));
                // Mostly, nobody is attached.
                drop(self.output.send(piece(bytes)));
            }
            if !begun.is_empty() {
                lines(&mut begun, b"\n", &mut |line| log(line));
            }
        });
        join_all(telling).await;
    }

    /// Says that the program has ended.
    pub fn close(&self) {
        self.is_closed.send_replace(true);
        // Somebody who is attached may hold it for as long as they like.
        drop(self.input.try_lock().map(|mut input| input.take()));
    }

    /// Shows the output from now on, until the program has ended. One at a time may type.
    pub async fn attach(&self, stdin: Option<mpsc::Receiver<Bytes>>, output: &mpsc::Sender<Piece>) {
        let (mut pieces, mut is_closed) = (self.output.subscribe(), self.is_closed.subscribe());
        let showing = async {
            loop {
                let piece = tokio::select! {
                    biased;
                    piece = pieces.recv() => piece,
                    () = async { drop(is_closed.wait_for(|is_closed| *is_closed).await) } => return,
                };
                if let Ok(piece) = piece {
                    drop(output.send(piece).await);
                }
            }
        };
        let typing = async {
            if let Some(stdin) = stdin {
                let mut shared = self.input.lock().await;
                let mut own = shared.take_if(|_| self.is_once);
                type_into(if self.is_once { &mut own } else { &mut shared }, stdin).await;
            }
            std::future::pending::<()>().await;
        };
        tokio::select! { () = showing => {}, () = typing => {} }
    }
}

/// Adds bytes to a line that has begun, and tells each line that is complete or too long.
fn lines(begun: &mut Vec<u8>, bytes: &[u8], tell: &mut dyn FnMut(String)) {
    for part in bytes.split_inclusive(|byte| *byte == b'\n') {
        let line = part.strip_suffix(b"\n");
        begun.extend(line.unwrap_or(part));
        if line.is_some() || begun.len() >= PIECE {
            tell(String::from_utf8_lossy(&std::mem::take(begun)).into_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_the_same_however_they_arrive() {
        let text = "gr\u{fc}n\n\nblau\nrot".as_bytes();
        for size in 1..=text.len() {
            let (mut begun, mut told) = (Vec::new(), Vec::new());
            text.chunks(size).for_each(|piece| lines(&mut begun, piece, &mut |line| told.push(line)));
            assert_eq!((told, begun), (["gr\u{fc}n", "", "blau"].map(String::from).to_vec(), b"rot".to_vec()));
        }
        let (mut begun, mut count) = (Vec::new(), 0);
        (0..10).for_each(|_| lines(&mut begun, &[b'x'; PIECE / 2], &mut |_| count += 1));
        assert_eq!(count, 5, "a line without an end is cut");
    }
}
