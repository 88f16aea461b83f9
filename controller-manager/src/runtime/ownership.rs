//! Adoption and release: which objects an owner controls, which it adopts, and which it releases.

use squall_api::kinds::{Meta, OneKind};
use squall_api::labels::Selector;
use squall_api::metav1::v1::{ObjectMeta, OwnerReference};
use squall_api::{Object, meta};

use super::action::Action;

/// What an owner should do with an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// The owner neither controls nor adopts the object.
    Ignore,
    /// The owner controls the object and keeps it.
    Keep,
    /// The object has no controller and matches the owner's selector.
    Adopt,
    /// The owner controls the object, but its selector no longer matches.
    Release,
}

/// Decides what the owner should do about the object (Kubernetes: `ClaimObject`).
#[must_use]
pub fn claim(owner: &ObjectMeta, selector: &Selector, object: &ObjectMeta) -> Claim {
    let selected = selector.matches(&object.labels);
    let owner_terminating = owner.deletion_timestamp.is_some();
    match meta::controller_of(object) {
        Some(controller) if controller.uid != owner.uid => Claim::Ignore,
        Some(_) if selected => Claim::Keep,
        Some(_) if owner_terminating => Claim::Keep,
        Some(_) => Claim::Release,
        None if selected && !owner_terminating && object.deletion_timestamp.is_none() => Claim::Adopt,
        None => Claim::Ignore,
    }
}

/// Returns the action that adopts or releases the object, if the claim requires one.
#[must_use]
pub fn claim_action<O: OneKind, K: Meta + Clone>(claim: Claim, owner: &O, object: &K) -> Option<Action>
where
    Object: From<K>,
{
    claim_action_for_reference(claim, &meta::controller_reference(owner), object)
}

/// Like [`claim_action`], for an owner that is given by its controller reference.
#[must_use]
pub fn claim_action_for_reference<K: Meta + Clone>(claim: Claim, owner: &OwnerReference, object: &K) -> Option<Action>
where
    Object: From<K>,
{
    let existing = object.meta().owner_references.iter();
    let owners = match claim {
        Claim::Ignore | Claim::Keep => return None,
        Claim::Adopt => existing.chain([owner]).cloned().collect(),
        Claim::Release => existing.filter(|reference| reference.uid != owner.uid).cloned().collect(),
    };
    Some(Action::SetOwners { object: Box::new(object.clone().into()), owners })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::metav1::v1::Time;

    fn object(owner: &str, label: &str, deleting: bool) -> ObjectMeta {
        let mut object = ObjectMeta::default();
        object.labels.insert("app".to_owned(), label.to_owned());
        object.deletion_timestamp = deleting.then_some(Time { seconds: 1, nanos: 0 });
        if !owner.is_empty() {
            object.owner_references.push(OwnerReference {
                uid: owner.to_owned(),
                controller: Some(true),
                ..OwnerReference::default()
            });
        }
        object
    }

    #[test]
    fn claim_decisions_match_kubernetes() {
        let selector = Selector::parse("app=kubia").unwrap();
        for (owner_terminating, owner, label, deleting, expected) in [
            (false, "other", "kubia", false, Claim::Ignore),
            (false, "me", "kubia", false, Claim::Keep),
            (false, "me", "x", false, Claim::Release),
            (true, "me", "x", false, Claim::Keep),
            (false, "", "kubia", false, Claim::Adopt),
            (false, "", "kubia", true, Claim::Ignore),
            (true, "", "kubia", false, Claim::Ignore),
            (false, "", "x", false, Claim::Ignore),
        ] {
            let me = ObjectMeta { uid: "me".to_owned(), ..object("", "", owner_terminating) };
            assert_eq!(
                claim(&me, &selector, &object(owner, label, deleting)),
                expected,
                "{owner_terminating} {owner} {label} {deleting}"
            );
        }
    }
}
