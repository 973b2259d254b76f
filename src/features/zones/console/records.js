/** The table of a zone's records, which are edited in place. */

import { get } from "./api.js";
import {
  button,
  form,
  iconButton,
  input,
  longValue,
  moreRows,
  run,
  saveBar,
  searchBox,
  select,
  submitButton,
} from "./controls.js";
import { focusOn, html, redraw } from "./dom.js";
import { ago, count, relativeName } from "./format.js";
import { badge, bold, card, errorText, icon, inline, paragraph, soft, table, versionCard } from "./layout.js";
import { authorOf } from "./phrases.js";
import { MAX_RECORD_PAGE, RecordDrafts, isSameRrset, recordKey } from "./record_drafts.js";
import { addRecord, readRecord, recordFields } from "./record_form.js";
import { PAGE_ROWS, Resource } from "./resource.js";

/** @import { Values } from "./controls.js" */
/** @import { Column, TableRow } from "./layout.js" */
/** @import { RecordDraft } from "./record_drafts.js" */
/** @import { Child, RecordRow, RecordsPage } from "./types" */

/** @type {Column[]} */
const COLUMNS = [
  ["Name", "", 12.8],
  ["Type", "", 5.2],
  ["Value"],
  ["TTL", "number secondary", 4.6],
  ["Last changed", "secondary optional", 10],
  ["Actions", "end", 5.6],
];
const TYPES = ["A", "AAAA", "ALIAS", "CAA", "CNAME", "DS", "HTTPS", "MX", "NS", "PTR", "SOA", "SRV", "TXT"];

/** @param {RecordRow} row */
const byline = ({ by, written_ms }) => [by && authorOf(by), written_ms && ago(written_ms)].filter(Boolean).join(", ");

/** @param {RecordRow} row */
const selectorOf = (row) => `[data-key="${CSS.escape(recordKey(row))}"]`;

export class RecordTable {
  #wanted = PAGE_ROWS;
  #fields = recordFields("www or @");

  /** @param {string} origin @param {string} text the first filter */
  constructor(origin, text) {
    this.origin = origin;
    this.filters = { text, types: "" };
    this.drafts = new RecordDrafts(origin);
    this.records = new Resource(() => this.#read(), { dependsOn: (change) => change.origin === origin });
  }

  async #read() {
    const rows = [];
    /** @type {RecordsPage | undefined} */
    let page;
    do {
      const limit = Math.min(MAX_RECORD_PAGE, this.#wanted - rows.length);
      page = /** @type {RecordsPage} */ (await get(this.drafts.url, { ...this.filters, limit, after: page?.after }));
      rows.push(...page.rows);
    } while (page.after && rows.length < this.#wanted);
    await this.drafts.findConflicts(rows);
    return { ...page, rows };
  }

  /** @param {Partial<Values>} filters */
  #load(filters, wanted = PAGE_ROWS) {
    Object.assign(this.filters, filters);
    this.#wanted = wanted;
    this.records.load();
  }

  #store = () =>
    this.drafts.changed().length > 0 && !this.drafts.changed().some((it) => it.rivals) && this.drafts.store();

  /** @param {RecordRow} row @param {Child} actions */
  #cells(row, actions) {
    const name = relativeName(row.name, this.origin);
    return [
      html("code", { title: name }, bold(name)),
      html("span", { class: "type" }, row.rtype),
      longValue(row.data),
      row.ttl,
      html("small", { class: "author" }, byline(row)),
      actions,
    ];
  }

