/** Who asked what, and why did they get this answer? */

import { get, live, now, post, query } from "./api.js";
import { blockingReport } from "./catalog.js";
import { button, may, remember, select } from "./controls.js";
import { advice, bold, make, prose, renew } from "./dom.js";
import { count, path, plain, scheduleText, second, took } from "./format.js";
import { refuse } from "./login.js";
import { listTitle } from "./sentences.js";
import { save, say } from "./tray.js";
import { bars, waiting } from "./vine.js";
import { words } from "./words.js";
import { saveFile } from "./zone.js";

/** @typedef {import("./types").QueryLine} Line */

const SPANS = { hour: 3600000, day: 86400000, week: 7 * 86400000, month: 30 * 86400000 };
/** How often the page looks for later queries. */
const PERIOD = 3000;
/** The most queries that the API returns at once. */
const DOWNLOAD_PAGE = 1000;

/** A cell that no spreadsheet takes for a formula. @param {unknown} value */
const cell = value => {
  const written = String(value ?? "");
  return `"${(/^[=+\-@\t\r]/.test(written) ? `'${written}` : written).replace(/"/g, '""')}"`;
};

/** @param {Line} line */
const csvRow = line => [new Date(line.at_ms).toISOString(), line.count, line.device ?? line.client, line.name, line.rtype, line.rcode, line.source, line.node, line.addresses?.join(" ")].map(cell).join(",");

/** @param {string[]} addresses */
const shortList = ([first, ...rest]) => (rest.length ? `${first} and ${rest.length} more` : first);

/** The rule that decides an answer, in a sentence. @param {import("./types").StepRule} rule */
function ruleText({ zone, rule, effect, list, group, device, schedule }) {
  const source = list ? listTitle(list) : device ? `a rule for the device ${device}` : group ? `a rule for the group ${group}` : zone === "rpz." ? "a rule for everybody" : `the policy zone ${plain(zone)}`;
  return [`${effect === "replaced" ? "rewritten" : effect} by ${source}${schedule ? `, ${scheduleText(schedule)}` : ""}: `, make("code", {}, plain(rule))];
}

