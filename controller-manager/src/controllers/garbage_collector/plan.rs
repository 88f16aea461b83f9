//! Decides what to do with an object, depending on the state of its owners.

use std::time::Duration;

use squall_api::Object;
use squall_api::happening::{EventType, Happening, ObjectId};
use squall_api::metav1::v1::OwnerReference;

use super::{FOREGROUND, Item, ORPHAN, Owner, has};
use crate::runtime::{Action, Plan};

/// Delay before an unobserved owner is looked up again. Watches report progress every few seconds, so the owner is
/// eventually known to exist or to be deleted.
const LOOK_AGAIN: Duration = Duration::from_millis(100);
/// Delay before an owner of an unknown kind is looked up again, in case the kind has been defined.
const LOOK_FOR_KIND: Duration = Duration::from_secs(30);

/// Decides what to do with an object (Kubernetes: `attemptToDeleteItem`).
pub fn plan(item: &Item) -> Plan {
    let meta = item.object.meta();
    if meta.deletion_timestamp.is_some() {
        return Plan::of(let_go(item));
    }
    let is_any = |wanted: Owner| item.owners.iter().any(|(_, state)| *state == wanted);
    // As in Kubernetes, do nothing until the state of every owner is known.
    for (undecided, again) in [(Owner::Unseen, LOOK_AGAIN), (Owner::UnknownKind, LOOK_FOR_KIND)] {
        if is_any(undecided) {
            return Plan { wake_after: Some(again), ..Plan::default() };
        }
    }
    let mut plan = Plan::of(item.elsewhere.iter().map(|owner| invalid_namespace(&item.object, owner)).collect());
    if is_any(Owner::Invalid) {
        return plan;
    }
    let solid = item.owners.iter().filter(|(_, state)| *state == Owner::Solid);
    let kept: Vec<OwnerReference> = solid.map(|(owner, _)| owner.clone()).collect();
    if kept.len() == item.owners.len() {
        return plan;
    }
    if !kept.is_empty() {
        plan.actions.push(Action::SetOwners { object: Box::new(item.object.clone()), owners: kept });
        return plan;
    }
    let propagation = match () {
        () if is_any(Owner::Waiting) && !item.dependents.is_empty() => "Foreground",
        () if has(meta, ORPHAN) => "Orphan",
        () if has(meta, FOREGROUND) => "Foreground",
        () => "Background",
    };
    // Delete only if unchanged. The object's cache may lag behind its owner's cache, and the object may have gained
    // another owner.
    plan.actions.push(Action::DeleteUnchanged { object: Box::new(item.object.clone()), propagation });
    plan
}

/// Completes the deletion of an object: orphans its dependents, or removes the foreground finalizer once no dependent
/// blocks the deletion.
fn let_go(item: &Item) -> Vec<Action> {
    let meta = item.object.meta();
    if has(meta, ORPHAN) {
        let others = |dependent: &Object| {
            dependent.meta().owner_references.iter().filter(|owner| owner.uid != meta.uid).cloned().collect()
        };
        let freed = item
            .dependents
            .iter()
            .map(|dependent| Action::SetOwners { object: Box::new(dependent.clone()), owners: others(dependent) });
        return vec![Action::Together(freed.collect()), without_finalizer(&item.object, ORPHAN)];
    }
    if item.waits_for_itself && meta.owner_references.iter().any(|owner| owner.block_owner_deletion == Some(true)) {
        // Break the cycle as Kubernetes does, by no longer blocking the deletion of the object's owners.
        let free = |owner: &OwnerReference| OwnerReference { block_owner_deletion: Some(false), ..owner.clone() };
        let owners = meta.owner_references.iter().map(free).collect();
        return vec![Action::SetOwners { object: Box::new(item.object.clone()), owners }];
    }
    if has(meta, FOREGROUND) && !item.dependents.iter().any(|dependent| blocks(dependent, &meta.uid)) {
        return vec![without_finalizer(&item.object, FOREGROUND)];
    }
    Vec::new()
}

fn blocks(dependent: &Object, uid: &str) -> bool {
    dependent.meta().owner_references.iter().any(|owner| owner.uid == uid && owner.block_owner_deletion == Some(true))
}

fn without_finalizer(object: &Object, finalizer: &str) -> Action {
    let mut changed = object.clone();
    changed.meta_mut().finalizers.retain(|name| name != finalizer);
    Action::Update(Box::new(changed))
}

