//! Tests of what the model infers from manifests.

use super::*;
use crate::fixtures::{DATABASE, GOOD, edited, model, target};

const ONE_POD: [&str; 2] = ["replicas: 3", "replicas: 1"];
const METRICS_ONLY: [&str; 2] = ["{port: 80,", "{name: metrics, port: 80,"];

fn rbac(resources: &str, verbs: &str) -> String {
    format!(
        "{{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {{name: a}}, \
          rules: [{{apiGroups: ['*'], resources: [{resources}], verbs: [{verbs}]}}]}}\n---\n\
         {{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {{name: a}}, \
          roleRef: {{kind: Role, name: a}}, subjects: [{{kind: ServiceAccount, name: default}}]}}"
    )
}

fn problems(text: &str) -> Vec<String> {
    let model = Model::new(target(text), &Context::default());
    model.problems.iter().map(|problem| format!("{:?} {}", problem.kind, problem.location)).collect()
}

#[test]
fn role_and_users_are_inferred() {
    let writes = rbac("pods", "watch, update");
    let elects = rbac("pods, leases", "watch, update");
    let reads = rbac("pods", "watch");
    let recreate = ["replicas: 3", "replicas: 1\n  strategy: {type: Recreate}"];
    let data =
        ["tty: false", "volumeMounts: [{name: a, mountPath: /var/lib/app}]\n      volumes: [{name: a, emptyDir: {}}]"];
    let last = ["startupProbe: {tcpSocket: {port: 8080}, failureThreshold: 30}", "tty: false"];
    let stated = |fact| ["version: v1}}", fact];
    let cases: &[(&[[&str; 2]], Role, bool)] = &[
        (&[ONE_POD], Role::Server, true),
        (&[METRICS_ONLY], Role::Worker, false),
        (
            &[ONE_POD, ["{port: 80,", "{name: promo, port: 80,"], ["shop/web:1", "acme/consulting-site"]],
            Role::Server,
            true,
        ),
        (
            &[ONE_POD, last, ["tty: false", "tty: false\n      volumes: [{name: a, hostPath: {path: /uploads}}]"]],
            Role::Singleton(Singleton::Disk),
            true,
        ),
        (
            &[
                ONE_POD,
                last,
                ["tty: false", "tty: false\n      volumes: [{name: a, hostPath: {path: /etc/localtime}}]"],
            ],
            Role::Server,
            true,
        ),
        (
            &[METRICS_ONLY, ["kind: Deployment", "kind: StatefulSet"], ["shop/web:1", "etcd"]],
            Role::ReplicatedStore,
            false,
        ),
        (&[["shop/web:1", "prom/node-exporter"]], Role::Worker, false),
        (&[METRICS_ONLY, stated("version: v1}, annotations: {squall.dev/users: 'true'}}")], Role::Server, true),
        (
            &[stated("version: v1}, annotations: {squall.dev/singleton: 'true'}}")],
            Role::Singleton(Singleton::Stated),
            true,
        ),
        (&[ONE_POD, METRICS_ONLY, ["+", &elects]], Role::Controller { elects_leader: true }, false),
        (&[ONE_POD, METRICS_ONLY, ["+", &writes]], Role::Singleton(Singleton::NoLeaderElection), false),
        (&[recreate, ["+", &reads]], Role::Singleton(Singleton::NoOverlap), false),
        (&[recreate], Role::Singleton(Singleton::NoOverlap), true),
        (&[ONE_POD, last, data], Role::Singleton(Singleton::LocalState), true),
        (&[ONE_POD, ["shop/web:1", "shop/orders-db"]], Role::Singleton(Singleton::DataStore), true),
        (&[ONE_POD, ["targetPort: 8080", "targetPort: 27017"]], Role::Singleton(Singleton::DataStore), true),
        (&[["kind: Deployment", "kind: StatefulSet"], ["shop/web:1", "bitnami/kafka"]], Role::ReplicatedStore, true),
    ];
    for (edits, role, has_users) in cases {
        let workload = model(&edited(edits)).workloads.remove(0);
        assert_eq!((workload.role, workload.entry.is_some()), (*role, *has_users), "{edits:?}");
    }
}

#[test]
fn entry_is_the_port_that_an_ingress_names() {
    let ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a}, spec: {rules: [{host: \
                   '*.example.com', http: {paths: [{path: /cart, pathType: Prefix, backend: {service: {name: web, \
                   port: {name: shop}}}}]}}]}}";
    let ports = ["{port: 80, targetPort: 8080}", "{name: admin, port: 81}, {name: shop, port: 80, targetPort: 8080}"];
    let sidecar = ["containers:", "containers:\n      - {name: logs, image: logs}"];
    let workload = model(&edited(&[ports, sidecar, ["+", ingress]])).workloads.remove(0);
    let entry = workload.entry.as_ref().unwrap();
    assert_eq!((entry.port.port, &*entry.host, &*entry.path), (80, "www.example.com", "/cart"));
    assert_eq!(workload.container().name, "web");
}

