/** The health checks: the state of each address, maintenance, and the probe of each name. */

import { get, now, post, query } from "./api.js";
import { button, field, formDialog, input, may, moreRows, nameFilter, newButton } from "./controls.js";
import { advice, make, prose, renew, unseen } from "./dom.js";
import { ago, path, plain, titled } from "./format.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/** @typedef {import("./types").CheckReport} Check */
/** @typedef {import("./types").CheckedAddress} Address */

const TITLE = "Health checks";
/** Probe results are not in the stream of events, so the view polls. */
const POLL_MS = 2000;

/** @param {Check} check @param {string[]} lines */
const edit = (check, lines) => post(`/v1/zones/${path(check.zone)}/records`,
  { lines: lines.join("\n"), seen: check.probes.map(it => `${check.name} CHECK ${it}`).join("\n"), source: "check", wait: "all" });

/** Adds a check, or changes this one. @param {Check} [known] */
function editProbe(known) {
  const name = input({ required: true, id: "check-name", placeholder: "www.corp.example", value: known && plain(known.name), disabled: Boolean(known) });
  const probe = input({ required: true, id: "check-probe", placeholder: "https:/healthz backup=192.0.2.99", value: known?.probes[0] });
  const write = async () => {
    const check = known ?? /** @type {Check} */ (await get(`/v1/checks/${path(name.value.trim())}`));
    if (!known && check.probes.length) throw new Error(`${plain(check.name)} already has a health check.`);
    // In quotes, a semicolon does not begin a comment.
    return edit(check, [...check.probes.map(old => `remove ${check.name} CHECK ${old}`), `add ${check.name} CHECK ${JSON.stringify(probe.value.trim())}`]);
  };
  const help = prose("`tcp:PORT`, `http:/PATH` or `https:8443/PATH`, then any of `backup=`, `interval=`, `status=`, `host=` and `verify=`.");
  formDialog("Health check", [field(words.name, name), field("Probe", probe), make("p", { class: "soft small" }, help)], () => save(write, () => `The check of ${name.value} is saved.`));
}

/** @param {Check} check @param {Address} it */
function row(check, it) {
  const differing = it.results.filter(result => result.failure !== it.reason).map(result => `${result.node} now: ${result.failure ?? "passes"}`);
  const [verb, label, done] = it.is_in_maintenance ? ["remove", "End maintenance", "has ended"] : ["add", "Start maintenance", "has started"];
  const toggle = () => save(() => edit(check, [`${verb} ${check.name} CHECK maintenance=${it.address}`]), () => `The maintenance of ${it.address} ${done}.`);
  const permit = () => save(() => post("/v1/settings", { key: "checks.networks", add: [`${it.address}/${it.address.includes(":") ? 128 : 32}`] }), () => `${it.address} is probed now.`);
  const tags = [it.is_backup && "backup", it.is_in_maintenance && "maintenance", !it.is_answered && "not answered"].filter(Boolean);
  return make("tr", { "data-key": it.address }, make("th", { scope: "row", class: "name" }, it.address),
    make("td", {}, make("span", { class: it.state === "up" ? "tag" : "tag warn" }, it.state.replace("_", " ")), tags.map(tag => [" ", make("span", { class: "tag" }, tag)])),
    make("td", { class: "soft keep" }, it.since_ms ? ago(it.since_ms, now()) : ""), make("td", {}, it.nodes.join(", ")),
    make("td", {}, [it.reason, ...differing].filter(Boolean).join("; ")),
    make("td", { class: "number small" }, it.is_unlisted && may.administer() && [button("Permit probes", permit, `of ${it.address}`), " "], may.editZone(check.zone) && button(label, toggle, `of ${it.address}`)));
}

/** @param {Check} check */
function section(check) {
  const name = titled(check.name);
  const remove = () => save(() => edit(check, [`remove ${check.name} CHECK`]), () => `The check of ${name} is removed.`);
  return make("section", { "data-key": `${check.zone} ${name}` },
    make("div", { class: "head" }, make("h2", {}, name),
      may.editZone(check.zone) && make("div", { class: "actions small" }, button("Change", () => editProbe(check), `the check of ${name}`), button(words.remove, remove, `the check of ${name}`))),
    make("p", {}, make("code", {}, check.probes[0] ?? "no probe")),
    check.is_down && make("p", { class: "note bad" }, "No address works."),
    check.warnings.map(warning => make("div", { class: "note" }, make("span", {}, advice(warning)))),
    check.addresses.length > 0 && make("table", { class: "rows fold" },
      make("thead", {}, make("tr", {}, ["Address", "State", "Since", "Seen by", "Details", unseen("Actions")].map(title => make("th", {}, title)))),
      make("tbody", {}, check.addresses.map(it => row(check, it)))));
}

/** @param {HTMLElement} main */
export function open(main) {
  const wanted = { text: "", limit: 100 };
  /** @type {import("./types").ChecksReport | null} */
  let page = null;
  let [turn, timer, failure] = [0, 0, ""];

  async function load() {
    const mine = ++turn;
    clearTimeout(timer);
    const next = await get(`/v1/checks${query(wanted)}`).catch(error => error);
    if (mine !== turn) return;
    [page, failure] = next instanceof Error ? [page, next.message] : [next, ""];
    timer = setTimeout(load, POLL_MS);
    show();
  }
  const filter = (/** @type {string} */ text) => {
    wanted.text = text.trim();
    load();
  };
  const create = () => editProbe();
  const show = () => renew(main,
    make("div", { class: "head" }, make("h1", { class: "title" }, TITLE), may.editZone() && newButton("New check", create)),
    make("p", { class: "say" }, "Show checks with ", nameFilter("", filter)),
    failure && make("div", { class: "note bad" }, make("span", {}, advice(failure))),
    page ? page.checks.map(section) : waiting(3),
    page?.total === 0 && make("p", { class: "empty lead" }, wanted.text ? "No checked name matches." : "No name has a health check. A checked name is answered with the addresses that work."),
    page && page.checks.length < page.total && moreRows(page.checks.length, page.total, () => { wanted.limit += 100; load(); }));
  show();
  load();
  return { reload: load, close: () => { turn++; clearTimeout(timer); }, create: () => may.editZone() && create(), title: () => TITLE };
}
