// @ts-check
// The live page: applies updates from the server, and submits the user's actions.

/** @typedef {{first: number, last: number, parts: Parts}} Update a live update, with the timeline's range of revisions */
/** @typedef {Update & Mark & {isEnd: boolean}} Frame the page at one past revision */

const language = document.documentElement.lang;
const card = element("card", HTMLElement);

/** The live stream; null while the past is shown. @type {EventSource | null} */
let stream = null;
let silenceTimer = 0;
/** The ID of the latest request for a revision. A late response to an earlier request is ignored. */
let latestRequest = 0;
/** The element whose card is open. @type {Element | null} */
let selected = null;
/** The list of commands, newest first. A read-only page has none. */
const commands = document.getElementById("commands");
/** Set while the user waits for the output of a command: the ID of the command before it. @type {string | null} */
let awaitsOutputAfter = null;

/** @param {Update} update @param {number} revision */
function setSlider(update, revision) {
  [slider.min, slider.max] = [String(update.first), String(update.last)];
  slider.value = String(revision);
}

function goLive() {
  stopPlayback();
  latestRequest += 1;
  stream?.close();
  stream = new EventSource(`live?lang=${language}`);
  stream.onerror = goOffline;
  stream.addEventListener("alive", stayOnline);
  stream.addEventListener("refused", (event) => {
    const refused = stream;
    refused?.close();
    clearTimeout(silenceTimer);
    document.body.classList.add("offline");
    notify(event.data, "problem");
    setTimeout(() => stream === refused && goLive(), 3_000);
  });
  stream.onmessage = (event) => {
    stayOnline();
    /** @type {Update} */
    const update = JSON.parse(event.data);
    setSlider(update, update.last);
    show(update.parts);
  };
  document.body.classList.remove("again");
  shown = present;
}

/** Marks the page as stale, unless it shows the past. */
function goOffline() {
  if (!stream) return;
  document.body.classList.add("offline");
  notify(document.body.dataset.lost ?? "", "problem");
}

/** Notes a sign of life from the server, which sends one every two seconds. */
function stayOnline() {
  if (document.body.classList.contains("offline")) notify("");
  document.body.classList.remove("offline");
  clearTimeout(silenceTimer);
  silenceTimer = setTimeout(goOffline, 6_000);
}

/** Sends a request, and throws the response text if the status is an error. @param {string} path @param {RequestInit} [init] */
async function request(path, init) {
  const response = await fetch(path, init);
  if (!response.ok) throw await response.text();
  return response;
}

/** Shows a revision, or an adjacent one. Returns false at the end of the timeline. @param {number} revision */
async function showRevision(revision, more = "") {
  const id = (latestRequest += 1);
  /** @type {Frame} */
  const frame = await (await request(`at/${revision}?lang=${language}&${more}`)).json();
  if (id !== latestRequest) return false;
  stream?.close();
  stream = null;
  document.body.classList.add("again");
  setSlider(frame, frame.revision);
  shown = frame;
  show(frame.parts);
  return !frame.isEnd;
}

source = {
  seek: showRevision,
  step: (by) => showRevision(Number(slider.value), by > 0 ? "step=next" : "step=previous"),
  jump: (mark) => showRevision(mark.revision, `time=${mark.time}`),
  position: (mark) => mark.revision,
  frameInterval: 120,
};

/** Fills the card, and refreshes it while it is open. @param {Element} thing @param {number} cardId */
async function fillCard(thing, cardId) {
  const moment = stream ? "" : `&revision=${slider.value}&time=${shown.time}`;
  const key = encodeURIComponent(thing.getAttribute("data-thing") ?? "");
  const markup = await (await request(`card?lang=${language}&key=${key}${moment}`)).text();
  if (cardId !== latestCard) return;
  const content = element("card-all", HTMLElement);
  if (selected !== thing) content.replaceChildren();
  morpher.morph(content, markup, { morphStyle: "outerHTML", callbacks: { beforeAttributeUpdated: mayChange } });
  if (selected !== thing) {
    card.showPopover();
    // A pod clicked inside a node's card is no longer in the document, so the card stays in place.
    if (thing.isConnected) attach(card, thing);
    card.focus();
    tip.hidden = true;
    selected = thing;
  }
  setTimeout(() => cardId === latestCard && fillCard(thing, cardId).catch(showError), 2_000);
}

