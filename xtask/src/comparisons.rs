//! The comparisons with other programs. `tests/README.md` describes each.

use crate::plan::{Command, Need, Step};

/// Only conda-forge has the programs of Kubernetes, so a machine without micromamba skips these steps even in CI.
const MICROMAMBA: Need = Need { name: "micromamba", probe: "micromamba --version", is_provided: false };
/// No installation can provide cgroup v1.
const REAL_NODES: Need = Need {
    name: "what tests/compare/nodes/cluster checks",
    probe: "tests/compare/nodes/cluster check",
    is_provided: false,
};

/// Returns the comparison of kubeconfig forms, for the `squall` in the directory `binaries`.
pub fn kubectl(binaries: &str) -> Step {
    let line = format!("tests/compare/run kubectl {binaries}/squall --kubectl target/kubectl/1.36/bin/kubectl");
    let needs = [kubectl_binary(), Need::OPENSSL, Need::PYTHON, Need::USER_NAMESPACES];
    Step::new("kubeconfig forms, compared with kubectl", [line]).needing(&needs)
}

/// Returns the comparison of `count` generated commands.
pub fn commands(binaries: &str, count: usize) -> Step {
    let line = format!(
        "tests/compare/run commands {binaries}/squall --kubectl target/kubectl/1.36/bin/kubectl --count {count}"
    );
    Step::new("generated commands, compared with kubectl", [line]).needing(&[
        kubectl_binary(),
        Need::OPENSSL,
        Need::PYTHON,
    ])
}

fn kubectl_binary() -> Need {
    Need::provided("kubectl 1.36", "test -x target/kubectl/1.36/bin/kubectl")
}

/// Returns the sweeps of `count` deploy scripts with a planted defect, and of as many sound ones.
fn deploy_scripts(count: usize) -> Step {
    let line = format!("tests/compare/run sweep.scripts {{ci}}/squall --count {count}");
    Step::new("sweeps of generated deploy scripts", [line]).needing(&[Need::PYTHON, Need::USER_NAMESPACES])
}

/// Returns the comparisons that only simulate.
pub fn simulated() -> Vec<Step> {
    let steps = [
        ("the mutants of applications", "mutations {ci}/squall --sample 30 --seed 1 --checks application,upgrade"),
        ("the predictions for real servers", "servers {ci}/squall --predict-only"),
        ("the predictions for real nodes", "nodes {ci}/squall recorded --jobs 1"),
        ("the predictions for a real control plane", "nodes {ci}/squall recorded --control-plane --jobs 1"),
        ("the ecosystem check", "ecosystem.test {ci}/squall"),
    ];
    steps.map(|(name, args)| Step::new(name, [format!("tests/compare/run {args}")]).needing(&[Need::PYTHON])).into()
}

/// Returns the comparisons that run in real time.
pub fn real() -> Vec<Step> {
    let conda = |directory: &str, packages: &str| {
        format!(
            "micromamba create --quiet --yes -p {{root}}/target/{directory} --override-channels -c conda-forge {packages}"
        )
    };
    let controllers = [
        conda("kubernetes", "kubernetes-server=1.34.3 kubernetes-client=1.34.3"),
        "tests/compare/run controllers {ci}/squall {root}/target/kubernetes/bin --count 100 --quiet 3".to_owned(),
    ];
    let rolling_update = [
        conda("kubectl-1.17", "kubernetes-client=1.17.5"),
        "tests/compare/run rolling-update {ci}/squall {root}/target/kubectl-1.17/bin/kubectl".to_owned(),
    ];
    let helm = "env PATH={root}/target/tools:{path} tests/compare/run helm {ci}/squall --pairs 15";
    let script = |helm: &str, options: &str| {
        format!(
            "env PATH={{root}}/target/{helm}:{{path}} tests/compare/run helm.script {{ci}}/squall --seed {{day}} {options}"
        )
    };
    let on_kubernetes = "--count 10 --kubernetes {root}/target/helm-4/bin";
    let script = [
        conda("helm-4", "kubernetes-helm=4.2.0 kubernetes-client=1.34.3 kubernetes-server=1.34.3 etcd"),
        script("tools:{root}/target/kubectl/1.36/bin", "--count 50"),
        script("tools:{root}/target/kubectl/1.36/bin", on_kubernetes),
        script("helm-4/bin", "--count 50"),
        script("helm-4/bin", on_kubernetes),
    ];
    let flux = "env PATH={root}/target/kubectl/1.36/bin:{path} go run -C tests/compare/flux . {ci}/squall";
    // The scenarios and the number of clusters are those of docs/reference/evidence.md.
    let nodes = "tests/compare/run nodes {ci}/squall real --jobs 4";
    vec![
        porcupine(),
        deploy_scripts(100),
        commands("{ci}", 3000),
        Step::new("applications, compared with real programs", ["tests/compare/run application {ci}/squall"])
            .needing(&[Need::PYTHON, Need::USER_NAMESPACES]),
        Step::new("controllers, compared with kube-controller-manager", controllers).needing(&[MICROMAMBA]),
        Step::new("rolling-update, compared with kubectl 1.17", rolling_update).needing(&[MICROMAMBA]),
        Step::new("upgrades, compared with Helm", [helm]).needing(&[Need::OPENSSL, Need::PYTHON]),
        Step::new("helm-deploy.sh, compared with Helm", script).needing(&[MICROMAMBA, Need::OPENSSL, Need::PYTHON]),
        Step::new("generated Kustomizations, compared with Flux's library", [flux]).needing(&[Need::GO]),
        Step::new("scenarios on real nodes", [nodes]).needing(&[REAL_NODES]),
        Step::new("diagnoses on real nodes", ["tests/compare/run nodes {ci}/squall why"]).needing(&[REAL_NODES]),
    ]
}

fn porcupine() -> Step {
    let build = "go build -C tests/compare/porcupine -o {work}/porcupine .".to_owned();
    let runs = [3, 5].map(|members| {
        format!("{{work}}/porcupine -members {members} -faults 150 -operations 100000 -seed {{day}} {{ci}}/squall")
    });
    let mut step = Step::new("the replies of the store, judged by Porcupine", [build].into_iter().chain(runs));
    // Porcupine must reject each mutant.
    for mutant in ["local-refusals", "latest-replies", "empty-votes"] {
        step.commands
            .push(Command { line: format!("{{work}}/porcupine -mutant {mutant} {{ci}}/squall"), exit_code: 1 });
    }
    step.needing(&[Need::GO])
}
