//! Compares Squall's store with etcd. Both have three members with fsync enabled. The same loads run on each in
//! alternation, and the median ratios are reported.
//!
//! Requests to Squall go through its whole public API (TLS, decoding, defaulting, validation, admission). Requests to
//! etcd carry plain bytes, without TLS unless `--tls` is given. Both serve from their leaders over the same number of
//! connections.
//!
//! Run `cargo build --release`, then `cargo run --release -p squall-compare-etcd`. The first command is needed because
//! this benchmark looks for Squall's binaries next to its own binary.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command-line benchmark prints its results")]

mod etcd;

use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use squall_bench::load::{Load, Stats, median};
use squall_bench::store::{Bench, Options, Target, Workload};

use etcd::Etcd;

/// Compare Squall's store with etcd.
#[derive(Debug, Parser)]
struct Arguments {
    /// Number of rounds
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Seconds per measurement
    #[arg(long, default_value_t = 5)]
    seconds: u64,
    /// Size of each value, in bytes
    #[arg(long, default_value_t = 1_024)]
    value_bytes: usize,
    /// Number of objects
    #[arg(long, default_value_t = 1_000)]
    keys: usize,
    /// Numbers of concurrent clients for the put load
    #[arg(long, value_delimiter = ',', default_value = "1,16,64,256")]
    clients: Vec<usize>,
    /// Path of the etcd binary
    #[arg(long, value_name = "PATH", default_value = "etcd")]
    etcd: PathBuf,
    /// Run etcd with mutual TLS for clients and peers, as Squall always does
    #[arg(long)]
    tls: bool,
}

/// The number of concurrent clients for the get load.
const READERS: usize = 64;
const CONNECTIONS: usize = 8;

/// One measurement of one store.
#[derive(Clone)]
struct Sample {
    stats: Stats,
    cpu_micros: f64,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(compare(&arguments))
}

async fn compare(arguments: &Arguments) -> anyhow::Result<()> {
    let options = squall_cluster::Options {
        controller_managers: 1,
        nodes: 0,
        timing: squall_cluster::TimingProfile::K8s,
        ..squall_cluster::Options::default()
    };
    let squall = Bench::start(options).await?;
    let etcd = Etcd::start(&arguments.etcd, arguments.tls).await?;
    println!("| load | clients | ours/s | etcd/s | ratio | p50 ms | p99 ms | p99 ratio | CPU us/op | CPU ratio |");
    println!("| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |");
    let puts = arguments.clients.iter().map(|clients| ("put", Workload::Put, *clients));
    let loads: Vec<_> = puts.chain([("linearizable get", Workload::Get, READERS)]).collect();
    let mut peak_mib: f64 = 0.0;
    for (name, workload, clients) in loads {
        let load = Load { clients, warm_up: Duration::from_secs(1), duration: Duration::from_secs(arguments.seconds) };
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        for round in 1..=arguments.rounds {
            eprintln!("{name}, {clients} clients, round {round} of {}", arguments.rounds);
            let report = squall
                .run(&Options {
                    workload,
                    load,
                    target: Target::Leader,
                    connections: CONNECTIONS,
                    value_bytes: arguments.value_bytes,
                    keys: arguments.keys,
                })
                .await?;
            peak_mib = report.members.iter().map(|member| member.peak_mib).fold(peak_mib, f64::max);
            let cpu_micros = report.members.iter().map(|member| member.cpu_micros_per_operation).sum();
            ours.push(Sample { stats: report.figures, cpu_micros });
            let (stats, cpu_micros) =
                etcd.run(&load, CONNECTIONS, workload == Workload::Put, arguments.keys, arguments.value_bytes).await?;
            theirs.push(Sample { stats, cpu_micros });
        }
        print_row(name, clients, &ours, &theirs)?;
    }
    println!("\nPeak memory of a member: ours {peak_mib:.0} MiB, etcd {:.0} MiB", etcd.peak_mib());
    Ok(())
}

/// Prints the medians over the rounds. Each ratio is computed per round, and the median of those ratios is printed.
fn print_row(name: &str, clients: usize, ours: &[Sample], theirs: &[Sample]) -> anyhow::Result<()> {
    for sample in ours.iter().chain(theirs) {
        if let Some(error) = &sample.stats.first_error {
            anyhow::bail!("{name} with {clients} clients: {} errors, the first: {error}", sample.stats.errors);
        }
    }
    let median_of = |samples: &[Sample], value: fn(&Sample) -> f64| median(samples.iter().map(value).collect());
    let ratio = |value: fn(&Sample) -> f64| {
        median(ours.iter().zip(theirs).map(|(one, other)| value(one) / value(other)).collect())
    };
    let rate = |sample: &Sample| sample.stats.per_second;
    let p50 = |sample: &Sample| sample.stats.p50_ms;
    let p99 = |sample: &Sample| sample.stats.p99_ms;
    let cpu = |sample: &Sample| sample.cpu_micros;
    println!(
        "| {name} | {clients} | {:.0} | {:.0} | {:.2} | {:.2} / {:.2} | {:.1} / {:.1} | {:.2} | {:.0} / {:.0} | {:.2} |",
        median_of(ours, rate),
        median_of(theirs, rate),
        ratio(rate),
        median_of(ours, p50),
        median_of(theirs, p50),
        median_of(ours, p99),
        median_of(theirs, p99),
        ratio(p99),
        median_of(ours, cpu),
        median_of(theirs, cpu),
        ratio(cpu)
    );
    Ok(())
}
