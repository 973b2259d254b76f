/** The query statistics on the dashboard: totals, the chart and the rankings. */

import { get, now, queryString } from "./api.js";
import { link } from "./controls.js";
import { html, svg } from "./dom.js";
import {
  DAY,
  HOUR,
  MINUTE,
  capitalised,
  clock,
  count,
  dateOf,
  latency,
  milliseconds,
  moment,
  percent,
  plural,
  shortList,
} from "./format.js";
import { card, empty, footer, legend, paragraph, small, soft } from "./layout.js";
import { may } from "./roles.js";

/** @import { CacheCounts, Child, FiguresReport, KeptOnNode, NameCount } from "./types" */

/** @typedef {{ title: string, unit: string, interval: number, bars: number, labelEvery: number }} TimeRange */

/** The nodes add up older statistics by the days of UTC. @type {Record<string, TimeRange>} */
export const RANGES = {
  hour: { title: "1 hour", unit: "minute", interval: MINUTE, bars: 60, labelEvery: 10 },
  day: { title: "24 hours", unit: "hour", interval: HOUR, bars: 24, labelEvery: 3 },
  week: { title: "7 days", unit: "day (UTC)", interval: DAY, bars: 7, labelEvery: 1 },
};
const [BASELINE, HEIGHT, GRID_LINES] = [170, 168, 4];

/** @param {string} name a key of `RANGES` */
export async function loadStatistics(name) {
  const { interval, bars } = RANGES[name];
  const from = (Math.floor(now() / interval) - bars + 1) * interval;
  const report = /** @type {FiguresReport} */ (await get("/v1/figures", { from, interval }));
  const parts = Array.from({ length: bars }, (_, index) => {
    const from_ms = from + index * interval;
    return (
      report.traffic.find((it) => it.from_ms === from_ms) ?? {
        from_ms,
        queries: 0,
        blocked: 0,
        errors: 0,
        cache: null,
        half_us: null,
      }
    );
  });
  return { ...report, name, parts };
}
/** @typedef {Awaited<ReturnType<typeof loadStatistics>>} Statistics */

/** @param {string} title @param {Child} value @param {(number | null)[]} series @param {Child} note */
function tile(title, value, series, note) {
  const peak = Math.max(...series.map(Number)) || 1;
  const points = series.flatMap((it, index) =>
    it === null ? [] : `${(100 * index) / (series.length - 1)},${29 - (28 * it) / peak}`,
  );
  const sparkline = svg(
    "svg",
    { viewBox: "0 0 100 30", preserveAspectRatio: "none", "aria-hidden": "true" },
    svg("polyline", { points: points.join(" ") }),
  );
  return html(
    "section",
    { class: "card tile", "aria-label": title },
    html("h2", {}, title),
    paragraph(value),
    sparkline,
    small(note),
  );
}

/** @param {CacheCounts | null} cache */
const hitRate = (cache) => (cache && cache.hits + cache.misses > 0 ? cache.hits / (cache.hits + cache.misses) : null);

/** @param {Statistics} statistics */
function tiles({ queries, blocked, errors, cache, half_us, most_us, parts }) {
  const [failed, rate] = [`${count(errors)} failed (${percent(errors, queries)}%)`, hitRate(cache)];
  return html(
    "div",
    { class: "tiles", "data-key": "tiles" },
    tile(
      "Queries",
      count(queries),
      parts.map((it) => it.queries),
      errors > queries / 20 ? html("b", { class: "bad-text" }, failed) : failed,
    ),
    tile(
      "Blocked",
      count(blocked),
      parts.map((it) => it.blocked),
      `${percent(blocked, queries)}% of all queries`,
    ),
    tile(
      "Cache hit rate",
      rate === null ? "–" : [percent(rate, 1), soft("%")],
      parts.map((it) => hitRate(it.cache)),
      "Of recursive queries",
    ),
    tile(
      "Response time",
      half_us === null ? "–" : [milliseconds(half_us), soft(" ms")],
      parts.map((it) => it.half_us),
      `Median · p99 ${latency(most_us)}`,
    ),
  );
}

/** The distance between grid lines: a round number. @param {number} peak */
function gridStep(peak) {
  const power = 10 ** Math.floor(Math.log10(Math.max(peak / GRID_LINES, 1)));
  return power * ([1, 2, 3, 5].find((factor) => factor * power * GRID_LINES >= peak) ?? 10);
}

