/** Pauses of blocking, for all clients or for a group. */

import { now, post } from "./api.js";
import { button, dropdown, field, input, select, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { focusOn, html } from "./dom.js";
import { duration, moment } from "./format.js";
import { banner } from "./layout.js";
import { scopeText } from "./phrases.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { PauseReport } from "./types" */

const LENGTHS = { "1m": "1 minute", "10m": "10 minutes", "1h": "1 hour", "1d": "1 day" };

/** @param {string | null} group @param {string} [time] ends the pause by default */
const setPause = (group, time) =>
  save(
    () => post("/v1/pause?wait=all", { group, time }),
    `${time ? "Paused" : "Resumed"} blocking for ${scopeText({ group })}`,
  );

/** @param {string | null} group */
export const customPause = (group) =>
  dialog(
    `Pause for ${scopeText({ group })}`,
    html(
      "div",
      { class: "fields" },
      field("Duration", input({ name: "duration", type: "number", min: 1, value: 30, required: true })),
      field("Unit", select({ m: "Minutes", h: "Hours", d: "Days" }, { name: "unit" })),
    ),
    { label: "Pause blocking", submit: (values) => setPause(group, values.duration + values.unit) },
  );

/** Switching blocking off opens the Pause menu, and switching it on ends the pause. @param {PauseReport[]} pauses */
export function blockingSwitch(pauses) {
  function openMenu() {
    document.querySelector(".blocking details")?.setAttribute("open", "");
    focusOn(".blocking li button");
  }
  const lengths = Object.entries(LENGTHS).map(([time, label]) => button(`For ${label}`, () => setPause(null, time)));
  return (
    may.editBlocking() &&
    html(
      "div",
      { class: "blocking" },
      toggle("Blocking", { checked: pauses.every((it) => it.group) }, (isOn) => (isOn ? setPause(null) : openMenu())),
      dropdown("pause", "Pause", [...lengths, button("Custom…", () => customPause(null))]),
    )
  );
}

/** @param {PauseReport[]} pauses */
export const pauseBanners = (pauses) =>
  pauses.map(({ group, until_ms }) =>
    banner("warn", {
      title: `Blocking is paused for ${scopeText({ group })}`,
      text: `It resumes in ${duration(until_ms - now())}, at ${moment(until_ms)}.`,
      actions:
        may.editBlocking() && button("Resume", () => setPause(group), { subject: `for ${scopeText({ group })}` }),
    }),
  );
