/** Views (split horizon): their networks, and the zones that they change. */

import { get, post } from "./api.js";
import { field, formDialog, input, may, newButton } from "./controls.js";
import { advice, make, renew, unseen } from "./dom.js";
import { path, plain, toAscii, withoutView } from "./format.js";
import { confirm } from "./login.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/** @typedef {import("./types").ViewReport} View */

const TITLE = "Views";

/** @param {import("./types").OneChange} one @param {string} done */
const change = (one, done) => save(() => post("/v1/changes", { changes: [one] }), () => done);
const split = (/** @type {string} */ text) => text.split(/[\s,]+/).filter(Boolean);

/** A dialog whose fields each have a label, an example and a value. @param {string} title @param {string[][]} fields @param {(...values: string[]) => Promise<unknown>} submit */
function dialog(title, fields, submit) {
  const inputs = fields.map(([name, placeholder, value]) => input({ name, required: true, placeholder, value }));
  formDialog(title, inputs.map(it => field(it.name, it)), () => submit(...inputs.map(it => it.value.trim())));
}

const create = () => dialog("New view", [["Name", "inside"], ["Networks", "10.0.0.0/8 fd00::/8"]],
  (name, networks) => save(async () => {
    const { views } = /** @type {import("./types").ViewsReport} */ (await get("/v1/views"));
    if (views.some(it => it.name === name.toLowerCase())) throw new Error(`The view ${name} already exists.`);
    return post("/v1/changes", { changes: [{ view: { verb: "add", name, networks: split(networks) } }] });
  }, () => `The view ${name} is saved.`));

/** @param {View} view */
function row({ name, networks, zones, local_names }) {
  const actions = {
    "Add record": () => dialog(`New record in ${name}`, [["Zone", "corp.example"], ["Record", "www A 10.0.0.80"]],
      (zone, lines) => change({ records: { zone: `${plain(toAscii(zone))}.@${name}`, verb: "add", lines: lines.replace(/^\S+/, toAscii), ttl: null, expect: null } }, `${lines} is added.`)),
    "Networks": () => dialog(`Networks of ${name}`, [["Networks", "10.0.0.0/8", networks.join(" ")]],
      text => change({ view: { verb: "set", name, networks: split(text) } }, `The view ${name} is saved.`)),
    [words.remove]: async () => await confirm(`Remove the view ${name} with its records and local names?`, words.remove)
      && change({ view: { verb: "delete", name, networks: [] } }, `The view ${name} is removed.`),
  };
  const links = zones.map(zone => make("div", {}, make("a", { href: `#zones/${path(zone.origin)}` }, plain(withoutView(zone.origin))), ` (${zone.records})`));
  return make("tr", { "data-key": name }, make("th", { scope: "row", class: "name" }, name), make("td", { class: "break" }, networks.join(" ")),
    make("td", {}, links, local_names > 0 && make("a", { href: "#local" }, `local names (${local_names})`)),
    make("td", {}, may.administer() && make("div", { class: "actions" }, Object.entries(actions).map(([label, onclick]) => make("button", { type: "button", class: "small", onclick }, label, unseen(name))))));
}

/** @param {View[]} views */
function table(views) {
  if (!views.length) return make("p", { class: "empty lead" }, "There are no views. A view gives the clients in some networks records of their own.");
  return make("table", { class: "rows fold" }, make("thead", {}, make("tr", {}, [words.name, "Networks", "Records", unseen("Actions")].map(title => make("th", {}, title)))), make("tbody", {}, views.map(row)));
}

/** @param {HTMLElement} main */
export function open(main) {
  let turn = 0;
  /** @param {import("./types").ViewsReport | Error} [page] */
  const show = page => renew(main,
    make("div", { class: "head" }, make("h1", { class: "title" }, TITLE), may.administer() && newButton("New view", create)),
    page instanceof Error ? make("div", { class: "note bad" }, make("span", {}, advice(page.message)))
      : page ? [...page.warnings.map(warning => make("div", { class: "note" }, make("span", {}, advice(warning)))), table(page.views)] : waiting(3));
  async function load() {
    const mine = ++turn;
    const page = await get("/v1/views").catch(error => error);
    if (mine === turn) show(page);
  }
  show();
  load();
  return { reload: load, close: () => { turn++; }, create: () => may.administer() && create(), title: () => TITLE };
}
