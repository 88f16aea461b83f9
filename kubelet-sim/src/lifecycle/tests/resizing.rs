//! Tests of pods whose resources or images change while they run.

use super::*;

/// A pod worker whose status writes always succeed.
struct Worker {
    /// The pod as the apiserver has it.
    stored: Pod,
    allocated: Arc<Pod>,
    views: Views,
    resize: PodResize,
    shortage: Option<Shortage>,
}

impl Worker {
    /// Starts a container with 1 CPU and 1 GiB, which must restart if its memory changes.
    fn running() -> Self {
        let stored = pod_of(json!({"restartPolicy": "OnFailure", "containers": [{"name": "nodejs", "image": "x",
            "resources": {"requests": {"cpu": "1", "memory": "1Gi"}},
            "resizePolicy": [{"resourceName": "memory", "restartPolicy": "RestartContainer"}]}]}));
        let views = Views::new(&stored, ReadinessRule::Probed);
        let allocated = Arc::new(stored.clone());
        let mut worker = Self { stored, allocated, views, resize: PodResize::default(), shortage: None };
        worker.start(0);
        assert_eq!(worker.sync(), "cpu 1/1");
        worker
    }

    fn request(&mut self, resource: &str, amount: &str) {
        self.stored.spec.containers[0].resources.requests.get_mut(resource).unwrap().string = amount.to_owned();
        self.stored.metadata.generation += 1;
    }

    fn resources(&self) -> cri::Resources {
        container_resources(&self.allocated, &self.allocated.spec.containers[0])
    }

    fn start(&mut self, number: i32) {
        let container = cri::Container { resources: Some(self.resources()), ..attempt(number, None) };
        self.views.container_reported(&self.allocated, container);
        self.views.listed(&self.allocated);
    }

    fn exit(&mut self) {
        let current = self.views.all()[0].current.clone().unwrap();
        self.views.container_reported(&self.allocated, cri::Container { exit: Some(cri::Exit::default()), ..current });
        self.views.listed(&self.allocated);
    }

    fn respond(&mut self, error: Option<&str>) {
        let error = error.map(str::to_owned);
        let report = ResizeReport { index: 0, container: "0".to_owned(), resources: self.resources(), error };
        self.views.resized(report, &Timing::KUBERNETES, Timestamp::UNIX_EPOCH);
    }

