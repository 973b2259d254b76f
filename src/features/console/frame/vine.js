/** Drawings: the cluster as a bunch, traffic above a vine with the events below it, and bars of queries. */

import { draw, make } from "./dom.js";
import { clock, count, scale } from "./format.js";
import { words } from "./words.js";

/** @typedef {{ from_ms: number, queries: number, blocked: number }} Part */
/** @typedef {{ at_ms: number, isPerson: boolean, said: string, href: string }} Event */

const HOUR = 3600000;
/** The most grapes that hang at one place. */
const MOST = 6;
/** Where the grapes of a bunch hang. */
const PLACES = [[0, 16], [-11, 16], [11, 16], [-5.5, 25.6], [5.5, 25.6], [0, 35.2]];

/** One grape for each node, and no more than six: those in trouble come first. @param {("well" | "late" | "away")[]} nodes */
export function mark(nodes) {
  const order = { away: 0, late: 1, well: 2 };
  const shown = [...nodes].sort((a, b) => order[a] - order[b]).slice(0, 6);
  const top = shown.length < 4 ? 15 : 7;
  const places = [[5, top], [16, top], [27, top], [10.5, 17], [21.5, 17], [16, 26]];
  const form = { well: "grape", late: "grape late", away: "grape away" };
  return draw("svg", { viewBox: "0 0 32 31", "aria-hidden": "true" },
    shown.map((node, index) => draw("circle", { class: form[node], cx: places[index][0], cy: places[index][1], r: node === "well" ? 4.6 : 3.8 })));
}

/** Times that people look for. @param {number} from @param {number} until */
function ticks(from, until) {
  const step = until - from > 6 * HOUR ? 4 * HOUR : until - from > 2 * HOUR ? HOUR : HOUR / 4;
  // Local midnight, so that the times are round ones.
  const midnight = new Date(from).setHours(0, 0, 0, 0);
  const found = [];
  for (let at = midnight; at < until; at += step) if (at > from + step / 8) found.push(at);
  return found;
}

/** Traffic, and what happened in the meantime. @param {Part[]} traffic @param {Event[]} events @param {number} from @param {number} now */
export function vine(traffic, events, from, now) {
  /** @param {number} at */
  const x = at => Math.min(100, Math.max(0, ((at - from) / (now - from)) * 100));
  const top = scale(Math.max(1, ...traffic.map(part => part.queries)));
  /** @param {(part: Part) => number} height */
  const line = height => traffic.map(part => `${(x(part.from_ms) * 2.88).toFixed(1)},${(100 - (height(part) / top) * 100).toFixed(1)}`).join(" L");
  const [first, last] = [traffic[0], traffic.at(-1)].map(part => (x(part?.from_ms ?? 0) * 2.88).toFixed(1));
  const shapes = traffic.length > 1 ? [
    draw("path", { class: "all", d: `M${first},100 L${line(part => part.queries)} L${last},100 Z` }),
    draw("path", { class: "edge", d: `M${line(part => part.queries)}` }),
    draw("path", { class: "part", d: `M${first},100 L${line(part => part.blocked)} L${last},100 Z` }),
  ] : [];
  const unit = shapes.length && traffic[1].from_ms - traffic[0].from_ms < HOUR ? words.aMinute : words.anHour;
  const height = shapes.length ? 132 : 24;
  const stem = height + 18;
  /** @type {Map<number, Event[]>} */
  const bunches = new Map();
  for (const event of events) {
    const place = Math.round(x(event.at_ms) / 2) * 2;
    bunches.set(place, [...(bunches.get(place) ?? []), event]);
  }
  const grapes = [...bunches].map(([place, found]) => draw("svg", { x: `${Math.min(98.6, Math.max(1.4, place))}%`, y: stem, overflow: "visible" },
    draw("path", { class: "stalk", d: "M0,0q3,5 0,10" }),
    found.slice(0, MOST).map((event, index) => draw("a", { href: event.href, tabindex: -1 },
      draw("title", {}, `${clock(event.at_ms)} ${event.said}${found.length > MOST && index === MOST - 1 ? `, ${words.andMore(found.length - MOST)}` : ""}`),
      draw("circle", { class: event.isPerson ? "grape" : "grape ring", cx: PLACES[index][0], cy: PLACES[index][1], r: event.isPerson ? 5.3 : 4.3 })))));
  return draw("svg", { height: stem + 66, "aria-hidden": "true" },
    shapes.length > 0 && draw("line", { class: "tick", x1: 0, x2: "100%", y1: 18, y2: 18 }),
    ticks(from, now).map((at, index) => [
      draw("line", { class: "tick", x1: `${x(at)}%`, x2: `${x(at)}%`, y1: 18, y2: stem }),
      draw("text", { x: `${x(at)}%`, y: stem + 62, "text-anchor": "middle", class: index % 2 ? "wide-only" : null }, clock(at)),
    ]),
    draw("svg", { viewBox: "0 0 288 100", preserveAspectRatio: "none", y: 18, width: "100%", height }, shapes),
    shapes.length > 0 && draw("text", { x: 0, y: 12 }, `${count(top)} ${unit}`),
    draw("line", { class: "stem", x1: 0, x2: "100%", y1: stem, y2: stem }), grapes);
}

/** Queries in parts of the time. @param {Part[]} traffic */
export function bars(traffic) {
  const top = Math.max(1, ...traffic.map(part => part.queries));
  const width = 600 / Math.max(traffic.length, 1);
  /** @param {string} form @param {number} index @param {number} queries */
  const bar = (form, index, queries) => {
    const height = (queries / top) * 60;
    return draw("rect", { class: form, x: index * width, y: 60 - height, width: width * 0.8, height });
  };
  const times = traffic.length ? [traffic[0], traffic[Math.floor(traffic.length / 2)]] : [];
  return draw("svg", { height: 82, "aria-hidden": "true" },
    draw("svg", { viewBox: "0 0 600 60", preserveAspectRatio: "none", width: "100%", height: 60 },
      traffic.map((part, index) => [bar("all", index, part.queries), bar("part", index, part.blocked)])),
    draw("line", { class: "stem", x1: 0, x2: "100%", y1: 60, y2: 60 }),
    times.map((part, index) => draw("text", { x: index ? "50%" : 0, y: 78, "text-anchor": index ? "middle" : "start" }, clock(part.from_ms))));
}

/** The share of the greatest number, as a line below a name. @param {number} part @param {number} all */
export const share = (part, all) =>
  draw("svg", { class: "bar-of", "aria-hidden": "true" }, draw("rect", { width: `${Math.round((part / Math.max(all, 1)) * 100)}%`, height: 3 }));

/** A leaf before the title if all is well. */
export const leaf = () => draw("svg", { class: "leaf", viewBox: "0 0 20 20", role: "img", "aria-label": "Well:" },
  draw("path", { d: "M3,17C2,7 8,2 18,2C18,12 13,18 3,17Z" }), draw("path", { class: "vein", d: "M1,19L12,8" }));

/** Parts that wait for their content. @param {number} rows */
export const waiting = rows => make("table", { class: "rows", "aria-busy": "true" }, make("tbody", {},
  Array.from({ length: rows }, () => make("tr", {}, make("td", {}, make("span", { class: "wait" }, "corp.example.net")), make("td", { class: "number" }, make("span", { class: "wait" }, "1234"))))));
