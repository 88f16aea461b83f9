//! Tests a multi-host cluster, with a network namespace per host. The steps of `cluster plan` are run exactly as
//! printed.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;

use squall_tests::hosts::{Hosts, can_create_hosts};
use squall_tests::{Ctl, Scratch, holds, require, wait_for};
use tokio::process::Child;

const SERVICE: &str = "examples/chapter/kubia-deployment-and-service-v1.yaml";

fn hosts_yaml(hosts: &[(&str, u8)]) -> String {
    let hosts = hosts.iter().map(|(name, last)| format!("- {{name: {name}, address: 10.0.0.{last}}}\n"));
    format!("timing: fast\nhosts:\n{}", hosts.collect::<String>())
}

/// Runs the steps that `cluster plan` printed, in order. Returns the `cluster join` processes, which keep running.
///
/// Each step is labeled with a host name or with the word "here". The parameter `here` is the host that runs the
/// latter.
async fn run_plan(hosts: &Hosts, plan: &str, here: &str) -> anyhow::Result<Vec<Child>> {
    let mut joined = Vec::new();
    let steps = plan.lines().filter_map(|line| line.strip_prefix("  ")?.split_once(' '));
    for (host, command) in steps {
        if host == "here" {
            hosts.succeed(here, command.trim()).await?;
            continue;
        }
        // Each host gets a copy of its own directory only.
        hosts.succeed(host, &format!("mkdir -p at/{host} && cp -r squall-plan/{host} at/{host}/")).await?;
        let line = format!("cd at/{host} && {}", command.trim());
        if command.contains(" cluster join ") {
            joined.push(hosts.start(host, &line)?);
        } else {
            hosts.succeed(host, &line).await?;
        }
    }
    Ok(joined)
}

async fn wait_on_host(hosts: &Hosts, host: &str, line: &str, expected: impl Fn(&str) -> bool) {
    let poll = || async {
        let output = hosts.run(host, line).await.map_err(|error| error.to_string())?;
        holds(output.code == 0 && expected(&output.stdout), format!("{output:?}"))
    };
    wait_for(line, poll).await.unwrap();
}

fn ready(nodes: usize) -> impl Fn(&str) -> bool {
    move |text: &str| text.matches(" Ready ").count() == nodes && text.lines().count() == nodes + 1
}

const CTL: &str = "ctl --kubeconfig squall-plan/kubeconfig --request-timeout 10s";

