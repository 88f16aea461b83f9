//! Type inference state: the types that type variables are bound to.

use std::sync::Arc;

use crate::types::Type;

/// The maximum depth and size of a type after its variables are substituted.
const MAX_DEPTH: usize = 64;
const MAX_SIZE: usize = 4096;

/// The binding of each type variable. A failed unification is rolled back.
#[derive(Debug, Default)]
pub struct Substitution {
    bindings: Vec<Option<Type>>,
    /// The undo log: each variable that was set, with its previous binding.
    changes: Vec<(usize, Option<Type>)>,
}

impl Substitution {
    /// Returns a new, unbound type variable.
    pub fn fresh(&mut self) -> Type {
        self.bindings.push(None);
        Type::Variable(self.bindings.len().saturating_sub(1))
    }

    /// Replaces type variables with their bindings.
    pub fn substitute(&self, kind: &Type) -> Type {
        self.apply(kind, MAX_DEPTH, &mut { MAX_SIZE })
    }

    /// Substitutes recursively. A recursive or exponentially growing type becomes `dyn` where it exceeds the limits.
    fn apply(&self, kind: &Type, depth: usize, size: &mut usize) -> Type {
        let (Some(inner_depth), Some(remaining)) = (depth.checked_sub(1), size.checked_sub(1)) else {
            return Type::Dyn;
        };
        *size = remaining;
        match kind {
            Type::Variable(index) => match self.get(*index) {
                Some(bound) => self.apply(bound, inner_depth, size),
                None => kind.clone(),
            },
            Type::List(element) => Type::list(self.apply(element, inner_depth, size)),
            Type::Map(key, value) => {
                Type::map(self.apply(key, inner_depth, size), self.apply(value, inner_depth, size))
            }
            Type::Optional(inner) => Type::optional(self.apply(inner, inner_depth, size)),
            other => other.clone(),
        }
    }

    /// Returns whether the first type of each pair is assignable to the second, binding variables as needed. On
    /// failure, no binding changes.
    pub fn assign(&mut self, types: &[(Type, Type)]) -> bool {
        let before = self.changes.len();
        let mut size = MAX_SIZE;
        let fits = types.iter().all(|(one, other)| self.unify(one, other, MAX_DEPTH, &mut size));
        if fits {
            self.changes.clear();
        } else {
            while self.changes.len() > before {
                let Some((variable, old)) = self.changes.pop() else { break };
                if let Some(slot) = self.bindings.get_mut(variable) {
                    *slot = old;
                }
            }
        }
        fits
    }

    fn get(&self, variable: usize) -> Option<&Type> {
        self.bindings.get(variable).and_then(Option::as_ref)
    }

    fn unify(&mut self, one: &Type, other: &Type, depth: usize, size: &mut usize) -> bool {
        let (Some(inner_depth), Some(remaining)) = (depth.checked_sub(1), size.checked_sub(1)) else { return false };
        *size = remaining;
        match (one, other) {
            (Type::Variable(a), Type::Variable(b)) if a == b => true,
            (_, Type::Variable(index)) => self.bind(*index, one, inner_depth, size),
            (Type::Variable(index), _) => self.bind(*index, other, inner_depth, size),
            _ if one.is_dyn() || other.is_dyn() => true,
            (Type::Null, other_type) | (other_type, Type::Null) => other_type.is_nullable(),
            (Type::List(a), Type::List(b)) | (Type::Optional(a), Type::Optional(b)) => {
                self.unify(a, b, inner_depth, size)
            }
            (Type::Map(key, value), Type::Map(key2, value2)) => {
                self.unify(key, key2, inner_depth, size) && self.unify(value, value2, inner_depth, size)
            }
            (Type::Object(a), Type::Object(b)) => Arc::ptr_eq(a, b),
            (Type::Library(a), Type::Library(b)) => a == b,
            _ => std::mem::discriminant(one) == std::mem::discriminant(other),
        }
    }

    fn bind(&mut self, variable: usize, kind: &Type, depth: usize, size: &mut usize) -> bool {
        let Some(bound) = self.get(variable).cloned() else {
            self.set(variable, kind);
            return true;
        };
        let fits = self.unify(kind, &bound, depth, size);
        // A more general type replaces the previous binding.
        if fits && (kind.is_dyn() || matches!(bound, Type::Null)) {
            self.set(variable, kind);
        }
        fits
    }

    fn set(&mut self, variable: usize, kind: &Type) {
        if matches!(kind, Type::Variable(other) if *other == variable) {
            return;
        }
        if let Some(slot) = self.bindings.get_mut(variable) {
            let old = slot.replace(kind.clone());
            self.changes.push((variable, old));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::substitution::*;

    #[test]
    fn failed_unification_is_rolled_back() {
        let mut substitution = Substitution::default();
        let variable = substitution.fresh();
        assert!(!substitution.assign(&[(variable.clone(), Type::Int), (variable.clone(), Type::String)]));
        assert!(substitution.assign(&[(variable.clone(), Type::String)]));
        assert_eq!(substitution.substitute(&Type::list(variable)).to_string(), "list(string)");
    }

    #[test]
    fn exponentially_growing_type_is_bounded() {
        let mut substitution = Substitution::default();
        let mut kind = substitution.fresh();
        for _ in 0..60 {
            let next = substitution.fresh();
            assert!(substitution.assign(&[(next.clone(), Type::map(kind.clone(), kind))]));
            kind = next;
        }
        assert!(substitution.substitute(&kind).to_string().len() < 100_000);
    }
}
