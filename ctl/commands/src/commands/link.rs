//! `squall link`: makes the components callable by their names, without building them a second time.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use anyhow::{Context, ensure};
use squall_cluster::Programs;

use crate::failure::Failure;
use crate::output::line;

const COMPONENTS: [&str; 4] = ["ctl", "apiserver", "controller-manager", "kubelet-sim"];

/// Creates a symbolic link for each component. Replaces earlier links, but no other file.
pub fn run(dir: &Path) -> Result<(), Failure> {
    create_links(dir, &Programs::find()?)?;
    line(&format!("linked {} in {}", COMPONENTS.join(", "), dir.display()));
    Ok(())
}

fn create_links(dir: &Path, programs: &Programs) -> anyhow::Result<()> {
    for link in COMPONENTS.map(|name| dir.join(name)) {
        ensure!(link.is_symlink() || !link.exists(), "{} already exists; choose another directory", link.display());
    }
    fs::create_dir_all(dir).with_context(|| format!("creating {}", dir.display()))?;
    for name in COMPONENTS {
        let program = match programs {
            Programs::Folder(folder) => folder.join(name),
            Programs::One(file) => file.clone(),
        };
        let link = dir.join(name);
        let removed = if link.is_symlink() { fs::remove_file(&link) } else { Ok(()) };
        removed.and_then(|()| symlink(program, &link)).with_context(|| format!("creating {}", link.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_replaced_but_files_are_kept() {
        let dir = tempfile::tempdir().unwrap();
        for program in ["/old", "/new"] {
            create_links(dir.path(), &Programs::One(program.into())).unwrap();
        }
        let own = dir.path().join("kubelet-sim");
        fs::remove_file(&own).unwrap();
        fs::write(&own, "mine").unwrap();
        create_links(dir.path(), &Programs::One("/newer".into())).unwrap_err();
        assert_eq!(fs::read_link(dir.path().join("ctl")).unwrap(), Path::new("/new"));
        assert_eq!(fs::read_to_string(own).unwrap(), "mine");
    }
}
