/** Subscribes to lists: a catalogue of well-known ones, and any other by its address. */

import { get, post } from "./api.js";
import { button, infoDialog } from "./controls.js";
import { make } from "./dom.js";
import { freeName } from "./format.js";
import { close, refuse } from "./login.js";
import { filterOfList } from "./sentences.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").BlockingReport} Report */

const HAGEZI = "https://raw.githubusercontent.com/hagezi/dns-blocklists/main/adblock";
/** Name, title, purpose, licence and address. The nodes download each list from its publisher. */
const CATALOG = [
  ["hagezi", "HaGeZi Multi Normal", "Ads, trackers and scams. A good first list.", "GPL-3.0", `${HAGEZI}/multi.txt`],
  ["hagezi-light", "HaGeZi Multi Light", "Fewer names, for small machines.", "GPL-3.0", `${HAGEZI}/light.txt`],
  ["adguard", "AdGuard DNS filter", "Ads and trackers. The default of AdGuard Home.", "GPL-3.0", "https://adguardteam.github.io/AdGuardSDNSFilter/Filters/filter.txt"],
  ["stevenblack", "Steven Black's hosts", "Ads and malware. The default of Pi-hole.", "MIT", "https://raw.githubusercontent.com/StevenBlack/hosts/master/hosts"],
  ["oisd-nsfw", "oisd NSFW", "Adult content.", "GPL-3.0", "https://nsfw.oisd.nl/"],
];

/** @returns {Promise<Report>} */
export async function blockingReport() {
  const report = /** @type {Report} */ (await get("/v1/blocking"));
  for (const { name, filter } of report.lists) if (filter) filterOfList.set(name, filter);
  return report;
}

/** The file name in the address of a list, without its extension. @param {string} source */
const fileOf = source => (source.split(/[?#]/)[0].split("/").filter(Boolean).pop() ?? "").replace(/\.[a-z0-9]+$/i, "");

/** Whether a list counts for a group: set there, because everybody has it, or not. @param {Report} report @param {import("./types").ListReport} it @param {string} group */
export function has(report, it, group) {
  if (!group) return it.groups.length === 0 ? "own" : "no";
  if (it.groups.includes(group)) return "own";
  return it.groups.length === 0 && !report.groups.find(one => one.name === group)?.exempt ? "common" : "no";
}

/** Adds a list under a name that no other list has. @param {{ source: string, group?: string, allow?: boolean, name?: string }} list */
export const subscribe = ({ source, group = "", allow = false, name = fileOf(source) }) => save(async () => {
  const report = await blockingReport();
  const same = report.lists.find(it => it.source === source && it.allow === allow && !it.hours && has(report, it, group) !== "no");
  if (same) throw new Error(words.listExists(same.name));
  const opposite = report.lists.find(it => it.source === source && it.allow !== allow && has(report, it, group) === "own");
  if (opposite) throw new Error(`The ${opposite.allow ? "allowlist" : "blocklist"} ${opposite.name} has this address for the same clients. Remove it first.`);
  return post("/v1/blocklists?wait=all", { name: freeName(name, report.lists, "list"), source, allow, groups: group ? [group] : [] });
}, () => "The list is added, and is being downloaded.");

/** @param {string} [group] */
export async function openCatalog(group = "") {
  const report = await blockingReport().catch(refuse);
  if (!report) return;
  const row = (/** @type {string[]} */ [name, title, purpose, licence, source]) => make("tr", { "data-key": name },
    make("th", { scope: "row" }, title, " ", make("span", { class: "tag" }, licence), make("p", { class: "soft small" }, purpose)),
    make("td", { class: "number" }, report.lists.some(it => it.source === source && has(report, it, group) !== "no") ? "Added"
      : button(words.add, async () => (await subscribe({ source, group, name })) && close(), title)));
  infoDialog(`Well-known blocklists for ${group || words.everybody}`, make("table", { class: "rows" }, make("tbody", {}, CATALOG.map(row))));
}
