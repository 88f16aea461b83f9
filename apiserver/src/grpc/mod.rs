//! The gRPC services of an apiserver.

mod access;
mod admin;
mod aggregated;
mod fields;
mod objects;
mod standard;
mod status;
mod writes;

use squall_server::identity::Caller;
use tonic::{Request, Status};

use crate::handlers::Handlers;
use crate::registry::Registry;

pub use access::AccessService;
pub use admin::AdminService;
pub use objects::ObjectsService;
pub use standard::with_standard_services;
pub(crate) use status::status;

/// Returns the authenticated caller of a request, or the anonymous caller.
fn caller_of<T>(request: &Request<T>) -> Caller {
    request.extensions().get().cloned().unwrap_or_else(Caller::anonymous)
}

/// Returns the handlers for the request's caller, or for the user that the caller impersonates.
fn handlers_of<T>(registry: &Registry, request: &Request<T>) -> Result<Handlers, Status> {
    let handlers = Handlers::new(registry.clone(), caller_of(request));
    handlers.for_request(request.metadata().as_ref()).map_err(status)
}

/// Allows only callers in the group `system:masters`, which contains the administrators and the other apiservers.
pub fn masters_only(request: Request<()>) -> Result<Request<()>, Status> {
    require_caller(request, Caller::is_master, "is not in the group \"system:masters\"")
}

/// Allows only the other members of the Raft group, which are the cluster's apiservers. Even administrators are
/// rejected.
pub fn members_only(request: Request<()>) -> Result<Request<()>, Status> {
    require_caller(request, Caller::is_member, "is not a member of the apiserver Raft group")
}

fn require_caller(request: Request<()>, is_allowed: fn(&Caller) -> bool, reason: &str) -> Result<Request<()>, Status> {
    let caller = caller_of(&request);
    if is_allowed(&caller) {
        return Ok(request);
    }
    let detail = format!("User {:?} {reason}", caller.user());
    Err(status(squall_api::Error::access_denied("", "", "", &detail)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raft_requires_member_and_admin_requires_master() {
        let admin = Caller::new("admin", &["system:masters"]);
        let kubelet = Caller::new("system:node:node-0", &["system:nodes"]);
        for (caller, may_use_raft, may_administer) in [
            (Caller::member(), true, true),
            (admin, false, true),
            (kubelet, false, false),
            (Caller::anonymous(), false, false),
        ] {
            let request = || {
                let mut request = Request::new(());
                request.extensions_mut().insert(caller.clone());
                request
            };
            assert_eq!(members_only(request()).is_ok(), may_use_raft, "{caller:?}");
            assert_eq!(masters_only(request()).is_ok(), may_administer, "{caller:?}");
        }
    }
}
