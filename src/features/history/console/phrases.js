/** Words the entries of the history. A change has one entry for each zone that it edited: its parts. */

import { queryString } from "./api.js";
import {
  capitalised,
  count,
  displayName,
  groupBy,
  moment,
  plain,
  plural,
  scheduleText,
  segment,
  shortList,
  shortNetwork,
} from "./format.js";
import { may, roleTitle } from "./roles.js";

/** @import { ChangedRow, ChangedRule, ZoneChange } from "./types" */

/** @typedef {[verb: string, subject: string, detail?: string, href?: string]} Phrase */

/** The zone that stands for the cluster's configuration. */
export const CATALOG = "catalog.grapevine.invalid.";
/** The policy zone in which an import stores the rules for exact names. */
export const IMPORTED = "imported.";
/** @type {Record<string, string>} */
const NOUNS = {
  user: "user",
  token: "API token",
  rule: "access rule",
  "tsig-key": "TSIG key",
  group: "group",
  view: "view",
  device: "device",
  "local-record": "local name",
  "local-domain": "local domain",
  "catalog-zone": "catalog zone",
  secondary: "secondary zone",
  blocklist: "list",
  "negative-anchor": "negative trust anchor",
};
/** @type {Record<string, string>} */
const ZONE_VERBS = {
  created: "Created zone",
  deleted: "Deleted zone",
  state: "Received zone",
  switched: "Replaced zone",
  begun: "Started the history of",
};
/** The labels of the settings that have forms. @type {Record<string, string>} */
export const SETTING_TITLES = {
  "resolver.upstreams": "Upstream servers",
  "resolver.order": "Upstream selection",
  "resolver.fallback": "Fallback upstreams",
  "resolver.routes": "Conditional forwarding",
  "resolver.allow": "Allowed networks",
  "resolver.allow-local": "Local networks",
  "resolver.validate": "DNSSEC validation",
  "resolver.no-rebinding": "Rebinding protection",
  "resolver.blocked": "Blocking response",
  "resolver.time-zone": "Time zone",
  "resolver.min-ttl": "Minimum TTL",
  "resolver.max-ttl": "Maximum TTL",
  "devices.domain": "Device domain",
  "dns.service": "Service addresses",
  "dns.allow-transfer": "Zone transfers",
  "dns.notify": "NOTIFY",
  "dns.also-notify": "Secondaries to notify",
  "dns.rotate": "Round robin",
  "dns.reverse-names": "Automatic PTR records",
  "dns.rrl.rate": "Response rate limit",
  "checks.networks": "Health check networks",
  "queries.keep": "Query log retention",
  "queries.size": "Query log size",
  "queries.disk": "Query log storage",
  "queries.addresses": "Client addresses",
  "queries.ignore-clients": "Ignored clients",
  "queries.ignore-names": "Ignored domains",
};

/** @param {string} name */
export const filterTitle = (name) =>
  ({
    "safe-search": "Safe search",
    "youtube-restricted": "YouTube Restricted Mode",
    youtube: "YouTube",
    tiktok: "TikTok",
  })[name] ?? capitalised(name).replaceAll("_", " ");

/** @param {{ device?: string | null, group?: string | null, ungrouped?: boolean }} scope */
export const scopeText = ({ device, group, ungrouped }) =>
  device
    ? `device ${shortNetwork(device)}`
    : group
      ? `group ${group}`
      : ungrouped
        ? "clients without a group"
        : "all clients";

/** @param {ZoneChange} change */
export const isOfConfiguration = (change) => change.is_policy || change.origin === CATALOG;

/** @param {ZoneChange} change */
const isByUser = (change) => Boolean(change.via && change.via !== "system");

/** @param {{ who?: string, via?: string, is_dnssec?: boolean }} edit */
export const authorOf = ({ who, via, is_dnssec }) =>
  !via || (via === "system" && !is_dnssec) ? "automatic" : who || via;

/** @param {unknown[]} [values] */
const listed = (values = []) => shortList(values.map((it) => shortNetwork(String(it).replace(/^"(.*)"$/, "$1"))));

/**
 * The elements that a list has gained and lost.
 * @param {ChangedRow} row
 * @param {string} key
 */
const difference = ({ before, after }, key) =>
  [after[key] && `added ${listed(after[key])}`, before[key] && `removed ${listed(before[key])}`]
    .filter(Boolean)
    .join("; ");

