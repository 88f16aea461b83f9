//! Hashes all inputs of a rendering *job*, such as a chart with its values. If the hash is the same in the old and the
//! new version, the job need not be rendered.

use std::collections::HashMap;
use std::fmt::Debug;
use std::path::{Path, PathBuf};

use ring::digest::{Context, SHA256};

use crate::boundary::{self, Boundary};
use crate::sources::contents::Contents;
use crate::sources::gitops::{self, ChartSource, Release, Values};
use crate::sources::job::{Job, Source};
use crate::sources::{kustomize, surroundings, workload};
use crate::target::{Document, HelmOptions};

/// A summary of the input of a rendering job.
#[derive(Debug, Clone, Default)]
pub struct Fingerprint {
    /// The hash of the input. It does not depend on where the files are.
    pub hash: Vec<u8>,
    /// The canonical paths of the input files.
    pub files: Vec<PathBuf>,
    /// Whether the input may define Flux or Argo CD objects, which affect other [targets](crate::target).
    pub affects_others: bool,
    /// Whether the input may define an object, such as a NetworkPolicy, that affects the workloads of other targets.
    pub may_offer: bool,
}

/// Computes fingerprints. A file or a chart that many jobs share is read once.
#[derive(Default)]
pub struct Fingerprints(HashMap<PathBuf, Option<Fingerprint>>);

impl Fingerprints {
    /// Returns the fingerprint of a job; `None` if some input cannot be read in advance.
    pub fn of(&mut self, job: &Job) -> Option<Fingerprint> {
        let request = &job.request;
        let mut print = Fingerprint::default();
        print.add_setting(&(&request.namespace, &request.variables, &request.helm.api_versions, request.tool));
        job.supplement.iter().for_each(|supplement| print.add_documents(&supplement.documents));
        let paths = match &job.source {
            Source::Chart(chart) => {
                print.add_setting(&HelmOptions { values: Vec::new(), ..request.helm.clone() });
                [chart.path.clone()].into_iter().chain(request.helm.values_files()).collect()
            }
            Source::Overlay(overlay) => print.add_overlay(overlay, &request.boundary),
            Source::Release(release) => print.add_release(release).into_iter().map(Path::to_owned).collect(),
            Source::Build(build) => {
                let synced = &build.synced;
                print.add_setting(&(&synced.customization, &synced.namespace));
                let mut paths = print.add_overlay(build.overlay.as_ref().ok()?, &request.boundary);
                // The kustomization file may not exist, because Flux generates it if it is missing.
                paths.retain(|path| path.exists());
                [paths, synced.files.clone()].concat()
            }
            Source::Generator(_) => return None,
        };
        for path in paths {
            let files = self.0.entry(path).or_insert_with_key(|path| Fingerprint::of_files(path, &request.boundary));
            let files = files.as_ref()?;
            print.add(&files.hash);
            print.files.extend(files.files.iter().cloned());
            print.affects_others |= files.affects_others;
            print.may_offer |= files.may_offer;
        }
        Some(print)
    }
}

impl Fingerprint {
    fn of_files(path: &Path, boundary: &Boundary) -> Option<Self> {
        let contents = Contents::read_permitted(path, boundary).ok()?;
        let affects_others = gitops::MARKERS.iter().any(|marker| contents.mentions(marker));
        let defines = |kind: &&str| contents.mentions(&format!("\nkind: {kind}"));
        // The workloads of a chart may also come from its subcharts.
        let is_app = contents.mentions("containers") || contents.files.keys().any(|file| file.starts_with("charts"));
        let may_offer = path.is_dir() && (!is_app || surroundings::CLUSTER_KINDS.iter().any(defines));
        let mut print = Self { affects_others, may_offer, ..Self::default() };
        print.add_setting(&contents.refused);
        for (relative, bytes) in contents.files.iter().filter(|(file, _)| !gitops::is_override_file(file)) {
            print.add_setting(relative);
            print.add(bytes);
            print.files.push(boundary::resolve(&path.iter().chain(relative).collect::<PathBuf>()));
        }
        Some(print)
    }

    /// Hashes the relative paths of a kustomization's input files. Returns the files' full paths.
    fn add_overlay(&mut self, overlay: &kustomize::Overlay, boundary: &Boundary) -> Vec<PathBuf> {
        let inputs = overlay.inputs(boundary);
        let paths = || inputs.files.iter().chain(inputs.links.iter().flat_map(|(link, real)| [link, real]));
        let mut directories = inputs.files.first().into_iter().flat_map(|first| first.ancestors().skip(1));
        let common = directories.find(|directory| paths().all(|path| path.starts_with(directory)));
        paths().for_each(|path| self.add_setting(&path.strip_prefix(common.unwrap_or(path)).ok()));
        let is_shared = |kind| surroundings::is_namespace_wide(kind) || surroundings::CLUSTER_KINDS.contains(&kind);
        self.may_offer = overlay.kinds().any(is_shared) || !overlay.kinds().any(workload::is_workload_kind);
        inputs.files.into_iter().collect()
    }

    /// Hashes the settings of a `HelmRelease` or an `Application`, and returns the paths that it reads.
    fn add_release<'a>(&mut self, release: &'a Release) -> Vec<&'a Path> {
        self.add_documents(&release.neighbors);
        self.add_setting(&release.object.json["spec"]);
        self.add_setting(&release.installation.as_ref().map(|it| (&it.namespace, &it.options)));
        let Ok(installation) = &release.installation else { return Vec::new() };
        let mut paths: Vec<&Path> = installation.files.iter().map(PathBuf::as_path).collect();
        match &installation.chart {
            ChartSource::Local(path) => paths.push(path.as_path()),
            ChartSource::Remote(chart) => self.add_setting(chart),
        }
        for values in &installation.values {
            match values {
                Values::File(path) => paths.push(path),
                Values::Packaged { .. } | Values::Inline(_) => self.add_setting(values),
            }
        }
        paths
    }

    fn add_documents(&mut self, documents: &[Document]) {
        documents.iter().for_each(|document| self.add_setting(&document.json));
    }

    fn add_setting(&mut self, setting: &impl Debug) {
        self.add(format!("{setting:?}").as_bytes());
    }

    fn add(&mut self, bytes: &[u8]) {
        let mut context = Context::new(&SHA256);
        context.update(&self.hash);
        context.update(bytes);
        self.hash = context.finish().as_ref().to_vec();
    }
}
