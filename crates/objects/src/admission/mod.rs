//! The parts of dynamic admission that need no server: which requests a webhook or a policy matches, and what the
//! expressions of a policy say about an object.

mod conditions;
mod matcher;
mod policy;

pub use conditions::{Condition, EvalContext};
pub use matcher::{Attributes, Matcher, is_exempt};
pub use policy::{Binding, FailurePolicy, ParamKind, ParamRef, Policy, Reinvocation, Violation};
