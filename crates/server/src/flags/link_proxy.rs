//! The flags of the link proxy, which forwards traffic between the processes of a cluster so that faults can cut or
//! delay it.

use std::path::PathBuf;

use clap::Args;

use crate::flags::arg_list::ArgList;

/// The flags of `link-proxy`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct LinkProxyFlags {
    /// Name of this process, like links-0
    #[arg(long = crate::flags::NAME)]
    pub name: String,

    /// Accept fault injection requests on this Unix socket
    #[arg(long, value_name = "FILE")]
    pub faults: PathBuf,
}

impl LinkProxyFlags {
    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { name, faults } = self;
        ArgList::default().flag(crate::flags::NAME, name).flag("faults", faults)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;

    #[test]
    fn flags_round_trip() {
        let flags = LinkProxyFlags { name: "links-0".to_owned(), faults: "run/links-0.faults".into() };
        assert_eq!(parse_args::<LinkProxyFlags>(flags.to_args()), flags);
    }
}
