//! Writes a marker to the store, which makes every watch report its progress immediately instead of at its next
//! bookmark.

use squall_api::coordination::v1::Lease;
use squall_api::meta::parse_resource_version;
use squall_client::{Api, Client, Error, Reason};

const NAMESPACE: &str = "default";
const NAME: &str = "squall-marker";
/// The maximum number of attempts when the write conflicts with another.
const MAX_ATTEMPTS: usize = 5;

/// Writes a marker and returns its revision.
///
/// The marker increments `leaseTransitions` of a dedicated Lease. Squall's apiserver treats that as a leader election,
/// and an election makes every watch report its progress.
pub async fn mark(client: &Client) -> Result<u64, Error> {
    let leases: Api<Lease> = Api::new(client.clone(), NAMESPACE);
    let mut last = Error::Config("no marker write was attempted".to_owned());
    for _ in 0..MAX_ATTEMPTS {
        match write(&leases).await {
            Ok(lease) => return Ok(parse_resource_version(&lease.metadata.resource_version)?),
            Err(error) if error.is(Reason::Conflict) || error.is(Reason::AlreadyExists) => last = error,
            Err(error) => return Err(error),
        }
    }
    Err(last)
}

async fn write(leases: &Api<Lease>) -> Result<Lease, Error> {
    match leases.get(NAME).await {
        Ok(mut lease) => {
            let transitions = lease.spec.lease_transitions.unwrap_or(0);
            lease.spec.lease_transitions = Some(transitions.saturating_add(1));
            leases.update(lease).await
        }
        Err(error) if error.is_not_found() => {
            let mut lease = Lease::default();
            lease.metadata.name = NAME.to_owned();
            lease.spec.holder_identity = Some(NAME.to_owned());
            lease.spec.lease_transitions = Some(0);
            leases.create(lease).await
        }
        Err(error) => Err(error),
    }
}
