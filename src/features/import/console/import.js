/** Imports the backup or the configuration of another resolver, after a preview. */

import { post } from "./api.js";
import { disclosure, field, input } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { groupBy, plural, shortList } from "./format.js";
import { banner, code, nodeText, paragraph, preformatted, stacked } from "./layout.js";
import { PAGE_ROWS } from "./resource.js";
import { save } from "./save.js";

/** @import { ImportReport, ImportedOption } from "./types" */

/** @param {File} file @returns {Promise<string>} */
const base64 = (file) =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^[^,]*,/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

/** @param {ImportReport} report */
function preview({ change, options }) {
  const names = (/** @type {ImportedOption[]} */ list) => shortList([...new Set(list.map((it) => it.option))], 20);
  const effects = change.zones.flatMap((it) => it.message?.trim().split("\n") ?? []);
  return stacked(
    paragraph(
      change.changed ? "The import is one change, which you can undo." : "The file has nothing that the cluster lacks.",
    ),
    effects.length > 0 && disclosure("Resulting changes", preformatted(shortList(effects, PAGE_ROWS))),
    Object.entries({ "to import": options.imported, "without effect": options.without_effect }).map(
      ([title, list]) => list.length > 0 && disclosure(`${plural(list.length, "option")} ${title}`, names(list)),
    ),
    groupBy(options.reported, (it) => it.reason ?? "").map((list) =>
      banner("warn", { text: [code(names(list)), paragraph(nodeText(list[0].reason ?? ""))] }),
    ),
  );
}

export function importResolver() {
  const chooser = input({ type: "file", required: true });
  async function submit() {
    const [file] = chooser.files ?? [];
    const request = { name: file.name, content: await base64(file) };
    await confirmAction(
      "Preview",
      preview(await post("/v1/import", { ...request, dry_run: true })),
      "Import",
      "primary",
    );
    await save(
      async (accept_loss) => (await post("/v1/import", { ...request, accept_loss })).change,
      `Imported ${file.name}`,
    );
  }
  const help = "A Pi-hole backup, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, or the settings of Technitium.";
  return dialog("Import from another product", field("File", chooser, help), { label: "Preview import", submit });
}
