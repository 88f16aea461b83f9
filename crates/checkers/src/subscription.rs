//! Wakes a task when a recorded object that it cares about changes. Many tasks can wait at once, and a change costs
//! each of them only the call of a filter.

use std::sync::{Arc, Weak};

use squall_referee::history::{Subject, World};
use tokio::sync::Notify;

/// An object just before or just after a change.
#[derive(Debug, Clone, Copy)]
pub struct Update<'a> {
    /// The object.
    pub object: &'a Subject,
    /// The name of the workload that the object belongs to. For an Event, this is the name of the involved object.
    pub root_name: &'a str,
}

/// Receives the changes that a filter accepts, from its creation on.
pub struct Subscription(Arc<Notify>);

impl Subscription {
    /// Waits until there has been a change since the previous call.
    pub async fn changed(&self) {
        self.0.notified().await;
    }
}

type Filter = Box<dyn Fn(Update<'_>) -> bool + Send>;

/// All subscriptions of a recording.
#[derive(Default)]
pub struct Subscribers(Vec<(Weak<Notify>, Filter)>);

impl Subscribers {
    pub fn add(&mut self, filter: Filter) -> Subscription {
        self.0.retain(|(subscriber, _)| subscriber.strong_count() > 0);
        let notify = Arc::new(Notify::new());
        self.0.push((Arc::downgrade(&notify), filter));
        Subscription(notify)
    }

    /// Wakes the subscribers whose filters accept `object`.
    pub fn notify(&self, world: &World, object: &Subject) {
        let root_name = match object {
            Subject::Event(event) => &event.involved_object.name,
            _ => world.root_of(object.meta()).name,
        };
        let interested = self.0.iter().filter(|(_, filter)| filter(Update { object, root_name }));
        interested.filter_map(|(subscriber, _)| subscriber.upgrade()).for_each(|subscriber| subscriber.notify_one());
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use squall_api::core::v1::Pod;

    use super::*;

    #[test]
    fn only_accepted_changes_wake_a_subscriber() {
        let mut subscribers = Subscribers::default();
        let subscription = subscribers.add(Box::new(|update| update.root_name == "web"));
        for (name, wakes) in [("db", false), ("web", true), ("db", false)] {
            let mut pod = Pod::default();
            name.clone_into(&mut pod.metadata.name);
            subscribers.notify(&World::default(), &Subject::Pod(pod.into()));
            assert_eq!(subscription.changed().now_or_never().is_some(), wakes, "{name}");
        }
    }
}
