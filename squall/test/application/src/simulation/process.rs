//! The program in each container: it starts, serves or works, answers its probes and hooks, and stops.
//!
//! If a program cannot start, it retries instead of crashing. The simulation thus avoids the kubelet's back-off.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use parking_lot::Mutex;
use squall_manifest_model::repository_name;
use squall_platform::net::{TcpListener, TcpStream};
use squall_sim_shell::hosted::{HostedProgram, Launch};
use squall_sim_shell::network::Lookup;
use squall_workload::knowledge::PROGRAMS;
use squall_workload::program::{Handler, Lifetime};
use squall_workload::release::ComponentKind;
use squall_workload::site::Site;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::script;
use super::world::{Container, Obstacle, World};
use crate::failure::{Event, Failure, Outcome};
use crate::plan::{Membership, image};

/// The image of the client pod that sends the test's requests.
pub const CLIENT_IMAGE: &str = "squall.test/client:1";
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// The longest time for which a probe or a `preStop` hook runs its command.
const HANDLER_TIME: Duration = Duration::from_secs(5);
/// The exit code of a program that is terminated by SIGTERM.
const TERMINATED: i32 = 143;

struct Process {
    container: Arc<Container>,
    command_line: Vec<String>,
}

/// A drop guard that marks a container as exited, even if the kubelet kills the container.
struct Running {
    container: Arc<Container>,
    has_task: bool,
}

/// Returns the simulated program for a starting container.
pub fn launch(world: &'static World, launch: Launch) -> Option<Arc<dyn HostedProgram>> {
    let Launch { image: name, mut command, args, environment } = launch;
    if name == CLIENT_IMAGE {
        world.state.lock().client_network = Some(environment.network);
        return None;
    }
    let versions = [world.version(), &world.plan.new].into_iter().chain(&world.plan.old);
    let component = versions.flat_map(|version| &version.components).find(|it| name.contains(&it.revision))?;
    let program = component.programs.iter().find(|program| image(&component.revision, &program.name) == name)?;
    let entry_point = repository_name(&program.image);
    if command.is_empty()
        && PROGRAMS.entry_points.contains(entry_point)
        && !program.has_script
        && args.first().is_some_and(|it| it != entry_point)
    {
        command.push(entry_point.to_owned());
    }
    let container = Arc::new(Container { world, component, program, environment, status: Mutex::default() });
    world.state.lock().containers.push(Arc::downgrade(&container));
    Some(Arc::new(Process { container, command_line: [command, args].concat() }))
}

impl HostedProgram for Process {
    fn run<'a>(&'a self, stop: BoxFuture<'a, ()>) -> BoxFuture<'a, i32> {
        Box::pin(async move {
            let mut running =
                Running { container: self.container.clone(), has_task: self.container.program.task.is_some() };
            let code = tokio::select! {
                () = self.live() => 0,
                () = async { stop.await; self.container.shut_down().await } => TERMINATED,
            };
            running.finish_task();
            code
        })
    }

    fn exec<'a>(&'a self, command: &'a [String]) -> BoxFuture<'a, i32> {
        Box::pin(async move {
            let (container, name) = (&self.container, command.first().map_or("", String::as_str));
            match (name, container.program.handlers.get(name)) {
                ("postStart", Some(Handler::Run(argv))) => {
                    let hook = |it: Obstacle| Obstacle { text: format!("has a postStart hook that {}", it.text), ..it };
                    let attempt = || async {
                        script::run(container, argv, |it| container.set_obstacle(hook(it))).await.map_err(hook)
                    };
                    container.retry(attempt).await;
                }
                ("preStop", handler) => {
                    let start = *container.status.lock().stopping_since.get_or_insert_with(Instant::now);
                    if let Some(Handler::Run(argv)) = handler {
                        // Kubernetes stops the container whether or not its hook succeeds.
                        drop(timeout(HANDLER_TIME, script::run(container, argv, drop)).await);
                    }
                    let longest = container.program.task.as_ref().map_or(Duration::MAX, |task| task.length);
                    sleep(container.program.hook_time.min(longest).saturating_sub(start.elapsed())).await;
                }
                _ => return container.probe(name).await.is_err().into(),
            }
            0
        })
    }
}

