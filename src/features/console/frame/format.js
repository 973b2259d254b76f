/** Formats numbers, times and names. `Intl` would take a quarter of a second to start on a slow phone. */

import { now } from "./api.js";

/** @import { HoursRequest } from "./types" */

export const MINUTE = 60000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;
const MONTHS = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/** @param {number} number */
const two = (number) => String(number).padStart(2, "0");

/** @param {number} number */
export const count = (number) => String(number).replace(/\B(?=(\d{3})+$)/g, ",");

/** @param {number} number @param {string} one @param {string} [many] */
export const plural = (number, one, many = `${one}s`) => `${count(number)} ${number === 1 ? one : many}`;

/** @param {number} part @param {number} total */
export const percent = (part, total) => (total ? (100 * part) / total : 0).toFixed(1);

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** The first items, and the number of the others. @param {string[]} items */
export const shortList = (items, limit = 5) =>
  items.slice(0, limit).join(", ") + (items.length > limit ? ` and ${count(items.length - limit)} more` : "");

/** A name without its trailing dot. @param {string} name */
export const plain = (name) => (name === "." ? name : name.replace(/\.$/, ""));

/** An absolute name without the view that qualifies it. @param {string} name */
export const withoutView = (name) => name.replace(/(^|\.)@[\w-]+\.$/, ".");

/** Such as "corp.example (view inside)". @param {string} name */
export const displayName = (name) => plain(name).replace(/\.?@([\w-]+)$/, " (view $1)");

/**
 * A name relative to a zone, if it is in that zone.
 * @param {string} name
 * @param {string} zone
 */
export function relativeName(name, zone) {
  const suffix = zone === "." ? "." : `.${zone}`;
  return name === zone ? "@" : name.endsWith(suffix) ? name.slice(0, -suffix.length) : name;
}

/** A network without its prefix length if it is a single address. @param {string} network */
export const shortNetwork = (network) => network.replace(network.includes(":") ? /\/128$/ : /\/32$/, "");

/** A socket address without its port. @param {string} address */
export const hostOf = (address) => address.replace(/:\d+$/, "");

/** A name as a segment of a URL. Browsers drop a segment that is a dot. @param {string} name */
export const segment = (name) => (name === "." ? "@" : encodeURIComponent(name).replace(/\./g, "%2E"));

/** @param {number} us */
export const milliseconds = (us) =>
  us < 50 ? "<0.1" : us < 10000 ? (us / 1000).toFixed(1) : count(Math.round(us / 1000));

/** @param {number | null | undefined} us */
export const latency = (us) => (typeof us === "number" ? `${milliseconds(us)} ms` : "–");

/** @param {number} ms */
export const clock = (ms) => `${two(new Date(ms).getHours())}:${two(new Date(ms).getMinutes())}`;

/** @param {number} ms */
export const clockWithSeconds = (ms) => `${clock(ms)}:${two(new Date(ms).getSeconds())}`;

/** @param {number} ms */
export const isToday = (ms) => new Date(ms).toDateString() === new Date(now()).toDateString();

/** @param {number} ms */
export function dateOf(ms) {
  const date = new Date(ms);
  const year = date.getFullYear() === new Date(now()).getFullYear() ? "" : ` ${date.getFullYear()}`;
  return `${date.getDate()} ${MONTHS[date.getMonth()]}${year}`;
}

/** A time of day, with the date unless it is today. @param {number} ms */
export const moment = (ms) => (isToday(ms) ? clock(ms) : `${dateOf(ms)}, ${clock(ms)}`);

/** @param {number} ms */
export function duration(ms) {
  if (ms < MINUTE) return `${Math.max(0, Math.round(ms / 1000))} s`;
  if (ms < 2 * HOUR) return `${Math.round(ms / MINUTE)} min`;
  return ms < 2 * DAY ? `${Math.round(ms / HOUR)} h` : `${Math.round(ms / DAY)} days`;
}

/** @param {number} ms */
export const ago = (ms) => (now() - ms < 2000 ? "just now" : `${duration(now() - ms)} ago`);

/** @param {HoursRequest} schedule */
export function scheduleText({ from, to, days }) {
  const named =
    { "mon,tue,wed,thu,fri": "weekdays", "sat,sun": "weekends" }[days ?? ""] ??
    days?.split(",").map(capitalised).join(", ");
  return `${from === "00:00" && to === from ? "all day" : `${from} to ${to}`}${named ? ` on ${named}` : ""}`;
}

/**
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string} keyOf
 * @returns {T[][]}
 */
export function groupBy(items, keyOf) {
  const groups = new Map(items.map((item) => [keyOf(item), /** @type {T[]} */ ([])]));
  for (const item of items) groups.get(keyOf(item))?.push(item);
  return [...groups.values()];
}
