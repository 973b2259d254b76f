/** The steps that remain until a new cluster serves a network. */

import { get, live, post } from "./api.js";
import { button, copyable, field, formDialog, infoDialog, input, select } from "./controls.js";
import { grape } from "./diary.js";
import { bold, make } from "./dom.js";
import { act, refuse } from "./login.js";
import { browserTimeZone, useTimeZone } from "./schedule.js";
import { reloadView, save } from "./tray.js";
import { words } from "./words.js";

const HIDDEN = "setup-hidden";
const UPSTREAMS = {
  "tls://9.9.9.9#dns.quad9.net tls://149.112.112.112#dns.quad9.net": "Quad9, encrypted",
  "tls://1.1.1.1#cloudflare-dns.com tls://1.0.0.1#cloudflare-dns.com": "Cloudflare, encrypted",
  root: "None: resolve from the root servers",
};

function chooseUpstreams() {
  const [known, own] = [select("Provider", UPSTREAMS, Object.keys(UPSTREAMS)[0], null), input({ id: "own-upstreams", placeholder: "192.168.1.1" })];
  const local = make("input", { type: "checkbox", checked: true });
  const changes = () => [{ setting: { key: "resolver.upstreams", value: (own.value.trim() || known.value).split(/[\s,]+/) } },
    ...(local.checked ? [{ setting: { key: "resolver.allow-local", value: ["true"] } }] : [])];
  formDialog("Upstream resolvers", [field("Provider", known), field("Or the addresses of other resolvers", own), make("p", { class: "more" }, make("label", {}, local, " Resolve for all devices in the nodes' own networks"))],
    () => save(() => post("/v1/changes", { wait: "all", changes: changes() }), () => "The upstreams are saved."));
}

/** Shows the command with which another machine joins. */
export async function invite() {
  const made = await act(() => post("/v1/invite", 600)).catch(refuse);
  if (!made) return;
  const host = live.state?.members.find(member => member.this_node)?.gossip.replace(/:\d+$/, "") ?? location.hostname;
  infoDialog(words.inviteTitle, make("p", { class: "more" }, words.inviteHelp), copyable(`grapevine join ${host} --token ${made}`, "the invitation"));
}

export const importBackup = async () => (await import("./import.js")).chooseBackup();

/** The addresses that clients can query: the service addresses, or else those of the nodes. */
function addresses() {
  const { service = [], health = {} } = live.state?.overview ?? {};
  const ofMember = (/** @type {import("./types").MemberView} */ member) =>
    ((health[member.name]?.dns ?? []).find(address => !/^(0\.0\.0\.0|\[::1?\]|127\.)/.test(address)) ?? member.gossip).replace(/^\[?(.*?)\]?:\d+$/, "$1");
  return service.length ? service.map(it => it.address) : [...new Set((live.state?.members ?? []).filter(member => member.state === "alive").slice(0, 2).map(ofMember))];
}

export function setup() {
  /** @type {{ settings: import("./types").SettingReport[], hasList: boolean, hasClients: boolean } | null} */
  let known = null;
  const isWanted = () => Boolean(live.session?.is_admin) && localStorage.getItem(HIDDEN) !== live.state?.cluster;

  async function load() {
    if (!isWanted()) return;
    const [settings, blocking, figures] = await Promise.all(["settings", "blocking", "figures"].map(name => get(`/v1/${name}`).catch(() => null)));
    if (!settings || !blocking) return;
    const hasClients = (figures?.clients ?? []).some((/** @type {import("./types").ClientCount} */ it) => it.client && !/^(127\.|::1$)/.test(it.client) && !addresses().includes(it.client));
    known = { settings: settings.settings, hasList: blocking.lists.some((/** @type {import("./types").ListReport} */ it) => !it.filter), hasClients };
  }

  /** @returns {[boolean, string, import("./dom.js").Child][]} */
  function steps() {
    if (!known || !isWanted()) return [];
    const { settings, hasList, hasClients } = known;
    const [upstreams, zone] = ["resolver.upstreams", "resolver.time-zone"].map(key => settings.find(it => it.key === key));
    return [
      [Boolean(upstreams?.value && upstreams.value !== "[]"), "Upstreams", button("Choose who resolves names on the Internet", chooseUpstreams)],
      [Boolean(zone?.change || zone?.value?.includes(browserTimeZone())), "Time zone", button(words.useTimeZone(browserTimeZone()), useTimeZone)],
      [hasList, "Blocklist", button("Choose a list", async () => (await import("./catalog.js")).openCatalog())],
      [hasClients, "Router", ["Enter ", bold(addresses().join(" and ")), " as the DNS server in the DHCP settings of your router."]],
      [(live.state?.members.length ?? 0) > 1, "Second node", button("Invite another machine, so that DNS survives a failure", invite)],
    ];
  }
  const isShown = () => steps().some(([isDone]) => !isDone);
  const hide = () => {
    localStorage.setItem(HIDDEN, live.state?.cluster ?? "");
    reloadView();
  };
  const show = () => isShown() && make("section", { id: "setup", "data-key": "setup" }, make("h2", {}, "Steps that remain"),
    make("ol", { class: "steps" }, steps().map(([isDone, title, action]) => make("li", { "data-key": title }, grape(isDone), make("span", {}, bold(title), ": ", isDone ? "done." : action)))),
    make("p", { class: "actions more" }, button("Import from another product", importBackup), button("Hide these steps", hide)));
  return { load, show, isShown };
}
