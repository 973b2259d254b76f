/** Words the changes of the configuration and the events of members. */

import { now } from "./api.js";
import { moment, scheduleText, shortClient, titled } from "./format.js";

/** @typedef {import("./types").ChangedRow} Row */

/** The settings that the console has controls for. @type {Record<string, string>} */
const SETTINGS = {
  "resolver.upstreams": "the upstreams", "resolver.allow": "the networks that may resolve", "resolver.routes": "the forwarding routes",
  "resolver.time-zone": "the time zone", "dns.service": "the service addresses", "queries.keep": "the retention time of the query log",
  "queries.addresses": "the detail of addresses in the query log", "queries.size": "the size of the query log", "resolver.order": "the order of the upstreams",
  "checks.networks": "the networks that may be probed",
};
/** The switches among them. @type {Record<string, string>} */
const SWITCHES = {
  "resolver.allow-local": "resolving for the nodes' own networks", "queries.disk": "storing the query log on disk", "resolver.validate": "DNSSEC validation",
};
/** @type {Record<string, string>} */
const NOUNS = {
  user: "the user", token: "the API token", rule: "the access rule", "tsig-key": "the TSIG key", group: "the group", view: "the view", device: "the device",
  "local-record": "the local name", "local-domain": "the local domain rule for", "catalog-zone": "the catalog zone", secondary: "the secondary zone",
};
/** @type {Record<string, string>} */
export const ROLES = { read: "Viewer", queries: "Viewer, with the query log", edit: "Editor", "edit+queries": "Editor, with the query log", admin: "Administrator" };

/** A scope in words. @param {string} scope @param {Record<string, string>} [titles] */
export function roleText(scope, titles = ROLES) {
  const [, kind, zones, extra = ""] = /^([a-z]+)(?::([^+]*))?(\+queries)?$/.exec(scope) ?? [];
  return `${kind + extra}` in titles ? `${titles[kind + extra]}${zones ? ` (only ${zones.split(",").map(titled).join(", ")})` : ""}` : scope;
}

/** The content filter of each list that is one, as far as the page has loaded the lists. @type {Map<string, string>} */
export const filterOfList = new Map();
/** @param {string} list */
export const listTitle = list => (filterOfList.has(list) ? `the filter ${filterTitle(String(filterOfList.get(list)))}` : `the list ${list}`);

/** The title of a content filter without the registry. @param {string} name */
export const filterTitle = name =>
  ({ "safe-search": "Safe search", "youtube-restricted": "YouTube Restricted Mode", youtube: "YouTube", tiktok: "TikTok" })[name] ?? name.replace(/^./, it => it.toUpperCase()).replaceAll("_", " ");

/** @param {unknown[] | undefined} values */
const listed = values => (values ?? []).map(it => shortClient(String(it).replace(/^"(.*)"$/, "$1"))).join(", ");

/** The elements that a list has gained and lost. @param {Row} row @param {string} key @param {string} subject */
const moved = ({ before, after }, key, subject) => [
  ...(after[key] ? [`added ${listed(after[key])} to ${subject}`] : []), ...(before[key] ? [`removed ${listed(before[key])} from ${subject}`] : [])];

/** A stored schedule, such as `2000-0700-sat-sun`. @param {unknown} label */
function when(label) {
  const [from, to, ...days] = String(label ?? "").split("-").map(part => part.replace(/^(\d\d)(\d\d)$/, "$1:$2"));
  return to ? ` ${scheduleText({ from, to, days: days.join(",") || null })}` : "";
}

/** @param {Row} row */
function ofList(row) {
  const { key, verb, after, before } = row;
  const values = verb === "removed" ? before : after;
  const source = String(values.source?.[0] ?? "");
  const filter = /services\.json#(.+)$/.exec(source)?.[1] ?? { "engines_safe_search.txt": "safe-search", "youtube_safe_search.txt": "youtube-restricted" }[source.split("/").pop() ?? ""];
  const [whom, list] = [` for ${listed(values.groups) || "everybody"}${when(values.hours?.[0])}`, `the ${values.is_allowlist?.[0] ? "allowlist" : "list"} ${key}`];
  if (filter && verb !== "changed") return [`turned ${verb === "added" ? "on" : "off"} the filter ${filterTitle(filter)}${whom}`];
  if (verb !== "changed") return [verb === "added" ? `added ${list}${whom}` : `removed ${list}`];
  return [
    ...(after.is_off || before.is_off ? [`${after.is_off?.[0] ? "disabled" : "enabled"} ${list}`] : []), ...(after.is_for_all?.[0] ? [`applied ${list} to everybody`] : moved(row, "groups", `the groups of ${list}`)),
    ...(after.hours || before.hours ? [`applied ${list}${when(after.hours?.[0]) || " at all times"}`] : []), ...(after.source ? [`changed the address of ${list}`] : [])];
}

