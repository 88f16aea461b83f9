//! `squall top`: shows the CPU and memory usage of pods and nodes, as kubectl does.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use squall_api::Kind;
use squall_api::core::v1::{Node, Pod};
use squall_api::metrics::Metrics;
use squall_api::quantity::{self, Milli};
use squall_client::{Api, ResourceRef};
use squall_collections::Order;

use crate::cli::{SortResource, TopCommand, TopNodeArgs, TopPodArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line_error, print_cells};

const GAP: usize = 3;
/// One mebibyte in the unit of `Milli`, which counts thousandths of a byte.
const MEBIBYTE: i128 = 1_024 * 1_024 * 1_000;

/// The usage as `(cpu, memory)`.
type Amounts = (Milli, Milli);

/// Runs a command.
pub async fn run(context: &Context, command: TopCommand) -> Result<(), Failure> {
    match command {
        TopCommand::Pod(args) => pods(context, args).await,
        TopCommand::Node(args) => nodes(context, args).await,
    }
}

async fn pods(context: &Context, args: TopPodArgs) -> Result<(), Failure> {
    let with_nodes = match args.output.as_deref() {
        None | Some("") => false,
        Some("wide") => true,
        Some(_) => return Err(Failure::error("--output accepts only wide")),
    };
    let namespace = if args.all_namespaces { "" } else { context.namespace.as_str() };
    let labels = args.selector.as_deref().unwrap_or("");
    let fields = args.field_selector.as_deref().unwrap_or("");
    let resource = ResourceRef::object(Kind::Pod, namespace, args.name.as_deref().unwrap_or(""));
    let metrics = context.client.usage(&resource, labels, fields).await?;
    if !metrics.is_empty() && !with_nodes {
        print_cells(&pod_rows(metrics, &args, None), GAP);
        return Ok(());
    }
    let pods = Api::<Pod>::new(context.client.clone(), namespace).list(labels, fields).await?;
    match (metrics.is_empty(), pods.is_empty()) {
        (true, true) if args.all_namespaces => line_error("No resources found"),
        (true, true) => line_error(&format!("No resources found in {namespace} namespace.")),
        (true, false) => return Err(Failure::error("metrics not available yet")),
        (false, _) => {
            let node_entry = |pod: Pod| ((pod.metadata.namespace, pod.metadata.name), pod.spec.node_name);
            print_cells(&pod_rows(metrics, &args, Some(&pods.into_iter().map(node_entry).collect())), GAP);
        }
    }
    Ok(())
}

async fn nodes(context: &Context, args: TopNodeArgs) -> Result<(), Failure> {
    let name = args.name.as_deref().unwrap_or("");
    let labels = args.selector.as_deref().unwrap_or("");
    let metrics = context.client.usage(&ResourceRef::object(Kind::Node, "", name), labels, "").await?;
    if metrics.is_empty() {
        return Err(Failure::error("metrics not available yet"));
    }
    let api = Api::<Node>::new(context.client.clone(), "");
    let nodes = if name.is_empty() { api.list(labels, "").await? } else { vec![api.get(name).await?] };
    print_cells(&node_rows(metrics, &nodes, &args), GAP);
    Ok(())
}

fn usage(metrics: &Metrics) -> Amounts {
    let total = metrics.total();
    let amount = |resource| total.get(resource).copied().unwrap_or_default();
    (amount("cpu"), amount("memory"))
}

/// Returns the sort key of a row. The highest usage sorts first.
fn sort_key(by: Option<SortResource>, (cpu, memory): Amounts) -> Reverse<Milli> {
    Reverse(match by {
        Some(SortResource::Cpu) => cpu,
        Some(SortResource::Memory) => memory,
        None => Milli(0),
    })
}

fn format_usage((cpu, memory): Amounts) -> [String; 2] {
    [format!("{}m", cpu.0), format!("{}Mi", memory.0 / MEBIBYTE)]
}

/// Builds a row. As in kubectl, the last column is followed by a gap.
fn row<'a>(cells: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    cells.into_iter().chain([""]).map(str::to_owned).collect()
}

