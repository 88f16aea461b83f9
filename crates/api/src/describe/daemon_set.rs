//! Describes a DaemonSet with its node and pod counts.

use squall_proto::apps::v1::DaemonSet;
use squall_proto::core::v1::Pod;

use super::layout::Layout;
use super::{replicas, template};
use crate::labels::Selector;
use crate::table::pairs;

pub fn describe(layout: &mut Layout, set: &DaemonSet, pods: &[Pod]) {
    let meta = &set.metadata;
    let spec = &set.spec;
    let status = &set.status;
    layout.identity(meta);
    layout.field("Selector", Selector::from_label_selector(spec.selector.as_ref()).unwrap_or_default());
    layout.field("Node-Selector", pairs(&spec.template.spec.node_selector));
    layout.pairs("Labels", &meta.labels);
    layout.annotations("Annotations", &meta.annotations);
    for (label, number) in [
        ("Desired Number of Nodes Scheduled", status.desired_number_scheduled),
        ("Current Number of Nodes Scheduled", status.current_number_scheduled),
        ("Number of Nodes Scheduled with Up-to-date Pods", status.updated_number_scheduled),
        ("Number of Nodes Scheduled with Available Pods", status.number_available),
        ("Number of Nodes Misscheduled", status.number_misscheduled),
    ] {
        layout.line(format_args!("{label}: {number}"));
    }
    replicas::pods_status(layout, meta, pods);
    template::describe(layout, &spec.template);
}
