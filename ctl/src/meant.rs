//! "Did you mean" hints for an object name without a type, or for a misspelled type.

use squall_api::Kind;
use squall_api::spelling::nearest;

use crate::context::Context;
use crate::failure::Failure;
use crate::selection::{self, Namespaces};

/// Adds a hint to the failure of a command whose arguments select nothing.
pub async fn hinted(context: &Context, failure: Failure, words: &[String]) -> Failure {
    let Some(first) = words.first().filter(|word| !word.contains(',')) else { return failure };
    let (word, is_alone) = match first.split_once('/') {
        Some((word, _)) => (word, false),
        None => (first.as_str(), words.len() == 1),
    };
    if word.is_empty() || context.kind(word).await.is_ok() {
        return failure;
    }
    if is_alone && let Some(object) = named(context, word).await {
        return failure.hinting(format!("did you mean {object}?"));
    }
    match nearest(word, types()) {
        Some(meant) => failure.hinting(format!("did you mean {meant}?")),
        None => failure,
    }
}

/// Looks for a workload, Service or similar object with this name, and returns it in the form `deployment/web`.
pub async fn named(context: &Context, name: &str) -> Option<String> {
    for kind in squall_why::by_name().chain([Kind::Service]) {
        let namespace = selection::namespace_of(kind, context, Namespaces::Current);
        if selection::get(&context.client, kind, &namespace, name).await.is_ok() {
            return Some(format!("{}/{name}", kind.info().singular));
        }
    }
    None
}

fn types() -> impl Iterator<Item = &'static str> {
    Kind::all_stored().map(Kind::info).flat_map(|info| {
        // Names of three letters or fewer are within edit distance of almost anything.
        let short = info.short_names.iter().copied().filter(|name| name.len() > 3);
        [info.plural, info.singular].into_iter().chain(short)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_type_is_known_again() {
        for (word, meant) in [
            ("deploys", Some("deploy")),
            ("deploymnet", Some("deployment")),
            ("servcies", Some("services")),
            ("replcasets", Some("replicasets")),
            ("nosuchkind", None),
            ("widgets", None),
        ] {
            assert_eq!(nearest(word, types()), meant, "{word}");
        }
    }
}