  /** @param {RecordRow} row @param {RecordRow[]} rows @param {boolean} isEditable @returns {TableRow} */
  #row(row, rows, isEditable) {
    const [key, subject] = [recordKey(row), `${relativeName(row.name, this.origin)} ${row.rtype}`];
    const draft = this.drafts.all.get(key);
    if (draft) return draft.rivals ? this.#conflictRow(draft, draft.rivals) : this.#draftRow(draft, subject);
    const edit = () => {
      this.drafts.begin(row, rows, false);
      redraw();
      focusOn(`${selectorOf(row)} [name=data]`);
    };
    return {
      key,
      cells: this.#cells(
        row,
        isEditable && [
          iconButton("edit", `Edit ${subject}`, edit),
          row.rtype !== "SOA" && iconButton("trash", `Delete ${subject}`, () => this.drafts.begin(row, rows, true)),
        ],
      ),
    };
  }

  /** @param {RecordDraft} draft @param {string} subject @returns {TableRow} */
  #draftRow(draft, subject) {
    const cancel = () => this.drafts.discard(draft);
    /** @param {KeyboardEvent} event */
    const onkeydown = ({ key }) =>
      ["Enter", "Escape"].includes(key) ? run(key === "Enter" ? this.#store : cancel) : undefined;
    /** @type {(label: string, name: keyof RecordDraft["typed"]) => Child} */
    const editor = (label, name) =>
      input(
        {
          name,
          class: "code",
          "aria-label": `${label} of ${subject}`,
          value: draft.typed[name],
          readonly: this.drafts.isSaving,
          onkeydown,
        },
        (text) => {
          [draft.typed[name], draft.error] = [text, undefined];
        },
      );
    const cells = this.#cells(draft.row, iconButton("undo", `Revert ${subject}`, cancel));
    if (draft.isDeleted) cells[4] = badge("bad", "To be deleted");
    else [cells[0], cells[2], cells[3]] = [editor("Name", "name"), editor("Value", "data"), editor("TTL", "ttl")];
    return {
      key: recordKey(draft.row),
      style: draft.isDeleted ? "removed" : "editing",
      cells,
      detail: draft.error && errorText(draft.error),
    };
  }

  /** @param {RecordDraft} draft @param {RecordRow[]} rivals @returns {TableRow} */
  #conflictRow(draft, rivals) {
    const [author, mayCombine] = [
      rivals[0]?.by ? authorOf(rivals[0].by) : "Another user",
      rivals.some((it) => it.data !== draft.typed.data) &&
        !draft.isDeleted &&
        !["SOA", "CNAME"].includes(draft.row.rtype),
    ];
    const hasOtherTtl = rivals.some((it) => String(it.ttl) !== draft.typed.ttl);
    const valueOf = (/** @type {{ data: string, ttl: unknown }} */ it) =>
      hasOtherTtl ? `${it.data} (TTL ${it.ttl})` : it.data;
    const detail = html(
      "div",
      { class: "resolve", role: "alert" },
      html(
        "div",
        {},
        html(
          "h3",
          {},
          icon("warn"),
          `${author} ${rivals.length ? "changed" : "deleted"} this record while you were editing it`,
        ),
        paragraph("Your change is not saved. Choose the value to keep."),
      ),
      html(
        "div",
        { class: "columns" },
        versionCard(
          "Current value",
          rivals.map(valueOf),
          button("Keep this value", () => this.drafts.discard(draft)),
        ),
        versionCard(
          "Your value · not saved",
          draft.isDeleted ? [] : [valueOf(draft.typed)],
          inline(
            button("Use my value", () => this.drafts.store([draft])),
            mayCombine && button("Keep both", () => this.drafts.store([Object.assign(draft, { rivals: [] })])),
          ),
        ),
      ),
      draft.error && errorText(draft.error),
    );
    return {
      key: recordKey(draft.row),
      style: "conflict",
      cells: this.#cells(rivals[0] ?? draft.row, badge("warn", "Conflict")),
      detail,
    };
  }

  /**
   * The loaded records with all drafts. A draft with a conflict takes the place of its rivals.
   * @param {RecordRow[]} loaded
   */
  #withDrafts(loaded) {
    let rows = loaded;
    for (const [key, { row, rivals = [] }] of this.drafts.all) {
      if (rows.some((it) => recordKey(it) === key)) continue;
      const position = Math.max(
        0,
        rows.findIndex((it) => isSameRrset(it, row)),
      );
      rows = rows.toSpliced(position, 0, row).filter((it) => !rivals.map(recordKey).includes(recordKey(it)));
    }
    return rows;
  }

  #unsaved() {
    const changed = this.drafts.changed();
    const blocking = changed.find((it) => it.rivals || it.error);
    const reveal = () =>
      blocking && document.querySelector(selectorOf(blocking.row))?.scrollIntoView({ block: "center" });
    const text =
      blocking &&
      button(
        `Show the ${blocking.rivals ? "conflict" : "error"} in ${relativeName(blocking.row.name, this.origin)}`,
        reveal,
        { style: "small", icon: "warn" },
      );
    return saveBar(changed.length, {
      text: this.drafts.isSaving ? soft("Saving…") : text,
      isBlocked: this.drafts.isSaving || changed.some((it) => it.rivals),
      discard: () => this.drafts.all.clear(),
      store: this.#store,
    });
  }

  /** @param {boolean} isEditable */
  render(isEditable) {
    const { filters, records } = this;
    const options = { "": "All types", ...Object.fromEntries(TYPES.map((it) => [it, it])) };
    const aside = html(
      "div",
      { class: "find" },
      searchBox("Filter records", filters.text, (text) => this.#load({ text })),
      select(options, { "aria-label": "Record type", value: filters.types }, (types) => this.#load({ types })),
    );
    return [
      card(
        "Records",
        { aside, mark: records.value && badge("neutral", count(records.value.records)) },
        isEditable &&
          form(
            { class: "add", "aria-label": "Add record" },
            (values) => addRecord(this.origin, readRecord(values)),
            this.#fields(),
            submitButton("Add record"),
          ),
        records.show(({ rows, after, found }) => [
          table(
            COLUMNS,
            this.#withDrafts(rows).map((row) => this.#row(row, rows, isEditable)),
            "No records found.",
            "fixed stack records",
          ),
          after && moreRows(rows.length, found, () => this.#load({}, rows.length + PAGE_ROWS)),
        ]),
      ),
      this.#unsaved(),
    ];
  }
}
