// @ts-check
// Applies markup updates, draws the diagram's lines, and controls the timeline. Squall renders and escapes the markup;
// page.js gets it from the server, and player.js from a recording.

/** @typedef {[id: string, markup: string][]} Parts the elements that changed */
/** @typedef {{revision: number, time: number}} Mark */
/**
 * @typedef {object} FrameSource the source of the timeline's frames
 * @property {(position: number) => Promise<unknown>} seek shows a position of the slider
 * @property {(by: 1 | -1) => Promise<boolean>} step shows the next or previous frame; false if there is none
 * @property {(mark: Mark) => Promise<unknown>} jump shows the moment of a mark
 * @property {(mark: Mark) => number} position returns the position of a mark on the slider
 * @property {number} frameInterval the milliseconds between two frames
 */

/** @type {{morph(old: Element, markup: string, options: object): void}} */
const morpher = Reflect.get(window, "Idiomorph");

/** @template {HTMLElement} T @param {string} id @param {new () => T} type @returns {T} */
function element(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`missing element #${id}`);
  return found;
}

/** Returns the closest ancestor of an event's target that matches a selector. @param {Event} event @param {string} selector */
function closestTo(event, selector) {
  return event.target instanceof Element ? event.target.closest(selector) : null;
}

const slider = element("revision", HTMLInputElement);
const notice = element("notice", HTMLElement);
const tip = element("tip", HTMLElement);

/** @type {FrameSource | undefined} */
let source;
/** The live view, which comes after every mark. @type {Mark} */
const present = { revision: Infinity, time: Infinity };
/** The point that is shown. */
let shown = present;
/** The ID of the current playback. Incrementing it stops the playback loop. */
let playbackId = 0;
let noticeTimer = 0;

/** The pending element updates, in order. @type {Map<string, string>} */
const changes = new Map();
/** The time budget for updates per animation frame, in milliseconds. Remaining updates wait for the next frame. */
const budget = 8;
let isDue = false;

/** @param {Parts} parts */
function show(parts) {
  for (const [id, markup] of parts) {
    // Move the update to the end, because a pending region may contain an older state of this item.
    changes.delete(id);
    changes.set(id, markup);
  }
  if (!isDue) requestAnimationFrame(draw);
  isDue = true;
}

function draw() {
  isDue = false;
  const end = performance.now() + budget;
  const options = { morphStyle: "outerHTML", callbacks: { beforeNodeRemoved: animateRemoval, beforeAttributeUpdated: mayChange } };
  try {
    for (const [id, markup] of changes) {
      changes.delete(id);
      const old = document.getElementById(id);
      if (old) morpher.morph(old, markup, options);
      if (performance.now() > end) break;
    }
  } finally {
    if (changes.size > 0) show([]);
  }
  layOut();
}

/** Preserves the text that the user has typed, and the expanded output. @param {string} name @param {Element} owner */
function mayChange(name, owner) {
  if (name === "data-expanded") return false;
  return !(name === "value" && owner instanceof HTMLInputElement && owner.type === "text");
}

/** Animates the removal of a pod. @param {Node} node */
function animateRemoval(node) {
  if (!(node instanceof HTMLElement && node.matches(".large .pod"))) return;
  const [ghost, { left, top }] = [/** @type {HTMLElement} */ (node.cloneNode(true)), node.getBoundingClientRect()];
  for (const name of ["id", "data-thing"]) ghost.removeAttribute(name);
  ghost.classList.add("ghost");
  Object.assign(ghost.style, { left: `${left}px`, top: `${top}px`, animation: "none" });
  ghost.inert = true;
  document.body.append(ghost);
  ghost.animate({ opacity: [0.7, 0], scale: [1, 0.2] }, 300).onfinish = () => ghost.remove();
}

