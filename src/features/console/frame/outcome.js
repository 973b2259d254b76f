/** Words the outcome of a change, or of its dry run. Toasts and previews show no other form of it. */

import { live } from "./api.js";
import { displayName, shortList } from "./format.js";
import { banner, nodeText } from "./layout.js";
import { nodesOf } from "./nodes.js";
import { authorOf } from "./phrases.js";

/** @import { ChangedSet, ContestedEdit, Edited } from "./types" */

/** @typedef {string | false | null | undefined | Notes[]} Notes */
/**
 * The fields of the other responses, and the nodes that the headers list as missing.
 * @typedef {{ record_warnings?: string[], warning?: string | null, unconfirmed?: string }} OtherOutcome
 */
/** @typedef {Partial<Edited & ChangedSet> & OtherOutcome} Outcome */

/** The most conflicts that are described for one zone. */
const MAX_CONFLICTS = 3;
/** Marks a field that is not a note: it identifies the change, repeats another field, or is in a summary or a diff. */
const NO_NOTE = () => null;

/** @param {ContestedEdit} conflict */
function conflictNote({ rrset, other, by }) {
  const [[name, type], values] = [rrset.split(" "), other.map((record) => record.split(" ").slice(4).join(" "))];
  const action = values.length ? `set it to ${shortList(values)}` : "deleted it";
  return `Conflict in ${displayName(name)} ${type}: ${authorOf(by)} on ${by.node} ${action} at the same time. Choose the value to keep on the zone’s page.`;
}

/** @param {string} nodes */
const missingNote = (nodes) => nodes && `Not confirmed by ${nodes}. The change applies there once contact is restored.`;

/**
 * The notes for each field. A new field of the API fails the type check until it is listed here.
 * @type {Record<keyof Edited | keyof ChangedSet | keyof OtherOutcome, (outcome: Outcome) => Notes>}
 */
const FIELDS = {
  contested: ({ contested = [] }) => [
    contested.slice(0, MAX_CONFLICTS).map(conflictNote),
    contested.length > MAX_CONFLICTS && `The zone’s page has all ${contested.length} conflicts.`,
  ],
  overtaken: ({ overtaken, origin = "" }) =>
    overtaken &&
    `Another node stored other content for ${displayName(origin)} at the same time. One version is served.`,
  served: ({ served, changed, dry_run }) =>
    served === false && changed && !dry_run && "This node has stored the change, but does not serve it yet.",
  held: ({ held }) => held && `The file of ${displayName(held.origin)} on ${held.node} is not applied: ${held.reason}`,
  unsettled: ({ unsettled = [] }) =>
    unsettled.length > 0 && `A saved zone file on ${shortList(unsettled)} may not be applied yet.`,
  stays: ({ stays = [] }) => stays.length > 0 && `Changed later, and therefore kept: ${shortList(stays)}.`,
  warnings: (it) => it.warnings,
  record_warnings: (it) => it.record_warnings,
  warning: (it) => it.warning,
  // The conversion of a catalog zone lists its member zones under this name.
  members: ({ members }) => members?.pending && missingNote([...members.pending, ...members.down].join(", ")),
  unconfirmed: ({ unconfirmed = "" }) => missingNote(unconfirmed),
  zones: ({ zones = [] }) => zones.map(outcomeNotes),
  alone: NO_NOTE,
  changed: NO_NOTE,
  changes: NO_NOTE,
  created: NO_NOTE,
  diagnostics: NO_NOTE,
  dry_run: NO_NOTE,
  message: NO_NOTE,
  origin: NO_NOTE,
  repeated: NO_NOTE,
  rows: NO_NOTE,
  serial: NO_NOTE,
  set: NO_NOTE,
  spread: NO_NOTE,
};

/** @param {Notes} notes @returns {string[]} */
const flat = (notes) => (Array.isArray(notes) ? notes.flatMap(flat) : notes ? [notes] : []);

/** Everything in an outcome that differs from a plain success. @param {Outcome} outcome @returns {string[]} */
export const outcomeNotes = (outcome) => [...new Set(flat(Object.values(FIELDS).map((notesOf) => notesOf(outcome))))];

/** The same for a preview. @param {Outcome} outcome */
export const outcomeBanners = (outcome) => outcomeNotes(outcome).map((it) => banner("warn", { text: nodeText(it) }));

/** @param {string} action what was done, without a full stop @param {Outcome} outcome */
export function outcomeSummary(action, outcome) {
  const parts = [outcome, ...(outcome.zones ?? [])];
  if (outcome.changed === false) return `${action}. Nothing had to change.`;
  if (parts.some((it) => it.overtaken || it.contested?.length)) return `${action}, with a conflict.`;
  const spreads = parts.flatMap((it) => it.spread ?? []);
  // The outcome does not count stopped nodes.
  const total = Math.max(...spreads.map((it) => it.live), live.state ? nodesOf(live.state).length : 0);
  const seen = Math.min(...spreads.map((it) => it.seen));
  return spreads.length && total > 1 ? `${action}. Saved on ${seen} of ${total} nodes.` : `${action}.`;
}
