/** How is it set up, and who may do what? */

import { get, live, now, onChange, post, token } from "./api.js";
import { button, field, formDialog, input, may, select } from "./controls.js";
import { bold, make, prose, renew, text, unseen } from "./dom.js";
import { ago, count, path, took } from "./format.js";
import { people } from "./access.js";
import { CATALOG } from "./diary.js";
import { act, close, confirm, refuse } from "./login.js";
import { conditionOf, rateOf } from "./now.js";
import { forgetButton } from "./problems.js";
import { importBackup, invite } from "./setup.js";
import { save, say } from "./tray.js";
import { words } from "./words.js";
import { saveFile } from "./zone.js";

/** @typedef {import("./types").SettingReport} Setting */

/** The elements of a list in TOML. @param {string | null | undefined} value @returns {string[]} */
function elements(value) {
  if (!value) return [];
  try {
    const list = JSON.parse(value.replace(/,\s*\]$/, "]").replace(/'([^']*)'/g, (_, inner) => JSON.stringify(inner)));
    return Array.isArray(list) ? list.map(String) : [String(list)];
  } catch {
    return [value];
  }
}
/** A single value without its quotes. @param {string | null | undefined} value */
const bare = value => elements(value).join(", ");
/** The elements of a typed list. A comma without a space belongs to its element, as in a route with two servers. @param {string} typed */
const split = typed => typed.replace(/,$/, "").split(/,?\s+/).filter(Boolean);

