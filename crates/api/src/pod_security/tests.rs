//! Tests the messages of the checks, the differences between versions, and the labels.

use expect_test::expect;
use squall_proto::core::v1::Pod;

use super::*;
use crate::manifest;

const HARDENED: &str = "securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}";
const UNCONFINED: &str = "
metadata:
  annotations: {container.apparmor.security.beta.kubernetes.io/app: unconfined}
spec:
  hostPID: true
  hostIPC: true
  securityContext:
    runAsUser: 0
    runAsNonRoot: false
    seLinuxOptions: {type: spc_t}
    appArmorProfile: {type: Unconfined}
    sysctls: [{name: kernel.msgmax}, {name: net.ipv4.tcp_rmem}]
  volumes: [{name: logs, hostPath: {path: /}}, {name: share, nfs: {}}, {name: tmp, emptyDir: {}}]
  containers:
  - name: app
    ports: [{hostPort: 80}, {hostPort: 443}]
    startupProbe: {tcpSocket: {host: db}}
    securityContext: {procMount: Unmasked, seLinuxOptions: {role: r}, capabilities: {add: [CHOWN, NET_RAW]}}
  initContainers: [{name: setup, securityContext: {privileged: true, seccompProfile: {type: Unconfined}}}]
  ephemeralContainers: [{name: debug, securityContext: {privileged: true, windowsOptions: {hostProcess: true}}}]
";

fn check(standard: &str, pod: &str) -> Vec<Violation> {
    let pod: Pod = serde_json::from_value(manifest::parse(pod).unwrap()).unwrap();
    standard.parse::<Standard>().unwrap().check(&pod.metadata, &pod.spec)
}

#[test]
fn violations_have_the_messages_and_the_order_of_kubernetes() {
    let lines = |level| check(level, UNCONFINED).iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
    assert_eq!(lines("privileged"), "");
    expect![[r#"
        forbidden AppArmor profiles (pod and annotation must not set AppArmor profile type to "Unconfined", "container.apparmor.security.beta.kubernetes.io/app="unconfined"")
        non-default capabilities (container "app" must not include "NET_RAW" in securityContext.capabilities.add)
        host namespaces (hostPID=true, hostIPC=true)
        hostPath volumes (volume "logs")
        hostPort (container "app" uses hostPorts 443, 80)
        probe or lifecycle host (container "app" uses probe or lifecycle host "db")
        privileged (containers "setup", "debug" must not set securityContext.privileged=true)
        procMount (container "app" must not set securityContext.procMount to "Unmasked")
        seLinuxOptions (pod and container "app" set forbidden securityContext.seLinuxOptions: type "spc_t"; role may not be set)
        seccompProfile (container "setup" must not set securityContext.seccompProfile.type to "Unconfined")
        forbidden sysctls (kernel.msgmax)
        hostProcess (container "debug" must not set securityContext.windowsOptions.hostProcess=true)"#]].assert_eq(&lines("baseline"));
    expect![[r#"
        forbidden AppArmor profiles (pod and annotation must not set AppArmor profile type to "Unconfined", "container.apparmor.security.beta.kubernetes.io/app="unconfined"")
        host namespaces (hostPID=true, hostIPC=true)
        hostPort (container "app" uses hostPorts 443, 80)
        probe or lifecycle host (container "app" uses probe or lifecycle host "db")
        privileged (containers "setup", "debug" must not set securityContext.privileged=true)
        seLinuxOptions (pod and container "app" set forbidden securityContext.seLinuxOptions: type "spc_t"; role may not be set)
        forbidden sysctls (kernel.msgmax)
        hostProcess (container "debug" must not set securityContext.windowsOptions.hostProcess=true)
        allowPrivilegeEscalation != false (containers "setup", "app", "debug" must set securityContext.allowPrivilegeEscalation=false)
        unrestricted capabilities (containers "setup", "app", "debug" must set securityContext.capabilities.drop=["ALL"]; container "app" must not include "CHOWN", "NET_RAW" in securityContext.capabilities.add)
        procMount (container "app" must not set securityContext.procMount to "Unmasked")
        restricted volume types (volumes "logs", "share" use restricted volume types "hostPath", "nfs")
        runAsNonRoot != true (pod must not set securityContext.runAsNonRoot=false)
        runAsUser=0 (pod must not set runAsUser=0)
        seccompProfile (container "setup" must not set securityContext.seccompProfile.type to "Unconfined")"#]].assert_eq(&lines("restricted"));
}

#[test]
fn containers_inherit_from_the_pod() {
    let of_pod = "securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}";
    assert_eq!(check("restricted", &format!("spec: {{{of_pod}, containers: [{{{HARDENED}}}]}}")), []);
    assert_eq!(check("restricted", &format!("spec: {{containers: [{{{HARDENED}}}]}}")).len(), 2);
}

#[test]
fn requirements_change_with_the_version() {
    let unmasked = "hostUsers: false, containers: [{securityContext: {procMount: Unmasked}}]";
    // The numbers of violations before the version, and from the version on.
    for (level, minor, spec, expected) in [
        ("restricted", 8, "containers: [{}]", [1, 2]),
        ("restricted", 19, "containers: [{}]", [2, 3]),
        ("restricted", 22, "containers: [{}]", [3, 4]),
        ("restricted", 23, "securityContext: {runAsUser: 0}", [0, 1]),
        ("restricted", 25, "os: {name: windows}, containers: [{}]", [4, 1]),
        ("restricted", 35, unmasked, [5, 4]),
        ("baseline", 19, "securityContext: {seccompProfile: {type: Unconfined}}", [0, 1]),
        ("baseline", 31, "securityContext: {seLinuxOptions: {type: container_engine_t}}", [1, 0]),
        ("baseline", 32, "securityContext: {sysctls: [{name: net.ipv4.tcp_wmem}]}", [1, 0]),
        ("baseline", 34, "containers: [{lifecycle: {preStop: {httpGet: {host: a}}}}]", [0, 1]),
        ("baseline", 35, unmasked, [1, 0]),
    ] {
        let count = |minor: u32| check(&format!("{level}:v1.{minor}"), &format!("spec: {{{spec}}}")).len();
        assert_eq!([minor - 1, minor].map(count), expected, "{level} {minor}");
    }
}

#[test]
fn labels_select_the_standards() {
    for (text, expected, errors) in [
        ("audit=restricted", "privileged:latest privileged:latest", 0),
        ("enforce=baseline enforce-version=v1.30", "baseline:v1.30 baseline:v1.30", 0),
        ("enforce=baseline enforce-version=v1.30 warn=restricted", "baseline:v1.30 restricted:latest", 0),
        ("enforce=baseline warn-version=v1.99", "baseline:latest baseline:v1.99", 0),
        ("enforce=Baseline", "restricted:latest privileged:latest", 1),
        ("warn= enforce-version=v1.05 audit-version=1.30", "privileged:latest privileged:latest", 3),
    ] {
        let pairs = text.split(' ').map(|label| label.split_once('=').unwrap());
        let labels = pairs.map(|(name, value)| (format!("{LABEL_PREFIX}{name}"), value.to_owned())).collect();
        let Policy { enforce, warn } = Policy::from_labels(&labels);
        assert_eq!(format!("{enforce} {warn}"), expected, "{text}");
        assert_eq!(Policy::label_errors(&labels).iter().count(), errors, "{text}");
    }
}