impl Process {
    /// Runs the program until it exits by itself.
    async fn live(&self) {
        let Container { world, component, program, .. } = *self.container;
        let container = &self.container;
        container.retry(|| self.start()).await;
        match &program.lifetime {
            Lifetime::Server => container.serve().await,
            Lifetime::Endless(premise) => {
                let hint =
                    "Make it a sidecar: an init container with `restartPolicy: Always`, which ends with its pod.";
                let obstacle =
                    Obstacle { premise: premise.clone(), ..Obstacle::new("endless", "never exits".to_owned(), hint) };
                container.retry(|| async { container.unless_tolerated(Err(obstacle.clone())) }).await;
            }
            Lifetime::Once if component.kind != ComponentKind::Workload && program.is_main => {
                let is_timed = world.event() == Some(Event::Deploy);
                sleep(program.task.as_ref().filter(|_| is_timed).map_or(program.starts_in, |task| task.length)).await;
            }
            Lifetime::Once => {}
        }
    }

    async fn start(&self) -> Result<(), Obstacle> {
        let Container { world, component, program, .. } = *self.container;
        let container = &self.container;
        container.check_needs().await?;
        script::run(container, &self.command_line, |obstacle| container.set_obstacle(obstacle)).await?;
        for call in program.calls.iter().filter(|call| program.lifetime == Lifetime::Once && call.is_prerequisite) {
            let result = container.call(call).await;
            if !(world.is_learning()
                && result.as_ref().is_err_and(|it| !it.depends_on.is_empty())
                && component.kind != ComponentKind::CronJob)
            {
                container.unless_tolerated(result)?;
            }
        }
        if program.migrates {
            world.state.lock().migrated.insert(&program.image);
        }
        for data in &program.data {
            container.open_data(data).await?;
        }
        Ok(())
    }
}

impl Container {
    fn set_obstacle(&self, obstacle: Obstacle) {
        self.status.lock().obstacle = Some(obstacle);
    }

    async fn retry<F: Future<Output = Result<(), Obstacle>>>(&self, attempt: impl Fn() -> F) {
        while let Err(obstacle) = attempt().await {
            self.set_obstacle(obstacle);
            sleep(RETRY_INTERVAL).await;
        }
        self.status.lock().obstacle = None;
    }

    async fn serve(&self) {
        sleep(self.program.starts_in).await;
        // A probe may look for a file, and the real program might have created it.
        self.environment.files.mark_unknown_writes();
        let mut listeners = Vec::new();
        for port in self.program.ports.keys() {
            match TcpListener::bind(SocketAddr::new(self.environment.network.pod().address, *port)) {
                Ok(listener) => listeners.push(listener),
                Err(_) => self.report_taken_port(*port),
            }
        }
        self.status.lock().serving_since = Some(Instant::now());
        join_all(listeners.iter().map(|listener| async move { while listener.accept().await.is_ok() {} })).await;
        pending::<()>().await;
    }

    fn report_taken_port(&self, port: u16) {
        let rivals = Vec::from_iter(self.component.programs.iter().filter(|it| it.ports.get(&port) == Some(&true)));
        if let [first, .., last] = rivals[..] {
            let message = format!(
                "the containers {} and {} both listen on port {port}, so one of them crashes",
                first.name, last.name
            );
            let hint = "The containers of a pod share one address. Configure another port for one of them.";
            self.world.report(Failure::new(
                Outcome::PodsStart,
                last.site.join("/ports"),
                format!("port {port}"),
                message,
                hint,
            ));
        }
    }

    /// Waits as long as the program takes to exit after its stop signal. A worker is assumed to have just started a
    /// task, which is the worst case.
    async fn shut_down(&self) {
        let start = *self.status.lock().stopping_since.get_or_insert_with(Instant::now);
        match &self.program.task {
            Some(task) if task.misses_signal && self.world.event() == Some(Event::Restart) => pending().await,
            Some(task) if self.world.event() == Some(Event::Restart) => {
                sleep_until(start + task.length - Duration::from_millis(100)).await;
            }
            Some(_) | None => sleep(self.program.stop_delay).await,
        }
    }