/** The ID of the most recently requested card. Only that card is shown. */
let latestCard = 0;

/** Opens the card for the target of an event. @param {Event} event */
function openCard(event) {
  const thing = closestTo(event, "[data-thing]");
  if (thing && !closestTo(event, "form")) fillCard(thing, (latestCard += 1)).catch(showError);
}

card.addEventListener("beforetoggle", (event) => {
  if (event.newState === "open") return;
  const handle = selected?.matches("article") ? selected.querySelector("button") : selected;
  if (card.contains(document.activeElement) && (handle instanceof HTMLElement || handle instanceof SVGElement)) handle.focus();
  tip.hidden = true;
  selected = null;
  latestCard += 1;
});

/** Submits a form. The victim of a kill is dimmed immediately. @param {HTMLFormElement} form @param {HTMLElement | null} button */
async function submitForm(form, button) {
  const body = new URLSearchParams();
  new FormData(form, button).forEach((value, name) => body.append(name, String(value)));
  const victim = body.get("inject") === "kill" ? selected : null;
  victim?.classList.add("dying");
  if (card.contains(form)) card.hidePopover();
  form.reset();
  if (body.has("lesson")) ignoreSecondTap();
  // The lesson's first step replaces the list of lessons, but at the top of the page.
  if (form.matches(".choice form")) for (const box of document.querySelectorAll("html, aside")) box.scrollTop = 0;
  const wantsOutput = form.matches("#console > form") || /^(logs|describe) /.test(body.get("run") ?? "");
  expandOutput(null);
  if (wantsOutput) awaitsOutputAfter = commands?.firstElementChild?.id ?? "";
  try {
    const receipt = await (await request("do", { method: "POST", body })).text();
    // The diagram shows the result of other actions, but a healed fault's effect is reported only here.
    notify(body.has("heal") ? receipt : "");
  } catch (error) {
    victim?.classList.remove("dying");
    throw error;
  }
  if (wantsOutput) {
    element("console", HTMLDetailsElement).open = true;
    element("run", HTMLInputElement).scrollIntoView({ block: "nearest" });
  }
}

/** The button of a lesson's next step can appear under the finger between the two taps of a double tap. */
function ignoreSecondTap() {
  document.body.classList.add("tapped");
  setTimeout(() => document.body.classList.remove("tapped"), 500);
}

/** Shows the output of one command in a large panel, or closes the panel. @param {Element | null} command */
function expandOutput(command) {
  awaitsOutputAfter = null;
  for (const other of commands?.children ?? []) other.toggleAttribute("data-expanded", other === command);
}

/** Expands the output that the user waits for, once it does not fit in the sidebar. */
function expandLargeOutput() {
  const newest = commands?.firstElementChild;
  const output = newest?.querySelector("pre");
  if (awaitsOutputAfter === null || !newest || !output || newest.id === awaitsOutputAfter) return;
  const overflows = output.scrollWidth > output.clientWidth || output.scrollHeight > output.clientHeight;
  if (overflows) expandOutput(newest);
}

if (commands) new MutationObserver(expandLargeOutput).observe(commands, { childList: true, characterData: true, subtree: true });
commands?.addEventListener("click", (event) => {
  if (closestTo(event, ".expand")) expandOutput(closestTo(event, "article"));
  if (closestTo(event, ".collapse")) expandOutput(null);
});
document.addEventListener("submit", (event) => {
  event.preventDefault();
  if (event.target instanceof HTMLFormElement) submitForm(event.target, event.submitter).catch(showError);
});
document.addEventListener("click", openCard);
document.addEventListener("keydown", (event) => {
  if (event.key === "Escape" && !selected) expandOutput(null);
  if (event.key === "Escape" && !selected && !stream) goLive();
  if ((event.key === "Enter" || event.key === " ") && closestTo(event, ".wire")) {
    event.preventDefault();
    openCard(event);
  }
});
element("now", HTMLButtonElement).addEventListener("click", goLive);
// The URL fragment can select the initial revision, like #500.
const initialRevision = Number(location.hash.slice(1));
if (initialRevision > 0) showRevision(initialRevision).catch(showError);
else goLive();
