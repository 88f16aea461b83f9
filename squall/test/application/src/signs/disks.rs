//! Finds a well-known image that cannot initialize its data on a new disk.

use std::path::Path;

use squall_workload::program::data;
use squall_workload::program::data::lasting_mounts;
use squall_workload::release::View;
use squall_workload::signs::{Concern, Sign};

use crate::failure::{Failure, Outcome};
use crate::planning::{Rendered, Versions};

/// Finds a data directory that must be empty, but is the root of a file system.
#[must_use]
pub fn occupied_directories(versions: &Versions<'_>) -> Vec<Failure> {
    versions.of_main_containers(Outcome::PodsStart, |new, old| {
        occupied_directory(new, &versions.new).filter(|_| old.is_none_or(|old| lasting_mounts(old).next().is_none()))
    })
}

fn occupied_directory(view: View<'_>, release: &Rendered<'_>) -> Option<Sign> {
    view.server().filter(|it| it.value.needs_own_directory && view.app.pod().init_containers.is_empty())?;
    let (path, disks) = (data::find(view, None).pop()?.path, &release.workload(view.app)?.placement.disks);
    lasting_mounts(view).find(|it| Path::new(&it.mount_path) == Path::new(&path) && it.sub_path.is_empty())?;
    disks.iter().find(|disk| disk.kind.attaches())?;
    Concern {
        key: "lost+found",
        field: "/volumeMounts",
        message: format!(
            "{} refuses its data directory {path}, which is the root of a disk and so contains lost+found",
            view.app.id.name
        ),
        condition: "the volume is new, and is formatted as ext4",
        hint: "Before the first installation, use a `subPath` or a data directory below the mount. Later, that \
               would hide the data.",
    }
    .about(view)
}
