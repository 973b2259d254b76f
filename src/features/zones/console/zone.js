/** One zone: its records, changed in place, several as one edit. */

import { Refused, get, live, now, onChange, post, query } from "./api.js";
import { button, may, moreRows, select } from "./controls.js";
import { advice, bold, make, renew } from "./dom.js";
import { difference } from "./diary.js";
import { ago, path, plain, titled, toAscii, within, withoutView } from "./format.js";
import { act, confirm, refuse } from "./login.js";
import { recordForm } from "./record_form.js";
import { signingSection } from "./signing.js";
import { editText } from "./text_edit.js";
import { hide, save, say } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/** @typedef {import("./types").RecordRow} Row */
/** @typedef {{ row: Row | null, ttl: string, rtype: string, name: string, data: string, isGone: boolean }} Draft */

/** The types whose data ends with a name. */
const NAMED = new Set(["NS", "CNAME", "PTR", "DNAME", "MX", "SRV", "ALIAS"]);
const keyOf = (/** @type {Row} */ row) => `${row.name} ${row.rtype} ${row.data}`;

/** The data as people write it in the zone. @param {Row} row @param {string} zone */
const shortData = (row, zone) =>
  NAMED.has(row.rtype) ? row.data.split(" ").map((word, index, all) => (index === all.length - 1 ? within(word, withoutView(zone)) : word)).join(" ") : row.data;

