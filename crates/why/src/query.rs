//! The reads that a diagnosis can ask for. The `snapshot` module records them, and the `reader` module sends them.

use squall_api::labels::Selector;
use squall_api::{Kind, Object};

use crate::remedy::Target;

/// A read from a cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Query {
    List { kind: Kind, namespace: String, labels: String, fields: String },
    Get(Target),
    Log { pod: Target, container: String, span: LogSpan },
    CustomKinds,
}

/// The part of a container's output to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LogSpan {
    /// The end of the current run.
    Current,
    /// The end of the run before the last restart.
    Previous,
    /// The last minutes of the current run.
    Recent,
    /// The last so many seconds of the current run.
    LastSeconds(i64),
}

impl Query {
    pub fn list(kind: Kind, namespace: &str, labels: &str, fields: &str) -> Self {
        Self::List { kind, namespace: namespace.to_owned(), labels: labels.to_owned(), fields: fields.to_owned() }
    }

    /// Returns whether the response would contain `object`.
    pub fn selects(&self, object: &Object) -> bool {
        match self {
            Self::List { kind, namespace, labels, fields } => {
                let has_field = |(field, value)| object.selectable(field).is_some_and(|actual| actual == value);
                object.kind() == *kind
                    && (namespace.is_empty() || *namespace == object.meta().namespace)
                    && Selector::parse(labels).is_ok_and(|selector| selector.matches(&object.meta().labels))
                    && fields.split_once('=').is_none_or(has_field)
            }
            Self::Get(target) => *target == object.into(),
            Self::Log { .. } | Self::CustomKinds => false,
        }
    }
}
