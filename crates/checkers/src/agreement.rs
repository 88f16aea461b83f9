//! Checks whether all apiservers have the same state.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::try_join_all;
use squall_client::{Client, MemberStatus};
use squall_platform::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Returns the status of all apiservers if they have the same state at the same revision.
pub async fn check_agreement(client: &Client) -> Result<Vec<MemberStatus>, String> {
    let statuses = statuses(client).await?;
    let states: Vec<(u64, u64)> = statuses.iter().map(|status| (status.revision, status.state_hash)).collect();
    if states.windows(2).all(|pair| pair[0] == pair[1]) {
        return Ok(statuses);
    }
    Err(format!("the members differ in (revision, hash): {states:x?}"))
}

/// The result of comparing all apiservers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Comparison {
    /// All apiservers have the same state.
    Same {
        /// The compared revision, which all apiservers have reached.
        revision: u64,
        /// The checksum of the state.
        hash: u64,
        /// The number of compared apiservers.
        members: usize,
    },
    /// The apiservers have different states.
    Different {
        /// The compared revision.
        revision: u64,
        /// The checksum of each apiserver at that revision.
        hashes: Vec<(String, u64)>,
    },
}

/// Compares the running apiservers at the newest revision that all of them have reached. The error names an apiserver
/// that did not respond or that lags too far behind.
pub async fn compare(client: &Client) -> Result<Comparison, String> {
    compare_at_common_revision(&statuses(client).await?)
}

/// Compares the apiservers at a revision that includes every write acknowledged before the call. The error says why they
/// have not all reached one within `timeout`.
pub async fn compare_current(client: &Client, timeout: Duration) -> Result<Comparison, String> {
    compare_members(client, &client.endpoints(), timeout).await
}

/// Like [`compare_current`], for the apiservers with these URLs.
pub async fn compare_members(client: &Client, urls: &[String], timeout: Duration) -> Result<Comparison, String> {
    let deadline = Instant::now() + timeout;
    let mut current = None;
    loop {
        let statuses = statuses_of(client, urls).await?;
        // A member is ready only if a quorum has confirmed that its state is current.
        current = current.or_else(|| statuses.iter().filter(|status| status.ready).map(|status| status.revision).max());
        let problem = match (compare_at_common_revision(&statuses), current) {
            (Ok(same @ Comparison::Same { revision, .. }), Some(current)) if revision >= current => return Ok(same),
            (Ok(different @ Comparison::Different { .. }), _) => return Ok(different),
            (_, None) => "no apiserver has a quorum, so the current state is unknown".to_owned(),
            (_, Some(current)) => {
                format!("not all apiservers have reached revision {current}: {}", revisions(&statuses))
            }
        };
        if Instant::now() >= deadline {
            return Err(problem);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn statuses(client: &Client) -> Result<Vec<MemberStatus>, String> {
    statuses_of(client, &client.endpoints()).await
}

async fn statuses_of(client: &Client, urls: &[String]) -> Result<Vec<MemberStatus>, String> {
    let status =
        async |endpoint: String| client.member_status(&endpoint).await.map_err(|error| format!("{endpoint}: {error}"));
    try_join_all(urls.iter().cloned().map(status)).await
}

fn revisions(statuses: &[MemberStatus]) -> String {
    Vec::from_iter(statuses.iter().map(|status| format!("{} is at {}", status.name, status.revision))).join(", ")
}

fn compare_at_common_revision(statuses: &[MemberStatus]) -> Result<Comparison, String> {
    let recent: Vec<BTreeMap<u64, u64>> = statuses
        .iter()
        .map(|status| status.recent.iter().map(|state| (state.revision, state.state_hash)).collect())
        .collect();
    let Some((first, others)) = recent.split_first() else { return Err("there is no apiserver".to_owned()) };
    let common = first.keys().rev().find(|revision| others.iter().all(|other| other.contains_key(revision)));
    let Some(revision) = common.copied() else {
        return Err(format!("the apiservers are too far apart to be compared: {}", revisions(statuses)));
    };
    let hashes: Vec<(String, u64)> =
        statuses.iter().zip(&recent).map(|(status, recent)| (status.name.clone(), recent[&revision])).collect();
    match hashes.iter().all(|(_, hash)| *hash == hashes[0].1) {
        true => Ok(Comparison::Same { revision, hash: hashes[0].1, members: hashes.len() }),
        false => Ok(Comparison::Different { revision, hashes }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_client::StateAt;

    fn member(name: &str, recent: &[(u64, u64)]) -> MemberStatus {
        let recent =
            recent.iter().map(|(revision, state_hash)| StateAt { revision: *revision, state_hash: *state_hash });
        MemberStatus { name: name.to_owned(), recent: recent.collect(), ..MemberStatus::default() }
    }

    #[test]
    fn members_are_compared_at_common_revision() {
        let same = [member("a", &[(1, 10), (2, 20), (4, 40)]), member("b", &[(1, 10), (2, 20)])];
        let expected = Comparison::Same { revision: 2, hash: 20, members: 2 };
        assert_eq!(compare_at_common_revision(&same), Ok(expected));
        let different = [member("a", &[(1, 10), (2, 20)]), member("b", &[(2, 21)])];
        let hashes = vec![("a".to_owned(), 20), ("b".to_owned(), 21)];
        assert_eq!(compare_at_common_revision(&different), Ok(Comparison::Different { revision: 2, hashes }));
        assert!(compare_at_common_revision(&[member("a", &[(1, 10)]), member("b", &[(2, 20)])]).is_err());
        assert!(compare_at_common_revision(&[]).is_err());
    }
}
