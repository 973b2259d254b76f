/** What happened, the newest first, each with the way back. */

import { get, now, post, query } from "./api.js";
import { may } from "./controls.js";
import { advice, bold, draw, make, unseen } from "./dom.js";
import { clock, dayOf, path, plain, titled, withoutView } from "./format.js";
import { act, confirm, refuse } from "./login.js";
import { eventPhrase, listTitle, rowPhrases, rulePhrase } from "./sentences.js";
import { reloadView, say } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").ZoneChange} Change */

/** The catalog stands for decisions about the whole cluster. */
export const CATALOG = "catalog.grapevine.invalid.";

/** A grape: full for what people did, a ring for what the nodes did. @param {boolean} isPerson */
export const grape = isPerson =>
  draw("svg", { class: "dot", viewBox: "-7 -7 14 14", "aria-hidden": "true" },
    draw("circle", { class: isPerson ? "grape" : "grape ring", cx: 0, cy: 0, r: isPerson ? 6 : 5 }));

/** @param {Change} change */
export const isByPerson = change => Boolean(change.via && change.via !== "system");

/** Who made a change: a person, a program with its token, or the nodes. @param {Change} change */
const author = change => ((change.who === "view" && !isByPerson(change) ? "" : change.who) || (isByPerson(change) ? words.somebody : words.theNodes)).replace(/^token /, "");

/** The names in the records of a change. @param {Change} change */
function namesIn(change) {
  const names = change.changes.map(line => line.replace(/^[-+~] ?/, "").split(" ")[0]);
  return [...new Set(names)];
}

/** @param {string} zone */
const linkTo = zone => make("a", { href: `#zones/${path(zone)}` }, titled(zone));

/** Whether a change is about the configuration, and not about the records of a zone. @param {Change} change */
export const isOfConfiguration = change => change.is_policy || change.origin === CATALOG;

/** What a change of the configuration did, as predicates. @param {Change} change */
function phrases(change) {
  const [, name, kind] = /^([^.]+)\.(group|list)\.$/.exec(change.origin) ?? [];
  const found = [...(change.rows ?? []).flatMap(rowPhrases), ...(change.rules ?? []).map(rule => rulePhrase(rule, name))];
  // The zones of lists and groups come and go with their rows.
  if (found.length || change.what !== "edit" || !change.is_policy) return found;
  if (kind === "list") return [`downloaded ${listTitle(name)}`];
  return change.added + change.removed > 0 && !change.set ? [words.changedRules] : [];
}

/**
 * One entry for each change set, without the bookkeeping of the nodes.
 * @param {Change[]} changes
 * @returns {(Change & { parts: Change[] })[]}
 */
export function merged(changes) {
  /** @type {Map<string, Change[]>} */
  const sets = new Map();
  for (const change of changes) {
    const key = isOfConfiguration(change) && change.set ? change.set : `#${change.number}`;
    sets.set(key, [...(sets.get(key) ?? []), change]);
  }
  const isShown = (/** @type {Change} */ it) => !isOfConfiguration(it) || phrases(it).length > 0 || (isByPerson(it) && it.what === "edit" && Boolean(it.note || it.set));
  // A node that has joined later has applied old changes only then.
  const dated = (/** @type {Change} */ it) => ({ ...it, at_ms: Math.min(it.made_ms ?? it.at_ms, it.at_ms) });
  const shown = [...sets.values()].filter(parts => parts.some(isShown));
  return shown.map(parts => ({ ...dated(parts.find(it => it.id && isShown(it)) ?? parts[0]), parts }));
}

/** @param {{ note?: string }} change */
export const noteOf = ({ note }) => (note ? [" – ", note.replace(/^taken back: .*/, "an undo")] : []);

/** A change in a sentence. @param {Change & { parts?: Change[] }} change @returns {import("./dom.js").One[]} */
export function sentence(change) {
  const who = bold(author(change));
  if (isOfConfiguration(change)) {
    // The removal of a group explains that of its filters and rules.
    const said = [...new Set((change.parts ?? [change]).flatMap(phrases))].sort((a, b) => Number(b.includes(" the group ")) - Number(a.includes(" the group ")));
    // Signing has no rows, and a very large change has too many.
    if (!said.length) return change.note && !change.is_policy ? words.decidedThat(who, change.note) : [who, ` ${change.is_policy ? words.changedRules : words.changedConfiguration}`];
    return [who, ` ${said.slice(0, 3).join(", ")}`, said.length > 3 ? `, ${words.andMore(said.length - 3)}` : ""];
  }
  const zone = linkTo(change.origin);
  if (change.what === "created") return words.createdZone(who, zone);
  if (change.what === "deleted") return words.deletedZone(who, titled(change.origin));
  if (change.what !== "edit") return [zone, ` ${words.whatElse[change.what] ?? change.what}`];
  const maintenance = change.changes.length === 1 && /^([-+]) ?(\S+)\s.*\bmaintenance=([\da-f.:]+)/.exec(change.changes[0]);
  if (maintenance) return [who, ` ${maintenance[1] === "+" ? "started" : "ended"} the maintenance of ${maintenance[3]} for ${plain(maintenance[2])}`];
  if (change.added + change.removed === 0 || change.changes.every(line => /^(~ SOA|[-+~] ?\S+\s+(\d+\s+)?(IN\s+)?SOA)\s/.test(line)) && change.changes.length > 0) {
    return [...words.changedOne(who, zone), ...noteOf(change)];
  }
  const names = namesIn(change);
  const one = names.length === 1 && !change.more_changes ? make("a", { href: `#zones/${path(change.origin)}?text=${encodeURIComponent(plain(names[0]))}` }, titled(names[0])) : null;
  const said = noteOf(change);
  if (!change.removed) return [...(one ? words.addedOne(who, one) : words.addedTo(who, change.added, zone)), ...said];
  if (!change.added) return [...(one ? words.removedOne(who, one) : words.removedFrom(who, change.removed, zone)), ...said];
  return [...(one ? words.changedOne(who, one) : words.changedZone(who, zone, change.added, change.removed)), ...said];
}

