/** The Blocking page: loads its data, and arranges its sections. */

import { get, live, now, onChange, post } from "./api.js";
import { blockingReport } from "./catalog.js";
import { devices, editGroup, groups } from "./clients.js";
import { may, select, submitted, take } from "./controls.js";
import { isOfConfiguration } from "./diary.js";
import { advice, make, renew, text } from "./dom.js";
import { filters } from "./filters.js";
import { scheduleText } from "./format.js";
import { lists } from "./lists.js";
import { pauseNote } from "./pauses.js";
import { allRules, rules } from "./rules.js";
import { clusterTimeZone, timeZoneNote } from "./schedule.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/**
 * @typedef {object} Page
 * @property {import("./types").BlockingReport} report
 * @property {import("./rules.js").Rule[]} rules
 * @property {import("./types").DeviceReport[]} devices
 * @property {import("./types").ListHits | null} hits
 * @property {Record<string, string>} whom The titles of the groups, and of all clients under the empty name.
 * @property {string} timeZone
 * @property {(hours: import("./types").HoursRequest) => string} schedule
 */

/** How often the page reloads while a list is being downloaded. */
const POLL_MS = 2000;

/** The devices and the hits come from all nodes, so the page does not wait for them. @returns {Promise<Pick<Page, "devices" | "hits">>} */
async function fetchActivity() {
  const [seen, hits] = await Promise.all(["/v1/devices", "/v1/figures/lists"].map(url => (live.session?.sees_queries ? get(url).catch(() => null) : null)));
  return { devices: seen?.devices ?? [], hits: hits?.is_logged ? hits : null };
}

/** @returns {Promise<Omit<Page, "devices" | "hits">>} */
async function fetchPage() {
  const [report, timeZone] = await Promise.all([blockingReport(), clusterTimeZone()]);
  const own = await allRules(report);
  const whom = Object.fromEntries([["", words.everybody], ...report.groups.map(group => [group.name, group.name])]);
  return { report, rules: own, whom, timeZone, schedule: hours => `${scheduleText(hours)}${timeZone && ` (${timeZone})`}` };
}

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  /** @type {Page | null} */
  let page = null;
  let [problem, turn, timer] = ["", 0, 0];
  let hasFocus = !place.params.get("name");
  const pause = { length: "10", unit: "m", group: "" };
  const [ownRules, listSection, deviceSection] = [rules(place.params.get("name") ?? "", show), lists(), devices(show)];

  async function load() {
    if (!live.session?.who) return;
    const mine = ++turn;
    const activity = fetchActivity();
    const next = await fetchPage().catch((/** @type {Error} */ error) => error);
    if (mine !== turn || turn < 0) return;
    [page, problem] = next instanceof Error ? [page, next.message] : [{ devices: [], hits: null, ...page, ...next }, ""];
    clearTimeout(timer);
    if (page?.report.lists.some(it => it.enabled && !it.read_ms && !it.problem)) timer = setTimeout(load, POLL_MS);
    show();
    const found = await activity;
    if (mine === turn && page) page = { ...page, ...found };
    show();
  }

  /** @param {Page} shown */
  function pauseForm({ whom }) {
    if (!(pause.group in whom)) pause.group = "";
    const start = () => save(() => post("/v1/pause?wait=all", { time: `${pause.length}${pause.unit}`, group: pause.group || null }), () => words.paused);
    return make("form", { class: "say calm", "aria-label": words.pause, "data-key": "pause", onsubmit: submitted(start) }, `${words.pauseFor} `,
      make("input", { "aria-label": words.howLong, inputmode: "numeric", pattern: "[0-9]+", title: "A whole number.", required: true, size: 3, value: pause.length, oninput: take(pause, "length") }), " ",
      select("Unit", words.pauseUnits, pause.unit, take(pause, "unit")), ` ${words.for} `, select(words.whom, whom, pause.group, take(pause, "group")), " ", make("button", { class: "plain" }, words.pause));
  }

  function show() {
    if (turn < 0) return;
    if (!live.session?.who) return renew(main, make("h1", { class: "title" }, words.blocking), make("p", { class: "lead" }, words.logInForBlocking));
    const pauses = page?.report.active_pauses ?? [];
    const title = !page ? words.blocking : pauses.length === 0 ? words.blockingIsOnTitle : pauses.every(it => it.group) ? words.isPausedFor(pauses.map(it => String(it.group))) : words.isPaused;
    // The notes keep their places, so that the forms below keep the focus when a note comes or goes.
    renew(main, make("h1", { class: "title" }, title),
      make("div", {}, pauses.map(it => make("p", { class: "lead" }, pauseNote(it, may.editBlocking()))), problem && make("div", { class: "note bad" }, advice(problem))),
      !page ? !problem && waiting(4) : [
        may.editBlocking() && ownRules.sentence(page), timeZoneNote(page.timeZone), may.editBlocking() && pauseForm(page), listSection(page), filters(page),
        make("div", { class: "columns" }, ownRules.table(page), groups(page)), deviceSection(page),
        page.report.ignored.length > 0 && make("section", {}, make("h2", {}, words.noEffect),
          make("ul", {}, page.report.ignored.map(it => make("li", { class: "more" }, text`${make("code", {}, it.record)}: ${advice(it.why)}`))))]);
    if (page && !hasFocus) /** @type {HTMLElement | null} */ (main.querySelector("#block-name"))?.focus();
    hasFocus ||= Boolean(page);
  }
  show();
  load();
  const follow = onChange(load, isOfConfiguration);
  return {
    reload: load,
    /** @param {import("./api.js").State} state */
    update(state) {
      follow(state);
      // A pause that expires is not in the history.
      if (page?.report.active_pauses?.some(it => it.until_ms <= now())) load();
    },
    close() {
      turn = -Infinity;
      clearTimeout(timer);
    },
    create: () => may.editBlocking() && editGroup(),
    title: () => words.blocking,
  };
}