/** @param {ChangedRow} row @returns {Phrase} */
function ofList(row) {
  const { key, verb, after, before } = row;
  const values = verb === "removed" ? before : after;
  const [file, service] = (String(values.source?.[0]).split("/").pop() ?? "").split("#");
  const filter = {
    "services.json": service,
    "engines_safe_search.txt": "safe-search",
    "youtube_safe_search.txt": "youtube-restricted",
  }[file];
  const scope = scopeText({ group: listed(values.groups) }) + (values.hours?.[0] ? ", on a schedule" : "");
  if (verb !== "changed")
    return filter
      ? [`Turned ${verb === "added" ? "on" : "off"} filter`, filterTitle(filter), scope]
      : [`${capitalised(verb)} list`, key, scope];
  if (after.is_off || before.is_off) return [after.is_off?.[0] ? "Disabled list" : "Enabled list", key];
  const details = [
    after.source && "new URL",
    (after.hours || before.hours) && "new schedule",
    after.is_for_all?.[0] ? "all clients" : difference(row, "groups"),
  ];
  return ["Changed list", key, details.filter(Boolean).join("; ")];
}

/** @param {ChangedRow} row @returns {Phrase | undefined} */
export function ofRow(row) {
  const { key, verb, after } = row;
  const [action, subject] = [`${capitalised(verb)} ${NOUNS[row.table]}`, key.split(" ").map(displayName).join(" ")];
  switch (row.table) {
    case "setting": {
      const value = /** @type {{ value?: string } | undefined} */ (after.head?.[0])?.value;
      if (!value) return ["Reset", SETTING_TITLES[key] ?? key];
      return [
        "Changed",
        SETTING_TITLES[key] ?? key,
        difference(row, "elements") || `now ${{ true: "on", false: "off", "[]": "empty" }[value] ?? listed([value])}`,
      ];
    }
    case "pause": {
      const end = Number(after.until_s?.[0] ?? 0) * 1000;
      return end ? ["Paused blocking for", key, `until ${moment(end)}`] : ["Resumed blocking for", key];
    }
    case "blocklist":
      return ofList(row);
    case "blocklist-refresh":
      return verb === "removed" ? undefined : ["Updated list", key];
    case "accepted-upstream":
      return ["Accepted", "an upstream without DNSSEC signatures"];
    case "privacy":
      return [after.is_private?.[0] ? "Made private" : "Made public", displayName(key)];
    case "irreversible":
      return after.what && ["Completed:", String(after.what[0]), "cannot be undone"];
    case "user":
      return [action, key, after.rights ? roleTitle(String(after.rights[0])) : after.hash && "new password"];
    case "group":
      return [action, key, difference(row, "clients")];
    case "device":
      return [action, key, difference(row, "addresses")];
    case "view":
      return [action, key, difference(row, "networks")];
    // A conversion removes the row too, and keeps the zone.
    case "secondary":
      return [verb === "removed" ? "Ended the transfers of" : action, subject];
    default:
      return row.table in NOUNS ? [action, subject] : undefined;
  }
}

/** @param {ChangedRule} rule @param {string | null} group @returns {Phrase} */
export const ofRule = ({ name, device, schedule, effect }, group) => [
  effect ? { blocked: "Blocked", allowed: "Allowed", replaced: "Rewrote" }[effect] : "Removed the rule for",
  name === "*" ? "all domains" : name,
  scopeText({ device, group }) + (schedule ? `, ${scheduleText(schedule)}` : ""),
];