    /// Runs a probe. `name` is its field, such as `readinessProbe`.
    pub async fn probe(self: &Arc<Self>, name: &str) -> Result<(), Obstacle> {
        let hint = "Probe the port and the protocol that the app serves, or configure the app to match.";
        let fail = |reason: &str| Obstacle::new(name, format!("fails its {name}: {reason}"), hint);
        match self.program.handlers.get(name) {
            None => return Ok(()),
            Some(_) if !self.is_serving() => return Err(fail("it has not started")),
            Some(Handler::Fail(reason)) => return Err(fail(reason)),
            Some(Handler::Connect(port)) => {
                let own = Vec::from_iter(self.program.ports.keys().map(u16::to_string)).join(", ");
                let refused = |_| fail(&format!("it listens on [{own}], but not on port {port}"));
                TcpStream::connect(SocketAddr::new(self.environment.network.pod().address, *port))
                    .await
                    .map_err(refused)?;
            }
            Some(Handler::Run(argv)) => {
                let result = timeout(HANDLER_TIME, script::run(self, argv, drop)).await.unwrap_or(Ok(()));
                result.map_err(|it| Obstacle { text: format!("has a {name} that {}", it.text), ..it })?;
            }
        }
        if name != "readinessProbe" || !self.program.is_main {
            return Ok(());
        }
        if let Some(premise) = &self.program.awaits_migration {
            self.check_migration().map_err(|obstacle| Obstacle { premise: premise.clone(), ..obstacle })?;
        }
        self.check_membership()
    }

    fn check_membership(self: &Arc<Self>) -> Result<(), Obstacle> {
        let Some(membership) = &self.component.membership else { return Ok(()) };
        let joined = self.world.members(self.component.id());
        let position = joined.iter().position(|member| Arc::ptr_eq(member, self));
        let fail = |text: String, hint| Obstacle::new("members", text, hint);
        match membership {
            _ if position.is_none() => Err(fail("has not joined the other members".to_owned(), "")),
            _ if self.world.is_learning() => Ok(()),
            Membership::Leader(premise) if position != Some(0) => {
                let hint = "Let standby pods be ready too, or use a strategy that removes the old pods first.";
                Err(Obstacle {
                    premise: premise.clone(),
                    depends_on: vec![self.component.id().clone()],
                    ..fail("is ready only as the leader, which another pod is".to_owned(), hint)
                })
            }
            Membership::Quorum { members, gated_from: first @ Some(_), service, premise }
                if self.world.event() >= *first =>
            {
                let network = &self.environment.network;
                let service =
                    service.as_ref().filter(|it| self.world.plan.hosts.find(it, &network.pod().namespace).is_some());
                let is_found = |member: &&Arc<Self>| {
                    let name = &member.environment.network.pod().name;
                    Arc::ptr_eq(member, self)
                        || service.is_none_or(|it| network.look_up(&format!("{name}.{it}")) != Lookup::Missing)
                };
                let found = joined.iter().filter(is_found).count();
                let hint = "Set `podManagementPolicy: Parallel`, and `publishNotReadyAddresses: true` in the headless Service.";
                let text = format!("is ready only with a quorum, but finds {found} of {members} members");
                if found > members / 2 {
                    Ok(())
                } else {
                    Err(Obstacle { premise: premise.clone(), ..fail(text, hint) })
                }
            }
            Membership::Leader(_) | Membership::Quorum { .. } => Ok(()),
        }
    }
}

impl Running {
    fn finish_task(&mut self) {
        self.has_task = false;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let Container { world, component, program, .. } = *self.container;
        self.container.status.lock().has_exited = true;
        if self.has_task && world.event() == Some(Event::Restart) {
            *world.state.lock().killed_tasks.entry(component.id()).or_default() += 1;
        }
        let current = world.version().components.iter().find(|it| it.id() == component.id()).unwrap_or(component);
        let Some(Membership::Quorum { members, premise, .. }) = &current.membership else { return };
        let left = world.members(component.id()).len();
        if program.is_main
            && left <= members / 2
            && matches!(world.event(), Some(Event::Deploy | Event::Restart | Event::Drain))
        {
            let message = format!("{} loses its quorum: only {left} of {members} members run", component.id().name);
            let hint = "Run at least three members with a readiness probe, and a PodDisruptionBudget that keeps most of \
                        them. Remove members from the cluster before you scale it down.";
            let site = Site::new(component.id(), "/spec/replicas");
            world.report(Failure::new(Outcome::QuorumHolds, site, "quorum", message, hint).resting_on(premise.clone()));
        }
    }
}
