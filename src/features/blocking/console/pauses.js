/** Pauses of blocking, for all clients or for a group. */

import { now, post } from "./api.js";
import { button } from "./controls.js";
import { make } from "./dom.js";
import { countdown, moment } from "./format.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** A sentence about a pause, with a button that ends it. @param {import("./types").PauseReport} pause @param {boolean} mayEnd */
export function pauseNote({ group, until_ms }, mayEnd) {
  const whom = group ?? words.everybody;
  const end = () => save(() => post("/v1/pause?wait=all", { group }), () => words.pauseEnded(whom));
  return make("span", { "data-key": `pause ${group ?? ""}` }, words.pausedUntil(whom, moment(until_ms, now())), " (",
    make("span", { role: "timer", "data-until": until_ms }, countdown(until_ms - now())), " left). ", mayEnd && [button(words.endPause, end, `${words.for} ${whom}`), ". "]);
}

setInterval(() => {
  for (const timer of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-until]"))) timer.textContent = countdown(Number(timer.dataset.until) - now());
}, 1000);