/** A record in a line, with the whole name: the zone of the edit would otherwise be added to it. @param {Row} row */
const lineOf = row => `${row.name} ${row.rtype} ${row.data}`;

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  const origin = place.rest[0].replace(/^@$/, ".").replace(/([^.])$/, "$1.");
  const url = `/v1/zones/${path(origin)}`;
  const wanted = { text: place.params.get("text") ?? "", types: "", by: "" };
  /** @type {import("./types").RecordsPage | null} */
  let page = null;
  /** @type {import("./types").ZoneRow | undefined} */
  let zone;
  /** The state of its signing, if the cluster signs it. @type {import("./types").SignedZone | undefined} */
  let signing;
  /** What is not saved yet, by the record. @type {Map<string, Draft>} */
  const drafts = new Map();
  /** New records, a line each. @type {string[]} */
  let added = [];
  /** What others have changed in the meantime. @type {{ key: string, theirs: Row[] }[]} */
  let rivals = [];
  let problem = "";
  /** What is wrong with the records that are not saved yet. */
  let mistake = "";
  /** @type {string[]} */
  let doubts = [];
  let turn = 0;
  /** The number of records that was last requested. A reload keeps it, even if it supersedes that request. */
  let size = 100;
  let isClosed = false;

  async function load(more = false, limit = 100) {
    const mine = ++turn;
    size = limit + (more && page ? page.rows.length : 0);
    try {
      const next = await get(`${url}/records${query({ ...wanted, limit, after: more ? page?.after : undefined })}`);
      if (mine !== turn) return;
      page = more && page ? { ...next, rows: [...page.rows, ...next.rows] } : next;
      problem = "";
      await findRivals();
    } catch (error) {
      problem = /** @type {Error} */ (error).message;
      if (error instanceof Refused && error.status === 404) page = null;
    }
    show();
  }

  /** Finds records that somebody else has changed while they were open here. */
  async function findRivals() {
    rivals = [];
    for (const [key, { row }] of drafts) {
      if (!row || page?.rows.some(it => keyOf(it) === key)) continue;
      const fresh = await get(`${url}/records${query({ limit: 1000, text: plain(row.name) })}`);
      const theirs = fresh.rows.filter((/** @type {Row} */ it) => it.name === row.name && it.rtype === row.rtype);
      if (!theirs.some((/** @type {Row} */ it) => keyOf(it) === key)) rivals.push({ key, theirs });
    }
  }
  const about = async () => {
    const found = await get(`/v1/find/zones${query({ text: plain(origin), order: "name", limit: 1000 })}`).catch(() => null);
    zone = found?.zones.find((/** @type {import("./types").ZoneRow} */ it) => it.origin === origin);
    show();
    const signed = zone?.has_signatures ? await get("/v1/signed").catch(() => []) : [];
    signing = signed.find((/** @type {import("./types").SignedZone} */ it) => it.zone === origin);
    show();
  };
  const reload = () => Promise.all([load(false, size), about()]);

  /** The lines of the edit. */
  function lines() {
    const changed = [...drafts.values()].filter(draft => draft.row && (draft.isGone || draft.data !== shortData(draft.row, origin) || draft.ttl !== String(draft.row.ttl)));
    const removed = changed.map(draft => /** @type {Row} */ (draft.row));
    const next = changed.filter(draft => !draft.isGone).map(draft => `${draft.name} ${draft.ttl} ${draft.rtype} ${draft.data}`);
    return { removed, next: [...next, ...added] };
  }

  /** @param {boolean} dry_run */
  const body = dry_run => {
    const { removed, next } = lines();
    const edit = [...removed.map(row => `delete ${lineOf(row)}`), ...next.map(it => `add ${it}`)].join("\n");
    return { verb: "batch", lines: edit, seen: removed.map(lineOf).join("\n"), source: words.yourLines, dry_run, wait: dry_run ? "local" : "all" };
  };

  async function check() {
    hide();
    const { removed, next } = lines();
    doubts = [];
    mistake = "";
    if (next.length && (live.session?.edits || live.session?.who)) {
      const planned = await post(`${url}/records`, body(true)).catch(error => {
        mistake = error instanceof Refused && error.status === 422 ? error.message.replace(/^nothing was changed:\n?/, "") : "";
      });
      doubts = planned?.warnings ?? [];
    }
    // A target without its final dot is the most frequent mistake in zones.
    for (const it of next) {
      const [, target] = /\s(?:NS|CNAME|PTR|DNAME|MX\s+\d+|SRV\s+\d+\s+\d+\s+\d+|ALIAS)\s+(\S+)$/i.exec(it) ?? [];
      if (target && !target.endsWith(".") && target.includes(".")) doubts.push(words.noFinalDot(target, `${target}.${plain(origin)}`));
      const [, owner, bare] = /^(\S+)\s+(?:\d\w*\s+)?(?:IN\s+)?TXT\s+([^"]*)$/i.exec(it) ?? [];
      if (bare && /[\s;]/.test(bare.trim())) doubts.push(`Put the text of ${owner} in quotes. Otherwise a space splits it, and a semicolon ends it.`);
    }
    if (removed.length + next.length === 0) rivals = [];
    show();
  }

  async function store() {
    const { removed, next } = lines();
    if (removed.length + next.length === 0) return;
    try {
      const done = await act(() => post(`${url}/records`, body(false)));
      if (!done) return;
      drafts.clear();
      added = [];
      rivals = [];
      await reload();
      const undo = () => act(() => post(`${url}/undo${query({ serial: done.serial, log_of: live.state?.node })}`)).then(undone => {
        if (undone) say([words.takenBack, ` the edit of ${plain(origin)}.`]);
        reload();
      }, refuse);
      say([words.savedRecords(titled(origin), done.changes.length), " ", done.spread ? (done.spread.seen >= done.spread.live ? words.onAllNodes(done.spread.live) : words.onSomeNodes(done.spread.seen, done.spread.live)) : "",
        done.warnings?.map((/** @type {string} */ warning) => make("span", { class: "warning" }, advice(words.capital(warning, true))))], undo);
    } catch (error) {
      if (!(error instanceof Refused) || error.status !== 409) return refuse(error);
      // Somebody was faster: both versions are shown.
      await load();
      if (rivals.length === 0) refuse(error);
    }
  }

  /** Both versions of a record that somebody else has changed. @param {{ key: string, theirs: Row[] }} rival */
  function both({ key, theirs }) {
    const draft = drafts.get(key);
    if (!draft?.row) return null;
    const mine = draft.isGone ? words.noRecord : `${within(draft.name, origin)} ${draft.ttl} ${draft.rtype} ${draft.data}`;
    const leave = () => {
      drafts.delete(key);
      rivals = rivals.filter(it => it.key !== key);
      load();
    };
    /** @param {boolean} replaces */
    const insist = replaces => {
      const { name, ttl, rtype, data, isGone } = draft;
      drafts.delete(key);
      if (replaces) for (const row of theirs) drafts.set(keyOf(row), { row, name: row.name, ttl: String(row.ttl), rtype: row.rtype, data: row.data, isGone: true });
      if (!isGone) added.push(`${name} ${ttl} ${rtype} ${data}`);
      store();
    };
    return make("div", { class: "note", "data-key": `rival ${key}` },
      make("span", {}, words.wasFaster(bold(theirs[0]?.by?.who || words.somebody))),
      make("div", { class: "sides" },
        make("div", {}, make("p", {}, bold(words.servedNow)), make("pre", { class: "diff" }, theirs.map(row => `${within(row.name, origin)} ${row.ttl} ${row.rtype} ${row.data}`).join("\n") || words.noRecord),
          make("button", { type: "button", onclick: leave }, words.keepTheirs)),
        make("div", {}, make("p", {}, bold(words.yours)), make("pre", { class: "diff" }, mine),
          make("button", { type: "button", onclick: () => insist(true) }, words.replaceTheirs), " ",
          !draft.isGone && make("button", { type: "button", onclick: () => insist(false) }, words.serveBoth))));
  }

  /** @param {Row} row @param {Row | undefined} before */
  function line(row, before) {
    const key = keyOf(row);
    const draft = drafts.get(key);
    const short = within(row.name, origin);
    const name = before?.name === row.name
      ? make("th", { scope: "row", class: "name" }, make("span", { class: "unseen" }, short), make("span", { class: "same", "aria-hidden": "true" }, "″"))
      : make("th", { scope: "row", class: "name" }, short);
    const author = make("td", { class: "soft" }, row.rtype === "SOA" ? words.keptByNodes
      : row.written_ms === 0 ? words.fromBeginning : [row.by?.who.replace(/^token /, "") || (row.by ? words.theNodes : ""), `, ${ago(row.written_ms, now())}`]);
    const edit = () => {
      drafts.set(key, { row, name: row.name, ttl: String(row.ttl), rtype: row.rtype, data: shortData(row, origin), isGone: false });
      show();
      /** @type {HTMLInputElement | null} */ (main.querySelector(`[data-key="${CSS.escape(key)}"] .data-input`))?.select();
    };
    if (!draft) {
      return make("tr", { "data-key": key }, name, make("td", {}, row.rtype), make("td", { class: "number soft" }, row.ttl),
        make("td", { class: "data break" }, row.rtype === "SOA" || !isEditable() ? row.data
          : make("button", { class: "cell", type: "button", onclick: edit, "aria-label": words.change(short, row.rtype, row.data) }, shortData(row, origin))), author, make("td", {}));
    }
    /** @param {"ttl" | "data"} part */
    const type = part => (/** @type {Event} */ event) => {
      draft[part] = /** @type {HTMLInputElement} */ (event.target).value;
      tray();
    };
    const leave = () => {
      drafts.delete(key);
      check();
    };
    const keys = (/** @type {KeyboardEvent} */ event) => {
      if (event.key === "Enter") store();
      if (event.key === "Escape") leave();
    };
    return make("tr", { class: "edit", "data-key": key }, name, make("td", {}, row.rtype),
      make("td", {}, make("input", { class: "plain-input", "aria-label": words.ttl, value: draft.ttl, size: 5, inputmode: "numeric", oninput: type("ttl"), onkeydown: keys, disabled: draft.isGone })),
      make("td", { class: "break" }, draft.isGone ? make("span", { class: "gone" }, shortData(row, origin))
        : make("input", { class: "plain-input data-input", "aria-label": words.data, value: draft.data, autocapitalize: "none", spellcheck: "false", oninput: type("data"), onchange: check, onkeydown: keys })),
      author, make("td", { class: "number" }, draft.isGone ? make("button", { type: "button", onclick: leave }, words.keepIt)
        : make("button", { type: "button", class: "bad", "aria-label": words.deleteRecord(short, row.rtype), onclick: () => { draft.isGone = true; check(); } }, words.delete)));
  }

  /** What will be saved, always in view. */
  function pending() {
    const { removed, next } = lines();
    return removed.length + next.length === 0 ? null : make("form", { class: "tray", "aria-label": words.notSaved, onsubmit: (/** @type {Event} */ event) => { event.preventDefault(); store(); } },
      make("div", {}, bold(words.pending(Math.max(removed.length, next.length))), difference([...removed.map(row => `- ${within(row.name, origin)} ${row.ttl} ${row.rtype} ${row.data}`), ...next.map(it => `+ ${it}`)])),
      make("div", { class: "actions" }, added.map((typed, index) => button(`${words.correct} ${typed.split(/\s/)[0]}`, () => correct(index))), make("button", { type: "button", onclick: () => { drafts.clear(); added = []; check(); } }, words.discard),
        make("button", { class: "main" }, words.saveEverywhere, " ", make("kbd", {}, "Enter"))));
  }
  function tray() {
    hide();
    const box = main.querySelector("#pending");
    if (box) renew(box, pending());
  }

  /** @param {SubmitEvent} event */
  function add(event) {
    event.preventDefault();
    const field = /** @type {HTMLInputElement} */ (main.querySelector("#new-record"));
    const typed = field.value.trim();
    if (!typed) return void store();
    added.push(typed.replace(/^\S+/, toAscii));
    field.value = "";
    check();
  }

  /** Adds the line of a form, unless the node finds a mistake in it. @param {string} typed */
  async function addChecked(typed) {
    if (!(await act(() => post(`${url}/records`, { verb: "add", lines: typed, source: words.yourLines, dry_run: true })).catch(refuse))) return false;
    added.push(typed);
    return check().then(() => true);
  }

  /** Returns a new record to its field. @param {number} index */
  function correct(index) {
    const field = /** @type {HTMLInputElement} */ (main.querySelector("#new-record"));
    [field.value] = added.splice(index, 1, ...[field.value.trim()].filter(Boolean));
    field.focus();
    check();
  }

  async function download() {
    const version = await get(`${url}/show`).catch(refuse);
    if (version) saveFile(`${plain(origin)}.zone`, version.text);
  }

  /**
   * Removes the signatures of the zone. If validating clients could then reject its answers, the user must confirm that first.
   * @param {"unsign" | "adopt"} verb
   */
  const removeSignatures = verb => post(`${url}/${verb}`, { only_if_safe: true }).catch(async error => {
    if (!(error instanceof Refused) || error.status !== 409) throw error;
    return (await confirm(error.message)) ? post(`${url}/${verb}`, { only_if_safe: false }) : undefined;
  });
  const sign = () => save(() => post(`${url}/sign`, {}).then(done => ({ warnings: done.record_warnings })), () => words.isSigned(plain(origin)));
  const unsign = () => save(() => removeSignatures("unsign"), () => words.unsigned(plain(origin)));
  const isEnding = () => ["remove_ds", "ending", "confirm_end"].includes(signing?.step.kind ?? "");
  const isEditable = () => !zone?.mirrored && !zone?.signed && may.editRecords(origin);
  const remove = async () => {
    if (!(await confirm(`${words.deleteEverywhere(titled(origin))}${signing ? " It is signed: remove its DS record from the parent zone first." : ""}`, words.deleteIt))) return;
    if (!(await save(() => post(`${url}/delete`), () => words.deleted(titled(origin))))) return;
    drafts.clear();
    added = [];
    location.hash = "#zones";
  };
  const adopt = async () => {
    if (await confirm(words.adopt(plain(origin)), words.takeOver)) await save(() => removeSignatures("adopt"), done => [words.adopted(plain(origin)), ...(done.record_warnings ?? []).map((/** @type {string} */ it) => ` Warning: ${it}.`)]);
  };

  function show() {
    if (isClosed) return;
    const count = page?.records ?? 0;
    if (!page && problem) return renew(main, make("h1", { class: "title" }, plain(origin)), make("div", { class: "note bad", role: "alert" }, make("span", {}, advice(words.capital(problem, true))), make("a", { href: "#zones" }, "Show all zones")));
    renew(main,
      make("div", { class: "head" }, make("h1", { class: "title" }, page ? words.hasRecords(titled(origin), count) : plain(origin)),
        make("div", { class: "actions" }, make("a", { href: `#changes?text=${encodeURIComponent(plain(origin))}` }, words.history), make("button", { type: "button", onclick: download }, words.download),
          isEditable() && button(words.asText, () => editText(origin, count)),
          !may.administer() ? null : zone?.mirrored || zone?.signed ? make("button", { type: "button", onclick: adopt }, words.takeOver)
            : isEnding() ? button("Keep signing", sign) : zone?.has_signatures ? make("button", { type: "button", onclick: unsign }, words.unsign) : origin === withoutView(origin) && make("button", { type: "button", onclick: sign }, words.sign),
          may.editZone(origin) && make("button", { type: "button", class: "bad", onclick: remove }, words.deleteZone))),
      make("p", { class: "lead" }, zone && (zone.same_on >= zone.live ? words.sameEverywhere(zone.live) : words.sameOn(zone.same_on, zone.live)), " ",
        zone?.last && words.changedIt(bold(zone.last.who.replace(/^token /, "") || words.theNodes), ago(zone.last.at_ms, now()))),
      signing && signingSection(signing),
      make("form", { class: "say", "aria-label": words.filter, onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
        words.show, " ", select(words.type, words.recordKinds, wanted.types, event => { wanted.types = /** @type {HTMLSelectElement} */ (event.target).value; load(); }), ` ${words.with} `,
        make("input", { "aria-label": words.textInRecord, placeholder: words.anyRecord, size: 15, value: wanted.text, oninput: (/** @type {Event} */ event) => { wanted.text = /** @type {HTMLInputElement} */ (event.target).value; load(); } }),
        ` ${words.by.toLowerCase()} `,
        make("input", { "aria-label": words.author, placeholder: words.anybody, size: 8, value: wanted.by, onchange: (/** @type {Event} */ event) => { wanted.by = /** @type {HTMLInputElement} */ (event.target).value.trim(); load(); } })),
      rivals.map(both),
      make("section", { "data-key": "records" },
        isEditable() && make("form", { class: "new-record", onsubmit: add, autocomplete: "off" },
          make("label", { class: "field" }, words.newRecord, make("input", { id: "new-record", placeholder: "app 300 A 192.0.2.7", autocapitalize: "none", spellcheck: "false", "aria-invalid": mistake ? "true" : null })),
          button(words.byFields, () => recordForm(addChecked))),
        make("div", {}, (mistake || problem) && make("div", { class: "note bad", role: "alert" }, make("pre", {}, mistake || problem)),
          doubts.map(doubt => make("div", { class: "note" }, make("span", {}, advice(doubt))))),
        !page ? !problem && waiting(6) : make("table", { class: "rows fold" },
          make("thead", {}, make("tr", {}, make("th", {}, words.name), make("th", {}, words.type), make("th", { class: "number" }, words.ttl), make("th", {}, words.data), make("th", {}, words.changedBy), make("td", {}))),
          make("tbody", {}, page.rows.map((row, index, rows) => line(row, rows[index - 1])))),
        page && page.found === 0 && make("p", { class: "more" }, words.nothingFound),
        page?.after && moreRows(page.rows.length, page.found, () => load(true))),
      make("div", { id: "pending", "data-key": "pending" }, pending()));
  }
  show();
  reload();
  const follow = onChange(reload, change => change.origin === origin);
  let memberStates = "";
  return {
    reload,
    /** @param {import("./api.js").State} state */
    update(state) {
      follow(state);
      // The members that are away are part of the DNSSEC state.
      const states = state.members.map(it => it.state).join();
      if (signing && states !== memberStates) about();
      memberStates = states;
    },
    close: () => void (isClosed = true),
    create: () => /** @type {HTMLElement | null} */ (main.querySelector("#new-record"))?.focus(),
    hasDrafts: () => Object.values(lines()).flat().length > 0,
    title: () => (page ? words.hasRecords(titled(origin), page.records) : plain(origin)),
  };
}

/** Lets the browser save a text. @param {string} name @param {BlobPart} content */
export function saveFile(name, content) {
  const url = URL.createObjectURL(new Blob([content]));
  Object.assign(document.createElement("a"), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 10000);
}

