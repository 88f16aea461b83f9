//! Lets the code that hosts a simulation supply the programs of its containers, in place of the image catalog.

use std::cell::RefCell;
use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::environment::Environment;

type Host = Box<dyn Fn(Launch) -> Option<Arc<dyn HostedProgram>>>;

thread_local! {
    /// All processes of a simulation share one thread.
    static HOST: RefCell<Option<Host>> = const { RefCell::new(None) };
}

/// A container that is about to start.
pub struct Launch {
    pub image: String,
    /// The `command` and the `args`, with their variables expanded.
    pub command: Vec<String>,
    pub args: Vec<String>,
    pub environment: Environment,
}

/// The program of one container.
pub trait HostedProgram: Send + Sync {
    /// Runs the main process, and returns its exit code. `stop` completes at the stop signal. The future is dropped if
    /// the container is killed.
    fn run<'a>(&'a self, stop: BoxFuture<'a, ()>) -> BoxFuture<'a, i32>;

    /// Runs a probe or a hook, and returns its exit code.
    fn exec<'a>(&'a self, command: &'a [String]) -> BoxFuture<'a, i32>;
}

/// Offers each container that this thread starts from now on to `host`.
pub fn install(host: impl Fn(Launch) -> Option<Arc<dyn HostedProgram>> + 'static) {
    HOST.set(Some(Box::new(host)));
}

/// Returns whether this thread has a host.
pub fn is_installed() -> bool {
    HOST.with_borrow(Option::is_some)
}

/// Returns the host's program for a container.
pub fn launch(launch: Launch) -> Option<Arc<dyn HostedProgram>> {
    HOST.with_borrow(|host| host.as_ref()?(launch))
}
