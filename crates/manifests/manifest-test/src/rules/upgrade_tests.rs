//! Tests for the upgrades that have no example in a rule's `cases` directory. These tests run no simulation.

use squall_manifest_files::deploy_tool::DeployTool;

use crate::check::Check;
use crate::existing;
use crate::finding::{Finding, Severity, Status};
use crate::fixtures::{DATABASE, GOOD, edited, model, upgraded};
use crate::observation::Behavior;
use crate::rule::Rule;
use crate::upgrade::Transition;

const ARGOCD: DeployTool = DeployTool::ARGOCD;
const HELM: DeployTool = DeployTool::HELM;
const KUBECTL: DeployTool = DeployTool::KUBECTL;
const KUBECTL_PRUNE: DeployTool = DeployTool::KUBECTL_PRUNE;

fn findings(old: &str, new: &str, tool: DeployTool) -> Vec<Finding> {
    let model = upgraded(old, new, tool);
    let behaviors = vec![Behavior::default(); model.workloads.len()];
    super::find_in_upgrade(&Transition::of(&model).unwrap(), &behaviors, Check::ALL, &[])
}

/// Splits a text into its two versions. `«old|new»` marks a difference.
pub fn versions(text: &str) -> [String; 2] {
    [0, 1].map(|version| {
        let parts = text.split(['«', '»']).enumerate();
        parts.map(|(index, part)| if index % 2 == 0 { part } else { part.split('|').nth(version).unwrap() }).collect()
    })
}

/// Asserts which rules report a change. In `expected`, a question mark after a rule means that its finding is not an
/// error.
#[track_caller]
pub fn assert_rules(tool: DeployTool, text: &str, expected: &str) {
    let [old, new] = versions(text);
    let found = findings(&old, &new, tool);
    let name = |one: &Finding| format!("{}{}", one.rule, if one.severity == Severity::Error { "" } else { "?" });
    assert_eq!(found.iter().map(name).collect::<Vec<_>>().join(" "), expected, "{text}\n{found:#?}");
}

pub fn object(kind: &str, metadata: &str, fields: &str) -> String {
    let version = match kind {
        "Ingress" | "NetworkPolicy" => "networking.k8s.io/v1",
        "Job" => "batch/v1",
        "Role" | "RoleBinding" => "rbac.authorization.k8s.io/v1",
        _ => "v1",
    };
    format!("\n---\napiVersion: {version}\nkind: {kind}\nmetadata: {{{metadata}}}\n{fields}\n")
}

pub fn job(annotations: &str, container: &str) -> String {
    let pod = format!("{{restartPolicy: Never, containers: [{{name: a, image: 'shop/web:«1|2»', {container}}}]}}");
    object(
        "Job",
        &format!("name: migrate, annotations: {{{annotations}}}"),
        &format!("spec: {{template: {{spec: {pod}}}}}"),
    )
}

pub fn claim(metadata: &str, spec: &str, size: &str) -> String {
    let spec = format!("spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {size}}}}}, {spec}}}");
    object("PersistentVolumeClaim", metadata, &spec)
}

pub fn with_container(field: &str) -> String {
    edited(&[["        image:", &format!("        {field}\n        image:")]])
}

fn with_volume(source: &str, mount: &str) -> String {
    let volumes = format!("      volumes: [{{name: v, {source}}}]\n      containers:");
    with_container(&format!("volumeMounts: [{{name: v, mountPath: /v, {mount}}}]"))
        .replace("      containers:", &volumes)
}

fn database(claim_fields: &str) -> String {
    let spec = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";
    DATABASE.replacen("spec: {", &format!("spec: {{volumeClaimTemplates: [{{{claim_fields}, {spec}}}], "), 1)
}

