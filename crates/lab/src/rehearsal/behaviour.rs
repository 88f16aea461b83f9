//! What annotations of a pod template say of its app: how fast it starts and answers, and how it ends.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Map, Value, json};
use squall_api::{duration, manifest};

use super::stack::Part;

/// The annotation with the services that an app's health check asks.
pub const PROBES_NEED: &str = "squall.dev/probes-need";
/// The lab is so many times as fast as a real cluster.
pub const FAST: u32 = 10;
/// The field of an image with its real program, and the beginning of the name of such an image.
pub const PROCESS: &str = "process";
pub const PROCESS_IMAGE: &str = "process:";
/// The annotations, each with the field of an image that it sets (`docs/images.md`).
const ANNOTATIONS: [(&str, &str); 5] = [
    ("squall.dev/process", PROCESS),
    ("squall.dev/starts-in", "startTime"),
    ("squall.dev/answers-in", "answerTime"),
    ("squall.dev/on-sigterm", "shutdown"),
    (PROBES_NEED, "probesNeed"),
];
/// What an app may do on SIGTERM.
const ENDINGS: [&str; 3] = ["immediate", "drain", "ignore"];

/// Returns the fields of the app's image. The error names the annotation.
pub fn behaviour(workload: &Part) -> Result<Map<String, Value>, String> {
    let annotations = workload.json.pointer("/spec/template/metadata/annotations").and_then(Value::as_object);
    let texts: BTreeMap<&str, &str> =
        annotations.into_iter().flatten().filter_map(|(key, value)| Some((key.as_str(), value.as_str()?))).collect();
    let mut fields = Map::new();
    for (annotation, field) in ANNOTATIONS {
        let Some(text) = texts.get(annotation) else { continue };
        let value = match field {
            PROCESS if text.trim_start().starts_with('{') => {
                manifest::typed(text).map_err(|problem| format!("{annotation}: {problem}"))?
            }
            PROCESS => json!({"command": [text.trim()]}),
            "probesNeed" => text.split(',').map(str::trim).filter(|service| !service.is_empty()).collect(),
            "shutdown" if ENDINGS.contains(text) => Value::from(*text),
            "shutdown" => return Err(format!("{annotation}: {text:?} is none of {}", ENDINGS.join(", "))),
            _ => {
                let time = duration::parse(text).map_err(|problem| format!("{annotation}: {problem}"))?;
                // Only the start is a matter of the cluster's time: a request takes as long as it takes.
                duration::format(if field == "startTime" { shortened(time) } else { time }).into()
            }
        };
        fields.insert(field.to_owned(), value);
    }
    Ok(fields)
}

fn shortened(time: Duration) -> Duration {
    Duration::from_millis(u64::try_from((time / FAST).as_millis()).unwrap_or(u64::MAX).max(1))
}

#[cfg(test)]
mod tests {
    use squall_api::place::Place;

    use super::*;

    #[test]
    fn annotations_say_how_an_app_behaves() {
        let of = |annotations: Value| {
            let json = json!({"spec": {"template": {"metadata": {"annotations": annotations}}}});
            behaviour(&Part { json, file: String::new(), place: Place::default() })
        };
        let all = json!({"squall.dev/starts-in": "20s", "squall.dev/answers-in": "50ms", "squall.dev/on-sigterm": "drain", "squall.dev/probes-need": "db:5432, cache"});
        let fields =
            json!({"startTime": "2s", "answerTime": "50ms", "shutdown": "drain", "probesNeed": ["db:5432", "cache"]});
        assert_eq!(of(all).map(Value::Object), Ok(fields));
        assert_eq!(of(json!({"other": "x"})), Ok(Map::new()));
        let wrong = of(json!({"squall.dev/on-sigterm": "die"})).unwrap_err();
        assert_eq!(wrong, "squall.dev/on-sigterm: \"die\" is none of immediate, drain, ignore");
        assert!(of(json!({"squall.dev/starts-in": "soon"})).unwrap_err().starts_with("squall.dev/starts-in: "));
    }
}
