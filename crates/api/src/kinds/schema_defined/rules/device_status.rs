//! Validates the status of a ResourceClaim: its allocation, its consumers and the statuses of its devices.

use std::collections::{BTreeSet, HashSet};

use serde_json::Value;
use squall_proto::core::v1::NodeSelector;

use super::super::device_id;
use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{conditions, immutable, required, required_one_of};
use super::devices::{self, MAX_ITEMS, Requests, each};
use crate::addresses::Range;
use crate::field::Errors;
use crate::kinds::pod_spec::validate_node_selector;
use crate::kinds::pod_spec::volumes::claim::driver_name;
use crate::names;

const MAX_CONSUMERS: usize = 256;
const MAX_CONFIGURATIONS: usize = 64;
const MAX_CONDITIONS: usize = 8;
const MAX_ADDRESSES: usize = 16;

pub(super) fn validate(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    consumers(new, old, errors);
    let allocated = device_id::allocated(new);
    let mut seen = BTreeSet::new();
    for device in new.field("status").child("devices").items() {
        device_status(&device, errors);
        let id = device_id::of(device.value);
        if !allocated.contains(&id) {
            errors.invalid(&device.path, &id, "must be an allocated device in the claim");
        }
        if let Some(id) = seen.replace(id) {
            errors.duplicate(&device.path, &id);
        }
    }
    let [result, before] = [new, old].map(|claim| claim.field("status").child("allocation"));
    if result.is_set() && before.is_set() {
        immutable(&result, &before, errors);
    } else {
        allocation(&result, &devices::request_names(&new.field("spec").child("devices").child("requests")), errors);
    }
}

fn consumers(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    let [list, before] = [new, old].map(|claim| claim.field("status").child("reservedFor"));
    each(&list, MAX_CONSUMERS, errors, |consumer, errors| {
        for field in ["resource", "name", "uid"] {
            required(&consumer.child(field), "", errors);
        }
    });
    devices::unique_by(&list, "uid", errors);
    let known: HashSet<&Value> = before.items().map(|consumer| consumer.value).collect();
    if list.len() > 0 && new.at("status.allocation").is_none() {
        errors.forbidden(&list.path, "may not be specified when `allocated` is not set");
    } else if new.metadata.deletion_timestamp.is_some() && list.items().any(|consumer| !known.contains(consumer.value))
    {
        let detail = "new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set";
        errors.forbidden(&list.path, detail);
    }
}

fn allocation(result: &FieldRef<'_>, requests: &Requests<'_>, errors: &mut Errors) {
    each(&result.child("devices").child("results"), MAX_ITEMS, errors, |device, errors| {
        devices::reference(&device.child("request"), requests, errors);
        identity(device, errors);
        devices::binding_conditions(device, errors);
    });
    each(&result.child("devices").child("config"), MAX_CONFIGURATIONS, errors, |config, errors| {
        required_one_of(&config.child("source"), &["FromClaim", "FromClass"], errors);
        devices::references(&config.child("requests"), requests, errors);
        devices::configuration(config, errors);
    });
    let nodes = result.child("nodeSelector");
    if let Some(selector) = nodes.typed::<NodeSelector>() {
        validate_node_selector(&selector, &nodes.path, errors);
    }
}

/// Validates the fields that identify a device.
fn identity(device: &FieldRef<'_>, errors: &mut Errors) {
    let [driver, pool, name, share] = ["driver", "pool", "device", "shareID"].map(|field| device.child(field));
    driver_name(driver.text(), &driver.path, errors);
    devices::pool_name(&pool, errors);
    errors.named(&name.path, name.text(), names::dns1123_label);
    let is_uuid = share.text().split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && share.text().chars().all(|c| matches!(c, '0'..='9' | 'a'..='f' | '-'));
    if share.is_set() && !is_uuid {
        let detail = "uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase \
                      hexadecimal characters";
        errors.invalid(&share.path, share.value, detail);
    }
}

fn device_status(device: &FieldRef<'_>, errors: &mut Errors) {
    identity(device, errors);
    let [list, data, network] = ["conditions", "data", "networkData"].map(|field| device.child(field));
    if list.len() > MAX_CONDITIONS {
        errors.too_many(&list.path, list.len(), MAX_CONDITIONS);
    }
    conditions(&list, errors);
    if data.is_set() {
        devices::json_object(&data, errors);
    }
    for (name, max) in [("interfaceName", 256), ("hardwareAddress", 128)] {
        let field = network.child(name);
        errors.max_bytes(&field.path, field.text().len(), max);
    }
    each(&network.child("ips"), MAX_ADDRESSES, errors, |address, errors| {
        if Range::parse(address.text()).is_none() {
            let detail = "must be a valid address in CIDR form, (e.g. 10.9.8.7/24 or 2001:db8::1/64)";
            errors.invalid(&address.path, address.value, detail);
        }
    });
    devices::unique(&network.child("ips"), errors);
}
