/** The Query log page. */

import { commit, get, live, now, queryString } from "./api.js";
import { button, field, form, iconButton, input, link, run, select, submitButton, toggle } from "./controls.js";
import { html } from "./dom.js";
import { explainQuery, explanationCard } from "./explanation.js";
import { DAY, HOUR, capitalised, count, latency, percent, plain, plural } from "./format.js";
import { clientOf, domainOf } from "./input.js";
import { badge, card, empty, footer, heading, soft, table, timestamp } from "./layout.js";
import { lookUpName } from "./lookup.js";
import { exportQueries } from "./query_export.js";
import { PAGE_ROWS, Resource } from "./resource.js";
import { may } from "./roles.js";
import { rememberFilters } from "./router.js";
import { save } from "./save.js";
import { coverageNote, isLogged, rankings } from "./statistics.js";

/** @import { Values } from "./controls.js" */
/** @import { Attributes } from "./dom.js" */
/** @import { Column, TableRow } from "./layout.js" */
/** @import { Page, Route } from "./router.js" */
/** @import { Child, FiguresReport, QueriesReport, QueryLine } from "./types" */

const POLL_MS = 3000;
/** @type {Record<string, number>} */
const SPANS = { hour: HOUR, day: DAY, week: 7 * DAY, month: 30 * DAY };
const SPAN_TITLES = {
  hour: "Last hour",
  day: "Last 24 hours",
  week: "Last 7 days",
  month: "Last 30 days",
  custom: "Custom…",
};
/** @type {Column[]} */
const COLUMNS = [
  ["Details", "end", 2.4],
  ["Time", "", 5.4],
  ["Domain"],
  ["Type", "secondary", 4.5],
  ["Client", "", 8.3],
  ["Status", "", 7],
  ["Source", "secondary", 11.6],
  ["Latency", "number secondary optional", 5.4],
  ["Node", "secondary optional", 5.2],
];

/** @param {QueryLine} query */
function sourceOf({ cause, source }) {
  switch (cause.kind) {
    case "zone":
      return cause.view ? `View ${cause.view}` : "Zone";
    case "refusal":
      return "Not permitted";
    case "cache":
      return "Cache";
    case "upstream":
      return `Upstream ${cause.address}`;
    case "list":
      return `List ${cause.list}`;
    case "rule":
      return cause.group ? `Rule of group ${cause.group}` : "Custom rule";
    case "policy_zone":
      return `Policy zone ${plain(cause.zone)}`;
    default:
      return capitalised(source);
  }
}

/** @param {QueryLine} query */
function statusOf({ cause, from, rcode }) {
  if ("is_rewrite" in cause && cause.is_rewrite) return badge("accent", "Rewritten");
  if (from === "blocked") return badge("accent", "Blocked");
  return rcode === "NOERROR" ? badge("ok", "Answered") : badge(rcode === "NXDOMAIN" ? "neutral" : "bad", rcode);
}

function setupForm() {
  /** @param {Values} values */
  function submit(values) {
    const changes = Object.entries({ ...values, disk: "true" }).map(([key, value]) => ({
      setting: { key: `queries.${key}`, value: [value] },
    }));
    return save(() => commit(...changes), "Turned on the query log");
  }
  return card(
    "The query log is off",
    {},
    !may.administer()
      ? empty("An administrator can turn it on.")
      : form(
          { class: "fields" },
          submit,
          field(
            "Retention on disk",
            select({ "1d": "1 day", "7d": "7 days", "30d": "30 days" }, { name: "keep", value: "7d" }),
          ),
          field(
            "Client addresses",
            select({ whole: "Full addresses", networks: "Anonymised", none: "Not logged" }, { name: "addresses" }),
          ),
          submitButton("Turn on query log"),
        ),
  );
}

/** The loaded queries. New ones wait, so that they do not move the table. */
class QueryTable {
  /** The number of new queries, at least. */
  waiting = 0;
  /** The query whose details are shown. @type {QueryLine | undefined} */
  opened;
  choice = { isWholeDomain: false };
  isLive = false;
  details = new Resource(async () => this.opened && explainQuery(this.opened));

  /** @param {() => Record<string, unknown>} filter */
  constructor(filter) {
    this.filter = filter;
    /** @type {Resource<QueriesReport>} */
    this.log = new Resource(() => this.#read(), { dependsOn: () => false });
    /** @type {Resource<FiguresReport>} */
    this.totals = new Resource(() => get("/v1/figures", filter()), { dependsOn: () => false });
    this.poll = new Resource(() => this.#readNewer(), { pollMs: POLL_MS, dependsOn: () => false });
  }

  async #read() {
    if (this.opened && this.log.value) return this.log.value;
    const filter = this.filter();
    const report = /** @type {QueriesReport} */ (await get("/v1/queries", { ...filter, limit: PAGE_ROWS }));
    this.waiting = 0;
    // The usual reason to look at one client is a name that does not work there.
    if (filter.client && !this.log.value) this.toggleDetails(report.queries.find((it) => it.from === "blocked"));
    return report;
  }

  async #readNewer() {
    const report = this.log.value;
    if (!report || document.hidden) return;
    const newer = await get("/v1/queries", { ...this.filter(), after: report.newest, limit: 1 });
    if (report !== this.log.value) return;
    Object.assign(report, { newest: newer.newest, nodes: newer.nodes });
    this.waiting += newer.queries.length;
    if (this.waiting && ((this.isLive && !this.opened) || !report.queries.length)) await this.reload();
  }

  reload() {
    this.opened = undefined;
    this.totals.load();
    return this.log.load();
  }

