/** What happened, the newest first, each with the way back. */

import { get, now, post, query } from "./api.js";
import { bold, draw, make, prose, unseen } from "./dom.js";
import { clock, dayOf, path, plain } from "./format.js";
import { act, confirm, refuse } from "./login.js";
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
const author = change => (change.who || (isByPerson(change) ? words.somebody : words.theNodes)).replace(/^token /, "");

/** The names in the records of a change. @param {Change} change */
function namesIn(change) {
  const names = change.changes.map(line => line.replace(/^[-+~] ?/, "").split(" ")[0]);
  return [...new Set(names)];
}

/** @param {string} zone */
const linkTo = zone => make("a", { href: `#zones/${path(zone)}` }, plain(zone));

/** Whether a zone says what is blocked. @param {string} zone */
export const isPolicy = zone => zone === "rpz." || /^[^.]+\.(group|list)\.$/.test(zone);

/** What a change of a policy zone does, in the words of people. @param {Change} change @returns {string[]} */
function decisions(change) {
  const zone = `.${change.origin}`;
  /** @type {Map<string, string>} */
  const found = new Map();
  for (const line of change.changes) {
    const [, sign, owner, data] = /^([-+~]) ?(\S+) (?:\d+ )?IN CNAME (\S+)/.exec(line) ?? [];
    if (!owner) continue;
    const name = owner.replace(/^\*\./, "").slice(0, -zone.length);
    const verb = sign === "-" ? "left" : data === "rpz-passthru." ? "allowed" : "blocked";
    if (verb !== "left" || !found.has(name)) found.set(name, verb);
  }
  const group = /^([^.]+)\.group\.$/.exec(change.origin)?.[1];
  return [...found].map(([name, verb]) => words.decisionAbout[verb](name, group));
}

/** A change in a sentence. @param {Change} change @returns {import("./dom.js").One[]} */
export function sentence(change) {
  const who = bold(author(change));
  if (change.origin === CATALOG) return words.decidedThat(who, change.note || words.aDecision);
  if (isPolicy(change.origin) && change.what === "edit") {
    const said = decisions(change);
    return [who, " ", make("a", { href: "#blocking" }, said.length ? said.slice(0, 3).join(", ") : change.note || words.aDecision),
      said.length + change.more_changes / 2 > 3 ? `, ${words.andMore}` : ""];
  }
  const zone = linkTo(change.origin);
  if (change.what === "created") return words.createdZone(who, zone);
  if (change.what === "deleted") return words.deletedZone(who, plain(change.origin));
  if (change.what !== "edit") return [zone, ` ${words.whatElse[change.what] ?? change.what}`];
  const names = namesIn(change);
  const one = names.length === 1 && !change.more_changes ? make("a", { href: `#zones/${path(change.origin)}?text=${encodeURIComponent(plain(names[0]))}` }, plain(names[0])) : null;
  const said = change.note ? [" – ", change.note] : [];
  if (!change.removed) return [...(one ? words.addedOne(who, one) : words.addedTo(who, change.added, zone)), ...said];
  if (!change.added) return [...(one ? words.removedOne(who, one) : words.removedFrom(who, change.removed, zone)), ...said];
  return [...(one ? words.changedOne(who, one) : words.changedZone(who, zone, change.added, change.removed)), ...said];
}

/** Records with the signs before them. @param {string[]} lines @param {number} [more] */
export const difference = (lines, more = 0) =>
  make("div", { class: "diff" },
    lines.map(line => make("span", { class: line[0] === "-" ? "minus" : line[0] === "+" ? "plus" : "" }, line.replace(/^[-+] ?/, ""))),
    more > 0 && make("span", { class: "soft" }, words.furtherRecords(more)));

/** Whether a change can be taken back here. @param {Change} change */
const hasWayBack = change =>
  change.set || change.what === "deleted" || (change.what === "edit" && isByPerson(change)) || (change.what === "created" && isByPerson(change));

/** Undoes a change, whatever it was. @param {Change} change */
export async function undoChange(change) {
  const isCreation = change.what === "created" && !change.set;
  if (isCreation && !(await confirm(words.deleteCreated(plain(change.origin)), words.deleteIt))) return;
  try {
    const done = await act(isAccepted =>
      isCreation ? post(`/v1/zones/${path(change.origin)}/delete`) : post("/v1/undo", { id: change.id, accept_loss: isAccepted }));
    if (done === undefined) return;
    say([words.takenBack, " ", sentence(change), ".", (done?.warnings ?? []).map((/** @type {string} */ warning) => [" ", ...prose(warning)])]);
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
    make("div", {}, make("p", {}, sentence(change)), change.changes.length > 0 && !isPolicy(change.origin) && difference(change.changes, change.more_changes)),
    make("div", { class: "actions" }, hasWayBack(change) &&
      make("button", { type: "button", onclick: () => undoChange(change) }, words.undo, unseen(make("span", {}, sentence(change)).textContent))));
}

/** Changes with a line before each day. @param {Change[]} changes */
export function diary(changes) {
  /** @type {HTMLElement[]} */
  const items = [];
  let last = "Today";
  for (const change of changes) {
    const day = dayOf(change.at_ms, now());
    if (day !== last) items.push(make("li", { class: "day", "data-key": day }, day));
    last = day;
    items.push(entry(change));
  }
  return make("ol", { class: "diary" }, items);
}

/** The changes before one. @param {Record<string, string | number | undefined>} wanted @returns {Promise<Change[]>} */
export const older = wanted => get(`/v1/changes${query(wanted)}`);
