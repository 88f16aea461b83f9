//! Signs in the variables, arguments and mounted files of a container.

use std::collections::BTreeSet;
use std::path::Path;

use squall_objects::ObjectId;

use super::sign::{Concern, Sign};
use crate::fact::Premise;
use crate::knowledge::PROGRAMS;
use crate::program::calls::addresses;
use crate::release::View;
use crate::settings::{Origin, Reference, Setting, Settings, file_sources};

/// Finds a `$(NAME)` that reaches the program as text. The sign is presumed to be fatal if the old version has a value
/// in its place.
pub fn unexpanded_variable(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    let (settings, before) = (new.settings(), old.map(View::settings));
    let has_new_source =
        settings.unknown_sources.iter().any(|id| before.is_none_or(|it| !it.unknown_sources.contains(id)));
    let existing: BTreeSet<&Reference> = before.into_iter().flat_map(|it| &it.unexpanded).collect();
    let links: BTreeSet<String> = linked_services(new).map(|(_, variable)| variable).collect();
    let references = settings.unexpanded.iter().filter(|it| !has_new_source && !is_service_variable(&it.name, &links));
    let signs = references.filter_map(|reference @ Reference { name, user }| {
        let before = before.filter(|_| !existing.contains(&reference));
        let was_defined = before.is_some_and(|it| it.variable(name).is_some());
        let was_address =
            before.is_some_and(|it| it.variable(user).is_some_and(|value| !addresses(value, it).is_empty()));
        // In a script, `$(date)` runs a command. By convention, only variables have names in upper case.
        let is_variable =
            name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_') && !name.is_empty();
        let reason = match () {
            () if !was_defined && !settings.unknown_sources.is_empty() => return None,
            () if settings.variable(name).is_some() => {
                format!("gets the text $({name}), because the variable is defined only after its use")
            }
            () if was_defined => format!("lacks the variable {name}, which {user} refers to"),
            () if is_variable => {
                format!("gets the text $({name}) in {user}, because no earlier variable has that name")
            }
            () => return None,
        };
        let hint = "Define the variable before its use, or write `$$(` for a literal `$(`.";
        if was_defined || was_address {
            return Some(Sign::fatal(new, reason, hint, Premise::presumed()));
        }
        let message = format!("container {} {reason}", new.container().name);
        Concern { key: "expansion", field: "", message, condition: "the app does not expand it itself", hint }
            .about(new)
    });
    signs.min_by_key(|sign| sign.premise.is_guessed())
}

/// Whether a kubelet may set a variable for a Service, as it sets `DB_SERVICE_HOST` and `DB_PORT_5432_TCP` for `db`.
/// The Service may be outside the manifests, but an ordinary name such as `DB_PORT` must be in `links`.
fn is_service_variable(name: &str, links: &BTreeSet<String>) -> bool {
    let words = Vec::from_iter(name.split('_'));
    let is_of_port = words.windows(3).any(|it| matches!(it, ["PORT", _, "TCP" | "UDP" | "SCTP"]));
    is_of_port || name.contains("_SERVICE_") || name == "KUBERNETES_PORT" || links.contains(name)
}

/// Returns the name of each Service for which a kubelet sets variables, and the name of its variable `NAME_PORT`.
fn linked_services(view: View<'_>) -> impl Iterator<Item = (&str, String)> {
    let services = view.release.services.iter().filter(move |(service, spec)| {
        view.app.pod().enable_service_links != Some(false)
            && service.namespace == view.app.id.namespace
            && spec.cluster_ip != "None"
    });
    services
        .map(|(service, _)| (&*service.name, format!("{}_PORT", service.name.to_ascii_uppercase().replace('-', "_"))))
}

/// Finds a well-known image that takes the variable `NAME_PORT=tcp://IP:PORT` of a Service for its own setting.
pub fn service_link(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let variable = view
        .server()?
        .value
        .port_variable
        .as_ref()
        .filter(|name| view.settings().variable(name).is_none() && view.settings().unknown_sources.is_empty())?;
    let (service, _) = linked_services(view).find(|(_, name)| name == variable)?;
    Concern {
        key: "service link",
        field: "",
        message: format!(
            "container {} gets {variable}=tcp://IP:PORT in place of a number, because a Service is named {service}",
            view.container().name
        ),
        condition: "this version of the image reads that variable",
        hint: "Set `enableServiceLinks: false` in the pod.",
    }
    .about(view)
}

/// Finds a heap, set by `-Xmx` of Java or `--max-old-space-size` of Node.js, that does not fit the memory limit.
pub fn large_heap(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let limit = view.memory_limit_mib()?;
    let (setting, heap) = heap_size(view.settings()).filter(|(_, heap)| *heap >= limit)?;
    Concern {
        key: "heap",
        field: "",
        message: format!(
            "container {} may use a heap of {heap} MiB ({}), but is killed at its memory limit of {limit} MiB",
            view.container().name,
            setting.title()
        ),
        condition: "the heap grows that far",
        hint: "Keep the heap at three quarters of the limit or less.",
    }
    .about(view)
}

