// @ts-check
// Plays a recording. Each frame has the elements that differ from the frame before it.

/** @type {{time: number, parts: Parts}[]} */
const recorded = JSON.parse(element("frames", HTMLScriptElement).text);
/** The frame that is shown. */
let current = -1;

/** Shows a frame, and returns whether there is one. @param {number} index */
async function showFrame(index) {
  if (index < 0 || index >= recorded.length) return false;
  for (const frame of recorded.slice(index > current ? current + 1 : 0, index + 1)) show(frame.parts);
  current = index;
  slider.value = String(index);
  showTime(recorded[index].time);
  return true;
}

/** @param {Mark} mark */
function frameOf(mark) {
  return recorded.findIndex((frame) => frame.time >= mark.time);
}

reel = {
  seek: showFrame,
  step: (by) => showFrame(current + by),
  // Its frame ends a little later, and the marks beside it are found by the time.
  jump: async (mark) => (await showFrame(frameOf(mark))) && showTime(mark.time),
  position: frameOf,
  pace: 250,
};
slider.max = String(recorded.length - 1);
showFrame(0).then(toggleFilm).catch(failed);