/** Positions the lines and the marks. Measures everything before making any change. */
function layOut() {
  const origin = element("wires", HTMLElement).getBoundingClientRect();
  const wires = [...document.querySelectorAll(".wire")].map((wire) => {
    const [from, to] = ["data-from", "data-to"].map((end) => document.getElementById(wire.getAttribute(end) ?? ""));
    const over = Number(wire.getAttribute("data-over"));
    return { wire, points: from && to ? curve(from.getBoundingClientRect(), to.getBoundingClientRect(), over) : null };
  });
  for (const { wire, points } of wires) {
    if (!points) continue;
    const [a, b, c, d] = points.map(([x, y]) => [Math.round(x - origin.x), Math.round(y - origin.y)]);
    const shape = `M${a}C${b} ${c} ${d}`;
    for (const path of wire.querySelectorAll("path")) if (path.getAttribute("d") !== shape) path.setAttribute("d", shape);
    const middle = [0, 1].map((axis) => (a[axis] + 3 * b[axis] + 3 * c[axis] + d[axis]) / 8);
    wire.querySelector("text")?.setAttribute("transform", `translate(${middle})`);
  }
  layOutMarks();
}

/** Puts each mark at its place on the slider, and moves neighbors apart until none covers another. */
function layOutMarks() {
  const [first, last, width] = [Number(slider.min), Number(slider.max), element("marks", HTMLElement).clientWidth];
  const all = marks().map(({ button, mark }) => {
    const share = ((source?.position(mark) ?? 0) - first) / Math.max(last - first, 1);
    return { button, left: Math.min(share, 1) * width };
  });
  for (const { button, left } of all) button.hidden = left < 0;
  const visible = all.filter(({ left }) => left >= 0);
  const gap = Math.min(16, width / visible.length);
  visible.reduce((limit, mark) => (mark.left = Math.max(mark.left, limit)) + gap, 0);
  visible.reduceRight((limit, mark) => (mark.left = Math.min(mark.left, limit)) - gap, width);
  for (const { button, left } of visible) Object.assign(button.style, { left: `${left - gap / 2}px`, width: `${gap}px` });
}

/** Compares two points of the timeline. @param {Mark} one @param {Mark} other */
function compare(one, other) {
  return one.revision - other.revision || one.time - other.time;
}

/**
 * Returns the four points of a curve between two boxes: across the gap between them, or above `over` others.
 * @param {DOMRect} from @param {DOMRect} to @param {number} over @returns {number[][]}
 */
function curve(from, to, over) {
  const [x1, x2] = [from, to].map((box) => box.x + box.width / 2);
  if (from.bottom <= to.top || to.bottom <= from.top) {
    const [y1, y2] = from.top < to.top ? [from.bottom, to.top] : [from.top, to.bottom];
    return [[x1, y1], [x1, (y1 + y2) / 2], [x2, (y1 + y2) / 2], [x2, y2]];
  }
  const top = from.top - 16 - 8 * over;
  if (over > 0) return [[x1, from.top], [x1, top], [x2, top], [x2, to.top]];
  const [y, [start, end]] = [from.y + from.height / 2, x1 < x2 ? [from.right, to.left] : [from.left, to.right]];
  return [[start, y], [start, y], [end, y], [end, y]];
}

/** Returns the marks of the slider, oldest first. */
function marks() {
  const buttons = [...element("marks", HTMLElement).querySelectorAll("button")];
  return buttons.map((button) => ({ button, mark: { revision: Number(button.dataset.revision), time: Number(button.dataset.time) } }));
}

/** Positions a popup below an element, or above it if there is no space. @param {HTMLElement} popup @param {Element} anchor */
function attach(popup, anchor) {
  const [box, { offsetWidth: width, offsetHeight: height }] = [anchor.getBoundingClientRect(), popup];
  const top = box.bottom + height + 12 < innerHeight ? box.bottom + 6 : box.top - height - 6;
  const left = Math.min(box.x + (box.width - width) / 2, innerWidth - width - 6);
  Object.assign(popup.style, { top: `${Math.max(top, 6)}px`, left: `${Math.max(left, 6)}px` });
}

