/** What only a person can decide: files that are held, and edits that exclude each other. */

import { get, live, now, post, query } from "./api.js";
import { may } from "./controls.js";
import { advice, bold, make } from "./dom.js";
import { ago, path, plain } from "./format.js";
import { confirm } from "./login.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").BlamedRecord} Blamed */

/** @param {{ edit?: import("./types").By | null, written_ms: number }} found */
const writer = ({ edit, written_ms }) =>
  make("span", { class: "soft" }, edit ? words.byOn(edit.who || words.somebody, edit.node, ago(written_ms, now())) : "");

/** A file that the nodes do not apply. @param {import("./types").HeldOn} file */
export function heldFile(file) {
  const zone = plain(file.origin);
  /** @param {"approve" | "reject"} verb */
  const decide = async verb => {
    const isDeletion = verb === "approve" && file.missing;
    if (isDeletion && !(await confirm(words.deleteEverywhere(zone), words.deleteIt))) return;
    await save(() => post(`/v1/zones/${path(file.origin)}/${verb}${query({ node: file.node, delete: isDeletion })}`), () => words.decided(zone));
  };
  const places = file.diagnostics.filter(found => !file.reason.includes(found.message));
  return make("div", { class: "note", "data-key": `held ${file.node} ${file.origin}` },
    make("span", {}, words.fileHeld(bold(zone), file.node), advice(file.reason),
      places.length > 0 && make("span", { class: "diff" }, places.map(found => make("span", {}, `${found.line}:${found.column}: ${found.message}`, make("br"))))),
    may.editZone(file.origin) && make("span", { class: "actions" },
      file.approvable && make("button", { type: "button", onclick: () => decide("approve") }, file.missing ? words.deleteZone : words.applyFile),
      make("button", { type: "button", onclick: () => decide("reject") }, words.restoreFile)));
}

/** @param {import("./types").ZoneConflictsReport} zone */
function ofZone(zone) {
  const url = `/v1/zones/${path(zone.origin)}`;
  const done = () => words.decided(plain(zone.origin));
  /** @param {Blamed[]} records */
  const remove = records => save(() => post(`${url}/records`, {
    verb: "delete", wait: "all", lines: records.map(({ record }) => record.split(" ").filter((_, index) => index !== 1 && index !== 2).join(" ")).join("\n"),
  }), done);
  /** @param {string} rrset @param {string[]} records */
  const state = (rrset, records) => save(() => post(`${url}/records`,
    records.length ? { verb: "replace", wait: "all", lines: records.join("\n") } : { verb: "delete", wait: "all", lines: rrset }), done);
  /** @param {import("./dom.js").Child} title @param {import("./dom.js").Child} records @param {string} label @param {() => void} choose */
  const side = (title, records, label, choose) =>
    make("div", {}, make("p", {}, title), records, may.editRecords(zone.origin) && make("button", { type: "button", onclick: choose }, label));
  /** @param {string[]} records */
  const lines = records => make("pre", { class: "diff" }, records.join("\n") || words.noRecord);
  return [
    ...zone.shadowed.map(found => make("div", { class: "note", "data-key": `shadow ${found.record}` },
      make("span", {}, words.exclude(bold(plain(zone.origin)), found.why)),
      make("div", { class: "sides" },
        side([bold(words.served), found.instead.map(writer)], lines(found.instead.map(it => it.record)), words.keepThis, () => remove([/** @type {any} */ (found)])),
        side([bold(words.notServed), writer(found)], lines([found.record]), words.serveThis, () => remove(found.instead))))),
    ...zone.contested.map(found => make("div", { class: "note", "data-key": `contest ${found.rrset}` },
      make("span", {}, words.atOnce(bold(plain(found.rrset)))),
      make("div", { class: "sides" },
        side(bold(words.servedNow), lines(found.served), words.keepThis, () => state(found.rrset, found.served)),
        found.values.map(value => side([bold(words.onlyThisSide), writer(value)], lines(value.records), words.serveThis, () => state(found.rrset, value.records)))))),
    ...zone.others.map(other => make("div", { class: "note", "data-key": `twin ${other.incarnation}` },
      make("span", {}, words.twice(bold(plain(zone.origin)), other.records ?? 0)),
      may.editZone(zone.origin) && make("button", { type: "button", onclick: () => save(() => post(`${url}/drop${query({ incarnation: other.incarnation })}`), done) }, words.dropOther))),
  ];
}

/** @typedef {import("./types").ZoneConflictsReport[]} Conflicts */

/** Those of all zones, each with buttons that settle it. @param {Conflicts} zones */
export const settle = zones => zones.flatMap(ofZone);

/** The conflicts of the zones that have some. @returns {Promise<Conflicts>} */
export async function conflicts() {
  const has = live.state?.zones.some(zone => zone.conflicts + zone.shadowed + zone.contested > 0);
  if (!has) return [];
  return (await get("/v1/conflicts")).zones;
}
