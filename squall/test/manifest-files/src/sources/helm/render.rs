//! Turns a chart into a [target](crate::target).

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::future::OptionFuture;

use super::copy::{CHART_FILE, ChartCopy, definition_file};
use super::origin::Origins;
use super::{
    command, dependencies, extra_values, failure, hooks, lock, next, output, pseudonyms, release, schema, upgrade,
    version, volatile,
};
use crate::deploy_tool::DeployTool;
use crate::sources::contents::Contents;
use crate::sources::entry::Entry;
use crate::sources::rendered::Rendered;
use crate::sources::request::{Request, Role};
use crate::sources::tool::{Network, Outcome};
use crate::sources::workspace::Workspace;
use crate::sources::{background, paths};
use crate::target::{ChartInput, Document, Input, Location, OtherVersion, ReadError, Skipped, Target, TargetKind};

/// Returns whether a directory is a chart.
pub fn is_chart(directory: &Path) -> bool {
    directory.join(CHART_FILE).is_file()
}

/// Returns whether a file is a packaged chart.
pub fn is_archive(file: &Path) -> bool {
    let name = file.to_string_lossy();
    name.ends_with(".tgz") || name.ends_with(".tar.gz")
}

/// Renders a chart.
pub async fn render(chart: Entry, request: &Request, role: Role, workspace: &Workspace) -> anyhow::Result<Rendered> {
    let name = paths::display(&chart.path);
    let definition = definition_file(&chart.path);
    let location = paths::first_line(&definition);
    let skipped = |reason: String| Skipped { what: format!("chart {name}"), location: location.clone(), reason };
    let mut target = Target {
        name: name.clone(),
        kind: TargetKind::Chart { release: command::release(&request.helm).to_owned() },
        namespace: request.default_namespace().to_owned(),
        tool: request.tool.unwrap_or(DeployTool::HELM),
        boundary: request.boundary.clone(),
        ..Target::default()
    };
    let broken = |mut target: Target, location: Location, cause: &str| {
        target.errors.push(ReadError { location, message: format!("helm cannot render {name}:\n{cause}") });
        Rendered::Target(Box::new(target))
    };
    let copy = match make_copy(&chart.path, request, workspace.directory()?, &mut target).await {
        Ok(copy) if copy.is_library && !chart.is_named => return Ok(Rendered::Nothing),
        Ok(copy) if copy.is_library => return Ok(Rendered::Skipped(skipped(failure::LIBRARY.to_owned()))),
        Ok(copy) => copy,
        Err(error) if is_dangling_link(&error) => return Ok(broken(target, location, &format!("{error:#}"))),
        Err(error) => return Ok(Rendered::Skipped(skipped(format!("{error:#}")))),
    };
    let (given, mut request) = (request, request.clone());
    match schema::obstacle(&copy.unpacked, &request.boundary) {
        Err(problem) => return Ok(broken(target, location, &problem)),
        Ok(None) => {}
        Ok(Some(obstacle)) => {
            request.helm.skips_schema = true;
            target.assumptions.push(format!("the values are not validated against the chart's schema: {obstacle}"));
        }
    }
    // A chart sees `.Release.IsUpgrade` only if Helm is the deploy tool.
    let tells_apart = |contents: &Contents| contents.mentions(".IsUpgrade") || contents.mentions(".IsInstall");
    let is_told = role != Role::Old && target.tool.is_helm() && copy.unpacked.as_ref().is_ok_and(tells_apart);
    let upgrade = is_told.then(|| as_upgrade(&request));
    // Without an old version, the test upgrades to a copy of the chart with higher version numbers. Render that copy
    // concurrently with the original, unless the upgrade may differ from an installation, as with `lookup`. In that
    // case, `next::target` renders the copy afterwards.
    let early =
        copy.unpacked.as_ref().ok().filter(|it| role == Role::Only && !upgrade::differs_from_installation(&target, it));
    let early = OptionFuture::from(early.map(|contents| next::render(contents, &request, workspace)));
    let tool = version::resolve(target.tool, Network::unless_offline(request.boundary.is_offline));
    let (renderings, early, tool) = tokio::join!(Renderings::make(&copy.path, &request, upgrade, role), early, tool);
    target.tool = tool;
    let renderings = renderings?;
    let stable_output = copy.unpacked.as_ref().ok().and_then(|contents| renderings.stable_output(contents, &request));
    // A chart that fails without values may be working as intended. So skip such a chart if Squall found it by
    // searching a directory.
    let missing = extra_values::missing(&chart.path, copy.unpacked.as_ref().ok(), &request.helm, &renderings.outcome);
    if let Some(reason) = missing.filter(|_| !chart.is_named || request.helm.are_values_found) {
        return Ok(Rendered::Skipped(skipped(reason.replace(&*copy.path.to_string_lossy(), &name))));
    }
    request.helm.is_upgrade = renderings.installation.is_some();
    target.input = Input::Chart(Box::new(ChartInput {
        path: chart.path.clone(),
        copy: copy.path.clone(),
        options: request.helm.clone(),
        manifest_files: copy.manifest_files(&chart.path),
        release_object: None,
        objects: HashSet::new(),
        stable_output,
    }));
    let mut origins = Origins::new(chart.path.clone(), definition, request.boundary.clone());
    Ok(match renderings.outcome {
        Outcome::Succeeded(_) => {
            let mut target = background::run(move || renderings.read_into(target, origins, role)).await?;
            if given.tool.is_none() && target.documents.iter().any(is_hook_only_for_argo) {
                let request = Request { tool: Some(DeployTool::ARGOCD), ..given.clone() };
                return Box::pin(render(chart, &request, role, workspace)).await;
            }
            complete(&mut target, &copy, &request, workspace).await;
            if role == Role::Only {
                let next = async { next::target(&mut target, &copy.unpacked?, early, &request, workspace).await }.await;
                set_next_version(&mut target, next);
            }
            Rendered::Target(Box::new(target))
        }
        Outcome::Failed(output) => {
            let output = output.replace(&*copy.path.to_string_lossy(), &name);
            // The templates may need the definitions or the default values of a missing subchart.
            let missing = target
                .unknown
                .first()
                .filter(|_| !failure::is_syntax_error(&output))
                .map(|part| part.skipped.reason.clone());
            match missing.or_else(|| failure::reason_to_skip(&output, &name, &request.helm)) {
                Some(reason) => Rendered::Skipped(skipped(reason)),
                None => broken(target, failure::position(&output).map_or(location, |it| origins.locate(&it)), &output),
            }
        }
        Outcome::NotInstalled => {
            Rendered::NotInstalled(skipped("it needs helm, which is not installed here; install Helm".to_owned()))
        }
        Outcome::Aborted(reason) => Rendered::Skipped(skipped(reason)),
    })
}

