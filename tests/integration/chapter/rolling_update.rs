//! Kills the client-side `rolling-update` after each of its steps. Tests the state that the command leaves behind, and
//! the result of resuming or rolling back. Each case has its own namespace in a shared cluster. Also tests that a busy
//! control plane does not disturb an update.
//!
//! In this file, "controller" means a ReplicationController.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use std::collections::BTreeMap;

use futures_util::StreamExt;
use rustix::process::Signal;
use squall_api::Kind;
use squall_api::core::v1::{Namespace, Pod, ReplicationController};
use squall_api::kinds::{is_pod_active, is_pod_ready};
use squall_client::{Api, DeleteParams};
use squall_tests::processes::send_signal;
use squall_tests::{Ctl, Lab, Output, holds, wait_for};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::Child;

const RC: &str = include_str!("../../../examples/chapter/kubia-rc-and-service-v1.yaml");
const FAST_POLL_FLAGS: &str = "--update-period=50ms --poll-interval=50ms";
/// The number of cases that run concurrently.
const CONCURRENT_CASES: usize = 4;

/// The steps of an update of three pods, in order, with the state that remains if the client is killed after the step.
/// Each entry has:
///
/// - the name of the step
/// - the size of the old controller, or `None` if it does not exist
/// - the size of the new controller, or `None` if it does not exist
/// - the number of old pods that have the `deployment` label
const STEPS: [(&str, Option<i32>, Option<i32>, usize); 15] = [
    ("template:1", Some(3), None, 0),
    ("pod:1", Some(3), None, 1),
    ("pod:2", Some(3), None, 2),
    ("pod:3", Some(3), None, 3),
    ("selector:1", Some(3), None, 3),
    ("created:1", Some(3), Some(0), 3),
    ("original:1", Some(3), Some(0), 3),
    ("scale-up:1", Some(3), Some(1), 3),
    ("scale-down:1", Some(2), Some(1), 2),
    ("scale-up:2", Some(2), Some(2), 2),
    ("scale-down:2", Some(1), Some(2), 1),
    ("scale-up:3", Some(1), Some(3), 1),
    ("scale-down:3", Some(0), Some(3), 0),
    ("unmarked:1", Some(0), Some(3), 0),
    ("deleted:1", None, Some(3), 0),
];

struct Case<'a> {
    lab: &'a Lab,
    ctl: Ctl,
    namespace: String,
}

impl<'a> Case<'a> {
    /// Creates a namespace with three ready pods of version 1.
    async fn start(lab: &'a Lab, name: &str) -> Self {
        let case = Self::create(lab, name).await;
        case.wait_for_sizes("three pods of v1", &[("kubia-v1", 3)]).await;
        case
    }

    /// Creates a namespace with the controller of version 1.
    async fn create(lab: &'a Lab, name: &str) -> Self {
        let namespace = name.replace(':', "-").to_lowercase();
        let mut object = Namespace::default();
        object.metadata.name.clone_from(&namespace);
        Api::new(lab.client.clone(), "").create(object).await.unwrap();
        let case = Self { lab, ctl: lab.ctl().unwrap(), namespace };
        let rc = RC.split("---").next().unwrap();
        let created = case.ctl.run_with_input(&format!("create -n {} -f -", case.namespace), rc).await.unwrap();
        assert_eq!(created.code, 0, "{created:?}");
        case
    }

    fn controllers(&self) -> Api<ReplicationController> {
        Api::new(self.lab.client.clone(), &self.namespace)
    }

    async fn pods(&self) -> Vec<Pod> {
        let pods: Vec<Pod> = Api::new(self.lab.client.clone(), &self.namespace).list("", "").await.unwrap();
        pods.into_iter().filter(is_pod_active).collect()
    }

