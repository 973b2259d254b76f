/** The decisions that only a user can make: held zone files, and conflicts from a merge. */

import { post, queryString } from "./api.js";
import { button } from "./controls.js";
import { confirmAction } from "./dialog.js";
import { html } from "./dom.js";
import { ago, displayName, plural, segment } from "./format.js";
import { banner, nodeText, paragraph, small, versionCard } from "./layout.js";
import { authorOf } from "./phrases.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { By, Child, ConflictsReport, HeldOn, RecordVerb, ZoneConflictsReport } from "./types" */

/** @param {HeldOn} file */
export function heldFileBanner(file) {
  const zone = displayName(file.origin);
  /** @param {"approve" | "reject"} verb */
  async function decide(verb) {
    const isDeletion = verb === "approve" && file.missing;
    if (isDeletion) await confirmAction("Zone deletion", `All nodes stop serving ${zone}.`, "Delete zone");
    const outcome = isDeletion ? "Deleted" : verb === "approve" ? "Applied the file of" : "Restored the file of";
    await save(
      () => post(`/v1/zones/${segment(file.origin)}/${verb}${queryString({ node: file.node, delete: isDeletion })}`),
      `${outcome} ${zone}`,
    );
  }
  return banner("warn", {
    title: `The file of ${zone} on ${file.node} is not applied`,
    text: [
      nodeText(file.reason),
      file.diagnostics.map((it) => paragraph(small(`Line ${it.line}: `, nodeText(it.message)))),
    ],
    actions: may.editZone(file.origin) && [
      file.approvable && button(file.missing ? "Delete zone…" : "Apply file", () => decide("approve")),
      button("Restore file", () => decide("reject")),
    ],
  });
}

/** @param {{ edit?: By | null, written_ms: number }} [record] */
const byline = (record) =>
  record?.edit ? ` · ${authorOf(record.edit)} on ${record.edit.node}, ${ago(record.written_ms)}` : "";

/** @param {ZoneConflictsReport} zone */
export function zoneConflicts({ origin, shadowed, contested, others }) {
  const [url, resolved] = [`/v1/zones/${segment(origin)}`, `Resolved the conflict in ${displayName(origin)}`];
  /** @type {(title: string, records: string[], verb: RecordVerb, lines: string[]) => Child} */
  const option = (title, records, verb, lines) =>
    versionCard(
      title,
      records,
      may.editRecords(origin) &&
        button(
          "Keep",
          () => save(() => post(`${url}/records`, { verb, lines: lines.join("\n"), wait: "all" }), resolved),
          { subject: records.join(", ") },
        ),
    );
  /** @type {(title: string, rrset: string, records: string[]) => Child} */
  const wholeSet = (title, rrset, records) =>
    records.length ? option(title, records, "replace", records) : option(title, [], "delete", [rrset]);
  const withoutTtl = (/** @type {string} */ record) => record.split(" ").toSpliced(1, 2).join(" ");
  const choice = (/** @type {Child[]} */ ...options) => html("div", { class: "columns" }, options);
  return [
    shadowed.map((it) => {
      const served = it.instead.map(({ record }) => record);
      return banner("warn", {
        title: `Two edits of ${displayName(origin)} exclude each other`,
        text: [
          it.why,
          choice(
            option(`Served${byline(it.instead[0])}`, served, "delete", [withoutTtl(it.record)]),
            option(`Not served${byline(it)}`, [it.record], "delete", served.map(withoutTtl)),
          ),
        ],
      });
    }),
    contested.map(({ rrset, served, values }) =>
      banner("warn", {
        title: `${rrset} was changed concurrently`,
        text: choice(
          values.map((it) => wholeSet(`One edit${byline(it)}`, rrset, it.records)),
          wholeSet("Served now", rrset, served),
        ),
      }),
    ),
    others.map(({ incarnation, records }) =>
      banner("warn", {
        title: `${displayName(origin)} was created twice`,
        text: `The version that is not served has ${plural(records ?? 0, "record")}.`,
        actions:
          may.editZone(origin) &&
          button("Delete other version", () =>
            save(() => post(`${url}/drop${queryString({ incarnation })}`), resolved),
          ),
      }),
    ),
  ];
}

/** @param {ConflictsReport} report */
export const conflictBanners = ({ zones, configuration }) => [
  zones.map(zoneConflicts),
  configuration.map(({ kind, name, why }) =>
    banner("warn", { title: `Conflict: ${kind} ${name ?? ""}`, text: nodeText(why) }),
  ),
];
