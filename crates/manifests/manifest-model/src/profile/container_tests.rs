//! Tests of what is inferred about the containers of a pod.

use crate::fixtures::{edited, model};
use crate::{Shutdown, Workload};

const IMAGE: &str = "image: shop/web:1";

/// Returns the fixture's workload, with `fields` in place of its `image` line and `siblings` as extra containers.
fn workload(fields: &str, siblings: &[&str]) -> Workload {
    let fields = fields.replace('\n', "\n        ");
    let list: String = siblings.iter().map(|sibling| format!("\n      - {{{sibling}}}")).collect();
    let list = format!("containers:{list}");
    model(&edited(&[[IMAGE, &fields], ["containers:", &list]])).workloads.remove(0)
}

fn path(workload: &Workload) -> String {
    let members = workload.chain.path.iter().map(|member| format!("{} {:?}", member.name, member.role));
    members.collect::<Vec<_>>().join(", ").to_lowercase()
}

#[test]
fn shutdown_follows_from_image_command_and_settings() {
    use Shutdown::{Delay, Drain, Finish, Ignore, Immediate, Linger};
    for (fields, expected) in [
        (IMAGE, None),
        ("image: nginx", Some((Finish, 0, None))),
        ("image: nginx\ncommand: [nginx, -g, daemon off;]", Some((Finish, 0, None))),
        ("image: nginx\ncommand: [/my-server]", None),
        ("image: php:8-fpm", Some((Immediate, 0, None))),
        ("image: node:22\ncommand: [node, server.js]", None),
        ("image: node:22\nargs: [npm, start]", Some((Immediate, 0, None))),
        ("image: a\ncommand: [python, -m, gunicorn, --graceful-timeout, '50', app]", Some((Finish, 0, Some(50)))),
        ("image: a\ncommand: [sh, -c, './migrate && ./web']", None),
        ("image: a\ncommand: [sh, -c, './web | tee log']", Some((Ignore, 0, None))),
        ("image: node:22\ncommand: [sh, -c, './migrate && ./web']", Some((Ignore, 0, None))),
        ("image: a\nenv: [{name: SIGTERM_TIMEOUT, value: '10'}]", None),
        ("image: a/cloudsql\nargs: [-term_timeout=10s]", Some((Linger, 0, Some(10)))),
        ("image: a/cloudsql\nargs: [--max-sigterm-delay=30s]", Some((Linger, 0, Some(30)))),
        ("image: a/cloudsql\nargs: [--max-sigterm-delay=30s, --min-sigterm-delay=9s]", Some((Delay, 9, None))),
        ("image: python:3.12-slim\ncommand: [sh, -c, gunicorn app]", Some((Ignore, 0, None))),
        ("image: python:3.12-slim\ncommand: [sh, -c, exec gunicorn app]", Some((Finish, 0, Some(30)))),
        ("image: python:3.12-slim\ncommand: [bash, -c, gunicorn app]", Some((Finish, 0, Some(30)))),
        ("image: python:3.12-alpine\ncommand: [sh, -c, gunicorn app]", Some((Finish, 0, Some(30)))),
        ("image: a\ncommand: [sh, -c, gunicorn app]", None),
        ("image: a\ncommand: [sh, -c, bundle exec puma]", None),
        ("image: a\ncommand: [sh, -c, './web|tee log']", Some((Ignore, 0, None))),
        ("image: a\ncommand: [bash, -c, './cron & ./web']", Some((Ignore, 0, None))),
        ("image: a\ncommand: [bash, -c, 'gunicorn --name \"a | b\" app']", Some((Finish, 0, Some(30)))),
        ("image: node:22\ncommand: [sh, -c, 'echo exec it; ./web # no trap']", Some((Ignore, 0, None))),
        ("image: nginx\ncommand: [sh, -c, 'exec nginx -g \"daemon off;\"']", Some((Finish, 0, None))),
        ("image: a\nargs: [--shutdown-delay=$(D)]\nenv: [{name: D, value: 7s}]", Some((Delay, 7, None))),
        ("image: caddy:2\ncommand: [sh, -c, cd /srv && caddy run]", Some((Finish, 0, None))),
        ("image: node:22-alpine\nargs: [npm, start]", None),
        ("image: a\ncommand: [npm, start]", None),
        ("image: haproxy:3", Some((Finish, 0, None))),
        ("image: haproxy:3\nenv: [{name: CONFIG, value: \"defaults\\n  mode  tcp\"}]", Some((Linger, 0, None))),
        ("image: a\ncommand: [sh, -c, './migrate && exec bundle exec puma']", Some((Finish, 0, Some(30)))),
        ("image: a\ncommand: [bash, -c, './migrate; ./web']", None),
        ("image: a\ncommand: [sh, -c, 'trap ./stop TERM; ./web & wait']", None),
        ("image: a\nenv: [{name: SERVER_SHUTDOWN, value: graceful}]", Some((Finish, 0, None))),
        ("image: a\nargs: [--shutdown-delay, 12s]", Some((Delay, 12, None))),
        ("image: a\nenv: [{name: SHUTDOWN_DELAY_MS, value: '400'}]", Some((Delay, 0, None))),
        ("image: a\nargs: [--shutdown-delay=$(DELAY)]", Some((Drain, 0, None))),
        ("image: a\nargs: [--shutdown-delay=0s]", None),
        ("image: ghcr.io/stefanprodan/podinfo:6\ncommand: [./podinfo]", Some((Delay, 3, None))),
    ] {
        let shutdown = workload(fields, &[]).shutdown();
        let found = shutdown.map(|it| (it.behavior, it.delay.as_secs(), it.timeout.map(|time| time.as_secs())));
        assert_eq!(found, expected, "{fields}");
    }
}

