//! The default of a resource list, such as the requests of a container: amounts are rounded up to a thousandth.

use std::collections::BTreeMap;

use crate::quantity::{self, Quantity};

/// Rounds each amount of a list.
pub(super) fn round_up(amounts: &mut BTreeMap<String, Quantity>) {
    amounts.values_mut().for_each(|amount| round_up_text(&mut amount.string));
}

/// Rounds an amount in canonical form, for example `1500u` to `2m`.
pub(super) fn round_up_text(text: &mut String) {
    let suffix = if text.ends_with(['u', 'n']) {
        "m"
    } else if text.ends_with("e-6") || text.ends_with("e-9") {
        "e-3"
    } else {
        return;
    };
    let thousandths = quantity::parse(&Quantity { string: text.clone() });
    if let Some(rounded) = thousandths.and_then(|amount| squall_proto::canonical(&format!("{}{suffix}", amount.0))) {
        *text = rounded;
    }
}
