//! Tries the remedy for a pending Helm release: the cells that it concerns run again, with `helm-deploy.sh` in the place
//! of Helm.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use anyhow::Context;
use futures_util::{Stream, StreamExt};
use squall_lab::runner::{ClientOptions, copy_directory};
use squall_lab::scenario::{Program, Step};

use crate::cell::{Afterwards, Finding};
use crate::names::own_part;
use crate::plan::Strike;
use crate::sweeper::{Purpose, Sweeper};
use crate::update::Update;

/// The name of the script.
pub const NAME: &str = "helm-deploy.sh";
/// Its text.
pub const SCRIPT: &str = include_str!("../../../../examples/helm-deploy.sh");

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

impl Sweeper {
    /// Runs the `cells` of the first update again. Returns `None` unless that update is a command of Helm for `release`.
    pub(crate) async fn try_remedy(
        &self,
        release: &str,
        cells: impl Stream<Item = Vec<Strike>>,
    ) -> anyhow::Result<Option<Trial>> {
        let (Some(update), Some(files)) =
            (with_script(&self.updates[0].original, own_part(release)), &self.options.client.files)
        else {
            return Ok(None);
        };
        let command = match update.client.steps.as_slice() {
            [Step::Program(program)] => self.secrets.mask_command(&program.args),
            _ => return Ok(None),
        };
        let dir = self.options.dir.canonicalize()?.join("remedy");
        let copy = dir.join("working-directory");
        fs::create_dir(&dir).context("creating a temporary directory")?;
        copy_directory(files, &copy)?;
        // The user's file of that name may be a link that leads out of the copy.
        let new = dir.join(NAME);
        save(&new).and_then(|()| fs::rename(&new, copy.join(NAME))).with_context(|| format!("writing {NAME}"))?;
        let client = ClientOptions { files: Some(copy), ..self.options.client.clone() };
        let (other, _) =
            Self::record_all(&[update], &self.settings, Purpose::Trial, self.options.backend, client, &dir).await?;
        let admitted = cells.then(|strikes| async { (strikes, other.capacity.admit().await) });
        let runs = admitted.map(async |(strikes, slot)| {
            let run = other.run_cell(0, &self.places(0, &strikes), slot).await;
            let failed = |error| Finding::of_error(self.secrets.mask(&format!("{error:#}")));
            (strikes, run.map_or_else(failed, |run| run.finding))
        });
        let findings = runs.buffer_unordered(other.capacity.ceiling()).collect().await;
        other.close().await;
        Ok(Some(Trial { command, findings }))
    }
}

/// Returns the update in which the script deploys each version. It needs no repair command.
fn with_script(update: &Update, release: &str) -> Option<Update> {
    let replaced = |steps: &[Step]| match steps {
        [Step::Program(Program { args, exit })] => {
            Some(vec![Step::Program(Program { args: script_command(args, release)?, exit: *exit })])
        }
        _ => None,
    };
    let mut update = update.clone();
    update.client.steps = replaced(&update.client.steps)?;
    if update.afterwards == Afterwards::Next {
        update.client.repair = replaced(&update.client.repair)?;
    } else {
        (update.client.repair, update.afterwards) = (update.client.steps.clone(), Afterwards::Repeat);
    }
    Some(update)
}

/// Returns the call of the script that does what this `helm upgrade` or `helm install` does.
fn script_command(words: &[String], release: &str) -> Option<Vec<String>> {
    let mut rest = Vec::from(words.strip_prefix(&["helm".to_owned()])?);
    let mut remove = |wanted: &[&str]| {
        let is_namespace = |index: usize| index > 0 && ["-n", "--namespace"].contains(&rest[index - 1].as_str());
        let index = (0..rest.len()).find(|index| wanted.contains(&rest[*index].as_str()) && !is_namespace(*index))?;
        Some(rest.remove(index))
    };
    remove(&["upgrade", "install"])?;
    remove(&["--install", "-i"]);
    let release = remove(&[release])?;
    Some([format!("./{NAME}"), release].into_iter().chain(rest).collect())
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
            assert_eq!(script_command(&words, "web").map(|words| words.join(" ")).as_deref(), expected);
        }
    }
}