    /// Returns the allocated and the actual CPU, followed by the actions, the resize conditions and the events.
    fn sync(&mut self) -> String {
        self.allocated = self.resize.pod_changed(&self.allocated, Arc::new(self.stored.clone()));
        let started = self.resize.allocate(&mut self.allocated, |_| self.shortage.clone().map_or(Ok(()), Err));
        self.views.apply_resize_policies(&self.allocated);
        let mut decision = decide_at(&self.allocated, self.views.all(), 0);
        self.resize.report(&self.allocated, self.views.all(), &mut decision, Timestamp::UNIX_EPOCH);
        let status = &decision.status.container_statuses[0];
        let actual = &status.resources.as_ref().unwrap().requests["cpu"].string;
        let mut parts = vec![format!("cpu {}/{actual}", status.allocated_resources["cpu"].string)];
        for action in &decision.actions {
            self.views.action_started(action);
            parts.extend(format!("{action:?}").split('(').next().map(str::to_lowercase));
        }
        let conditions = decision.status.conditions.iter().filter(|one| one.r#type.starts_with("PodResize"));
        parts.extend(conditions.map(|one| format!("{}({})", one.r#type, one.reason)));
        parts.extend(started.iter().chain(&decision.events).map(|event| event.reason.to_owned()));
        self.stored.status = decision.status;
        parts.join(" ")
    }
}

#[test]
fn deferred_resize_survives_kubelet_restart_and_completes_in_place() {
    let mut worker = Worker::running();
    worker.shortage = Some(Shortage::Deferred("full".to_owned()));
    worker.request("cpu", "2");
    assert_eq!(worker.sync(), "cpu 1/1 PodResizePending(Deferred) ResizeDeferred");
    worker.resize = PodResize::default();
    worker.allocated = with_reported_resources(&Arc::new(worker.stored.clone()));
    assert_eq!(worker.sync(), "cpu 1/1 PodResizePending(Deferred)");
    worker.shortage = None;
    assert_eq!(worker.sync(), "cpu 2/1 resize PodResizeInProgress() ResizeStarted");
    assert_eq!(worker.sync(), "cpu 2/1 PodResizeInProgress()");
    worker.respond(None);
    assert_eq!(worker.sync(), "cpu 2/2 ResizeCompleted");
    assert_eq!(worker.sync(), "cpu 2/2");
}

#[test]
fn reverting_ends_an_infeasible_or_refused_resize() {
    let mut worker = Worker::running();
    worker.shortage = Some(Shortage::Infeasible("small".to_owned()));
    worker.request("cpu", "99");
    assert_eq!(worker.sync(), "cpu 1/1 PodResizePending(Infeasible) ResizeInfeasible");
    worker.request("cpu", "1");
    assert_eq!(worker.sync(), "cpu 1/1");
    worker.shortage = None;
    worker.request("cpu", "2");
    worker.sync();
    worker.respond(Some("no"));
    assert_eq!(worker.sync(), "cpu 2/1 PodResizeInProgress(Error) ResizeError");
    assert_eq!(decide_at(&worker.allocated, worker.views.all(), 10).actions, [Action::Resize(0, worker.resources())]);
    worker.request("cpu", "1");
    assert_eq!(worker.sync(), "cpu 1/1 ResizeStarted ResizeCompleted");
}

#[test]
fn resize_policy_restarts_container_without_back_off() {
    let mut worker = Worker::running();
    for (number, memory) in [(1, "2Gi"), (2, "3Gi"), (3, "1Gi")] {
        worker.request("memory", memory);
        assert_eq!(worker.sync(), "cpu 1/1 terminate PodResizeInProgress() ResizeStarted Killing");
        worker.exit();
        assert_eq!(worker.sync(), "cpu 1/1 pull PodResizeInProgress()");
        worker.start(number);
        assert_eq!(worker.sync(), "cpu 1/1 ResizeCompleted");
    }
}

#[test]
fn container_with_new_image_stays_ready_until_the_pull_fails() {
    let mut worker = Worker::running();
    worker.stored.spec.containers[0].image = "y".to_owned();
    worker.sync();
    worker.exit();
    assert_eq!(worker.sync(), "cpu 1/1 pull");
    assert!(worker.stored.status.container_statuses[0].ready);
    let failure = PullFailure { reason: "ErrImagePull", message: String::new(), volume_image: None };
    worker.views.pulled(0, Err(failure), &Timing::KUBERNETES, Timestamp::UNIX_EPOCH);
    worker.sync();
    assert!(!worker.stored.status.container_statuses[0].ready);
}

#[test]
fn container_inherits_missing_limits_from_its_pod() {
    let pod = pod_of(json!({"resources": {"limits": {"cpu": "2", "memory": "1Ki"}},
        "containers": [{"name": "a", "resources": {"limits": {"cpu": "500m"}}}]}));
    let resources = container_resources(&pod, &pod.spec.containers[0]);
    assert_eq!((resources.cpu_limit_millis, resources.memory_limit_bytes), (500, 1_024));
}

#[test]
fn replaced_container_with_probe_is_unready_but_not_terminated() {
    let mut worker = Worker::running();
    worker.stored.spec.containers[0].readiness_probe = Some(Box::default());
    worker.request("memory", "2Gi");
    worker.sync();
    worker.exit();
    worker.sync();
    let status = &worker.stored.status.container_statuses[0];
    assert_eq!((status.ready, status.state.running.is_some()), (false, true));
}
