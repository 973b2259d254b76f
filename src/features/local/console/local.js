/** Local names: their records, the domain rules and the names of devices. */

import { get, post, query } from "./api.js";
import { button, field, formDialog, input, may, moreRows, nameFilter, newButton } from "./controls.js";
import { advice, make, renew, unseen } from "./dom.js";
import { titled, toAscii } from "./format.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

const TITLE = "Local names";

/** @typedef {import("./types").LocalRequest} Request */

/** @param {Request[]} requests @param {string} done */
const change = (requests, done) => save(() => post("/v1/changes", { changes: requests.map(local => ({ local })) }), () => done);

/** Adds a record, or replaces the one that `removal` deletes. @param {string} [present] @param {Request} [removal] */
function edit(present, removal) {
  const line = input({ id: "local-record", required: true, placeholder: "nas.lan A 192.168.1.9", value: present });
  formDialog("Local name", field("Name (NAME.@VIEW for one view), type and data", line), () => {
    // Without quotes, a semicolon would end a text, and a space would split it.
    const lines = line.value.trim().replace(/^\S+/, toAscii).replace(/^(\S+\s+(?:\d\w*\s+)?(?:IN\s+)?TXT\s+)([^"\s].*)/i, (_, head, text) => head + JSON.stringify(text));
    return change([...(removal ? [removal] : []), { verb: "add", lines }], `${lines.replace(/^\S+/, titled)} is saved.`);
  });
}
const create = () => edit();

/** @param {string} name @param {string} data @param {Request} [removal] @param {string} [line] */
function row(name, data, removal, line) {
  const subject = `${titled(name)} ${data}`;
  return make("tr", { "data-key": subject }, make("th", { scope: "row", class: "name" }, titled(name)), make("td", {}, data),
    make("td", { class: "number small" }, removal && may.administer()
      && [line && [button("Change", () => edit(line, removal), subject), " "], button(words.remove, () => change([removal], `${subject} is removed.`), subject)]));
}

/** @param {import("./types").LocalReport} page */
function table(page) {
  const rows = [
    ...page.domains.map(it => row(it.name, `${it.mode} domain`, { remove_domains: [it.name] })),
    ...page.records.map(it => row(it.name, it.data, { verb: "delete", lines: `${it.name} ${it.data}` }, `${it.name} ${it.ttl} ${it.data}`)),
    ...(page.devices ?? []).map(it => row(`${it.host}.${page.device_domain}`, `device ${it.addresses.join(" ")}${it.refusal ? `, refused: ${it.refusal}` : ""}`)),
  ];
  if (!rows.length) return make("p", { class: "empty lead" }, "No local name was found.");
  return make("table", { class: "rows fold" }, make("thead", {}, make("tr", {}, [words.name, "Data", unseen("Actions")].map(title => make("th", {}, title)))), make("tbody", {}, rows));
}

/** @param {HTMLElement} main */
export function open(main) {
  const wanted = { text: "", limit: 100 };
  /** @type {import("./types").LocalReport | null} */
  let page = null;
  let [turn, failure] = [0, ""];

  async function load() {
    const mine = ++turn;
    const next = await get(`/v1/local${query(wanted)}`).catch(error => error);
    if (mine !== turn) return;
    [page, failure] = next instanceof Error ? [null, next.message] : [next, ""];
    show();
  }
  const filter = (/** @type {string} */ text) => {
    wanted.text = text.trim();
    load();
  };
  const show = () => renew(main,
    make("div", { class: "head" }, make("h1", { class: "title" }, TITLE), may.administer() && newButton("New name", create)),
    make("p", { class: "say" }, "Show local names with ", nameFilter("", filter)),
    page?.warnings.map(warning => make("div", { class: "note" }, make("span", {}, advice(warning)))),
    failure ? make("div", { class: "note bad" }, make("span", {}, advice(failure))) : page ? table(page) : waiting(3),
    page?.more && moreRows(wanted.limit, null, () => { wanted.limit += 100; load(); }));
  show();
  load();
  return { reload: load, close: () => { turn++; }, create: () => may.administer() && create(), title: () => TITLE };
}
