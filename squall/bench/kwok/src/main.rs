//! Compares Squall with Kubernetes. The same kubectl creates a Deployment and rolls it to a new image, alternately on
//! each cluster.
//!
//! Squall runs as usual, with three apiservers that replicate and sync their log. Kubernetes runs one apiserver and one
//! etcd, and KWOK simulates its kubelets.
//!
//! Run `cargo build --release`, then `cargo run --release -p squall-compare-kwok -- --programs DIR`. The first command
//! is needed because this benchmark looks for Squall's binaries next to its own binary. `squall/bench/kwok/programs.sh
//! DIR` builds the Kubernetes binaries.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "a command-line benchmark prints its results")]

mod kubernetes;
mod processes;
mod programs;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use clap::Parser;
use squall_bench::BenchCluster;
use squall_bench::load::median;
use squall_cluster::Options;

use kubernetes::Kubernetes;
use processes::Processes;
use programs::Kubectl;

/// Compare Squall with Kubernetes and KWOK.
#[derive(Debug, Parser)]
struct Arguments {
    /// Directory with etcd, kube-apiserver, kube-controller-manager, kube-scheduler, kwok and kwok-stages.yaml
    #[arg(long, value_name = "DIR")]
    programs: PathBuf,
    /// The kubectl binary to use for both clusters
    #[arg(long, value_name = "PATH", default_value = "kubectl")]
    kubectl: PathBuf,
    /// Numbers of pods
    #[arg(long, value_delimiter = ',', default_value = "1000")]
    pods: Vec<usize>,
    /// Number of pods per node
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=100))]
    pods_per_node: u16,
    /// Number of rounds
    #[arg(long, default_value_t = 3)]
    rounds: usize,
}

/// The duration of a step, and the CPU time that all servers used during it.
#[derive(Clone, Copy)]
struct Step {
    seconds: f64,
    cpu_seconds: f64,
}

/// The results of one round on one cluster.
struct Sample {
    create: Step,
    roll: Step,
    /// The sum of the peak memory of all processes.
    peak_mib: f64,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(compare(&arguments))
}

async fn compare(arguments: &Arguments) -> anyhow::Result<()> {
    println!("| pods | step | ours s | Kubernetes s | ratio | ours CPU s | Kubernetes CPU s | ratio |");
    println!("| --- | --- | --- | --- | --- | --- | --- | --- |");
    let mut memory = Vec::new();
    for pods in &arguments.pods {
        let nodes = pods.div_ceil(arguments.pods_per_node.into());
        let mut ours = Vec::new();
        let mut theirs = Vec::new();
        for round in 1..=arguments.rounds {
            eprintln!("{pods} pods on {nodes} nodes, round {round} of {}", arguments.rounds);
            ours.push(on_squall(&arguments.kubectl, nodes, *pods).await?);
            theirs.push(on_kubernetes(arguments, nodes, *pods).await?);
        }
        print_row(*pods, "create", &ours, &theirs, |sample| sample.create);
        print_row(*pods, "roll", &ours, &theirs, |sample| sample.roll);
        let peak = |samples: &[Sample]| median(samples.iter().map(|sample| sample.peak_mib).collect());
        memory.push(format!("{pods} pods: ours {:.0} MiB, Kubernetes {:.0} MiB", peak(&ours), peak(&theirs)));
    }
    println!("\nTotal peak memory of all processes\n{}", memory.join("\n"));
    Ok(())
}

async fn on_squall(kubectl: &Path, nodes: usize, pods: usize) -> anyhow::Result<Sample> {
    let dir = tempfile::tempdir()?;
    let squall = BenchCluster::start(dir.path(), &Options::default().with_nodes(nodes)).await?;
    let cluster = &squall.cluster;
    let processes = Processes::new(cluster.members().into_iter().filter_map(|member| cluster.state(member).1));
    measure(&Kubectl::new(kubectl, &cluster.kubeconfig()), &processes, pods).await
}

async fn on_kubernetes(arguments: &Arguments, nodes: usize, pods: usize) -> anyhow::Result<Sample> {
    let kubernetes = Kubernetes::start(&arguments.programs, &arguments.kubectl, nodes).await?;
    let sample = measure(&kubernetes.kubectl, &kubernetes.processes(), pods).await;
    kubernetes.stop().await?;
    sample
}

/// Creates a Deployment, then rolls it to a new image.
async fn measure(kubectl: &Kubectl, processes: &Processes, pods: usize) -> anyhow::Result<Sample> {
    let replicas = format!("--replicas={pods}");
    let create = step(kubectl, processes, &["create", "deployment", "web", "--image=bench:v1", &replicas]).await?;
    let roll = step(kubectl, processes, &["set", "image", "deployment/web", "bench=bench:v2"]).await?;
    Ok(Sample { create, roll, peak_mib: processes.peak_mib() })
}

/// Runs a command and waits until the Deployment is complete.
async fn step(kubectl: &Kubectl, processes: &Processes, command: &[&str]) -> anyhow::Result<Step> {
    let start = Instant::now();
    let cpu = processes.cpu();
    kubectl.run(command).await?;
    kubectl.run(&["rollout", "status", "deployment/web"]).await?;
    let seconds = |duration: Duration| duration.as_secs_f64();
    Ok(Step { seconds: seconds(start.elapsed()), cpu_seconds: seconds(processes.cpu().saturating_sub(cpu)) })
}

/// Prints the medians over the rounds. Each ratio is computed per round, and the median of those ratios is printed.
fn print_row(pods: usize, name: &str, ours: &[Sample], theirs: &[Sample], step: fn(&Sample) -> Step) {
    let columns = |value: fn(Step) -> f64| {
        let median_of = |samples: &[Sample]| median(samples.iter().map(|sample| value(step(sample))).collect());
        let ratios = ours.iter().zip(theirs).map(|(one, other)| value(step(one)) / value(step(other)));
        format!("{:.1} | {:.1} | {:.2}", median_of(ours), median_of(theirs), median(ratios.collect()))
    };
    println!("| {pods} | {name} | {} | {} |", columns(|step| step.seconds), columns(|step| step.cpu_seconds));
}