#[tokio::test]
async fn cluster_survives_host_partition_failure_and_replacement() {
    if !require("root and iproute2, to create network namespaces", can_create_hosts()) {
        return;
    }
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = Ctl::in_dir(scratch.path()).unwrap();
    let mut hosts = Hosts::new(&["alpha", "beta", "gamma"], scratch.path(), ctl.binary().parent().unwrap()).unwrap();
    fs::write(scratch.path().join("hosts.yaml"), hosts_yaml(&[("alpha", 1), ("beta", 2), ("gamma", 3)])).unwrap();
    let plan = ctl.succeed("cluster plan --hosts hosts.yaml").await.unwrap().stdout;
    let joined = run_plan(&hosts, &plan, "alpha").await.unwrap();
    assert_eq!(joined.len(), 3, "{plan}");
    wait_on_host(&hosts, "alpha", &format!("{CTL} get nodes"), ready(3)).await;

    // A Service on one host reaches the pods on all hosts.
    let manifest = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().join(SERVICE);
    hosts.succeed("beta", &format!("{CTL} create -f {}", manifest.display())).await.unwrap();
    hosts.succeed("beta", &format!("{CTL} rollout status deployment kubia --timeout 100s")).await.unwrap();
    let address = format!("$({CTL} get svc kubia -o jsonpath='{{.spec.clusterIP}}')");
    let count_backends = format!("for i in $(seq 40); do curl -sS http://{address}/; done | sort -u | wc -l");
    wait_on_host(&hosts, "gamma", &count_backends, |text| text.trim() == "3").await;

    // A host's certificates give no access to the objects of other hosts.
    let as_node = "curl -sS --cacert pki/ca.crt --cert pki/kubelet-1.crt --key pki/kubelet-1.key \
                   --connect-to ::10.0.0.1:6443 -o /dev/null -w %{http_code}";
    let curl = format!("cd at/beta/beta && {as_node} https://apiserver.squall:6443");
    for (path, code) in
        [("/api/v1/nodes/node-1", "200"), ("/api/v1/secrets", "403"), ("/api/v1/namespaces/default/pods", "403")]
    {
        assert_eq!(hosts.succeed("beta", &format!("{curl}{path}")).await.unwrap(), code, "{path}");
    }
    let other = format!("{curl}/api/v1/nodes/node-0 -X DELETE");
    assert_eq!(hosts.succeed("beta", &other).await.unwrap(), "403");

    // A partitioned host cannot write, and the other hosts continue without it.
    hosts.set_connected("beta", false).unwrap();
    wait_on_host(&hosts, "alpha", &format!("{CTL} get nodes"), |text| text.contains(" NotReady ")).await;
    hosts.succeed("gamma", &format!("{CTL} create namespace meanwhile")).await.unwrap();
    let alone = hosts.run("beta", &format!("{CTL} create namespace alone")).await.unwrap();
    assert_ne!(alone.code, 0, "{alone:?}");
    hosts.set_connected("beta", true).unwrap();
    wait_on_host(&hosts, "beta", &format!("{CTL} -s https://10.0.0.2:6443 get namespace meanwhile"), |_| true).await;

    // A host fails permanently and is replaced.
    hosts.kill("gamma").unwrap();
    hosts.set_connected("gamma", false).unwrap();
    hosts.add("delta").unwrap();
    fs::write(scratch.path().join("hosts.yaml"), hosts_yaml(&[("alpha", 1), ("beta", 2), ("delta", 4)])).unwrap();
    let plan = ctl.succeed("cluster plan --hosts hosts.yaml").await.unwrap().stdout;
    let added = run_plan(&hosts, &plan, "alpha").await.unwrap();
    assert_eq!(added.len(), 1, "{plan}");
    wait_on_host(&hosts, "delta", &format!("{CTL} get nodes"), |text| ready(3)(text) && text.contains("node-3")).await;
    // Once the new apiserver has joined the Raft group, the cluster survives the loss of an original host.
    wait_on_host(&hosts, "delta", "ls at/delta/delta/apiserver-3.begun", |_| true).await;
    hosts.kill("alpha").unwrap();
    wait_on_host(&hosts, "delta", &format!("{CTL} set image deployment kubia nodejs=luksa/kubia:v2"), |_| true).await;
    hosts.succeed("beta", &format!("{CTL} rollout status deployment kubia --timeout 100s")).await.unwrap();
}

#[tokio::test]
async fn probes_and_services_do_not_reach_another_program_on_the_port_of_a_pod() {
    if !require("root and iproute2, to create network namespaces", can_create_hosts()) {
        return;
    }
    let (scratch, ctl) = Scratch::new().unwrap();
    let hosts = Hosts::new(&["alpha", "beta"], scratch.path(), ctl.binary().parent().unwrap()).unwrap();
    let mut others = Vec::new();
    for port in [8080, 9090] {
        others.push(hosts.start("beta", &format!("exec python3 -m http.server {port} 2> other-{port}.log")).unwrap());
        wait_on_host(&hosts, "beta", &format!("curl -sS http://127.0.0.1:{port}/own"), |_| true).await;
    }
    fs::write(scratch.path().join("hosts.yaml"), hosts_yaml(&[("alpha", 1), ("beta", 2)])).unwrap();
    let plan = ctl.succeed("cluster plan --hosts hosts.yaml").await.unwrap().stdout;
    let _joined = run_plan(&hosts, &plan, "alpha").await.unwrap();
    wait_on_host(&hosts, "alpha", &format!("{CTL} get nodes"), ready(2)).await;

    for (name, port) in [("right", 8080), ("wrong", 9090)] {
        let container = format!("{{name: a, image: 'luksa/kubia:v1', readinessProbe: {{httpGet: {{port: {port}}}}}}}");
        let pod = format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, labels: {{app: {name}}}}}, \
             spec: {{nodeName: node-1, containers: [{container}]}}}}"
        );
        fs::write(scratch.path().join("pod.yaml"), pod).unwrap();
        hosts.succeed("alpha", &format!("{CTL} create -f pod.yaml")).await.unwrap();
    }
    hosts.succeed("alpha", &format!("{CTL} expose pod right --port 80 --target-port 8080")).await.unwrap();
    let request = format!("curl -sS http://$({CTL} get svc right -o jsonpath='{{.spec.clusterIP}}')/");
    for host in ["alpha", "beta"] {
        wait_on_host(&hosts, host, &request, |text| text.contains("running in pod right")).await;
    }
    wait_on_host(&hosts, "alpha", &format!("{CTL} describe pod wrong"), |text| text.contains("probe failed")).await;
    for port in [8080, 9090] {
        let log = fs::read_to_string(scratch.path().join(format!("other-{port}.log"))).unwrap();
        assert!(!log.contains("GET / "), "{log}");
    }
}

