//! The `==` operator. A value of a Kubernetes library type, such as a quantity, can be compared only with a value of
//! the same type.

use crate::value::Value;

/// Returns whether two values are equal, or `None` if they cannot be compared.
pub fn equal(one: &Value, other: &Value) -> Option<bool> {
    // Inside lists and maps, elements that cannot be compared do not make the values unequal.
    let may_equal = |(one, other): (&Value, &Value)| equal(one, other) != Some(false);
    match (one, other) {
        (Value::Library(one), Value::Library(other)) => one.equal(other),
        (Value::Library(_), other) => matches!(other, Value::Null).then_some(false),
        (Value::List(one), Value::List(other)) => {
            Some(one.len() == other.len() && one.iter().zip(other.iter()).all(may_equal))
        }
        (Value::Map(one), Value::Map(other)) => {
            Some(one.keys().eq(other.keys()) && one.values().zip(other.values()).all(may_equal))
        }
        (Value::Optional(Some(one)), Value::Optional(Some(other))) => equal(one, other),
        _ => Some(one == other),
    }
}

#[cfg(test)]
mod tests {
    use crate::{Failure, NO_OVERLOAD, Program, Value};

    #[test]
    fn library_types_compare_only_with_same_type() {
        for (expression, expected) in [
            ("quantity('1k') == quantity('1000')", Some(true)),
            ("quantity('1') == null", Some(false)),
            ("dyn(quantity('1')) == dyn(semver('1.0.0'))", None),
            ("dyn(quantity('1')) != dyn(semver('1.0.0'))", Some(true)),
            ("quantity('1').add(2) == quantity('3')", Some(true)),
            ("quantity('3') == quantity('1').add(2)", None),
            ("[quantity('3')] == [quantity('1').add(2)]", Some(true)),
            ("semver('1.0.0+a') == semver('1.0.0+b')", Some(true)),
            ("cidr('10.0.0.1/8') == cidr('10.0.0.1/8').masked()", Some(false)),
            ("dyn('a') == dyn(1)", Some(false)),
        ] {
            let (found, _) = Program::compile(expression, Vec::new()).unwrap().eval(Vec::new(), 1_000);
            let expected = expected.map(Value::Bool).ok_or_else(|| Failure::Error(NO_OVERLOAD.to_owned()));
            assert_eq!(found, expected, "{expression}");
        }
    }
}
