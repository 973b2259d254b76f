/** Schedules of blocked and allowed names, and the time zone in which the nodes apply them. */

import { get, live, post } from "./api.js";
import { make } from "./dom.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").HoursRequest} Hours */

const SETTING = "resolver.time-zone";

/** The schedule in a form, or none if it is empty. Days alone mean all day. Throws if it has only one time. @param {string} from @param {string} to @param {string} days @returns {Hours | undefined} */
export function typedHours(from, to, days) {
  const hours = { from: from.trim(), to: to.trim(), days: days || null };
  if (!hours.from && !hours.to) return days ? { from: "00:00", to: "00:00", days } : undefined;
  if (!hours.from || !hours.to) throw new Error(words.needsStartAndEnd);
  return hours;
}

export const browserTimeZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;
/** Gives the cluster the browser's time zone. */
export const useTimeZone = () => save(() => post("/v1/settings", { key: SETTING, value: [browserTimeZone()] }), () => words.schedulesIn(browserTimeZone()));

/** The cluster's time zone, or an empty string if the user may not read the settings. @returns {Promise<string>} */
export const clusterTimeZone = () => get("/v1/settings").then(
  (/** @type {import("./types").SettingsReport} */ report) => report.settings.find(it => it.key === SETTING)?.value?.replace(/["']/g, "") ?? "", () => "");

/** Shows the time zone of schedules. If the browser has another one, an administrator can switch to it. @param {string} zone */
export function timeZoneNote(zone) {
  const local = browserTimeZone();
  return make("p", { class: "soft small", id: "time-zone" }, zone && words.schedulesIn(zone),
    zone && zone !== local && [" ", words.browserIn(local), " ", live.session?.is_admin && make("button", { type: "button", onclick: useTimeZone }, words.useTimeZone(local))]);
}
