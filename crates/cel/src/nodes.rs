//! Constructors for syntax tree nodes: calls, selections and macros. The constructors enforce the depth limit.

use crate::ast::{Call, Expr, Literal, Macro, MacroKind, Node, Select};
use crate::error::Problem;

/// Maximum nesting depth of an expression. cel-go allows 250, but a survey of the validation rules in real Kubernetes
/// operators found none deeper than 40.
pub(super) const MAX_DEPTH: usize = 120;

pub(super) fn too_deep(at: usize) -> Problem {
    Problem::new(at, format!("expression recursion limit exceeded: {MAX_DEPTH}"))
}

/// Builds an expression whose deepest child has depth `child_depth`.
pub(super) fn node(at: usize, child_depth: usize, node: Node) -> Result<Expr, Problem> {
    let depth = child_depth.saturating_add(1);
    if depth > MAX_DEPTH {
        return Err(too_deep(at));
    }
    Ok(Expr { at, depth, node })
}

pub(super) fn depth_of(args: &[Expr]) -> usize {
    args.iter().map(|arg| arg.depth).max().unwrap_or(0)
}

pub(super) fn call(at: usize, function: &str, args: Vec<Expr>) -> Result<Expr, Problem> {
    node(at, depth_of(&args), Node::Call(Call { target: None, function: function.to_owned(), args }))
}

/// Builds a binary operation. A chain of `&&` or `||` is flattened into one call, so its length does not add depth.
pub(super) fn join(at: usize, name: &str, left: Expr, right: Expr) -> Result<Expr, Problem> {
    match left.node {
        Node::Call(Call { target: None, function, mut args })
            if matches!(name, "_&&_" | "_||_") && function == name =>
        {
            args.push(right);
            call(left.at, name, args)
        }
        node => call(at, name, vec![Expr { node, ..left }, right]),
    }
}

pub(super) fn negative(number: Literal) -> Literal {
    match number {
        Literal::Int(value) => Literal::Int(value.wrapping_neg()),
        Literal::Double(value) => Literal::Double(-value),
        other => other,
    }
}

pub(super) fn select(at: usize, operand: Expr, field: String, is_optional: bool) -> Result<Expr, Problem> {
    let depth = operand.depth;
    node(at, depth, Node::Select(Select { operand: Box::new(operand), field, is_test: false, is_optional }))
}

pub(super) fn has(at: usize, mut args: Vec<Expr>) -> Result<Expr, Problem> {
    match args.pop() {
        Some(Expr { depth, node: Node::Select(select), .. }) if !select.is_optional => {
            Ok(Expr { at, depth, node: Node::Select(Select { is_test: true, ..select }) })
        }
        other => {
            let at = other.map(|arg| arg.at).unwrap_or_default();
            Err(Problem::new(at, "invalid argument to has() macro".to_owned()))
        }
    }
}

/// Expands a call if it is a macro.
pub(super) fn expand(at: usize, name: &str, target: &Expr, args: &[Expr]) -> Result<Option<Expr>, Problem> {
    // The last argument is the body. The others are one or two variables and an optional filter.
    let names = args.iter().take_while(|arg| matches!(arg.node, Node::Ident(_))).count();
    let Some((kind, variables)) = match_macro(name, args.len(), names) else { return Ok(None) };
    let name_of = |arg: &Expr| match &arg.node {
        Node::Ident(name) => Ok(name.clone()),
        _ if name.starts_with("opt") => {
            Err(Problem::new(arg.at, format!("{name}() variable name must be a simple identifier")))
        }
        _ if matches!(kind, MacroKind::Map | MacroKind::Filter | MacroKind::SortBy) => {
            Err(Problem::new(arg.at, "argument is not an identifier".to_owned()))
        }
        _ => Err(Problem::new(arg.at, "argument must be a simple name".to_owned())),
    };
    if kind == MacroKind::SortBy && matches!(target.node, Node::Literal(_) | Node::Map(_) | Node::Message(_)) {
        let message = "sortBy can only be applied to a list, identifier, comprehension, call or select expression";
        return Err(Problem::new(target.at, message.to_owned()));
    }
    let found = args.iter().take(variables).map(name_of).collect::<Result<Vec<_>, _>>()?;
    if let [first, second] = found.as_slice()
        && first == second
    {
        let at = args.get(1).map(|arg| arg.at).unwrap_or_default();
        return Err(Problem::new(at, format!("duplicate variable name: {first}")));
    }
    let Some((body, before)) = args.get(variables..).and_then(<[Expr]>::split_last) else { return Ok(None) };
    let depth = depth_of(args).max(target.depth);
    let expanded =
        Macro { kind, range: target.clone(), variables: found, filter: before.first().cloned(), body: body.clone() };
    node(at, depth, Node::Macro(Box::new(expanded))).map(Some)
}

/// Returns the macro that a call invokes and its number of variables. With three arguments, `map` has one variable and
/// a filter, whereas the other macros have two variables.
fn match_macro(name: &str, args: usize, names: usize) -> Option<(MacroKind, usize)> {
    [1, 2].into_iter().find_map(|variables: usize| {
        let (kind, may_filter) = MacroKind::named(name, variables)?;
        let unfiltered_args = variables.saturating_add(1);
        let fits = args == unfiltered_args || (may_filter && args == unfiltered_args.saturating_add(1));
        // Match even if a variable is not an identifier, so that `expand` reports the error. The form with the fewest
        // variables is tried first.
        (fits && (names >= variables || variables == 1 || args > 2)).then_some((kind, variables))
    })
}
