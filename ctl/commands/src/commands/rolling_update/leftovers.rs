//! Explains what an interrupted update leaves in the cluster, and how to continue. The cluster cannot be asked, so this
//! rests on the responses that the command has received.

use std::collections::BTreeMap;

use squall_api::core::v1::ReplicationController;
use squall_cluster::own_name;

use super::{DESIRED, ORIGINAL};
use crate::cli::RollingUpdateArgs;

/// The controllers as the command last saw them, by name. One that it has deleted is `None`.
pub type LastSeen = BTreeMap<String, Option<ReplicationController>>;

/// Returns the lines below the error. `flags` select the cluster and the namespace in the commands that they suggest.
pub fn explain(seen: &LastSeen, args: &RollingUpdateArgs, flags: &[String]) -> String {
    let command = |words: &[&str]| {
        let words = [own_name()].into_iter().chain(words.iter().copied()).chain(flags.iter().map(String::as_str));
        shlex::try_join(words).unwrap_or_default()
    };
    let old_name = args.names.first().map_or("", String::as_str);
    let old = seen.get(old_name).and_then(Option::as_ref);
    let new = seen.values().flatten().find(|controller| controller.metadata.name != old_name);
    let has_deleted = seen.values().any(Option::is_none);
    let has = |controller: &ReplicationController, annotation| controller.metadata.annotations.contains_key(annotation);
    match (old, new) {
        (Some(old), Some(new)) if has(new, DESIRED) || args.rollback => {
            let new_name = &new.metadata.name;
            let [old_size, new_size] = [old, new].map(|controller| controller.spec.replicas.unwrap_or(0));
            let mut text = format!(
                "The update is left half done, and nothing in the cluster will finish it.\n  \
                 last seen:    {old_name} scaled to {old_size}, {new_name} scaled to {new_size}\n  \
                 to resume:    run the same command again"
            );
            if has(old, ORIGINAL) && !args.rollback {
                text +=
                    &format!("\n  to roll back: {}", command(&["rolling-update", old_name, new_name, "--rollback"]));
            }
            text
        }
        (Some(old), Some(new)) if old.spec.replicas == Some(0) => format!(
            "All pods have moved to {}, but the empty controller {old_name} is left.\n  to finish: {}",
            new.metadata.name,
            command(&["delete", "rc", old_name])
        ),
        (Some(only), None) | (None, Some(only)) if has_deleted => {
            format!("All pods have moved, and their controller is named {}.", only.metadata.name)
        }
        (None, None) if has_deleted => format!(
            "All pods are updated, but they have no controller, because it was being renamed.\n  \
             to finish: create {old_name} again, with the new image"
        ),
        (None, _) => "This command has changed nothing.".to_owned(),
        (Some(_), _) => format!(
            "This command has replaced no pod, but may have labeled {old_name} and its pods.\n  \
             to resume: run the same command again"
        ),
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    fn seen(name: &str, replicas: i32, annotation: &str) -> (String, Option<ReplicationController>) {
        let mut controller = ReplicationController::default();
        name.clone_into(&mut controller.metadata.name);
        controller.metadata.annotations.insert(annotation.to_owned(), "3".to_owned());
        controller.spec.replicas = Some(replicas);
        (name.to_owned(), Some(controller))
    }

    #[test]
    fn only_commands_that_can_work_are_suggested() {
        let matches = RollingUpdateArgs::augment_args(Command::new("update")).get_matches_from(["update", "old"]);
        let args = RollingUpdateArgs::from_arg_matches(&matches).unwrap();
        let deleted = |name: &str| (name.to_owned(), None);
        for (controllers, end) in [
            (vec![], "changed nothing."),
            (vec![seen("old", 3, "")], "the same command again"),
            (vec![seen("old", 3, ""), seen("new", 0, DESIRED)], "the same command again"),
            (vec![seen("old", 2, ORIGINAL), seen("new", 2, DESIRED)], "rolling-update old new --rollback -n shop"),
            (vec![seen("old", 0, ORIGINAL), seen("new", 3, "")], "delete rc old -n shop"),
            (vec![deleted("old"), seen("new", 3, "")], "is named new."),
            (vec![deleted("old"), deleted("new")], "create old again, with the new image"),
        ] {
            let text = explain(&controllers.into_iter().collect(), &args, &["-n".to_owned(), "shop".to_owned()]);
            assert!(text.ends_with(end), "{text}");
        }
    }
}
