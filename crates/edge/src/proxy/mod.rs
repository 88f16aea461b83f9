//! The data path of an edge.

mod accept;
mod dial;
mod forward;
mod http;
mod message;
mod tcp;

pub use accept::serve;
pub use tcp::ClientLog;

#[cfg(test)]
mod tests;
