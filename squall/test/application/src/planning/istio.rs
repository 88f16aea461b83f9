//! Finds the destinations that Istio resolves differently from a pod. See `ResolveShortnameToFQDN` in
//! `pilot/pkg/model/config.go`, and `pilot/pkg/networking/core/route/route.go`, in istio/istio.

use serde_json::Value;
use squall_manifest_files::target::Document;
use squall_manifest_model::{items, text};
use squall_objects::ObjectId;
use squall_objects::hosts::Hosts;
use squall_workload::fact::Premise;
use squall_workload::site::Site;

use super::rendered::Rendered;
use crate::failure::{Failure, Outcome};

/// Reports a destination of the `VirtualService` `route` that means a Service, but for which Istio finds no backend.
pub fn without_backend(
    route: &Document,
    site: &Site,
    destination: &Value,
    release: &Rendered<'_>,
    hosts: &Hosts,
) -> Option<Failure> {
    let host = text(destination, "/host");
    let name = hosts.parse(host, &site.object.namespace)?;
    let service = release.objects.get(&ObjectId::built_in("Service", name.namespace, name.name))?.content.service()?;
    let of_kind =
        |kind| release.model.target.documents.iter().filter(move |it| it.kind() == kind && it.group() == route.group());
    let failure = |key: &str, cause: &str, hint: &str| {
        Failure::new(
            Outcome::RequestsSucceed,
            site.join("/host"),
            format!("{key} {host}"),
            format!("requests to {host} fail, because {cause}"),
            hint,
        )
    };
    let has_entry = of_kind("ServiceEntry").flat_map(|it| items(&it.json, "/spec/hosts")).any(|it| it == host);
    if host.contains('.') && !host.contains(".svc.") && !has_entry {
        let hint = format!("Write {}.", name.qualified());
        return Some(failure("host", "Istio does not expand a host with a dot", &hint).resting_on(Premise::presumed()));
    }
    // If the Service has several ports, Istio takes the one on which the request arrived.
    let gateways = Vec::from_iter(
        items(&route.json, "/spec/gateways")
            .filter_map(|it| it.as_str()?.rsplit('/').next())
            .filter(|it| *it != "mesh"),
    );
    let servers =
        of_kind("Gateway").filter(|it| gateways.contains(&it.name())).flat_map(|it| items(&it.json, "/spec/servers"));
    let listeners =
        Vec::from_iter(servers.filter(|it| it["tls"]["httpsRedirect"] != true).map(|it| &it["port"]["number"]));
    let is_served = service.ports.iter().any(|own| listeners.iter().any(|port| **port == own.port));
    (destination["port"].is_null() && service.ports.len() > 1 && !gateways.is_empty() && !is_served).then(|| {
        let premise = if listeners.is_empty() {
            Premise::only_if("the Gateway listens on no port of the Service")
        } else {
            Premise::presumed()
        };
        failure(
            "port",
            "its Service has several ports and the route names none",
            "Set `port.number` in the destination.",
        )
        .resting_on(premise)
    })
}
