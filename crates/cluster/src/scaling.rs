//! Adds and removes apiservers while the cluster is running.
//!
//! A member is *in transit* from the first step of its addition or removal to the last. Each step of a removal can be
//! repeated, so removing the member in transit finishes an interrupted removal, and undoes an interrupted addition.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use squall_client::{Client, Error};
use squall_server::faults::crash::step_done;

use crate::addresses::{MAX_APISERVERS, MAX_EVER_APISERVERS};
use crate::certificates::{issue_certificate, update_kubeconfig};
use crate::cluster::Cluster;
use crate::cluster_dir::raft_id;
use crate::member::{MemberName, Role};
use crate::pki::Authority;
use crate::programs::own_name;

/// How long a new apiserver may take to catch up with the Raft log.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);
/// The timeout for removing a member from the Raft group.
const REMOVE_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between checks that the new member is still running.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Cluster {
    /// Starts another API server and adds it to the Raft group. Returns once it has caught up and is a voter. If a step
    /// fails, the change is rolled back. If the call is interrupted, the next change of members undoes it.
    pub async fn add_apiserver(&mut self) -> anyhow::Result<MemberName> {
        let _lock = self.dir.lock()?;
        self.settle_transit().await?;
        ensure!(
            self.dir.description.apiservers.len() < MAX_APISERVERS,
            "a cluster has at most {MAX_APISERVERS} apiservers"
        );
        let index = self.dir.description.next_apiserver;
        ensure!(
            index < MAX_EVER_APISERVERS,
            "this cluster has used all {MAX_EVER_APISERVERS} apiserver numbers, and none is reused; make a new cluster"
        );
        let member = MemberName { role: Role::Apiserver, index };
        let authority = Authority::open(&self.dir.pki()).context("opening the CA for the new member's certificate")?;
        let client = self.client()?;
        // Record the member first, so it can be found and stopped whatever happens next.
        self.dir.description.in_transit = Some(member);
        self.dir.set_apiservers(|apiservers| apiservers.push(index))?;
        if let Err(error) = self.start_and_join(member, &authority, &client).await {
            self.settle_transit().await.with_context(|| format!("{error:#}"))?;
            return Err(error);
        }
        update_kubeconfig(&self.dir)?;
        self.dir.set_in_transit(None)?;
        Ok(member)
    }

    async fn start_and_join(
        &mut self,
        member: MemberName,
        authority: &Authority,
        client: &Client,
    ) -> anyhow::Result<()> {
        issue_certificate(&self.dir, authority, member)?;
        self.backend.reload_links(&self.dir)?;
        self.start_member(member)?;
        let id = raft_id(member.index);
        let url = self.apiserver_url(member.index);
        let client = client.with_deadline(CATCH_UP_TIMEOUT);
        let exited = async {
            loop {
                match self.failure(member) {
                    Some(failure) => return failure,
                    None => tokio::time::sleep(POLL_INTERVAL).await,
                }
            }
        };
        tokio::select! {
            added = client.add_member(id, &url) => Ok(added.inspect(|()| step_done())?),
            failure = exited => bail!("{failure}"),
        }
    }

    /// Removes an API server from the Raft group, whether or not it is running, then stops it and deletes its data.
    pub async fn remove_apiserver(&mut self, member: MemberName) -> anyhow::Result<()> {
        let _lock = self.dir.lock()?;
        ensure!(
            member.role == Role::Apiserver,
            "{member} is not an apiserver; only apiservers and nodes, such as node-1, can be removed"
        );
        if self.settle_transit().await? == Some(member) {
            return Ok(());
        }
        if !self.members().contains(&member) {
            bail!("this cluster has no member {member}");
        }
        ensure!(
            self.dir.description.apiservers.len() > 1,
            "{member} is the only apiserver; a cluster needs at least one"
        );
        self.dir.set_in_transit(Some(member))?;
        self.remove_in_transit(member).await
    }

    /// Returns the name of the apiserver or node that is being added or removed, or whose command was interrupted.
    #[must_use]
    pub fn in_transit(&self) -> Option<String> {
        self.dir.description.in_transit.map(transit_name)
    }

    /// Removes the apiserver or node whose addition or removal was interrupted, and returns its name. It stays if the
    /// quorum needs it. The cluster must be running.
    pub async fn finish_interrupted_change(&mut self) -> anyhow::Result<Option<String>> {
        if self.dir.description.in_transit.is_none() {
            return Ok(None);
        }
        let _lock = self.dir.lock()?;
        Ok(self.settle_transit().await?.map(transit_name))
    }

    /// Like [`Self::finish_interrupted_change`], for a caller that holds the lock.
    pub(super) async fn settle_transit(&mut self) -> anyhow::Result<Option<MemberName>> {
        let Some(member) = self.dir.description.in_transit else { return Ok(None) };
        match self.remove_in_transit(member).await {
            Ok(()) => Ok(Some(member)),
            Err(_) if self.dir.description.in_transit.is_none() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Removes the member in transit. If the group refuses, the member stays, and is no longer in transit.
    pub(super) async fn remove_in_transit(&mut self, member: MemberName) -> anyhow::Result<()> {
        let removed = match member.role {
            Role::Apiserver => self.leave_group(member).await,
            _ => self.stop_node(member.index)?.await,
        };
        let is_refused = |error: &anyhow::Error| matches!(error.downcast_ref(), Some(Error::Config(_)));
        if removed.as_ref().err().is_none_or(is_refused) {
            self.dir.set_in_transit(None)?;
            return removed;
        }
        let (name, program) = (transit_name(member), own_name());
        removed.with_context(|| {
            format!("{name} is not fully removed; \"{program} cluster up\" or the next change of members removes it once there is a quorum")
        })
    }

    async fn leave_group(&mut self, member: MemberName) -> anyhow::Result<()> {
        // A new member may be the leader before the kubeconfig lists it.
        update_kubeconfig(&self.dir)?;
        self.client()?.with_deadline(REMOVE_TIMEOUT).remove_member(raft_id(member.index)).await?;
        step_done();
        self.discard_member(member)?;
        self.dir.set_apiservers(|apiservers| apiservers.retain(|index| *index != member.index))?;
        update_kubeconfig(&self.dir)
    }

    /// Stops a member, and deletes its files except for its log file.
    pub(super) fn discard_member(&mut self, member: MemberName) -> anyhow::Result<()> {
        self.stop_members(&[member])?;
        step_done();
        let pki = self.dir.pki();
        let files = [self.dir.record(member), pki.join(format!("{member}.crt")), pki.join(format!("{member}.key"))];
        for file in files.iter().filter(|file| file.exists()) {
            std::fs::remove_file(file).with_context(|| format!("removing {}", file.display()))?;
            step_done();
        }
        let data = self.dir.data(member);
        if data.exists() {
            std::fs::remove_dir_all(&data).with_context(|| format!("removing {}", data.display()))?;
            step_done();
        }
        Ok(())
    }
}

fn transit_name(member: MemberName) -> String {
    if member.role == Role::Apiserver { member.to_string() } else { format!("node-{}", member.index) }
}
