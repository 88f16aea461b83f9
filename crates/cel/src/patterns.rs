//! A cache of compiled regular expressions.

use std::collections::BTreeMap;
use std::sync::Arc;

use regex::Regex;

use crate::go_regex;

/// Maximum number of cached patterns. An evicted pattern is compiled and charged again.
const MAX_CACHED_PATTERNS: usize = 64;
/// The cost of compiling a pattern, per byte. cel-go does not charge for compilation, because it compiles each pattern
/// only once.
const COMPILE_COST_PER_BYTE: u64 = 10;
/// Maximum size of a compiled pattern, in bytes.
pub const MAX_PROGRAM: usize = 1 << 20;

/// A cache of compiled regular expressions. All rules that validate one object share a cache, so that each pattern is
/// compiled and charged only once.
#[derive(Debug, Default)]
pub struct Patterns(BTreeMap<Arc<str>, Option<Regex>>);

impl Patterns {
    /// Returns the cost of compiling a pattern, or 0 if it is cached.
    pub(super) fn compile_cost(&self, text: &str) -> u64 {
        let length = u64::try_from(text.len()).unwrap_or(u64::MAX);
        if self.0.contains_key(text) { 0 } else { length.saturating_mul(COMPILE_COST_PER_BYTE) }
    }

    /// Returns the compiled pattern, or `None` if it is invalid.
    pub(super) fn compiled(&mut self, text: &Arc<str>) -> Option<Regex> {
        if !self.0.contains_key(text) && self.0.len() >= MAX_CACHED_PATTERNS {
            self.0.clear();
        }
        self.0.entry(text.clone()).or_insert_with(|| go_regex::compile(text, MAX_PROGRAM).ok()).clone()
    }
}
