/** The Zones page. */

import { get, live, post } from "./api.js";
import { heldFileBanner } from "./conflicts.js";
import { addButton, button, field, input, link, moreRows, select } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { ago, count, displayName, plain, plural, segment } from "./format.js";
import { domainOf, splitWords } from "./input.js";
import { badge, bold, card, heading, soft, stateBadge, table } from "./layout.js";
import { PAGE_ROWS, Resource } from "./resource.js";
import { may } from "./roles.js";
import { rememberFilters } from "./router.js";
import { save } from "./save.js";
import { chooseZoneFiles } from "./upload.js";
import { openZone, zoneType } from "./zone.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { Page, Route } from "./router.js" */
/** @import { MirrorReport, PageState, SharedKey, ZoneRow, ZoneTemplate, ZonesPage } from "./types" */

const KINDS = {
  "": "All zones",
  attention: "With problems",
  signed: "Signed",
  mirrored: "Secondary",
  reverse: "Reverse",
};
const ORDERS = { changed: "Last changed", name: "Name", size: "Size" };
/** The most zones that the API returns at once. */
const MAX_PAGE = 1000;

/** @param {Values} values */
async function createZone({ name, servers = "", primaries, key }) {
  /** @type {ZoneTemplate} */
  const { origin, content } = await get("/v1/zone-template", {
    name: domainOf(name),
    ns: splitWords(servers).map(domainOf).join(" "),
  });
  const url = `/v1/zones/${segment(origin)}`;
  async function request() {
    if (!primaries) return post(`${url}/declare`, { content, only_create: true, wait: "all" });
    // For an existing secondary zone, the request would replace its primaries.
    const known = /** @type {MirrorReport[]} */ (await get("/v1/mirrors"));
    if (known.some((it) => it.origin === origin)) throw new Error(`The zone ${plain(origin)} already exists.`);
    const keys = /** @type {SharedKey[]} */ (await get("/v1/tsig"));
    if (key && !keys.some((it) => plain(it.name) === plain(key.toLowerCase())))
      throw new Error(`There is no TSIG key ${key}. Add it under Settings first.`);
    return post(`${url}/mirror`, { primaries: splitWords(primaries), key: key || null });
  }
  await save(request, `Created the zone ${displayName(origin)}`);
  location.hash = `#zones/${segment(origin)}`;
}

function newZone() {
  let type = "primary";
  const content = () => [
    field(
      "Name",
      input({ name: "name", required: true, placeholder: "e.g. corp.example" }),
      "For a reverse zone, enter its network, such as 192.168.1.0/24.",
    ),
    may.administer() &&
      field(
        "Type",
        select({ primary: "Primary", secondary: "Secondary" }, { value: type }, (value) => (type = value)),
      ),
    type === "primary"
      ? field(
          "Name servers",
          input({ name: "servers", placeholder: "Optional" }),
          "By default ns1 in the zone, with the address of this node.",
        )
      : [
          field("Primary servers", input({ name: "primaries", required: true, placeholder: "e.g. 192.0.2.1" })),
          field("TSIG key", input({ name: "key", placeholder: "Optional" })),
        ],
  ];
  return dialog("New zone", content, { label: "Create zone", submit: createZone });
}

/** @param {string} origin */
const zoneLink = (origin) => bold(link(displayName(origin), `#zones/${segment(origin)}`));

/** @param {ZoneRow} zone @returns {TableRow} */
const zoneRow = (zone) => ({
  key: zone.origin,
  cells: [
    zoneLink(zone.origin),
    [
      zoneType(zone),
      " ",
      zone.private && [badge("accent", "Private"), " "],
      zone.has_signatures && badge("accent", "DNSSEC"),
    ],
    zone.conflicts + zone.shadowed + zone.contested > 0
      ? stateBadge("warn", "Conflict")
      : zone.same_on < zone.live
        ? stateBadge("warn", `${zone.same_on} of ${zone.live} nodes`)
        : stateBadge("ok", "In sync"),
    count(zone.records),
    zone.serial,
    zone.last && soft([zone.last.who, ago(zone.last.at_ms)].filter(Boolean).join(", ")),
  ],
});

/**
 * A secondary zone before its first transfer.
 * @param {MirrorReport} mirror
 * @returns {TableRow}
 */
const pendingRow = ({ origin }) => ({
  key: origin,
  cells: [zoneLink(origin), "Secondary", stateBadge("warn", "Not transferred"), null, null, null],
});

/** @param {Values} filters @param {number} wanted */
async function loadZones(filters, wanted) {
  /** @type {ZoneRow[]} */
  const zones = [];
  const mirrors = /** @type {MirrorReport[]} */ (await get("/v1/mirrors"));
  const pending = mirrors.filter((it) => it.serial === null && it.origin.includes(filters.text)).slice(0, PAGE_ROWS);
  for (;;) {
    const limit = Math.min(MAX_PAGE, wanted - zones.length);
    const page = /** @type {ZonesPage} */ (
      await get("/v1/find/zones", { ...filters, skip: zones.length, limit, without_policies: true })
    );
    zones.push(...page.zones);
    if (page.zones.length < limit || zones.length >= wanted) return { ...page, zones, pending };
  }
}

/** @param {Route} route @returns {Page} */
export function open({ path, params }) {
  if (path) return openZone(path, params);
  const filters = { text: params.get("text") ?? "", kind: "", order: "changed" };
  let wanted = PAGE_ROWS;
  const list = new Resource(() => loadZones(filters, wanted), { pollMs: 10000 });
  /** @param {Partial<Values>} changes */
  function load(changes, size = PAGE_ROWS) {
    wanted = size;
    rememberFilters({ text: Object.assign(filters, changes).text });
    list.load();
  }
  const mayCreate = () => may.createZone((zone) => live.state?.zones.some((it) => it.origin === zone) ?? false);
  if (params.has("new")) {
    rememberFilters({});
    newZone();
  }
  const render = (/** @type {PageState} */ state) => [
    heading(
      "Zones",
      `Every node is authoritative for ${plural(state.own_zone_count, "zone")}.`,
      mayCreate() && [button("Import", chooseZoneFiles, { icon: "upload" }), addButton("New zone", newZone)],
    ),
    state.held.map(heldFileBanner),
    card(
      "Zones",
      { isUntitled: true },
      html(
        "div",
        { class: "fields" },
        field(
          "Filter zones",
          input({ type: "search", class: "wide", placeholder: "Any name", value: filters.text }, (text) =>
            load({ text }),
          ),
        ),
        field(
          "Show",
          select(KINDS, { value: filters.kind }, (kind) => load({ kind })),
        ),
        field(
          "Sort by",
          select(ORDERS, { value: filters.order }, (order) => load({ order })),
        ),
      ),
      list.show(({ zones, pending, found, total }) => [
        table(
          [
            ["Zone"],
            ["Type"],
            ["Status"],
            ["Records", "number"],
            ["Serial", "number optional"],
            ["Last changed", "secondary"],
          ],
          [...pending.map(pendingRow), ...zones.map(zoneRow)],
          total ? "No zones found." : "No zones yet. Create one, or drop a zone file on this page.",
        ),
        zones.length < found && moreRows(zones.length, found, () => load({}, wanted + PAGE_ROWS)),
      ]),
    ),
  ];
  return { render, create: () => mayCreate() && newZone() };
}
