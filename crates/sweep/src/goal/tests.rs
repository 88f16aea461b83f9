//! Judges small stories, from the changes in their journals.

#[path = "../../../api/tests/filler/mod.rs"]
mod filler;

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use squall_api::Kind;
use squall_lab::objects::{Change, snapshots};
use squall_lab::runner::Attempt;
use squall_platform::time::Instant;

use super::*;

const CLIENT: &str = "admin";
const CLUSTER: &str = "system:controller";

/// The journal of a run. The update starts at the first mark, and each attempt ends at a further one.
#[derive(Default, Clone)]
struct Run {
    changes: Vec<Change>,
    marks: Vec<u64>,
}

impl Run {
    fn change(mut self, user: &str, kind: Kind, mut object: Value, is_deleted: bool) -> Self {
        let key: Arc<str> = format!("{}/a/{}", kind.info().plural, object["metadata"]["name"].as_str().unwrap()).into();
        let previous = self.changes.iter().rfind(|change| change.key == key).filter(|change| !change.is_deleted);
        let (revision, is_new) = (self.changes.len() as u64 + 1, previous.is_none());
        object["metadata"]["uid"] = previous.map_or(format!("uid{revision}"), |it| it.meta("uid").to_owned()).into();
        object["metadata"]["namespace"] = "a".into();
        let (at, object, user) = (Instant::now(), Arc::new(object), user.to_owned());
        let chosen = vec!["nodeName", "nodePort", "healthCheckNodePort"];
        self.changes.push(Change { revision, at, key, kind, object, is_deleted, is_new, user, chosen });
        self
    }

    /// Plays steps such as `ConfigMap web a=1`, `-ConfigMap web`, `done migrate image` and `start web`. `|` is a mark.
    fn of(text: &str) -> ClientRecord {
        text.split("; ").fold(Self::default(), Self::step).mark().record()
    }

    fn step(self, step: &str) -> Self {
        let words = Vec::from_iter(step.split(' '));
        let kind = |name: &str| *Kind::ALL.iter().find(|kind| kind.info().kind == name).unwrap();
        let metadata = json!({"name": words.get(1)});
        match words.as_slice() {
            ["|"] => self.mark(),
            [end @ ("done" | "expiring" | "expired"), name, image] => {
                let template = json!({"spec": {"containers": [{"name": name, "image": image}]}});
                let spec = json!({"template": template, "ttlSecondsAfterFinished": (*end != "done").then_some(9)});
                let status = json!({"conditions": [{"type": "Complete", "status": "True"}]});
                self.change(CLIENT, kind("Job"), json!({"metadata": metadata, "spec": spec}), false).change(
                    CLUSTER,
                    kind("Job"),
                    json!({"metadata": metadata, "spec": spec, "status": status}),
                    *end == "expired",
                )
            }
            ["start", name] => {
                let spec = json!({"containers": [{"envFrom": [{"configMapRef": {"name": name}}]}]});
                let pod = json!({"metadata": metadata, "spec": spec, "status": {"phase": "Running"}});
                self.change(CLUSTER, Kind::Pod, pod.clone(), true).change(CLUSTER, Kind::Pod, pod, false)
            }
            [name, _, entries @ ..] => {
                let data = Value::from_iter(entries.iter().map(|entry| entry.split_once('=').unwrap()));
                let (user, name) = name.strip_prefix('~').map_or((CLIENT, *name), |name| (CLUSTER, name));
                let previous = self
                    .changes
                    .iter()
                    .rfind(|it| name == format!("-{}", it.kind.info().kind) && it.meta("name") == words[1]);
                let object =
                    previous.map_or(json!({"metadata": metadata, "data": data}), |it| Value::clone(&it.object));
                self.change(user, kind(name.trim_start_matches('-')), object, name.starts_with('-'))
            }
            _ => panic!("{step}"),
        }
    }

    fn mark(mut self) -> Self {
        self.marks.push(self.changes.len() as u64);
        self
    }

