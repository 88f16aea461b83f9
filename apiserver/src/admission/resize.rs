//! Admission of a write to `pods/resize`.

use squall_api::core::v1::{Node, Pod};
use squall_api::field::Errors;
use squall_api::kinds::pod_spec::pod_requests;
use squall_api::kinds::resize_pod;
use squall_api::metav1::v1::StatusCause;
use squall_api::{Error, Kind, meta, quantity};

/// Returns the stored pod with the resources of `new`. Other changes are dropped.
pub fn resize(new: Pod, old: &Pod) -> Result<Pod, Error> {
    meta::validate_update(Kind::Pod, &new.metadata, &old.metadata)?;
    let mut errors = Errors::default();
    let pod = resize_pod(old, new.spec, &mut errors);
    if errors.is_empty() { Ok(pod) } else { Err(Error::invalid(Kind::Pod, &old.metadata.name, &errors)) }
}

/// Rejects a resize that the pod's node could never perform (Kubernetes: the `PodResizeValidator` admission plugin).
pub fn check_resize_fits(pod: &Pod, node: Option<&Node>) -> Result<(), Error> {
    let name = &pod.spec.node_name;
    let node =
        node.ok_or_else(|| Error::forbidden(Kind::Pod, &pod.metadata.name, &format!("node {name:?} not found")))?;
    if let Some(os) = node.metadata.labels.get("kubernetes.io/os").filter(|os| *os != "linux") {
        let detail = format!("pod resize is only supported on linux nodes, node {name:?} is {os:?}");
        return Err(forbidden(pod, "UnsupportedPlatform", &detail));
    }
    let requests = pod_requests(&pod.spec, &[]);
    let shortage = |resource: &str, unit: fn(i128) -> i128| {
        let requested = requests.get(resource)?.0;
        let allocatable = node.status.allocatable.get(resource).and_then(quantity::parse).unwrap_or_default().0;
        (requested > allocatable)
            .then(|| format!("{resource}, requested: {}, allocatable: {}", unit(requested), unit(allocatable)))
    };
    let shortages = [shortage("cpu", |millis| millis), shortage("memory", |millis| millis / 1_000)];
    let shortages: Vec<String> = shortages.into_iter().flatten().collect();
    if shortages.is_empty() {
        return Ok(());
    }
    let detail = format!("node didn't have enough allocatable resources: {}", shortages.join("; "));
    Err(forbidden(pod, "NodeCapacity", &detail))
}

/// Returns an error with a cause, from which a client can tell that only a new pod can have these resources.
fn forbidden(pod: &Pod, cause: &str, detail: &str) -> Error {
    let mut error = Error::forbidden(Kind::Pod, &pod.metadata.name, detail);
    let cause = StatusCause { reason: cause.to_owned(), ..StatusCause::default() };
    error.status.details.get_or_insert_default().causes.push(cause);
    error
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};
    use squall_api::Resource;

    use super::*;

    /// Builds a pod whose container has the given fields, and by default requests 1 CPU and 1 GiB.
    fn pod(fields: &Value) -> Pod {
        let mut container =
            json!({"name": "a", "image": "x", "resources": {"requests": {"cpu": "1", "memory": "1Gi"}}});
        container.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        let mut pod: Pod = from_value(json!({"metadata": {"name": "p", "namespace": "default"},
            "spec": {"nodeName": "n", "containers": [container]}}))
        .unwrap();
        pod.set_defaults();
        pod.prepare_create();
        pod
    }

    #[test]
    fn resize_takes_only_the_resources() {
        let old = pod(&json!({}));
        let resources = json!({"requests": {"cpu": "2", "memory": "1Gi"}, "limits": {"cpu": "3"}});
        let resized = resize(pod(&json!({"image": "y", "resources": resources})), &old).unwrap();
        assert_eq!((resized.spec, resized.metadata.generation), (pod(&json!({"resources": resources})).spec, 2));
        assert_eq!(resize(pod(&json!({"image": "y"})), &old).unwrap(), old);
    }

    #[test]
    fn invalid_resize_is_rejected() {
        let requests = json!({"cpu": "1", "memory": "1Gi"});
        for (fields, expected) in [
            (json!({"resources": {"limits": requests}}), "Pod QOS Class may not change"),
            (json!({"resources": {"requests": {"cpu": "1"}}}), "resource requests cannot be removed"),
            (json!({"resources": {"requests": requests, "limits": {"cpu": "1m"}}}), "less than or equal to cpu limit"),
            (json!({"resources": {"requests": requests, "limits": {"ephemeral-storage": "1"}}}), "only cpu and memory"),
            (json!({"resizePolicy": [{"resourceName": "cpu", "restartPolicy": "NotRequired"}]}), "only cpu and memory"),
            (json!({"name": "b"}), "containers may not be renamed or reordered on resize"),
        ] {
            let error = resize(pod(&fields), &pod(&json!({}))).unwrap_err().to_string();
            assert!(error.contains(expected), "{fields}: {error}");
        }
    }

    #[test]
    fn resize_must_fit_the_empty_node() {
        let check = |cpu: &str, memory: &str| {
            let node = from_value(json!({"status": {"allocatable": {"cpu": cpu, "memory": memory}}})).unwrap();
            check_resize_fits(&pod(&json!({})), Some(&node))
        };
        assert_eq!(check("1", "1Gi"), Ok(()));
        let status = check("500m", "1Ki").unwrap_err().status;
        let shortages = "cpu, requested: 1000, allocatable: 500; memory, requested: 1073741824, allocatable: 1024";
        assert!(status.message.ends_with(shortages), "{}", status.message);
        assert_eq!(status.details.unwrap().causes[0].reason, "NodeCapacity");
    }
}
