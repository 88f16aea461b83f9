//! Finds where a rendered chart uses the release name. To do so, the chart is rendered a second time with another
//! release name.

use serde_json::Value;
use squall_api::manifest;

use crate::target::Document;

/// The release name of the second rendering, chosen not to occur in any chart.
pub const MARKER: &str = "sqllrl";
const EXPRESSION: &str = "{{ .Release.Name }}";

/// Sets [`Document::symbolic`] from the output of a rendering with the release name [`MARKER`].
pub fn add_expressions(documents: &mut [Document], marked_output: &str) {
    let (marked, _) = manifest::located_documents_lenient(marked_output);
    if marked.len() != documents.len() {
        return;
    }
    for (document, (marked, _)) in documents.iter_mut().zip(marked) {
        let symbolic = with_expressions(&document.json, &marked);
        document.symbolic = (symbolic != document.json).then_some(symbolic);
    }
}

fn with_expressions(rendered: &Value, marked: &Value) -> Value {
    match (rendered, marked) {
        (Value::Object(fields), _) => {
            fields.iter().map(|(name, value)| (name.clone(), with_expressions(value, &marked[name]))).collect()
        }
        (Value::Array(items), _) => {
            items.iter().enumerate().map(|(index, item)| with_expressions(item, &marked[index])).collect()
        }
        (Value::String(_), Value::String(text)) if text.contains(MARKER) => text.replace(MARKER, EXPRESSION).into(),
        _ => rendered.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::tests::yaml;

    #[test]
    fn only_values_that_follow_the_release_name_become_expressions() {
        let mut documents =
            [Document { json: yaml("{a: test-api, b: test-runner, c: random}"), ..Document::default() }];
        add_expressions(&mut documents, &format!("a: {MARKER}-api\nb: test-runner\nc: other"));
        assert_eq!(documents[0].symbolic, Some(yaml("{a: '{{ .Release.Name }}-api', b: test-runner, c: random}")));
    }
}