    fn record(&self) -> ClientRecord {
        let mut all = snapshots(&self.changes, &self.marks).into_iter();
        let before = all.next().unwrap();
        let mut attempts = all.map(|objects| Attempt { objects, ..Attempt::default() });
        let (from, to, lag) = (Duration::ZERO, Duration::ZERO, Duration::ZERO);
        ClientRecord {
            from,
            to,
            lag,
            before,
            first: attempts.next().unwrap(),
            overlapped: None,
            second: attempts.next(),
        }
    }
}

/// Judges a run of an update. `$` stands for a value that is new each time, and `#` for the number of the deploy.
fn judge(install: &str, update: &str, actual: &str, ignored: &[&str]) -> String {
    let run = |seed: &str, updates: &[&str]| {
        let deploys = [install].into_iter().chain(updates.iter().copied()).enumerate();
        let deploys =
            deploys.map(|(index, it)| it.replace('$', &format!("{seed}{index}")).replace('#', &index.to_string()));
        Run::of(&Vec::from_iter(deploys).join("; |; "))
    };
    let ignored = Vec::from_iter(ignored.iter().map(|it| (*it).to_owned()));
    let goal = Goal::new(&run("p", &[update]), &run("q", &[update]), Some(&run("r", &[update, update])), &ignored);
    let ClientRecord { before, first, .. } = run("s", &[actual]);
    let damage = goal.damage(&first.objects).into_iter().map(|name| format!("{name} is destroyed"));
    Vec::from_iter(damage.chain(goal.differences(&before, &first.objects).iter().map(ToString::to_string))).join("; ")
}

#[test]
fn run_must_end_as_the_runs_without_faults_do() {
    let install = "Secret db key=$; ConfigMap web v=1; start web; ~PersistentVolumeClaim data; ~ServiceAccount default";
    for (update, actual, expected) in [
        ("ConfigMap new v=2", "ConfigMap new v=2", ""),
        ("ConfigMap new v=2", "ConfigMap new v=3", "ConfigMap a/new has .data.v 3, not 2"),
        ("ConfigMap new v=2", "ConfigMap lock", "ConfigMap a/lock is left over; ConfigMap a/new is missing"),
        ("ServiceAccount default v=2", "ConfigMap web v=1", "ServiceAccount a/default lacks .data.v"),
        ("-PersistentVolumeClaim data", "ConfigMap web v=1", "PersistentVolumeClaim a/data is left over"),
        // Values that are new in every run.
        ("Secret db key=$", "Secret db key=other", ""),
        ("Secret db key=$", "ConfigMap web v=1", "Secret a/db still has its old .data.key"),
        ("ConfigMap new", "ConfigMap new; Secret db key=other", "Secret a/db has lost its old .data.key"),
        ("ConfigMap new revision=#", "ConfigMap new revision=4", ""),
        ("ConfigMap new revision=#", "ConfigMap new", "ConfigMap a/new lacks .data.revision"),
        (
            "Secret a k=$; Secret b k=$",
            "Secret a k=1; Secret b k=2",
            "Secret a/b .data.k no longer equals Secret a/a .data.k",
        ),
        // Names that are new in every run.
        ("ConfigMap log-$ v=2", "ConfigMap log-x v=2; ConfigMap log-y v=2", ""),
        ("ConfigMap log-# v=2", "ConfigMap log-4 v=2", ""),
        ("ConfigMap log-$ v=2", "ConfigMap log-x v=1", "ConfigMap a/log-* has .data.v 1, not 2"),
        ("ConfigMap log-$", "ConfigMap log-x; ConfigMap lock", "ConfigMap a/lock is left over"),
        ("ConfigMap t-$; -ConfigMap t-$", "ConfigMap t-x", "ConfigMap a/t-x is left over"),
        // Damage.
        ("ConfigMap new", "-ConfigMap web; ConfigMap web v=1; ConfigMap new", "ConfigMap a/web is destroyed"),
        ("-ConfigMap web; ConfigMap web v=1", "-ConfigMap web; ConfigMap web v=1", ""),
        ("ConfigMap new", "ConfigMap new; ~-PersistentVolumeClaim data", "PersistentVolumeClaim a/data is destroyed"),
        // Work.
        ("done db v2; -Job db", "ConfigMap web v=1", "Job a/db has never completed"),
        ("done db v2; -Job db", "done db v1; -Job db", "Job a/db has never completed"),
        ("done db v2; -Job db", "done retry v2; -Job retry", ""),
        ("done a v2; done b v2; -Job b", "done a v2; -Job a; done a v2", "Job a/b has never completed"),
        ("done db v2; -Job db", "done db v2", "Job a/db is left over"),
        ("done db-$ v2", "done db-x v2", ""),
        ("expired db v2", "expiring db v2", ""),
        ("expiring db v2", "expired db v2", ""),
        (
            "ConfigMap web v=2; start web",
            "start web; ConfigMap web v=2",
            "Pod a/web runs with an older v of ConfigMap a/web",
        ),
        ("ConfigMap web v=2", "ConfigMap web v=2; start web", ""),
    ] {
        assert_eq!(judge(install, update, actual, &[]), expected, "{update}: {actual}");
    }
    assert_eq!(judge(install, "ConfigMap new v=2", "ConfigMap new v=3; -Secret db", &["configmap.data", "Secret"]), "");
}

