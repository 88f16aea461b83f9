//! The faults that change Pod objects. A pod that is already gone is no error.

use anyhow::Context;
use squall_api::core::v1::Pod;
use squall_client::{Api, Client, DeleteParams, Error, Reason, wait_for};

/// An image whose program does nothing.
const PAUSE_IMAGE: &str = "registry.k8s.io/pause:3.10";
/// Holds the ID of the fault and then the original images, one per line. Any process can thus heal the fault.
const FAILED_BY: &str = "squall.dev/failed-by";
/// How often a change is tried while the kubelet keeps writing the pod's status.
const ATTEMPTS: usize = 20;

/// Deletes a pod, with its own grace period unless another is given.
pub async fn delete(client: &Client, pod: &Pod, grace_period: Option<u32>) -> anyhow::Result<()> {
    let params = DeleteParams {
        grace_period: grace_period.map(i64::from),
        uid: pod.metadata.uid.clone(),
        ..DeleteParams::default()
    };
    match Api::<Pod>::new(client.clone(), &pod.metadata.namespace).delete(&pod.metadata.name, params).await {
        Err(error) if !error.is_not_found() && !error.is(Reason::Conflict) => {
            Err(error).with_context(|| format!("deleting pod {}", pod.metadata.name))
        }
        _ => Ok(()),
    }
}

/// Returns the ID of the fault that has replaced the images of a pod.
pub fn failed_by(pod: &Pod) -> Option<&str> {
    pod.metadata.annotations.get(FAILED_BY)?.lines().next()
}

/// Replaces the images of a pod, unless a fault already has.
pub async fn replace_images(client: &Client, pod: &Pod, fault: &str) -> anyhow::Result<()> {
    change(client, pod, &|pod| {
        if failed_by(pod).is_none() {
            let originals: Vec<String> =
                images(pod).map(|image| std::mem::replace(image, PAUSE_IMAGE.to_owned())).collect();
            pod.metadata.annotations.insert(FAILED_BY.to_owned(), format!("{fault}\n{}", originals.join("\n")));
        }
    })
    .await
}

/// Restores the images of a pod, if this fault has replaced them.
pub async fn restore_images(client: &Client, pod: &Pod, fault: &str) -> anyhow::Result<()> {
    change(client, pod, &|pod| {
        if failed_by(pod) == Some(fault) {
            let saved = pod.metadata.annotations.remove(FAILED_BY).unwrap_or_default();
            images(pod).zip(saved.lines().skip(1)).for_each(|(image, original)| original.clone_into(image));
        }
    })
    .await
}

/// Restores all images that a fault has replaced.
pub async fn restore_all_images(client: &Client, fault: &str) -> anyhow::Result<()> {
    let api = Api::<Pod>::new(client.clone(), "");
    let pods =
        wait_for("the list of pods", || async { api.list("", "").await.map_err(|error| error.to_string()) }).await?;
    let mut result = Ok(());
    for pod in pods {
        if failed_by(&pod) == Some(fault) {
            result = result.and(restore_images(client, &pod, fault).await);
        }
    }
    result
}

fn images(pod: &mut Pod) -> impl Iterator<Item = &mut String> {
    pod.spec.containers.iter_mut().chain(&mut pod.spec.init_containers).map(|container| &mut container.image)
}

async fn change(client: &Client, original: &Pod, edit: &(dyn Fn(&mut Pod) + Sync)) -> anyhow::Result<()> {
    let api = Api::<Pod>::new(client.clone(), &original.metadata.namespace);
    let attempt = || async {
        let mut pod = api.get(&original.metadata.name).await?;
        if pod.metadata.uid != original.metadata.uid {
            return Ok(());
        }
        edit(&mut pod);
        api.update(pod).await.map(drop)
    };
    let mut result: Result<(), Error> = attempt().await;
    for _ in 1..ATTEMPTS {
        if result.as_ref().is_err_and(|error| error.is(Reason::Conflict)) {
            result = attempt().await;
        }
    }
    match result {
        Err(error) if error.is_not_found() => Ok(()),
        result => result.with_context(|| format!("changing the images of pod {}", original.metadata.name)),
    }
}
