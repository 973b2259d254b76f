/** Exports the query log as CSV. */

import { get } from "./api.js";
import { saveFile } from "./dom.js";
import { plural } from "./format.js";
import { notify } from "./save.js";
import { coverageNote } from "./statistics.js";

/** @import { QueriesReport, QueryLine } from "./types" */

/** The most queries that the API returns at once. */
const MAX_PAGE = 1000;

/** A cell that no spreadsheet takes for a formula. @param {unknown} value */
const cell = (value) =>
  `"${String(value ?? "")
    .replace(/^[=+\-@\t\r]/, "'$&")
    .replaceAll('"', '""')}"`;

/** The columns of `grapevine query list --csv`. @type {Record<string, (query: QueryLine) => unknown>} */
const COLUMNS = {
  time: (it) => new Date(it.at_ms).toISOString(),
  count: (it) => it.count,
  client: (it) => it.client,
  device: (it) => it.device,
  name: (it) => it.unicode_name ?? it.name,
  type: (it) => it.rtype,
  answer: (it) => it.rcode,
  from: (it) => it.from,
  source: (it) => it.source,
  microseconds: (it) => it.took_us,
  node: (it) => it.node,
  addresses: (it) => it.addresses.join(" "),
};

/** @param {unknown[]} values */
const row = (values) => `${values.map(cell).join(",")}\r\n`;

/** Exports all queries that match, not only those that are shown. @param {Record<string, unknown>} filter */
export async function exportQueries(filter) {
  const [parts, problems] = [[row(Object.keys(COLUMNS))], new Set()];
  let total = 0;
  for (let until = filter.until; until !== null;) {
    /** @type {QueriesReport} */
    const page = await get("/v1/queries", { ...filter, until, limit: MAX_PAGE });
    parts.push(page.queries.map((it) => row(Object.values(COLUMNS).map((valueOf) => valueOf(it)))).join(""));
    for (const log of page.nodes) if (log.problem || log.missing.length) problems.add(coverageNote(log));
    total += page.queries.reduce((sum, it) => sum + it.count, 0);
    until = page.older;
    notify(`${until === null ? "Exported" : "Exporting"} ${plural(total, "query", "queries")}.`, [...problems]);
  }
  saveFile("queries.csv", parts);
}