#[test]
fn pod_that_the_update_starts_too_early_has_no_excuse() {
    let order = |is_stale, value| {
        [format!("ConfigMap web v={value}; start web"), format!("start web; ConfigMap web v={value}")]
            [usize::from(is_stale)]
        .clone()
    };
    for lost_races in 0..32 {
        let [install, one, other, first, second] = [1, 2, 4, 8, 16].map(|bit| lost_races & bit != 0);
        let run = |update: String| Run::of(&format!("ConfigMap web v=0; {}; |; {update}", order(install, 1)));
        let twice = run(format!("{}; |; {}", order(first, 2), order(second, 3)));
        let goal = Goal::new(&run(order(one, 2)), &run(order(other, 2)), Some(&twice), &[]);
        for is_stale in [false, true] {
            let actual = run(order(is_stale, 2));
            let differences = goal.differences(&actual.before, &actual.first.objects);
            assert_eq!(differences.len(), usize::from(is_stale), "{lost_races:05b}: {differences:?}");
        }
        assert_eq!(goal.changes_of_repetition(), [], "{lost_races:05b}");
    }
}

#[test]
fn update_may_change_a_configuration_without_restarting_its_pods() {
    let install = "ConfigMap web v=1; start web";
    for (install, update, actual) in [
        (install, "ConfigMap web v=2", "ConfigMap web v=2"),
        (install, "ConfigMap web v=2", "start web; ConfigMap web v=2"),
        ("ConfigMap web v=0; start web; ConfigMap web v=1", "ConfigMap new", "ConfigMap new"),
    ] {
        assert_eq!(judge(install, update, actual, &[]), "", "{update}: {actual}");
    }
    // The next version finds the pods that the update has started.
    let both = Run::of(&format!("{install}; |; ConfigMap web v=2; start web; |; ConfigMap web v=3"));
    let both = ClientRecord { first: both.second.clone().unwrap(), ..both };
    assert_eq!(Goal::new(&both, &both, None, &[]).differences(&both.before, &both.first.objects), []);
}

#[test]
fn colors_may_alternate_but_a_repetition_must_not_undo_the_update() {
    let [blue, green, blue_again] = [
        "ConfigMap blue v=1; Service web to=blue",
        "ConfigMap green v=2; Service web to=green",
        "ConfigMap blue v=2; Service web to=blue",
    ];
    let once = Run::of(&format!("{blue}; |; {green}"));
    for (repetition, is_accepted) in
        [(blue_again, true), ("-ConfigMap green; Service web to=blue", false), ("ConfigMap green", false)]
    {
        let twice = Run::of(&format!("{blue}; |; {green}; |; {repetition}"));
        let goal = Goal::new(&once, &once, Some(&twice), &[]);
        assert_eq!(goal.differences(&twice.before, &twice.second.unwrap().objects).is_empty(), is_accepted);
        let unswitched = Run::of(&format!("{blue}; |; ConfigMap green v=2"));
        assert_ne!(goal.differences(&unswitched.before, &unswitched.first.objects), []);
    }
}