/// The first host is the only founder, so only members that joined later can tell that it has run before.
#[tokio::test]
async fn reinstalled_host_stays_out_until_it_is_replaced() {
    if !require("root and iproute2, to create network namespaces", can_create_hosts()) {
        return;
    }
    let (scratch, _) = Scratch::new().unwrap();
    let ctl = Ctl::in_dir(scratch.path()).unwrap();
    let machines = ["one", "two", "three"];
    let hosts = Hosts::new(&machines, scratch.path(), ctl.binary().parent().unwrap()).unwrap();
    let plan = async |names: &[&str]| {
        let host = |(name, last)| format!("- {{name: {name}, address: 10.0.0.{last}, nodes: 0}}\n");
        let list: String = names.iter().zip(1..).map(host).collect();
        fs::write(scratch.path().join("hosts.yaml"), format!("hosts:\n{list}")).unwrap();
        ctl.succeed("cluster plan --hosts hosts.yaml").await.unwrap();
    };
    let install = async |index: usize, name: &str, expected: &str| {
        let machine = machines[index];
        hosts.kill(machine).unwrap();
        hosts.succeed(machine, &format!("rm -rf {name} {name}.log && cp -r squall-plan/{name} .")).await.unwrap();
        let joined = hosts.start(machine, &format!("ctl cluster join {name} > {name}.log 2>&1")).unwrap();
        wait_on_host(&hosts, machine, &format!("cat {name}.log"), |log| log.contains(expected)).await;
        joined
    };
    let mut names = ["alpha", "beta", "gamma"];
    plan(&names[..1]).await;
    let mut running = vec![install(0, "alpha", "is ready").await];
    hosts.succeed("one", &format!("{CTL} create configmap precious")).await.unwrap();
    hosts.succeed("one", "cp -r squall-plan/alpha first-plan").await.unwrap();
    plan(&names).await;
    running.extend([install(1, "beta", "is ready").await, install(2, "gamma", "is ready").await]);

    // The directory of the first plan names no peer.
    hosts.kill("one").unwrap();
    running.push(hosts.start("one", "ctl cluster join first-plan > first.log 2>&1").unwrap());
    wait_on_host(&hosts, "one", "cat first.log", |log| log.contains("give it a new name")).await;
    assert!(!fs::read_to_string(scratch.path().join("first.log")).unwrap().contains("is ready"));

    for (index, new_name) in ["delta", "epsilon"].into_iter().enumerate() {
        let old_name = std::mem::replace(&mut names[index], new_name);
        running.push(install(index, old_name, "give it a new name in the list of hosts").await);
        plan(&names).await;
        hosts.succeed("three", &format!("ctl cluster leave {old_name}")).await.unwrap();
        running.push(install(index, new_name, "is ready").await);
        let get = format!("{CTL} -s https://10.0.0.{}:6443 get configmap precious", index + 1);
        hosts.succeed("three", &get).await.unwrap();
    }
}
