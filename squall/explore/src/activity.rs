//! Describes what a controller did when it did not start working: its requests, their responses, and its log. This
//! module does no I/O.

use std::collections::BTreeMap;

use squall_collections::Order;
use squall_lab::tap::Position;
use squall_server::faults::taps::{Stage, Step};

use super::trace::Trace;

/// The maximum number of distinct requests to show, and the maximum length of an error message.
const MAX_REQUESTS: usize = 20;
const MAX_MESSAGE_CHARS: usize = 300;

/// Returns the requests of a run with their responses, followed by its log. Each line starts with a line break.
pub fn describe(trace: &Trace) -> String {
    let section = |title: &str, lines: &[String]| match lines {
        [] => format!("\n{title}: none"),
        lines => format!("\n{title}:\n  {}", lines.join("\n  ")),
    };
    section("requests for objects", &requests(trace)) + &section("last log lines", &trace.log)
}

/// Returns one line for each distinct request and response. Failed requests come first.
fn requests(trace: &Trace) -> Vec<String> {
    let steps = trace.unserved.iter().chain(&trace.entries).map(|entry| &entry.step);
    let mut done: Vec<&Step> = steps.filter(|step| step.stage() == Stage::Done).collect();
    done.order_by_key(|step| step.code < 400);
    let all: Vec<String> = done.into_iter().filter_map(exchange).collect();
    let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
    all.iter().for_each(|line| *counts.entry(line).or_default() += 1);
    let omitted = counts.len().saturating_sub(MAX_REQUESTS);
    let lines = all.iter().filter_map(|line| match counts.remove(line)? {
        1 => Some(line.clone()),
        count => Some(format!("{line} ({count} times)")),
    });
    lines.take(MAX_REQUESTS).chain((omitted > 0).then(|| format!("and {omitted} more"))).collect()
}

fn exchange(step: &Step) -> Option<String> {
    let call = step.call.as_ref()?;
    let Some(position) = Position::of(step) else {
        return Some(format!("{} -> {} no such resource; is its CRD installed?", call.name, step.code));
    };
    let scope = [(" in namespace ", &call.namespace), (" with labels ", &call.labels), (" with fields ", &call.fields)];
    let scope: String =
        scope.iter().filter(|(_, it)| !it.is_empty()).flat_map(|(label, it)| [*label, it.as_str()]).collect();
    let detail = match call.verb.as_str() {
        _ if step.code >= 400 => format!(" {:.MAX_MESSAGE_CHARS$}", step.message),
        "list" => format!(", {} found", step.objects.len()),
        _ => String::new(),
    };
    Some(format!("{position}{scope} -> {}{detail}", step.code).replace(char::is_control, " "))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn failed_requests_come_first_and_repeats_are_counted() {
        let mut trace = Trace::started();
        assert_eq!(describe(&trace), "\nrequests for objects: none\nlast log lines: none");
        let list = trace.push_request(0, Stage::Done, "list", &json!({"kind": "Pod"}));
        list.step.call.as_mut().unwrap().namespace = "other".to_owned();
        trace.push_request(0, Stage::Done, "", &json!({"metadata": {"name": "GET /apis/a.b/v1/cs"}})).step.code = 404;
        for _ in 0..2 {
            let get = trace.push_request(0, Stage::Done, "get", &json!({"kind": "Secret", "metadata": {"name": "a"}}));
            (get.step.code, get.step.message) = (404, "not found".to_owned());
        }
        let expected = "
requests for objects:
  GET /apis/a.b/v1/cs -> 404 no such resource; is its CRD installed?
  GET secrets a -> 404 not found (2 times)
  LIST pods in namespace other -> 200, 1 found
last log lines:
  waiting";
        trace.log.push("waiting".to_owned());
        assert_eq!(describe(&trace), expected);
    }
}
