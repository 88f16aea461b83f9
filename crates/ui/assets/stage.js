// @ts-check
// Puts markup in its place, draws the lines between things, and works the film. The markup is made, and escaped, by Squall;
// page.js gets it from the server, and player.js from a recording.

/** @typedef {[id: string, markup: string][]} Parts the elements that changed */
/** @typedef {{revision: number, time: number}} Mark */
/**
 * @typedef {object} Reel where the film comes from
 * @property {(position: number) => Promise<unknown>} seek shows a position of the slider
 * @property {(by: 1 | -1) => Promise<boolean>} step shows the next frame or the one before; false if there is none
 * @property {(mark: Mark) => Promise<unknown>} jump shows the moment of a mark
 * @property {(mark: Mark) => number} position returns the place of a mark on the slider
 * @property {number} pace the milliseconds between two frames
 */

/** @type {{morph(old: Element, markup: string, options: object): void}} */
const morpher = Reflect.get(window, "Idiomorph");

/** @template {HTMLElement} T @param {string} id @param {new () => T} type @returns {T} */
function element(id, type) {
  const found = document.getElementById(id);
  if (!(found instanceof type)) throw new Error(`the page has no ${id}`);
  return found;
}

/** Returns the element around the target of an event that a selector finds. @param {Event} event @param {string} selector */
function around(event, selector) {
  return event.target instanceof Element ? event.target.closest(selector) : null;
}

const slider = element("revision", HTMLInputElement);
const notice = element("notice", HTMLElement);
const tip = element("tip", HTMLElement);

/** @type {Reel | undefined} */
let reel;
/** The time that is shown; the present has none. */
let shownTime = Infinity;
/** The number of the film that plays. Whatever stops it counts on, and the film sees that. */
let film = 0;
let noticeTimer = 0;

/** The elements that are to be changed, in this order. @type {Map<string, string>} */
const changes = new Map();
/** How long to change elements in one frame, in milliseconds. The rest waits for the next frame. */
const budget = 8;
let isDue = false;

/** @param {Parts} parts */
function show(parts) {
  for (const [id, markup] of parts) {
    // The newer markup comes last: a region may hold an older state of its items.
    changes.delete(id);
    changes.set(id, markup);
  }
  if (!isDue) requestAnimationFrame(draw);
  isDue = true;
}

function draw() {
  isDue = false;
  const end = performance.now() + budget;
  const options = { morphStyle: "outerHTML", callbacks: { beforeNodeRemoved: leave, beforeAttributeUpdated: mayChange } };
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

/** Keeps what the user has typed. @param {string} name @param {Element} owner */
function mayChange(name, owner) {
  return !(name === "value" && owner instanceof HTMLInputElement && owner.type === "text");
}

/** Lets a pod shrink away. @param {Node} node */
function leave(node) {
  if (!(node instanceof HTMLElement && node.matches(".large .pod"))) return;
  const [ghost, { left, top }] = [/** @type {HTMLElement} */ (node.cloneNode(true)), node.getBoundingClientRect()];
  for (const name of ["id", "data-thing"]) ghost.removeAttribute(name);
  ghost.classList.add("ghost");
  Object.assign(ghost.style, { left: `${left}px`, top: `${top}px`, animation: "none" });
  ghost.inert = true;
  document.body.append(ghost);
  ghost.animate({ opacity: [0.7, 0], scale: [1, 0.2] }, 300).onfinish = () => ghost.remove();
}

/** Puts the lines and the marks in their places. All is measured before anything is changed. */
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
  const [first, last] = [Number(slider.min), Number(slider.max)];
  for (const { button, mark } of marks()) {
    const share = ((reel?.position(mark) ?? 0) - first) / Math.max(last - first, 1);
    button.hidden = share < 0;
    button.style.left = `${Math.min(share, 1) * 100}%`;
  }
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
  const all = buttons.map((button) => ({ button, mark: { revision: Number(button.dataset.revision), time: Number(button.dataset.time) } }));
  return all.sort((one, other) => one.mark.time - other.mark.time);
}

