//! Watch faults, which delay events or hold them back until the fault is healed.

use std::time::Duration;

use squall_platform::time::Instant;

use crate::faults::registry::{FaultMatch, FaultRegistry, process};
use crate::faults::{WatchFault, What};

/// Returns the delay of events about an object. For example, `kind` is `Pod` and `object` is `default/kubia`.
/// [`Duration::MAX`] means that events are held until the fault is healed.
pub(crate) fn delay(registry: &FaultRegistry, kind: &str, object: &str) -> Option<FaultMatch<Duration>> {
    registry.worst(|what| match what {
        What::Watch(fault) if applies_to(fault, kind, object) => Some(match fault.delay_ms {
            0 => Duration::MAX,
            delay => Duration::from_millis(delay),
        }),
        _ => None,
    })
}

fn applies_to(fault: &WatchFault, kind: &str, object: &str) -> bool {
    let matches = |expected: &str, actual: &str| expected.is_empty() || expected == actual;
    matches(&fault.kind, kind) && matches(&fault.object, object)
}

/// Waits until an event about an object may be delivered to this process's watches. Returns immediately unless a fault
/// delays it.
pub fn wait_for_delivery(kind: &'static str, namespace: &str, name: &str) -> impl Future<Output = ()> + Send + 'static {
    let object = if namespace.is_empty() { name.to_owned() } else { format!("{namespace}/{name}") };
    async move {
        let registry = process();
        let start = Instant::now();
        let mut counted = false;
        let mut updates = registry.updates();
        loop {
            updates.borrow_and_update();
            // The fault may have been healed or replaced in the meantime.
            let Some(matched) = delay(&registry, kind, &object) else { return };
            if !std::mem::replace(&mut counted, true) {
                matched.count();
            }
            let remaining = matched.value.saturating_sub(start.elapsed());
            if remaining.is_zero() {
                return;
            }
            // The registry lives as long as the process, so the channel never closes.
            drop(tokio::time::timeout(remaining, updates.changed()).await);
        }
    }
}