    /// Waits until exactly these controllers exist, with the given numbers of pods, all ready.
    async fn wait_for_sizes(&self, description: &str, expected: &[(&str, i32)]) {
        wait_for(description, || async {
            let found = self.controllers().list("", "").await.map_err(|error| error.to_string())?;
            let sizes: BTreeMap<String, i32> =
                found.iter().map(|rc| (rc.metadata.name.clone(), rc.status.replicas)).collect();
            let ready: i32 = found.iter().map(|rc| rc.status.ready_replicas).sum();
            let desired: i32 = found.iter().filter_map(|rc| rc.spec.replicas).sum();
            let expected_sizes: BTreeMap<String, i32> =
                expected.iter().map(|(name, size)| ((*name).to_owned(), *size)).collect();
            let total: i32 = expected_sizes.values().sum();
            if sizes == expected_sizes && ready == total && desired == total {
                Ok(())
            } else {
                Err(format!("{sizes:?}, {ready} ready, {desired} desired"))
            }
        })
        .await
        .unwrap();
    }

    /// Waits until the old controller is deleted, which takes a moment even when it has no pods.
    async fn wait_for_old_deleted(&self) {
        wait_for("the old controller to be gone", || async {
            match self.controllers().get("kubia-v1").await {
                Err(error) if error.is_not_found() => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await
        .unwrap();
    }

    async fn update(&self, flags: &str) -> Output {
        self.ctl.run(&format!("rolling-update -n {} {flags} {FAST_POLL_FLAGS}", self.namespace)).await.unwrap()
    }

    /// Starts the update and kills it after a step.
    async fn kill_after(&self, names: &str, step: &str) {
        let args = format!(
            "rolling-update -n {} {names} --image=luksa/kubia:v2 {FAST_POLL_FLAGS} --stop-after={step}",
            self.namespace
        );
        let mut child = self.ctl.start(&args).unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        loop {
            match lines.next_line().await.unwrap() {
                Some(line) if line.starts_with("stopped after") => break,
                Some(_) => {}
                None => {
                    let mut stdout = String::new();
                    child.stdout.take().unwrap().read_to_string(&mut stdout).await.unwrap();
                    panic!("{step} was never reached: {stdout}");
                }
            }
        }
        child.kill().await.unwrap();
    }
}

#[tokio::test]
async fn update_killed_after_any_step_stalls_until_rerun() {
    let lab = Lab::start().await.unwrap();
    let cases = futures_util::stream::iter(STEPS).map(|(step, old, new, labelled)| {
        let lab = &lab;
        async move {
            let case = Case::start(lab, step).await;
            case.kill_after("kubia-v1 kubia-v2", step).await;
            check_state_after_kill(&case, step, old, new, labelled).await;
            let again = case.update("kubia-v1 kubia-v2 --image=luksa/kubia:v2").await;
            let text = format!("{}{}", again.stdout, again.stderr);
            match step {
                // The killed client had already removed the update's annotations from the new controller. The rerun
                // therefore fails, and the old controller is never deleted.
                "unmarked:1" => {
                    assert!(text.contains("Missing/unexpected annotations for controller kubia-v2"), "{step}: {text}");
                    case.wait_for_sizes("the old controller to be empty", &[("kubia-v1", 0), ("kubia-v2", 3)]).await;
                }
                "deleted:1" => {
                    assert!(text.contains("replicationcontrollers \"kubia-v1\" not found"), "{step}: {text}");
                }
                _ => {
                    assert_eq!(again.code, 0, "{step}: {text}");
                    assert_eq!(text.contains("resuming."), new.is_some(), "{step}: {text}");
                    case.wait_for_sizes("only the new controller", &[("kubia-v2", 3)]).await;
                }
            }
        }
    });
    cases.buffer_unordered(CONCURRENT_CASES).collect::<Vec<()>>().await;
}

/// Checks the state after the client was killed. The state is stable, because nothing continues the update.
async fn check_state_after_kill(case: &Case<'_>, step: &str, old: Option<i32>, new: Option<i32>, labelled: usize) {
    let sizes: Vec<(&str, i32)> =
        [("kubia-v1", old), ("kubia-v2", new)].into_iter().filter_map(|(name, size)| Some((name, size?))).collect();
    case.wait_for_sizes(&format!("the state after {step}"), &sizes).await;
    let pods = case.pods().await;
    let is_labeled = |pod: &&Pod| pod.metadata.labels.get("deployment").is_some_and(|value| value.ends_with("-orig"));
    assert_eq!(pods.iter().filter(is_labeled).count(), labelled, "{step}: pods with the old controller's label");
    if let Ok(old) = case.controllers().get("kubia-v1").await {
        let label =
            |map: &BTreeMap<String, String>| map.get("deployment").is_some_and(|value| value.ends_with("-orig"));
        let selects = !matches!(step, "template:1" | "pod:1" | "pod:2" | "pod:3");
        assert!(label(&old.spec.template.unwrap().metadata.labels), "{step}");
        assert_eq!(label(&old.spec.selector), selects, "{step}");
        let annotations = &old.metadata.annotations;
        assert_eq!(
            annotations.contains_key("kubectl.kubernetes.io/original-replicas"),
            is_after(step, "created:1"),
            "{step}"
        );
    }
    if let Ok(new) = case.controllers().get("kubia-v2").await {
        let keys = ["desired-replicas", "update-source-id"].map(|key| format!("kubectl.kubernetes.io/{key}"));
        let is_annotated = keys.iter().all(|key| new.metadata.annotations.contains_key(key));
        assert_eq!(is_annotated, !matches!(step, "unmarked:1" | "deleted:1"), "{step}");
    }
}

fn is_after(step: &str, other: &str) -> bool {
    let position = |name: &str| STEPS.iter().position(|(step, ..)| *step == name);
    position(step) > position(other)
}

#[tokio::test]
async fn update_killed_after_any_step_rolls_back_if_annotations_allow() {
    let lab = Lab::start().await.unwrap();
    let cases = futures_util::stream::iter(STEPS).map(|(step, old, new, _)| {
        let lab = &lab;
        async move {
            let case = Case::start(lab, step).await;
            case.kill_after("kubia-v1 kubia-v2", step).await;
            if old.is_none() {
                case.wait_for_old_deleted().await;
            }
            let rollback = case.update("kubia-v1 kubia-v2 --rollback").await;
            let text = format!("{}{}", rollback.stdout, rollback.stderr);
            match (old, new) {
                (Some(_), None) => assert!(text.contains("Could not find kubia-v2 to rollback."), "{step}: {text}"),
                (None, _) => assert!(text.contains("replicationcontrollers \"kubia-v1\" not found"), "{step}: {text}"),
                _ if step == "created:1" => {
                    let expected_error = "couldn't find original replica count of \"kubia-v1\"";
                    assert!(text.contains(expected_error), "{step}: {text}");
                }
                _ => {
                    assert!(text.contains("Setting \"kubia-v1\" replicas to 3\n"), "{step}: {text}");
                    assert_eq!(rollback.code, 0, "{step}: {text}");
                    case.wait_for_sizes("only the old controller", &[("kubia-v1", 3)]).await;
                    let images: Vec<String> =
                        case.pods().await.iter().map(|pod| pod.spec.containers[0].image.clone()).collect();
                    assert_eq!(images, ["luksa/kubia:v1"; 3], "{step}");
                    let survivor = case.controllers().get("kubia-v1").await.unwrap();
                    assert!(survivor.spec.selector["deployment"].ends_with("-orig"), "{step}: the label stays");
                }
            }
        }
    });
    cases.buffer_unordered(CONCURRENT_CASES).collect::<Vec<()>>().await;
}

/// If only one name is given, the last step deletes the new controller and recreates it under the old name.
#[tokio::test]
async fn update_killed_during_rename_orphans_pods() {
    let lab = Lab::start().await.unwrap();
    let case = Case::start(&lab, "deleted").await;
    case.kill_after("kubia-v1", "deleted").await;
    case.wait_for_old_deleted().await;
    let again = case.update("kubia-v1 --image=luksa/kubia:v2").await;
    let expected_error = "error: couldn't find a replication controller with source id == deleted/kubia-v1";
    assert!(again.stderr.contains(expected_error), "{again:?}");

    let case = Case::start(&lab, "unnamed").await;
    case.kill_after("kubia-v1", "unnamed").await;
    wait_for("no controller", || async {
        let remaining = case.controllers().list("", "").await.unwrap();
        holds(remaining.is_empty(), remaining.len())
    })
    .await
    .unwrap();
    let orphans = case.pods().await;
    assert!(orphans.len() == 3 && orphans.iter().all(is_pod_ready), "the orphaned pods keep running");
    // A manually recreated controller adopts the pods.
    let mut controller = ReplicationController::default();
    controller.metadata.name = "kubia-v1".to_owned();
    controller.spec.replicas = Some(3);
    controller.spec.selector.clone_from(&orphans[0].metadata.labels);
    let mut template = squall_api::core::v1::PodTemplateSpec::default();
    template.metadata.labels.clone_from(&orphans[0].metadata.labels);
    let mut container = squall_api::core::v1::Container::default();
    (container.name, container.image) = ("nodejs".to_owned(), "luksa/kubia:v2".to_owned());
    template.spec.containers.push(container);
    controller.spec.template = Some(template);
    case.controllers().create(controller).await.unwrap();
    case.wait_for_sizes("the pods to be adopted", &[("kubia-v1", 3)]).await;
    let names = |pods: &[Pod]| pods.iter().map(|pod| pod.metadata.name.clone()).collect::<Vec<String>>();
    assert_eq!(names(&case.pods().await), names(&orphans));
}

#[tokio::test]
async fn update_from_file_takes_name_and_labels_from_manifest() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    let case = Case::start(&lab, "file").await;
    let same = case
        .ctl
        .run_with_input("rolling-update -n file kubia-v1 -f -", &rc_manifest("kubia-v1", "app: x"))
        .await
        .unwrap();
    assert!(
        same.stderr.contains("cannot have the same name as the existing ReplicationController kubia-v1"),
        "{same:?}"
    );
    let disjoint = case
        .ctl
        .run_with_input("rolling-update -n file kubia-v1 -f -", &rc_manifest("kubia-v2", "app: kubia, ver: two"))
        .await;
    let disjoint = disjoint.unwrap();
    assert!(
        disjoint.stderr.contains("must specify a matching key with non-equal value in Selector for kubia-v1"),
        "{disjoint:?}"
    );
    let args = format!("rolling-update -n file kubia-v1 -f - {FAST_POLL_FLAGS}");
    let done = case.ctl.run_with_input(&args, &rc_manifest("kubia-v2", "app: kubia-v2")).await.unwrap();
    assert_eq!(done.code, 0, "{done:?}");
    // The new controller has the size from the file or, by default, the size of the old controller.
    case.wait_for_sizes("only the new controller", &[("kubia-v2", 3)]).await;
    let gone = wait_for("the old pods to be deleted", || async {
        let pods = squall_client::ResourceRef::collection(Kind::Pod, "file");
        let remaining = lab.client.list(&pods, "app=kubia", "", "").await.map_err(|error| error.to_string())?.1;
        if remaining.is_empty() { Ok(()) } else { Err(format!("{} are left", remaining.len())) }
    });
    gone.await.unwrap();
    case.controllers().delete("kubia-v2", DeleteParams::default()).await.unwrap();
}

/// Starts an API fault, which the returned process heals when it is interrupted.
async fn api_fault(ctl: &Ctl, flags: &str) -> Child {
    let mut fault = ctl.start(&format!("fault api {flags} --for 10m")).unwrap();
    let first_line = BufReader::new(fault.stdout.as_mut().unwrap()).lines().next_line().await.unwrap();
    assert!(first_line.is_some(), "{:?}", Output::collect(fault).await);
    fault
}

#[tokio::test]
async fn repeated_conflicts_neither_fail_an_update_nor_lose_its_annotation() {
    const CONFLICTS: usize = 6;
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    for kind in ["ReplicationController", "Pod"] {
        let case = Case::start(&lab, kind).await;
        let namespace = &case.namespace;
        let flags = format!("--group system:masters --verb update --kind {kind} --in {namespace} --answer 409");
        let fault = api_fault(&case.ctl, &flags).await;
        let args = format!("rolling-update -n {namespace} kubia-v1 kubia-v2 --image=luksa/kubia:v2 --dry-run -v 6");
        let mut update = case.ctl.start(&args).unwrap();
        let mut log = BufReader::new(update.stderr.take().unwrap()).lines();
        let mut conflicts = 0;
        while conflicts < CONFLICTS {
            let line = log.next_line().await.unwrap();
            let line = line.unwrap_or_else(|| panic!("{kind}: the update ended after {conflicts} conflicts"));
            conflicts += usize::from(line.contains("409 Conflict"));
        }
        send_signal(fault.id(), Signal::INT).unwrap();
        assert_eq!(Output::collect(fault).await.unwrap().code, 0);
        assert_eq!(Output::collect(update).await.unwrap().code, 0, "{kind}");
        let annotations = case.controllers().get("kubia-v1").await.unwrap().metadata.annotations;
        assert_eq!(annotations["kubectl.kubernetes.io/next-controller-id"], "kubia-v2", "{kind}");
    }
}

#[tokio::test]
async fn update_that_starts_while_pods_are_being_created_leaves_no_old_pod() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let flags = "--of controller-leader --verb create --kind Pod --write 1 --delay 3s";
    let _fault = api_fault(&lab.ctl().unwrap(), flags).await;
    let case = Case::create(&lab, "early").await;
    // The controller-manager writes the status before it creates the pods.
    wait_for("the first status", || async {
        let status = case.controllers().get("kubia-v1").await.unwrap().status;
        holds(status.observed_generation > 0, status)
    })
    .await
    .unwrap();
    let done = case.update("kubia-v1 kubia-v2 --image=luksa/kubia:v2").await;
    assert_eq!(done.code, 0, "{done:?}");
    case.wait_for_sizes("only the new controller", &[("kubia-v2", 3)]).await;
    let images: Vec<String> = case.pods().await.iter().map(|pod| pod.spec.containers[0].image.clone()).collect();
    assert_eq!(images, ["luksa/kubia:v2"; 3]);
}

#[tokio::test]
async fn rollback_before_the_status_counts_a_new_pod_leaves_no_new_pod() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let case = Case::start(&lab, "stale").await;
    let flags = "--of controller-leader --kind ReplicationController --object kubia-v2 --delay 2s";
    let _fault = api_fault(&case.ctl, flags).await;
    case.kill_after("kubia-v1 kubia-v2", "scale-up:1").await;
    wait_for("the new pod", || async {
        let count = case.pods().await.len();
        holds(count == 4, count)
    })
    .await
    .unwrap();
    let done = case.update("kubia-v1 kubia-v2 --rollback").await;
    assert_eq!(done.code, 0, "{done:?}");
    case.wait_for_sizes("only the old controller", &[("kubia-v1", 3)]).await;
    let images: Vec<String> = case.pods().await.iter().map(|pod| pod.spec.containers[0].image.clone()).collect();
    assert_eq!(images, ["luksa/kubia:v1"; 3]);
}

fn rc_manifest(name: &str, labels: &str) -> String {
    format!(
        "apiVersion: v1\nkind: ReplicationController\nmetadata: {{name: {name}}}\nspec:\n  selector: {{{labels}}}\n  template:\n    \
         metadata: {{labels: {{{labels}}}}}\n    spec: {{containers: [{{name: nodejs, image: 'luksa/kubia:v2'}}]}}\n"
    )
}
