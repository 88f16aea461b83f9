//! Deprecated names of public items, which keep programs for earlier releases compiling.
//!
//! Each submodule holds the old names of the public module with the same name, which re-exports them.

use std::path::Path;

use squall_client::Client;

use crate::MemberName;

pub mod hosts {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `MemberRestart`")]
    pub type News = crate::hosts::MemberRestart;
}

pub mod root {
    use super::*;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `stop_all_in`")]
    pub fn end_all_in(folder: &Path) -> anyhow::Result<usize> {
        crate::stop_all_in(folder)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `stop_orphans_of`")]
    pub fn end_orphans_of(folder: &Path) -> anyhow::Result<usize> {
        crate::stop_orphans_of(folder)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `MULTI_NODE`")]
    pub const CROWD: MemberName = crate::MULTI_NODE;

    #[doc(hidden)]
    #[deprecated(note = "renamed to `MemberReport`")]
    pub type Standing = crate::MemberReport;
}

impl crate::hosts::Joined {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `supervise`")]
    pub async fn look_after(&mut self) -> anyhow::Result<crate::hosts::MemberRestart> {
        self.supervise().await
    }
}

impl crate::Cluster {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `fault_client`")]
    pub fn switch(&self, member: MemberName) -> anyhow::Result<squall_server::faults::FaultClient> {
        self.fault_client(member)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `dir`")]
    pub fn folder(&self) -> &Path {
        self.dir()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `stop_only`")]
    pub fn end_only(&mut self, members: &[MemberName]) -> anyhow::Result<()> {
        self.stop_only(members)
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `member_reports`")]
    pub async fn standings(&self, client: &Client) -> Vec<crate::MemberReport> {
        self.member_reports(client).await
    }
}
