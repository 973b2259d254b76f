/** Pauses of blocking, for all clients or for a group. */

import { get, now, post } from "./api.js";
import { button, dropdown, field, input, select, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { focusOn, html } from "./dom.js";
import { duration, moment, shortList } from "./format.js";
import { banner, paragraph } from "./layout.js";
import { authorised } from "./login.js";
import { scopeText } from "./phrases.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { BlockingReport, PauseReport } from "./types" */

const LENGTHS = { "1m": "1 minute", "10m": "10 minutes", "1h": "1 hour", "1d": "1 day" };

/** @typedef {Pick<PauseReport, "group" | "ungrouped">} PausedClients */

/** @param {PausedClients} clients @param {string} [time] ends the pause by default */
const setPause = ({ group, ungrouped }, time) =>
  save(
    () => post("/v1/pause?wait=all", { group, ungrouped, time }),
    `${time ? "Paused" : "Resumed"} blocking for ${scopeText({ group, ungrouped })}`,
  );

/**
 * Asks for the duration unless it is given. Groups keep their protection unless the user includes them.
 * @param {string | null} group
 * @param {string} [time]
 */
export async function startPause(group, time) {
  const report = /** @type {BlockingReport | null} */ (group ? null : await authorised(() => get("/v1/blocking")));
  const groups = report?.groups.map((it) => it.name) ?? [];
  if (time && !groups.length) return setPause({ group }, time);
  const content = [
    !time &&
      html(
        "div",
        { class: "fields" },
        field("Duration", input({ name: "duration", type: "number", min: 1, value: 30, required: true })),
        field("Unit", select({ m: "Minutes", h: "Hours", d: "Days" }, { name: "unit" })),
      ),
    paragraph("A pause also ends bedtime, blocked services and safe search, and the rules of single devices."),
    groups.length > 0 && toggle(`Also pause the groups: ${shortList(groups)}`, { name: "groups" }),
  ];
  const submit = (/** @type {Values} */ values) =>
    setPause({ group, ungrouped: groups.length > 0 && !values.groups }, time ?? values.duration + values.unit);
  return dialog(group ? `Pause for group ${group}` : "Pause", content, { label: "Pause blocking", submit });
}

/** Switching blocking off opens the Pause menu, and switching it on ends the pause. @param {PauseReport[]} pauses */
export function blockingSwitch(pauses) {
  function openMenu() {
    document.querySelector(".blocking details")?.setAttribute("open", "");
    focusOn(".blocking li button");
  }
  const general = pauses.filter((it) => !it.group);
  async function resume() {
    for (const pause of general) await setPause(pause);
  }
  const lengths = Object.entries(LENGTHS).map(([time, label]) => button(`For ${label}`, () => startPause(null, time)));
  return (
    may.editBlocking() &&
    html(
      "div",
      { class: "blocking" },
      toggle("Blocking", { checked: !general.length }, (isOn) => (isOn ? resume() : openMenu())),
      dropdown("pause", "Pause", [...lengths, button("Custom…", () => startPause(null))]),
    )
  );
}

/** @param {PauseReport[]} pauses */
export const pauseBanners = (pauses) =>
  pauses.map((pause) =>
    banner("warn", {
      title: `Blocking is paused for ${scopeText(pause)}`,
      text: `It resumes in ${duration(pause.until_ms - now())}, at ${moment(pause.until_ms)}.`,
      actions: may.editBlocking() && button("Resume", () => setPause(pause), { subject: `for ${scopeText(pause)}` }),
    }),
  );
