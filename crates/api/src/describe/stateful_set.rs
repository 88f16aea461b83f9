//! Describes a StatefulSet with its pod counts and its volume claim templates.

use squall_proto::apps::v1::StatefulSet;
use squall_proto::core::v1::{PersistentVolumeClaim, Pod};

use super::layout::{Layout, moment};
use super::{claim, replicas, template};
use crate::labels::Selector;

pub fn describe(layout: &mut Layout, set: &StatefulSet, pods: &[Pod]) {
    let (meta, spec) = (&set.metadata, &set.spec);
    layout.identity(meta);
    layout.field("CreationTimestamp", moment(&meta.creation_timestamp));
    layout.field("Selector", Selector::from_label_selector(spec.selector.as_ref()).unwrap_or_default());
    layout.pairs("Labels", &meta.labels);
    layout.annotations("Annotations", &meta.annotations);
    let total = set.status.replicas;
    layout.field("Replicas", format_args!("{} desired | {total} total", spec.replicas.unwrap_or(1)));
    layout.field("Update Strategy", &spec.update_strategy.r#type);
    if let Some(rolling) = &spec.update_strategy.rolling_update
        && let Some(partition) = rolling.partition
    {
        layout.field("  Partition", partition);
        if let Some(max) = &rolling.max_unavailable {
            layout.field("  MaxUnavailable", max);
        }
    }
    replicas::pods_status(layout, meta, pods);
    template::describe(layout, &spec.template);
    describe_claims(layout, &spec.volume_claim_templates);
}

fn describe_claims(layout: &mut Layout, claims: &[PersistentVolumeClaim]) {
    if claims.is_empty() {
        layout.field("Volume Claims", "<none>");
        return;
    }
    layout.line("Volume Claims:");
    for wanted in claims {
        layout.field("  Name", &wanted.metadata.name);
        layout.field("  StorageClass", claim::class(wanted));
        layout.pairs("  Labels", &wanted.metadata.labels);
        layout.pairs("  Annotations", &wanted.metadata.annotations);
        let capacity = wanted.spec.resources.requests.get("storage");
        layout.field("  Capacity", capacity.map_or("<default>", |capacity| &capacity.string));
        layout.field("  Access Modes", format_args!("[{}]", wanted.spec.access_modes.join(" ")));
    }
}
