/** The search in the top bar, for pages, zones, records, local names, clients, nodes and settings. */

import { get, live, queryString } from "./api.js";
import { input } from "./controls.js";
import { byId, html, redraw } from "./dom.js";
import { displayName, plain, relativeName, segment } from "./format.js";
import { domainOf } from "./input.js";
import { bold, icon, small, soft } from "./layout.js";
import { IMPORTED, SETTING_TITLES } from "./phrases.js";
import { may } from "./roles.js";
import { ownPages } from "./router.js";

/** @import { Child, FoundReport, LocalReport, SettingsReport } from "./types" */

/** @typedef {[kind: string, label: Child, href: string]} SearchResult */

/** @type {SearchResult[]} */
let results = [];
let [typed, selected] = ["", 0];

/** The keys of all settings, once they are loaded. @type {string[] | undefined} */
let settingKeys;

/** @param {string} text in lower case @returns {Promise<SearchResult[]>} */
async function findInConfiguration(text) {
  if (!live.session?.reads_settings) return [];
  /** @type {[LocalReport, SettingsReport | false]} */
  const [{ records }, report] = await Promise.all([
    get("/v1/local", { text, limit: 4 }),
    !settingKeys && get("/v1/settings"),
  ]);
  if (report) settingKeys = report.settings.map((it) => it.key);
  const keys = (settingKeys ?? []).filter((key) => `${key} ${SETTING_TITLES[key] ?? ""}`.toLowerCase().includes(text));
  return /** @type {SearchResult[]} */ ([
    ...records.map(({ name, data }) => [
      "Local",
      [bold(displayName(name)), soft(` ${data}`)],
      `#local${queryString({ text: plain(name) })}`,
    ]),
    ...keys
      .slice(0, 4)
      .map((key) => ["Setting", bold(SETTING_TITLES[key] ?? key), `#settings/all${queryString({ text: key })}`]),
  ]);
}

/** @param {string} text @returns {Promise<SearchResult[]>} */
async function lookUp(text) {
  const configuration = findInConfiguration(text.toLowerCase()).catch(() => []);
  /** @type {Partial<FoundReport>} */
  const {
    zones = [],
    names = [],
    devices = [],
    nodes = [],
  } = await get("/v1/find", { text, without_policies: true }).catch(() => ({}));
  const clients = devices.slice(0, 4).map((it) => it.name ?? it.addresses[0]);
  return /** @type {SearchResult[]} */ ([
    ...zones.slice(0, 4).map((zone) => ["Zone", bold(displayName(zone)), `#zones/${segment(zone)}`]),
    ...names
      .slice(0, 6)
      .map(({ name, zone, rtype, data }) =>
        zone === IMPORTED
          ? ["Rule", bold(relativeName(name, zone)), `#blocking${queryString({ rule: relativeName(name, zone) })}`]
          : [
              "Record",
              [bold(displayName(name)), soft(` ${rtype} ${data}`)],
              `#zones/${segment(zone)}${queryString({ text: plain(name) })}`,
            ],
      ),
    ...clients.map((client) => ["Client", bold(client), `#queries${queryString({ client })}`]),
    ...nodes.slice(0, 3).map((node) => ["Node", bold(node), "#cluster"]),
    ...ownPages()
      .filter((it) => it.title.toLowerCase().includes(text.toLowerCase()))
      .map((it) => ["Page", bold(it.title), `#${it.name}`]),
    ...(await configuration),
    ["Action", ["Look up ", bold(text)], `#queries${queryString({ why: text })}`],
    ...(may.editBlocking()
      ? [["Action", ["Block or allow ", bold(text)], `#blocking${queryString({ name: text })}`]]
      : []),
  ]);
}

/** The search for the latest input. */
let searching = Promise.resolve();

/** @param {string} text */
async function search(text) {
  typed = text;
  const found = await (text.trim() ? lookUp(domainOf(text.trim())) : []);
  if (typed !== text) return;
  [results, selected] = [found, 0];
  redraw();
}

/** @param {number} index */
function choose(index) {
  if (results[index]) location.hash = results[index][2];
  byId("search").blur();
}

/** @param {KeyboardEvent} event */
function onkeydown(event) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (event.key === "Enter") searching.then(() => choose(selected));
  if (!step || !results.length) return;
  event.preventDefault();
  selected = (selected + step + results.length) % results.length;
  redraw();
}

export function globalSearch() {
  const isOpen = results.length > 0;
  const roles = {
    role: "combobox",
    "aria-label": "Search",
    "aria-controls": "results",
    "aria-expanded": String(isOpen),
    "aria-activedescendant": isOpen && `result-${selected}`,
  };
  const options = results.map(([kind, label], index) =>
    html(
      "li",
      {
        role: "option",
        id: `result-${index}`,
        "aria-selected": String(index === selected),
        onclick: () => choose(index),
      },
      small(kind),
      html("span", { class: "clip" }, label),
    ),
  );
  // A click on a result must not take the focus first, because that closes the list.
  const onmousedown = (/** @type {Event} */ event) => event.preventDefault();
  return html(
    "div",
    { class: "search", role: "search" },
    icon("search"),
    input(
      {
        id: "search",
        value: typed,
        placeholder: "Search zones, names, clients, nodes",
        ...roles,
        onkeydown,
        onblur: () => search(""),
      },
      (text) => (searching = search(text)),
    ),
    html("kbd", { "aria-hidden": "true" }, "/"),
    html(
      "ul",
      { id: "results", class: "results", role: "listbox", "aria-label": "Results", hidden: !isOpen, onmousedown },
      options,
    ),
  );
}
