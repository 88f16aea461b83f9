//! The flags for restoring an apiserver's data from a snapshot.

use std::path::PathBuf;

use clap::Args;

use crate::flags::arg_list::ArgList;
use crate::flags::founder::{self, Founder};

/// The flags of `apiserver restore`.
#[derive(Debug, Clone, PartialEq, Eq, Args)]
pub struct RestoreFlags {
    /// Snapshot file to restore
    pub file: PathBuf,

    /// Raft ID of the member
    #[arg(long)]
    pub id: u64,

    /// Data directory of the member; must not hold data yet
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,

    /// Member of the new Raft group, such as 1=https://127.0.0.1:6443; repeat for each member
    #[arg(long, value_name = "ID=URL", required = true)]
    pub founder: Vec<Founder>,

    /// Skip this many revisions, so that watches of the old cluster expire; must be the same for all members
    #[arg(long, value_name = "COUNT", default_value_t = Self::DEFAULT_BUMP)]
    pub bump_revision: u64,
}

impl RestoreFlags {
    /// The default of `--bump-revision`.
    pub const DEFAULT_BUMP: u64 = 1_000_000_000;

    /// Converts the flags to command-line arguments.
    #[must_use]
    pub fn to_args(&self) -> ArgList {
        let Self { file, id, data_dir, founder, bump_revision } = self;
        ArgList::default()
            .flag("id", id.to_string())
            .flag("data-dir", data_dir)
            .repeated("founder", founder::flag_values(founder))
            .flag("bump-revision", bump_revision.to_string())
            // The file name may start with a dash.
            .arg("--")
            .arg(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flags::arg_list::parse_args;

    #[test]
    fn flags_round_trip() {
        let flags = RestoreFlags {
            bump_revision: 7,
            file: "-kept".into(),
            id: 2,
            data_dir: "data/apiserver-1".into(),
            founder: vec!["1=https://127.0.0.1:6443".parse().unwrap()],
        };
        assert_eq!(parse_args::<RestoreFlags>(flags.to_args()), flags);
    }
}
