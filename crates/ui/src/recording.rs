//! Exports the timeline as one HTML file that plays without a server. It shows the read-only view.

use maud::{PreEscaped, html};
use parking_lot::Mutex;
use serde_json::json;

use crate::film::Film;
use crate::history::History;
use crate::language::Language;
use crate::page::{Audience, Delivery, Moment, Scene, Seat, Sent, document};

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

/// The minimum time between frames in milliseconds, and the maximum number of frames.
const STEP: i64 = 250;
const FRAMES: usize = 1_200;

/// Renders the recording. This can be slow.
pub fn record(film: &Film, history: &Mutex<History>, language: Language) -> String {
    let audience = Audience { language, seat: Seat::Watcher };
    let (marks, mut sent) = (film.marks(), Sent::default());
    let mut times = film.times();
    times.extend(history.lock().times());
    let frame = |time| {
        let around = history.lock().at(time);
        film.look_at(film.revision_at(time), |picture, _| {
            let parts = sent.news(Scene::of(picture, &around, Moment::Past(None, None), audience).regions(&marks));
            json!({"time": time, "parts": parts})
        })
    };
    let frames = json!(sampled(times).into_iter().map(frame).collect::<Vec<_>>());
    let [(_, style), (_, morph), (_, stage), _] = ASSETS;
    let inside = html! {
        style { (PreEscaped(style)) }
        // Escape `<`, so that the data cannot close the script element.
        script id="frames" type="application/json" { (PreEscaped(frames.to_string().replace('<', "\\u003c"))) }
        @for script in [morph, stage, PLAYER] { script { (PreEscaped(script)) } }
    };
    document(audience, Delivery::File { inside: &inside, policy: POLICY }).into_string()
}

/// Returns the frame times: the end of each interval in which something changed. A long timeline is thinned out evenly,
/// but always keeps its last frame.
fn sampled(mut times: Vec<i64>) -> Vec<i64> {
    times.iter_mut().for_each(|time| *time += STEP - 1 - time.rem_euclid(STEP));
    times.sort_unstable();
    times.dedup();
    times.iter().rev().step_by(times.len().div_ceil(FRAMES).max(1)).rev().copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_skips_idle_times_and_is_bounded() {
        assert_eq!(sampled(vec![90_000, 10, 249, 250]), [249, 499, 90_249]);
        let long = sampled((0..1_000_000).collect());
        assert!(long.len() <= FRAMES && long.last() == Some(&999_999), "{}", long.len());
    }

    #[test]
    fn the_assets_are_small() {
        assert!(ASSETS.iter().map(|(_, text)| text.len()).sum::<usize>() + PLAYER.len() < 200_000);
    }
}
