/** Imports the backup or the configuration of another resolver, after a preview. */

import { post } from "./api.js";
import { field, formDialog } from "./controls.js";
import { advice, make, renew } from "./dom.js";
import { plural } from "./format.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").ImportReport} Report */

/** The most options that are shown for one reason. */
const SHOWN = 10;

/** @param {File} file @returns {Promise<string>} */
const base64 = file => new Promise((settle, fail) => {
  const reader = new FileReader();
  reader.onload = () => settle(String(reader.result).replace(/^[^,]*,/, ""));
  reader.onerror = () => fail(reader.error);
  reader.readAsDataURL(file);
});

/** @param {Report} report */
function preview({ change, options }) {
  /** @type {Map<string, string[]>} */
  const reasons = new Map();
  for (const { option, reason } of options.reported) (reasons.get(reason ?? "") ?? reasons.set(reason ?? "", []).get(reason ?? ""))?.push(option);
  const names = (/** @type {string} */ title, /** @type {Report["options"]["imported"]} */ list) => list.length > 0
    && make("details", { class: "more" }, make("summary", {}, `${plural(list.length, "option")} ${title}`), [...new Set(list.map(it => it.option))].join(", "));
  return [
    make("p", { class: "lead" }, change.changed ? "Nothing has changed yet. The import is one change, which you can undo." : "The file has nothing that the cluster lacks."),
    names("to import", options.imported), names("without effect on answers", options.without_effect),
    reasons.size > 0 && make("h3", { class: "more" }, "Imported with a difference, or not at all"),
    [...reasons].map(([reason, all]) => make("div", { class: "note" },
      make("pre", {}, all.slice(0, SHOWN).join("\n"), all.length > SHOWN && `\nand ${all.length - SHOWN} more`), make("span", {}, advice(words.capital(reason, true))))),
  ];
}

export function chooseBackup() {
  const [file, result] = [make("input", { type: "file", id: "backup", required: true }), make("div", { "aria-live": "polite" })];
  /** @param {boolean} dry_run @returns {Promise<Report>} */
  const send = async dry_run => {
    const chosen = /** @type {File} */ (file.files?.[0]);
    return post("/v1/import", { name: chosen.name, content: await base64(chosen), dry_run });
  };
  file.onchange = async () => {
    renew(result, file.files?.length ? make("p", { class: "more soft" }, "Reading the file…") : null);
    const report = file.files?.length ? await send(true).catch(error => error) : null;
    renew(result, report instanceof Error ? make("p", { class: "note bad", role: "alert" }, make("span", {}, advice(report.message))) : report && preview(report));
  };
  formDialog("Import from another product", [field("A backup of Pi-hole, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, or the settings of Technitium", file), result],
    () => save(async () => (await send(false)).change, change => (change.changed ? "The file is imported." : "Nothing was changed.")), { label: "Import on all nodes" });
}