/// Returns the setting that decides the size of the heap, and that size in MiB.
fn heap_size(settings: &Settings) -> Option<(&Setting, u64)> {
    let mebibytes = |option: &str| {
        if let Some((_, size)) = option.replace('_', "-").split_once("max-old-space-size=") {
            return size.parse::<u64>().ok();
        }
        let size = option.split_once("-Xmx")?.1.to_ascii_lowercase();
        match size.strip_suffix('g') {
            Some(gibibytes) => gibibytes.parse::<u64>().ok()?.checked_mul(1_024),
            None => size.strip_suffix('m')?.parse().ok(),
        }
    };
    let public = settings.all.iter().filter(|it| !it.is_secret() && it.origin <= Origin::Variable);
    let heaps =
        public.filter_map(|it| Some((it, format!("{}={}", it.name, it.value).split(' ').rev().find_map(mebibytes)?)));
    // The last option wins. Java reads `JAVA_TOOL_OPTIONS` first, and `_JAVA_OPTIONS` after its arguments.
    heaps.max_by_key(|(it, _)| (it.name == "_JAVA_OPTIONS", it.name != "JAVA_TOOL_OPTIONS"))
}

/// Finds a `subPath` that a ConfigMap or Secret volume does not contain. A kubelet then mounts an empty directory.
pub fn missing_sub_path(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let mut mounts = view.container().volume_mounts.iter().enumerate().filter(|(_, it)| !it.sub_path.is_empty());
    mounts.find_map(|(index, mount)| {
        let volume = &view.app.pod().volumes.iter().find(|volume| volume.name == mount.name)?.volume_source;
        let (kind, name, items) = file_sources(volume).pop().filter(|_| volume.projected.is_none())?;
        let wanted = mount.sub_path.trim_start_matches("./");
        let is_present = if items.is_empty() {
            let data =
                view.release.objects.get(&ObjectId::built_in(kind, &view.app.id.namespace, name))?.content.data();
            data.is_empty() || data.contains_key(wanted)
        } else {
            items.iter().any(|item| Path::new(item.path.trim_start_matches("./")).starts_with(wanted))
        };
        let path = Some(&mount.mount_path).filter(|_| !is_present)?;
        Concern {
            key: path,
            field: &format!("/volumeMounts/{index}/subPath"),
            message: format!(
                "{path} of {} is an empty directory, because the volume {} has no file {wanted}",
                view.app.id.name, mount.name
            ),
            condition: "the app reads that file",
            hint: "Let `subPath` name a key of the object, or a `path` in the `items` of the volume.",
        }
        .about(view)
    })
}

/// Finds the text that a Go template prints for a missing or wrongly typed value.
pub fn template_error(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let is_broken = |it: &&Setting| PROGRAMS.template_errors.occurs_in(&it.value) && !it.value.contains("{{");
    let title = view.settings().all.iter().find(is_broken)?.title();
    Concern {
        key: &title,
        field: "",
        message: format!(
            "{title} of container {} has an error message of a template in place of a value",
            view.container().name
        ),
        condition: "the app reads that value",
        hint: "Set the value that the template lacks, or convert it to the type that the template prints.",
    }
    .about(view)
}

#[cfg(test)]
mod tests {
    use squall_api::core::v1::PodSpec;

    use super::*;
    use crate::settings::Objects;
    use crate::site::Site;

    #[test]
    fn service_outside_the_manifests_may_set_variables() {
        for (name, expected) in [("KUBERNETES_PORT", true), ("DB_PORT_5432_TCP_ADDR", true), ("DB_PORT", false)] {
            assert_eq!(is_service_variable(name, &BTreeSet::new()), expected, "{name}");
        }
    }

    #[test]
    fn last_heap_option_wins() {
        let site = Site::new(&ObjectId::built_in("Pod", "default", "a"), "");
        for (name, expected) in [("JAVA_TOOL_OPTIONS", 256), ("JAVA_OPTS", 256), ("_JAVA_OPTIONS", 2_048)] {
            let text = format!("{{name: a, args: [-Xmx4g, -Xmx256m], env: [{{name: {name}, value: -Xmx2g}}]}}");
            let pod: PodSpec = squall_api::manifest::typed(&format!("containers: [{text}]")).unwrap();
            let settings = Settings::read(&pod.containers[0], &pod, &site, &Objects::new());
            assert_eq!(heap_size(&settings).unwrap().1, expected, "{name}");
        }
    }
}
