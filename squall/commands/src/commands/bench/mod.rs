//! `squall bench`: runs benchmarks, each on its own cluster.

mod all;
mod baseline;
mod scale;

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::Serialize;
use squall_bench::load::Load;
use squall_bench::store::{self, Bench, Report};
use squall_bench::workloads::{self, Workload};
use squall_bench::{failover, partition, rollout, startup};
use squall_cluster::TimingProfile;
use squall_ctl_commands::cli::StatusOutput;
use squall_ctl_commands::failure::Failure;
use squall_ctl_commands::interruption::Interruption;
use squall_ctl_commands::output::{line, line_error, print_cells};
use squall_ctl_commands::topology::cluster_options;

use crate::cli::{
    BenchArgs, BenchCommand, BenchFailoverArgs, BenchRolloutArgs, BenchSizeArgs, BenchStartupArgs, BenchStoreArgs,
};

/// Prints benchmark reports. Each benchmark supplies its own text format.
pub struct ReportPrinter {
    /// An earlier run to compare with.
    baseline: Option<PathBuf>,
}

impl ReportPrinter {
    /// Prints a report as JSON or as text, followed by its ratios to the baseline.
    fn show<R: Serialize>(
        &self,
        report: &R,
        output: Option<StatusOutput>,
        print_text: impl FnOnce(&R),
    ) -> Result<(), Failure> {
        let json = serde_json::to_value(report).map_err(Failure::error)?;
        if output.is_some() {
            line(&serde_json::to_string_pretty(&json).map_err(Failure::error)?);
        } else {
            print_text(report);
        }
        let Some(file) = &self.baseline else { return Ok(()) };
        let cells = baseline::table(file, &json)?;
        if output.is_some() {
            // Keep stdout for the JSON report.
            cells.iter().for_each(|row| line_error(&row.join("  ")));
        } else {
            print_cells(&cells, 3);
        }
        Ok(())
    }
}

/// Runs a benchmark. A signal stops its clusters, and makes it inconclusive.
pub async fn run(args: BenchArgs) -> Result<(), Failure> {
    Interruption::listen()?.run(Box::pin(measure(args))).await?
}

async fn measure(args: BenchArgs) -> Result<(), Failure> {
    let printer = &ReportPrinter { baseline: args.baseline };
    match args.command {
        BenchCommand::All(args) => all::run(args, printer.baseline.as_deref()).await,
        BenchCommand::Store(args) => store(args, printer).await,
        BenchCommand::Size(args) => size(args, printer).await,
        BenchCommand::Startup(args) => startup(args, printer).await,
        BenchCommand::Failover(args) => failover(args, printer).await,
        BenchCommand::Partition { writes, output } => {
            printer.show(&partition::run(writes.into()).await?, output, print_partition)
        }
        BenchCommand::Rollout(args) => rollout(args, printer).await,
        BenchCommand::Scale(args) => scale::run(args, printer).await,
    }
}

async fn startup(args: BenchStartupArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    let options = cluster_options(usize::from(args.lab.nodes), args.lab.timing);
    let report = startup::run(&options, usize::from(args.runs), args.idle, |text| line_error(&text)).await?;
    printer.show(&report, args.lab.output, print_startup)
}

async fn failover(args: BenchFailoverArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    let options = squall_cluster::Options { controller_managers: 1, ..cluster_options(0, TimingProfile::Fast) };
    let report = failover::run(&options, usize::from(args.rounds), |text| line_error(&text)).await?;
    printer.show(&report, args.output, |report| {
        let Some([first, median, last]) = min_median_max(&report.first_write_ms) else { return };
        line(&format!(
            "first write after the leader was killed: min {first:.0} ms, median {median:.0} ms, max {last:.0} ms \
             ({} rounds)",
            report.first_write_ms.len()
        ));
    })
}

fn print_partition(report: &partition::Report) {
    for (label, durations) in [("all connected", &report.healthy_ms), ("one isolated", &report.isolated_ms)] {
        if let Some([min, median, max]) = min_median_max(durations) {
            line(&format!("write with {label}: min {min:.1} ms, median {median:.1} ms, max {max:.1} ms"));
        }
    }
}