/** Where a logged answer came from. @param {Line} line */
function sourceText({ cause, source }) {
  const by = (/** @type {string} */ who) => `${cause && "is_rewrite" in cause && cause.is_rewrite ? "rewritten " : ""}by ${who}`;
  switch (cause?.kind) {
    case "zone": return cause.view ? `from the view ${cause.view}` : "from an own zone";
    case "refusal": return "";
    case "cache": return "from the cluster's cache";
    case "upstream": return `from ${cause.address}`;
    case "list": return by(listTitle(cause.list));
    case "rule": return by(cause.group ? `a rule for the group ${cause.group}` : "an own rule");
    case "policy_zone": return by(`the policy zone ${plain(cause.zone)}`);
    default: return `(${source})`;
  }
}

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  const wanted = {
    answers: place.params.get("answers") ?? "", client: place.params.get("client") ?? "", name: place.params.get("name") ?? "",
    span: /** @type {keyof typeof SPANS} */ (Object.keys(SPANS).find(span => span === place.params.get("last")) ?? "hour"), form: "lines",
  };
  /** @type {import("./types").QueriesReport | null} */
  let report = null;
  /** @type {import("./types").FiguresReport | null} */
  let figures = null;
  /** The queries that came since. @type {Line[]} */
  let waitingLines = [];
  let newest = "";
  let turn = 0;
  let opened = "";
  /** Builds the reason of the open answer. @type {() => import("./dom.js").Child} */
  let why = () => null;
  let problem = "";
  let isClosed = false;
  /** The number of queries so far, while a download runs. @type {number | null} */
  let downloaded = null;
  /** @type {import("./types").ExplainReport | null} */
  let asked = null;

  const search = () => ({ name: wanted.name, client: wanted.client, answers: wanted.answers });
  async function load() {
    const mine = ++turn;
    const from = Math.round(now() - SPANS[wanted.span]);
    try {
      const [lines, all] = await Promise.all([get(`/v1/queries${query({ ...search(), from, limit: 100 })}`), get(`/v1/figures${query({ ...search(), from })}`), blockingReport().catch(() => null)]);
      if (mine !== turn) return;
      [report, figures, newest, waitingLines, problem] = [lines, all, lines.newest, [], ""];
      // Whoever looks at one client wants to know what does not work there.
      const first = wanted.client && report?.queries.find(line => line.from === "blocked");
      if (first && !opened) explain(first);
    } catch (error) {
      if (mine === turn) [report, figures, newest, problem] = [null, null, "", /** @type {Error} */ (error).message];
    }
    show();
  }
  async function older() {
    if (!report) return;
    const next = await get(`/v1/queries${query({ ...search(), from: Math.round(now() - SPANS[wanted.span]), until: report.older, limit: 100 })}`).catch(refuse);
    if (next) report = { ...report, queries: [...report.queries, ...next.queries], older: next.older };
    show();
  }
  /** New queries do not push the list. */
  async function later() {
    if (isClosed) return;
    if (newest && !document.hidden && wanted.form === "lines") {
      const next = await get(`/v1/queries${query({ ...search(), after: newest, limit: 1000 })}`).catch(() => null);
      if (next) {
        newest = next.newest;
        waitingLines = [...next.queries, ...waitingLines].slice(0, 2000);
        if (next.queries.length) show();
      }
    }
    setTimeout(later, PERIOD);
  }
  const showLater = () => {
    if (report) report = { ...report, queries: [...waitingLines, ...report.queries].slice(0, 1000) };
    waitingLines = [];
    show();
  };

  const idOf = (/** @type {Line} */ line) => `${line.at_ms} ${line.node} ${line.name} ${line.rtype} ${line.client}`;

  /** Who shall be able to ask for a name. @param {Line} line @param {string | null} group */
  function choices(line, group) {
    const name = plain(line.name);
    const client = line.device ?? line.client;
    /** @param {string} zone @param {string} whom */
    const allow = (zone, whom) => () => save(() => post(`/v1/zones/${zone}/allow?wait=all`, { names: [name] }), () => words.allowed(name, whom));
    const forClient = () => save(() => post("/v1/zones/rpz/allow?wait=all", { names: [name], device: client }), () => words.allowed(name, String(client)));
    const above = name.split(".").slice(1).join(".");
    return make("div", { class: "actions" }, make("span", {}, words.allowFor(name)),
      client && make("button", { class: "main", type: "button", onclick: forClient }, `the device ${client}`),
      group && make("button", { class: "plain", type: "button", onclick: allow(`${encodeURIComponent(group)}.group`, group) }, `the group ${group}`),
      make("button", { class: "plain", type: "button", onclick: allow("rpz", words.everybody) }, words.everybody),
      above.includes(".") && make("button", { type: "button", onclick: () => save(() => post("/v1/zones/rpz/allow?wait=all", { names: [above] }), () => words.allowed(above, words.everybody)) }, words.allOf(above)),
      askAllButton(name, line.rtype, line.client));
  }

  /** @param {Line} line */
  async function explain(line) {
    const id = idOf(line);
    if (opened === id) {
      opened = "";
      return show();
    }
    opened = id;
    why = () => make("p", { class: "soft" }, words.asking);
    show();
    await loadReason(line);
  }

  /** @param {Line} line */
  async function loadReason(line) {
    const id = idOf(line);
    const [found, blocking] = await Promise.all([
      get(`/v1/explain/${path(line.name)}${query({ type: line.rtype, client: line.client })}`).catch(error => error),
      get("/v1/devices").catch(() => null)]);
    if (opened !== id) return;
    const device = blocking?.devices.find((/** @type {import("./types").DeviceReport} */ it) => it.addresses.includes(String(line.client)));
    const steps = () => (found instanceof Error ? make("div", {}, advice(found.message)) : found.steps.map(describe));
    const answered = () => line.from !== "blocked" && found.answer?.records.length > 0 && [make("p", { class: "soft" }, "The present answer:"), make("pre", { class: "diff" }, found.answer.records.join("\n"))];
    const logged = () => Boolean(line.addresses?.length) && make("p", {}, `Answered at ${second(line.at_ms)}: ${line.addresses?.join(", ")}`);
    why = () => [logged(), steps(), answered(), line.from === "blocked" && may.editBlocking() ? choices(line, device?.group ?? null)
      : make("div", { class: "actions" }, askAllButton(plain(line.name), line.rtype, line.client),
        line.from !== "blocked" && may.editBlocking() && make("a", { href: `#blocking?name=${encodeURIComponent(plain(line.name))}` }, words.blockIt))];
    show();
  }

  /** @param {import("./types").ExplainStep} step */
  const describe = step => make("div", {}, make("div", { class: "lead" }, bold(plain(step.name)), ": ", step.rule ? ruleText(step.rule) : advice(step.why)),
    step.records.slice(0, 8).map(found => make("p", { class: "soft" }, make("code", {}, found.record), found.edit ? ` – ${found.edit.who || words.theNodes}` : "")));

  /** The answers of all nodes, whether somebody has asked before or not. @param {string} name @param {string} rtype @param {string} client */
  async function askAll(name, rtype, client) {
    const url = `${path(name)}${query({ type: rtype, client })}`;
    const [answers, explained] = await Promise.all([get(`/v1/ask/${url}`), get(`/v1/explain/${url}`)]).catch(error => { refuse(error); return [null, null]; });
    if (!answers) return;
    asked = explained;
    /** @type {Map<string, import("./types").MemberAnswer[]>} */
    const groups = new Map();
    for (const answer of answers.answers) {
      const key = JSON.stringify([answer.rcode, answer.records, answer.error]);
      groups.set(key, [...(groups.get(key) ?? []), answer]);
    }
    result = () => make("div", { class: "why", "data-key": "result" },
      make("p", { class: "lead" }, words.nameFor(bold(name), rtype, client)),
      [...groups.values()].sort((a, b) => b.length - a.length).map(same => make("div", {},
        make("p", {}, bold(same.length === answers.answers.length ? words.allNodes(same.length) : same.map(answer => answer.node).slice(0, 5).join(", ")), `: ${same[0].error ?? same[0].rcode}, `, took(Math.max(...same.map(answer => answer.took_us)))),
        same[0].records.length > 0 && make("pre", { class: "diff" }, same[0].records.join("\n")))),
      asked?.steps.map(describe),
      answers.down.length > 0 && make("p", { class: "soft" }, words.notAsked(answers.down.join(", "))));
    show();
    main.querySelector("[data-key=result]")?.scrollIntoView({ block: "nearest" });
  }
  /** @param {string} name @param {string} rtype @param {string | null} client */
  const askAllButton = (name, rtype, client) => button(words.askAll, () => askAll(name, rtype, client ?? ""));
  /** Builds the answers of all nodes. @type {() => import("./dom.js").Child} */
  let result = () => null;

  /** @param {Line} line */
  function row(line) {
    const id = idOf(line);
    const isOpen = opened === id;
    const answer = line.from === "blocked" ? bold(words.blocked) : line.addresses?.length ? shortList(line.addresses) : words.rcodes[line.rcode] ?? line.rcode;
    const source = make("span", { class: "soft small wide-only" }, sourceText(line));
    return [
      make("tr", { "data-key": id, class: isOpen ? "open" : null },
        make("td", { class: "soft" }, second(line.at_ms)),
        make("th", { scope: "row" }, make("button", { class: "cell name", type: "button", "aria-expanded": String(isOpen), onclick: () => explain(line) }, plain(line.name))),
        make("td", {}, line.rtype), make("td", { class: "break" }, answer, " ", source),
        make("td", { class: "soft" }, wanted.client !== (line.device ?? line.client) && make("a", { href: `#queries?client=${encodeURIComponent(line.device ?? line.client ?? "")}` }, line.device ?? line.client ?? ""), line.count > 1 && ` ${words.times(line.count)}`),
        make("td", { class: "soft number wide-only" }, line.node)),
      isOpen && make("tr", { class: "open", "data-key": `why ${id}` }, make("td", { colspan: 6 }, make("div", { class: "why" }, why()))),
    ];
  }

  /** Downloads all queries that match the filter, not only those that are shown. */
  async function download() {
    // The filter and the period stay the same for all pages.
    const filter = { ...search(), from: Math.round(now() - SPANS[wanted.span]), limit: DOWNLOAD_PAGE };
    const parts = ["time,count,client,name,type,answer,source,node,addresses"];
    /** @type {Set<string>} */
    const problems = new Set();
    downloaded = 0;
    try {
      for (let until = /** @type {number | null | undefined} */ (undefined); until !== null; ) {
        show();
        const page = /** @type {import("./types").QueriesReport} */ (await get(`/v1/queries${query({ ...filter, until })}`));
        parts.push(page.queries.map(line => `\r\n${csvRow(line)}`).join(""));
        for (const node of page.nodes) if (node.problem) problems.add(`${node.node}: ${node.problem}`);
        downloaded += page.queries.reduce((sum, line) => sum + line.count, 0);
        until = page.older;
      }
      saveFile("queries.csv", new Blob(parts));
      if (problems.size) say(words.mayLackQueries([...problems].join("; ")));
    } catch (error) {
      refuse(error);
    }
    downloaded = null;
    show();
  }

  /** @param {"answers" | "client" | "name" | "span" | "form"} key */
  const change = key => (/** @type {Event} */ event) => {
    /** @type {any} */ (wanted)[key] = /** @type {HTMLInputElement} */ (event.target).value.trim();
    opened = "";
    remember({ ...search(), last: wanted.span });
    if (key === "form") show();
    else load();
  };

  function title() {
    if (!figures) return words.queries;
    const who = wanted.client || words.everybodyTitle;
    return words.queriesTitle(who, figures.queries, figures.blocked);
  }

  /** @param {{ name: string, queries: number }[]} rows @param {"name" | "client"} key */
  const table = (rows, key) => make("table", { class: "rows" }, make("tbody", {}, rows.map(it => make("tr", { "data-key": it.name },
    make("th", { scope: "row" }, make("a", { class: "name", href: `#queries?${key}=${encodeURIComponent(it.name)}` }, it.name)), make("td", { class: "number" }, count(it.queries))))));

  /** Keeps queries from now on. @param {Event} event */
  const keep = event => {
    event.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    save(() => post("/v1/changes", { wait: "all", changes: [
      { setting: { key: "queries.disk", value: ["true"] } }, { setting: { key: "queries.addresses", value: [String(form.get("addresses"))] } }, { setting: { key: "queries.keep", value: [String(form.get("time"))] } }] }), () => words.keptFromNow);
  };

  /** The list stays in place while the user reads the reason for one of its answers. */
  function reload() {
    const line = report?.queries.find(it => idOf(it) === opened);
    if (line) loadReason(line);
    else if (live.session?.sees_queries) load();
  }

  function show() {
    if (isClosed) return;
    const isKept = report?.nodes.some(node => node.since_ms !== null);
    const missing = (figures?.nodes ?? []).filter(node => node.problem || node.missing.length).map(node => node.node);
    if (!live.session?.sees_queries) {
      renew(main, make("h1", { class: "title" }, words.queries), make("p", { class: "lead" }, prose(live.session?.who ? words.noRightForQueries : words.logInForQueries)), result());
      return;
    }
    renew(main, make("h1", { class: "title" }, title()),
      make("form", { class: "say", "aria-label": words.filter, onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
        words.show, " ", select(words.result, words.answerKinds, wanted.answers, change("answers")), ` ${words.to} `,
        make("input", { "aria-label": words.clientOrNetwork, value: wanted.client, placeholder: words.everybody, size: 14, onchange: change("client") }), ` ${words.about} `,
        make("input", { "aria-label": words.name, value: wanted.name, placeholder: words.anyName, size: 12, onchange: change("name") }), ` ${words.inThe} `,
        select(words.time, words.spans, wanted.span, change("span")), ", ", select(words.form, words.queryForms, wanted.form, change("form"))),
      problem && make("div", { class: "note bad" }, make("span", {}, advice(problem))), result(),
      report && !isKept && !may.administer() && make("p", { class: "lead" }, words.notKept),
      report && !isKept && may.administer() && make("form", { class: "say calm", onsubmit: keep }, words.notRemembered, " ",
        make("select", { name: "time", "aria-label": words.howLong }, ["1d", "7d", "30d"].map(time => make("option", { value: time }, words.keepTimes[time]))), ` ${words.with} `,
        make("select", { name: "addresses", "aria-label": words.addresses }, Object.entries(words.addressForms).map(([value, said]) => make("option", { value }, said))), ". ",
        make("button", { class: "main" }, words.keepQueries)),
      figures && figures.traffic.length > 1 && make("figure", { class: "vine", "aria-labelledby": "bars-words" },
        make("figcaption", { class: "legend", id: "bars-words" }, make("span", {}, make("i", { class: "all" }), bold(count(figures.queries)), figures.queries === 1 ? " query" : " queries"), make("span", {}, make("i", {}), bold(count(figures.blocked)), " ", words.blocked),
          make("span", {}, bold(took(figures.half_us)), ` ${words.forHalf}, `, bold(took(figures.most_us)), ` ${words.forMost}`), missing.length > 0 && make("span", { class: "warning" }, words.shareMissing(missing))), bars(figures.traffic)),
      make("section", {},
        waitingLines.length > 0 && make("p", {}, make("button", { type: "button", class: "plain", onclick: showLater }, words.newQueries(waitingLines.length))),
        !report ? (problem ? null : waiting(6))
          : wanted.form === "names" ? table(figures?.names ?? [], "name")
          : wanted.form === "clients" ? table((figures?.clients ?? []).map(it => ({ name: it.device ?? it.client ?? words.someClient, queries: it.queries })), "client")
          : report.queries.length === 0 ? isKept && make("p", {}, words.noQuery, " ", wanted.span !== "month" && make("button", { type: "button", onclick: () => { wanted.span = "month"; load(); } }, words.lookFurther), " ",
            wanted.name && askAllButton(wanted.name, "A", null))
          : make("table", { class: "rows fold queries" }, make("thead", {}, make("tr", {}, make("th", {}, words.time), make("th", {}, words.name), make("th", {}, words.type), make("th", {}, words.answer), make("th", {}, "Client"), make("th", { class: "number wide-only" }, words.nodeTitle))),
            make("tbody", {}, report.queries.map(row))),
        report && make("div", { class: "head more soft" }, make("span", {}, report.nodes.filter(node => node.problem || node.missing.length).map(node => `Queries of ${node.node} may be missing: ${node.problem ?? node.missing[0].reason}. `)),
          make("span", { class: "actions" }, report.older !== null && make("button", { type: "button", onclick: older }, words.older), report.queries.length > 0 && make("button", { type: "button", disabled: downloaded !== null, onclick: download }, downloaded === null ? words.download : words.downloading(downloaded))))));
  }
  show();
  if (live.session?.sees_queries) {
    load();
    setTimeout(later, PERIOD);
    const name = place.params.get("why");
    if (name) askAll(name, "A", "");
  } else if (place.params.get("why")) askAll(String(place.params.get("why")), "A", "");
  return { reload, close: () => void (isClosed = true), title };
}
