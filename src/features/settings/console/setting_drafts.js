/** The unsaved changes of settings, with the errors and warnings of their dry runs. They are saved as one change. */

import { commit, get, live, post } from "./api.js";
import { run } from "./controls.js";
import { shortList } from "./format.js";
import { domainOf, splitWords } from "./input.js";
import { SETTING_TITLES, isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { save } from "./save.js";

/** @import { ChangeSetting, SettingReport, SettingsReport } from "./types" */

/**
 * @typedef {object} SettingDraft The edits of a list apply to its current elements, so those of other users stay.
 * @property {string | null} [value] The new single value, or `null` for the default.
 * @property {Map<string, string | null>} replaced The new text of some elements, or `null` for their removal.
 * @property {string[]} added
 */

/** The pause in typing after which the dry run starts. */
const CHECK_DELAY_MS = 600;

/**
 * The elements of a list setting.
 * @param {SettingReport} setting
 * @returns {string[]}
 */
export const elementsOf = ({ json }) => (Array.isArray(json) ? json.map(String) : []);

/**
 * Whether the value is that of this node's flag or file. An edit must not copy it to the cluster.
 * @param {SettingReport} setting
 */
export const isOfThisNode = ({ change, others }) =>
  !change && others.some((it) => it.node === live.state?.node && !it.problem);

/**
 * The elements in one field. A route has its servers after `=`, separated by commas.
 * @param {string} key
 * @param {string | null} text
 */
function typedElements(key, text) {
  if (key !== "resolver.routes")
    return text?.split(text.trim().startsWith("/") ? /\s+/ : /[\s,]+/).filter(Boolean) ?? [];
  const [domain = "", ...servers] = text?.split("=") ?? [];
  const route = `${domainOf(domain.trim().replace(/^\*\./, ""))}=${splitWords(servers.join("="))}`;
  return route === "=" ? [] : [route];
}

/** @param {SettingReport} setting @param {SettingDraft} draft @returns {ChangeSetting | undefined} */
function requestOf(setting, { value, replaced, added }) {
  const { key, json, change } = setting;
  if (value === null || value?.trim() === "") return change ? { key, value: null } : undefined;
  // A stored default is not always the same as none: an explicit `dns.rrl.rate = 0` also turns off `dns.rrl.large-rate`.
  if (value !== undefined) return value.trim() === String(json) ? undefined : { key, value: [value.trim()] };
  if (replaced.size + added.length === 0) return undefined;
  const before = isOfThisNode(setting) ? [] : elementsOf(setting);
  const orphans = [...replaced].flatMap(([old, text]) => (before.includes(old) ? [] : typedElements(key, text)));
  const edited = before.flatMap((it) => (replaced.has(it) ? typedElements(key, replaced.get(it) ?? null) : it));
  const after = [...edited, ...orphans, ...added.flatMap((it) => typedElements(key, it))];
  return String(after) === String(before) ? undefined : { key, value: after };
}

export class SettingDrafts {
  /** @type {Map<string, SettingDraft>} */
  #drafts = new Map();
  #timer = 0;
  /** @type {Map<string, string>} */
  errors = new Map();
  /** @type {string[]} */
  warnings = [];
  /** @type {Resource<SettingsReport>} */
  report = new Resource(() => get("/v1/settings").finally(() => this.#checkSoon()), { dependsOn: isOfConfiguration });

  /** @param {string} key @returns {SettingDraft} */
  of(key) {
    const draft = this.#drafts.get(key) ?? { replaced: new Map(), added: [] };
    this.#drafts.set(key, draft);
    return draft;
  }

  requests = () => (this.report.value?.settings ?? []).flatMap((it) => requestOf(it, this.of(it.key)) ?? []);

  /** @param {string} key @param {(draft: SettingDraft) => unknown} change */
  edit(key, change) {
    const draft = { ...this.of(key), value: undefined };
    change(draft);
    this.#drafts.set(key, draft);
    this.errors.delete(key);
    this.#checkSoon();
  }

  #checkSoon() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => run(() => this.#check()), CHECK_DELAY_MS);
  }

  discard() {
    this.#drafts.clear();
    [this.errors, this.warnings] = [new Map(), []];
  }

  /** @returns {Promise<boolean>} false if the drafts have changed during the dry runs */
  async #check() {
    const [requests, errors] = [this.requests(), new Map()];
    const results = await Promise.all(
      requests.map((it) =>
        post("/v1/settings", { ...it, dry_run: true }).catch((error) => errors.set(it.key, error.message)),
      ),
    );
    if (JSON.stringify(requests) !== JSON.stringify(this.requests())) return false;
    [this.errors, this.warnings] = [errors, results.flatMap((it) => it.warnings ?? [])];
    return true;
  }

  /** Saves the drafts, unless the dry run has an error, or a warning that the user has not seen. */
  async store() {
    const seen = this.warnings;
    clearTimeout(this.#timer);
    this.report.value = await get("/v1/settings");
    if (!(await this.#check()) || this.errors.size || this.warnings.some((it) => !seen.includes(it))) return;
    const [requests, saved] = [this.requests(), new Map(this.#drafts)];
    if (!requests.length) return;
    const request = async () => {
      const result = await commit(...requests.map((it) => ({ setting: { ...it, accept_loss: true } })));
      await this.report.load();
      for (const [key, draft] of saved) if (this.#drafts.get(key) === draft) this.#drafts.delete(key);
      this.warnings = [];
      return result;
    };
    await save(request, `Saved ${shortList(requests.map(({ key = "" }) => SETTING_TITLES[key] ?? key))}`);
  }
}
