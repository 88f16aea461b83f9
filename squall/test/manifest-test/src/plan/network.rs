//! The objects through which requests reach the pods of the test cluster.
//!
//! Routes (such as Ingresses) are not deployed. Instead, each workload gets its own *edge*: a proxy that imitates the
//! ingress controller or load balancer. The edge has the route's settings, but sends every request to the workload's
//! Service. A route's redirects, authentication, TLS and other backends are left out, so they can neither fail a
//! request nor send it to a host outside the test. An edge also cannot affect the pods of another workload.
//!
//! NetworkPolicies are not deployed either, because the edge has no namespace or address that they could match. Squall
//! evaluates the policies from the manifests instead.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use squall_manifest_model::{Model, Service, Workload};

use super::batch::Batch;
use super::images;
use crate::check::Check;

/// The only port on which the simulated pod of a Job listens.
pub const JOB_PORT: i32 = 28_999;

/// Returns the Services of a batch. If a Service selects the pods of a Job by mistake, also returns a simulated Job.
pub fn objects(model: &Model, batch: &Batch, check: Check) -> Vec<Value> {
    let services: BTreeSet<usize> = match model.has_real_containers() {
        false => batch.workloads(model).flat_map(|workload| workload.services.iter().copied()).collect(),
        true => (0..model.services.len()).collect(),
    };
    let mut objects: Vec<Value> = services.iter().map(|index| adapted_service(&model.services[*index])).collect();
    if check == Check::Rollout && !model.has_real_containers() {
        objects.extend(job_stand_ins(model, batch));
    }
    objects
}

/// Returns a Service without the annotations, addresses, node ports and load balancer of the user's cluster.
pub fn adapted_service(service: &Service) -> Value {
    let ports = service.spec.ports.iter().map(
        |port| json!({"name": port.name, "protocol": port.protocol, "port": port.port, "targetPort": port.target_port}),
    );
    let mut spec = json!({"selector": service.spec.selector, "ports": ports.collect::<Vec<_>>()});
    if service.is_headless() {
        spec["clusterIP"] = "None".into();
    }
    if service.spec.publish_not_ready_addresses {
        spec["publishNotReadyAddresses"] = true.into();
    }
    let metadata = json!({"name": service.object.name, "namespace": service.object.namespace});
    json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
}

/// Returns a running Job for each workload whose Service also selects the pods of a Job. The Job's pod refuses the
/// Service's requests.
fn job_stand_ins(model: &Model, batch: &Batch) -> Vec<Value> {
    let observed = batch.observed.iter().map(|index| &model.workloads[*index]);
    let mut seen = BTreeSet::new();
    // The Job's pod never ends. Leave the Job out if its pod could compete with the rollout for quota or for a node.
    let has_room = |workload: &&Workload| {
        !model.quota_namespaces.contains(&workload.object.namespace) && workload.exclusion().is_none()
    };
    let jobs = observed.filter(has_room).filter_map(|one| model.intruding_jobs(one.entry.as_ref()?).next());
    let jobs = jobs.filter(|job| seen.insert(job.object.document)).map(|job| {
        let container = json!({"name": "job", "image": images::SIDECAR, "ports": [{"containerPort": JOB_PORT}]});
        let pod = json!({"restartPolicy": "Never", "containers": [container]});
        json!({
            "apiVersion": "batch/v1",
            "kind": "Job",
            "metadata": {"name": format!("squall-test-{}", job.object.document), "namespace": job.object.namespace},
            "spec": {"template": {"metadata": {"labels": job.labels}, "spec": pod}},
        })
    });
    jobs.collect()
}

#[cfg(test)]
mod tests {
    use squall_manifest_model::text;

    use super::*;
    use crate::fixtures::{edited, model};

    /// Returns the objects of a check, after asserting that a cluster accepts them.
    fn deployed(manifests: &str, check: Check) -> Vec<Value> {
        let tested = model(manifests);
        let objects = objects(&tested, &Batch::of(&tested, (0..tested.workloads.len()).collect()), check);
        model(&objects.iter().map(Value::to_string).collect::<Vec<_>>().join("\n---\n"));
        objects
    }

    fn kinds(objects: &[Value]) -> Vec<&str> {
        objects.iter().map(|object| text(object, "/kind")).collect()
    }

    #[test]
    fn service_keeps_its_unready_addresses_and_the_jobs_that_it_selects() {
        let job = "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate}, spec: {template: {metadata: {labels: \
            {app: web}}, spec: {restartPolicy: Never, containers: [{name: a, image: shop/web}]}}}}";
        let unready = ["spec: {selector: {app", "spec: {publishNotReadyAddresses: true, selector: {app"];
        let objects = deployed(&edited(&[unready, ["+", job]]), Check::Rollout);
        assert_eq!(kinds(&objects), ["Service", "Job"]);
        assert_eq!(kinds(&deployed(&edited(&[["+", job]]), Check::Drain)), ["Service"]);
        assert_eq!(objects[0]["spec"]["publishNotReadyAddresses"], true);
    }
}
