/** Imports the backup or the configuration of another resolver, after a preview. */

import { post } from "./api.js";
import { disclosure, field, input } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { capitalised, displayName, groupBy, plural, relativeName, shortList } from "./format.js";
import { badge, code, nodeText, paragraph, soft, stacked, table } from "./layout.js";
import { authorised } from "./login.js";
import { outcomeBanners } from "./outcome.js";
import { CATALOG, IMPORTED, ofRow, scopeText } from "./phrases.js";
import { PAGE_ROWS } from "./resource.js";
import { save } from "./save.js";

/** @import { ChangedSet, Child, Edited, ImportReport, ImportedOption } from "./types" */

/** @typedef {[kind: keyof typeof KINDS, subject: Child, detail: Child]} PreviewRow */

/** The kinds of rows in their order: what the cluster or the clients lose comes first. */
const KINDS = /** @type {const} */ ({ Replaced: "bad", Lost: "bad", Changed: "warn", Differs: "warn", New: "ok" });

/** @param {File} file @returns {Promise<string>} */
const base64 = (file) =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^[^,]*,/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

/** @param {ImportedOption[]} list */
const names = (list) => shortList([...new Set(list.map((it) => it.option))], 20);

/** @param {Edited} zone @returns {PreviewRow[]} */
function zoneRows({ origin, changes, created }) {
  const isPolicy = /^(rpz|imported|[^.]+\.group)\.$/.test(origin);
  const group = origin.endsWith(".group.") ? origin.split(".")[0] : null;
  const rules = origin === IMPORTED ? "Rules for exact names" : `Rules for ${scopeText({ group })}`;
  const subject = isPolicy ? rules : `Zone ${displayName(origin)}`;
  // A rule has a second record for its subdomains.
  const ruleOf = (/** @type {string} */ record) => relativeName(record.split(" ")[0], origin).replace(/^\*\./, "");
  const [removed, added] = ["-", "+"].map((sign) => {
    const records = changes.filter((it) => it[0] === sign).map((it) => it.slice(2));
    return isPolicy ? [...new Set(records.map(ruleOf))].filter((it) => it !== "@") : records;
  });
  /** @type {PreviewRow[]} */
  const rows = removed.length ? [["Replaced", subject, shortList(removed)]] : [];
  // The node lists only the first records of a new zone.
  if (created || added.length)
    rows.push(["New", subject, !created && plural(added.length, isPolicy ? "rule" : "record")]);
  return rows;
}

/** @param {ChangedSet} change @returns {PreviewRow[]} */
const changeRows = ({ rows = [], zones }) => [
  ...rows.flatMap((row) => {
    // That setting only makes the imported rules apply.
    const phrase = row.key === "resolver.policies" ? undefined : ofRow(row);
    if (!phrase) return [];
    // A setting has had its default before.
    const [kind, subject] =
      row.table === "setting"
        ? ["Changed", phrase[1]]
        : [{ removed: "Replaced", changed: "Changed", added: "New" }[row.verb], phrase.slice(0, 2).join(" ")];
    return [/** @type {PreviewRow} */ ([kind, subject, capitalised(phrase[2] ?? "")])];
  }),
  ...zones.filter((it) => it.origin !== CATALOG).flatMap(zoneRows),
];

/** @param {ImportReport} report */
function preview({ change, options }) {
  const reported = groupBy(options.reported, (it) => `${it.is_loss} ${it.reason}`).map(
    (list) =>
      /** @type {PreviewRow} */ ([
        list[0].is_loss ? "Lost" : "Differs",
        code(names(list)),
        nodeText(list[0].reason ?? ""),
      ]),
  );
  const rank = (/** @type {PreviewRow} */ row) => Object.keys(KINDS).indexOf(row[0]);
  const all = [...changeRows(change), ...reported].sort((a, b) => rank(a) - rank(b));
  // Only new things are left out of a long table.
  const shown = all.filter(([kind], index) => index < PAGE_ROWS || kind !== "New");
  const rows = shown.map(([kind, ...cells], index) => ({
    key: String(index),
    cells: [badge(KINDS[kind], kind), ...cells],
  }));
  return stacked(
    paragraph(
      change.changed ? "The import is one change, which you can undo." : "The file has nothing that the cluster lacks.",
    ),
    rows.length > 0 && table([["Effect"], ["Subject"], ["Details"]], rows, null),
    all.length > shown.length && soft(plural(all.length - shown.length, "more addition")),
    outcomeBanners(change),
    Object.entries({ "to import": options.imported, "without effect": options.without_effect }).map(
      ([title, list]) => list.length > 0 && disclosure(`${plural(list.length, "option")} ${title}`, names(list)),
    ),
  );
}

/** @param {File} file */
export async function importFile(file) {
  const request = { name: file.name, content: await base64(file) };
  /** @type {ImportReport} */
  const planned = await authorised(() => post("/v1/import", { ...request, dry_run: true, accept_loss: true }));
  const hasLoss = planned.options.reported.some((it) => it.is_loss);
  await confirmAction("Preview", preview(planned), "Import", hasLoss ? "danger" : "primary");
  // The user has accepted the losses in the preview.
  await save(
    async () => (await post("/v1/import", { ...request, accept_loss: hasLoss })).change,
    `Imported ${file.name}`,
  );
}

export function importResolver() {
  const chooser = input({ type: "file", required: true });
  const submit = () => importFile(/** @type {FileList} */ (chooser.files)[0]);
  const help = "A Pi-hole backup, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, or the settings of Technitium.";
  return dialog("Import from another product", field("File", chooser, help), { label: "Preview import", submit });
}
