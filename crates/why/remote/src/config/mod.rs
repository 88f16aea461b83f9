//! Selects a cluster and a user by the rules of kubectl (client-go: `tools/clientcmd`). This module opens no
//! connection.

mod files;
mod overrides;
mod service_account;
mod target;

pub use files::Kubeconfigs;
pub use overrides::Overrides;
pub use service_account::ServiceAccount;
pub use target::{Target, inline_or_file};