/// Copies a chart with its dependencies, and records in `target` those that cannot be downloaded.
async fn make_copy(
    chart: &Path,
    request: &Request,
    directory: PathBuf,
    target: &mut Target,
) -> anyhow::Result<ChartCopy> {
    let (contents, unknown) = dependencies::read(chart, request).await?;
    let request = request.clone();
    target.unknown = unknown;
    target.objections.extend(lock::stale(chart, &request.boundary));
    background::run(move || ChartCopy::make(contents, &request, &directory)).await?
}

/// Replaces the random values of a rendered chart by fixed ones, and records the IDs of its objects.
async fn complete(target: &mut Target, copy: &ChartCopy, request: &Request, workspace: &Workspace) {
    if let Some(contents) = copy.unpacked.as_ref().ok().filter(|contents| volatile::is_generating(contents)) {
        match output::later(contents, request, workspace).await {
            Ok(again) => pseudonyms::assign(&mut target.documents, &again, 1),
            Err(error) => target.assumptions.push(format!("random values may differ between tests: {error:#}")),
        }
    }
    let objects = target.ids().collect();
    if let Input::Chart(input) = &mut target.input {
        input.objects = objects;
    }
}

fn set_next_version(target: &mut Target, next: anyhow::Result<Target>) {
    match next {
        Ok(next) => target.other_version = Some(OtherVersion::Next(Arc::new(next))),
        Err(error) => {
            target.assumptions.push(format!("the upgrade to the next chart version is not tested: {error:#}"));
        }
    }
}

