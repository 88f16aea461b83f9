//! Indexed Jobs, and the text form of their completion indexes, such as `0,2-4`.

use super::super::field_ref::FieldRef;

/// Counts the indexes; each must be below `completions`. The error is Kubernetes' own message.
pub(super) fn count(text: &str, completions: i64) -> Result<i64, String> {
    let mut total = 0_i64;
    let mut last = None;
    for interval in text.split(',').filter(|_| !text.is_empty()) {
        let (first, end) = bounds(interval, completions)?;
        if let Some(last) = last.filter(|last| *last >= first) {
            return Err(format!("non-increasing order, previous: {last}, current: {first}"));
        }
        total = total.saturating_add(end.saturating_sub(first)).saturating_add(1);
        last = Some(end);
    }
    Ok(total)
}

/// Returns the first index that is in both lists. Skips malformed intervals.
pub(super) fn first_common(one: &str, other: &str, completions: i64) -> Option<i64> {
    let [mut one, mut other] =
        [one, other].map(|text| text.split(',').filter_map(|interval| bounds(interval, completions).ok()).peekable());
    loop {
        let (&(start, end), &(other_start, other_end)) = (one.peek()?, other.peek()?);
        if end < other_start {
            one.next();
        } else if other_end < start {
            other.next();
        } else {
            return Some(start.max(other_start));
        }
    }
}

fn bounds(interval: &str, completions: i64) -> Result<(i64, i64), String> {
    let parts: Vec<&str> = interval.split('-').collect();
    let number = |text: &str| {
        let number: i64 = text.parse().map_err(|_| format!("cannot convert string to integer for index: {text:?}"))?;
        if number >= completions { Err(format!("too large index: {text:?}")) } else { Ok(number) }
    };
    match parts.as_slice() {
        [one] => number(one).map(|index| (index, index)),
        [first, last] => {
            let first = number(first)?;
            let last = number(last)?;
            if first >= last {
                return Err(format!("non-increasing order, previous: {first}, current: {last}"));
            }
            Ok((first, last))
        }
        _ => Err(format!(
            "the fragment {interval:?} violates the requirement that an index interval can have at most two parts \
             separated by '-'"
        )),
    }
}

/// Returns whether a Job spec uses completion indexes.
pub(super) fn is_indexed(spec: &FieldRef<'_>) -> bool {
    spec.child("completionMode").text() == "Indexed"
}

#[cfg(test)]
mod tests {
    use super::count;

    #[test]
    fn indexes_are_counted() {
        for (text, expected) in [("", 0), ("0", 1), ("0,2-4", 4), ("9", 1)] {
            assert_eq!(count(text, 10), Ok(expected), "{text}");
        }
        for bad in ["10", "a", "1,1", "3-1", "1-2-3", "0,", "-1"] {
            assert!(count(bad, 10).is_err(), "{bad}");
        }
    }
}
