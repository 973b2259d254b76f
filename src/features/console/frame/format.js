/** Numbers, times and names as people read them. */

// The formats of the browser would take a quarter of a second on a slow phone.
const MONTHS = ["January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November", "December"];
/** @param {number} number */
const two = number => String(number).padStart(2, "0");

/** @param {number} number */
export const count = number => String(number).replace(/\B(?=(\d{3})+$)/g, ",");

/** @param {number} number @param {string} word @param {string} [many] */
export const plural = (number, word, many) => `${count(number)}\u00a0${number === 1 ? word : many ?? `${word}s`}`;

/** A name without its final dot. @param {string} name */
export const plain = name => (name === "." ? name : name.replace(/\.$/, ""));

/** A name with its international labels in Punycode. @param {string} name */
export const toAscii = name => name.replace(/[^.]*[^ -~][^.]*/g, label => (URL.canParse(`http://${label}`) ? new URL(`http://${label}`).hostname : label));

/** An absolute name without the view that qualifies it. @param {string} name */
export const withoutView = name => name.replace(/(^|\.)@[\w-]+\.$/, ".");

/** A name for sentences: without its final dot, and with its view in words. @param {string} name */
export const titled = name => plain(name).replace(/\.?@([\w-]+)$/, " in the view $1");

/** A name within a zone, as people write it there. @param {string} name @param {string} zone */
export function within(name, zone) {
  if (name === zone) return "@";
  const above = zone === "." ? "." : `.${zone}`;
  return name.endsWith(above) && name !== above ? name.slice(0, -above.length) : name;
}

/** A valid name for a list or a group that is derived from a text and is not taken yet. @param {string} source @param {{ name: string }[]} taken @param {string} fallback */
export function freeName(source, taken, fallback) {
  const stem = source.toLowerCase().replace(/[^a-z0-9-]+/g, "-").slice(0, 40).replace(/^-+|-+$/g, "") || fallback;
  const names = new Set(taken.map(it => it.name));
  let name = stem;
  for (let number = 2; names.has(name); number++) name = `${stem}-${number}`;
  return name;
}

/** A client of a group. A single address has no prefix length, but an IPv6 /32 is a network. @param {string} network */
export const shortClient = network => network.replace(network.includes(":") ? /\/128$/ : /\/32$/, "");

/** A part of a path. Browsers drop a dot that stands alone. @param {string} name */
export const path = name => (name === "." ? "@" : encodeURIComponent(name).replace(/\./g, "%2E"));

/** @param {number | null | undefined} us */
export function took(us) {
  if (us === null || us === undefined) return "–";
  const ms = us / 1000;
  return `${ms < 10 ? ms.toFixed(1) : count(Math.round(ms))}\u00a0ms`;
}

/** @param {number} ms */
export function clock(ms) {
  const date = new Date(ms);
  return `${two(date.getHours())}:${two(date.getMinutes())}`;
}
/** @param {number} ms */
export const second = ms => `${clock(ms)}:${two(new Date(ms).getSeconds())}`;

/** @param {number} ms */
export function dateOf(ms) {
  const date = new Date(ms);
  return `${date.getDate()} ${MONTHS[date.getMonth()]}`;
}

/** @param {number} ms @param {number} now */
export function dayOf(ms, now) {
  const days = Math.round((new Date(now).setHours(0, 0, 0, 0) - new Date(ms).setHours(0, 0, 0, 0)) / 86400000);
  return days <= 0 ? "Today" : days === 1 ? "Yesterday" : dateOf(ms);
}

/** @param {number} ms @param {number} now */
export function ago(ms, now) {
  const seconds = Math.max(0, Math.round((now - ms) / 1000));
  if (seconds < 2) return "just now";
  if (seconds < 60) return `${seconds}\u00a0s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)}\u00a0min ago`;
  const date = dayOf(ms, now);
  return date === "Today" ? `${clock(ms)} today` : date === "Yesterday" ? "yesterday" : date;
}

/** A round number that is at least this one, for the top of a scale. @param {number} most */
export function scale(most) {
  const power = 10 ** Math.floor(Math.log10(Math.max(most, 1)));
  return [1, 2, 3, 5, 10].map(step => step * power).find(step => step >= most) ?? most;
}

/** A time of day, with the date unless it is today. @param {number} ms @param {number} now */
export function moment(ms, now) {
  const [year, isToday] = [new Date(ms).getFullYear(), new Date(ms).toDateString() === new Date(now).toDateString()];
  return isToday ? clock(ms) : `${dateOf(ms)}${year === new Date(now).getFullYear() ? "" : ` ${year}`}, ${clock(ms)}`;
}

/** The time that is left, as on a timer. @param {number} ms */
export function countdown(ms) {
  const seconds = Math.max(0, Math.ceil(ms / 1000));
  const [hours, minutes] = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60];
  return hours >= 48 ? `${Math.floor(hours / 24)}\u00a0days` : `${hours ? `${hours}:${two(minutes)}` : minutes}:${two(seconds % 60)}`;
}

/** @param {import("./types").HoursRequest} schedule */
export function scheduleText({ from, to, days }) {
  const named = { "mon,tue,wed,thu,fri": "weekdays", "sat,sun": "weekends" }[days ?? ""] ?? days?.replace(/\b\w/g, letter => letter.toUpperCase()).replaceAll(",", ", ");
  return `${from === "00:00" && to === from ? "all day" : `from ${from} to ${to}`}${named ? ` on ${named}` : ""}`;
}
