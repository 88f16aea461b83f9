//! Lets a real program take part in a simulation, as the client of a simulated server.
//!
//! While a [`Bridge`] is open, the virtual clock follows the real one. The clock of tokio stays paused: one task blocks
//! the thread in `poll(2)`, and then sleeps for the time that has really passed. A busy machine therefore delays the
//! responses to the program, but expires no timer of a simulated process early. The I/O driver of tokio stays off,
//! because the copies of a simulator would share its descriptor.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr};
use std::os::fd::AsFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, sleep, sleep_until};

use crate::net::TcpStream;
use crate::sim;
use crate::sim::network::ROUND_TRIP;
use crate::task::JoinSet;

/// How far the virtual clock may trail the real one while no bytes flow. Each step costs a wake-up of the thread.
const IDLE_STEP: Duration = Duration::from_millis(25);
/// For this long after the last bytes, the clock takes the smallest steps, so that a response is not held up.
const BUSY_PERIOD: Duration = Duration::from_millis(50);
/// How far bytes that keep arriving may drive the virtual clock ahead of the real one.
const MAX_LEAD: Duration = Duration::from_millis(5);

thread_local! {
    static WAITING: RefCell<Vec<Interest>> = const { RefCell::new(Vec::new()) };
    static BUSY_UNTIL: Cell<Option<Instant>> = const { Cell::new(None) };
    static MAX_LAG: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    /// The task that follows the real clock, which all open bridges share.
    static CLOCK: RefCell<Weak<JoinSet<()>>> = const { RefCell::new(Weak::new()) };
}

/// A real Unix socket whose connections lead to a simulated server. Dropping it closes them, and frees the clock.
#[derive(Debug)]
pub struct Bridge {
    path: PathBuf,
    _clock: Arc<JoinSet<()>>,
    _forwarding: JoinSet<()>,
}

/// A task that waits for a real socket.
struct Interest {
    socket: Weak<dyn AsFd>,
    event: PollFlags,
    waker: Waker,
}

/// A real connection.
struct Connection(Arc<UnixStream>);

/// Returns the most by which the virtual clock has trailed the real one since the last call.
#[must_use]
pub fn take_lag() -> Duration {
    MAX_LAG.take()
}

/// Lets `time` pass for the next program too. A simulation first jumps, and then blocks its thread, so it costs no CPU time.
pub async fn pause(time: Duration) {
    let start = std::time::Instant::now();
    sleep(time).await;
    while let Some(rest) = time.checked_sub(start.elapsed()) {
        block(&mut [], rest);
    }
}

impl Bridge {
    /// Listens at `path`, and forwards each connection to `server`.
    ///
    /// # Errors
    /// If the simulation does not [allow bridges](sim::allow_bridges), or the socket cannot be created.
    pub fn open(path: &Path, server: SocketAddr) -> io::Result<Self> {
        if !sim::is_bridged() {
            return Err(io::Error::other("this simulation cannot run real programs; use --backend processes"));
        }
        let listener = UnixListener::bind(path)?;
        listener.set_nonblocking(true)?;
        let clock = CLOCK.with_borrow(Weak::upgrade).unwrap_or_else(|| Arc::new(running(follow_real_time())));
        CLOCK.set(Arc::downgrade(&clock));
        Ok(Self { path: path.to_owned(), _clock: clock, _forwarding: running(forward(Arc::new(listener), server)) })
    }
}

impl Drop for Bridge {
    fn drop(&mut self) {
        // This fails only if the directory has been removed.
        drop(std::fs::remove_file(&self.path));
    }
}

fn running(task: impl Future<Output = ()> + Send + 'static) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(task);
    tasks
}

/// Keeps the virtual clock in step with the real one. Bytes are delivered once it has reached the time of their arrival.
async fn follow_real_time() {
    sim::catch_up_date();
    let (real_start, start) = (std::time::Instant::now(), Instant::now());
    let real_now = || start + real_start.elapsed();
    loop {
        let now = Instant::now();
        let due = if BUSY_UNTIL.get().is_some_and(|end| now < end) { now } else { now + IDLE_STEP };
        if now > real_now() + MAX_LEAD {
            block(&mut [], now - real_now());
        }
        let wakers = wait_for_sockets(due - real_now());
        MAX_LAG.set(MAX_LAG.get().max(real_now() - due));
        if real_now() > now {
            sleep_until(real_now()).await;
        }
        wakers.into_iter().for_each(Waker::wake);
        // The clock advances only when no task can run, so all that were woken have run by the end of this sleep.
        sleep(ROUND_TRIP).await;
    }
}

/// Blocks until a socket is ready or `limit` has passed. Returns the wakers of the tasks that can go on.
fn wait_for_sockets(limit: Duration) -> Vec<Waker> {
    let waiting = WAITING.take().into_iter().filter_map(|interest| Some((interest.socket.upgrade()?, interest)));
    let (sockets, interests): (Vec<_>, Vec<_>) = waiting.unzip();
    let mut polled = Vec::from_iter(sockets.iter().zip(&interests).map(|(socket, it)| PollFd::new(socket, it.event)));
    block(&mut polled, limit);
    let (ready, others): (Vec<_>, Vec<_>) =
        interests.into_iter().zip(&polled).partition(|(_, polled)| !polled.revents().is_empty());
    WAITING.set(others.into_iter().map(|(interest, _)| interest).collect());
    ready.into_iter().map(|(interest, _)| interest.waker).collect()
}