  /** @param {QueriesReport} report */
  async #loadOlder(report) {
    const { queries, older } = await get("/v1/queries", { ...this.filter(), until: report.older, limit: PAGE_ROWS });
    Object.assign(report, { queries: [...report.queries, ...queries], older });
  }

  /** @param {QueryLine} [query] */
  toggleDetails(query) {
    this.opened = this.opened === query ? undefined : query;
    this.choice.isWholeDomain = false;
    this.details.value = undefined;
    this.details.load();
  }

  /** @param {QueryLine} query @returns {TableRow} */
  #row(query) {
    const [isOpen, client] = [this.opened === query, query.device ?? query.client];
    const onclick = () => run(() => this.toggleDetails(query));
    return {
      key: `${query.at_ms} ${query.name}`,
      style: isOpen ? "open" : "",
      cells: [
        iconButton("right", `Details of ${query.name}`, onclick, { "aria-expanded": String(isOpen) }),
        timestamp(query.at_ms),
        [
          html("code", { title: query.name, onclick }, query.unicode_name ?? query.name),
          query.count > 1 && badge("neutral", `×${count(query.count)}`),
        ],
        query.rtype,
        client && link(client, `#queries${queryString({ client })}`),
        statusOf(query),
        html("span", { title: sourceOf(query) }, sourceOf(query)),
        latency(query.took_us),
        query.node,
      ],
      detail: isOpen && this.details.show((it) => it && explanationCard(it, this.choice)),
    };
  }

  /** @param {QueriesReport} report */
  render(report) {
    const gaps = report.nodes.filter((it) => it.problem || it.missing.length);
    const notes = gaps.slice(0, 3).map((it) => ` ${coverageNote(it)}`);
    return [
      table(
        COLUMNS,
        report.queries.map((it) => this.#row(it)),
        "No queries found in this time range.",
        "fixed stack queries",
      ),
      footer(
        soft(
          `Complete results from ${report.nodes.length - gaps.length} of ${plural(report.nodes.length, "node")}.`,
          notes,
        ),
        report.older !== null && button("Load older queries", () => this.#loadOlder(report), { style: "small" }),
      ),
    ];
  }
}

/** @param {Values} filters @param {(changes: Values) => void} change */
function filterFields(filters, change) {
  /**
   * A search reads the whole log, so it waits for Enter or the end of the input.
   * @type {(label: string, key: string, attributes: Attributes) => Child}
   */
  const text = (label, key, attributes) =>
    field(
      label,
      input({
        ...attributes,
        value: filters[key],
        onchange: (/** @type {Event} */ event) =>
          change({ [key]: /** @type {HTMLInputElement} */ (event.target).value.trim() }),
      }),
    );
  return html(
    "div",
    { class: "filters" },
    text("Domain", "name", { placeholder: "Any domain" }),
    text("Client", "client", { placeholder: "Name, IP or CIDR" }),
    field(
      "Status",
      select(
        { "": "All queries", answered: "Answered", blocked: "Blocked", errors: "Errors", slow: "Slow" },
        { value: filters.answers },
        (answers) => change({ answers }),
      ),
    ),
    field(
      "Time range",
      select(SPAN_TITLES, { value: filters.last }, (last) => change({ last, from: "", until: "" })),
    ),
    button("Reset", () => change({ name: "", client: "", answers: "", last: "hour", from: "", until: "" }), {
      style: "secondary",
    }),
    filters.last === "custom" && [
      text("From", "from", { type: "datetime-local" }),
      text("Until", "until", { type: "datetime-local" }),
    ],
  );
}

/** @param {Route} route @returns {Page} */
export function open({ params }) {
  const filters = Object.fromEntries(
    ["name", "client", "answers", "last", "from", "until", "top"].map((key) => [key, params.get(key) ?? ""]),
  );
  if (!Object.hasOwn(SPAN_TITLES, filters.last)) filters.last = "hour";
  const filter = () => ({
    name: filters.name.includes(".") ? domainOf(filters.name.replace(/^\*\./, "")) : filters.name,
    client: clientOf(filters.client),
    answers: filters.answers,
    from: filters.last === "custom" ? Math.max(0, Date.parse(filters.from) || 0) : now() - SPANS[filters.last],
    until: Math.max(0, Date.parse(filters.until)),
  });
  const queries = new QueryTable(filter);
  /** @param {Values} changes */
  function change(changes) {
    rememberFilters(Object.assign(filters, changes));
    queries.reload();
  }
  if (params.has("why")) run(() => lookUpName({ name: params.get("why") ?? "" }));

  function render() {
    const [report, totals] = [queries.log.value, queries.totals.value];
    const isOn = report && isLogged(report);
    const summary =
      isOn &&
      totals &&
      `${plural(totals.queries, "query", "queries")}, ${count(totals.blocked)} blocked (${percent(totals.blocked, totals.queries)}%)`;
    return [
      heading(
        "Query log",
        summary,
        isOn && [
          button("Show new queries", () => queries.reload(), { disabled: !queries.waiting }),
          toggle("Live updates", { checked: queries.isLive }, (value) => (queries.isLive = value)),
          toggle("Top lists", { checked: Boolean(filters.top) }, (value) => change({ top: value ? "1" : "" })),
          button("Export CSV", () => exportQueries(filter()), { icon: "download" }),
        ],
        button("Look up a name", lookUpName, { icon: "search" }),
      ),
      isOn && totals && filters.top && rankings(totals, filters.last),
      report && !isOn
        ? setupForm()
        : card(
            "Queries",
            { isUntitled: true },
            live.session?.sees_queries && filterFields(filters, change),
            queries.log.show((it) => queries.render(it)),
          ),
    ];
  }
  return { render };
}
