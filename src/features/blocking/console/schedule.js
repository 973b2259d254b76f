/** Schedules of blocked and allowed names, and the time zone in which the nodes apply them. */

import { get, live, post } from "./api.js";
import { make } from "./dom.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").HoursRequest} Hours */

const SETTING = "resolver.time-zone";

/** The schedule in a form, or none if both fields are empty. Throws if only one is. @param {string} from @param {string} to @returns {Hours | undefined} */
export function typedHours(from, to) {
  const hours = { from: from.trim(), to: to.trim() };
  if (!hours.from && !hours.to) return undefined;
  if (!hours.from || !hours.to) throw new Error(words.needsStartAndEnd);
  return hours;
}

/** A schedule that the API reports, such as `from 20:00 to 07:00 on weekdays`, as a request. @param {string} reported @returns {Hours} */
export function reportedHours(reported) {
  const [, from = "", to = from, days] = /from (\S+)(?: to (\S+))?(?: on (.+))?$/.exec(reported) ?? [];
  return { from, to, days };
}

/** The cluster's time zone, or an empty string if the user may not read the settings. @returns {Promise<string>} */
export const clusterTimeZone = () => get("/v1/settings").then(
  (/** @type {import("./types").SettingsReport} */ report) => report.settings.find(it => it.key === SETTING)?.value?.replace(/["']/g, "") ?? "", () => "");

/** Shows the time zone of schedules. If the browser has another one, an administrator can switch to it. @param {string} zone */
export function timeZoneNote(zone) {
  const local = Intl.DateTimeFormat().resolvedOptions().timeZone;
  const adopt = () => save(() => post("/v1/settings", { key: SETTING, value: [local] }), () => words.schedulesIn(local));
  return make("p", { class: "soft small", id: "time-zone" }, zone && words.schedulesIn(zone),
    zone && zone !== local && [" ", words.browserIn(local), " ", live.session?.is_admin && make("button", { type: "button", onclick: adopt }, words.useTimeZone(local))]);
}