/** @param {ZoneChange} change @returns {Phrase} */
function ofRecords({ origin, what, added, removed, changes, more_changes, is_dnssec, note }) {
  const href = `#zones/${segment(origin)}`;
  if (what !== "edit")
    return [ZONE_VERBS[what] ?? "Changed zone", displayName(origin), "", what === "deleted" ? undefined : href];
  if (is_dnssec) return ["Changed DNSSEC of", displayName(origin), note, href];
  // Each line is a sign and a record in the syntax of zone files.
  const records = changes.map((line) => {
    const [owner, , , ...data] = line.slice(1).trim().split(" ");
    return { sign: line[0], owner, data: data.join(" ") };
  });
  const owner = records[0]?.owner;
  if (!owner || more_changes || records.some((it) => it.owner !== owner || it.sign === "~")) {
    return [
      "Changed zone",
      displayName(origin),
      added + removed ? `${plural(added, "record")} added, ${count(removed)} removed` : note,
      href,
    ];
  }
  const isCheck = records.every((it) => it.data.startsWith("CHECK "));
  const maintained = records.flatMap((it) => /^CHECK "?maintenance=([^"]+)/.exec(it.data)?.[1] ?? []);
  if (maintained.length === records.length && !(added && removed))
    return [
      `${added ? "Started" : "Ended"} the maintenance of`,
      shortList(maintained),
      `for ${displayName(owner)}`,
      "#checks",
    ];
  const [before, after] = ["-", "+"].map((sign) => records.filter((it) => it.sign === sign).map((it) => it.data));
  // A record with a new TTL is removed and added.
  const [old, fresh] = [before.filter((it) => !after.includes(it)), after.filter((it) => !before.includes(it))];
  const values = [old.join(", "), fresh.join(", ")].filter(Boolean).join(" → ");
  const detail = [values, old.length < before.length && "new TTL"].filter(Boolean).join("; ");
  const verb = !removed ? "Added" : !added ? "Deleted" : "Changed";
  return [
    isCheck ? `${verb} the health check of` : verb,
    displayName(owner),
    detail,
    href + queryString({ text: plain(owner) }),
  ];
}

/**
 * The effects of a change. The bookkeeping of the nodes has none.
 * @param {ZoneChange[]} parts
 * @returns {Phrase[]}
 */
export function phrasesOf(parts) {
  // The removal of a group explains that of its filters and rules, so it comes first.
  const rows = parts
    .flatMap((it) => it.rows ?? [])
    .sort((a, b) => Number(b.table === "group") - Number(a.table === "group"));
  const found = [
    ...rows.map(ofRow).filter((it) => it !== undefined),
    ...parts.flatMap((it) => (it.rules ?? []).map((rule) => ofRule(rule, it.group))),
    ...parts.filter((it) => !isOfConfiguration(it)).map(ofRecords),
  ];
  const edit = parts.find((it) => it.what === "edit");
  if (found.length || !edit) return groupBy(found, String).map(([first]) => first);
  if (edit.list) return [["Downloaded list", edit.list]];
  // The history omits the rows of a very large change.
  if (!isByUser(edit) || !(edit.note || edit.set || edit.added + edit.removed)) return [];
  return [edit.is_policy ? ["Changed", "blocking rules"] : ["Changed", "configuration", edit.is_undo ? "" : edit.note]];
}

/** @param {ZoneChange[]} parts */
export const changeTitle = (parts) => phrasesOf(parts)[0]?.slice(0, 2).join(" ") ?? "Changed configuration";

/** The first effects of a change, and the number of the others. @param {ZoneChange[]} parts */
export const wholeTitle = (parts) =>
  shortList(
    phrasesOf(parts).map((it) => it.slice(0, 2).join(" ")),
    3,
  ) || changeTitle(parts);

/** The parts of each change that has an effect. @param {ZoneChange[]} entries */
export const groupChanges = (entries) =>
  groupBy(entries, (it) => it.id ?? `#${it.number}`).filter((parts) => phrasesOf(parts).length > 0);

/** Whether the user can undo a change. @param {ZoneChange[]} parts */
export function isReversible(parts) {
  const isPermitted = (/** @type {ZoneChange} */ it) =>
    it.is_policy
      ? may.editBlocking()
      : it.origin === CATALOG
        ? may.administer()
        : it.what === "edit"
          ? may.editRecords(it.origin)
          : may.editZone(it.origin);
  const isDeletion = parts.some((it) => it.what === "deleted");
  const isConversion = (/** @type {ChangedRow} */ row) =>
    row.table === "secondary" && row.verb === "removed" && !isDeletion;
  // An undo leaves a zone private, and reverts the rest of an import.
  const isPrivacy = (/** @type {ChangedRow} */ row) => row.table === "privacy" && parts.every(isOfConfiguration);
  const isFinal = parts.some(
    (it) =>
      it.is_dnssec ||
      it.rows?.some(
        (row) => ["irreversible", "accepted-upstream"].includes(row.table) || isConversion(row) || isPrivacy(row),
      ),
  );
  return (
    !isFinal &&
    parts.every((it) => isPermitted(it) && !it.is_undone) &&
    parts.some((it) => it.id && !it.list && (isByUser(it) || it.what === "deleted"))
  );
}
