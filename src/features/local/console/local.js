/** Local names: their records, the domain rules and the names of devices. */

import { get, post, query } from "./api.js";
import { may } from "./controls.js";
import { advice, make, renew, unseen } from "./dom.js";
import { plain, toAscii } from "./format.js";
import { ask, close } from "./login.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

const TITLE = "Local names";

/** @param {Partial<import("./types").LocalRequest>} local @param {string} done */
const change = (local, done) => save(() => post("/v1/changes", { changes: [{ local }] }), () => done);

function create() {
  const line = make("input", { class: "plain-input", id: "local-record", required: true, autocapitalize: "none", spellcheck: "false", placeholder: "nas.lan A 192.168.1.9" });
  const onsubmit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    // Without quotes, a semicolon would end a text, and a space would split it.
    const lines = line.value.trim().replace(/^\S+/, toAscii).replace(/^(\S+\s+(?:\d\w*\s+)?(?:IN\s+)?TXT\s+)([^"\s].*)/i, (_, head, text) => head + JSON.stringify(text));
    if (await change({ verb: "add", lines }, `${lines} is added.`)) close();
  };
  ask("Local name", make("form", { onsubmit }, make("label", { class: "field more" }, "Name (NAME.@VIEW for one view), type and data", line),
    make("p", { class: "actions more" }, make("button", { class: "main" }, words.saveEverywhere), make("button", { type: "button", onclick: close }, words.leaveIt))));
  line.focus();
}

/** @param {string} name @param {string} data @param {Partial<import("./types").LocalRequest>} [removal] */
const row = (name, data, removal) => make("tr", { "data-key": `${name} ${data}` }, make("th", { scope: "row", class: "name" }, plain(name)), make("td", {}, data),
  make("td", { class: "number" }, removal && may.administer() && make("button", { type: "button", class: "small", onclick: () => change(removal, `${name} ${data} is removed.`) }, words.remove, unseen(`${name} ${data}`))));

/** @param {import("./types").LocalReport} page */
function table(page) {
  const rows = [
    ...page.domains.map(it => row(it.name, `${it.mode} domain`, { remove_domains: [it.name] })),
    ...page.records.map(it => row(it.name, it.data, { verb: "delete", lines: `${it.name} ${it.data}` })),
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
  const oninput = (/** @type {Event} */ event) => {
    wanted.text = /** @type {HTMLInputElement} */ (event.target).value.trim();
    load();
  };
  const show = () => renew(main,
    make("div", { class: "head" }, make("h1", { class: "title" }, TITLE), may.administer() && make("button", { class: "main", type: "button", id: "new", onclick: create }, "New name ", make("kbd", {}, "n"))),
    make("p", { class: "say" }, "Show local names with ", make("input", { "aria-label": words.textInName, placeholder: words.anyName, size: 18, oninput })),
    page?.warnings.map(warning => make("div", { class: "note" }, make("span", {}, advice(warning)))),
    failure ? make("div", { class: "note bad" }, make("span", {}, advice(failure))) : page ? table(page) : waiting(3),
    page?.more && make("button", { type: "button", onclick: () => { wanted.limit += 100; load(); } }, words.more100));
  show();
  load();
  return { reload: load, close: () => { turn++; }, create: () => may.administer() && create(), title: () => TITLE };
}
