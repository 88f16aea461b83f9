//! Finds containers that a kubelet, or the entry point of a well-known image, refuses to start.

use squall_api::quantity;

use super::sign::Sign;
use crate::fact::{Evidence, Premise};
use crate::knowledge::Known;
use crate::program::data;
use crate::release::View;

/// The memory that a container runtime needs to start any container.
const MIN_MEMORY_BYTES: i128 = 4 << 20;

/// Finds a memory limit that is too small for any container, and `runAsNonRoot` without a suitable user.
pub fn refused_by_kubelet(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let (container, pod) = (view.container(), view.app.pod().security_context.as_ref());
    let limit = container.resources.limits.get("memory");
    if let Some(limit) =
        limit.filter(|it| quantity::parse(it).is_some_and(|it| (1..=MIN_MEMORY_BYTES * 1_000).contains(&it.0)))
    {
        let reason = format!("has a memory limit of {}, which is too small for any container", limit.string);
        return Some(Sign::fatal(view, reason, "Use a unit such as `Mi`.", Premise::certain()));
    }
    let own = container.security_context.as_ref().and_then(|it| it.run_as_non_root);
    own.or(pod.and_then(|it| it.run_as_non_root)).filter(|is_set| *is_set)?;
    let (user, premise) = match view.declared_user() {
        Some(id) => (id.to_string(), Premise::certain()),
        None => view.image().and_then(|image| Some((image.value.user.clone()?, image.implies(()))))?,
    };
    let reason = match user.as_str() {
        "0" | "root" => "has runAsNonRoot, but runs as root unless runAsUser names another user".to_owned(),
        number if number.parse::<i64>().is_ok() => return None,
        name => format!("has runAsNonRoot, but its image names the user {name}, and a kubelet accepts only a number"),
    };
    Some(Sign::fatal(view, reason, "Set `runAsUser` to a user that the image supports.", premise))
}

/// Finds a mount or a variable with which the entry point of a database exits.
pub fn refused_by_entry_point(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    if let Some(mount) = data::refused_mount(new) {
        let reason = format!("exits, because this version of its image refuses a volume at {}", mount.value);
        let hint = "Keep the major version that wrote the data. For a new database, mount the parent directory.";
        return Some(Sign::fatal(new, reason, hint, mount.implies(())));
    }
    let (settings, has_volume) = (new.settings(), data::lasting_mounts(new).next().is_some());
    let image = new.server().filter(|_| settings.unknown_sources.is_empty() && !(has_volume && old.is_some()))?;
    let Known { needs_one_of, refused_values, .. } = image.value;
    let value = |name: &str| settings.variable(name).map(|it| &it.value).filter(|value| !value.is_empty());
    let is_unset = |name: &String| value(name).or(value(&format!("{name}_FILE"))).is_none();
    let reason = match refused_values.iter().find(|(name, refused)| value(name) == Some(refused)) {
        Some((name, refused)) => format!("does not create its database with {name}={refused}"),
        None if needs_one_of.iter().all(is_unset) => {
            format!("does not create its database without {}", needs_one_of.first()?)
        }
        None => return None,
    };
    let premise =
        Premise::new((), Evidence::Presumed, "its data directory is empty, and no webhook changes its variables");
    Some(Sign::fatal(
        new,
        reason,
        "Set the variables that the documentation of the image asks for.",
        premise.and(&image),
    ))
}
