/** Pauses of blocking, for all clients or for a group. */

import { now, post } from "./api.js";
import { make, unseen } from "./dom.js";
import { clock, dateOf } from "./format.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {{ group: string, until_ms: number }} Pause The group is empty for all clients. */

/** The pauses in the summary of the status, or in the report about blocking. The API has them only as text. @param {string} reported @returns {Pause[]} */
export const pausesIn = reported =>
  [...reported.matchAll(/nothing is blocked(?: for the group (\S+))? until ([\dT:-]+Z)/g)].map(([, group = "", end]) => ({ group, until_ms: Date.parse(end) }));

/** A sentence about a pause, with a button that ends it. @param {Pause} pause @param {boolean} mayEnd */
export function pauseNote({ group, until_ms }, mayEnd) {
  const until = dateOf(until_ms) === dateOf(now()) ? clock(until_ms) : `${dateOf(until_ms)}, ${clock(until_ms)}`;
  const end = () => save(() => post("/v1/pause?wait=all", { group: group || null }), () => words.pauseEnded(group || words.everybody));
  return make("span", { "data-key": `pause ${group}` }, words.pausedUntil(group || words.everybody, until), " ",
    mayEnd && [make("button", { type: "button", onclick: end }, words.endPause, unseen(`${words.for} ${group || words.everybody}`)), ". "]);
}
