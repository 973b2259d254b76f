/** Edits a zone as text. Only the difference is saved, after a preview. */

import { get, post } from "./api.js";
import { field, textarea } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { count, displayName, plural, segment } from "./format.js";
import { diff, paragraph, soft, stacked } from "./layout.js";
import { authorised } from "./login.js";
import { outcomeBanners } from "./outcome.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { Edited } from "./types" */

/** A longer text would freeze the page. */
const MAX_RECORDS = 100000;

/** The result of a dry run. @param {Edited} planned */
export function editPreview(planned) {
  const { changes, changed, created } = planned;
  const [added, removed] = ["+", "-"].map((sign) => changes.filter((line) => line[0] === sign).length);
  const summary = created
    ? "The zone is new."
    : changed
      ? `${plural(added, "record")} to add, ${count(removed)} to delete.`
      : "No record differs.";
  // The node lists only the first records of a new zone.
  return stacked(
    paragraph(summary),
    created && changes.length > 40 ? [diff(changes.slice(0, 40)), soft("More records follow.")] : diff(changes),
    outcomeBanners(planned),
  );
}

/** @param {string} origin @param {number} records */
export async function editText(origin, records) {
  if (records > MAX_RECORDS)
    throw new Error(
      `A zone with more than ${count(MAX_RECORDS)} records is too large for the text editor. Export it instead.`,
    );
  const url = `/v1/zones/${segment(origin)}`;
  const base = (await get(`${url}/show`)).text;
  /** @param {Values} values */
  async function submit({ content }) {
    const planned = await authorised(() => post(`${url}/text`, { base, content, dry_run: true }));
    await confirmAction("Preview", editPreview(planned), "Save changes", "primary");
    await save(() => post(`${url}/text`, { base, content, wait: "all" }), `Saved ${displayName(origin)}`);
  }
  await dialog(displayName(origin), field("Zone file", textarea("content", base, { rows: 18 })), {
    label: "Preview changes",
    submit,
  });
}
