/** Finds zones, names, nodes and devices in every view, and offers what one can do with them. */

import { get, live, query } from "./api.js";
import { bold, byId, make, renew } from "./dom.js";
import { path, plain } from "./format.js";
import { words } from "./words.js";

/** @typedef {{ kind: string, said: import("./dom.js").Child, href: string }} Found */

/** @type {Found[]} */
let found = [];
let chosen = 0;
let asked = 0;

const input = () => /** @type {HTMLInputElement} */ (byId("find"));

/** The form in the bar. */
export const findForm = () =>
  make("form", { class: "find", role: "search", onsubmit: go },
    make("kbd", { "aria-hidden": "true" }, "/"),
    make("input", {
      id: "find", "aria-label": words.find, placeholder: words.find, autocomplete: "off", autocapitalize: "none", spellcheck: "false", role: "combobox",
      "aria-expanded": "false", "aria-controls": "found", oninput: search, onkeydown: move,
    }),
    make("ul", { id: "found", class: "menu found", role: "listbox", "aria-label": words.found, hidden: true, "data-own": "" }));

/** The name with the text that was looked for. @param {string} name @param {string} wanted */
function marked(name, wanted) {
  const at = name.toLowerCase().indexOf(wanted.toLowerCase());
  return at < 0 ? name : [name.slice(0, at), make("mark", {}, name.slice(at, at + wanted.length)), name.slice(at + wanted.length)];
}

async function search() {
  const wanted = input().value.trim();
  const turn = ++asked;
  if (!wanted) return show([]);
  /** @type {import("./types").FoundReport} */
  let report;
  try {
    report = await get(`/v1/find${query({ text: wanted, without_policies: true })}`);
  } catch {
    report = { zones: [], names: [], devices: [], nodes: [] };
  }
  if (turn !== asked) return;
  const bare = encodeURIComponent(wanted);
  show([
    ...report.zones.slice(0, 4).map(zone => ({ kind: words.zone, said: bold(marked(plain(zone), wanted)), href: `#zones/${path(zone)}` })),
    ...report.names.slice(0, 6).map(it => ({
      kind: words.record, said: [bold(marked(plain(it.name), wanted)), " ", make("span", { class: "soft" }, `${it.rtype} ${it.data}`)],
      href: `#zones/${path(it.zone)}?text=${encodeURIComponent(plain(it.name))}`,
    })),
    ...report.devices.slice(0, 4).map(device => {
      const name = device.name ?? device.addresses[0];
      return { kind: words.client, said: [bold(marked(name, wanted)), " ", make("span", { class: "soft" }, device.addresses.join(", "))], href: `#queries?client=${encodeURIComponent(name)}` };
    }),
    ...report.nodes.slice(0, 3).map(node => ({ kind: words.node, said: bold(marked(node, wanted)), href: "#cluster" })),
    { kind: words.do, said: words.why(bold(wanted)), href: `#queries?why=${bare}` },
    ...(live.session?.edits || !live.session?.who ? [{ kind: words.do, said: words.blockThat(bold(wanted)), href: `#blocking?name=${bare}` }] : []),
  ]);
}

/** @param {Found[]} next */
function show(next) {
  found = next;
  chosen = 0;
  const list = byId("found");
  list.hidden = next.length === 0;
  input().setAttribute("aria-expanded", String(next.length > 0));
  choose();
}

function choose() {
  renew(byId("found"), found.map(({ kind, said }, index) =>
    make("li", { id: `found-${index}`, role: "option", "aria-selected": String(index === chosen), onclick: () => { chosen = index; open(); } },
      make("span", {}, kind), make("span", {}, said), index === chosen && make("kbd", {}, "Enter"))));
  if (found.length) input().setAttribute("aria-activedescendant", `found-${chosen}`);
  else input().removeAttribute("aria-activedescendant");
}

function open() {
  const one = found[chosen];
  if (!one) return;
  input().value = "";
  input().blur();
  show([]);
  location.hash = one.href;
}

/** @param {Event} event */
function go(event) {
  event.preventDefault();
  open();
}

/** @param {KeyboardEvent} event */
function move(event) {
  const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
  if (step && found.length) {
    event.preventDefault();
    chosen = (chosen + step + found.length) % found.length;
    choose();
  }
  if (event.key === "Escape") {
    input().value = "";
    show([]);
    input().blur();
  }
}
