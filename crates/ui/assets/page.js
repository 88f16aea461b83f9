// @ts-check
// Shows what the server sends, and sends what the user does.

/** @typedef {{first: number, last: number, parts: Parts}} News the present, and the revisions that the film has */
/** @typedef {News & Mark & {isEnd: boolean}} Frame a moment of the film */

const language = document.documentElement.lang;
const card = element("card", HTMLElement);

/** The live stream; null while the past is shown. @type {EventSource | null} */
let stream = null;
/** The latest request for a revision: an earlier answer that comes late is not shown. */
let asked = 0;
/** The thing whose card is open. @type {Element | null} */
let chosen = null;

/** @param {News} news @param {number} revision */
function setSlider(news, revision) {
  [slider.min, slider.max] = [String(news.first), String(news.last)];
  slider.value = String(revision);
}

function goLive() {
  stopFilm();
  asked += 1;
  stream?.close();
  stream = new EventSource(`live?lang=${language}`);
  stream.onerror = () => {
    document.body.classList.add("offline");
    say(document.body.dataset.lost ?? "", "problem");
  };
  stream.onmessage = (event) => {
    if (document.body.classList.contains("offline")) say("");
    document.body.classList.remove("offline");
    /** @type {News} */
    const news = JSON.parse(event.data);
    setSlider(news, news.last);
    show(news.parts);
  };
  document.body.classList.remove("again");
  showTime(Infinity);
}

/** Asks the server, and throws what it says against that. @param {string} path @param {RequestInit} [how] */
async function ask(path, how) {
  const answer = await fetch(path, how);
  if (!answer.ok) throw await answer.text();
  return answer;
}

/** Shows a revision, or the one beside it. Returns whether there was one. @param {number} revision */
async function look(revision, more = "") {
  const mine = (asked += 1);
  /** @type {Frame} */
  const frame = await (await ask(`at/${revision}?lang=${language}&${more}`)).json();
  if (mine !== asked) return false;
  stream?.close();
  stream = null;
  document.body.classList.add("again");
  setSlider(frame, frame.revision);
  showTime(frame.time);
  show(frame.parts);
  return !frame.isEnd;
}

reel = {
  seek: look,
  step: (by) => look(Number(slider.value), by > 0 ? "step=next" : "step=previous"),
  jump: (mark) => look(mark.revision, `time=${mark.time}`),
  position: (mark) => mark.revision,
  pace: 120,
};

/** Fills the card, and does so again as long as it is open. @param {Element} thing @param {number} visit */
async function fillCard(thing, visit) {
  const moment = stream ? "" : `&revision=${slider.value}&time=${shownTime}`;
  const key = encodeURIComponent(thing.getAttribute("data-thing") ?? "");
  const markup = await (await ask(`card?lang=${language}&key=${key}${moment}`)).text();
  if (visit !== visits) return;
  const content = element("card-all", HTMLElement);
  if (chosen !== thing) content.replaceChildren();
  morpher.morph(content, markup, { morphStyle: "outerHTML", callbacks: { beforeAttributeUpdated: mayChange } });
  if (chosen !== thing) {
    card.showPopover();
    // The pod of a node's card has no place of its own.
    if (thing.isConnected) attach(card, thing);
    card.focus();
    tip.hidden = true;
    chosen = thing;
  }
  setTimeout(() => visit === visits && fillCard(thing, visit).catch(failed), 2_000);
}

/** Counts the cards that were asked for: only the last is shown. */
let visits = 0;

/** Opens the card of the thing that an event is about. @param {Event} event */
function choose(event) {
  const thing = around(event, "[data-thing]");
  if (thing) fillCard(thing, (visits += 1)).catch(failed);
}

card.addEventListener("beforetoggle", (event) => {
  if (event.newState === "open") return;
  const handle = chosen?.matches("article") ? chosen.querySelector("button") : chosen;
  if (card.contains(document.activeElement) && (handle instanceof HTMLElement || handle instanceof SVGElement)) handle.focus();
  tip.hidden = true;
  chosen = null;
  visits += 1;
});

/** Sends a form. What is killed goes dark at once. @param {HTMLFormElement} form @param {HTMLElement | null} button */
async function act(form, button) {
  const body = new URLSearchParams();
  new FormData(form, button).forEach((value, name) => body.append(name, String(value)));
  const victim = body.get("inject") === "kill" ? chosen : null;
  victim?.classList.add("dying");
  if (card.contains(form)) card.hidePopover();
  form.reset();
  try {
    const receipt = await (await ask("do", { method: "POST", body })).text();
    // The stage shows the rest. What a fault has done is told only here.
    say(body.has("heal") ? receipt : "");
  } catch (error) {
    victim?.classList.remove("dying");
    throw error;
  }
  if (/^(logs|describe) /.test(body.get("run") ?? "")) {
    element("console", HTMLDetailsElement).open = true;
    element("run", HTMLInputElement).scrollIntoView({ block: "start" });
  }
}

document.addEventListener("submit", (event) => {
  event.preventDefault();
  if (event.target instanceof HTMLFormElement) act(event.target, event.submitter).catch(failed);
});
document.addEventListener("click", choose);
document.addEventListener("keydown", (event) => {
  if (event.key === "Escape" && !chosen && !stream) goLive();
  if ((event.key === "Enter" || event.key === " ") && around(event, ".wire")) {
    event.preventDefault();
    choose(event);
  }
});
element("now", HTMLButtonElement).addEventListener("click", goLive);
// A link can name the revision to begin with: #500.
const begin = Number(location.hash.slice(1));
if (begin > 0) look(begin).catch(failed);
else goLive();