#[test]
fn path_includes_only_containers_that_something_points_to() {
    let app = "name: app, image: shop/app, ports: [{containerPort: 3000}]";
    let logs = "name: logs, image: fluent/fluent-bit, ports: [{containerPort: 2020}]";
    let sql = "name: sql, image: 'gcr.io/cloud-sql-connectors/cloud-sql-proxy:2'";
    let cache = "name: cache, image: redis";
    let probed = format!("{app}, readinessProbe: {{tcpSocket: {{port: 3000}}}}");
    let sync = "name: api, image: shop/sync-api, ports: [{containerPort: 3000}]";
    let cases: &[(&str, &[&str], &str)] = &[
        (IMAGE, &[probed.as_str()], "web proxy, app app"),
        ("image: a\nargs: ['--upstream=http://localhost:3000']", &[sync], "web proxy, api app"),
        ("image: a\nargs: ['--upstream=http://shop:80', '--logs=localhost:2020']", &[logs], "web app"),
        (IMAGE, &[app, logs, cache], "web app"),
        ("image: nginx", &[logs, app, sql], "web proxy, app app, sql backend"),
        ("image: nginx", &[logs, "name: content, image: shop/content"], "web app"),
        ("image: nginx", &["name: php, image: 'php:8-fpm'"], "web proxy, php app"),
        ("image: a\nargs: ['--upstream=http://localhost:3000']", &[app], "web proxy, app app"),
        ("image: a/auth-proxy\nargs: ['--upstream=http://127.0.0.1:9']", &["name: b, image: b"], "web proxy, b app"),
        ("image: a/auth-proxy\nargs: ['--upstream=http://shop:3000']", &[app], "web app"),
        ("image: a\nenv: [{name: CACHE, value: 'localhost:6379'}]", &[cache], "web app, cache backend"),
        ("image: a\nenv: [{name: LOGS, value: 'localhost:2020'}]", &[logs], "web app"),
    ];
    for (fields, siblings, expected) in cases {
        assert_eq!(path(&workload(fields, siblings)), *expected, "{fields} {siblings:?}");
    }
}

#[test]
fn unprobed_server_that_stops_first_is_doubtful() {
    let siblings =
        ["name: app, image: a, ports: [{containerPort: 3000}]", "name: logs, image: b, ports: [{containerPort: 2020}]"];
    assert_eq!(workload(IMAGE, &siblings).chain.doubtful, ["app"]);
}

