//! The `authorizer` library, which checks the permissions of the requesting user or of a service account.

use std::sync::Arc;

use squall_names as names;

use crate::library::Outcome;
use crate::library_types::{Access, CheckState, LibraryValue};
use crate::value::Value;

/// Calls a method of an authorization check, or returns `None` if there is no such method.
pub fn call_method(access: &Access, function: &str, args: &[Value]) -> Option<Outcome> {
    let wrap = |access: Access| Ok(Value::Library(LibraryValue::Access(Arc::new(access))));
    let empty = |what: &str| Err(format!("{what} must not be empty"));
    let texts: Option<Vec<&str>> =
        args.iter().map(|arg| if let Value::String(text) = arg { Some(&**text) } else { None }).collect();
    Some(match (&access.state, function, texts?.as_slice()) {
        (CheckState::Authorizer, "path", [path]) if path.trim().is_empty() => empty("path"),
        (CheckState::Authorizer, "path", [path]) => {
            wrap(access.with(CheckState::Path, |check| check.path = Some((*path).to_owned())))
        }
        (CheckState::Authorizer, "group", [group]) => {
            wrap(access.with(CheckState::Group, |check| (*group).clone_into(&mut check.group)))
        }
        (CheckState::Authorizer, "serviceAccount", [namespace, name]) => {
            if !names::dns1123_subdomain(name).is_empty() {
                return Some(Err("Invalid service account name".to_owned()));
            }
            if !names::dns1123_label(namespace).is_empty() {
                return Some(Err("Invalid service account namespace".to_owned()));
            }
            let account = ((*namespace).to_owned(), (*name).to_owned());
            wrap(access.with(CheckState::Authorizer, |check| check.service_account = Some(account)))
        }
        (CheckState::Group, "resource", [resource]) if resource.trim().is_empty() => empty("resource"),
        (CheckState::Group, "resource", [resource]) => {
            wrap(access.with(CheckState::Resource, |check| (*resource).clone_into(&mut check.resource)))
        }
        (CheckState::Resource, "subresource" | "namespace" | "name", [text]) => {
            wrap(access.with(CheckState::Resource, |check| {
                let field = match function {
                    "subresource" => &mut check.subresource,
                    "namespace" => &mut check.namespace,
                    _ => &mut check.name,
                };
                (*text).clone_into(field);
            }))
        }
        // Selectors do not change the check, because RBAC ignores them.
        (CheckState::Resource, "fieldSelector" | "labelSelector", [_]) => wrap(access.clone()),
        (CheckState::Path | CheckState::Resource, "check", [verb]) => wrap(access.decide(verb)),
        (CheckState::Decision(reason), "allowed", []) => Ok(Value::Bool(reason.is_some())),
        (CheckState::Decision(reason), "reason", []) => Ok(Value::from(reason.as_deref().unwrap_or_default())),
        (CheckState::Decision(_), "errored", []) => Ok(Value::Bool(false)),
        (CheckState::Decision(_), "error", []) => Ok(Value::from("")),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use crate::{AccessCheck, Authorizer, Failure, Program, Value, Variable};

    fn evaluated(expression: &str) -> (Result<Value, Failure>, u64) {
        // The user may get pods, and the service account may access one path.
        let authorizer: Authorizer = Arc::new(|check| {
            let is_user = check.service_account.is_none() && check.resource == "pods" && check.verb == "get";
            let is_account = check.service_account == Some(("a".to_owned(), "b".to_owned()))
                && check.path.as_deref() == Some("/metrics");
            (is_user || is_account).then(|| format!("by a role in {:?}", check.namespace))
        });
        let request = AccessCheck { resource: "pods".to_owned(), namespace: "n".to_owned(), ..AccessCheck::default() };
        let program = Program::compile(expression, Variable::authorizer().into()).unwrap();
        program.eval(Value::authorizer(&authorizer, request).into(), 1_000_000)
    }

    #[test]
    fn authorizer_checks_permissions() {
        for (expression, expected) in [
            ("authorizer.group('').resource('pods').check('get').allowed()", true),
            ("authorizer.group('').resource('pods').check('delete').allowed()", false),
            ("authorizer.group('').resource('nodes').subresource('status').name('x').check('get').allowed()", false),
            ("authorizer.requestResource.check('get').reason() == 'by a role in \"n\"'", true),
            ("authorizer.requestResource.namespace('m').check('get').reason().contains('m')", true),
            ("authorizer.path('/metrics').check('get').allowed()", false),
            ("authorizer.serviceAccount('a', 'b').path('/metrics').check('get').allowed()", true),
            ("authorizer.requestResource.check('get').errored()", false),
            ("authorizer.group('') != null", true),
        ] {
            assert_eq!(evaluated(expression).0, Ok(Value::Bool(expected)), "{expression}");
        }
        for (expression, reason) in [
            ("authorizer.path(' ').check('get').allowed()", "path must not be empty"),
            ("authorizer.group('').resource('').check('get').allowed()", "resource must not be empty"),
            ("authorizer.serviceAccount('a', 'B').path('/').check('get').allowed()", "Invalid service account name"),
        ] {
            assert_eq!(evaluated(expression).0, Err(Failure::Error(reason.to_owned())), "{expression}");
        }
    }

    /// Follows `CallCost` in Kubernetes' library. A check costs 350,000, so an expression can contain at most two. A
    /// selector costs 10, plus a tenth of its length, plus 50 for every two characters.
    #[test]
    fn authorization_check_costs_match_kubernetes() {
        let check = "authorizer.requestResource.check('get').allowed()";
        assert_eq!(evaluated(check).1, 350_002);
        assert_eq!(evaluated(&[check; 3].join(" && ")).0, Err(Failure::OutOfBudget));
        assert_eq!(evaluated("authorizer.requestResource.labelSelector('a=b') != null").1, 1 + 10 + 1 + 100 + 1);
    }
}
