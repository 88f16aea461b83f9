//! Tries the remedy for a pending Helm release: the cells that it concerns run again, with `helm-deploy.sh` in the place
//! of Helm. They must end as the update itself does without faults.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use futures_util::{Stream, StreamExt};
use squall_lab::scenario::{Client, Program, Step};

use crate::cell::Finding;
use crate::names::own_part;
use crate::plan::Strike;
use crate::sweeper::Sweeper;
use crate::update::Update;

/// The name of the script.
pub const NAME: &str = "helm-deploy.sh";
/// Its text.
pub const SCRIPT: &str = include_str!("../../../examples/helm-deploy.sh");
/// How much longer than Helm the script may take, because it waits for the Lease of a killed run. That Lease lasts 30 s,
/// and the script does not count the time of its own requests.
const TAKEOVER: Duration = Duration::from_secs(60);

/// The cells that have run with the remedy.
pub(crate) struct Trial {
    /// The command that has replaced the update.
    pub command: String,
    pub findings: Vec<(Vec<Strike>, Finding)>,
}

/// Writes the script as an executable file.
pub fn save(path: &Path) -> std::io::Result<()> {
    fs::write(path, SCRIPT)?;
    fs::set_permissions(path, Permissions::from_mode(0o755))
}

/// Writes the script into `dir` if the first update runs Helm, and returns its path. The sandbox must show it from the start.
pub(crate) fn provide(updates: &[Update], dir: &Path) -> anyhow::Result<Option<PathBuf>> {
    let program = updates.first().and_then(|update| only_program(&update.client.steps));
    let path = program.filter(|it| it.args.first().is_some_and(|name| name == "helm")).map(|_| dir.join(NAME));
    path.iter().try_for_each(|path| save(path)).with_context(|| format!("writing {NAME} to a temporary directory"))?;
    Ok(path)
}

impl Sweeper {
    /// Runs the `cells` of the first update again. Returns `None` unless that update is a command of Helm for `release`.
    pub(crate) async fn try_remedy(&self, release: &str, cells: impl Stream<Item = Vec<Strike>>) -> Option<Trial> {
        let (original, release) = (&self.updates[0].update, own_part(release));
        let shown = script_command(&only_program(&original.client.steps)?.args, release, &format!("./{NAME}"))?;
        let update = with_script(original, release, self.options.dir.join(NAME).to_str()?)?;
        let admitted = cells.then(|strikes| async { (strikes, self.capacity.admit().await) });
        let runs = admitted.map(async |(strikes, slot)| {
            let run = self.run_cell(0, update.with(&self.places(0, &strikes), self.size), slot).await;
            (strikes, run.map_or_else(|error| self.finding_of(&error), |run| run.finding))
        });
        let findings = runs.buffer_unordered(self.capacity.ceiling()).collect().await;
        Some(Trial { command: self.secrets.mask_command(&shown), findings })
    }
}

/// Returns the update in which the script at `path` deploys each version. It needs no repair command.
fn with_script(update: &Update, release: &str, path: &str) -> Option<Update> {
    let replaced = |steps: &[Step]| {
        let Program { args, exit } = only_program(steps)?;
        Some(vec![Step::Program(Program { args: script_command(args, release, path)?, exit: *exit })])
    };
    let (steps, repair) = (replaced(&update.client.steps)?, replaced(update.next_deploy())?);
    let client = Client { steps, within: update.client.within.saturating_add(TAKEOVER), ..update.followed_by(&repair) };
    Some(Update { client, ..update.clone() })
}

const fn only_program(steps: &[Step]) -> Option<&Program> {
    if let [Step::Program(program)] = steps { Some(program) } else { None }
}

/// Returns the call of the script that does what this `helm upgrade` or `helm install` does.
fn script_command(words: &[String], release: &str, path: &str) -> Option<Vec<String>> {
    let mut rest = Vec::from(words.strip_prefix(&["helm".to_owned()])?);
    let mut remove = |wanted: &[&str]| {
        let is_namespace = |index: usize| index > 0 && ["-n", "--namespace"].contains(&rest[index - 1].as_str());
        let index = (0..rest.len()).find(|index| wanted.contains(&rest[*index].as_str()) && !is_namespace(*index))?;
        Some(rest.remove(index))
    };
    remove(&["upgrade", "install"])?;
    remove(&["--install", "-i"]);
    let release = remove(&[release])?;
    Some([path.to_owned(), release].into_iter().chain(rest).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_of_helm_is_replaced() {
        for (line, expected) in [
            ("helm upgrade web ./web --set a=b", Some("./helm-deploy.sh web ./web --set a=b")),
            ("helm install web web", Some("./helm-deploy.sh web web")),
            ("helm -n web upgrade -i --wait web chart", Some("./helm-deploy.sh web -n web --wait chart")),
            ("helm rollback web", None),
            ("helm upgrade other ./web", None),
            ("./deploy.sh upgrade web", None),
        ] {
            let words = Vec::from_iter(line.split(' ').map(str::to_owned));
            assert_eq!(
                script_command(&words, "web", "./helm-deploy.sh").map(|words| words.join(" ")).as_deref(),
                expected
            );
        }
    }
}
