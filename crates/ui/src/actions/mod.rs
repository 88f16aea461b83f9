//! Performs user actions. They run side by side, so an action that waits for the cluster holds up no other.
//!
//! `controls` has the actions on the cluster, and `lessons` those of the guided tutorials.

mod controls;
mod lessons;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use squall_client::Client;
use tokio::sync::{Mutex, mpsc, oneshot};

use crate::commands::Place;
use crate::form::Action;
use crate::lesson::{KILL_LEADER, NAMESPACE, StepAction};
use crate::present::{PUBLISH_INTERVAL, Present};

use controls::Controls;
use lessons::{LessonRunner, kills_controller_manager};

/// The maximum number of actions that run at the same time. Further ones wait in the channel.
const MAX_RUNNING: usize = 16;

/// An action, and the channel for its result: a confirmation message or an error.
pub type ActionRequest = (Action, oneshot::Sender<Result<String, String>>);

/// Performs each requested action and advances the lesson, until the request channel closes.
pub async fn perform_actions(present: &Present<'_>, client: &Client, mut requests: mpsc::Receiver<ActionRequest>) {
    let controls = Controls { present, client };
    let lessons = Mutex::new(LessonRunner::new(controls));
    let respond = async |(action, reply): ActionRequest| {
        let result = handle(action, controls, &lessons).await.map_err(|error| format!("{error:#}"));
        present.changed.notify_one();
        // The browser may have disconnected.
        reply.send(result).ok();
    };
    let advance = async || {
        tokio::time::sleep(PUBLISH_INTERVAL).await;
        lessons.lock().await.advance().await;
    };
    let mut running = FuturesUnordered::new();
    let mut advancing = Box::pin(advance());
    loop {
        tokio::select! {
            request = requests.recv(), if running.len() < MAX_RUNNING => match request {
                Some(request) => running.push(respond(request)),
                None => return,
            },
            Some(()) = running.next() => {}
            () = &mut advancing => advancing = Box::pin(advance()),
        }
    }
}

async fn handle(action: Action, controls: Controls<'_>, lessons: &Mutex<LessonRunner<'_>>) -> anyhow::Result<String> {
    let present = controls.present;
    present.cluster.check_present()?;
    // What the user does by hand counts as pressing the button of the lesson's step, if that would do the same.
    let press = |matches: &dyn Fn(StepAction) -> bool| {
        present.lesson.lock().as_mut().is_some_and(|lesson| lesson.record_manual_action(matches))
    };
    match action {
        Action::Inject(fault, name) => {
            let is_step = press(&|step| step == KILL_LEADER && kills_controller_manager(&fault));
            let injected = controls.inject(&fault, name.as_deref().or(is_step.then_some(NAMESPACE))).await;
            if is_step && injected.is_err() {
                present.lesson.lock().iter_mut().for_each(|lesson| lesson.fail());
            }
            injected
        }
        Action::Heal(name) => controls.heal(name.as_deref()).await,
        Action::Run(line, args) => {
            let is_step = press(&|step| matches!(step, StepAction::Run(own) if own == line));
            let receipt = format!("squall {line}");
            let place = if is_step { Place::Lesson } else { Place::User };
            present.commands.lock().run(present.cluster, line, args, place).map(|_| receipt)
        }
        Action::Kill(id) => controls.kill(|command| command.id == id),
        Action::Load(service) => controls.load(service).await.map(|()| String::new()),
        Action::Lesson(action, typed) => lessons.lock().await.handle(action, typed).await.map(|()| String::new()),
    }
}
