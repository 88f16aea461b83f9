//! Connects to an address as a pod does: through DNS, the node's Service table and the NetworkPolicies.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use squall_manifest_model::items;
use squall_objects::hosts::{ServiceName, has_wrong_domain, is_local, is_misspelling};
use squall_platform::net::TcpStream;
use squall_sim_shell::network::{Connection, Lookup, PodNetwork};
use squall_workload::fact::Premise;
use squall_workload::program::{Address, Call};
use squall_workload::release::Resolver;
use squall_workload::site::Site;

use super::world::{Container, Obstacle, World};
use crate::failure::{Failure, Outcome};
use crate::plan::{Component, MAX_MEMBERS, PLACEHOLDER, Service};

/// A connection that takes longer than this counts as blocked by a NetworkPolicy.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(100);
/// Stands for any host outside the cluster. It is only checked against the NetworkPolicies, and never contacted.
const OUTSIDE_HOST: &str = "example.com";
const DNS_PORT: u16 = 53;
const POLICY_HINT: &str = "Allow the connection in the policies of both pods, and DNS if they restrict egress.";
const PORT_HINT: &str = "Use the port on which the app listens, or configure the app to listen on this one.";

/// The client side of a connection.
#[derive(Clone, Copy)]
pub struct Caller<'a> {
    pub world: &'a World,
    pub network: &'a dyn PodNetwork,
    /// `None` for the test's own client, to which no policy applies.
    pub component: Option<&'a Component>,
    /// The field that contains the address. A short host name is looked up in the namespace of this field's object.
    pub site: &'a Site,
    /// Whether the address is known to refer to a Service of the application.
    pub is_internal: bool,
    /// Whether several workloads are configured with the address. If so, this caller might not use the address.
    pub is_shared: bool,
}

impl Container {
    pub fn caller(&self) -> Caller<'_> {
        Caller {
            world: self.world,
            network: &*self.environment.network,
            component: Some(self.component),
            site: &self.program.site,
            is_internal: true,
            is_shared: false,
        }
    }

    /// Makes a call, and returns the failure, if any.
    pub async fn failure_of(&self, call: &Call) -> Option<Failure> {
        let (obstacle, id) = (self.call(call).await.err()?, self.component.id());
        let failure = obstacle.into_failure(Outcome::RequestsSucceed, call.site.clone(), &id.name);
        Some(Failure { subject: id.clone(), container: Some(self.program.name.clone()), ..failure })
    }

    /// Calls an address from the container's configuration.
    pub async fn call(&self, call: &Call) -> Result<(), Obstacle> {
        let caller =
            Caller { site: &call.site, is_internal: call.is_internal, is_shared: call.is_shared, ..self.caller() };
        caller.connect(&call.address).await.map(drop).map_err(|obstacle| Obstacle {
            key: format!("{} {}", call.setting, obstacle.key),
            text: obstacle.text.replacen(": ", &format!(" ({}): ", call.setting), 1),
            premise: obstacle.premise.and(&call.premise),
            ..obstacle
        })
    }
}

impl<'a> Caller<'a> {
    /// Connects to every pod behind `address`, and returns the pods' own addresses.
    pub async fn connect(self, address: &'a Address) -> Result<Vec<SocketAddr>, Obstacle> {
        let fail = |reason: &str, hint| obstacle(address, reason, hint);
        if is_local(&address.host)
            || address.host == self.network.pod().name
            || address.host == self.network.pod().address.to_string()
        {
            let own = SocketAddr::new(self.network.pod().address, address.port.unwrap_or(0));
            let refused = |_| {
                obstacle(
                    &Address { host: "localhost".to_owned(), ..address.clone() },
                    "no running container of the pod listens there",
                    PORT_HINT,
                )
            };
            return TcpStream::connect(own).await.map(|_| Vec::new()).map_err(refused);
        }
        let Some((name, service)) = self.resolve(address)? else { return self.leave_cluster(address).await };
        let Some(port) = address.port.or(service.tcp_ports.first().copied()) else { return Ok(Vec::new()) };
        if !service.tcp_ports.contains(&port) {
            let old = self.world.plan.old.as_ref().and_then(|old| old.services.get(&name.key()));
            let was_tcp = old.is_some_and(|old| old.tcp_ports.contains(&port));
            if service.other_ports.contains(&port) && !was_tcp {
                return Ok(Vec::new());
            }
            if !service.is_headless {
                let ports = Vec::from_iter(service.tcp_ports.iter().map(u16::to_string)).join(", ");
                let reason = format!("the Service has no such TCP port, only [{ports}]");
                return Err(fail(&reason, "Use a `port` of the Service, or add this one to it."));
            }
        }
        if service.is_external {
            return Ok(Vec::new());
        }
        if let Some((component, premise)) = self.component.zip(service.node_local.as_ref())
            && !service.workloads.contains(component.id())
        {
            let reason = "the Service serves only the nodes that run one of its pods";
            let hint = "Remove `internalTrafficPolicy: Local`, or run the pods of the Service as a DaemonSet.";
            return Err(Obstacle { premise: premise.clone(), ..fail(reason, hint) });
        }
        let pods = self.network.destinations(&name.qualified(), port);
        if pods.is_empty() {
            return Err(self.without_pods(address, service));
        }
        // The port list of a headless Service does not show which ports its clients use. So connect to its pods only if
        // the caller is a workload and `address` includes a port.
        let has_port = !service.is_headless || (self.component.is_some() && address.port.is_some());
        for pod in pods.iter().filter(|_| has_port) {
            let connection = match self.component {
                Some(_) => self.network.connect(&pod.ip().to_string(), pod.port(), CONNECT_TIMEOUT).await,
                None => TcpStream::connect(*pod)
                    .await
                    .map_or(Connection::Refused(*pod), |it| Connection::Open(it.into(), *pod)),
            };
            match connection {
                Connection::Open(..) | Connection::Outside => {}
                Connection::TimedOut(_) if self.world.plan.old.is_none() && self.is_advertised(address, service) => {}
                Connection::TimedOut(_) | Connection::Unknown => return Err(self.blocked(address, "the connection")),
                Connection::Refused(_) => {
                    let refused =
                        fail(&format!("a pod behind the Service does not listen on port {}", pod.port()), PORT_HINT);
                    return Err(Obstacle { depends_on: service.workloads.iter().cloned().collect(), ..refused });
                }
            }
        }
        Ok(pods)
    }