#[test]
fn ordinary_changes_have_no_finding_with_any_tool() {
    let named_port =
        [["containerPort: 8080", "name: http, containerPort: «8080|9090»"], ["targetPort: 8080", "targetPort: http"]];
    for tool in [KUBECTL, KUBECTL_PRUNE, HELM, ARGOCD] {
        for text in [
            GOOD.to_owned(),
            edited(&[["web:1", "web:«1|2»"], ["version: v1", "version: «v1|v2»"], ["replicas: 3", "replicas: «3|5»"]]),
            edited(&named_port),
            format!("{GOOD}«|---{DATABASE}»"),
            format!("«|{GOOD}»"),
            format!("«{GOOD}|»"),
            database("«|apiVersion: v1, kind: PersistentVolumeClaim, »metadata: {name: data}"),
        ] {
            assert_rules(tool, &text, "");
        }
    }
}

#[test]
fn immutable_fields_are_found_with_their_changed_value() {
    let binding = "roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: «a|b»}";
    for (text, detail) in [
        (
            database("metadata: {name: data, labels: {chart: «a|b»}}"),
            "spec.volumeClaimTemplates[0].metadata.labels.chart: a → b",
        ),
        (DATABASE.replacen("spec: {", "spec: {serviceName: «a|b», ", 1), "spec.serviceName: a → b"),
        (
            edited(&[["spec: {selector: {app", "spec: {«|clusterIP: None, »selector: {app"]]),
            "spec.clusterIP: (not set) → None",
        ),
        (job("", ""), r#"spec.template.spec.containers[0].image: "shop/web:1" → "shop/web:2""#),
        (claim("name: data", "storageClassName: «a|b»", "1Gi"), "spec.storageClassName: a → b"),
        (claim("name: data", "", "«2Gi|1Gi»"), r#"spec.resources.requests.storage: "2Gi" → "1Gi""#),
        (object("RoleBinding", "name: web", binding), "roleRef.name: a → b"),
        (
            object("Secret", "name: web", "immutable: true\nstringData: {password: «a|b»}"),
            "stringData.password changes",
        ),
    ] {
        assert_rules(KUBECTL, &text, "immutable-field");
        let [old, new] = versions(&text);
        assert_eq!(findings(&old, &new, KUBECTL)[0].details, [detail]);
    }
    let running = |text: String| text.replacen("{name: db", "{name: db«, uid: u|»", 1);
    assert_rules(HELM, &running(database("metadata: {name: data«, labels: {a: b}|»}")), "immutable-field");
    assert_rules(HELM, &running(DATABASE.replace("postgres", "postgres«|:2»")), "");
    assert_rules(HELM, &running(claim("name: db", "«storageClassName: a, volumeName: v|»", "1Gi")), "");
    assert_rules(HELM, &job("helm.sh/hook: pre-upgrade", ""), "");
    assert_rules(ARGOCD, &job("argocd.argoproj.io/sync-options: 'Force=true,Replace=true'", ""), "");
    assert_rules(KUBECTL, &job("", "").replacen("spec: {", "spec: {ttlSecondsAfterFinished: 60, ", 1), "");
}

#[test]
fn service_must_fit_the_running_pods_and_keep_its_clients() {
    let selects = |labels: &str| GOOD.replace("selector: {app: web}", &format!("selector: {{app: web{labels}}}"));
    let new_version = selects(", version: v1").replace("version: v1", "version: «v1|v2»");
    assert_rules(
        KUBECTL,
        &new_version.replace("  minReadySeconds: 10", "  strategy: {type: Recreate}"),
        "service-change?",
    );
    assert_rules(KUBECTL, &selects("«|, version: v1»"), "");
    let renamed_port =
        [["containerPort:", "name: «web|http», containerPort:"], ["targetPort: 8080", "targetPort: «web|http»"]];
    assert_rules(KUBECTL, &edited(&renamed_port), "service-change");
    assert_rules(KUBECTL, &edited(&[["port: 80,", "port: «80|81»,"]]), "service-change?");
    let moved = DATABASE.replace("Service, metadata: {name: db}", "Service, metadata: {name: «db|postgres»}");
    let client = format!("{}---{moved}", with_container("args: ['«db|postgres»:5432']"));
    assert_rules(HELM, &client, "service-change");
    assert_rules(KUBECTL, &client, "");
}

#[test]
fn configuration_must_outlast_the_pods_that_need_it() {
    let renamed = |names: &str, reference: &str| {
        let map = object("ConfigMap", &format!("name: {names}"), "data: {a: b}");
        with_container(&format!("envFrom: [{{configMapRef: {{name: {reference}}}}}]")) + &map
    };
    assert_rules(HELM, &renamed("«a|b»", "a"), "removed-config");
    assert_rules(KUBECTL, &renamed("«a|b»", "«a|b»"), "removed-config?");
    assert_rules(HELM, &renamed("«a|b»", "«a|b», optional: true"), "");
    assert_rules(ARGOCD, &renamed("a-«5g7k2m9b4c|8h6t4d2f7m»", "a-«5g7k2m9b4c|8h6t4d2f7m»"), "removed-config?");
    let secret = object("Secret", "name: s", "data: {«a|b»: Yw==}");
    assert_rules(KUBECTL, &(with_volume("secret: {secretName: s}", "subPath: «a|b»") + &secret), "removed-config");
}

#[test]
fn changed_configuration_must_reach_the_pods() {
    let map = object("ConfigMap", "name: c", "data: {a: «one|two», b: same}");
    let reads = |key: &str| {
        with_container(&format!("env: [{{name: A, valueFrom: {{configMapKeyRef: {{name: c, key: {key}}}}}}}]"))
    };
    let reloaded = "{name: web, annotations: {reloader.stakater.com/auto: 'true'}}";
    for (workload, expected) in [
        (reads("b"), ""),
        (reads("a").replacen("{name: web}", reloaded, 1), ""),
        (with_volume("configMap: {name: c}", "subPath: a"), "stale-config"),
        (with_volume("projected: {sources: [{configMap: {name: c, items: [{key: b, path: b}]}}]}", ""), ""),
    ] {
        assert_rules(KUBECTL, &(workload + &map), expected);
    }
}

#[test]
fn renames_and_deletions_follow_the_tool() {
    let renamed = edited(&[[
        "{name: web}",
        "{name: «web|shop», annotations: {argocd.argoproj.io/sync-options: PruneLast=true}}",
    ]]);
    assert_rules(HELM, &renamed, "renamed-workload");
    assert_rules(HELM, &format!("«{}", GOOD.replacen("---", "|»---", 1)), "renamed-workload");
    assert_rules(KUBECTL, &claim("name: «a|b»", "", "1Gi"), "lost-data?");
    let set = database("metadata: {name: data}").replacen("{name: db}", "{name: «db|postgres»}", 1);
    assert_rules(HELM, &set, "lost-data renamed-workload?");
    assert_rules(HELM, &GOOD.replace("{name: web}", "{name: web, namespace: «a|b»}"), "renamed-workload");
    assert_rules(HELM, &set.replace("«db|postgres»", "db, namespace: «a|b»"), "lost-data");
    assert_rules(HELM, &edited(&[["replicas: 3", "replicas: «3|0»"]]), "service-change?");
}

#[test]
fn hooks_and_waves_must_be_able_to_finish() {
    let reads = "envFrom: [{secretRef: {name: s}}]";
    let added =
        |annotations: &str| format!("«|{}»", object("Secret", &format!("name: s, annotations: {{{annotations}}}"), ""));
    let before = "helm.sh/hook: pre-upgrade";
    let wave = "argocd.argoproj.io/sync-wave: '1'";
    assert_rules(HELM, &(job(before, reads).replace("migrate", "update") + &added(before)), "");
    let temporary = added(&format!("{before}, helm.sh/hook-delete-policy: hook-succeeded"));
    assert_rules(HELM, &(with_container(reads) + &temporary), "removed-config");
    let removed = format!("«{}|»", object("Secret", "name: s", ""));
    assert_rules(HELM, &(job("helm.sh/hook: post-upgrade", reads) + &removed), "removed-config");
    let hook_claim = claim(&format!("name: c, annotations: {{{before}}}"), "", "1Gi");
    assert_rules(HELM, &(with_volume("persistentVolumeClaim: {claimName: c}", "") + &hook_claim), "lost-data");
    assert_rules(
        HELM,
        &(job(before, reads) + &added(&format!("{before}, helm.sh/hook-weight: '5'"))),
        "blocked-upgrade",
    );
    assert_rules(ARGOCD, &(job("argocd.argoproj.io/hook: PreSync", reads) + &added("")), "blocked-upgrade");
    assert_rules(ARGOCD, &(with_container(&format!("«|{reads}»")) + &added(wave)), "blocked-upgrade");
    assert_rules(KUBECTL, &(with_container(&format!("«|{reads}»")) + &added(wave)), "");
    assert_rules(HELM, &job(before, "args: [skills]}, {name: b, image: cloud-sql-proxy"), "blocked-upgrade");
    for (script, expected) in [("work # kill it", "blocked-upgrade"), ("work; pkill proxy", "")] {
        let fields = format!("args: [sh, -c, '{script}']}}, {{name: b, image: istio/proxyv2");
        assert_rules(HELM, &job(before, &fields), expected);
    }
    assert_rules(HELM, &job(before, "}, {name: b, image: cloud-sql-proxy, args: [--quitquitquit]"), "");
    assert_rules(HELM, &job(&format!("{before}, helm.sh/hook-delete-policy: hook-failed"), ""), "blocked-upgrade?");
}

#[test]
fn only_workloads_that_a_change_can_affect_are_tested() {
    let quota = object("ResourceQuota", "name: q", "spec: {hard: {pods: '«8|9»'}}");
    for (web, unaffected) in [
        (edited(&[["web:1", "web:«1|2»"]]), &["cart"][..]),
        (edited(&[["maxUnavailable: 1", "maxUnavailable: «1|2»"]]), &["cart"]),
        (GOOD.to_owned() + &object("ConfigMap", "name: unused", "data: {a: «b|c»}"), &["cart", "web"]),
        (GOOD.to_owned() + &quota, &[]),
    ] {
        let [old, new] = versions(&format!("{web}---\n{}", GOOD.replace("web", "cart")));
        assert_eq!(Vec::from_iter(upgraded(&old, &new, KUBECTL).upgrade.unwrap().unaffected), unaffected, "{web}");
    }
}

#[test]
fn hook_that_has_always_hung_is_an_existing_finding() {
    for (proxy, status) in [("cloud-sql-proxy", Status::Existing), ("«busybox|cloud-sql-proxy»", Status::New)] {
        let [old, new] = versions(&job("helm.sh/hook: pre-upgrade", &format!("}}, {{name: b, image: {proxy}")));
        let mut found = findings(&old, &new, HELM);
        let model = upgraded(&old, &new, HELM);
        existing::Observed { transition: &Transition::of(&model).unwrap(), before: &[], after: &[] }
            .compare(Vec::new(), &mut found);
        assert_eq!(found.iter().map(|finding| finding.status.clone()).collect::<Vec<_>>(), [status]);
    }
}

#[test]
fn policy_that_leaves_the_old_pods_is_advice_without_a_default_deny_policy() {
    let policy = |labels: &str| {
        object(
            "NetworkPolicy",
            "name: web",
            &format!("spec: {{podSelector: {{matchLabels: {{{labels}}}}}, ingress: [{{}}]}}"),
        )
    };
    let web = edited(&[["version: v1", "version: «v1|v2»"]]);
    assert_rules(HELM, &format!("{web}{}", policy("version: «v1|v2»")), "policy-change?");
}

#[test]
fn routes_must_keep_their_backends_and_hosts() {
    let routed = |service: &str, host: &str, backend: &str| {
        let path =
            format!("{{path: /, pathType: Prefix, backend: {{service: {{name: {backend}, port: {{number: 80}}}}}}}}");
        let ingress =
            object("Ingress", "name: web", &format!("spec: {{rules: [{{host: {host}, http: {{paths: [{path}]}}}}]}}"));
        GOOD.replace("Service\nmetadata: {name: web}", &format!("Service\nmetadata: {{name: {service}}}")) + &ingress
    };
    assert_rules(HELM, &routed("«web|shop»", "a.test", "web"), "service-change? service-change");
    assert_rules(HELM, &routed("«web|shop»", "a.test", "«web|shop»"), "service-change?");

    assert_rules(HELM, &routed("web", "«a|b».test", "web"), "service-change?");
    assert_rules(HELM, &routed("«web|shop»", "«a|b».test", "«web|shop»"), "service-change? service-change?");
    assert_rules(HELM, &routed("web", "a.test", "elsewhere"), "");
    assert_rules(
        HELM,
        &edited(&[["spec: {selector: {app", "spec: {«type: LoadBalancer, |»selector: {app"]]),
        "service-change?",
    );
}

#[test]
fn argo_cd_waves_and_options_decide_what_is_safe() {
    let annotated = |kind: &str, text: &str, annotation: &str| {
        let metadata = format!("{kind}\nmetadata: {{");
        text.replace(&metadata, &format!("{metadata}annotations: {{argocd.argoproj.io/{annotation}}}, "))
    };
    let labeled =
        edited(&[["version: v1", "version: v1«|, a: b»"], ["selector: {app: web", "selector: {app: web«|, a: b»"]]);
    let configured = |name: &str| {
        let map = object("ConfigMap", &format!("name: {name}"), "data: {a: «b|c»}");
        with_container(&format!("envFrom: [{{configMapRef: {{name: {name}}}}}]")).replace("web:1", "web:«1|2»") + &map
    };
    for (kind, text, annotation, expected) in [
        ("Service", GOOD.replace("8080", "«8080|9090»"), "sync-wave: '1'", "service-change"),
        ("Service", labeled, "sync-wave: '1'", ""),
        ("ConfigMap", configured("c"), "sync-wave: '1'", "stale-config"),
        ("ConfigMap", configured("«c|d»"), "sync-options: PruneLast=true", ""),
        ("Deployment", configured("c"), "sync-options: 'Force=true,Replace=true'", "renamed-workload"),
    ] {
        assert_rules(ARGOCD, &annotated(kind, &text, annotation), expected);
    }
}

#[test]
fn helm_neither_upgrades_nor_deletes_the_directory_crds() {
    let definition = "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: \
        kilns.a.test}, spec: {group: a.test, scope: Namespaced, names: {kind: Kiln, plural: kilns}, versions: [{name: \
        v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}";
    // `old` and `new` say whether that version has the CRD in the directory `crds`. `None` means that it has no CRD.
    for (old, new, expected) in [
        (Some(true), Some(true), None),
        (Some(true), None, None),
        (Some(false), None, Some(Rule::named("lost-data"))),
        (Some(false), Some(true), Some(Rule::named("lost-data"))),
        (Some(true), Some(false), Some(Rule::named("helm-ownership"))),
        (None, Some(true), Some(Rule::named("helm-ownership"))),
    ] {
        let [before, after] = [old, new].map(|is_from_crds: Option<bool>| {
            let other = object("ConfigMap", "name: c", "");
            let mut version = model(&format!("{}{other}", is_from_crds.map_or("", |_| definition)));
            version.target.documents[0].is_from_crds = is_from_crds == Some(true);
            version
        });
        let found = super::of_transition(&Transition::new(&before, &after, HELM, [].into()), &[]);
        assert_eq!(found.first().map(|finding| finding.rule), expected, "{old:?} to {new:?}");
    }
}
