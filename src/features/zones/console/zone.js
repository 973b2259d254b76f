/** The page of one zone. */

import { get, live, post, queryString } from "./api.js";
import { heldFileBanner, zoneConflicts } from "./conflicts.js";
import { button, link } from "./controls.js";
import { confirmAction } from "./dialog.js";
import { focusOn, html, saveFile } from "./dom.js";
import { displayName, plain, segment, withoutView } from "./format.js";
import { banner, heading, icon, nodeText } from "./layout.js";
import { privacyCard } from "./privacy.js";
import { RecordTable } from "./records.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";
import { dnssecCard, removeSignatures } from "./signing.js";
import { editText } from "./text_edit.js";
import { chooseZoneFiles } from "./upload.js";

/** @import { Page } from "./router.js" */
/** @import { ConflictsReport, MirrorReport, PageState, SignedZone, ZoneRow, ZonesPage } from "./types" */

/** Transfers, replication and key rollovers are not in the zone's history, so the page polls. */
const POLL_MS = 3000;

/** @param {string} origin */
async function loadZone(origin) {
  /** @type {[ZonesPage, MirrorReport[], string[]]} */
  const [{ zones }, mirrors, rules] = await Promise.all([
    get("/v1/find/zones", { origin, order: "name" }),
    get("/v1/mirrors"),
    live.session?.is_admin ? get("/v1/access") : [],
  ]);
  const zone = zones.at(0);
  const signed = /** @type {SignedZone[]} */ (zone?.has_signatures && !zone.signed ? await get("/v1/signed") : []);
  const [base, signing] = [withoutView(origin), signed.find((it) => it.zone === origin)];
  const usesBaseKeys =
    base !== origin && !signing && (await get("/v1/find/zones", { origin: base, order: "name" })).found > 0;
  const hasConflicts = zone && zone.conflicts + zone.shadowed + zone.contested > 0;
  const report = /** @type {ConflictsReport | null} */ (hasConflicts ? await get("/v1/conflicts") : null);
  const conflicts = report?.zones.find((it) => it.origin === origin);
  return { zone, mirror: mirrors.find((it) => it.origin === origin), signing, usesBaseKeys, rules, conflicts };
}

/** @param {ZoneRow} zone */
export const zoneType = (zone) =>
  zone.mirrored
    ? "Secondary"
    : zone.signed
      ? "Pre-signed"
      : zone.origin === withoutView(zone.origin)
        ? "Primary"
        : "Overlay";

/** @param {string} origin */
async function convertZone(origin) {
  await confirmAction(
    "Conversion to a primary zone",
    `${plain(origin)} will be edited here. Its transfers end, and its signatures are removed. This cannot be undone.`,
    "Convert zone",
  );
  await save(() => removeSignatures(origin, "adopt"), `Converted ${plain(origin)} to a primary zone`);
}

/** @param {string} path @param {URLSearchParams} params @returns {Page} */
export function openZone(path, params) {
  const origin = path === "@" ? "." : path.toLowerCase().replace(/\.?$/, ".");
  const [url, name] = [`/v1/zones/${segment(origin)}`, displayName(origin)];
  const records = new RecordTable(origin, params.get("text") ?? "");
  const facts = new Resource(() => loadZone(origin), {
    pollMs: POLL_MS,
    dependsOn: (change) => change.origin === origin,
  });

  async function remove() {
    const signed = facts.value?.signing ? " It is signed: remove its DS record from the parent zone first." : "";
    await confirmAction("Zone deletion", `All nodes stop serving ${name}.${signed}`, "Delete zone");
    await save(() => post(`${url}/delete`), `Deleted the zone ${name}`);
    records.drafts.all.clear();
    location.hash = "#zones";
  }
  /** @param {ZoneRow} zone @param {boolean} isPrimary */
  const actions = (zone, isPrimary) => [
    link([icon("history"), "History"], `#history${queryString({ text: plain(origin) })}`, "button"),
    button("Export", async () => saveFile(`${plain(origin)}.zone`, [(await get(`${url}/show`)).text]), {
      icon: "download",
    }),
    !zone.mirrored && may.editZone(origin) && button("Import", () => chooseZoneFiles(origin), { icon: "upload" }),
    isPrimary
      ? may.editRecords(origin) && button("Edit as text", () => editText(origin, zone.records), { icon: "edit" })
      : may.administer() && button("Convert to primary…", () => convertZone(origin)),
  ];
  /** @param {PageState} state */
  function render(state) {
    const { zone, mirror, signing, usesBaseKeys, rules = [], conflicts } = facts.value ?? {};
    const isPrimary = Boolean(zone && !zone.mirrored && !zone.signed);
    const sync = zone && (zone.same_on >= zone.live ? "in sync" : `in sync on ${zone.same_on} of ${zone.live} nodes`);
    const title = heading(
      name,
      zone &&
        `${zoneType(zone)} zone${mirror ? ` of ${mirror.primaries.join(", ")}` : ""} · serial ${zone.serial} · ${sync}`,
      zone && actions(zone, isPrimary),
      (zone || mirror) && may.editZone(origin) && button("Delete…", remove, { icon: "trash" }),
    );
    title.firstElementChild?.prepend(
      html("nav", { class: "crumbs", "aria-label": "Breadcrumb" }, link("Zones", "#zones"), " /"),
    );
    return [
      title,
      state.held.filter((it) => it.origin === origin).map(heldFileBanner),
      conflicts && zoneConflicts(conflicts),
      mirror &&
        (mirror.problem || !zone) &&
        banner("warn", {
          title: mirror.problem ? "The zone transfer has failed" : "The first transfer is pending",
          text: nodeText(mirror.problem ?? ""),
        }),
      facts.show(() => [
        isPrimary && !usesBaseKeys && dnssecCard(origin, signing),
        (zone || !mirror) && records.render(isPrimary && may.editRecords(origin)),
        zone && privacyCard(origin, zone.private, rules),
      ]),
    ];
  }
  return { render, create: () => focusOn(".add input"), hasDrafts: () => records.drafts.changed().length > 0 };
}