/** @type {Record<string, (row: Row) => string[]>} */
const TABLES = {
  setting(row) {
    const [name, head] = [SETTINGS[row.key] ?? `the setting ${row.key}`, /** @type {{ value: string | null } | undefined} */ (row.after.head?.[0])];
    if (!head?.value) return [`reset ${SWITCHES[row.key] ?? name} to the default`];
    if (row.key in SWITCHES) return [`turned ${head.value === "true" ? "on" : "off"} ${SWITCHES[row.key]}`];
    const elements = moved(row, "elements", name);
    return elements.length ? elements : [`set ${name} to ${head.value === "[]" ? "an empty list" : listed([head.value])}`];
  },
  pause({ key, after }) {
    const [whom, end] = [key === "all clients" ? "everybody" : key, Number(after.until_s?.[0] ?? 0) * 1000];
    return [end ? `paused blocking for ${whom} until ${moment(end, now())}` : `ended the pause for ${whom}`];
  },
  blocklist: ofList,
  "blocklist-refresh": ({ key, verb }) => (verb === "removed" ? [] : [`refreshed the list ${key}`]),
  irreversible: ({ after }) => (after.what ?? []).map(what => `made a change that cannot be undone: ${what}`),
  user: ({ key, verb, after }) => (verb === "changed"
    ? [...(after.rights ? [`gave ${key} the role ${roleText(String(after.rights[0]))}`] : []), ...(after.hash ? [`changed the password of ${key}`] : [])] : []),
  group: row => (row.verb === "changed"
    ? [...moved(row, "clients", `the group ${row.key}`), ...(row.after.is_exempt ?? []).map(is => `${is ? "exempted" : "no longer exempts"} ${row.key} from the rules for everybody`)]
    : row.verb === "added" && row.after.clients ? [`added the group ${row.key} with ${listed(row.after.clients)}`] : []),
  device: ({ key, verb, after }) => (verb === "removed" ? [`removed the device name ${key}`] : after.addresses ? [`named the device ${listed(after.addresses)} ${key}`] : []),
  // A takeover removes the row too, and keeps the zone.
  secondary: ({ key, verb }) => (verb === "removed" ? [`ended the transfers of ${titled(key)} from its primary`] : []),
  view: row => (row.verb === "changed" ? moved(row, "networks", `the view ${row.key}`) : []),
};

/** What a change did to a row, as predicates. @param {Row} row @returns {string[]} */
export function rowPhrases(row) {
  const own = TABLES[row.table]?.(row) ?? [];
  if (own.length || row.table === "blocklist-refresh") return own;
  const noun = row.table === "blocklist" ? "the list" : NOUNS[row.table];
  return noun ? [`${row.verb} ${noun} ${row.key.split(" ").map(titled).join(" ")}`] : [];
}

/** The same for a block or allow rule. @param {import("./types").ChangedRule} rule @param {string | undefined} group */
export function rulePhrase({ name, device, schedule, effect }, group) {
  const whom = `for ${device ?? group ?? "everybody"}${schedule ? ` ${scheduleText(schedule)}` : ""}`;
  return effect ? `${effect === "replaced" ? "rewrote" : effect} ${name} ${whom}` : `removed the rule about ${name} ${whom}`;
}

/** What happened to a member. Empty for the steps of failure detection. @param {import("./types").MemberEvent} event */
export const eventPhrase = ({ kind, address }) => /** @type {Record<string, string>} */ ({
  joined: "joined", restarted: "restarted", moved: "has a new address", failed: "failed", returned: "is back", left: "was stopped", forgotten: "was removed", isolated: "reaches no other node",
  "address-taken": `took over ${address}`, "address-released": `released ${address}`, "address-announced": `announces ${address}`, "address-withdrawn": `withdrew ${address}`,
})[kind] ?? "";