#[test]
fn workload_depends_on_services_named_in_its_settings() {
    let settings =
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {url: 'db-0.db.default.svc:5432'}}";
    for (container, expected) in [
        ("env: [{name: URL, value: 'postgres://me:secret@db:5432/shop'}]", &[1][..]),
        ("envFrom: [{configMapRef: {name: settings}}]", &[1]),
        ("args: [--db, '0', db.other]", &[]),
        ("env: [{name: DB, value: none}]", &[]),
    ] {
        let edit = ["ports: [{containerPort: 8080}]", container];
        assert_eq!(
            model(&edited(&[edit, ["+", DATABASE], ["+", settings]])).workloads[0].dependencies,
            expected,
            "{container}"
        );
    }
}

#[test]
fn problem_has_a_line_and_other_objects_are_kept() {
    assert_eq!(problems(&edited(&[["replicas: 3", "replica: 3"]])), ["NotApplicable k8s.yaml:5"]);
    assert_eq!(problems(&edited(&[["containerPort: 8080", "containerPort: http"]])), ["Rejected k8s.yaml:15"]);
    assert_eq!(problems(&edited(&[["policy/v1", "policy/v1beta1"]])), ["Rejected k8s.yaml:26"]);
    assert_eq!(
        problems(&edited(&[["tcpSocket: {port: 8080}}", "tcpSocket: {port: http}}"]])),
        ["Rejected k8s.yaml:12"]
    );
    assert_eq!(
        problems(&format!("{GOOD}---\n{}", GOOD.replace("replicas: 3", "replicas: 2")))[..2],
        ["Conflict k8s.yaml:31", "Repetition k8s.yaml:51"]
    );
    let model = Model::new(target(&edited(&[["port: 80,", "port: 0,"]])), &Context::default());
    assert_eq!((model.problems.len(), model.workloads.len()), (1, 1));
}

#[test]
fn cluster_dump_is_tested_without_generated_objects() {
    let metadata =
        ["metadata: {name: web}", "status: {replicas: 2}\nmetadata: {name: web, uid: a, resourceVersion: '7'}"];
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: web-1, labels: {app: web}, \
               ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: a, uid: b, controller: true}]}}";
    let edit = |field| problems(&edited(&[metadata, ["replicas: 3", field]]));
    assert_eq!([edit("replica: 3"), edit("replicas: -1")], [["IgnoredField k8s.yaml:6"], ["Rejected k8s.yaml:6"]]);
    let model = model(&edited(&[metadata, ["+", pod]]));
    let workload = &model.workloads[0];
    assert!(model.skipped.is_empty() && !workload.shares_selector);
    assert_eq!(workload.object.json["metadata"].get("resourceVersion"), None);
}

#[test]
fn every_workload_that_is_not_tested_is_listed() {
    for edit in [
        ["replicas: 3", "replicas: 0"],
        ["replicas: 3", "paused: true"],
        ["replicas: 3", "replicas: many"],
        ["apps/v1\nkind: Deployment", "argoproj.io/v1alpha1\nkind: Rollout"],
        ["apps/v1\nkind: Deployment", "apps/v1\nkind: ReplicaSet"],
    ] {
        let model = Model::new(target(&edited(&[edit])), &Context::default());
        assert_eq!((model.workloads.len(), model.skipped.len()), (0, 1), "{edit:?}");
    }
    let many: Vec<String> = (0..=MAX_WORKLOADS)
        .map(|index| GOOD.split("---").next().unwrap().replace("web", &format!("web{index}")))
        .collect();
    let model = model(&many.join("---\n"));
    assert_eq!((model.workloads.len(), model.skipped.len()), (0, MAX_WORKLOADS + 1));
}

#[test]
fn null_limit_is_no_limit() {
    let pod = |limit| {
        format!(
            "{{apiVersion: v1, kind: Pod, metadata: {{name: a}}, spec: {{containers: \
              [{{name: a, image: b, resources: {{requests: {{cpu: 1}}, limits: {{cpu: {limit}}}}}}}]}}}}"
        )
    };
    assert_eq!([problems(&pod("null")).len(), problems(&pod("0")).len()], [0, 1]);
}

#[test]
fn string_data_of_a_secret_names_a_dependency() {
    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {URL: 'postgres://db:5432'}}";
    let reads = ["ports: [{containerPort: 8080}]", "envFrom: [{secretRef: {name: login}}]"];
    assert_eq!(model(&edited(&[reads, ["+", DATABASE], ["+", secret]])).workloads[0].dependencies, [1]);
}

