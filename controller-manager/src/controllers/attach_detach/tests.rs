//! Tests the attach and detach plans for individual cases.

use std::sync::Arc;

use serde_json::json;
use squall_platform::time::Instant;

use super::fixtures::{FORCE_DETACH_TIMEOUT, Step, Write, observed, steps, volume_node};
use super::plan::{OUT_OF_SERVICE, VolumeWaits, plan};
use crate::runtime::Action;

const DETACH_FROM_A: [Step; 2] = [Step::Write(Write::RemoveFromStatus, 0), Step::Write(Write::DeleteAttachment, 0)];

#[test]
fn volume_moves_after_old_node_unmounts() {
    let create = vec![Step::Write(Write::CreateAttachment, 1)];
    let wait = vec![Step::Event("FailedAttachVolume")];
    let other = |is_mounted, ready, pods: &[&str]| volume_node("a", true, is_mounted, ready, pods);
    for (is_shared, other, expected) in [
        (false, volume_node("a", false, false, "True", &[]), create.clone()),
        (false, other(true, "True", &["old"]), wait.clone()),
        (true, other(true, "True", &["old"]), create),
        (false, other(true, "True", &[]), wait.clone()),
        (false, other(true, "Unknown", &[]), wait),
        (false, other(false, "True", &[]), DETACH_FROM_A.to_vec()),
    ] {
        let new = volume_node("b", false, false, "True", &["new"]);
        let observed = observed(is_shared, vec![other, new]);
        let plan = plan(&observed, &mut VolumeWaits::default(), Instant::now(), FORCE_DETACH_TIMEOUT);
        assert_eq!(steps(&plan), expected);
    }
}

#[test]
fn attached_volume_is_added_to_node_status() {
    let mut volume_node = volume_node("a", true, false, "True", &["p"]);
    let mut node = volume_node.node.as_deref().unwrap().clone();
    node.status.volumes_attached.clear();
    volume_node.node = Some(Arc::new(node));
    let plan =
        plan(&observed(false, vec![volume_node]), &mut VolumeWaits::default(), Instant::now(), FORCE_DETACH_TIMEOUT);
    assert_eq!(steps(&plan), [Step::Write(Write::AddToStatus, 0), Step::Event("SuccessfulAttachVolume")]);
}

#[test]
fn volume_on_down_node_is_detached_after_timeout() {
    let start = Instant::now();
    let mut waits = VolumeWaits::default();
    let down = || observed(false, vec![volume_node("a", true, true, "Unknown", &[])]);
    let first = plan(&down(), &mut waits, start, FORCE_DETACH_TIMEOUT);
    assert_eq!((steps(&first), first.requeue_after), (vec![], Some(FORCE_DETACH_TIMEOUT)));
    let later = plan(&down(), &mut waits, start + FORCE_DETACH_TIMEOUT, FORCE_DETACH_TIMEOUT);
    assert_eq!(steps(&later), DETACH_FROM_A);
    // The node is ready again, so only its kubelet can release the volume.
    let back = observed(false, vec![volume_node("a", true, true, "True", &[])]);
    let later = plan(&back, &mut waits, start + FORCE_DETACH_TIMEOUT, FORCE_DETACH_TIMEOUT);
    assert_eq!((steps(&later), later.requeue_after), (vec![], None));
    // The out-of-service taint declares that the node will not return.
    let mut lost = down();
    let mut node = lost.nodes[0].node.as_deref().unwrap().clone();
    node.spec.taints = serde_json::from_value(json!([{"key": OUT_OF_SERVICE, "effect": "NoExecute"}])).unwrap();
    lost.nodes[0].node = Some(Arc::new(node));
    assert_eq!(steps(&plan(&lost, &mut VolumeWaits::default(), start, FORCE_DETACH_TIMEOUT)), DETACH_FROM_A);
}

#[test]
fn multi_attach_event_is_recorded_once() {
    let observed = observed(
        false,
        vec![volume_node("a", true, true, "True", &["old"]), volume_node("b", false, false, "True", &["new"])],
    );
    let mut waits = VolumeWaits::default();
    let first = plan(&observed, &mut waits, Instant::now(), FORCE_DETACH_TIMEOUT);
    let [Action::Record(event)] = first.actions.as_slice() else { unreachable!("{first:?}") };
    assert_eq!(event.message, "Multi-Attach error for volume \"v\" Volume is already used by pod(s) old");
    assert!(plan(&observed, &mut waits, Instant::now(), FORCE_DETACH_TIMEOUT).actions.is_empty());
}
