//! `squall cluster status`: shows every member with its role, its lag and its memory usage.

use std::path::Path;

use serde_json::json;
use squall_cluster::{MemberReport, own_name};
use squall_lab::faults::ledger::{ActiveFault, active_faults};

use super::open;
use crate::cli::StatusArgs;
use crate::failure::Failure;
use crate::output::{line, line_error, print_cells};

const GAP: usize = 3;
const HEADINGS: [&str; 11] =
    ["MEMBER", "STATE", "PID", "MEMORY", "ROLE", "READY", "TERM", "APPLIED", "LAG", "REVISION", "HASH"];

/// Shows the status of every member and the active faults.
pub async fn status(args: StatusArgs, dir: &Path) -> Result<(), Failure> {
    let cluster = open(dir)?;
    let rows = cluster.member_reports(&cluster.client()?).await;
    let faults = active_faults(&cluster).await;
    if args.output.is_some() {
        let members: Vec<_> = rows.iter().map(as_json).collect();
        let document =
            json!({ "members": members, "faults": Vec::from_iter(faults.iter().flat_map(ActiveFault::to_json)) });
        line(&serde_json::to_string_pretty(&document).map_err(Failure::error)?);
        return Ok(());
    }
    let (stopped, faults): (Vec<_>, Vec<_>) = faults.into_iter().partition(ActiveFault::is_stopped_cluster);
    stopped.iter().for_each(|fault| line_error(&format!("{}; {}", fault.entry.text, fault.effect())));
    for fault in &faults {
        line_error(&format!("fault {} ({}): {}", fault.entry.name, fault.entry.text, fault.effect()));
    }
    if !faults.is_empty() {
        line_error(&format!(
            "\"{0} fault heal NAME\" heals one fault, and \"{0} fault heal --all\" heals all",
            own_name()
        ));
    }
    let mut cells = vec![HEADINGS.map(str::to_owned).to_vec()];
    cells.extend(rows.iter().map(as_cells));
    print_cells(&cells, GAP);
    if rows.iter().filter_map(|row| row.status.as_ref()).all(|status| !status.ready) {
        line_error("no apiserver has a quorum");
    }
    if let Some(name) = cluster.in_transit() {
        line_error(&format!(
            "{name} is being added or removed; if that was interrupted, run \"{} cluster remove {name}\"",
            own_name()
        ));
    }
    Ok(())
}

fn as_cells(row: &MemberReport) -> Vec<String> {
    let none = || "-".to_owned();
    let mut cells = vec![
        row.member.to_string(),
        format!("{:?}", row.state).to_lowercase(),
        row.pid.map_or_else(none, |pid| pid.to_string()),
        row.usage.map_or_else(none, |usage| format!("{:.0} MiB", usage.resident_mib())),
    ];
    if !row.role.is_empty() {
        cells.push(row.role.to_owned());
    }
    if let Some(status) = &row.status {
        cells.extend([
            status.ready.to_string(),
            status.term.to_string(),
            status.applied_index.to_string(),
            row.lag.to_string(),
            status.revision.to_string(),
            format!("{:016x}", status.state_hash),
        ]);
    }
    cells
}

fn as_json(row: &MemberReport) -> serde_json::Value {
    let raft = row.status.as_ref().map(|status| {
        json!({
            "role": row.role, "ready": status.ready, "term": status.term, "appliedIndex": status.applied_index,
            "lag": row.lag, "revision": status.revision,
            "stateHash": format!("{:016x}", status.state_hash), "objects": status.objects,
        })
    });
    json!({
        "name": row.member.to_string(),
        "state": row.state,
        "pid": row.pid,
        "role": Some(row.role).filter(|role| !role.is_empty()),
        "residentBytes": row.usage.map(|usage| usage.resident_bytes),
        "raft": raft,
    })
}