/// Returns whether an object is a hook for Argo CD, but an ordinary object for Helm. Such a hook shows that the chart
/// is written for Argo CD.
fn is_hook_only_for_argo(document: &Document) -> bool {
    DeployTool::ARGOCD.is_hook(document) && !DeployTool::HELM.is_hook(document)
}

/// Returns whether a chart is unreadable because a file is missing. Helm would fail on that too.
fn is_dangling_link(error: &anyhow::Error) -> bool {
    error.downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::NotFound)
}

/// The output of Helm for one chart.
struct Renderings {
    outcome: Outcome,
    /// The output with the release name [`release::MARKER`].
    marked: Option<String>,
    /// The output for an installation. It is set only when `outcome` holds the output for an upgrade.
    installation: Option<String>,
}

impl Renderings {
    /// Renders a chart as an installation.
    ///
    /// If `upgrade` is given, also renders the chart as an upgrade. The upgrade may have different objects, such as a
    /// migration hook. In that case, the upgrade's output becomes the `outcome`. A failed upgrade is not an error,
    /// because many charts refuse an upgrade without the current passwords.
    async fn make(chart: &Path, request: &Request, upgrade: Option<Request>, role: Role) -> anyhow::Result<Self> {
        let name = command::release(&request.helm);
        let gets_fixes = role != Role::Old;
        let (outcome, marked, upgraded) = tokio::join!(
            command::template(chart, name, request).run(),
            try_template(chart, release::MARKER, gets_fixes.then_some(request)),
            try_template(chart, name, upgrade.as_ref()),
        );
        if let (Outcome::Succeeded(installed), Some(upgraded)) = (&outcome, upgraded) {
            let (installed, installation) = (installed.clone(), Some(installed.clone()));
            let choose = move || output::has_other_objects(&installed, &upgraded).then_some(upgraded);
            if let Some(upgraded) = background::run(choose).await? {
                let marked = try_template(chart, release::MARKER, upgrade.as_ref().filter(|_| gets_fixes)).await;
                return Ok(Self { outcome: Outcome::Succeeded(upgraded), marked, installation });
            }
        }
        Ok(Self { outcome, marked, installation: None })
    }

    /// Returns Helm's output if the chart always renders the same text for the same values.
    fn stable_output(&self, contents: &Contents, request: &Request) -> Option<Arc<str>> {
        let Outcome::Succeeded(output) = &self.outcome else { return None };
        let unmarked = self.marked.as_ref()?.replace(release::MARKER, command::release(&request.helm));
        volatile::has_none(contents, output, &unmarked).then(|| output.as_str().into())
    }

    /// Adds the rendered objects to a target.
    fn read_into(self, mut target: Target, mut origins: Origins, role: Role) -> Target {
        let Outcome::Succeeded(output) = &self.outcome else { return target };
        origins.read(output, &mut target);
        if let Some(marked) = self.marked {
            release::add_expressions(&mut target.documents, &marked);
        }
        hooks::arrange(&mut target.documents);
        if let Some(installation) = self.installation {
            output::restore_secrets(&mut target.documents, &installation);
            if role == Role::Only {
                output::restore_data(&mut target, &installation, &mut origins);
            }
        }
        target
    }
}

async fn try_template(chart: &Path, release: &str, request: Option<&Request>) -> Option<String> {
    command::template(chart, release, request?).output().await.ok()
}

fn as_upgrade(request: &Request) -> Request {
    let mut upgrade = request.clone();
    upgrade.helm.is_upgrade = true;
    upgrade
}
