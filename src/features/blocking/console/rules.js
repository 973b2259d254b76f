/** The user's own block and allow rules, for all clients, a group or a device. */

import { get, post } from "./api.js";
import { button, may, moreRows, nameFilter, select, submitted, take } from "./controls.js";
import { bold, make } from "./dom.js";
import { plain } from "./format.js";
import { typedHours } from "./schedule.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./blocking.js").Page} Page */
/** @typedef {import("./types").ListedName & { group: string, device?: string }} Rule */

/** The number of rules that are shown at once. */
const SHOWN = 100;
const DAYS = { "": "every day", weekdays: "on weekdays", weekends: "on weekends", "sun-thu": "from Sunday to Thursday", "fri,sat": "on Friday and Saturday" };
/** Marks a device among the groups of a selection. A group cannot have a space in its name. */
const DEVICE = "device ";

/** The zone with the rules of a group, or of all clients. @param {string} group */
const zoneOf = group => `/v1/zones/${group ? `${encodeURIComponent(group)}.group` : "rpz"}`;

/** All rules, in the order of their precedence. @param {import("./types").BlockingReport} report @returns {Promise<Rule[]>} */
export async function allRules(report) {
  const ofDevices = report.device_rules.map(it => /** @type {Rule} */ ({ ...it, action: "", effect: it.allow ? "allowed" : "blocked", group: "" }));
  const ofGroups = [...report.groups.map(group => group.name), ""].map(group => get(`${zoneOf(group)}/names`).then(
    (/** @type {Rule[]} */ all) => all.map(it => ({ ...it, group })), () => []));
  return [...ofDevices, ...(await Promise.all(ofGroups)).flat()];
}

/** Removes one rule. Other rules for the same name, with other schedules, stay. @param {Rule[]} all @param {Rule} rule */
function remove(all, { name, group, device, schedule }) {
  const url = zoneOf(group);
  // Without a schedule, `unblock` removes all rules for the name.
  const others = all.filter(it => it.name === name && it.group === group && it.device === device && it.schedule && !schedule);
  if (others.length === 0) return post(`${url}/unblock?wait=all`, { names: [name], device, hours: schedule });
  if (!device) return post(`${url}/records`, { verb: "delete", lines: `${name}\n*.${name}`, wait: "all" });
  const kept = others.map(it => ({ [it.effect === "allowed" ? "allow" : "block"]: { names: [name], device, hours: it.schedule } }));
  return post("/v1/changes", { wait: "all", changes: [{ unblock: { names: [name], device } }, ...kept] });
}

/** Returns the functions that render the form and the table. @param {string} name the form's first value @param {() => void} changed */
export function rules(name, changed) {
  const form = { action: "block", name, whom: "", from: "", to: "", days: "" };
  let [filter, shown] = ["", SHOWN];

  async function add() {
    const names = form.name.split(/\s+/).flatMap(word => (word.startsWith("/") ? word.replace(/,$/, "") : word.split(","))).filter(Boolean);
    const [group, device] = form.whom.startsWith(DEVICE) ? ["", form.whom.slice(DEVICE.length)] : [form.whom, undefined];
    const done = names.length && await save(() => post(`${zoneOf(group)}/${form.action}?wait=all`, { names, device, hours: typedHours(form.from, form.to, form.days) }),
      () => `${names.join(", ")} ${names.length > 1 ? "are" : "is"} ${form.action}ed for ${device ?? (group || words.everybody)}.`);
    if (done) /** @type {HTMLInputElement} */ (document.getElementById("block-name") ?? {}).value = form.name = "";
  }

  /** @param {Page} page */
  function sentence(page) {
    const devices = page.devices.filter(it => it.is_named).slice(0, SHOWN).map(it => [`${DEVICE}${it.name}`, `the device ${it.name}`]);
    const whom = { ...page.whom, ...Object.fromEntries(devices) };
    if (!(form.whom in whom)) form.whom = "";
    return make("form", { class: "say", "aria-label": words.blockOrAllow, "data-key": "rule", onsubmit: submitted(add) },
      select(words.what, words.actions, form.action, take(form, "action")), " ",
      make("input", { id: "block-name", "aria-label": words.name, placeholder: words.nameAndBelow, size: 20, value: form.name, autocapitalize: "none", spellcheck: "false", oninput: take(form, "name") }), ` ${words.for} `,
      select(words.whom, whom, form.whom, take(form, "whom")), " ", select("Days", DAYS, form.days, take(form, "days")), ` ${words.fromTime} `,
      make("input", { "aria-label": words.fromTime, placeholder: "00:00", size: 5, value: form.from, oninput: take(form, "from") }), ` ${words.to} `,
      make("input", { "aria-label": words.toTime, placeholder: "24:00", size: 5, value: form.to, oninput: take(form, "to") }), " ",
      make("button", { class: "main" }, words.doIt, " ", make("kbd", {}, "Enter")));
  }

  /** @param {Page} page @param {Rule} it */
  const row = (page, it) => make("tr", { "data-key": `${it.device ?? it.group} ${it.name} ${it.hours}` }, make("th", { scope: "row", class: "name" }, plain(it.name)),
    make("td", { class: "break" }, it.effect === "allowed" ? bold(words.allowedWord) : it.effect === "blocked" ? words.blocked : words.clientsGet(it.action),
      ` ${words.for} ${it.device ?? (it.group || words.everybody)}`, it.schedule && `, ${page.schedule(it.schedule)}`),
    make("td", { class: "number" }, may.editBlocking() && button(words.remove, () => save(() => remove(page.rules, it), () => `The rule about ${plain(it.name)} is removed.`), it.name)));

  /** @param {Page} page */
  function table(page) {
    const found = page.rules.filter(it => it.name.includes(filter.toLowerCase()));
    return make("section", { id: "rules" }, make("h2", {}, words.byHand, " ", make("small", {}, words.beforeLists)),
      (page.rules.length > 10 || Boolean(filter)) && make("p", { class: "say calm" }, "Show rules with ", nameFilter(filter, text => { filter = text; changed(); })),
      found.length === 0 ? make("p", { class: "more soft" }, filter ? words.nothingFound : words.nothingYet) : make("table", { class: "rows fold" }, make("tbody", {}, found.slice(0, shown).map(it => row(page, it)))),
      found.length > shown && moreRows(shown, found.length, () => { shown += SHOWN; changed(); }));
  }
  return { sentence, table };
}
