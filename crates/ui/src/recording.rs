//! Exports the timeline as one HTML file that plays without a server. It shows the read-only view.

use maud::{PreEscaped, html};
use parking_lot::Mutex;
use serde_json::json;
use squall_collections::Order;

use crate::history::History;
use crate::language::Language;
use crate::marks::Stamp;
use crate::page::{Access, ClientState, Delivery, Moment, RenderContext, ViewOptions, document};
use crate::timeline::Timeline;

/// The page's stylesheet and scripts, by file name.
pub const ASSETS: [(&str, &str); 4] = [
    ("page.css", include_str!("../assets/page.css")),
    ("idiomorph.js", include_str!("../assets/idiomorph.min.js")),
    ("stage.js", include_str!("../assets/stage.js")),
    ("page.js", include_str!("../assets/page.js")),
];
/// The script that replaces `page.js` in a recording.
const PLAYER: &str = include_str!("../assets/player.js");
/// The content security policy of a recording, which loads no external resources.
const POLICY: &str = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:";

/// The minimum time between frames, in milliseconds.
const FRAME_INTERVAL_MS: i64 = 250;
const MAX_FRAMES: usize = 1_200;

/// Renders the recording. This can be slow.
pub fn record(timeline: &Timeline, history: &Mutex<History>, language: Language) -> String {
    let options =
        ViewOptions { language, access: Access::ReadOnly, container_output: squall_why::ContainerOutput::Recognized };
    let marks = history.lock().marks(timeline);
    let mut client = ClientState::default();
    let mut stamps = thin_out(history.lock().stamps(timeline));
    // Each mark has a frame of its own, however short its event was.
    stamps.extend(marks.iter().map(|mark| mark.at));
    stamps.order_by_key(|at| *at);
    stamps.dedup();
    let frame = |at: Stamp| {
        let env = history.lock().at(at);
        timeline.with_revision(at.revision, |view, _| {
            let moment = Moment::Past { time: at.time, change: None, unseen: None };
            let parts = client.diff(RenderContext::of(view, &env, moment, options).regions(&marks));
            json!({"revision": at.revision, "time": at.time, "parts": parts})
        })
    };
    let frames = json!(stamps.into_iter().map(frame).collect::<Vec<_>>());
    let [(_, style), (_, morph), (_, diagram_script), _] = ASSETS;
    let inside = html! {
        style { (PreEscaped(style)) }
        // Escape `<`, so that the data cannot close the script element.
        script id="frames" type="application/json" { (PreEscaped(frames.to_string().replace('<', "\\u003c"))) }
        @for script in [morph, diagram_script, PLAYER] { script { (PreEscaped(script)) } }
    };
    document(options, Delivery::File { inline_assets: &inside, policy: POLICY }).into_string()
}

/// Returns the last point of each interval in which something changed. A long timeline is thinned out evenly, but always
/// keeps its last point.
fn thin_out(mut stamps: Vec<Stamp>) -> Vec<Stamp> {
    stamps.order_by_key(|at| *at);
    let interval = |at: &Stamp| at.time.div_euclid(FRAME_INTERVAL_MS);
    let last = Vec::from_iter(stamps.chunk_by(|one, next| interval(one) == interval(next)).filter_map(<[_]>::last));
    last.iter().rev().step_by(last.len().div_ceil(MAX_FRAMES).max(1)).rev().map(|at| **at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frame_times_skip_idle_periods_and_are_bounded() {
        let frame_times = |times: Vec<i64>| {
            let stamps = times.into_iter().map(|time| Stamp { revision: 1, time }).collect();
            Vec::from_iter(thin_out(stamps).into_iter().map(|at| at.time))
        };
        assert_eq!(frame_times(vec![90_000, 10, 249, 250]), [249, 250, 90_000]);
        let long = frame_times((0..1_000_000).collect());
        assert!(long.len() <= MAX_FRAMES && long.last() == Some(&999_999), "{}", long.len());
    }

    #[test]
    fn assets_are_under_200_kb() {
        assert!(ASSETS.iter().map(|(_, text)| text.len()).sum::<usize>() + PLAYER.len() < 200_000);
    }
}
