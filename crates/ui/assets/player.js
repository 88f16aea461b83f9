// @ts-check
// Plays a recording. Each frame contains the elements that differ from the previous frame.

/** @type {(Mark & {parts: Parts})[]} */
const recorded = JSON.parse(element("frames", HTMLScriptElement).text);
/** The index of the frame that is shown. */
let current = -1;

/** Shows a frame, and returns whether it exists. @param {number} index */
async function showFrame(index) {
  if (index < 0 || index >= recorded.length) return false;
  for (const frame of recorded.slice(index > current ? current + 1 : 0, index + 1)) show(frame.parts);
  current = index;
  slider.value = String(index);
  shown = recorded[index];
  return true;
}

/** @param {Mark} mark */
function frameOf(mark) {
  return recorded.findIndex((frame) => compare(frame, mark) >= 0);
}

source = {
  seek: showFrame,
  step: (by) => showFrame(current + by),
  jump: (mark) => showFrame(frameOf(mark)),
  position: frameOf,
  frameInterval: 250,
};
slider.max = String(recorded.length - 1);
showFrame(0).then(togglePlayback).catch(showError);
