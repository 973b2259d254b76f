/** The frame of all views: the bar, the way from one to the next, the keyboard, and what to do when a node dies. */

import { follow, get, live, refreshSession, token } from "./api.js";
import { bold, byId, make, renew, text } from "./dom.js";
import { findForm } from "./find.js";
import { clock } from "./format.js";
import { close, logIn, logOut, whenSessionChanges } from "./login.js";
import * as now from "./now.js";
import { undo } from "./tray.js";
import { mark } from "./vine.js";
import { words } from "./words.js";

/** @typedef {{ name: string, rest: string[], params: URLSearchParams }} Place */
/** @typedef {{ reload: () => void, update?: (state: import("./api.js").State) => void, close?: () => void, create?: () => void, hasDrafts?: () => boolean, title: () => string }} View */

/** The views that the features register, in the order of the navigation bar. @type {{ name: string, title: string, detail: string | null }[]} */
const VIEWS = JSON.parse(byId("views").textContent || "[]");
/** The first view comes with the page, and the others soon after. @type {(script: string) => Promise<{ open: (main: HTMLElement, place: Place) => View }>} */
const load = script => import(`./${script}.js`);
/** How long the first view has the browser for itself. */
const HEAD_START = 700;
let turn = 0;

/** @type {View | null} */
let view = null;
/** @type {Place} */
let place = { name: "now", rest: [], params: new URLSearchParams() };
let isMoved = "";

/** Where an address leads. @returns {Place} */
function whereTo() {
  const [way, params] = location.hash.slice(1).split("?");
  const [name, ...rest] = way.split("/").map(decoded);
  const isKnown = VIEWS.some(known => known.name === name);
  unknownPage = isKnown || ["", "main"].includes(name) ? "" : name;
  return { name: isKnown ? name : "now", rest: rest.filter(Boolean), params: new URLSearchParams(params) };
}
let unknownPage = "";

