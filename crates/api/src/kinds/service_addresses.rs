//! Defaults and validation of a Service's cluster IPs and IP families.
//!
//! Squall allocates only IPv4 addresses. Unlike a single-stack Kubernetes cluster, it accepts Services that ask for
//! IPv6, so that the manifests of any cluster can be tested.

use std::collections::HashSet;
use std::net::IpAddr;

use squall_proto::core::v1::ServiceSpec;

use crate::addresses;
use crate::field::{Errors, Path};

const SINGLE_STACK: &str = "SingleStack";

/// Fills in `clusterIPs`, `ipFamilyPolicy` and `ipFamilies` on create, or on update if `old` is set.
pub(super) fn prepare(spec: &mut ServiceSpec, old: Option<&ServiceSpec>) {
    // A client that predates dual-stack Services sets only `clusterIP`.
    let is_list_stale = old.is_some_and(|old| old.cluster_ip != spec.cluster_ip && old.cluster_ips == spec.cluster_ips);
    if is_list_stale || spec.cluster_ips.is_empty() {
        spec.cluster_ips = Some(spec.cluster_ip.clone()).filter(|ip| !ip.is_empty()).into_iter().collect();
    }
    if spec.r#type == "ExternalName" {
        // An unsupported value stays, so that validation reports it.
        spec.internal_traffic_policy.take_if(|policy| matches!(policy.as_str(), "Cluster" | "Local"));
        return;
    }
    // The user manages the endpoints of such a Service, and they may be of either family.
    let is_manual = spec.cluster_ip == "None" && spec.selector.is_empty();
    let default = if is_manual { "RequireDualStack" } else { SINGLE_STACK };
    let default = old.and_then(|old| old.ip_family_policy.as_deref()).unwrap_or(default);
    let is_single = spec.ip_family_policy.get_or_insert_with(|| default.to_owned()) == SINGLE_STACK;
    if is_single && old.is_some_and(|old| old.ip_families == spec.ip_families) {
        spec.ip_families.truncate(1);
    }
    if spec.ip_families.is_empty() {
        spec.ip_families.push("IPv4".to_owned());
    }
    if is_manual
        && !is_single
        && let [first] = spec.ip_families.as_slice()
    {
        let other = if first == "IPv4" { "IPv6" } else { "IPv4" };
        spec.ip_families.push(other.to_owned());
    }
}

/// Validates the cluster IPs and IP families.
pub(super) fn validate(spec: &ServiceSpec, errors: &mut Errors) {
    if spec.r#type == "ExternalName" {
        return;
    }
    let path = Path::new("spec");
    let mut found = Errors::default();
    validate_addresses(spec, &path, &mut found);
    validate_families(spec, &path.child("clusterIPs"), &mut found);
    if found.is_empty() && spec.ip_family_policy.as_deref() == Some(SINGLE_STACK) {
        for (name, list) in [("cluster IPs", &spec.cluster_ips), ("IP families", &spec.ip_families)] {
            if list.len() > 1 {
                let detail =
                    format!("must be 'RequireDualStack' or 'PreferDualStack' when multiple {name} are specified");
                found.invalid(&path.child("ipFamilyPolicy"), &SINGLE_STACK, &detail);
            }
        }
    }
    errors.append(found);
}

fn validate_addresses(spec: &ServiceSpec, path: &Path, errors: &mut Errors) {
    let addresses_path = path.child("clusterIPs");
    match (spec.cluster_ip.as_str(), spec.cluster_ips.first()) {
        ("", Some(_)) => {
            let detail = "must be empty when `clusterIP` is not specified";
            errors.invalid(&addresses_path, &spec.cluster_ips, detail);
        }
        ("", None) => {}
        (_, None) => errors.required(&addresses_path, ""),
        (address, Some(first)) if first != address => {
            errors.invalid(&addresses_path, &spec.cluster_ips, "first value must match `clusterIP`");
        }
        _ => {}
    }
    let mut seen = HashSet::new();
    for (index, family) in spec.ip_families.iter().enumerate() {
        let path = path.child("ipFamilies").index(index);
        errors.one_of(&path, family, &["IPv4", "IPv6"]);
        if !seen.insert(family) {
            errors.duplicate(&path, family);
        }
    }
    if let Some(policy) = &spec.ip_family_policy {
        errors.one_of(&path.child("ipFamilyPolicy"), policy, &["PreferDualStack", "RequireDualStack", "SingleStack"]);
    }
    for (index, address) in spec.cluster_ips.iter().enumerate() {
        if index == 0 && address == "None" {
            if spec.cluster_ips.len() > 1 {
                errors.invalid(&addresses_path, &spec.cluster_ips, "'None' must be the first and only value");
            }
        } else {
            addresses::validate(address, &addresses_path.index(index), errors);
        }
    }
    if spec.cluster_ips.len() > 2 {
        errors.invalid(&addresses_path, &spec.cluster_ips, "may only hold up to 2 values");
    }
}

/// Validates that the cluster IPs are of the declared families.
fn validate_families(spec: &ServiceSpec, path: &Path, errors: &mut Errors) {
    let is_ipv6: Vec<Option<bool>> =
        spec.cluster_ips.iter().map(|ip| Some(ip.parse::<IpAddr>().ok()?.is_ipv6())).collect();
    if is_ipv6.contains(&None) {
        return;
    }
    addresses::validate_dual_stack(&is_ipv6, &spec.cluster_ips, "IP", path, errors);
    for (index, (ip, family)) in spec.cluster_ips.iter().zip(&spec.ip_families).enumerate() {
        if matches!((family.as_str(), ip.contains(':')), ("IPv4", true) | ("IPv6", false)) {
            let detail = format!("expected an {family} value as indicated by `ipFamilies[{index}]`");
            errors.invalid(&path.index(index), ip, &detail);
        }
    }
}
