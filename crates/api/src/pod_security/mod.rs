//! The Pod Security Standards, with Kubernetes' messages.
//!
//! The labels of a namespace select a [`Policy`], and [`Standard::check`] finds the [`Violation`]s of a pod. The
//! apiserver decides which requests are checked.

mod baseline;
mod check;
mod policy;
mod restricted;
mod subject;
#[cfg(test)]
mod tests;

pub use check::{pod_template, template_path};
pub use policy::{ENFORCE_LABEL, LABEL_PREFIX, Level, Policy, Standard};
pub use subject::Violation;