/// The node of each pod, by namespace and name.
type PodNodes = BTreeMap<(String, String), String>;

fn pod_rows(mut metrics: Vec<Metrics>, args: &TopPodArgs, nodes: Option<&PodNodes>) -> Vec<Vec<String>> {
    metrics.order_by_key(|item| {
        let namespace = if args.sort_by.is_none() { item.metadata.namespace.clone() } else { String::new() };
        (namespace, sort_key(args.sort_by, usage(item)), item.metadata.name.clone())
    });
    let mut rows = Vec::new();
    let head = [
        args.all_namespaces.then_some("NAMESPACE"),
        args.containers.then_some("POD"),
        Some("NAME"),
        nodes.map(|_| "NODE"),
        Some("CPU(cores)"),
        Some("MEMORY(bytes)"),
    ];
    let columns = head.iter().flatten().count();
    if !args.no_headers {
        rows.push(row(head.into_iter().flatten()));
    }
    let mut sum = Amounts::default();
    for item in &metrics {
        let namespace = item.metadata.namespace.as_str();
        let name = item.metadata.name.as_str();
        let node = nodes.map(|nodes| nodes.get(&(namespace.to_owned(), name.to_owned())).map_or("", String::as_str));
        let mut add = |pod: Option<&str>, name: &str, amounts: Amounts| {
            let [cpu, memory] = format_usage(amounts);
            let namespace_cell = args.all_namespaces.then_some(namespace);
            let cells = [namespace_cell, pod, Some(name), node, Some(cpu.as_str()), Some(memory.as_str())];
            rows.push(row(cells.into_iter().flatten()));
            sum = (sum.0.plus(amounts.0), sum.1.plus(amounts.1));
        };
        if args.containers {
            container_usage(item, args.sort_by)
                .iter()
                .for_each(|(container, amounts)| add(Some(name), container, *amounts));
        } else {
            add(None, name, usage(item));
        }
    }
    if args.sum {
        let before = vec![""; columns.saturating_sub(2)];
        let [cpu, memory] = format_usage(sum);
        rows.push(row(before.iter().copied().chain(["________"; 2])));
        rows.push(row(before.iter().copied().chain([cpu.as_str(), memory.as_str()])));
    }
    rows
}

fn container_usage(metrics: &Metrics, by: Option<SortResource>) -> Vec<(&str, Amounts)> {
    let amount = |amount: Option<&quantity::Quantity>| amount.and_then(quantity::parse).unwrap_or_default();
    let containers = metrics.containers.iter().map(|container| {
        (container.name.as_str(), (amount(container.usage.get("cpu")), amount(container.usage.get("memory"))))
    });
    let mut containers: Vec<(&str, Amounts)> = containers.collect();
    containers.order_by_key(|(name, amounts)| (sort_key(by, *amounts), *name));
    containers
}

