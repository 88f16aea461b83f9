//! Adds and removes apiservers while the cluster is running.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use squall_client::Client;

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
    /// fails, the change is rolled back. If the call is interrupted, use [`Cluster::remove_apiserver`] to undo the
    /// change.
    pub async fn add_apiserver(&mut self) -> anyhow::Result<MemberName> {
        let _lock = self.dir.lock()?;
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
        self.dir.set_apiservers(|apiservers| apiservers.push(index))?;
        if let Err(error) = self.start_and_join(member, &authority, &client).await {
            let removed = client.with_deadline(REMOVE_TIMEOUT).remove_member(raft_id(member.index)).await;
            removed.with_context(|| {
                format!(
                    "{error:#}; {member} may still be in the group: remove it with \"{} cluster remove {member}\" \
                     once there is a quorum",
                    own_name()
                )
            })?;
            self.clean_up_member(member)?;
            return Err(error);
        }
        update_kubeconfig(&self.dir)?;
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
            added = client.add_member(id, &url) => Ok(added?),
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
        if !self.members().contains(&member) {
            bail!("this cluster has no member {member}");
        }
        ensure!(
            self.dir.description.apiservers.len() > 1,
            "{member} is the only apiserver; a cluster needs at least one"
        );
        self.client()?.with_deadline(REMOVE_TIMEOUT).remove_member(raft_id(member.index)).await?;
        self.clean_up_member(member)?;
        update_kubeconfig(&self.dir)
    }

    /// Forgets an apiserver that is no longer in the Raft group.
    fn clean_up_member(&mut self, member: MemberName) -> anyhow::Result<()> {
        self.discard_member(member)?;
        self.dir.set_apiservers(|apiservers| apiservers.retain(|index| *index != member.index))
    }

    /// Stops a member, and deletes its files except for its log file.
    pub(super) fn discard_member(&mut self, member: MemberName) -> anyhow::Result<()> {
        self.stop_members(&[member])?;
        let pki = self.dir.pki();
        let files = [self.dir.record(member), pki.join(format!("{member}.crt")), pki.join(format!("{member}.key"))];
        for file in files.iter().filter(|file| file.exists()) {
            std::fs::remove_file(file).with_context(|| format!("removing {}", file.display()))?;
        }
        let data = self.dir.data(member);
        if data.exists() {
            std::fs::remove_dir_all(&data).with_context(|| format!("removing {}", data.display()))?;
        }
        Ok(())
    }
}
