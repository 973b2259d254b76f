/** Subscribes to lists: well-known ones from a catalogue, and any other by its URL. */

import { commit, get } from "./api.js";
import { field, select } from "./controls.js";
import { dialog } from "./dialog.js";
import { scopeText } from "./phrases.js";
import { save } from "./save.js";

/** @import { BlockingReport, ListReport } from "./types" */

const HAGEZI = "https://raw.githubusercontent.com/hagezi/dns-blocklists/main/adblock";
/** Name, title, purpose, licence and URL. The nodes download each list from its publisher. */
const CATALOG = [
  ["hagezi", "HaGeZi Multi Normal", "Ads, trackers and scams. A good first list.", "GPL-3.0", `${HAGEZI}/multi.txt`],
  ["hagezi-light", "HaGeZi Multi Light", "Fewer names, for small machines.", "GPL-3.0", `${HAGEZI}/light.txt`],
  [
    "adguard",
    "AdGuard DNS filter",
    "Ads and trackers. The default of AdGuard Home.",
    "GPL-3.0",
    "https://adguardteam.github.io/AdGuardSDNSFilter/Filters/filter.txt",
  ],
  [
    "stevenblack",
    "Steven Black's hosts",
    "Ads and malware. The default of Pi-hole.",
    "MIT",
    "https://raw.githubusercontent.com/StevenBlack/hosts/master/hosts",
  ],
  ["oisd-nsfw", "oisd NSFW", "Adult content.", "GPL-3.0", "https://nsfw.oisd.nl/"],
];

/** @returns {Promise<BlockingReport>} */
export const loadBlocking = () => get("/v1/blocking");

/** The options of a choice between all clients and each group. @param {BlockingReport} report */
export const groupOptions = ({ groups }) => ({
  "": "All clients",
  ...Object.fromEntries(groups.map((it) => [it.name, `Group ${it.name}`])),
});

/**
 * Whether a list is assigned to a group, or to all clients if that is empty.
 * @param {ListReport} list
 * @param {string} group
 */
export const isAssigned = (list, group) => (group ? list.groups.includes(group) : list.groups.length === 0);

/**
 * Whether a group has a list because all clients have it.
 * @param {BlockingReport} report
 * @param {ListReport} list
 * @param {string} group
 */
export const isInherited = (report, list, group) =>
  isAssigned(list, "") && report.groups.some((it) => it.name === group && !it.exempt);

/** The file name in a URL, without its extension. @param {string} source */
const fileOf = (source) => (source.split(/[?#]/)[0].split("/").findLast(Boolean) ?? "").replace(/\.[a-z0-9]+$/i, "");

/**
 * Adds a list under a name that no other list has.
 * @param {{ source: string, group?: string, allow?: boolean, title?: string }} list
 */
export async function subscribe({ source, group = "", allow = false, title = fileOf(source) }) {
  const report = await loadBlocking();
  const isDuplicate = (/** @type {ListReport} */ it) =>
    isAssigned(it, group) || (it.allow === allow && isInherited(report, it, group));
  const known = report.lists.find((it) => it.source === source && !it.schedule && isDuplicate(it));
  if (known) throw new Error(`The list ${known.name} already has this URL for these clients.`);
  const stem =
    title
      .toLowerCase()
      .replace(/[^a-z0-9-]+/g, "-")
      .slice(0, 40)
      .replace(/^-+|-+$/g, "") || "list";
  let name = stem;
  for (let number = 2; report.lists.some((it) => it.name === name); number++) name = `${stem}-${number}`;
  await save(
    () => commit({ list: { name, source, allow, groups: group ? [group] : [] } }),
    `Added the list ${name} for ${scopeText({ group })}`,
  );
}

export async function openCatalog() {
  const report = await loadBlocking();
  let chosen = 0;
  const content = () => [
    field(
      "List",
      select(
        Object.fromEntries(CATALOG.map(([, title], index) => [index, title])),
        { value: String(chosen) },
        (index) => (chosen = Number(index)),
      ),
      `${CATALOG[chosen][2]} Licence: ${CATALOG[chosen][3]}.`,
    ),
    field("Applies to", select(groupOptions(report), { name: "group" })),
  ];
  await dialog("Well-known blocklists", content, {
    label: "Add list",
    submit: ({ group }) => subscribe({ source: CATALOG[chosen][4], title: CATALOG[chosen][0], group }),
  });
}