fn block(sockets: &mut [PollFd<'_>], limit: Duration) {
    // After an interruption, no socket is ready, and the caller waits again.
    poll(sockets, Some(&Timespec::try_from(limit).unwrap_or_default())).ok();
}

/// Forwards connections until accepting one fails. The program then finds the socket closed, and reports that itself.
async fn forward(listener: Arc<UnixListener>, server: SocketAddr) {
    let mut connections = JoinSet::new();
    while let Ok((stream, _)) =
        poll_fn(|context| attempt(&listener, PollFlags::IN, context, UnixListener::accept)).await
    {
        while connections.try_join_next().is_some() {}
        connections.spawn(async move {
            stream.set_nonblocking(true)?;
            let mut outbound = TcpStream::connect(server).await?;
            tokio::io::copy_bidirectional(&mut Connection(Arc::new(stream)), &mut outbound).await
        });
    }
}

/// Tries an operation on a nonblocking socket. If it would block, the task is woken at `event`.
fn attempt<S: AsFd + 'static, T>(
    socket: &Arc<S>,
    event: PollFlags,
    context: &Context<'_>,
    operation: impl FnOnce(&S) -> io::Result<T>,
) -> Poll<io::Result<T>> {
    match operation(socket) {
        Err(error) if error.kind() == ErrorKind::WouldBlock => {
            let socket: Weak<S> = Arc::downgrade(socket);
            let interest = Interest { socket, event, waker: context.waker().clone() };
            WAITING.with_borrow_mut(|waiting| {
                waiting.retain(|other| other.event != event || !other.socket.ptr_eq(&interest.socket));
                waiting.push(interest);
            });
            Poll::Pending
        }
        result => {
            BUSY_UNTIL.set(Some(Instant::now() + BUSY_PERIOD));
            Poll::Ready(result)
        }
    }
}

impl AsyncRead for Connection {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let count = ready!(attempt(&self.0, PollFlags::IN, context, |mut it| it.read(buffer.initialize_unfilled())))?;
        buffer.advance(count);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        attempt(&self.0, PollFlags::OUT, context, |mut stream| stream.write(bytes))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.shutdown(Shutdown::Write))
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::net::TcpListener;
    use crate::sim::{allow_bridges, run};
    use crate::time;

    const SERVER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 80);
    const DAY: Duration = Duration::from_secs(86_400);

    fn socket_path(name: &str) -> PathBuf {
        std::env::temp_dir().join(format!("bridge-{name}-{}", std::process::id()))
    }

    #[test]
    fn real_client_gets_all_bytes_and_the_clock_jumps_only_afterwards() {
        let path = socket_path("echo");
        let sent = Vec::from_iter((0..1 << 20).map(|index: u32| index.to_le_bytes()[1]));
        let test = async {
            allow_bridges(Duration::ZERO);
            let (listener, bridge) = (TcpListener::bind(SERVER).unwrap(), Bridge::open(&path, SERVER).unwrap());
            let (real_start, start) = (std::time::Instant::now(), Instant::now());
            let (mut stream, bytes) = (UnixStream::connect(&path).unwrap(), sent.clone());
            let client = std::thread::spawn(move || {
                stream.write_all(&bytes).and_then(|()| stream.shutdown(Shutdown::Write)).unwrap();
                Vec::from_iter(io::BufReader::new(stream).bytes().map(Result::unwrap))
            });
            let (mut accepted, mut received) = (listener.accept().await.unwrap().0, Vec::new());
            tokio::io::copy(&mut accepted, &mut received).await.unwrap();
            sleep(Duration::from_millis(200)).await;
            tokio::io::copy(&mut received.as_slice(), &mut accepted).await.unwrap();
            drop(accepted);
            while !client.is_finished() {
                sleep(ROUND_TRIP).await;
            }
            assert!(client.join().unwrap() == sent);
            assert!(start.elapsed() <= real_start.elapsed() + 2 * MAX_LEAD);
            drop(bridge);
            sleep(DAY).await;
        };
        run(1, |_| None, test).unwrap();
        assert!(!path.exists());
    }

    #[test]
    fn real_time_passes_in_a_pause_and_until_the_last_bridge_closes() {
        const TIME: Duration = Duration::from_millis(100);
        let test = async {
            allow_bridges(Duration::ZERO);
            let start = std::time::Instant::now();
            pause(TIME).await;
            let [first, _second] = ["first", "second"].map(|name| Bridge::open(&socket_path(name), SERVER).unwrap());
            drop(first);
            sleep(TIME + IDLE_STEP).await;
            assert!(start.elapsed() + 2 * MAX_LEAD >= 2 * TIME);
        };
        run(1, |_| None, test).unwrap();
    }

    #[test]
    fn date_trails_the_real_one_as_asked_and_never_goes_back() {
        let test = async {
            assert!(Bridge::open(&socket_path("refused"), SERVER).is_err());
            let before = Timestamp::now();
            allow_bridges(DAY);
            assert!((before - DAY..before).contains(&time::now()));
            allow_bridges(Duration::ZERO);
            assert!((before..Timestamp::now() + ROUND_TRIP).contains(&time::now()));
            sleep(DAY).await;
            allow_bridges(Duration::ZERO);
            assert!(time::now() >= before + DAY);
        };
        run(1, |_| None, test).unwrap();
    }
}
