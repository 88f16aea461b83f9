//! Writes the `cluster` block into the text of `squall.yaml`, and leaves all other lines as they are.

use serde_json::Value;
use squall_manifest_files::inline_yaml::{quote_if_needed, to_inline_yaml};

use super::shape::{Amounts, ClusterShape, NodeGroup, NodeTaint, VolumeKind};

const BYTE_ORDER_MARK: &str = "\u{feff}";

/// Returns `text` with its `cluster` block replaced, or appended if it has none. The block gets the file's line
/// endings.
#[must_use]
pub fn replace_cluster_block(text: &str, shape: &ClusterShape) -> String {
    let (mark, text) = text.strip_prefix(BYTE_ORDER_MARK).map_or(("", text), |rest| (BYTE_ORDER_MARK, rest));
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let newline = if lines.first().is_some_and(|line| line.ends_with("\r\n")) { "\r\n" } else { "\n" };
    let block: String = block_lines(shape).into_iter().map(|line| line + newline).collect();
    let Some(start) = lines.iter().position(|line| starts_block(line)) else {
        let endings = if text.is_empty() { 0 } else { 1 + usize::from(!text.ends_with('\n')) };
        return format!("{mark}{text}{}{block}", newline.repeat(endings));
    };
    let is_indented = |line: &str| line.starts_with([' ', '\t']) && !line.trim().is_empty();
    let rest = &lines[start + 1..];
    let length =
        rest.iter().take_while(|line| is_indented(line) || line.trim().is_empty() || line.starts_with('#')).count();
    // Comments and empty lines at the end belong to the next key.
    let length = rest[..length].iter().rposition(|line| is_indented(line)).map_or(0, |last| last + 1);
    format!("{mark}{}{block}{}", lines[..start].concat(), rest[length..].concat())
}

fn starts_block(line: &str) -> bool {
    let mut rests = ["cluster", "\"cluster\"", "'cluster'"].into_iter().filter_map(|key| line.strip_prefix(key));
    rests.any(|rest| rest.trim_start_matches(' ').starts_with(':'))
}

fn block_lines(shape: &ClusterShape) -> Vec<String> {
    let mut lines = vec!["cluster:".to_owned(), format!("  autoscaled: {}", shape.autoscaled)];
    lines.extend(shape.is_stated().then(|| "  nodes:".to_owned()));
    lines.extend(shape.nodes.iter().flat_map(group_lines));
    lines.extend((!shape.storage_classes.is_empty()).then(|| "  storageClasses:".to_owned()));
    for (name, class) in &shape.storage_classes {
        let volumes = match class.volumes {
            VolumeKind::Attached => "attached",
            VolumeKind::Zonal => "zonal",
            VolumeKind::Local => "local",
            VolumeKind::Shared => "shared",
        };
        let default = if class.default { ", default: true" } else { "" };
        lines.push(format!("    {}: {{volumes: {volumes}{default}}}", quote_if_needed(name)));
    }
    lines
}

fn group_lines(group: &NodeGroup) -> Vec<String> {
    let mut lines = vec![format!("  - count: {}", group.count)];
    lines.extend(group.zone.iter().map(|zone| format!("    zone: {}", quote_if_needed(zone))));
    for (field, amounts) in [("allocatable", group.allocatable), ("free", group.free)] {
        let entries: Vec<String> = amounts.formatted().map(|(name, amount)| format!("{name}: {amount}")).collect();
        lines.extend((amounts != Amounts::default()).then(|| format!("    {field}: {{{}}}", entries.join(", "))));
    }
    let taint = |NodeTaint { key, value, effect }: &NodeTaint| {
        Value::from(if value.is_empty() { format!("{key}:{effect}") } else { format!("{key}={value}:{effect}") })
    };
    let taints: Value = group.taints.iter().map(taint).collect();
    lines.extend((!group.taints.is_empty()).then(|| format!("    taints: {}", to_inline_yaml(&taints))));
    lines.extend((!group.labels.is_empty()).then(|| "    labels:".to_owned()));
    let label =
        |(key, value): (&String, &String)| format!("      {}: {}", quote_if_needed(key), quote_if_needed(value));
    lines.extend(group.labels.iter().map(label));
    lines
}