/** @param {Statistics} statistics */
function chart({ name, parts, nodes }) {
  const { unit, interval, bars, labelEvery } = RANGES[name];
  const peak = Math.max(...parts.map((it) => it.queries));
  const [step, width] = [gridStep(peak), 100 / bars];
  const grid = Array.from({ length: GRID_LINES + 1 }, (_, index) => {
    const [y, value] = [BASELINE - (index * HEIGHT) / GRID_LINES, index * step];
    const label = value >= 1e6 ? `${value / 1e6}M` : value >= 1e3 ? `${value / 1e3}k` : value;
    return [
      svg("line", { x1: 0, x2: "100%", y1: y, y2: y }),
      svg("text", { x: -8, y: y + 4, "text-anchor": "end" }, label),
    ];
  });
  const columns = parts.map(({ from_ms, queries, blocked, errors }, index) => {
    const time =
      interval === DAY ? dateOf(from_ms + DAY / 2 + new Date(from_ms).getTimezoneOffset() * MINUTE) : clock(from_ms);
    // A blocked query can have an error as its response.
    const failed = Math.min(errors ?? 0, queries - blocked);
    let y = BASELINE;
    const stack = Object.entries({ blocked, answered: queries - blocked - failed, failed }).map(([style, value]) => {
      const height = (value * HEIGHT) / (step * GRID_LINES);
      y -= height;
      return (
        value > 0 &&
        svg("rect", {
          class: style,
          x: `${(index + 0.14) * width}%`,
          width: `${0.72 * width}%`,
          y,
          height: Math.max(height - 1, 1),
          rx: 2,
        })
      );
    });
    const tick = from_ms / interval / labelEvery;
    return svg(
      "g",
      {},
      svg(
        "title",
        {},
        `${time}: ${plural(queries, "query", "queries")}, ${count(blocked)} blocked, ${count(failed)} failed`,
      ),
      stack,
      Number.isInteger(tick) &&
        svg(
          "text",
          { class: tick % 2 === 1 && "secondary", x: `${(index + 0.5) * width}%`, y: 189, "text-anchor": "middle" },
          time,
        ),
    );
  });
  const since = Math.min(...nodes.flatMap((it) => it.since_ms ?? []));
  const missing = nodes.filter((it) => it.problem || it.missing.length);
  const notes = [
    since > parts[0].from_ms &&
      !parts.some((it) => it.queries && it.from_ms + interval <= since) &&
      `The statistics begin at ${moment(since)}. `,
    ...missing.slice(0, 3).map((it) => `${coverageNote(it)} `),
    missing.length > 3 && `Also incomplete: ${shortList(missing.slice(3).map((it) => it.node))}.`,
  ];
  const aside = legend(
    ["answered", "blocked", "failed"].map((style) => [
      capitalised(style),
      svg("rect", { class: style, width: 12, height: 12, rx: 3 }),
    ]),
  );
  return card(
    `Queries per ${unit}`,
    { aside },
    html(
      "figure",
      { class: "chart" },
      svg("svg", { role: "img", "aria-label": `Up to ${count(peak)} queries per ${unit}` }, grid, columns),
    ),
    notes.some(Boolean) && footer(notes),
  );
}

/**
 * The most frequent names and clients, with links to their queries.
 * @param {FiguresReport} report
 * @param {string} last the period
 * @param {number} [limit]
 */
export function rankings({ names, blocked_names, clients }, last, limit) {
  const devices = clients.map((it) => ({ name: it.device ?? it.client ?? "", queries: it.queries }));
  /** @type {(title: string, entries: NameCount[], key: string, answers?: string) => Child} */
  const ranking = (title, entries, key, answers) => {
    const items = entries
      .slice(0, limit)
      .map(({ name, unicode_name, queries }) =>
        html(
          "li",
          { "data-key": name },
          link(unicode_name ?? (name || "Anonymous"), `#queries${queryString({ [key]: name, answers, last })}`, "clip"),
          html("span", { class: "number soft" }, count(queries)),
          html("i", { style: `--share:${percent(queries, entries[0].queries)}%` }),
        ),
      );
    return card(
      title,
      { aside: limit && link("View all", `#queries${queryString({ last, top: 1 })}`) },
      items.length ? html("ol", { class: answers ? "ranking strong" : "ranking" }, items) : empty("No queries"),
    );
  };
  return html(
    "div",
    { class: "columns three", "data-key": "rankings" },
    ranking("Top domains", names, "name"),
    ranking("Top blocked domains", blocked_names, "name", "blocked"),
    ranking("Top clients", devices, "client"),
  );
}

/** Why the queries of a node are incomplete or have wrong times. @param {KeptOnNode} log */
export const coverageNote = ({ node, problem, missing }) =>
  problem ? `Query log of ${node}: ${problem}.` : `Queries of ${node} are missing: ${missing[0].reason}.`;

/** @param {{ nodes: KeptOnNode[] }} report */
export const isLogged = ({ nodes }) => nodes.some((it) => it.since_ms !== null);

/** @param {Statistics} statistics */
export const statisticsCards = (statistics) =>
  isLogged(statistics)
    ? [tiles(statistics), chart(statistics), rankings(statistics, statistics.name, 5)]
    : card(
        "Statistics",
        {},
        empty(
          "Statistics need the query log, which is off. ",
          may.administer() && link("Set up the query log", "#queries"),
        ),
      );
