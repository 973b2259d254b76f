/** People and programs: who may do what. */

import { get, live, now, post } from "./api.js";
import { button, copyable, field, formDialog, infoDialog, input, select } from "./controls.js";
import { advice, bold, make, text, unseen } from "./dom.js";
import { ago, plain } from "./format.js";
import { act, close, confirm, refuse } from "./login.js";
import { ROLES, roleText } from "./sentences.js";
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

/**
 * The fields for a scope: a choice, and the zones that an editor is limited to.
 * @param {Record<string, string>} choices @param {string} present
 */
function scopeFields(choices, present) {
  const [, kind, zones = "", extra = ""] = /^([a-z]+)(?::([^+]*))?(\+queries)?$/.exec(present) ?? [];
  const isListed = `${kind}${extra}` in choices;
  const limit = input({ name: "zones", value: isListed ? zones.replaceAll(",", " ") : "", placeholder: "corp.example" });
  const follow = () => void (limit.disabled = !/^(edit|records)\b/.test(role.value) || !(role.value in choices));
  // A scope that only the command line can write stays selectable.
  const role = select(words.role, isListed ? choices : { ...choices, [present]: present }, isListed ? `${kind}${extra}` : present, follow);
  follow();
  const named = () => (limit.disabled ? "" : limit.value.split(/[\s,]+/).filter(Boolean).join(","));
  return { fields: [field(words.role, role), field(words.onlyZones, limit)], read: () => (named() ? role.value.replace(/^[a-z]+/, word => `${word}:${named()}`) : role.value) };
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
    const name = input({ required: true, value: person?.name ?? "", disabled: Boolean(person), autocomplete: "off" });
    const password = input({ type: "password", autocomplete: "new-password", required: !person, minlength: 8 });
    const scope = scopeFields(ROLES, person?.rights ?? "read");
    const submit = async () => {
      const request = { name: name.value.trim(), rights: scope.read(), password: password.value || undefined };
      const isDemotion = person?.name === live.session?.who && request.rights !== "admin";
      if (isDemotion && !(await confirm("You will no longer be an administrator, so you cannot undo this."))) return false;
      return change(() => post(person ? "/v1/people/change" : "/v1/people", request), words.mayNow(request.name, roleText(request.rights)));
    };
    const remove = async () => await confirm(words.removePerson(name.value), words.remove) && await change(() => post("/v1/people/remove", name.value), words.removed(name.value)) && close();
    formDialog(person ? person.name : words.newPerson, [field(words.name, name), field(person ? words.newPasswordOrNone : words.password, password), scope.fields], submit,
      { further: person && make("button", { type: "button", class: "bad", onclick: remove }, words.remove) });
  }

  function newToken() {
    const [name, scope] = [input({ required: true }), scopeFields(words.scopes, "read")];
    formDialog(words.newToken, [field(words.name, name), scope.fields], async () => {
      const made = await act(() => post("/v1/tokens", { name: name.value.trim(), scope: scope.read() })).catch(refuse);
      if (!made) return;
      infoDialog(words.newToken, make("p", { class: "more" }, words.tokenOnce), copyable(made.token, "the token"), made.warning && make("div", { class: "note" }, make("span", {}, advice(made.warning))));
      load();
    }, { label: words.newToken });
  }

  /** The TSIG keys, with which other servers sign what they send. */
  async function keys() {
    const known = await act(() => get("/v1/tsig")).catch(refuse);
    if (!known) return;
    const name = input({ required: true, placeholder: "acme" });
    const remove = async (/** @type {string} */ key) => {
      const rules = /** @type {string[]} */ (await get("/v1/access").catch(() => [])).filter(rule => plain(rule.split(" ")[0]) === plain(key));
      const stay = rules.length ? ` Its access rules stay, and apply to a new key of that name: ${rules.join("; ")}.` : "";
      if (await confirm(`Messages with the key ${plain(key)} are refused after that.${stay}`, words.remove) && await change(() => post("/v1/tsig/remove", key), words.removed(plain(key)))) close();
    };
    const row = (/** @type {import("./types").SharedKey} */ key) => make("tr", {}, make("th", { scope: "row", class: "name" }, plain(key.name)), make("td", {}, key.algorithm),
      make("td", { class: "data" }, make("details", {}, make("summary", {}, words.secret), copyable(key.secret, `the secret of ${key.name}`))),
      make("td", {}, button(words.remove, () => remove(key.name), key.name)));
    formDialog(words.keysForServers, [make("table", { class: "rows" }, make("tbody", {}, known.map(row))), field(words.newKey, name)], async () => {
      if (await change(() => post("/v1/tsig", { new: name.value.trim() }), words.keyMade(name.value.trim()))) await keys();
    }, { label: words.add });
  }

  const show = () => make("section", { id: "people" }, make("h2", {}, words.peopleAndPrograms),
    !live.session?.is_admin && make("p", { class: "more soft" }, words.onlyAdmins),
    persons.map(person => make("div", { class: "setting", "data-key": `person ${person.name}` }, make("h3", {}, person.name),
      make("p", { class: "say calm" }, `${words.role}: `, make("button", { class: "word", type: "button", onclick: () => edit(person) }, roleText(person.rights), unseen(words.changeRights(person.name))), "."),
      make("p", { class: "by" }, person.last_use ? text`${ago(person.last_use.at_ms, now())}, ${bold(person.last_use.client)}` : words.neverHere))),
    tokens.map(it => make("div", { class: "setting", "data-key": `token ${it.name}` }, make("h3", {}, it.name),
      make("p", { class: "say calm" }, `API token: ${roleText(scopeText(it.scope), words.scopes)}. `, make("button", { type: "button", class: "small", "aria-label": words.removeElement(it.name), onclick: async () => {
        if (await confirm(words.removeToken(it.name), words.remove)) await change(() => post("/v1/tokens/remove", it.name), words.removed(it.name));
      } }, words.remove)),
      make("p", { class: "by" }, it.last_use ? ago(it.last_use.at_ms, now()) : words.neverUsed))),
    live.session?.is_admin && make("p", { class: "actions more" }, make("button", { type: "button", onclick: () => edit() }, words.newPerson), make("button", { type: "button", onclick: newToken }, words.newToken)));

  return { show, load, keys };
}
