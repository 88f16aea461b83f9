//! Runs helmfile or a command from `squall.yaml`, and turns its output into a [target](crate::target): a set of objects
//! that are tested together.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use squall_api::manifest;

use super::helmfile;
use crate::deploy_tool::DeployTool;
use crate::sources::contents::Contents;
use crate::sources::entry::Entry;
use crate::sources::rendered::Rendered;
use crate::sources::request::Request;
use crate::sources::tool::{Invocation, Network, Tool};
use crate::sources::workspace::Workspace;
use crate::sources::{background, helm, paths, template};
use crate::target::{Document, Input, Skipped, Target, TargetKind};

/// The message for a command or helmfile that is skipped because `--allow-commands` is missing.
pub const NOT_ALLOWED: &str = "it can run any program; if you trust the repository, pass --allow-commands";
/// The end of the message for a helmfile that fails in an offline test.
pub const NEEDS_NETWORK: &str =
    "helmfile downloads its charts itself, so --fetch cannot prepare them; remove --offline";
/// The replacement for a value that differs from run to run. It is valid in a name, in a label, and as base64.
const FIXED_VALUE: &str = "abcd1234";

/// A program that prints manifests.
pub struct Generator {
    /// The file that defines it.
    pub file: PathBuf,
    /// The directory in which it runs.
    pub directory: PathBuf,
    /// The shell command; `None` for a helmfile.
    script: Option<String>,
}

impl Generator {
    /// Returns a generator for the shell command of `request`, if it has one.
    pub fn of(request: &Request) -> Option<Self> {
        let (command, directory) = request.command.as_ref().zip(request.paths.first())?;
        Some(Self { file: command.file.clone(), directory: directory.clone(), script: Some(command.script.clone()) })
    }

    /// Removes the helmfiles from `files`, and returns them as generators.
    pub fn take_helmfiles(files: &mut Vec<Entry>) -> Vec<Self> {
        let generator =
            |file: PathBuf| Self { directory: paths::normalize(&file.with_file_name("")), file, script: None };
        helmfile::take(files).into_iter().map(generator).collect()
    }

    /// Returns the path that serves as the target's name.
    pub fn path(&self) -> &Path {
        if self.script.is_some() { &self.directory } else { &self.file }
    }

    /// Runs the program. If it fails, it is reported as skipped instead of as an error, because the cause may be the
    /// local environment.
    pub async fn run(&self, request: &Request, workspace: &Workspace) -> Rendered {
        match self.render(request, workspace).await {
            Ok(rendered) => rendered,
            Err(error) => {
                let kind = if self.script.is_some() { "the command for" } else { "helmfile" };
                let what = format!("{kind} {}", paths::display(self.path()));
                let is_cut_off =
                    self.script.is_none() && request.boundary.allows_commands && request.boundary.is_offline;
                let reason = if is_cut_off { format!("{error:#}; {NEEDS_NETWORK}") } else { format!("{error:#}") };
                Rendered::Skipped(Skipped { what, location: paths::first_line(&self.file), reason })
            }
        }
    }

    async fn render(&self, request: &Request, workspace: &Workspace) -> Result<Rendered> {
        ensure!(request.boundary.allows_commands, NOT_ALLOWED);
        ensure!(self.directory.is_dir(), "its path must be the directory in which it runs");
        let mut target = Target {
            namespace: request.default_namespace().to_owned(),
            input: Input::Generated,
            boundary: request.boundary.clone(),
            ..Target::default()
        };
        if self.script.is_none() {
            return self.releases(target, request, workspace).await.map(Rendered::Releases);
        }
        target.documents = self.documents(request).await?;
        ensure!(!target.documents.is_empty(), "it printed no manifests");
        self.stabilize(&mut target, self.documents(request).await?, request)?;
        Ok(Rendered::Target(Box::new(target)))
    }

    /// Returns a copy of `common` for each release of a helmfile.
    async fn releases(&self, mut common: Target, request: &Request, workspace: &Workspace) -> Result<Vec<Target>> {
        let listing = helmfile::list(self.invocation(request), &self.directory).await?;
        let mut releases = self.releases_with_revisions(request, workspace, &mut common.assumptions).await?;
        listing.uninstalled.into_iter().for_each(|release| {
            releases.entry(release).or_default();
        });
        ensure!(!releases.is_empty(), "it printed no manifests");
        let mut again = helmfile::render(self.invocation(request), &request.boundary, workspace).await?;
        common.tool =
            helm::resolve_version(DeployTool::HELM, Network::unless_offline(request.boundary.is_offline)).await;
        common.installed_charts = listing.charts;
        let mut targets = Vec::new();
        for (release, documents) in releases {
            let mut target =
                Target { documents, kind: TargetKind::Chart { release: release.name.clone() }, ..common.clone() };
            if !release.namespace.is_empty() {
                target.namespace.clone_from(&release.namespace);
            }
            target.name = format!("release {} in {}", release.name, target.namespace);
            self.stabilize(&mut target, again.remove(&release).unwrap_or_default(), request)?;
            targets.push(target);
        }
        Ok(targets)
    }

