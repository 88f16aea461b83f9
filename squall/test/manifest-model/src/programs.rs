//! Decides which real programs may run. An image such as `process:./web` in a manifest names a local program. A
//! manifest is untrusted input, so it may name only files in system directories and in the project.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use squall_cluster::ProcessImages;
use squall_workload::content::pods::Pods;

use super::facts::Program;
use super::manifests::Manifests;
use super::spec::WorkloadSpec;

/// The image to use instead of a program that may not run.
pub const SIMULATED_PROGRAM: &str = "simulated";
/// The directories that are visible in every sandbox.
const SYSTEM_DIRECTORIES: [&str; 5] = ["/bin", "/lib", "/lib64", "/sbin", "/usr"];
/// The directory with the keys of a local cluster.
const CLUSTER_DIRECTORY: &str = ".squall";

/// Which real programs may run.
#[derive(Debug, Clone, Default)]
pub struct ProgramPolicy {
    /// How programs are run.
    pub mode: ProcessImages,
    /// The project directory, which is the base of relative paths.
    pub project: PathBuf,
    /// Other files and directories that the user allows.
    pub allowed: Vec<PathBuf>,
}

/// Adds the allowed programs to [`Manifests::programs`], and rejects the objects that name a forbidden program. Returns
/// the workloads that remain.
pub fn check(manifests: &mut Manifests, specs: Vec<WorkloadSpec>, policy: &ProgramPolicy) -> Vec<WorkloadSpec> {
    if policy.mode == ProcessImages::Off {
        return simulate_all(manifests, specs);
    }
    let stated = specs.iter().filter_map(|workload| Some((workload.object.document, workload.facts.process.clone()?)));
    let stand_ins = specs.iter().filter(|spec| spec.custom.is_some()).map(|spec| &spec.object);
    let images = manifests.objects.iter().chain(stand_ins).flat_map(|object| {
        let images = object.content.pods.iter().flat_map(Pods::images);
        images.filter_map(|image| Some((object.document, Program::from_image(image)?)))
    });
    let mut rejected = BTreeSet::new();
    for (index, program) in stated.chain(images).collect::<Vec<_>>() {
        if let Some(path) = policy.forbidden_path(&program) {
            let message = format!(
                "its program uses {}, which is outside the project directory or belongs to a cluster; if you trust \
                 this manifest, allow it with --allow-path",
                path.display()
            );
            if rejected.insert(index) {
                manifests.reject(index, "/spec/template", message);
            }
        } else {
            let document = manifests.document(index);
            let line = format!("{} ({}) runs {}", document.title(), document.location(""), program.executable());
            manifests.programs.push(line);
        }
    }
    manifests.objects.retain(|object| !rejected.contains(&object.document));
    specs.into_iter().filter(|spec| !rejected.contains(&spec.object.document)).collect()
}

/// Replaces every real program by a simulated one.
fn simulate_all(manifests: &mut Manifests, mut specs: Vec<WorkloadSpec>) -> Vec<WorkloadSpec> {
    for workload in &mut specs {
        let mut is_replaced = workload.facts.process.take().is_some();
        let pod = &mut workload.template.spec;
        for container in pod.containers.iter_mut().chain(&mut pod.init_containers) {
            if Program::from_image(&container.image).is_some() {
                SIMULATED_PROGRAM.clone_into(&mut container.image);
                is_replaced = true;
            }
        }
        if is_replaced {
            let assumption = format!("{}: its program is simulated, because of --process-images off", workload.title);
            manifests.target.assumptions.push(assumption);
        }
    }
    specs
}

impl ProgramPolicy {
    /// Returns the first forbidden path of a program. A path is forbidden if it is outside the allowed directories, or
    /// inside a [`CLUSTER_DIRECTORY`]. Symbolic links are resolved first.
    fn forbidden_path(&self, program: &Program) -> Option<PathBuf> {
        if self.mode == ProcessImages::Plain {
            return None;
        }
        let mut paths: Vec<PathBuf> =
            program.files.iter().chain(&program.root).map(|path| self.project.join(path)).collect();
        // If the program has a root directory, the command and the working directory are inside it.
        if program.root.is_none() {
            let workdir = program.workdir.as_ref().map(|workdir| self.project.join(workdir));
            paths.extend(workdir.iter().chain([&self.project]).map(|directory| directory.join(program.executable())));
            paths.extend(workdir);
        }
        let allowed = SYSTEM_DIRECTORIES.iter().map(Path::new).chain(self.allowed.iter().map(PathBuf::as_path));
        // Never allow the home directory as the project, even if the test runs there. It contains credentials such as
        // SSH keys.
        let is_project =
            self.project.parent().is_some() && std::env::home_dir().is_none_or(|home| !home.starts_with(&self.project));
        let allowed: Vec<PathBuf> =
            allowed.chain(is_project.then_some(&*self.project)).filter_map(|path| path.canonicalize().ok()).collect();
        // Ignore paths that do not exist. They expose nothing, and the pod reports the error when it starts.
        let mut existing = paths.iter().filter_map(|path| path.canonicalize().ok());
        let is_cluster = |path: &Path| {
            path.iter().any(|name| name == CLUSTER_DIRECTORY)
                || (program.root.is_some() && path.join(CLUSTER_DIRECTORY).exists())
        };
        existing.find(|path| is_cluster(path) || !allowed.iter().any(|directory| path.starts_with(directory)))
    }
}

#[cfg(test)]
mod tests {
    use squall_api::manifest;

    use super::*;

    #[test]
    fn manifest_may_use_only_project_system_and_allowed_paths() {
        let home = tempfile::tempdir().unwrap();
        let project = home.path().join("project");
        let secret = home.path().join("secret");
        std::fs::create_dir(&project).unwrap();
        std::fs::write(project.join("web"), "").unwrap();
        std::fs::write(&secret, "").unwrap();
        std::os::unix::fs::symlink(&secret, project.join("link")).unwrap();
        let policy = ProgramPolicy { project, ..ProgramPolicy::default() };
        let trusting = ProgramPolicy { allowed: vec![home.path().to_owned()], ..policy.clone() };
        for (fields, is_allowed) in [
            ("command: [./web]", true),
            ("command: [/bin/sh], workdir: ., files: [web]", true),
            ("command: [../secret]", false),
            ("command: [link]", false),
            ("command: [/bin/sh], files: [../secret]", false),
            ("command: [/bin/sh], files: [link]", false),
            ("command: [/bin/sh], workdir: ..", false),
            ("command: [/bin/sh], root: ..", false),
        ] {
            let program: Program = manifest::typed(&format!("{{{fields}}}")).unwrap();
            assert_eq!(policy.forbidden_path(&program).is_none(), is_allowed, "{fields}");
            assert_eq!(trusting.forbidden_path(&program), None, "{fields}");
        }
    }
}
