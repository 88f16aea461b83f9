//! Type inference state: the types that type variables are bound to.

use std::sync::Arc;

use crate::cel::types::Type;

/// The maximum depth and size of a type after its variables are substituted.
const MAX_DEPTH: usize = 64;
const MAX_SIZE: usize = 4096;

/// The binding of each type variable. A failed unification is rolled back.
#[derive(Debug, Default)]
pub struct Substitution {
    found: Vec<Option<Type>>,
    /// The undo log: each variable that was set, with its previous binding.
    changes: Vec<(usize, Option<Type>)>,
}

impl Substitution {
    /// Returns a new, unbound type variable.
    pub fn fresh(&mut self) -> Type {
        self.found.push(None);
        Type::Variable(self.found.len().saturating_sub(1))
    }

    /// Replaces type variables with their bindings.
    pub fn known(&self, kind: &Type) -> Type {
        self.apply(kind, MAX_DEPTH, &mut { MAX_SIZE })
    }

    /// Substitutes recursively. A recursive or exponentially growing type becomes `dyn` where it exceeds the limits.
    fn apply(&self, kind: &Type, depth: usize, size: &mut usize) -> Type {
        let (Some(below), Some(left)) = (depth.checked_sub(1), size.checked_sub(1)) else { return Type::Dyn };
        *size = left;
        match kind {
            Type::Variable(index) => match self.get(*index) {
                Some(found) => self.apply(found, below, size),
                None => kind.clone(),
            },
            Type::List(element) => Type::list(self.apply(element, below, size)),
            Type::Map(key, value) => Type::map(self.apply(key, below, size), self.apply(value, below, size)),
            Type::Optional(of) => Type::optional(self.apply(of, below, size)),
            other => other.clone(),
        }
    }

    /// Returns whether the first type of each pair is assignable to the second, binding variables as needed. On
    /// failure, no binding changes.
    pub fn assign(&mut self, types: &[(Type, Type)]) -> bool {
        let before = self.changes.len();
        let mut size = MAX_SIZE;
        let fits = types.iter().all(|(one, other)| self.fits(one, other, MAX_DEPTH, &mut size));
        if fits {
            self.changes.clear();
        } else {
            while self.changes.len() > before {
                let Some((variable, old)) = self.changes.pop() else { break };
                if let Some(slot) = self.found.get_mut(variable) {
                    *slot = old;
                }
            }
        }
        fits
    }

    fn get(&self, variable: usize) -> Option<&Type> {
        self.found.get(variable).and_then(Option::as_ref)
    }

    fn fits(&mut self, one: &Type, other: &Type, depth: usize, size: &mut usize) -> bool {
        let (Some(below), Some(left)) = (depth.checked_sub(1), size.checked_sub(1)) else { return false };
        *size = left;
        match (one, other) {
            (Type::Variable(a), Type::Variable(b)) if a == b => true,
            (_, Type::Variable(index)) => self.bind(*index, one, below, size),
            (Type::Variable(index), _) => self.bind(*index, other, below, size),
            _ if one.is_dyn() || other.is_dyn() => true,
            (Type::Null, of) | (of, Type::Null) => of.is_nullable(),
            (Type::List(a), Type::List(b)) | (Type::Optional(a), Type::Optional(b)) => self.fits(a, b, below, size),
            (Type::Map(key, value), Type::Map(key2, value2)) => {
                self.fits(key, key2, below, size) && self.fits(value, value2, below, size)
            }
            (Type::Object(a), Type::Object(b)) => Arc::ptr_eq(a, b),
            (Type::Library(a), Type::Library(b)) => a == b,
            _ => std::mem::discriminant(one) == std::mem::discriminant(other),
        }
    }

    fn bind(&mut self, variable: usize, kind: &Type, depth: usize, size: &mut usize) -> bool {
        let Some(known) = self.get(variable).cloned() else {
            self.set(variable, kind);
            return true;
        };
        let fits = self.fits(kind, &known, depth, size);
        // A more general type replaces the previous binding.
        if fits && (kind.is_dyn() || matches!(known, Type::Null)) {
            self.set(variable, kind);
        }
        fits
    }

    fn set(&mut self, variable: usize, kind: &Type) {
        if matches!(kind, Type::Variable(other) if *other == variable) {
            return;
        }
        if let Some(slot) = self.found.get_mut(variable) {
            let old = slot.replace(kind.clone());
            self.changes.push((variable, old));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_attempt_leaves_nothing_behind() {
        let mut found = Substitution::default();
        let variable = found.fresh();
        assert!(!found.assign(&[(variable.clone(), Type::Int), (variable.clone(), Type::String)]));
        assert!(found.assign(&[(variable.clone(), Type::String)]));
        assert_eq!(found.known(&Type::list(variable)).to_string(), "list(string)");
    }

    #[test]
    fn a_type_that_doubles_has_an_end() {
        let mut found = Substitution::default();
        let mut kind = found.fresh();
        for _ in 0..60 {
            let next = found.fresh();
            assert!(found.assign(&[(next.clone(), Type::map(kind.clone(), kind))]));
            kind = next;
        }
        assert!(found.known(&kind).to_string().len() < 100_000);
    }
}