/** @param {string} part */
function decoded(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Whether a dialog has a longer text that the user has changed. */
const hasTypedText = () => [...document.querySelectorAll("textarea")].some(it => it.closest("dialog[open]") && it.value !== it.defaultValue);
const hasDrafts = () => view?.hasDrafts?.() || hasTypedText();

/** Unlike `history.back`, restoring the address causes no further event, and so no further question. @param {HashChangeEvent} event */
function navigated({ oldURL }) {
  if (location.hash === "#main") history.replaceState(null, "", oldURL);
  else if (hasDrafts() && !confirm(words.leaveDrafts)) history.pushState(null, "", oldURL);
  else {
    close();
    route();
  }
}

async function route() {
  const next = whereTo();
  const mine = ++turn;
  const detail = next.rest.length ? VIEWS.find(known => known.name === next.name)?.detail : null;
  const opened = next.name === "now" ? now : await load(detail ?? next.name);
  if (mine !== turn) return;
  view?.close?.();
  place = next;
  const main = byId("main");
  main.replaceChildren();
  view = opened.open(main, place);
  frame();
  news();
  scrollTo(0, 0);
}

function frame() {
  const members = live.state?.members ?? [];
  const conditions = members.map(now.conditionOf);
  const well = conditions.filter(condition => condition === "well").length;
  const said = words.nodesWell(well, members.length);
  const who = live.session?.who?.replace(/^token /, "");
  renew(byId("bar"),
    make("a", { class: "mark", href: "#now", title: said }, mark(conditions), " Grapevine", make("span", { class: "unseen" }, `, ${said}`)),
    make("nav", { class: "views", "aria-label": words.views }, VIEWS.map(({ name, title }) => make("a", { href: `#${name}`, "aria-current": place.name === name ? "page" : null }, title))),
    findForm(),
    who ? make("details", { class: "who" }, make("summary", {}, who), make("div", { class: "menu" }, make("button", { type: "button", onclick: logOut }, words.logOut)))
      : make("button", { class: "who", type: "button", id: "log-in", onclick: () => logIn() }, words.logIn));
  document.title = `${view?.title() ?? ""} – Grapevine`;
}

/** What people must know about the connection. */
function news() {
  const lost = live.lostSince !== null && Date.now() - live.lostSince > 1500;
  document.body.classList.toggle("old", lost);
  const others = (live.state?.members ?? []).filter(member => !member.this_node && ["alive"].includes(member.state)).slice(0, 5);
  renew(byId("news"),
    lost && make("div", { class: "note bad" }, make("span", {}, text`${words.noNode} ${bold(clock(live.lostSince ?? 0))}. `, view?.hasDrafts?.() && words.draftsWait, others.length > 0 && [words.others, others.map(member => {
      const host = member.gossip.replace(/:\d+$/, "");
      return [" ", make("a", { href: `${location.protocol}//${host}:${location.port}/${location.hash}` }, member.name)];
    })])),
    !lost && isMoved && make("div", { class: "note good" }, make("span", {}, isMoved), make("button", { type: "button", onclick: () => { isMoved = ""; news(); } }, words.close)),
    unknownPage && make("div", { class: "note" }, words.noPage(unknownPage)),
    !lost && isOldPage && make("div", { class: "note" }, make("span", {}, words.newRelease), make("button", { type: "button", onclick: () => location.reload() }, words.reload)));
}
let isOldPage = false;

/** @param {import("./api.js").State} state */
function arrived(state) {
  const before = live.state?.node;
  if (before === state.node && live.state?.at_ms === state.at_ms) return news();
  live.state = state;
  live.offset = state.at_ms - Date.now();
  now.noteRates(state);
  if (before && before !== state.node) isMoved = words.moved(before, state.node);
  if (!view) route();
  view?.update?.(state);
  frame();
  news();
}

/** After a move or an upgrade, the node may have another page than this one. The session may have been revoked. */
async function checkSession() {
  const before = live.session;
  const session = await get("/v1/session").catch(() => before);
  if (before?.page && session?.page !== before.page) isOldPage = true;
  // After a login or a logout in the meantime, this response is outdated.
  if (live.session !== before) return news();
  live.session = session;
  news();
  if (before?.who && !live.session?.who) {
    sessionChanged();
    logIn(words.sessionEnded);
  }
}

const listen = () => follow(arrived, news, refused);

/** The node does not show its state to this client. What a revoked token or session could see leaves the page. */
async function refused() {
  const [hadToken, who] = [Boolean(token.get()), live.session?.who];
  token.set(null);
  if (!(await refreshSession().catch(() => null))) {
    live.lostSince = Date.now();
    return void setTimeout(listen, 1000);
  }
  const isRevoked = hadToken || who !== live.session?.who;
  if (live.session?.reads && isRevoked) sessionChanged();
  else if (!view?.hasDrafts?.()) {
    turn++;
    view?.close?.();
    [view, live.state] = [null, null];
    byId("main").replaceChildren();
  }
  frame();
  news();
  if (!live.session?.who) logIn(isRevoked ? words.sessionEnded : words.onlyWithName);
}

function sessionChanged() {
  // Somebody else may see more of the same state.
  if (live.state) live.state = { ...live.state, at_ms: 0 };
  listen();
  if (!view?.hasDrafts?.()) route();
  frame();
}

/** Single keys do nothing while somebody types, and can be turned off. @param {KeyboardEvent} event */
function key(event) {
  const at = /** @type {HTMLElement} */ (event.target);
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (/^(INPUT|TEXTAREA|SELECT)$/.test(at.tagName) || at.isContentEditable) {
    if (event.key === "Escape" && at.tagName !== "SELECT") at.blur();
    return;
  }
  if (document.querySelector("dialog[open]")) return;
  const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
  if (step) {
    const cells = /** @type {HTMLElement[]} */ ([...document.querySelectorAll("main .rows :is(.cell, a.name)")]);
    const from = cells.indexOf(at);
    if (from >= 0 || (at === document.body && cells.length)) {
      event.preventDefault();
      cells[Math.min(cells.length - 1, Math.max(0, from + step))].focus();
    }
    return;
  }
  if (localStorage.getItem("keys") === "off") return;
  const names = VIEWS.map(known => known.name);
  /** @type {Record<string, () => void>} */
  const doing = { "/": () => byId("find").focus(), n: () => view?.create?.(), u: undo };
  const job = doing[event.key] ?? (names[Number(event.key) - 1] ? () => void (location.hash = names[Number(event.key) - 1]) : null);
  if (job) {
    event.preventDefault();
    job();
  }
}

addEventListener("hashchange", navigated);
addEventListener("saved", () => view?.reload());
addEventListener("keydown", key);
addEventListener("beforeunload", event => {
  if (hasDrafts()) event.preventDefault();
});
byId("dialog").addEventListener("cancel", event => {
  if (event.target === event.currentTarget && hasTypedText() && !confirm(words.leaveDrafts)) event.preventDefault();
});
addEventListener("reconnected", checkSession);
whenSessionChanges(sessionChanged);
/** Zone files can be dropped on any view. @param {DragEvent} event */
const hasFiles = event => [...(event.dataTransfer?.types ?? [])].includes("Files");
addEventListener("dragover", event => {
  if (hasFiles(event)) event.preventDefault();
});
addEventListener("drop", async event => {
  if (!hasFiles(event)) return;
  event.preventDefault();
  const files = [...(event.dataTransfer?.files ?? [])];
  (await import("./upload.js")).offerFiles(files);
});

const first = JSON.parse(byId("state").textContent || "null");
live.session = JSON.parse(byId("session").textContent || "null");
if (token.get()) await refreshSession().catch(() => {});
else if (first) arrived(first);
listen();
// A session that is in use goes on.
if (live.session?.who) refreshSession().catch(() => {});
setTimeout(() => VIEWS.flatMap(({ name, detail }) => (detail ? [name, detail] : [name])).forEach(load), HEAD_START);
setInterval(news, 1000);
setInterval(checkSession, 600000);

