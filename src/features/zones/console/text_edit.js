/** Edits a zone as text. Only the difference is saved, after a preview. */

import { get, post } from "./api.js";
import { formDialog } from "./controls.js";
import { difference, tally } from "./diary.js";
import { advice, make, renew } from "./dom.js";
import { path, plain } from "./format.js";
import { act, refuse } from "./login.js";
import { save } from "./tray.js";
import { words } from "./words.js";

const SHOWN = 40;
/** A longer text would freeze the page. */
const MAX_RECORDS = 100000;

/** @param {string} origin @param {number} records */
export async function editText(origin, records) {
  if (records > MAX_RECORDS) return refuse(words.tooLargeForText(MAX_RECORDS));
  const url = `/v1/zones/${path(origin)}`;
  const version = await get(`${url}/show`).catch(refuse);
  if (!version) return;
  const area = make("textarea", { class: "plain-input more", rows: 18, spellcheck: "false", "aria-label": words.zoneText }, version.text);
  const preview = make("div", { "aria-live": "polite" });
  const send = (/** @type {boolean} */ dry_run) => post(`${url}/text`, { base: version.text, content: area.value, dry_run, wait: dry_run ? "local" : "all" });
  /** @param {import("./types").Edited} [planned] */
  const show = planned => {
    renew(preview, planned && [planned.changes.length > SHOWN && make("p", {}, tally(planned.changes)), difference(planned.changes.slice(0, SHOWN), planned.changes.length - SHOWN), !planned.changed && make("p", {}, "No record differs."),
      planned.warnings?.map(warning => make("div", { class: "note" }, make("span", {}, advice(words.capital(warning, true)))))]);
    /** @type {HTMLElement} */ (area.form?.querySelector("button.main")).textContent = planned ? words.saveEverywhere : words.showDifference;
  };
  area.oninput = () => show();
  const look = async () => {
    const sent = area.value;
    const planned = await act(() => send(true)).catch(refuse);
    show(sent === area.value ? planned ?? undefined : undefined);
  };
  formDialog(words.editText(plain(origin)), [area, preview],
    async () => (preview.hasChildNodes() ? save(() => send(false), done => words.savedRecords(plain(origin), done.changes.length)) : look()),
    { label: words.showDifference });
}