    /// Looks up a host. Returns `None` for a host outside the application, which is assumed to exist.
    pub fn resolve(self, address: &'a Address) -> Result<Option<(ServiceName<'a>, &'static Service)>, Obstacle> {
        let (world, host) = (self.world, address.host.as_str());
        let pod = self.network.pod();
        if host.contains(PLACEHOLDER)
            || host == pod.name
            || pod.aliases.iter().any(|it| it.names.contains(&address.host))
        {
            return Ok(None);
        }
        if self.component.is_some() && self.network.is_lookup_blocked(host) {
            return Err(Obstacle { key: "DNS".to_owned(), ..self.blocked(address, "DNS") });
        }
        let Some(name) = world.plan.hosts.parse(host, &self.site.object.namespace) else { return Ok(None) };
        if has_wrong_domain(host) {
            return Err(obstacle(address, "the name of a Service ends with .svc.cluster.local", "Correct the name."));
        }
        let ordinal = name.pod.and_then(|pod| pod.rsplit('-').next()?.parse::<usize>().ok());
        let service = world.version().services.get(&name.key());
        if ordinal >= Some(MAX_MEMBERS) || (service.is_none() && self.is_assumed(name, address)) {
            return Ok(None);
        }
        if let Some(reason) = self.component.and_then(|component| why_unresolved(component.resolver, host)) {
            let hint = "Set `dnsPolicy` to `ClusterFirst`, or to `ClusterFirstWithHostNet` with `hostNetwork`.";
            return Err(obstacle(address, reason, hint));
        }
        let exists = self.network.look_up(&name.qualified()) != Lookup::Missing;
        let versions = world.plan.old.iter().chain([&world.plan.new]);
        match service.or(versions.filter(|_| exists).find_map(|version| version.services.get(&name.key()))) {
            Some(service) if exists || service.is_external => Ok(Some((name, service))),
            Some(service) => Err(self.without_pods(address, service)),
            None => {
                let similar = world.plan.hosts.similar(name).filter(|_| !address.is_secret);
                let reason = format!(
                    "there is no such Service{}",
                    similar.map(|it| format!(", but there is {it}")).unwrap_or_default()
                );
                Err(obstacle(address, &reason, "Correct the name, or add the Service."))
            }
        }
    }