/** Puts something below an element, or above it where there is no room. @param {HTMLElement} it @param {Element} anchor */
function attach(it, anchor) {
  const [box, { offsetWidth: width, offsetHeight: height }] = [anchor.getBoundingClientRect(), it];
  const top = box.bottom + height + 12 < innerHeight ? box.bottom + 6 : box.top - height - 6;
  const left = Math.min(box.x + (box.width - width) / 2, innerWidth - width - 6);
  Object.assign(it.style, { top: `${Math.max(top, 6)}px`, left: `${Math.max(left, 6)}px` });
}

/** @param {Event} event */
function showTip(event) {
  const owner = around(event, "[data-tip]");
  tip.hidden = owner === null;
  tip.textContent = owner?.getAttribute("data-tip") ?? "";
  if (owner) attach(tip, owner);
}

/** Says something for a while; a problem for longer. @param {string} text @param {"" | "problem"} sort */
function say(text, sort = "") {
  notice.textContent = text;
  notice.className = sort;
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => (notice.textContent = ""), sort ? 15_000 : 3_000);
}

/** @param {unknown} error */
function failed(error) {
  stopFilm();
  // So a browser says that nothing has answered.
  say(error instanceof TypeError ? (document.body.dataset.lost ?? "") : String(error), "problem");
}

/** @param {number} time */
function showTime(time) {
  shownTime = time;
  const isKnown = time > 0 && time < Infinity;
  element("shown", HTMLOutputElement).value = isKnown ? new Date(time).toLocaleTimeString("en-GB") : "";
}

function stopFilm() {
  film += 1;
  document.body.classList.remove("playing");
}

async function toggleFilm() {
  const wasPlaying = document.body.classList.contains("playing");
  stopFilm();
  if (wasPlaying || !reel) return;
  const mine = film;
  document.body.classList.add("playing");
  // At the end, the film begins again.
  if (slider.value === slider.max) await reel.seek(Number(slider.min));
  while (mine === film && (await reel.step(1))) await new Promise((done) => setTimeout(done, reel?.pace));
  if (mine === film) stopFilm();
}

/** @param {1 | -1} by */
async function stepFilm(by) {
  stopFilm();
  await reel?.step(by);
}

/** @param {ReturnType<typeof marks>[number] | undefined} found */
async function jump(found) {
  stopFilm();
  if (!found) return;
  await reel?.jump(found.mark);
  say(found.button.dataset.tip ?? "");
}

async function toggleTalk() {
  const isTalk = document.documentElement.classList.toggle("talk");
  show([]);
  // Large type is of use also where a browser refuses the full screen.
  if (isTalk) await document.documentElement.requestFullscreen?.().catch(console.info);
  else if (document.fullscreenElement) await document.exitFullscreen();
}

/** The buttons by their ids, each with its key. @type {[id: string, key: string, does: () => Promise<void>][]} */
const controls = [
  ["earlier", "[", () => jump(marks().reverse().find(({ mark }) => mark.time < shownTime))],
  ["previous", "ArrowLeft", () => stepFilm(-1)],
  ["play", " ", toggleFilm],
  ["next", "ArrowRight", () => stepFilm(1)],
  ["later", "]", () => jump(marks().find(({ mark }) => mark.time > shownTime))],
  ["talk", "f", toggleTalk],
];
for (const [id, , does] of controls) element(id, HTMLButtonElement).addEventListener("click", () => does().catch(failed));

document.addEventListener("keydown", (event) => {
  const owners = event.key === " " ? ", button, summary, [role=button]" : event.key.startsWith("Arrow") ? ", input, pre" : "";
  const isTaken = around(event, `input[type=text]${owners}`);
  const control = controls.find(([, key]) => key === event.key);
  if (!control || isTaken || event.ctrlKey || event.altKey || event.metaKey) return;
  event.preventDefault();
  control[2]().catch(failed);
});
document.addEventListener("click", (event) => {
  const button = around(event, "#marks button");
  if (button) jump(marks().find((found) => found.button === button)).catch(failed);
});
for (const type of ["pointerover", "pointerdown", "focusin"]) document.addEventListener(type, showTip);
document.addEventListener("fullscreenchange", () => document.documentElement.classList.toggle("talk", !!document.fullscreenElement));
slider.addEventListener("input", () => {
  stopFilm();
  reel?.seek(Number(slider.value)).catch(failed);
});
new ResizeObserver(() => show([])).observe(element("stage", HTMLElement));
// A line ends where a pod is when it has grown to its size.
document.addEventListener("animationend", () => show([]));
