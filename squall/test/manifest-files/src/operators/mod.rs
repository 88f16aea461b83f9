//! Says which objects an operator creates for a custom object. Those *products* are added to the manifests, so that the
//! rules for ordinary Secrets, Services and claims apply to them.
//!
//! `known.yaml` describes the common operators, and `squall.yaml` can add others.

mod products;
mod sealing;
mod table;

pub(crate) use products::{Namespaces, add_products, keeps_data};
pub(crate) use sealing::unreadable_seals;
pub use table::{Operator, is_known_group};
