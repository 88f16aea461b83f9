//! Expands the variables in the command, the arguments and the other variables of a container.

/// Replaces each `$(NAME)` in `text` with what `value` returns for the name. `$$` is a literal dollar sign, and a
/// reference to an unknown name is left unchanged.
pub fn expand_with(text: &str, value: &mut dyn FnMut(&str) -> Option<String>) -> String {
    let mut expanded = String::with_capacity(text.len());
    let mut rest = text;
    // Remember when no `)` is left, so each further `$(` does not rescan the rest of the text.
    let mut may_close = true;
    while let Some((before, after)) = rest.split_once('$') {
        expanded.push_str(before);
        let inner = after.strip_prefix('(').filter(|_| may_close);
        let name = inner.and_then(|inner| inner.split_once(')'));
        may_close &= inner.is_none() || name.is_some();
        rest = match (after.strip_prefix('$'), name) {
            (Some(after), _) => {
                expanded.push('$');
                after
            }
            (None, Some((name, after))) => {
                expanded.push_str(&value(name).unwrap_or_else(|| format!("$({name})")));
                after
            }
            (None, None) => {
                expanded.push('$');
                after
            }
        };
    }
    expanded.push_str(rest);
    expanded
}
