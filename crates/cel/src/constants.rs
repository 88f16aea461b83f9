//! Constant folding: evaluates constant subexpressions once, at compile time. As in Kubernetes, they then cost nothing
//! at run time.

use crate::eval::Evaluator;
use crate::patterns::Patterns;
use crate::typed::{Checked, Typed};
use crate::types::Type;
use crate::value::Value;

/// Conversions that are folded if their argument is constant.
const CONVERSIONS: [&str; 10] =
    ["bool", "bytes", "double", "duration", "dyn", "int", "string", "timestamp", "type", "uint"];

/// Replaces constant lists, maps and conversions with their values. If evaluating such an expression fails, the
/// expression is left unchanged, so that the error occurs at run time.
pub fn fold(expr: &mut Checked) {
    expr.for_each_child(&mut fold);
    let is_foldable = match &expr.node {
        Typed::List(items) => items.iter().all(|(item, is_optional)| is_constant(item) && !is_optional),
        // Fold only real maps. An object of a named type is also a `Typed::Map`, but is rebuilt in each evaluation.
        Typed::Map(entries) if matches!(expr.kind, Type::Map(..)) => {
            entries.iter().all(|(key, value, is_optional)| is_constant(key) && is_constant(value) && !is_optional)
        }
        Typed::Call { function, args, .. } => CONVERSIONS.contains(&function.as_str()) && args.iter().all(is_constant),
        _ => false,
    };
    if is_foldable && let Some(value) = value(expr) {
        let original = std::mem::replace(expr, Checked::error(expr.at));
        let at = original.at;
        let kind = original.kind.clone();
        let declaration = original.declaration.clone();
        *expr = Checked { at, kind, declaration, node: Typed::Constant { value, original: Box::new(original) } };
    }
}

fn value(expr: &Checked) -> Option<Value> {
    let mut patterns = Patterns::default();
    Evaluator::new(Vec::new(), u64::MAX, &mut patterns).eval(expr).ok()
}

/// Returns whether an expression is a constant.
pub fn is_constant(expr: &Checked) -> bool {
    matches!(expr.node, Typed::Literal(_) | Typed::TypeName(_) | Typed::Constant { .. })
}

#[cfg(test)]
mod tests {
    use crate::{Program, Value, Variable};

    #[test]
    fn constants_cost_nothing() {
        for (expression, cost) in [
            ("[[1], [2, 3]]", 0),
            ("{'a': duration('1h')}", 0),
            ("[x]", 11),
            ("[?optional.of(1)]", 11),
            ("int('x') + x", 1),
        ] {
            let program = Program::compile(expression, vec![Variable::any("x")]).unwrap();
            assert_eq!(program.eval(vec![("x", Value::Int(1))], 1_000).1, cost, "{expression}");
        }
    }
}
