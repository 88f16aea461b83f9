//! The variables that an expression may use.

use std::sync::Arc;

use crate::types::{Declaration, Type};

/// The type name of a marker variable, such as `Object`, that lets expressions construct objects like
/// `Object.spec{replicas: 1}`.
pub const MESSAGES: &str = "message";
/// The name of the marker variable that enables `cel.bind`. It is not a valid identifier, so no expression can
/// reference it.
const BINDINGS: &str = "@bind";
/// The names of the two authorization variables. The second is a check whose resource is already set to that of the
/// request.
pub const AUTHORIZER: &str = "authorizer";
pub const REQUEST_RESOURCE: &str = "authorizer.requestResource";

/// A variable that an expression may use.
#[derive(Debug, Clone)]
pub struct Variable {
    pub(super) name: String,
    pub(super) kind: Type,
    /// The declaration of the variable's data, if it has a schema.
    pub(super) declaration: Option<Arc<Declaration>>,
}

impl Variable {
    /// Declares a variable whose data has a schema.
    #[must_use]
    pub fn of(name: &str, data: &Arc<Declaration>) -> Self {
        Self { name: name.to_owned(), kind: crate::types::type_of(data), declaration: Some(data.clone()) }
    }

    /// Declares a variable of type `dyn`.
    #[must_use]
    pub fn any(name: &str) -> Self {
        Self { name: name.to_owned(), kind: Type::Dyn, declaration: None }
    }

    /// Declares a family of named object types that expressions can construct, as in `Object.spec{replicas: 1}`.
    #[must_use]
    pub fn messages(name: &str) -> Self {
        Self { name: name.to_owned(), kind: Type::Library(MESSAGES), declaration: None }
    }

    /// Declares the authorization variables. [`crate::Value::authorizer`] provides their values.
    #[must_use]
    pub fn authorizer() -> [Self; 2] {
        let variable = |name: &str, kind| Self { name: name.to_owned(), kind: Type::Library(kind), declaration: None };
        [
            variable(AUTHORIZER, "kubernetes.authorization.Authorizer"),
            variable(REQUEST_RESOURCE, "kubernetes.authorization.ResourceCheck"),
        ]
    }

    /// Enables the `cel.bind` macro, as in `cel.bind(x, self.a, x > 1 && x < 5)`. Kubernetes enables it only for device
    /// selectors.
    #[must_use]
    pub fn bindings() -> Self {
        Self { name: BINDINGS.to_owned(), kind: Type::Library(BINDINGS), declaration: None }
    }

    pub(super) fn is_bindings(&self) -> bool {
        self.name == BINDINGS
    }

    /// Declares an optional variable whose data has a schema.
    #[must_use]
    pub fn optional(name: &str, data: &Arc<Declaration>) -> Self {
        let variable = Self::of(name, data);
        Self { kind: Type::optional(variable.kind), ..variable }
    }
}
