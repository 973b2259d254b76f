/** Content filters: safe search and blocked services, for all clients or for a group, with schedules. */

import { get, post } from "./api.js";
import { has } from "./catalog.js";
import { button, field, formDialog, may, select } from "./controls.js";
import { grape } from "./diary.js";
import { advice, make } from "./dom.js";
import { scheduleText } from "./format.js";
import { close, refuse } from "./login.js";
import { typedHours } from "./schedule.js";
import { filterTitle } from "./sentences.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./blocking.js").Page} Page */
/** @typedef {import("./types").HoursRequest} Hours */

/** The filters that have a row even if they are off. */
const USUAL = ["safe-search", "youtube-restricted", "youtube", "tiktok", "instagram", "roblox"];
const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

/** @param {string} name @param {string} group @param {boolean} enabled @param {() => Hours[]} [schedules] */
const set = (name, group, enabled, schedules = () => []) => save(
  () => post("/v1/changes", { wait: "all", changes: [{ filter: { name, group: group || null, enabled, schedules: schedules() } }] }),
  () => `The filter ${filterTitle(name)} is ${enabled ? "on" : "off"} for ${group || words.everybody}.`);

/** The fields of one period. @param {Hours | null} [hours] */
function period(hours) {
  const [from, to] = /** @type {const} */ (["from", "to"]).map(name => make("input", { type: "text", class: "plain-input", name, placeholder: words.always, value: hours?.[name] }));
  const days = DAYS.map(day => make("input", { type: "checkbox", value: day, checked: !hours?.days || hours.days.includes(day) }));
  const element = make("div", { class: "period" }, make("label", {}, "From ", from), make("label", {}, "to ", to), days.map(day => make("label", {}, day, ` ${words.capital(day.value)}`)));
  const chosen = () => days.filter(day => day.checked).map(day => day.value);
  // A period without days is dropped, and one with all days and no times means always.
  const read = () => (chosen().length ? [typedHours(from.value, to.value, chosen().length < DAYS.length ? chosen().join(",") : "")] : []);
  return { element, read };
}

/** @param {Page} page @param {() => string} name @param {string} group @param {import("./types").ListReport[]} lists @param {import("./dom.js").Child} [choice] */
function edit(page, name, group, lists, choice) {
  const periods = (lists.length ? lists : [null]).map(list => period(list?.schedule));
  const box = make("div", {}, periods.map(it => it.element));
  const add = () => {
    periods.push(period());
    box.append(periods[periods.length - 1].element);
  };
  const schedules = () => {
    const all = periods.flatMap(it => it.read());
    if (!all.length) throw new Error("Choose at least one day.");
    const timed = all.filter(it => it !== undefined);
    // An untouched row beside others does not mean always.
    return timed.length ? timed : [];
  };
  formDialog(`${choice ? "Block a service" : filterTitle(name())} for ${group || words.everybody}`,
    [choice, make("p", { class: "more soft" }, `Leave the times empty to filter all day. ${page.timeZone && words.schedulesIn(page.timeZone)}`), box, make("p", { class: "more" }, button("Add a period", add))],
    () => set(name(), group, true, schedules),
    { label: lists.length ? words.saveEverywhere : "Turn on", further: lists.length > 0 && button("Turn off", async () => (await set(name(), group, false)) && close()) });
}

/** @param {Page} page @param {string} group */
async function another(page, group) {
  const available = /** @type {import("./types").AvailableFilters | void} */ (await get("/v1/filters").catch(refuse));
  if (!available) return;
  if (available.problem) return refuse(`The registry of services cannot be downloaded: ${available.problem}`);
  const others = available.filters.filter(it => !USUAL.includes(it.name) && !listsOf(page, it.name, group, "own").length);
  const choice = select("Service", Object.fromEntries(others.map(it => [it.name, it.title])), others[0]?.name ?? "", null);
  edit(page, () => choice.value, group, [], field("Service", choice));
}

/** @param {Page} page @param {string} name @param {string} group @param {ReturnType<typeof has>} state */
const listsOf = ({ report }, name, group, state) => report.lists.filter(it => it.filter === name && it.enabled && !it.allow && has(report, it, group) === state);

/** @param {Page} page @param {string} name @param {string} group */
function cell(page, name, group) {
  const [own, common] = [listsOf(page, name, group, "own"), listsOf(page, name, group, "common")];
  const schedules = [...own, ...common].map(it => it.schedule && scheduleText(it.schedule));
  const [times, whom] = [schedules.every(Boolean) ? [...new Set(schedules)] : [], page.whom[group]];
  const label = `${filterTitle(name)} for ${whom}${own.length ? "" : common.length ? ", as for everybody" : ""}${times.map(time => `, ${time}`).join("")}`;
  return make("td", {}, make("button", { class: "tick", type: "button", disabled: !may.editBlocking(), "aria-pressed": String(own.length + common.length > 0), "aria-label": label, onclick: () => edit(page, () => name, group, own) },
    own.length ? grape(true) : make("span", { class: "soft", "aria-hidden": "true" }, common.length ? "✓" : "○"), own.length > 0 && times.map(time => make("small", {}, time))));
}

/** @param {Page} page */
export function filters(page) {
  const groups = Object.keys(page.whom);
  const row = (/** @type {string} */ name) => {
    const problem = page.report.lists.find(it => it.filter === name && it.problem)?.problem;
    return make("tr", { "data-key": `filter ${name}` }, make("th", { scope: "row" }, USUAL.indexOf(name) === 0 || USUAL.indexOf(name) === 1 ? filterTitle(name) : `Block ${filterTitle(name)}`,
      problem && make("div", { class: "warning small" }, advice(problem))), groups.map(group => cell(page, name, group)));
  };
  return make("section", { id: "filters", "data-key": "filters" }, make("h2", {}, "Safe search and services"),
    make("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": "Content filters" }, make("table", { class: "rows matrix" },
      make("thead", {}, make("tr", {}, make("th", {}, "Filter"), groups.map(group => make("th", {}, page.whom[group])))),
      make("tbody", {}, [...new Set([...USUAL, ...page.report.lists.flatMap(it => it.filter ?? [])])].map(row),
        may.editBlocking() && make("tr", { "data-key": "another" }, make("th", { scope: "row" }, "Another service"), groups.map(group => make("td", {}, button("Choose", () => another(page, group), `a service for ${page.whom[group]}`))))))),
    make("p", { class: "more soft small" }, "The nodes download the domains from AdGuard's Hostlists Registry (GPL-3.0), and refresh them like a list."));
}
