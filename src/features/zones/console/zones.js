/** Which names do we serve, and who wrote them? */

import { get, live, now, onChange, post, query } from "./api.js";
import { field, formDialog, input, may, moreRows, nameFilter, newButton, remember, select } from "./controls.js";
import { noteOf } from "./diary.js";
import { bold, make, prose, renew } from "./dom.js";
import { ago, count, path, plain, titled, toAscii } from "./format.js";
import { close } from "./login.js";
import { heldFile } from "./settle.js";
import { save } from "./tray.js";
import { offerFiles } from "./upload.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/** The timers of a new zone, as RIPE-203 recommends for small ones. */
const TIMERS = "1 86400 7200 3600000 3600";

/** Creates a secondary zone. For an existing one, the request would replace its primaries and drop its TSIG key. @param {string} zone @param {string} primary */
async function newSecondary(zone, primary) {
  const known = /** @type {import("./types").MirrorReport[]} */ (await get("/v1/mirrors"));
  if (known.some(it => it.origin === zone.toLowerCase())) throw new Error(words.zoneExists(plain(zone)));
  await post(`/v1/zones/${path(zone)}/mirror`, { primaries: [primary] });
  return true;
}

/** Creates a zone, or lets one follow another server. */
export function newZone() {
  const [name, server] = [input({ id: "new-zone", required: true, placeholder: "corp.example" }), input({ name: "server", value: "ns1" })];
  const primary = input({ name: "primary", placeholder: "192.0.2.1" });
  const file = make("input", { type: "file", multiple: true, "aria-label": words.chooseFile });
  file.onchange = () => {
    close();
    offerFiles([...(file.files ?? [])]);
  };
  const submit = async () => {
    const zone = toAscii(name.value.trim()).replace(/\.?$/, ".");
    const host = server.value.trim() || "ns1";
    const content = `$ORIGIN ${zone}\n$TTL 3600\n@ SOA ${host} hostmaster ${TIMERS}\n@ NS ${host}\n`;
    const done = await save(
      () => (primary.value.trim()
        ? newSecondary(zone, primary.value.trim())
        : post(`/v1/zones/${path(zone)}/declare`, { content, only_create: true, wait: "all" })),
      () => (primary.value.trim() ? words.follows(plain(zone), primary.value.trim()) : words.created(plain(zone))));
    if (!done) return;
    close();
    location.hash = `#zones/${path(zone)}`;
  };
  formDialog(words.newZone, [make("div", { class: "fields" }, field(words.zoneName, name), field(words.nameServer, server)),
    make("details", { class: "more" }, make("summary", {}, words.otherWays), may.administer() && field(words.followPrimary, primary), field(words.fromFiles, file))],
  submit, { label: words.createEverywhere });
}

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  const wanted = { kind: "", text: place.params.get("text") ?? "", order: "changed" };
  /** @type {import("./types").ZonesPage | null} */
  let page = null;
  let turn = 0;
  /** The number of zones that was last requested. A reload keeps it, even if it supersedes that request. */
  let size = 0;

  async function load(more = false, limit = 100) {
    const mine = ++turn;
    const skip = more && page ? page.zones.length : 0;
    size = skip + limit;
    const next = await get(`/v1/find/zones${query({ ...wanted, skip, limit, without_policies: true })}`);
    if (mine !== turn) return;
    page = more && page ? { ...next, zones: [...page.zones, ...next.zones] } : next;
    show();
  }

  /** @param {import("./types").ZoneRow} zone */
  const row = zone => {
    const last = zone.last;
    const isSame = zone.same_on >= zone.live;
    return make("tr", { "data-key": zone.origin },
      make("th", { scope: "row" }, make("a", { class: "name", href: `#zones/${path(zone.origin)}` }, titled(zone.origin)),
        zone.has_signatures && [" ", make("span", { class: "tag" }, words.signed)], zone.mirrored && [" ", make("span", { class: "tag" }, words.mirror)],
        !isSame && [" ", make("span", { class: "tag warn" }, words.sameOn(zone.same_on, zone.live))],
        zone.conflicts + zone.shadowed + zone.contested > 0 && [" ", make("span", { class: "tag warn" }, words.toDecide)]),
      make("td", { class: "number" }, count(zone.records)), make("td", { class: "soft keep" }, last ? ago(last.at_ms, now()) : ""),
      make("td", {}, last && [last.who.replace(/^token /, "") || words.theNodes, noteOf(last)]),
      make("td", { class: "number wide-only soft" }, zone.serial));
  };

  /** @param {"kind" | "text" | "order"} key @param {string} value */
  function filter(key, value) {
    wanted[key] = value;
    remember({ text: wanted.text });
    load();
  }
  const change = (/** @type {"kind" | "order"} */ key) => (/** @type {Event} */ event) => filter(key, /** @type {HTMLSelectElement} */ (event.target).value);
  const mayCreate = () => may.createZone(zone => !page || page.found < page.total || page.zones.some(it => it.origin === zone));

  function show() {
    const held = live.state?.held ?? [];
    renew(main,
      make("div", { class: "head" }, make("h1", { class: "title" }, page ? words.zonesTitle(page.total) : words.zones),
        mayCreate() && newButton(words.newZone, newZone)),
      make("form", { class: "say", "aria-label": words.filter, onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
        words.show, " ", select(words.kind, words.zoneKinds, wanted.kind, change("kind")), ` ${words.with} `,
        nameFilter(wanted.text, text => filter("text", text)), ", ",
        select(words.order, words.zoneOrders, wanted.order, change("order"))),
      held.map(heldFile),
      make("section", {}, !page ? waiting(5) : page.zones.length === 0 && page.total === 0
        ? make("div", { class: "empty" }, make("p", { class: "lead" }, bold(words.noZones), " ", words.dropOrName))
        : make("table", { class: "rows fold" },
          make("thead", {}, make("tr", {}, make("th", {}, words.zone), make("th", { class: "number" }, words.recordsTitle), make("th", {}, words.changed), make("th", {}, words.by), make("th", { class: "number wide-only" }, words.serial))),
          make("tbody", {}, page.zones.map(row))),
      page && page.zones.length < page.found && moreRows(page.zones.length, page.found, () => load(true))),
      mayCreate() && make("p", { class: "soft more" }, prose(words.dropFiles)));
  }
  show();
  load();
  if (place.params.has("new")) {
    remember({});
    newZone();
  }
  const reload = () => load(false, size);
  return {
    reload,
    update: onChange(reload),
    close: () => void turn++,
    create: () => mayCreate() && newZone(),
    title: () => (page ? words.zonesTitle(page.total) : words.zones),
  };
}
