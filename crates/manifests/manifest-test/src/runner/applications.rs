//! Simulates whole applications (all workloads together), in parallel with the checks of single workloads.

use std::path::Path;
use std::rc::Rc;

use squall_application::{JOB_ARGUMENT, Plan, Response};
use squall_lab::simulator;
use tokio::sync::Semaphore;

use super::files::{SPACE_TO_FINISH, SPACE_TO_START, ensure_space};
use super::results::{FinishedRun, Results};
use crate::cache::Key;
use crate::options::Options;

pub struct ApplicationRunner<'a> {
    pub(super) options: &'a Options,
    pub(super) results: Rc<Results<'a>>,
    /// Limits how many applications are simulated at the same time.
    pub(super) slots: Semaphore,
}

impl ApplicationRunner<'_> {
    /// Simulates `plan`, or reuses the result of an identical plan.
    pub async fn run(&self, plan: &Plan) -> anyhow::Result<Response> {
        let Options { directory, seed, .. } = self.options;
        let key = Key::of(&[&plan.request(Path::new(""))?, &seed.to_le_bytes()]);
        let fresh = async {
            let _slot = self.slots.acquire().await?;
            ensure_space(directory, SPACE_TO_START)?;
            let files = tempfile::Builder::new().prefix("run-").tempdir_in(std::path::absolute(directory)?)?;
            let output = simulator::run_job(JOB_ARGUMENT, *seed, &plan.request(files.path())?).await;
            ensure_space(directory, SPACE_TO_FINISH)?;
            tokio::task::spawn_blocking(|| drop(files)).await?;
            let mut finished = FinishedRun { application: String::from_utf8(output?)?, ..FinishedRun::default() };
            if let Response::Error(error) = Response::decode(&finished.application)? {
                finished.result.warnings.push(error);
            }
            Ok(finished)
        };
        Response::decode(&self.results.get_or_run(key, |_| true, fresh).await?.application)
    }
}