/** Records with the signs before them. @param {string[]} lines @param {number} [more] */
export const difference = (lines, more = 0) =>
  make("div", { class: "diff" },
    lines.map(line => make("span", { class: line[0] === "-" ? "minus" : line[0] === "+" ? "plus" : "other" }, line.replace(/^[-+] ?/, "").replace(/^(~ )?\S+/, withoutView))),
    more > 0 && make("span", { class: "soft" }, words.furtherRecords(more)));

/** The numbers of all added and removed records, for a difference that may be cut. @param {string[]} lines */
export const tally = lines => `${words.moreAndFewer(lines.filter(line => line[0] === "+").length, lines.filter(line => line[0] === "-").length)}.`;

/** Whether a change can be taken back here. @param {Change} change */
function hasWayBack(change) {
  const isPermitted = change.is_policy ? may.editBlocking() : change.origin === CATALOG ? may.administer()
    : change.what === "edit" ? may.editRecords(change.origin) : may.editZone(change.origin);
  const isReversible = change.set || change.what === "deleted" || (["edit", "created"].includes(change.what) && isByPerson(change));
  return isPermitted && isReversible && !change.origin.endsWith(".list.") && !change.rows?.some(row => row.table === "irreversible");
}

/** Undoes a change, whatever it was. @param {Change} change */
export async function undoChange(change) {
  const isCreation = change.what === "created" && !change.set;
  if (isCreation && !(await confirm(words.deleteCreated(titled(change.origin)), words.deleteIt))) return;
  try {
    const done = await act(isAccepted =>
      isCreation ? post(`/v1/zones/${path(change.origin)}/delete`) : post("/v1/undo", { id: change.id, accept_loss: isAccepted }));
    if (done === undefined) return;
    say([words.takenBack, " ", sentence(change), ".", (done?.warnings ?? []).map((/** @type {string} */ warning) => [" ", advice(warning)])]);
  } catch (error) {
    refuse(error);
  }
  reloadView();
}

/** One change. @param {Change} change */
export function entry(change) {
  const isPerson = isByPerson(change);
  return make("li", { id: `change-${change.number}`, "data-key": change.number },
    make("time", { datetime: new Date(change.at_ms).toISOString() }, clock(change.at_ms)), grape(isPerson),
    make("div", {}, make("p", {}, sentence(change)), change.changes.length > 0 && !isOfConfiguration(change) && difference(change.changes, change.more_changes)),
    make("div", { class: "actions" }, hasWayBack(change) &&
      make("button", { type: "button", onclick: () => undoChange(change) }, words.undo, unseen(make("span", {}, sentence(change)).textContent))));
}

/** @param {import("./types").MemberEvent} event */
const eventEntry = event => make("li", { "data-key": `event ${event.number}` }, make("time", { datetime: new Date(event.at_ms).toISOString() }, clock(event.at_ms)), grape(false),
  make("div", {}, make("p", {}, bold(event.member), ` ${eventPhrase(event)}`)));

/** Changes and the events of members, with a line before each day. @param {Change[]} changes @param {import("./types").MemberEvent[]} [events] @param {number} [limit] */
export function diary(changes, events = [], limit = Infinity) {
  const all = [...merged(changes).map(it => ({ at_ms: it.at_ms, item: () => entry(it) })), ...events.filter(eventPhrase).reverse().map(it => ({ at_ms: it.at_ms, item: () => eventEntry(it) }))];
  /** @type {HTMLElement[]} */
  const items = [];
  let last = "Today";
  for (const { at_ms, item } of all.sort((a, b) => b.at_ms - a.at_ms).slice(0, limit)) {
    const day = dayOf(at_ms, now());
    if (day !== last) items.push(make("li", { class: "day", "data-key": day }, day));
    last = day;
    items.push(item());
  }
  return make("ol", { class: "diary" }, items);
}

/** The changes before one. @param {Record<string, string | number | undefined>} wanted @returns {Promise<Change[]>} */
export const older = wanted => get(`/v1/changes${query(wanted)}`);
