//! Validates container and pod-level resources.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use squall_proto::core::v1::{PodSpec, ResourceClaim, ResourceRequirements};
use squall_proto::resource::Quantity;

use super::resource_names::{HUGE_PAGES, is_pod_level_resource};
use super::totals::container_totals;
use crate::field::{Errors, Path};
use crate::names;
use crate::quantity::{self, Milli};

type Amounts = BTreeMap<String, Quantity>;
/// A rule for names of resources.
type NameRule = fn(&str, &Path, &mut Errors);

/// The standard unprefixed resource names, including those that containers cannot request.
const STANDARD_RESOURCES: [&str; 20] = [
    "cpu",
    "memory",
    "ephemeral-storage",
    "requests.cpu",
    "requests.memory",
    "requests.ephemeral-storage",
    "limits.cpu",
    "limits.memory",
    "limits.ephemeral-storage",
    "pods",
    "resourcequotas",
    "services",
    "replicationcontrollers",
    "secrets",
    "configmaps",
    "persistentvolumeclaims",
    "storage",
    "requests.storage",
    "services.nodeports",
    "services.loadbalancers",
];
/// The resources that count objects and must be integers.
pub const COUNTED: [&str; 9] = [
    "pods",
    "resourcequotas",
    "services",
    "replicationcontrollers",
    "secrets",
    "configmaps",
    "persistentvolumeclaims",
    "services.nodeports",
    "services.loadbalancers",
];

/// Validates the resources of a container.
pub(super) fn validate(resources: &ResourceRequirements, claims: &BTreeSet<&str>, path: &Path, errors: &mut Errors) {
    validate_amounts(&resources.limits, &resources.requests, container_name, path, errors);
    validate_claims(&resources.claims, claims, &path.child("claims"), errors);
}

/// Validates a pod's overhead.
pub fn validate_overhead(overhead: &Amounts, path: &Path, errors: &mut Errors) {
    validate_amounts(overhead, &Amounts::new(), container_name, path, errors);
}

/// Validates pod-level resources.
pub(super) fn validate_pod(spec: &PodSpec, claims: &BTreeSet<&str>, path: &Path, errors: &mut Errors) {
    let Some(resources) = &spec.resources else { return };
    let path = path.child("resources");
    if spec.os.as_ref().is_some_and(|os| os.name == "windows") {
        errors.forbidden(&path, "may not be set for a windows pod");
        return;
    }
    if !resources.claims.is_empty() {
        errors.forbidden(&path.child("claims"), "claims may not be set for Resources at pod-level");
    }
    validate_amounts(&resources.limits, &resources.requests, pod_level_name, &path, errors);
    validate_claims(&resources.claims, claims, &path.child("claims"), errors);
    validate_sums(spec, resources, &path, errors);
}

fn validate_amounts(limits: &Amounts, requests: &Amounts, name: NameRule, path: &Path, errors: &mut Errors) {
    let limits_path = path.child("limits");
    let requests_path = path.child("requests");
    for (resource, amount) in limits {
        let path = limits_path.key(resource);
        name(resource, &path, errors);
        validate_amount(resource, amount, &path, errors);
        validate_page_size(resource, amount, &path, errors);
    }
    for (resource, amount) in requests {
        let path = requests_path.key(resource);
        name(resource, &path, errors);
        validate_amount(resource, amount, &path, errors);
        validate_page_size(resource, amount, &path, errors);
        match limits.get(resource) {
            Some(limit) => {
                compare(resource, amount, limit, &requests_path, errors);
            }
            None if !may_overcommit(resource) => {
                errors.required(&limits_path, "Limit must be set for non overcommitable resources");
            }
            None => {}
        }
    }
    let resources: HashSet<&str> = limits.keys().chain(requests.keys()).map(String::as_str).collect();
    let has_huge_pages = resources.iter().any(|resource| resource.starts_with(HUGE_PAGES));
    if has_huge_pages && !resources.contains("cpu") && !resources.contains("memory") {
        errors.forbidden(path, "HugePages require cpu or memory");
    }
}

