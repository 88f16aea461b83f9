//! Hashes all inputs of a rendering *job*, such as a chart with its values. If the hash is the same in the old and the
//! new version, the job need not be rendered.

use std::cell::LazyCell;
use std::collections::HashMap;
use std::fmt::Debug;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use regex::bytes::Regex;
use ring::digest::{Context, SHA256};

use super::contents::Contents;
use super::gitops::{self, ChartSource, Content, Release, Values};
use super::job::{Job, Source};
use super::{helm, kustomize};
use crate::boundary::{self, Boundary};
use crate::target::{Document, HelmOptions, Target};

/// A summary of the input of a rendering job.
#[derive(Debug, Clone, Default)]
pub struct Fingerprint {
    /// The hash of the input. It does not depend on where the files are.
    pub hash: Vec<u8>,
    /// The files and the chart directories that the job names.
    pub paths: Vec<PathBuf>,
    /// The canonical paths of the input files.
    pub files: Vec<Arc<[PathBuf]>>,
    /// The contents of the files, and the values of the job's owner.
    texts: Vec<Arc<[u8]>>,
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
        let mut paths: Vec<PathBuf> = match &job.source {
            Source::Chart(chart) => {
                print.add_setting(&HelmOptions { values: Vec::new(), ..request.helm.clone() });
                [chart.path.clone()].into_iter().chain(request.helm.values_files()).collect()
            }
            Source::Overlay(overlay) => print.add_overlay(overlay, &request.boundary),
            Source::Release(release) => print.add_release(release).into_iter().map(Path::to_owned).collect(),
            Source::Build(build) => {
                let synced = &build.synced;
                print.add_setting(&(&synced.customization, &synced.namespace));
                print.add_setting(&synced.object.has("/spec/decryption"));
                print.texts.push(format!("{:?}", synced.customization).into_bytes().into());
                let mut paths = match &build.content {
                    Content::Overlay(overlay) => print.add_overlay(overlay, &request.boundary),
                    Content::Files(files) => files.clone(),
                    Content::Unreadable(_) => return None,
                };
                // The kustomization file may not exist, because Flux generates it if it is missing.
                paths.retain(|path| path.exists());
                [paths, synced.files.clone()].concat()
            }
            Source::Generator(_) => return None,
            Source::Refused(error) => {
                print.add_setting(&error.message);
                Vec::new()
            }
        };
        let unbuilt =
            job.dependencies().into_iter().filter(|it| it.source.is_some() && it.copies(&request.boundary).is_empty());
        paths.extend(unbuilt.filter_map(|dependency| dependency.source));
        print.paths.clone_from(&paths);
        for path in paths {
            let files = self.0.entry(path).or_insert_with_key(|path| Fingerprint::of_files(path, &request.boundary));
            let files = files.as_ref()?;
            print.add(&files.hash);
            print.files.extend(files.files.iter().cloned());
            print.texts.extend(files.texts.iter().cloned());
        }
        Some(print)
    }
}

impl Fingerprint {
    /// Returns whether a pattern occurs in the input. This tells what a job may render, without running it.
    pub fn mentions(&self, pattern: &Regex) -> bool {
        self.texts.iter().any(|text| pattern.is_match(text))
    }

    /// Returns whether the input may give an object this name.
    pub fn names(&self, name: &str) -> bool {
        let pattern = format!(r#"name"?: *(&\S+ +)?["']?{}(?-u:[^0-9A-Za-z.-]|$)"#, regex::escape(name));
        // An entry of a list, as in `dependsOn`, only refers to an object.
        Regex::new(&format!(r#"(?m)(^ *|metadata"?: *\{{ *)"?{pattern}"#)).ok().is_none_or(|it| self.mentions(&it))
    }

    /// Returns the fingerprint of an `ApplicationSet` that has read `files`, with its result.
    pub fn of_expansion(set: &Document, files: &[PathBuf], result: Option<&Target>, boundary: &Boundary) -> Self {
        let mut print = Self::default();
        print.add_setting(&(&set.json, result.map(|it| it.objections.len())));
        print.add_documents(result.map_or(&[], |target| &target.documents));
        files.iter().for_each(|file| print.add(boundary.text(file).unwrap_or_default().as_bytes()));
        print
    }

    fn of_files(path: &Path, boundary: &Boundary) -> Option<Self> {
        let contents = Contents::read_permitted(path, boundary).ok()?;
        let (mut print, mut files, mut text) = (Self::default(), Vec::new(), Vec::new());
        let reads_files = LazyCell::new(|| contents.mentions(".Files"));
        print.add_setting(&contents.refused);
        for (relative, bytes) in contents.files.iter().filter(|(file, _)| !gitops::is_override_file(file)) {
            files.push(boundary::resolve(&path.iter().chain(relative).collect::<PathBuf>()));
            // Helm reads such a file only if it is passed, or through `.Files`.
            if !helm::is_extra_values(relative) || *reads_files {
                print.add_setting(relative);
                print.add(bytes);
            }
            if relative.extension().is_none_or(|it| it != "md") {
                text.extend_from_slice(bytes);
                text.push(b'\n');
            }
        }
        Some(Self { files: vec![files.into()], texts: vec![text.into()], ..print })
    }

    /// Hashes the relative paths of a kustomization's input files. Returns the files' full paths.
    fn add_overlay(&mut self, overlay: &kustomize::Overlay, boundary: &Boundary) -> Vec<PathBuf> {
        let inputs = overlay.inputs(boundary);
        let paths = || inputs.files.iter().chain(inputs.links.iter().flat_map(|(link, real)| [link, real]));
        let mut directories = inputs.files.first().into_iter().flat_map(|first| first.ancestors().skip(1));
        let common = directories.find(|directory| paths().all(|path| path.starts_with(directory)));
        paths().for_each(|path| self.add_setting(&path.strip_prefix(common.unwrap_or(path)).ok()));
        inputs.files.into_iter().chain(overlay.local_charts().cloned()).collect()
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
        self.texts.push(
            [installation.options.set.as_slice(), &installation.options.set_string]
                .concat()
                .join("\n")
                .into_bytes()
                .into(),
        );
        for values in &installation.values {
            match values {
                Values::File(path) => paths.push(path),
                Values::Packaged { .. } => self.add_setting(values),
                Values::Inline(text) => {
                    self.add(text.as_bytes());
                    self.texts.push(text.as_bytes().into());
                }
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