    /// Replaces the values that differ in `again`, the output of a second run. Also sets the locations.
    fn stabilize(&self, target: &mut Target, again: Vec<Document>, request: &Request) -> Result<()> {
        let is_alike = target.documents.iter().map(Document::kind).eq(again.iter().map(Document::kind));
        ensure!(is_alike, "it prints other objects, or another order, in each run");
        let is_stateless = |chart: &PathBuf| {
            Contents::read_chart(chart, &request.boundary).is_ok_and(|it| !it.mentions("lookup") && !it.mentions(".Is"))
        };
        let is_random = target.documents.iter().zip(&again).any(|(first, second)| first.json != second.json);
        let regenerates = is_random && self.script.is_none() && target.installed_charts.iter().all(is_stateless);
        for (document, again) in target.documents.iter_mut().zip(again) {
            document.is_renamed_each_time |= document.name() != again.name() && document.kind() == "Job";
            if regenerates {
                document.regenerated = helm::differing_keys(document, &again);
            }
            if document.json != again.json {
                helm::for_changed_strings(&mut document.json, &again.json, &mut |text, again| Some(fixed(text, again)));
                let assumption = format!("the random values of {} stay the same", document.title());
                target.assumptions.extend(document.regenerated.is_empty().then_some(assumption));
            }
            document.file = paths::display(&self.file);
            document.position = template::position_at(1);
        }

        Ok(())
    }

    /// Renders a helmfile, and marks the Jobs whose names contain the revision number of their release.
    async fn releases_with_revisions(
        &self,
        request: &Request,
        workspace: &Workspace,
        assumptions: &mut Vec<String>,
    ) -> Result<helmfile::Releases> {
        let may_have_revision = |it: &Document| {
            it.kind() == "Job" && it.name().split(|c: char| !c.is_ascii_digit()).any(|number| number.parse() == Ok(1))
        };
        let mut releases = helmfile::render(self.invocation(request), &request.boundary, workspace).await?;
        for (release, documents) in &mut releases {
            if !documents.iter().any(may_have_revision) {
                continue;
            }
            let next =
                helmfile::second_revision(|| self.invocation(request), release, &request.boundary, workspace).await;
            for job in documents.iter_mut().filter(|it| may_have_revision(it)) {
                job.is_renamed_each_time = !next.as_ref().is_ok_and(|next| next.contains(&job.id("")));
                if let Err(error) = &next {
                    assumptions.push(format!("the name of {} has the revision of its release: {error:#}", job.title()));
                }
            }
        }
        Ok(releases)
    }

    async fn documents(&self, request: &Request) -> Result<Vec<Document>> {
        let output = self.invocation(request).output().await.context("it failed")?;
        // Parse each document separately, because the whole output may exceed the parser's size limit.
        let parse = move || {
            manifest::Footprint::check_copies(manifest::Footprint::of_document(&output).copied_bytes())?;
            output.split_inclusive("\n---\n").map(manifest::documents).collect::<Result<Vec<_>, _>>()
        };
        let objects = background::run(parse).await?.map_err(anyhow::Error::msg).context("reading its output")?;
        Ok(objects.into_iter().flatten().map(|json| Document { json, ..Document::default() }).collect())
    }

    fn invocation(&self, request: &Request) -> Invocation {
        let network = Network::unless_offline(request.boundary.is_offline);
        let invocation = match &self.script {
            Some(script) => Invocation::new(Tool::Shell, network).args(["-ec", script]),
            None => Invocation::new(Tool::Helmfile, network)
                .args(["--quiet", "--file"])
                .arg(paths::as_argument(Path::new(self.file.file_name().unwrap_or_default()))),
        };
        let variables = request.variables.iter();
        variables.fold(invocation, |all, (name, value)| all.env(name, value)).directory(&self.directory)
    }
}

/// Replaces the random end of a string by [`FIXED_VALUE`], so that it does not count as a change. `again` is the output
/// of a second run, and shows which parts are random.
fn fixed(text: &str, again: &str) -> String {
    let same = text.split_inclusive('-').zip(again.split_inclusive('-')).take_while(|(one, other)| one == other);
    same.map(|(word, _)| word).chain([FIXED_VALUE]).collect()
}
