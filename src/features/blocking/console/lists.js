/** The lists: the groups that each applies to, its state, and its hits. */

import { now, post } from "./api.js";
import { blockingReport, has, openCatalog, subscribe } from "./catalog.js";
import { button, may, select, submitted, take } from "./controls.js";
import { grape } from "./diary.js";
import { advice, make } from "./dom.js";
import { ago, count } from "./format.js";
import { confirm } from "./login.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./blocking.js").Page} Page */
/** @typedef {import("./types").ListReport} List */

/**
 * Gives a list to a group, or takes it away.
 * @param {string} name @param {string} group @param {boolean} isWanted
 */
async function assignList(name, group, isWanted) {
  const before = (await blockingReport()).lists.find(it => it.name === name)?.groups;
  if (!before) throw new Error(words.listIsGone(name));
  if (group && before.length === 0) throw new Error(words.listOfAllButExempt(name, group));
  const groups = group ? [...before.filter(one => one !== group), ...(isWanted ? [group] : [])] : [];
  if (!isWanted && groups.length === 0) throw new Error(words.listNeedsSomebody(name));
  return setScope(name, groups);
}

/** Sets the groups of a list. Without any, it is for all clients. @param {string} name @param {string[]} groups */
function setScope(name, groups) {
  return post("/v1/blocklists/groups?wait=all", { name, groups });
}

/** @param {List} it @param {string} group @param {ReturnType<typeof has>} state */
async function toggle(it, group, state) {
  const done = () => `${it.name} ${state === "own" ? "no longer applies" : "applies"} to ${group || words.everybody}.`;
  if (state !== "common") await save(() => assignList(it.name, group, state === "no"), done);
  else if (await confirm(words.listOfAll(it.name, group), words.onlyFor(group))) await save(() => setScope(it.name, [group]), done);
}

/** @param {List} it */
function actions({ name, enabled }) {
  /** @param {string} verb @param {unknown} body @param {string} state */
  const send = (verb, body, state) => () => save(() => post(`/v1/blocklists/${verb}?wait=all`, body), () => `The list ${name} is ${state}.`);
  return make("div", { class: "actions" }, enabled && button("Refresh", send("refresh", [name], "being refreshed"), name),
    button(enabled ? "Disable" : "Enable", send("switch", { name, enabled: !enabled }, enabled ? "disabled" : "enabled"), name),
    make("button", { type: "button", "aria-label": words.removeList(name), onclick: send("remove", name, "removed") }, words.remove));
}

/** @param {Page} page @param {List} it */
const row = ({ report, whom, hits, schedule }, it) => make("tr", { "data-key": it.name, class: it.enabled ? null : "off" },
  make("th", { scope: "row" }, make("span", { class: "name", title: it.source }, it.name), it.allow && [" ", make("span", { class: "tag good" }, words.allowList)],
    !it.enabled && [" ", make("span", { class: "tag" }, "disabled")], it.schedule && [" ", make("span", { class: "tag" }, schedule(it.schedule))], it.problem && make("div", { class: "warning small" }, advice(it.problem)),
    may.editBlocking() && make("div", { class: "narrow-only small" }, actions(it))),
  Object.entries(whom).map(([group, title]) => {
    const state = has(report, it, group);
    return make("td", {}, make("button", { class: "tick", type: "button", disabled: !may.editBlocking(), "aria-pressed": String(state !== "no"), "aria-label": (state === "common" ? words.listAsAll : words.listFor)(it.name, title), onclick: () => toggle(it, group, state) },
      state === "own" ? grape(true) : make("span", { class: "soft", "aria-hidden": "true" }, state === "common" ? "✓" : "○")));
  }),
  make("td", { class: "number wide-only" }, it.rules === null ? "–" : count(it.rules)), hits && make("td", { class: "number hits" }, it.allow ? "–" : count(hits.hits[it.name] ?? 0)),
  make("td", { class: "number soft wide-only" }, it.read_ms ? ago(it.read_ms, now()) : "–"), make("td", { class: "number wide-only" }, may.editBlocking() && actions(it)));

/** Returns the function that renders the section. */
export function lists() {
  const form = { source: "", group: "", kind: "" };
  const add = async () => {
    if (!form.source.trim() || !(await subscribe({ source: form.source.trim(), group: form.group, allow: form.kind === "allow" }))) return;
    /** @type {HTMLInputElement} */ (document.getElementById("list-source") ?? {}).value = form.source = form.kind = "";
  };
  return (/** @type {Page} */ page) => {
    const shown = page.report.lists.filter(it => !it.filter || it.allow || !it.enabled);
    if (!(form.group in page.whom)) form.group = "";
    return make("section", { id: "lists", "data-key": "lists" }, make("h2", {}, words.whoHasWhich),
      make("div", {}, shown.length > 0 && [make("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": words.whoHasWhich }, make("table", { class: "rows matrix" },
        make("thead", {}, make("tr", {}, make("th", {}, words.list), Object.values(page.whom).map(one => make("th", {}, one)), make("th", { class: "number wide-only" }, words.names),
          page.hits && make("th", { class: "number" }, "Hits in 24 h"), make("th", { class: "number wide-only" }, words.read), make("td", { class: "wide-only" }))),
        make("tbody", {}, shown.map(it => row(page, it))))),
      make("p", { class: "more soft" }, grape(true), ` ${words.setHere}`, Boolean(page.hits?.missing.length) && ` The hits lack the queries of ${page.hits?.missing.join(", ")}.`)]),
      may.editBlocking() && make("form", { class: "say calm", "aria-label": words.addList, onsubmit: submitted(add) }, "Add the ",
        select("Kind of list", { "": "blocklist", allow: "allowlist" }, form.kind, take(form, "kind")), " at ",
        make("input", { id: "list-source", "aria-label": words.address, placeholder: "https://…", size: 28, value: form.source, autocapitalize: "none", spellcheck: "false", oninput: take(form, "source") }), ` ${words.for} `,
        select(words.whom, page.whom, form.group, take(form, "group")), " ", make("button", {}, words.add), ", or ", button("choose a well-known list", () => openCatalog(form.group))));
  };
}