fn node_rows(mut metrics: Vec<Metrics>, nodes: &[Node], args: &TopNodeArgs) -> Vec<Vec<String>> {
    metrics.order_by_key(|item| (sort_key(args.sort_by, usage(item)), item.metadata.name.clone()));
    let mut rows = Vec::new();
    if !args.no_headers {
        rows.push(row(["NAME", "CPU(cores)", "CPU(%)", "MEMORY(bytes)", "MEMORY(%)"]));
    }
    let percentage = |amount: Milli, resource: &str, name: &str| {
        let node = nodes.iter().find(|node| node.metadata.name == name);
        let all = node.and_then(|node| node.status.allocatable.get(resource)).and_then(quantity::parse);
        let percentage = amount.0.saturating_mul(100).checked_div(all.unwrap_or_default().0);
        format!("{}%", percentage.unwrap_or(0))
    };
    for item in &metrics {
        let name = item.metadata.name.as_str();
        let (cpu, memory) = usage(item);
        let texts = format_usage((cpu, memory));
        rows.push(row([
            name,
            &texts[0],
            &percentage(cpu, "cpu", name),
            &texts[1],
            &percentage(memory, "memory", name),
        ]));
    }
    let names: Vec<&str> = metrics.iter().map(|item| item.metadata.name.as_str()).collect();
    let without_metrics = nodes.iter().map(|node| node.metadata.name.as_str()).filter(|name| !names.contains(name));
    rows.extend(without_metrics.map(|name| row([name].into_iter().chain(["<unknown>"; 4]))));
    rows
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::cli::{Cli, Command, ReadCommand};
    use crate::output::rows_as_text;

    fn parsed(line: &str) -> TopCommand {
        let cli = Cli::try_parse_from(["squall", "top"].into_iter().chain(line.split(' '))).unwrap();
        let Command::Read(ReadCommand::Top(command)) = cli.command else { panic!("{line}") };
        command
    }

    fn pod(namespace: &str, name: &str, containers: &[(&str, &str, &str)]) -> Metrics {
        let usage =
            |(name, cpu, memory): &(&str, &str, &str)| json!({"name": name, "usage": {"cpu": cpu, "memory": memory}});
        serde_json::from_value(json!({"metadata": {"name": name, "namespace": namespace},
            "timestamp": "2026-01-02T03:04:05Z", "window": "15s",
            "containers": containers.iter().map(usage).collect::<Vec<_>>()}))
        .unwrap()
    }

    fn pod_lines(line: &str) -> Vec<String> {
        let TopCommand::Pod(args) = parsed(line) else { panic!("{line}") };
        let metrics = vec![
            pod("b", "web", &[("web", "12m", "20Mi"), ("log", "1500001n", "30Mi")]),
            pod("a", "x", &[("x", "1", "2Mi")]),
        ];
        let nodes =
            args.output.as_ref().map(|_| PodNodes::from([(("a".to_owned(), "x".to_owned()), "node-0".to_owned())]));
        rows_as_text(&pod_rows(metrics, &args, nodes.as_ref()), GAP)
    }

    #[test]
    fn pod_table_matches_kubectl() {
        for (line, expected) in [
            (
                "pod",
                &[
                    "NAME   CPU(cores)   MEMORY(bytes)   ",
                    "x      1000m        2Mi             ",
                    "web    14m          50Mi            ",
                ][..],
            ),
            ("po --no-headers --sort-by memory", &["web   14m     50Mi   ", "x     1000m   2Mi    "]),
            (
                "pods -A --containers --no-headers",
                &[
                    "a     x     x     1000m   2Mi    ",
                    "b     web   log   2m      30Mi   ",
                    "b     web   web   12m     20Mi   ",
                ],
            ),
            ("pod --no-headers -o wide", &["x     node-0   1000m   2Mi    ", "web            14m     50Mi   "]),
            (
                "pod --no-headers --sum",
                &[
                    "x     1000m      2Mi        ",
                    "web   14m        50Mi       ",
                    "      ________   ________   ",
                    "      1014m      52Mi       ",
                ],
            ),
        ] {
            assert_eq!(pod_lines(line), expected, "{line}");
        }
    }

    #[test]
    fn node_table_shows_percentage_of_allocatable() {
        let TopCommand::Node(args) = parsed("node") else { panic!() };
        let named = |name: &str| -> Node {
            serde_json::from_value(json!({"metadata": {"name": name},
                "status": {"allocatable": {"cpu": "4", "memory": "1Gi"}}}))
            .unwrap()
        };
        let metrics = serde_json::from_value(json!({"metadata": {"name": "a"}, "timestamp": "2026-01-02T03:04:05Z",
            "window": "15s", "usage": {"cpu": "390m", "memory": "512Mi"}}));
        let rows = node_rows(vec![metrics.unwrap()], &[named("a"), named("b")], &args);
        let lines: Vec<String> = rows.iter().map(|row| row.join(" ")).collect();
        assert_eq!(lines[1..], ["a 390m 9% 512Mi 50% ", "b <unknown> <unknown> <unknown> <unknown> "]);
    }
}