    /// Decides whether to assume that a Service exists although the manifests lack it. If only the new version needs
    /// the Service, it is reported as a new requirement.
    fn is_assumed(self, name: ServiceName<'_>, address: &Address) -> bool {
        let (world, hosts) = (self.world, &self.world.plan.hosts);
        if world.is_learning() {
            world.state.lock().outside_services.insert(name.key());
        }
        let outside = world.state.lock().outside_services.clone();
        if outside.contains(&name.key()) || hosts.is_provided(name) {
            return true;
        }
        // A missing Service is a mistake if the manifests seem to define every Service in its namespace.
        let is_in_namespace =
            |key: &String| key.split_once('.').is_some_and(|(_, namespace)| namespace == name.namespace);
        let is_complete = world.plan.old.is_some()
            && !outside.iter().any(is_in_namespace)
            && ((self.is_internal && hosts.services.iter().filter(|key| is_in_namespace(key)).count() > 1)
                || hosts.own_namespaces.contains(name.namespace));
        let has_similar = hosts.similar(name).is_some_and(|key| {
            let is_typo = is_misspelling(key, &name.key()) || self.is_internal;
            let fits = |service: &Service| {
                address.port.map_or(is_typo, |port| service.is_headless || service.tcp_ports.contains(&port))
            };
            world.version().services.get(key).is_some_and(fits)
                && (self.is_internal || is_in_namespace(&key.to_owned()))
        });
        if is_complete || has_similar || hosts.services.contains(&name.key()) {
            return false;
        }
        // Without an old version, no requirement is new.
        if world.plan.old.is_none() {
            return true;
        }
        let what = if address.is_secret {
            "a Service that a Secret names".to_owned()
        } else {
            format!("the Service {}", address.host)
        };
        let site = self.component.map_or(self.site, |component| &component.site);
        world.report(Failure { site: self.site.clone(), ..Failure::requirement(site.clone(), &what) });
        true
    }

    /// A connection to a host outside the cluster succeeds unless a NetworkPolicy blocks it.
    async fn leave_cluster(self, address: &Address) -> Result<Vec<SocketAddr>, Obstacle> {
        let Some((component, port)) = self.component.zip(address.port) else { return Ok(Vec::new()) };
        let host = if address.host.parse::<IpAddr>().is_ok() { &address.host } else { OUTSIDE_HOST };
        // If a Service is outside the application, the labels of its pods are unknown. So accept any egress rule that
        // might match them.
        let is_service = self.world.plan.hosts.parse(&address.host, "").is_some();
        if (is_service && may_allow(self.world, component, port))
            || !matches!(self.network.connect(host, port, CONNECT_TIMEOUT).await, Connection::TimedOut(_))
        {
            return Ok(Vec::new());
        }
        let blocked = self.blocked(address, "the connection");
        let is_link = !is_service && [80, 443].contains(&port);
        Err(Obstacle {
            premise: if is_link {
                Premise::only_if("the app calls this address itself")
            } else {
                blocked.premise.clone()
            },
            ..blocked
        })
    }

    /// Returns whether the pods behind an address are configured with it too. Such a setting tells an app its own name,
    /// and is no evidence of a call.
    fn is_advertised(self, address: &Address, service: &Service) -> bool {
        let servers = self.world.version().components.iter().filter(|it| service.workloads.contains(it.id()));
        !service.is_headless
            && servers.flat_map(|it| &it.programs).flat_map(|it| &it.calls).any(|call| call.address == *address)
    }

    fn blocked(self, address: &Address, what: &str) -> Obstacle {
        let premise = match self.is_shared {
            true => Premise::only_if("this workload uses the address, which it shares with others"),
            false => self.world.version().policy_premise.clone(),
        };
        Obstacle { premise, ..obstacle(address, &format!("a NetworkPolicy blocks {what}"), POLICY_HINT) }
    }

    fn without_pods(self, address: &Address, service: &Service) -> Obstacle {
        let reason = if service.workloads.is_empty() {
            "the Service selects no pod"
        } else {
            "no ready pod is behind that address"
        };
        let hint = "Check the selector, the `targetPort` and the traffic policy of the Service, and that its pods can \
                    start without this caller.";
        Obstacle { depends_on: service.workloads.iter().cloned().collect(), ..obstacle(address, reason, hint) }
    }
}

/// Returns why `resolver` cannot look up the Service name `host`; `None` if the lookup works.
fn why_unresolved(resolver: Resolver, host: &str) -> Option<&'static str> {
    match resolver {
        Resolver::Cluster => None,
        Resolver::WithoutSearchDomains if host.contains(".svc.") => None,
        Resolver::WithoutSearchDomains => Some("the `dnsConfig` of the pod lacks the search domains of the cluster"),
        Resolver::Node => Some("the pod uses the DNS of its node, which knows no Services"),
        Resolver::Public => Some("the pod uses public name servers, which know no Services"),
    }
}

/// Returns whether the caller's namespace has an egress rule that might allow a connection to an unknown Service. The
/// Service's pods may listen on any port, so a rule for any port other than DNS might match.
fn may_allow(world: &World, component: &Component, port: u16) -> bool {
    let objects = world.version().objects.iter().filter(|it| it.id.namespace == component.id().namespace);
    objects.flat_map(|policy| items(&policy.json, "/spec/egress")).any(|rule| {
        items(rule, "/ports").len() == 0 || items(rule, "/ports").any(|it| it["port"] == port || it["port"] != DNS_PORT)
    })
}

fn obstacle(address: &Address, reason: &str, hint: &'static str) -> Obstacle {
    let obstacle = Obstacle::new(address.to_string(), format!("cannot reach {address}: {reason}"), hint);
    Obstacle { unreachable: Some(Box::new(address.clone())), ..obstacle }
}
