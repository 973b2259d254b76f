/** Exports the query log as CSV. */

import { get } from "./api.js";
import { saveFile } from "./dom.js";
import { plural } from "./format.js";
import { notify } from "./save.js";

/** @import { QueriesReport, QueryLine } from "./types" */

/** The most queries that the API returns at once. */
const MAX_PAGE = 1000;

/** A cell that no spreadsheet takes for a formula. @param {unknown} value */
const cell = (value) =>
  `"${String(value ?? "")
    .replace(/^[=+\-@\t\r]/, "'$&")
    .replaceAll('"', '""')}"`;

/** @param {QueryLine} it */
const row = (it) =>
  [
    new Date(it.at_ms).toISOString(),
    it.count,
    it.device ?? it.client,
    it.name,
    it.rtype,
    it.rcode,
    it.source,
    it.node,
    it.addresses.join(" "),
  ]
    .map(cell)
    .join(",");

/** Exports all queries that match, not only those that are shown. @param {Record<string, unknown>} filter */
export async function exportQueries(filter) {
  const [parts, problems] = [["time,count,client,name,type,answer,source,node,addresses"], new Set()];
  let total = 0;
  for (let until = filter.until; until !== null;) {
    /** @type {QueriesReport} */
    const page = await get("/v1/queries", { ...filter, until, limit: MAX_PAGE });
    parts.push(page.queries.map((it) => `\r\n${row(it)}`).join(""));
    for (const { node, problem } of page.nodes)
      if (problem) problems.add(`Queries of ${node} may be missing: ${problem}`);
    total += page.queries.reduce((sum, it) => sum + it.count, 0);
    until = page.older;
    notify(`${until === null ? "Exported" : "Exporting"} ${plural(total, "query", "queries")}.`, [...problems]);
  }
  saveFile("queries.csv", parts);
}