/** @param {HTMLElement} main */
export function open(main) {
  /** @type {Setting[]} */
  let settings = [];
  /** @type {import("./types").UpstreamReport[]} */
  let upstreams = [];
  let isRefused = false;
  let isAll = false;
  let isClosed = false;
  let turn = 0;
  const access = people(() => show());

  async function load() {
    const mine = ++turn;
    const [all, resolver] = await Promise.all([
      get("/v1/settings").catch(error => ({ settings: [], status: error.status })), get("/v1/resolver").catch(() => ({ upstreams: [] }))]);
    if (mine !== turn) return;
    settings = all.settings;
    isRefused = all.status === 401 || all.status === 403;
    upstreams = resolver.upstreams;
    show();
  }
  const setting = (/** @type {string} */ key) => settings.find(it => it.key === key);

  /** Changes a setting after its effect is known. @param {Record<string, unknown>} request */
  async function change(request) {
    const planned = await act(() => post("/v1/settings", { ...request, dry_run: true })).catch(refuse);
    if (!planned) return false;
    if (planned.warnings?.length && !(await confirm(planned.warnings.join("; "), words.allTheSame))) return false;
    const done = await save(() => post("/v1/settings", { ...request, accept_loss: true }).then(it => ({ ...it, warnings: [] })), (/** @type {import("./types").ChangedSetting} */ changed) => [
      text`${bold(changed.change.key)} ${changed.change.value ? `is now ${bare(changed.change.value) || "empty"}` : words.notSetAnyMore}. `, words.usedBy(changed.used_by.length),
      changed.others.map(other => ` ${other.node}: ${other.problem ?? words.usesOther(other.value)}.`)]);
    return Boolean(done);
  }

  /**
   * Asks for a value.
   * @param {string} title @param {string} placeholder @param {(value: string) => Promise<boolean>} use @param {string} [value] @param {string} [help]
   * @param {import("./dom.js").Child} [further] another button
   */
  function type(title, placeholder, use, value = "", help = "", further = null) {
    const typed = input({ id: "value", placeholder, value });
    formDialog(title, [help && make("p", { class: "more soft" }, prose(help)), field(words.value, typed)], () => use(typed.value.trim()), { further });
  }

  /** The elements of a list, each a word that one can take away, and a plus. @param {string} key @param {string} example @param {(element: string) => import("./dom.js").Child} [more] */
  function list(key, example, more = () => null) {
    const found = elements(setting(key)?.value);
    if (!may.administer()) return bold(found.join(", ") || words.emptyList);
    return [
      found.map(element => [make("button", { class: "word", type: "button", "data-key": element, onclick: async () => {
        if (await confirm(words.removeElement(element), words.remove)) change({ key, remove: [element] });
      } }, element, more(element), unseen(words.removeIt)), " "]),
      make("button", { class: "word", type: "button", id: `add-${key.replace(".", "-")}`, "aria-label": words.addTo(key), onclick: () => type(words.addTo(key), example, async value => split(value).length > 0 && change({ key, add: split(value) }), "", setting(key)?.help) }, "+"),
    ];
  }
  /** Asks for the whole value of a setting. An empty list is a value, and need not be the default. @param {string} key */
  function edit(key) {
    const found = setting(key);
    const isList = found?.value?.startsWith("[");
    const reset = found?.change && make("button", { type: "button", onclick: () => { close(); change({ key, value: null }); } }, words.useDefault);
    const store = async (/** @type {string} */ typed) => {
      // A stored default is not always the same as none: an explicit `dns.rrl.rate = 0` also turns off `dns.rrl.large-rate`.
      const isDefault = !found?.change && !found?.others.length && typed === bare(found?.value);
      if (isDefault) say(words.keepsDefault(key));
      return isDefault || change({ key, value: isList ? split(typed) : typed ? [typed] : null });
    };
    type(key, "", store, bare(found?.value), isList ? `${found?.help} ${words.listHelp}` : found?.help, reset);
  }
  /** A value that one can change. @param {string} key @param {string} [usual] */
  const word = (key, usual = words.asUsual) => {
    const value = setting(key)?.value;
    const said = bare(value) || (value === "[]" ? words.emptyList : usual);
    return !may.administer() ? bold(said) : make("button", { class: "word", type: "button", onclick: () => edit(key) }, said, unseen(words.changeSetting(key)));
  };
  /** A value that is one of a few. @param {string} key @param {Record<string, string>} values */
  const choice = (key, values) => !may.administer() ? bold(values[bare(setting(key)?.value)] ?? Object.values(values)[0]) : select(words.changeSetting(key), values, bare(setting(key)?.value) || Object.keys(values)[0], async event => {
    const chosen = /** @type {HTMLSelectElement} */ (event.target);
    if (!(await change({ key, value: [chosen.value] }))) chosen.value = bare(setting(key)?.value);
  });
  /** @param {string} title @param {string} key @param {...import("./dom.js").Child} said */
  const row = (title, key, ...said) => {
    const found = setting(key);
    // Without its value, the sentence would show defaults that may not apply.
    if (!found) return null;
    const by = found.change;
    return make("div", { class: "setting", "data-key": title }, make("h3", {}, title), make("div", {}, make("p", { class: "say calm" }, said),
      found.others.map(other => make("p", { class: "soft small" }, `${other.node}: ${other.problem ?? words.usesOther(other.value)}`))),
      make("p", { class: "by" }, by && `${by.who.replace(/^token /, "") || words.somebody}, ${ago(by.changed_ms, now())}`));
  };
  const latency = (/** @type {string} */ element) => {
    const found = upstreams.find(upstream => element.includes(upstream.address.replace(/:53$/, "")));
    return found && make("small", {}, " ", found.problem ? words.noAnswer : took((found.latency_ms ?? 0) * 1000));
  };

  const drained = (/** @type {string} */ name, is = true) => save(() => post(`/v1/members/${path(name)}/drain`, is).then(() => true), () => (is ? words.handedOver(name) : words.takesAgain(name)));
  async function backup() {
    const response = await act(async () => {
      const own = token.get();
      const answer = await fetch("/v1/backup", { headers: own ? { authorization: `Bearer ${own}` } : {} });
      if (!answer.ok) await get("/v1/backup");
      return answer.blob();
    }).catch(refuse);
    if (response) {
      saveFile(`${live.state?.cluster ?? "grapevine"}-${new Date().toISOString().slice(0, 10)}.backup`, response);
      say(words.backupHelp);
    }
  }

  /** @param {import("./types").MemberView} member */
  function node(member) {
    const state = live.state;
    const health = state?.overview.health[member.name];
    const condition = conditionOf(member);
    const held = (state?.overview.service ?? []).filter(address => address.holders.some(holder => holder.node === member.name));
    const isDrained = (state?.overview.service ?? []).some(address => address.absent.some(it => it.node === member.name && it.problem.includes("drained")));
    return make("tr", { "data-key": member.name },
      make("th", { scope: "row", class: "keep" }, make("span", { class: `state ${condition}`, role: "img", "aria-label": words.condition[condition] }), " ", make("span", { class: "name" }, member.name)),
      make("td", {}, member.gossip.replace(/:\d+$/, ""), member.site !== "default" && [" ", make("span", { class: "tag" }, member.site)], held.map(address => [" ", make("span", { class: "tag" }, words.has(address.address))]), condition === "away" && member.since_ms > 0 && ` ${words.awaySince(ago(member.since_ms, now()))}`),
      make("td", { class: "number" }, health ? count(rateOf(member.name)) : "–"), make("td", { class: "number wide-only" }, health?.version ?? ""),
      make("td", { class: "number" }, !may.administer() ? null : ["down", "left"].includes(member.state) ? forgetButton(member.name)
        : isDrained ? make("button", { type: "button", onclick: () => drained(member.name, false), "aria-label": words.takeAgainNode(member.name) }, words.takeAgain)
        : held.length > 0 && make("button", { type: "button", onclick: () => drained(member.name), "aria-label": words.handOverNode(member.name) }, words.handOver)));
  }

  /** @param {import("./types").NodeSession} it */
  function session(it) {
    const condition = it.since_ms === null ? "away" : it.problem ? "late" : "well";
    const router = !it.interface ? it.router : it.router === "::" ? it.interface : `${it.router}%${it.interface}`;
    return make("p", { class: "say", "data-key": `${it.node} ${router}` }, make("span", { class: `state ${condition}`, role: "img", "aria-label": words.condition[condition] }), " ",
      it.since_ms === null ? words.noSession(it.node, router) : words.announces(it.node, router, it.announced, ago(it.since_ms, now())), it.problem && ` ${it.problem}`);
  }

  function show() {
    const state = live.state;
    if (!state || isClosed) return;
    const addresses = (state.overview.service ?? []).map(address => address.address);
    // The sessions are the same for each address.
    const routers = state.overview.service?.[0]?.routers ?? [];
    const holder = (/** @type {string} */ element) => {
      const address = state.overview.service?.find(it => it.address === element);
      return make("small", {}, " ", address?.holders.map(it => it.node).join(", ") || words.nobody, address?.sites?.length ? ` ${words.onlyAt(address.sites)}` : "");
    };
    const members = [...state.members].sort((a, b) => Number(conditionOf(b) === "away") - Number(conditionOf(a) === "away") || a.name.localeCompare(b.name, "en", { numeric: true }));
    renew(main, make("h1", { class: "title" }, words.clusterTitle(state.members.length, addresses)), may.administer() && make("p", { class: "lead" }, words.underlined),
      make("section", { id: "nodes" }, make("h2", {}, words.nodes), make("table", { class: "rows fold" },
        make("thead", {}, make("tr", {}, make("th", {}, words.name), make("th", {}, words.address), make("th", { class: "number" }, words.perSecond), make("th", { class: "number wide-only" }, words.version), make("td", {}))),
        make("tbody", {}, members.map(node))), may.administer() && make("p", { class: "more" }, make("button", { type: "button", id: "new", onclick: invite }, words.inviteAnother))),
      make("section", {}, make("h2", {}, words.answers),
        isRefused && make("p", { class: "more soft" }, prose(words.logInForSettings)),
        row(words.addressForClients, "dns.service", `${words.clientsReach} `, list("dns.service", "192.0.2.53", holder)),
        routers.length > 0 && make("div", { class: "setting", id: "routers" }, make("h3", {}, words.routers), make("div", {}, routers.map(session))),
        row(words.otherNames, "resolver.upstreams", `${words.nodesAsk} `, list("resolver.upstreams", "192.0.2.153", latency), ` ${words.aboutOthers}, `, choice("resolver.order", words.orders), "."),
        row(words.internalDomains, "resolver.routes", `${words.routes} `, list("resolver.routes", "corp.internal=192.0.2.7")),
        row(words.whoMayAsk, "resolver.allow", `${words.clientsIn} `, list("resolver.allow", "192.0.2.0/24"), ` ${words.getAnswers}`),
        row(words.checks, "resolver.validate", `${words.signatures} `, choice("resolver.validate", words.checkedBy), ".")),
      access.show(),
      settings.length > 0 && make("section", { id: "kept", "data-key": "kept" }, make("h2", {}, words.whatIsKept),
        row(words.queries, "queries.keep", `${words.eachNodeKeeps} `, word("queries.keep", words.notAtAll), `, ${words.with} `, choice("queries.addresses", words.addressForms), `, ${words.inAtMost} `, word("queries.size"), ", ", choice("queries.disk", { false: "in memory", true: "on disk" }), ".")),
      make("section", {}, make("h2", {}, words.more),
        make("p", { class: "actions more" }, make("button", { type: "button", disabled: settings.length === 0, onclick: () => { isAll = !isAll; show(); }, "aria-expanded": String(isAll) }, words.allSettings(settings.length)),
          may.administer() && [button(words.downloadBackup, backup), button("Import from another product", importBackup), button(words.keysForServers, access.keys)],
          make("label", {}, make("input", { type: "checkbox", checked: localStorage.getItem("keys") !== "off", onchange: (/** @type {Event} */ event) => localStorage.setItem("keys", /** @type {HTMLInputElement} */ (event.target).checked ? "on" : "off") }), " ", words.singleKeys)),
        isAll && settings.map(it => make("div", { class: "setting", "data-key": it.key }, make("h3", {}, it.key),
          make("div", {}, make("p", { class: "say calm" }, word(it.key)), make("p", { class: "soft small" }, prose(it.help))), make("p", { class: "by" }, it.change && ago(it.change.changed_ms, now()))))));
  }
  show();
  const reload = () => Promise.all([load(), access.load()]);
  reload();
  const follow = onChange(reload, it => it.origin === CATALOG);
  return {
    reload,
    /** @param {import("./api.js").State} state */
    update(state) {
      follow(state);
      show();
    },
    close: () => void (isClosed = true),
    create: () => may.administer() && invite(),
    title: () => words.clusterTitle(live.state?.members.length ?? 1, []),
  };
}

