//! The call graph of an application, with the calls that fail.

use std::collections::BTreeMap;

use squall_objects::ObjectId;

use crate::failure::Failure;
use crate::plan::Plan;

/// One end of a call.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peer {
    /// A workload, a Job, a Service or a route.
    Object(ObjectId),
    /// An address that leads to no workload of the application.
    Address(String),
}

/// The calls from one object to a peer.
#[derive(Debug, Clone)]
pub struct Connection {
    pub caller: Peer,
    pub callee: Peer,
    /// What goes wrong, if a call fails.
    pub failure: Option<String>,
}

impl Plan {
    /// Returns the connections of the new version. A Service or an unknown address is included only if it is one end of
    /// a failed call.
    #[must_use]
    pub fn connections(&self, failures: &[Failure]) -> Vec<Connection> {
        let components = self.new.components.iter().filter(|component| component.pods > 0);
        let calls = components.flat_map(|component| {
            component.programs.iter().flat_map(|program| &program.calls).map(|call| (component.id(), &call.address))
        });
        let entries = self.new.entries.iter().map(|entry| (&entry.site.object, &entry.address));
        let mut found = BTreeMap::new();
        for (caller, address) in calls.chain(entries).filter(|(caller, _)| !caller.is("Service")) {
            found.extend(self.workloads_at(&address.host, caller).into_iter().map(|callee| ((caller, callee), None)));
        }
        for failure in failures {
            let callees = self.callees_of(failure).into_iter();
            found.extend(callees.map(|callee| ((&failure.subject, callee), Some(failure.message.clone()))));
        }
        let connections = found.into_iter().map(|((caller, callee), failure)| Connection {
            caller: Peer::Object(caller.clone()),
            callee,
            failure,
        });
        connections.filter(|connection| connection.caller != connection.callee).collect()
    }

    /// Returns the peers that the subject of a failure needs but cannot use.
    fn callees_of(&self, failure: &Failure) -> Vec<Peer> {
        let Some(address) = failure.unreachable.as_ref().filter(|_| failure.depends_on.is_empty()) else {
            return failure.depends_on.iter().cloned().map(Peer::Object).collect();
        };
        let workloads = self.workloads_at(address.split(':').next().unwrap_or_default(), &failure.subject);
        if workloads.is_empty() { vec![Peer::Address(address.clone())] } else { workloads }
    }

    fn workloads_at(&self, host: &str, caller: &ObjectId) -> Vec<Peer> {
        let service = self.hosts.find(host, &caller.namespace).and_then(|key| self.new.services.get(&key));
        service.into_iter().flat_map(|service| &service.workloads).cloned().map(Peer::Object).collect()
    }
}
