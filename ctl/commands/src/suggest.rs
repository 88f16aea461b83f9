//! "Did you mean" hints for an object name without a type, or for a misspelled type.

use squall_api::Kind;
use squall_api::spelling::nearest;

use crate::context::Context;
use crate::failure::Failure;
use crate::lookup::{self, Namespaces};

/// Adds a hint to the failure of a command whose arguments select nothing.
pub async fn with_suggestion(context: &Context, failure: Failure, args: &[String]) -> Failure {
    let Some(first) = args.first().filter(|type_name| !type_name.contains(',')) else { return failure };
    let (type_name, is_only_arg) = match first.split_once('/') {
        Some((type_name, _)) => (type_name, false),
        None => (first.as_str(), args.len() == 1),
    };
    if type_name.is_empty() || context.kind(type_name).await.is_ok() {
        return failure;
    }
    if is_only_arg && let Some(object) = find_by_name(context, type_name).await {
        return failure.with_hint(format!("did you mean {object}?"));
    }
    match nearest(type_name, types()) {
        Some(suggestion) => failure.with_hint(format!("did you mean {suggestion}?")),
        None => failure,
    }
}

/// Looks for a workload, Service or similar object with this name, and returns it in the form `deployment/web`.
pub async fn find_by_name(context: &Context, name: &str) -> Option<String> {
    for kind in squall_why::explainable_kinds().chain([Kind::Service]) {
        let namespace = lookup::namespace_of(kind, context, Namespaces::Current);
        if lookup::get(&context.client, kind, &namespace, name).await.is_ok() {
            return Some(format!("{}/{name}", kind.info().singular));
        }
    }
    None
}

fn types() -> impl Iterator<Item = &'static str> {
    Kind::all_stored().map(Kind::info).flat_map(|info| {
        // Skip short names of up to three letters, because almost any short word would look like a misspelling of one.
        let short = info.short_names.iter().copied().filter(|name| name.len() > 3);
        [info.plural, info.singular].into_iter().chain(short)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelled_type_gets_suggestion() {
        for (type_name, suggestion) in [
            ("deploys", Some("deploy")),
            ("deploymnet", Some("deployment")),
            ("servcies", Some("services")),
            ("replcasets", Some("replicasets")),
            ("nosuchkind", None),
            ("widgets", None),
        ] {
            assert_eq!(nearest(type_name, types()), suggestion, "{type_name}");
        }
    }
}
