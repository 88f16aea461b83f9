//! The clauses of a format string, and the error for a value that a clause does not accept.

/// A `%` formatting clause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Clause {
    /// `%s`: any value, in CEL syntax.
    Any,
    /// `%d`
    Decimal,
    /// `%.2f`: fixed-point, with the given precision.
    Fixed(Option<i64>),
    /// `%.2e`: scientific notation.
    Scientific(Option<i64>),
    /// `%b`
    Binary,
    /// `%o`
    Octal,
    /// `%x`
    Hexadecimal,
    /// `%X`
    UpperHexadecimal,
}

/// Returns the error for a clause that does not accept a value of type `kind`.
pub fn type_mismatch(clause: Clause, kind: &str) -> String {
    let expected = match clause {
        Clause::Any => {
            "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, \
             and timestamps"
        }
        Clause::Decimal => "decimal clause can only be used on integers",
        Clause::Fixed(_) => "fixed-point clause can only be used on doubles",
        Clause::Scientific(_) => "scientific clause can only be used on doubles",
        Clause::Binary => "only integers and bools can be formatted as binary",
        Clause::Octal => "octal clause can only be used on integers",
        Clause::Hexadecimal | Clause::UpperHexadecimal => {
            "only integers, byte buffers, and strings can be formatted as hex"
        }
    };
    format!("{expected}, was given {kind}")
}
