//! The resources that each node offers to its pods.

use squall_api::quantity::{self, Milli};
use squall_api::resource::Quantity;

/// The capacity of a simulated node.
pub const CAPACITY: [(&str, &str); 4] =
    [("cpu", "32"), ("memory", "128Gi"), ("ephemeral-storage", "200Gi"), ("pods", "110")];

/// Returns the CPU and memory capacity of a node.
pub fn cpu_and_memory() -> (Milli, Milli) {
    let amount = |resource| {
        let (_, amount) = CAPACITY.into_iter().find(|(name, _)| *name == resource)?;
        quantity::parse(&Quantity { string: amount.to_owned() })
    };
    (amount("cpu").unwrap_or_default(), amount("memory").unwrap_or_default())
}
