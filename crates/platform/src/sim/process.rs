//! A simulated process: a group of tasks that are paused, resumed and killed together.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::task::Waker;

use futures_util::future::{self, Either, LocalBoxFuture};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::owned::Owned;
use super::world;

/// The entry point of a simulated program. The future returns the exit code. The program finds its command line in
/// [`process::args`](crate::process::args).
pub type Main = fn() -> LocalBoxFuture<'static, u8>;

/// What a simulated process runs.
#[derive(Debug)]
pub struct Command {
    /// The name of the program.
    pub program: String,
    /// The arguments after the name.
    pub args: Vec<OsString>,
    /// The environment. Nothing is inherited.
    pub env: BTreeMap<String, OsString>,
    /// The directory against which [`process::resolve`](crate::process::resolve) resolves paths.
    pub dir: PathBuf,
    /// The file for standard output and standard error. With `None`, both go to the real standard error.
    pub log: Option<File>,
}

impl Command {
    /// Returns a command without arguments or environment.
    #[must_use]
    pub fn new(program: &str) -> Self {
        Self { program: program.to_owned(), args: Vec::new(), env: BTreeMap::new(), dir: PathBuf::new(), log: None }
    }
}

/// The state of a simulated process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// Its tasks run.
    Running,
    /// Its tasks wait for [`Process::resume`]. Its listeners still accept connections, as in a kernel.
    Paused,
    /// Its tasks never run again.
    Exited(Exit),
}

/// How a simulated process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    /// Its entry point returned this code.
    Code(u8),
    /// It was killed.
    Killed,
}

/// A handle to a simulated process. Dropping it does not affect the process.
#[derive(Debug, Clone)]
pub struct Process(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    id: u32,
    command: Command,
    tasks: Mutex<Tasks>,
    /// The values of the [`ProcessLocal`](crate::process::ProcessLocal) statics, by the address of the static.
    locals: Mutex<Vec<(usize, &'static (dyn Any + Send + Sync))>>,
    terminated: CancellationToken,
    exited: CancellationToken,
}

#[derive(Debug)]
struct Tasks {
    state: State,
    /// The waker of each task that has been polled, in the order of their first polls.
    wakers: BTreeMap<u64, Waker>,
    last_key: u64,
}

thread_local! {
    static CURRENT: RefCell<Option<Process>> = const { RefCell::new(None) };
}

/// Returns the simulated process whose task is running, or `None` outside a simulation.
#[must_use]
pub fn current() -> Option<Process> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
}

impl Process {
    /// Starts a program. It runs once the caller yields.
    ///
    /// # Errors
    /// If this thread runs no simulation, or the simulation has no such program.
    pub fn spawn(command: Command) -> io::Result<Self> {
        let main = world::find_program(&command.program).ok_or_else(|| {
            io::Error::new(io::ErrorKind::NotFound, format!("{} cannot run in a simulation", command.program))
        })?;
        let process = Self::new(command);
        let running = process.clone();
        let work: LocalBoxFuture<'static, ()> = Box::pin(async move { running.exit(Exit::Code(main().await)) });
        drop(tokio::task::spawn_local(Owned::by(process.clone(), work)));
        Ok(process)
    }

    pub(super) fn new(command: Command) -> Self {
        Self(Arc::new(Shared {
            id: world::next_process_id(),
            command,
            tasks: Mutex::new(Tasks { state: State::Running, wakers: BTreeMap::new(), last_key: 0 }),
            locals: Mutex::default(),
            terminated: CancellationToken::new(),
            exited: CancellationToken::new(),
        }))
    }

    /// Returns a number that no other process of the simulation has.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.0.id
    }

    /// Returns what the process runs.
    #[must_use]
    pub fn command(&self) -> &Command {
        &self.0.command
    }

    /// Returns the current state.
    #[must_use]
    pub fn state(&self) -> State {
        self.0.tasks.lock().state
    }

    /// Ends the process, like SIGKILL. Its tasks are dropped before any later process starts, which closes its sockets.
    pub fn kill(&self) {
        self.exit(Exit::Killed);
    }

    /// Asks the process to exit, like SIGTERM. The program must wait for [`Self::terminated`].
    pub fn terminate(&self) {
        self.0.terminated.cancel();
    }

    /// Pauses the process, like SIGSTOP. A task that pauses its own process continues until it yields.
    pub fn pause(&self) {
        self.set_state(State::Paused);
    }

    /// Resumes the process, like SIGCONT.
    pub fn resume(&self) {
        self.set_state(State::Running);
    }

    /// Completes once [`Self::terminate`] has been called.
    pub async fn terminated(&self) {
        self.0.terminated.cancelled().await;
    }

    /// Completes once the process has exited.
    pub async fn exited(&self) {
        self.0.exited.cancelled().await;
    }

    /// Runs `future` as a part of this process, although a task of another process polls it. Returns `None` if this
    /// process exits first.
    pub async fn host<F: Future + Unpin>(&self, future: F) -> Option<F::Output> {
        match future::select(Owned::by(self.clone(), future), pin!(self.exited())).await {
            Either::Left((output, _)) => Some(output),
            Either::Right(_) => None,
        }
    }

    fn exit(&self, exit: Exit) {
        self.set_state(State::Exited(exit));
        self.0.exited.cancel();
    }

    /// Changes the state and wakes every task, so that each one notices the change.
    fn set_state(&self, state: State) {
        let mut tasks = self.0.tasks.lock();
        if !matches!(tasks.state, State::Exited(_)) && tasks.state != state {
            tasks.state = state;
            tasks.wakers.values().for_each(Waker::wake_by_ref);
        }
    }

    /// Registers a task, and returns the key for [`Self::remove_task`].
    pub(super) fn add_task(&self, waker: Waker) -> u64 {
        let mut tasks = self.0.tasks.lock();
        let key = tasks.last_key.wrapping_add(1);
        tasks.last_key = key;
        tasks.wakers.insert(key, waker);
        key
    }

    pub(super) fn remove_task(&self, key: u64) {
        self.0.tasks.lock().wakers.remove(&key);
    }

    /// Calls `work` with this process as the current one.
    pub(super) fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        /// Restores the previous process, even after a panic.
        struct Restore(Option<Process>);

        impl Drop for Restore {
            fn drop(&mut self) {
                CURRENT.set(self.0.take());
            }
        }

        let _restore = Restore(CURRENT.replace(Some(self.clone())));
        work()
    }

    /// Returns this process's value of the static at `address`. Like a real static, the value is never dropped.
    pub(crate) fn local<T: Send + Sync + 'static>(&self, address: usize, init: fn() -> T) -> &'static T {
        let known = self.0.locals.lock().iter().find(|(known, _)| *known == address).map(|(_, value)| *value);
        known.and_then(|value| value.downcast_ref()).unwrap_or_else(|| {
            let value: &'static T = Box::leak(Box::new(init()));
            self.0.locals.lock().push((address, value));
            value
        })
    }
}
