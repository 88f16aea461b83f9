//! Validates NetworkPolicies, ServiceCIDRs and IPAddresses.

use squall_proto::intstr::IntOrString;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, name, one_of, required, required_name, selector};
use crate::addresses::{self, Range};
use crate::field::Errors;
use crate::names;

pub(super) fn policy(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    const TYPES: [&str; 2] = ["Ingress", "Egress"];
    let spec = new.field("spec");
    selector(&spec.child("podSelector"), errors);
    for (direction, peers) in [("ingress", "from"), ("egress", "to")] {
        for rule in spec.child(direction).items() {
            rule.child("ports").items().for_each(|port| policy_port(&port, errors));
            rule.child(peers).items().for_each(|peer| policy_peer(&peer, errors));
        }
    }
    let types = spec.child("policyTypes");
    if types.len() > TYPES.len() {
        return errors.invalid(&types.path, types.value, "may not specify more than two policyTypes");
    }
    types.items().for_each(|policy_type| errors.one_of(&policy_type.path, policy_type.text(), &TYPES));
}

fn policy_port(port: &FieldRef<'_>, errors: &mut Errors) {
    one_of(&port.child("protocol"), &["TCP", "UDP", "SCTP"], errors);
    let first = port.child("port");
    let last = port.child("endPort");
    match first.typed::<IntOrString>().map(|port| (port.as_int(), port)) {
        None if last.is_set() => {
            errors.invalid(&last.path, last.value, "may not be specified when `port` is not specified");
        }
        None => {}
        Some((Some(number), _)) => {
            errors.in_range(&first.path, number.into(), 1..=65_535);
            if last.is_set() {
                if last.number() < number.into() {
                    // Kubernetes reports the value of `port` here.
                    errors.invalid(&last.path, &number, "must be greater than or equal to `port`");
                }
                errors.in_range(&last.path, last.number(), 1..=65_535);
            }
        }
        Some((None, port)) => {
            if last.is_set() {
                errors.invalid(&last.path, last.value, "may not be specified when `port` is non-numeric");
            }
            errors.named(&first.path, port.as_str().unwrap_or_default(), names::port_name);
        }
    }
}

fn policy_peer(peer: &FieldRef<'_>, errors: &mut Errors) {
    let pods = peer.child("podSelector");
    let namespaces = peer.child("namespaceSelector");
    let block = peer.child("ipBlock");
    selector(&pods, errors);
    selector(&namespaces, errors);
    if block.is_set() {
        address_block(&block, errors);
    }
    let selectors = pods.is_set() || namespaces.is_set();
    match (selectors, block.is_set()) {
        (false, false) => errors.required(&peer.path, "must specify a peer"),
        (true, true) => errors.forbidden(&peer.path, "may not specify both ipBlock and another peer"),
        _ => {}
    }
}

fn address_block(block: &FieldRef<'_>, errors: &mut Errors) {
    let range = block.child("cidr");
    if !required(&range, "", errors) {
        return;
    }
    addresses::validate_range(range.text(), &range.path, errors);
    let Some(whole) = Range::parse(range.text()) else { return };
    for except in block.child("except").items() {
        addresses::validate_range(except.text(), &except.path, errors);
        if Range::parse(except.text()).is_some_and(|part| !whole.strictly_contains(&part)) {
            errors.invalid(&except.path, except.value, "must be a strict subset of `cidr`");
        }
    }
}

pub(super) fn range(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    const IMMUTABLE: &str = "field is immutable";
    let ranges = new.field("spec").child("cidrs");
    let Some(old) = old else { return service_ranges(&ranges, errors) };
    let before = old.field("spec").child("cidrs");
    let is_extended = before.len() == 1 && ranges.len() == 2;
    if !is_extended && before.len() != ranges.len() {
        return errors.invalid(&ranges.path, ranges.value, IMMUTABLE);
    }
    for (range, before) in ranges.items().zip(before.items()) {
        immutable(&range, &before, errors);
    }
    if is_extended {
        service_ranges(&ranges, errors);
    }
}

fn service_ranges(ranges: &FieldRef<'_>, errors: &mut Errors) {
    if !required(ranges, "at least one CIDR required", errors) {
        return;
    }
    if ranges.len() > 2 {
        // Kubernetes prints the whole internal struct.
        let value = serde_json::json!({"CIDRs": ranges.value}).to_string();
        return errors.invalid_text(&ranges.path, value, "may only hold up to 2 values");
    }
    let families: Vec<bool> =
        ranges.items().filter_map(|range| addresses::validate_range(range.text(), &range.path, errors)).collect();
    if let [one, other] = families.as_slice()
        && one == other
    {
        let detail = "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64";
        errors.invalid(&ranges.path, ranges.value, detail);
    }
}

pub(super) fn address(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let parent = new.field("spec").child("parentRef");
    if let Some(old) = old {
        immutable(&parent, &old.field("spec").child("parentRef"), errors);
    }
    if !parent.is_set() {
        return errors.required(&parent.path, "");
    }
    name(&parent.child("group"), names::dns1123_subdomain, errors);
    required_name(&parent.child("resource"), names::path_segment, errors);
    required_name(&parent.child("name"), names::path_segment, errors);
    name(&parent.child("namespace"), names::path_segment, errors);
}
