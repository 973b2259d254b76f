/**
 * The unsaved edits of a zone's records. They are saved as one change, unless another user has changed the same
 * records.
 */

import { ApiError, get, post } from "./api.js";
import { run } from "./controls.js";
import { redraw } from "./dom.js";
import { displayName, plain, plural, relativeName, segment } from "./format.js";
import { ownerName, recordData, reverseName } from "./input.js";
import { recordLine } from "./record_form.js";
import { save } from "./save.js";

/** @import { Edited, RecordRow, RecordsPage } from "./types" */

/**
 * @typedef {object} RecordDraft
 * @property {RecordRow} row The record that the edit started from.
 * @property {string[]} siblings The data of its RRset at that time.
 * @property {{ name: string, data: string, ttl: string }} typed
 * @property {boolean} isDeleted
 * @property {RecordRow[]} [rivals] The records that have replaced it since. Empty if it was deleted.
 * @property {string} [error]
 */

/** The most records that the API returns at once. */
export const MAX_RECORD_PAGE = 1000;

/** Identifies a record. The serial in the SOA record changes with every edit. @param {RecordRow} row */
export const recordKey = ({ name, rtype, data }) =>
  `${name} ${rtype} ${rtype === "SOA" ? data.split(" ").toSpliced(2, 1).join(" ") : data}`;

/** @param {RecordRow} a @param {RecordRow} b */
export const isSameRrset = (a, b) => a.name === b.name && a.rtype === b.rtype;

export class RecordDrafts {
  /** @type {Map<string, RecordDraft>} */
  all = new Map();
  /** Input is locked meanwhile, because the save discards the drafts. */
  isSaving = false;

  /** @param {string} origin */
  constructor(origin) {
    this.origin = origin;
    this.url = `/v1/zones/${segment(origin)}/records`;
  }

  /** @param {RecordRow} row */
  #fields = (row) => ({ name: relativeName(row.name, this.origin), data: row.data, ttl: String(row.ttl) });

  /** @param {RecordRow} row @param {RecordRow[]} rows the loaded records @param {boolean} isDeleted */
  begin(row, rows, isDeleted) {
    const siblings = rows.filter((it) => isSameRrset(it, row)).map((it) => it.data);
    const draft = { row, siblings, typed: this.#fields(row), isDeleted };
    this.all.set(recordKey(row), draft);
    // A filter can hide some records of the RRset.
    run(async () => {
      const all = (await this.#rrset(row)).map((it) => it.data);
      if (all.includes(row.data)) draft.siblings = all;
    });
  }

  /** @param {RecordDraft} draft */
  discard = (draft) => this.all.delete(recordKey(draft.row));

  changed = () =>
    [...this.all.values()].filter(
      (it) => it.isDeleted || JSON.stringify(it.typed) !== JSON.stringify(this.#fields(it.row)),
    );

  /** The current records of an RRset. @param {RecordRow} row */
  async #rrset(row) {
    const query = { text: plain(row.name), types: row.rtype, limit: MAX_RECORD_PAGE };
    // The text matches other names too. All records of a name are on one page.
    for (let after = /** @type {string | null} */ (null); ;) {
      const page = /** @type {RecordsPage} */ (await get(this.url, { ...query, after }));
      const found = page.rows.filter((it) => isSameRrset(it, row));
      if (found.length || !page.after) return found;
      after = page.after;
    }
  }

  /** @param {RecordDraft} draft */
  async #addition({ row, typed }) {
    const name = ownerName(row.rtype === "PTR" ? reverseName(typed.name.trim()) : typed.name.trim(), this.origin);
    const target = { ...row, name: name === "@" ? this.origin : `${name}.${this.origin === "." ? "" : this.origin}` };
    const present = await this.#rrset(target);
    // An RRset has one TTL, which stays unless a draft changes it.
    const retimed = this.changed().find(
      (it) => (it.row === row || isSameRrset(it.row, target)) && it.typed.ttl !== String(it.row.ttl),
    );
    const ttl = retimed?.typed.ttl.trim() ?? String((present[0] ?? row).ttl);
    const data = typed.data === row.data ? row.data : recordData(row.rtype, typed.data.trim());
    return `${row.rtype === "SOA" ? "set" : "add"} ${recordLine({ name, ttl, type: row.rtype, data })}`;
  }

  /** @param {RecordDraft[]} drafts @param {boolean} isDryRun @returns {Promise<Edited>} */
  async #send(drafts, isDryRun) {
    const seen = drafts
      .flatMap((it) => it.rivals ?? it.row)
      .filter((it) => it.rtype !== "SOA")
      .map(recordKey);
    const additions = await Promise.all(drafts.filter((it) => !it.isDeleted).map((it) => this.#addition(it)));
    // The node lists a concurrent replacement of a `seen` record as a conflict.
    const lines = [...seen.map((it) => `remove ${it}`), ...additions].join("\n");
    return post(this.url, {
      lines,
      seen: seen.join("\n"),
      source: "record",
      dry_run: isDryRun,
      wait: isDryRun ? "local" : "all",
    });
  }

  /** Finds the records that others have changed. @param {RecordRow[]} rows some current records */
  async findConflicts(rows) {
    for (const [key, draft] of this.all) {
      const isIt = (/** @type {RecordRow} */ it) => recordKey(it) === key;
      const found = rows.some(isIt) ? rows : await this.#rrset(draft.row);
      const same = found.find(isIt);
      draft.rivals = same
        ? undefined
        : found.filter((it) => isSameRrset(it, draft.row) && !draft.siblings.includes(it.data));
      // The draft must not revert another user's change of the TTL.
      if (same && draft.typed.ttl === String(draft.row.ttl))
        [draft.row.ttl, draft.typed.ttl] = [same.ttl, String(same.ttl)];
      if (same && same.ttl !== draft.row.ttl) draft.rivals = [same];
      if (draft.rivals && (!this.changed().includes(draft) || (draft.isDeleted && !draft.rivals.length)))
        this.discard(draft);
    }
  }

  /** Saves drafts. One with a conflict replaces its rivals. Errors go to the drafts that cause them. */
  async store(drafts = this.changed()) {
    const request = async () => {
      const result = await this.#send(drafts, false);
      drafts.forEach(this.discard);
      return result;
    };
    if (this.isSaving) return;
    this.isSaving = true;
    redraw();
    try {
      await save(request, `Saved ${plural(drafts.length, "change")} in ${displayName(this.origin)}`);
    } catch (error) {
      if (!(error instanceof ApiError) || ![409, 422].includes(error.status)) throw error;
      await this.findConflicts([]);
      for (const draft of drafts)
        draft.error = await this.#send([draft], true).then(
          () => undefined,
          (it) => it.message,
        );
      if (!drafts.some((it) => it.error || it.rivals)) throw error;
    } finally {
      this.isSaving = false;
    }
  }
}