#[test]
fn pod_may_project_a_token_of_the_default_account() {
    let pod = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [{name: a, image: b}], \
               volumes: [{name: token, projected: {sources: [{serviceAccountToken: {path: token}}]}}]}}";
    assert!(problems(pod).is_empty());
}

#[test]
fn init_container_is_a_sidecar_only_if_it_always_restarts() {
    for (policy, is_sidecar) in [("Always", true), ("OnFailure", false), ("Never", false)] {
        let init = format!("initContainers: [{{name: init, image: a, restartPolicy: {policy}}}]\n      containers:");
        let model = model(&edited(&[["containers:", &init]]));
        let workload = &model.workloads[0];
        let counts = [workload.running_containers().count(), workload.chain.members().count()];
        assert_eq!(counts, [1 + usize::from(is_sidecar); 2], "{policy}");
    }
}

#[test]
fn leader_election_is_on_only_if_a_switch_turns_it_on() {
    let mut wrong = Vec::new();
    for (fields, expected) in [
        ("args: [--leader-elect]", Some(true)),
        ("args: [--enable-leader-election, --debug=false]", Some(true)),
        ("args: [--disable-leader-election=false]", Some(true)),
        ("args: [sh, -c, 'manager --leader-elect --metrics=false']", Some(true)),
        ("args: [--leader-elect=false, --leader-elect=true]", Some(true)),
        ("env: [{name: ENABLE_LEADER_ELECTION, value: 'True'}]", Some(true)),
        ("args: [--leader-elect=false]", Some(false)),
        ("args: [--leader-elect, 'false']", Some(false)),
        ("args: [--disable-leader-election]", Some(false)),
        ("args: [--no-leader-elect]", Some(false)),
        ("args: [--leader-election-namespace=x, --leader-elect=false]", Some(false)),
        ("env: [{name: APP_LEADER_ELECTION_DISABLED, value: '1'}]", Some(false)),
        ("env: [{name: LEADER_ELECTION, value: 'off'}]", Some(false)),
        ("env: [{name: CONFIG, value: \"leaderElection:\\n  leaderElect: false\"}]", Some(false)),
        ("env: [{name: CONFIG, value: \"leaderElection:\\n  enabled: false\"}]", Some(false)),
        ("args: [--leader-election-namespace=x]", None),
        ("args: [--leader-elect-lease-duration=0s]", None),
        ("args: ['--leader-elect=$(ELECT)']", None),
    ] {
        let found = model(&edited(&[["ports: [{containerPort: 8080}]", fields]])).workloads[0].settings.leader_election;
        wrong.extend((found != expected).then_some((fields, found)));
    }
    assert_eq!(wrong, []);
}

#[test]
fn sqlite_url_counts_wherever_it_is_set() {
    let map = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {URL: 'sqlite:///app.db'}}";
    for fields in ["env: [{name: URL, value: 'sqlite:///app.db'}]", "envFrom: [{configMapRef: {name: settings}}]"] {
        let model = model(&edited(&[ONE_POD, ["ports: [{containerPort: 8080}]", fields], ["+", map]]));
        assert_eq!(model.workloads[0].role, Role::Singleton(Singleton::LocalState), "{fields}");
    }
}

#[test]
fn secret_is_decoded() {
    // The value is `postgres://db:5432`.
    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: login}, data: {URL: cG9zdGdyZXM6Ly9kYjo1NDMy}}";
    let reads = ["ports: [{containerPort: 8080}]", "envFrom: [{secretRef: {name: login}}]"];
    assert_eq!(model(&edited(&[reads, ["+", DATABASE], ["+", secret]])).workloads[0].dependencies, [1]);
}

#[test]
fn secret_and_config_map_with_one_name_are_told_apart() {
    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: web}, stringData: {URL: 'postgres://db:5432'}}";
    let map = "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, data: {COLOR: red}}";
    for (fields, expected) in [
        ("envFrom: [{secretRef: {name: web}}, {configMapRef: {name: web}}]", &[1][..]),
        ("env: [{name: URL, valueFrom: {secretKeyRef: {name: web, key: URL}}}]", &[1]),
        ("env: [{name: A, valueFrom: {secretKeyRef: {name: web, key: OTHER, optional: true}}}]", &[]),
        ("envFrom: [{secretRef: {name: web}}]\n        env: [{name: URL, value: none}]", &[]),
        (&format!("env: [{{name: CONFIG, value: '{}db:5432'}}]", "long ".repeat(1_000)), &[1]),
        ("envFrom: [{configMapRef: {name: web}}]", &[]),
    ] {
        let text = edited(&[["ports: [{containerPort: 8080}]", fields], ["+", DATABASE], ["+", secret], ["+", map]]);
        assert_eq!(model(&text).workloads[0].dependencies, expected, "{fields}");
    }
}