/** @param {Event} event */
function showTip(event) {
  const owner = closestTo(event, "[data-tip]");
  tip.hidden = owner === null;
  tip.textContent = owner?.getAttribute("data-tip") ?? "";
  if (owner) attach(tip, owner);
}

/** Shows a temporary notice. A problem stays visible for longer. @param {string} text @param {"" | "problem"} kind */
function notify(text, kind = "") {
  notice.textContent = text;
  notice.className = kind;
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => (notice.textContent = ""), kind ? 15_000 : 3_000);
}

/** @param {unknown} error */
function showError(error) {
  stopPlayback();
  // fetch throws a TypeError when the server is unreachable.
  notify(error instanceof TypeError ? (document.body.dataset.lost ?? "") : String(error), "problem");
}

function stopPlayback() {
  playbackId += 1;
  document.body.classList.remove("playing");
}

async function togglePlayback() {
  const wasPlaying = document.body.classList.contains("playing");
  stopPlayback();
  if (wasPlaying || !source) return;
  const id = playbackId;
  document.body.classList.add("playing");
  // At the end of the timeline, restart from the beginning.
  if (slider.value === slider.max) await source.seek(Number(slider.min));
  while (id === playbackId && (await source.step(1))) await new Promise((done) => setTimeout(done, source?.frameInterval));
  if (id === playbackId) stopPlayback();
}

/** @param {1 | -1} by */
async function stepFrame(by) {
  stopPlayback();
  await source?.step(by);
}

/** @param {ReturnType<typeof marks>[number] | undefined} found */
async function jump(found) {
  stopPlayback();
  if (!found) return;
  await source?.jump(found.mark);
  notify(found.button.dataset.tip ?? "");
}

async function togglePresentation() {
  const isPresenting = document.documentElement.classList.toggle("talk");
  show([]);
  // Keep the large type even if the browser denies full screen.
  if (isPresenting) await document.documentElement.requestFullscreen?.().catch(console.info);
  else if (document.fullscreenElement) await document.exitFullscreen();
}

/** The buttons by element ID, each with its keyboard shortcut. @type {[id: string, key: string, action: () => Promise<void>][]} */
const controls = [
  ["earlier", "[", () => jump(marks().reverse().find(({ mark }) => compare(mark, shown) < 0))],
  ["previous", "ArrowLeft", () => stepFrame(-1)],
  ["play", " ", togglePlayback],
  ["next", "ArrowRight", () => stepFrame(1)],
  ["later", "]", () => jump(marks().find(({ mark }) => compare(mark, shown) > 0))],
  ["talk", "f", togglePresentation],
];
for (const [id, , action] of controls) element(id, HTMLButtonElement).addEventListener("click", () => action().catch(showError));

document.addEventListener("keydown", (event) => {
  const owners = event.key === " " ? ", button, summary, [role=button]" : event.key.startsWith("Arrow") ? ", input, pre" : "";
  const isTaken = closestTo(event, `input[type=text]${owners}`);
  const control = controls.find(([, key]) => key === event.key);
  if (!control || isTaken || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  control[2]().catch(showError);
});
document.addEventListener("click", (event) => {
  const button = closestTo(event, "#marks button");
  if (button) jump(marks().find((found) => found.button === button)).catch(showError);
});
for (const type of ["pointerover", "pointerdown", "focusin"]) document.addEventListener(type, showTip);
document.addEventListener("fullscreenchange", () => document.documentElement.classList.toggle("talk", !!document.fullscreenElement));
slider.addEventListener("input", () => {
  stopPlayback();
  source?.seek(Number(slider.value)).catch(showError);
});
new ResizeObserver(() => show([])).observe(element("stage", HTMLElement));
// Redraw the lines once a new pod has grown to its full size.
document.addEventListener("animationend", () => show([]));
