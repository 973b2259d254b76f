/** People and programs: who may do what. */

import { get, live, now, post } from "./api.js";
import { bold, make, prose, text, unseen } from "./dom.js";
import { ago } from "./format.js";
import { act, ask, close, confirm, refuse } from "./login.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").PersonReport} Person */
/** @typedef {import("./types").TokenReport} Token */

/** The scope of a token as it is written. @param {import("./types").TokenScope} scope */
function scopeText(scope) {
  if (typeof scope === "string") return scope;
  if ("edit" in scope) return scope.edit.length ? `edit:${scope.edit.join(",")}` : "edit";
  return `records:${scope.records}`;
}

/** @param {() => void} changed */
export function people(changed) {
  /** @type {Person[]} */
  let persons = [];
  /** @type {Token[]} */
  let tokens = [];

  async function load() {
    if (live.session?.is_admin) {
      [persons, tokens] = await Promise.all([get("/v1/people"), get("/v1/tokens")]).catch(() => [[], []]);
      changed();
    }
  }
  /** @template T @param {() => Promise<T>} job @param {import("./dom.js").Child} said */
  const change = (job, said) => save(() => job().then(done => done ?? true), () => said);

  /** @param {Person} [person] */
  function edit(person) {
    const name = make("input", { class: "plain-input", required: true, value: person?.name ?? "", disabled: Boolean(person), autocomplete: "off", autocapitalize: "none", spellcheck: "false" });
    const password = make("input", { class: "plain-input", type: "password", autocomplete: "new-password", required: !person, minlength: 8 });
    const rights = make("input", { class: "plain-input", value: person?.rights ?? "admin", list: "rights", autocapitalize: "none", spellcheck: "false" });
    /** @param {Event} event */
    const submit = async event => {
      event.preventDefault();
      const request = { name: name.value.trim(), rights: rights.value.trim(), password: password.value || undefined };
      if (await change(() => post(person ? "/v1/people/change" : "/v1/people", request), words.mayNow(request.name, request.rights))) close();
    };
    const remove = async () => {
      if (await confirm(words.removePerson(String(person?.name)), words.remove)) await change(() => post("/v1/people/remove", person?.name), words.removed(String(person?.name)));
    };
    ask(person ? person.name : words.newPerson, make("form", { onsubmit: submit }, make("label", { class: "field more" }, words.name, name),
      make("label", { class: "field more" }, person ? words.newPasswordOrNone : words.password, password), make("label", { class: "field more" }, words.may, rights),
      make("datalist", { id: "rights" }, words.rights.map(it => make("option", { value: it }))), make("p", { class: "soft small" }, prose(words.rightsHelp)),
      make("p", { class: "actions more" }, make("button", { class: "main" }, words.saveEverywhere), make("button", { type: "button", onclick: close }, words.leaveIt),
        person && make("button", { type: "button", class: "bad", onclick: remove }, words.remove))));
    (person ? rights : name).focus();
  }

  function newToken() {
    const name = make("input", { class: "plain-input", required: true, autocapitalize: "none", spellcheck: "false" });
    const scope = make("input", { class: "plain-input", required: true, value: "read", autocapitalize: "none", spellcheck: "false" });
    ask(words.newToken, make("form", { onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      const made = await act(() => post("/v1/tokens", { name: name.value.trim(), scope: scope.value.trim() })).catch(refuse);
      if (!made) return;
      ask(words.newToken, make("p", {}, words.tokenOnce), make("pre", { class: "frame", tabindex: 0 }, made.token), make("p", { class: "actions more" }, make("button", { class: "main", type: "button", onclick: close }, words.close)));
      load();
    } }, make("label", { class: "field more" }, words.name, name), make("label", { class: "field more" }, words.may, scope), make("p", { class: "soft small" }, prose(words.scopeHelp)),
      make("p", { class: "actions more" }, make("button", { class: "main" }, words.newToken), make("button", { type: "button", onclick: close }, words.leaveIt))));
    name.focus();
  }

  /** The TSIG keys, with which other servers sign what they send. */
  async function keys() {
    const known = await act(() => get("/v1/tsig")).catch(refuse);
    if (!known) return;
    const name = make("input", { class: "plain-input", required: true, placeholder: "acme", autocapitalize: "none", spellcheck: "false" });
    ask(words.keysForServers, make("table", { class: "rows" }, make("tbody", {}, known.map((/** @type {import("./types").SharedKey} */ key) => make("tr", {}, make("th", { scope: "row", class: "name" }, key.name), make("td", {}, key.algorithm),
      make("td", { class: "data" }, make("details", {}, make("summary", {}, words.secret), key.secret)),
      make("td", {}, make("button", { type: "button", "aria-label": words.removeElement(key.name), onclick: async () => { close(); await change(() => post("/v1/tsig/remove", key.name), words.removed(key.name)); } }, words.remove)))))),
      make("form", { onsubmit: async (/** @type {Event} */ event) => {
        event.preventDefault();
        if (await change(() => post("/v1/tsig", { new: name.value.trim() }), words.keyMade(name.value.trim()))) keys();
      } }, make("label", { class: "field more" }, words.newKey, name), make("p", { class: "actions more" }, make("button", { class: "main" }, words.add), make("button", { type: "button", onclick: close }, words.close))));
  }

  const show = () => make("section", { id: "people" }, make("h2", {}, words.peopleAndPrograms),
    !live.session?.is_admin && make("p", { class: "more soft" }, words.onlyAdmins),
    persons.map(person => make("div", { class: "setting", "data-key": `person ${person.name}` }, make("h3", {}, person.name),
      make("p", { class: "say calm" }, `${words.mayDo} `, make("button", { class: "word", type: "button", onclick: () => edit(person) }, words.rightWords[person.rights] ?? person.rights, unseen(words.changeRights(person.name))), "."),
      make("p", { class: "by" }, person.last_use ? text`${ago(person.last_use.at_ms, now())}, ${bold(person.last_use.client)}` : words.neverHere))),
    tokens.map(it => make("div", { class: "setting", "data-key": `token ${it.name}` }, make("h3", {}, it.name),
      make("p", { class: "say calm" }, `${words.mayDo} ${scopeText(it.scope)}, ${words.withToken}. `, make("button", { type: "button", class: "small", "aria-label": words.removeElement(it.name), onclick: async () => {
        if (await confirm(words.removeToken(it.name), words.remove)) await change(() => post("/v1/tokens/remove", it.name), words.removed(it.name));
      } }, words.remove)),
      make("p", { class: "by" }, it.last_use ? ago(it.last_use.at_ms, now()) : words.neverUsed))),
    live.session?.is_admin && make("p", { class: "actions more" }, make("button", { type: "button", onclick: () => edit() }, words.newPerson), make("button", { type: "button", onclick: newToken }, words.newToken)));

  return { show, load, keys };
}
