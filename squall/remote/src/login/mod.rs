//! Gets a user's credentials. The `transport` module caches them, and decides when to renew them.

mod credentials;
mod methods;
mod oidc;
mod plugin;

pub use credentials::Credentials;
pub use methods::log_in;
pub use plugin::Prompts;