/// Validates a quantity. It must not be negative, and must be an integer for a counted resource.
pub fn validate_amount(resource: &str, amount: &Quantity, path: &Path, errors: &mut Errors) {
    errors.quantity(path, amount);
    let Some(Milli(value)) = quantity::parse(amount) else { return };
    let is_whole = value.checked_rem(1_000) == Some(0);
    if !is_whole && (COUNTED.contains(&resource) || is_extended(resource)) {
        errors.invalid(path, &amount.string, "must be an integer");
    }
}

fn validate_page_size(resource: &str, amount: &Quantity, path: &Path, errors: &mut Errors) {
    if let Some(size) = resource.strip_prefix(HUGE_PAGES)
        && let Some(Milli(value)) = quantity::parse(amount)
        && !is_multiple(value, size)
    {
        let detail = format!("{} is not positive integer multiple of {resource}", amount.string);
        errors.invalid(path, &amount.string, &detail);
    }
}

/// Returns whether an amount is a multiple of the huge page size `size`.
fn is_multiple(amount: i128, size: &str) -> bool {
    let size = quantity::parse(&Quantity { string: size.to_owned() }).map_or(0, |Milli(size)| size);
    size > 0 && size.checked_rem(1_000) == Some(0) && amount.checked_rem(size) == Some(0)
}

fn compare(resource: &str, request: &Quantity, limit: &Quantity, path: &Path, errors: &mut Errors) {
    let (Some(Milli(requested)), Some(Milli(max))) = (quantity::parse(request), quantity::parse(limit)) else { return };
    let relation = match requested.cmp(&max) {
        std::cmp::Ordering::Equal => return,
        _ if !may_overcommit(resource) => "equal to",
        std::cmp::Ordering::Greater => "less than or equal to",
        std::cmp::Ordering::Less => return,
    };
    let detail = format!("must be {relation} {resource} limit of {}", limit.string);
    errors.invalid(path, &request.string, &detail);
}

/// Returns whether a resource is native to Kubernetes: unprefixed or under `kubernetes.io/`.
fn is_native(resource: &str) -> bool {
    !resource.contains('/') || resource.contains("kubernetes.io/")
}

/// Returns whether a resource is an extended resource, such as `example.com/gpu`.
pub fn is_extended(resource: &str) -> bool {
    !is_native(resource)
        && !resource.starts_with("requests.")
        && names::qualified_name(&format!("requests.{resource}")).is_empty()
}

/// Whether limits may be higher than requests.
#[must_use]
pub fn may_overcommit(resource: &str) -> bool {
    is_native(resource) && !resource.starts_with(HUGE_PAGES)
}

/// Validates a resource name and returns whether it is valid.
pub fn resource_name(resource: &str, path: &Path, errors: &mut Errors) -> bool {
    let problems = names::qualified_name(resource);
    let is_known = resource.contains('/')
        || STANDARD_RESOURCES.contains(&resource)
        || [HUGE_PAGES, "requests.hugepages-"].iter().any(|prefix| resource.starts_with(prefix));
    if problems.is_empty() && !is_known {
        errors.invalid(path, &resource, "must be a standard resource type or fully qualified");
        return false;
    }
    for problem in &problems {
        errors.invalid(path, &resource, problem);
    }
    problems.is_empty()
}

/// Validates the name of a resource that a container requests.
pub fn container_name(resource: &str, path: &Path, errors: &mut Errors) {
    resource_name(resource, path, errors);
    let is_standard = ["cpu", "memory", "ephemeral-storage"].contains(&resource) || resource.starts_with(HUGE_PAGES);
    if !resource.contains('/') && !is_standard {
        errors.invalid(path, &resource, "must be a standard resource for containers");
    } else if !is_native(resource) && !is_extended(resource) {
        errors.invalid(path, &resource, "doesn't follow extended resource name standard");
    }
}

fn pod_level_name(resource: &str, path: &Path, errors: &mut Errors) {
    if resource_name(resource, path, errors) && !is_pod_level_resource(resource) {
        errors.not_supported(path, &resource, &["cpu", HUGE_PAGES, "memory"]);
    }
}