fn invalid_namespace(object: &Object, owner: &OwnerReference) -> Action {
    let OwnerReference { api_version, kind, name, uid, .. } = owner;
    let namespace = &object.meta().namespace;
    let message = format!(
        "ownerRef [{api_version}/{kind}, namespace: {namespace}, name: {name}, uid: {uid}] does not exist in namespace \
         {namespace:?}"
    );
    let object = ObjectId::of_object(object);
    Action::Record(Happening { object, event_type: EventType::Warning, reason: "OwnerRefInvalidNamespace", message })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::Pod;
    use squall_api::metav1::v1::Time;

    fn item(owners: &[Owner], dependents: usize) -> Item {
        let pod = Pod::default();
        let owners = owners
            .iter()
            .enumerate()
            .map(|(number, state)| (OwnerReference { uid: number.to_string(), ..OwnerReference::default() }, *state));
        Item {
            object: pod.into(),
            owners: owners.collect(),
            elsewhere: Vec::new(),
            dependents: vec![Object::from(Pod::default()); dependents],
            waits_for_itself: false,
        }
    }

    fn propagation(plan: &Plan) -> &'static str {
        match &plan.actions[..] {
            [Action::DeleteUnchanged { propagation, .. }] => propagation,
            other => unreachable!("{other:?}"),
        }
    }

    #[test]
    fn an_object_goes_with_its_last_owner() {
        assert_eq!(plan(&item(&[Owner::Solid], 0)), Plan::default());
        assert_eq!(propagation(&plan(&item(&[Owner::Gone], 0))), "Background");
        assert_eq!(propagation(&plan(&item(&[Owner::Waiting], 0))), "Background");
        assert_eq!(propagation(&plan(&item(&[Owner::Gone, Owner::Waiting], 1))), "Foreground");
    }

    #[test]
    fn of_several_owners_those_that_are_gone_are_forgotten() {
        let plan = plan(&item(&[Owner::Gone, Owner::Solid, Owner::Waiting], 1));
        let [Action::SetOwners { owners, .. }] = &plan.actions[..] else { unreachable!("{plan:?}") };
        assert_eq!(owners.iter().map(|owner| owner.uid.as_str()).collect::<Vec<_>>(), ["1"]);
    }

    #[test]
    fn nothing_is_decided_before_every_owner_was_looked_up() {
        for (undecided, again) in [(Owner::Unseen, LOOK_AGAIN), (Owner::UnknownKind, LOOK_FOR_KIND)] {
            for owners in [&[undecided][..], &[Owner::Gone, undecided], &[undecided, Owner::Solid, Owner::Waiting]] {
                assert_eq!(plan(&item(owners, 0)), Plan { wake_after: Some(again), ..Plan::default() }, "{owners:?}");
            }
        }
    }

    #[test]
    fn an_owner_in_another_namespace_is_none_and_an_event_says_so() {
        let mut far = item(&[Owner::Gone], 0);
        far.elsewhere.push(far.owners[0].0.clone());
        assert!(
            matches!(&plan(&far).actions[..], [Action::Record(event), Action::DeleteUnchanged { .. }] if event.reason == "OwnerRefInvalidNamespace")
        );
        // A cluster-scoped object with a namespaced owner is never deleted.
        far.owners.extend(item(&[Owner::Invalid], 0).owners);
        assert!(matches!(&plan(&far).actions[..], [Action::Record(_)]));
    }

    #[test]
    fn finalizers_are_dropped_when_their_work_is_done() {
        let mut going = item(&[], 2);
        going.object.meta_mut().deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
        going.object.meta_mut().uid = "me".to_owned();
        assert!(plan(&going).actions.is_empty(), "other finalizers are kept");
        going.object.meta_mut().finalizers.push(ORPHAN.to_owned());
        assert!(matches!(&plan(&going).actions[..], [Action::Together(freed), Action::Update(_)] if freed.len() == 2));
        going.object.meta_mut().finalizers = vec![FOREGROUND.to_owned()];
        assert!(matches!(&plan(&going).actions[..], [Action::Update(_)]));
        let blocking =
            OwnerReference { uid: "me".to_owned(), block_owner_deletion: Some(true), ..OwnerReference::default() };
        going.dependents[0].meta_mut().owner_references.push(blocking);
        assert!(plan(&going).actions.is_empty(), "a dependent still blocks the deletion");
        going.waits_for_itself = true;
        going.object.meta_mut().owner_references.push(OwnerReference {
            uid: "dependent".to_owned(),
            block_owner_deletion: Some(true),
            ..OwnerReference::default()
        });
        let [Action::SetOwners { owners, .. }] = &plan(&going).actions[..] else { unreachable!("expected the cycle to be broken") };
        assert_eq!(owners[0].block_owner_deletion, Some(false));
        going.object.meta_mut().owner_references.clone_from(owners);
        assert!(plan(&going).actions.is_empty(), "the cycle is broken only once");
    }
}