async fn rollout(args: BenchRolloutArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    // A rolling update temporarily runs 25% more pods.
    let capacity = i32::from(args.nodes) * 110;
    let needed = args.pods + args.pods.div_euclid(4) + 1;
    if capacity < needed {
        let message = format!(
            "{} nodes have capacity for {capacity} pods, but rolling out {} needs {needed}",
            args.nodes, args.pods
        );
        return Err(Failure::error(message));
    }
    let dir = tempfile::tempdir().map_err(anyhow::Error::from)?;
    let options = cluster_options(usize::from(args.nodes), args.timing);
    let options = squall_cluster::Options { crowd: options.crowd && !args.processes, ..options };
    if args.compare_with.is_empty() {
        let report = rollout::run(dir.path(), &options, args.pods, |phase| line_error(&format_phase(phase))).await?;
        return printer.show(&report, args.output, print_rollout);
    }
    if args.compare_with.contains(&Workload::DaemonSet) && args.pods != i32::from(args.nodes) {
        let message = format!("a DaemonSet runs one pod per node, so --nodes must equal --pods ({})", args.pods);
        return Err(Failure::error(message));
    }
    let on_progress = |workload: Workload, seconds: f64| line_error(&format!("{workload:?}: {seconds:.2} s"));
    let report = workloads::run(dir.path(), &options, args.pods, &args.compare_with, on_progress).await?;
    printer.show(&report, args.output, print_workloads)
}

fn print_workloads(report: &workloads::Report) {
    let head = ["WORKLOAD", "TIME", "RATIO", "CPU", "RATIO", "WRITES/POD"];
    let mut cells = vec![head.map(str::to_owned).to_vec()];
    cells.extend(report.workloads.iter().map(|cost| {
        vec![
            format!("{:?} of {} pods", cost.workload, report.pods),
            format!("{:.2} s", cost.seconds),
            format!("{:.2}", cost.time_ratio),
            format_cpu(&cost.cpu_seconds),
            format!("{:.2}", cost.cpu_ratio),
            format!("{:.1}", cost.writes_per_pod),
        ]
    }));
    print_cells(&cells, 3);
}

fn format_cpu(by_role: &BTreeMap<String, f64>) -> String {
    let roles: Vec<String> = by_role.iter().map(|(role, cpu)| format!("{role} {cpu:.2}")).collect();
    format!("{:.2} s ({})", by_role.values().sum::<f64>(), roles.join(", "))
}

fn print_rollout(report: &rollout::Report) {
    let mut cells = vec![["PHASE", "TIME", "PODS/S", "WRITES/POD", "CPU"].map(str::to_owned).to_vec()];
    cells.extend(report.phases.iter().map(|phase| {
        vec![
            format!("{} {} pods", phase.operation.label(), report.pods),
            format!("{:.2} s", phase.seconds),
            format!("{:.0}", phase.pods_per_second),
            format!("{:.1}", phase.writes_per_pod),
            format_cpu(&phase.cpu_seconds),
        ]
    }));
    print_cells(&cells, 3);
    line(&format!("a rollout resumed {:.2} s after its controller-manager was killed", report.resumed_seconds));
    line(&format!("memory of all processes: {:.0} MiB", report.resident_mib));
}

fn format_phase(phase: &rollout::Phase) -> String {
    format!("{}: {:.2} s", phase.operation.label(), phase.seconds)
}

async fn store(args: BenchStoreArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    let cluster = squall_cluster::Options { apiservers: usize::from(args.apiservers), ..store_options() };
    let bench = Bench::start(cluster).await?;
    let mut reports = Vec::new();
    for clients in &args.clients {
        let load = Load { clients: *clients, warm_up: args.warm_up, duration: args.duration };
        let options = store::Options {
            workload: args.workload,
            load,
            target: args.target,
            connections: args.connections,
            value_bytes: args.value_bytes,
            keys: args.keys,
        };
        line_error(&format!("{clients} clients for {:?}", args.duration));
        reports.push(bench.run(&options).await?);
    }
    printer.show(&reports, args.output, |reports| print_store(reports))?;
    let failed: Vec<Failure> =
        reports.iter().filter_map(|report| report.figures.first_error.as_ref()).map(Failure::error).collect();
    Failure::all(failed)
}

/// Returns options for three apiservers and as few other members as possible.
fn store_options() -> squall_cluster::Options {
    squall_cluster::Options { controller_managers: 1, ..cluster_options(0, TimingProfile::K8s) }
}