#[test]
fn database_proxy_is_reachable_only_if_its_own_port_is_open() {
    for (argument, expected) in [
        ("--address=0.0.0.0", Some(5432)),
        ("-instances=a=tcp:0.0.0.0:5432", Some(5432)),
        ("--http-address=0.0.0.0", None),
        ("--address=10.0.0.0", None),
    ] {
        let sql = format!("name: sql, image: a/cloudsql, ports: [{{containerPort: 5432}}], args: ['{argument}']");
        assert_eq!(workload(IMAGE, &[&sql]).chain.path[1].reachable_port, expected, "{argument}");
    }
}

#[test]
fn mounted_configuration_says_whether_nginx_forwards() {
    let app = "containers:\n      - {name: app, image: shop/app, ports: [{containerPort: 3000}]}";
    let volumes = format!("volumes: [{{name: a, configMap: {{name: a}}}}]\n      {app}");
    let mount = "image: nginx\n        volumeMounts: [{name: a, mountPath: /etc/nginx}]";
    for (directive, expected) in [("proxy_pass http://127.0.0.1:3000", "web proxy, app app"), ("root /www", "web app")]
    {
        let map = format!(
            "{{apiVersion: v1, kind: ConfigMap, metadata: {{name: a}}, data: {{a: 'server {{ {directive}; }}'}}}}"
        );
        let text = edited(&[[IMAGE, mount], ["containers:", &volumes], ["+", &map]]);
        assert_eq!(path(&model(&text).workloads[0]), expected);
    }
}

#[test]
fn stated_facts_win() {
    let facts = "version: v1}, annotations: {squall.dev/containers: '{web: {onSigterm: drain}, b: {role: app}}', \
                 squall.dev/shutdown-delay: 9s}}";
    let sibling = ["containers:", "containers:\n      - {name: b, image: 'php:8-fpm'}"];
    let workload = model(&edited(&[sibling, ["version: v1}}", facts]])).workloads.remove(0);
    assert_eq!((path(&workload).as_str(), workload.chain.is_guessed), ("web proxy, b app", false));
    let behaviors = [workload.shutdown(), workload.app_shutdown()].map(|known| known.unwrap().behavior);
    assert_eq!(behaviors, [Shutdown::Drain, Shutdown::Delay]);
}

#[test]
fn mesh_follows_from_the_pod_and_its_namespace() {
    let consul = "consul.hashicorp.com/connect-inject: 'true'";
    let istio = "labels: {istio-injection: enabled}";
    for (of_namespace, of_pod, expected) in [
        ("labels: {}", "", None),
        (istio, "", Some(Some(5))),
        ("labels: {}", "sidecar.istio.io/inject: 'true'", None),
        ("labels: {istio.io/rev: stable}", "sidecar.istio.io/inject: 'true'", Some(Some(5))),
        (istio, "sidecar.istio.io/inject: 'false'", None),
        (istio, "sidecar.istio.io/nativeSidecar: 'true'", None),
        (istio, "proxy.istio.io/config: 'terminationDrainDuration: 40s'", Some(Some(40))),
        (istio, "proxy.istio.io/config: '{proxyMetadata: {EXIT_ON_ZERO_ACTIVE_CONNECTIONS: \"true\"}}'", Some(None)),
        ("annotations: {linkerd.io/inject: enabled}", "", Some(Some(0))),
        ("annotations: {linkerd.io/inject: enabled}", "linkerd.io/inject: disabled", None),
        ("labels: {}", consul, Some(Some(30))),
        ("labels: {}", &format!("{consul}, {}: 'false'", crate::CONSUL_LIFECYCLE), Some(Some(0))),
        ("labels: {}", &format!("{consul}, {}: '3'", crate::CONSUL_GRACE), Some(Some(3))),
        ("labels: {kuma.io/sidecar-injection: enabled}", "", Some(Some(30))),
        ("labels: {kuma.io/sidecar-injection: enabled}", "kuma.io/sidecar-drain-time: 1m", Some(Some(60))),
    ] {
        let namespace = format!("{{apiVersion: v1, kind: Namespace, metadata: {{name: default, {of_namespace}}}}}");
        let metadata = format!("version: v1}}, annotations: {{{of_pod}}}}}");
        let mesh = model(&edited(&[["version: v1}}", &metadata], ["+", &namespace]])).workloads.remove(0).chain.mesh;
        assert_eq!(mesh.map(|mesh| mesh.serves_for.map(|time| time.as_secs())), expected, "{of_namespace} {of_pod}");
    }
}