#[test]
fn old_version_may_keep_the_records_of_work_and_a_new_revision_number() {
    let deploy = |number| format!("done db v2; ConfigMap web v=2 revision={number}");
    let install = "ConfigMap web v=1 revision=1";
    let once = Run::of(&format!("{install}; |; {}", deploy(2)));
    let goal = Goal::new(&once, &once, Some(&Run::of(&format!("{install}; |; {}; |; {}", deploy(2), deploy(3)))), &[]);
    for (steps, is_intact, left) in [
        ("done db v2", true, 0),
        ("done db v2; ConfigMap web v=1 revision=3", false, 0),
        ("done db v2; ConfigMap web v=1 revision=2", false, 1),
        ("ConfigMap flags", false, 1),
        ("ConfigMap web v=2 revision=1", false, 1),
    ] {
        let ClientRecord { before, first, .. } = Run::of(&format!("{install}; |; {steps}"));
        assert_eq!(goal.is_intact(&before, &first.objects), is_intact, "{steps}");
        assert_eq!(goal.differences_from_old(&before, &once.first.objects, &first.objects).len(), left, "{steps}");
    }
}

/// Returns two values of a field that look like what a cluster assigns, or differ only in their order.
fn two_values(value: &Value, random: &mut fastrand::Rng) -> [Value; 2] {
    let texts = [
        ["0.127.0", "0.127.1"],
        ["127.0.0.1", "127.0.0.2"],
        ["2026-01-31T02:00:00Z", "2026-03-15T04:00:00Z"],
        ["kube-api-access", "kube-api-access2"],
        ["", " "],
    ];
    match value {
        Value::Array(items) if random.bool() => [json!([items[0], "other"]), json!(["other", items[0]])],
        Value::Array(_) => [json!([{"name": "a"}, {"name": "b"}]), json!([{"name": "b"}, {"name": "a"}])],
        Value::Object(_) if random.bool() => [json!({"selector": {}}), json!({"selector": null})],
        Value::Object(_) => {
            let key = random.choice(["ca.crt", "message", "nodeName", "resourceVersion", "generation"]).unwrap();
            [json!({key: "1"}), json!({key: "2"})]
        }
        Value::String(_) => random.choice(texts).unwrap().map(Value::from),
        Value::Number(_) | Value::Bool(_) | Value::Null => [value.clone(), json!(0)],
    }
}

#[test]
fn change_of_any_field_that_a_client_wrote_is_seen() {
    let of_cluster = ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp"];
    let of_cluster =
        [&of_cluster[..], &["deletionGracePeriodSeconds", "managedFields", "generateName", "finalizers"]].concat();
    let mut random = fastrand::Rng::with_seed(1);
    // Only the cluster writes the references in Endpoints.
    for kind in Kind::ALL.iter().filter(|kind| kind.info().kind != "Endpoints") {
        let (mut object, _) = filler::full(*kind, 6);
        object["metadata"].as_object_mut().unwrap().retain(|field, _| !of_cluster.contains(&field.as_str()));
        object.as_object_mut().unwrap().remove("status");
        let mut pointers = Vec::new();
        filler::pointers(&object, "", &mut pointers);
        pointers.retain(|pointer| !["/metadata", "/metadata/namespace"].contains(&pointer.as_str()));
        for pointer in random.choose_multiple(&pointers, 12) {
            let [one, other] = two_values(object.pointer(pointer).unwrap(), &mut random).map(|value| {
                let mut object = object.clone();
                *object.pointer_mut(pointer).unwrap() = value;
                Run::default().mark().change(CLIENT, *kind, object, false).mark().record()
            });
            let differences = Goal::new(&one, &one, None, &[]).differences(&other.before, &other.first.objects);
            assert_ne!(differences, [], "{}{pointer}", kind.info().kind);
        }
    }
}
