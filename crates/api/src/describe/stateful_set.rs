//! Describes a StatefulSet with its pod counts and its volume claim templates.

use squall_proto::apps::v1::StatefulSet;
use squall_proto::core::v1::{PersistentVolumeClaim, Pod};

use super::layout::{Layout, format_time};
use super::{claim, replicas, template};
use crate::labels::Selector;

pub fn describe(layout: &mut Layout, set: &StatefulSet, pods: &[Pod]) {
    let meta = &set.metadata;
    let spec = &set.spec;
    layout.identity(meta);
    layout.field("CreationTimestamp", format_time(&meta.creation_timestamp));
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
    for claim_template in claims {
        layout.field("  Name", &claim_template.metadata.name);
        layout.field("  StorageClass", claim::class(claim_template));
        layout.pairs("  Labels", &claim_template.metadata.labels);
        layout.pairs("  Annotations", &claim_template.metadata.annotations);
        let capacity = claim_template.spec.resources.requests.get("storage");
        layout.field("  Capacity", capacity.map_or("<default>", |capacity| &capacity.string));
        layout.field("  Access Modes", format_args!("[{}]", claim_template.spec.access_modes.join(" ")));
    }
}