fn print_store(reports: &[Report]) {
    let head = [
        "CLIENTS",
        "OP/S",
        "ERRORS",
        "P50",
        "P90",
        "P99",
        "P99.9",
        "MAX",
        "LEADER CPU/OP",
        "ALL CPU/OP",
        "LEADER FSYNCS",
        "MEMORY",
    ];
    let mut cells = vec![head.map(str::to_owned).to_vec()];
    cells.extend(reports.iter().map(|report| {
        let figures = &report.figures;
        let cpu = |leader_only: bool| -> f64 {
            let members = report.members.iter().filter(|member| member.is_leader || !leader_only);
            members.map(|member| member.cpu_micros_per_operation).sum()
        };
        let fsyncs: u64 = report.members.iter().filter(|member| member.is_leader).map(|member| member.fsyncs).sum();
        let milliseconds = |value: f64| format!("{value:.2} ms");
        let memory = report.members.iter().map(|member| member.resident_mib).fold(0.0, f64::max);
        vec![
            report.clients.to_string(),
            format!("{:.0}", figures.per_second),
            figures.errors.to_string(),
            milliseconds(figures.p50_ms),
            milliseconds(figures.p90_ms),
            milliseconds(figures.p99_ms),
            milliseconds(figures.p999_ms),
            milliseconds(figures.max_ms),
            format!("{:.0} us", cpu(true)),
            format!("{:.0} us", cpu(false)),
            fsyncs.to_string(),
            format!("{memory:.0} MiB"),
        ]
    }));
    print_cells(&cells, 3);
}

async fn size(args: BenchSizeArgs, printer: &ReportPrinter) -> Result<(), Failure> {
    let mut bench = Bench::start(store_options()).await?;
    let report = bench.measure_size(args.objects, args.value_bytes).await?;
    printer.show(&report, args.output, print_size)
}

fn print_size(report: &squall_bench::size::SizeReport) {
    let memory: Vec<String> = report.resident_mib.iter().map(|mib| format!("{mib:.0} MiB")).collect();
    line(&format!(
        "created {} objects of {} bytes in {:.1} s",
        report.objects, report.value_bytes, report.fill_seconds
    ));
    line(&format!("memory of each apiserver: {}", memory.join(", ")));
    line(&format!("listing all objects: {:.2} s", report.list_seconds));
    line(&format!("a snapshot: {:.2} s, {:.0} MiB", report.snapshot_seconds, report.snapshot_mib));
    line(&format!(
        "p99.9 of writes by 16 clients: {:.1} ms, and {:.1} ms during continuous snapshots",
        report.write_p999_ms, report.write_p999_ms_during_snapshots
    ));
    line(&format!("a killed apiserver caught up with the others {:.2} s after its start", report.restart_seconds));
    line(&format!("a new apiserver caught up and became a voter after {:.2} s", report.new_member_seconds));
}

/// Returns the minimum, median and maximum of sorted values.
fn min_median_max(sorted: &[f64]) -> Option<[f64; 3]> {
    Some([*sorted.first()?, *sorted.get(sorted.len() / 2)?, *sorted.last()?])
}

fn print_startup(report: &startup::Report) {
    let seconds = &report.ready_seconds;
    if let Some([first, median, last]) = min_median_max(seconds) {
        line(&format!("ready: min {first:.2} s, median {median:.2} s, max {last:.2} s ({} runs)", seconds.len()));
    }
    if let Some([_, median, _]) = min_median_max(&report.ready_cpu_seconds) {
        line(&format!("CPU time until ready: median {median:.2} s"));
    }
    let row = |name: String, members: &[startup::IdleUsage]| {
        let sum = |of: fn(&startup::IdleUsage) -> f64| members.iter().map(of).sum::<f64>();
        vec![
            name,
            format!("{:.2} %", sum(|idle| idle.cpu_percent)),
            format!("{:.1} MiB", sum(|idle| idle.resident_mib)),
            format!("{:.1} MiB", sum(|idle| idle.proportional_mib)),
            format!("{:.0}", sum(|idle| idle.wake_ups)),
        ]
    };
    let mut cells = vec![["MEMBER", "CPU", "RSS", "PSS", "WAKE-UPS/S"].map(str::to_owned).to_vec()];
    cells.extend(report.members.iter().map(|idle| row(idle.member.to_string(), std::slice::from_ref(idle))));
    cells.push(row("all".to_owned(), &report.members));
    print_cells(&cells, 3);
}