fn validate_claims(claims: &[ResourceClaim], known: &BTreeSet<&str>, path: &Path, errors: &mut Errors) {
    // `whole` has the claims that are referenced without a request name. `partly` has the claims that are referenced
    // with one, and `parts` has those (claim, request) pairs.
    let mut whole = HashSet::new();
    let mut partly = HashSet::new();
    let mut parts = HashSet::new();
    for (index, claim) in claims.iter().enumerate() {
        let path = path.index(index);
        let name = claim.name.as_str();
        if name.is_empty() {
            errors.required(&path, "");
            continue;
        }
        if whole.contains(name) {
            errors.duplicate(&path, &name);
        } else if claim.request.is_empty() {
            if partly.contains(name) {
                errors.duplicate(&path, &name);
            }
            whole.insert(name);
        } else {
            errors.named(&path.child("request"), &claim.request, names::dns1123_label);
            if !parts.insert((name, claim.request.as_str())) {
                errors.duplicate(&path, &format!("{name}/{}", claim.request));
            }
            partly.insert(name);
        }
        if !known.contains(name) {
            let names = known.iter().copied().collect::<Vec<_>>().join(", ");
            let list = if known.is_empty() { " which is empty".to_owned() } else { format!(": {names}") };
            errors.not_found_because(
                &path,
                name,
                &format!("must be one of the names in pod.spec.resourceClaims{list}"),
            );
        }
    }
}

/// Validates that pod-level requests cover the sum of the container requests, and that no container limit exceeds the
/// pod-level limit.
fn validate_sums(spec: &PodSpec, resources: &ResourceRequirements, path: &Path, errors: &mut Errors) {
    let requests = container_totals(spec, |resources| &resources.requests, &[]);
    let mut limits = container_totals(spec, |resources| &resources.limits, &[]);
    limits.retain(|resource, _| resource.starts_with(HUGE_PAGES));
    for (side, sums, amounts) in [("requests", requests, &resources.requests), ("limits", limits, &resources.limits)] {
        for (resource, sum) in sums {
            if let Some(amount) = amounts.get(resource)
                && quantity::parse(amount).is_some_and(|amount| amount < sum)
            {
                let sum = format_amount(resource, sum);
                let detail = format!("must be greater than or equal to aggregate container {side} of {sum}");
                errors.invalid(&path.child(side).key(resource), &amount.string, &detail);
            }
        }
    }
    for (index, container) in spec.containers.iter().enumerate() {
        for (resource, amount) in &container.resources.limits {
            let Some(max) = resources.limits.get(resource) else { continue };
            if quantity::parse(amount) > quantity::parse(max) {
                let path = path.child("containers").index(index).key(resource).child("limits");
                let detail = format!("must be less than or equal to pod limits of {}", max.string);
                errors.invalid(&path, &amount.string, &detail);
            }
        }
    }
}

fn format_amount(resource: &str, amount: Milli) -> String {
    if resource == "cpu" { quantity::decimal(amount) } else { quantity::binary(amount) }
}

/// Applies defaults to pod-level resources, if any are set. Huge page limits default to the sum of the container
/// limits. Requests default to the sum of the container requests, or else to the pod-level limits.
pub(super) fn set_pod_defaults(spec: &mut PodSpec) {
    let Some(mut resources) = spec.resources.take() else { return };
    if !resources.limits.is_empty() || !resources.requests.is_empty() {
        let sums = container_totals(spec, |each| &each.limits, &[]);
        for (name, sum) in sums.into_iter().filter(|(name, _)| name.starts_with(HUGE_PAGES)) {
            if !resources.requests.contains_key(name) && !resources.limits.contains_key(name) {
                resources.limits.insert(name.to_owned(), Quantity { string: format_amount(name, sum) });
            }
        }
    }
    if !resources.limits.is_empty() {
        let sums = container_totals(spec, |each| &each.requests, &[]);
        for (name, sum) in sums.into_iter().filter(|(name, _)| is_pod_level_resource(name) && may_overcommit(name)) {
            let requested = || Quantity { string: format_amount(name, sum) };
            resources.requests.entry(name.to_owned()).or_insert_with(requested);
        }
        for (name, amount) in resources.limits.iter().filter(|(name, _)| is_pod_level_resource(name)) {
            resources.requests.entry(name.clone()).or_insert_with(|| amount.clone());
        }
    }
    spec.resources = Some(resources);
}
