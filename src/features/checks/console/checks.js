/** The Health checks page: the probe of each name, the state of its addresses, and maintenance. */

import { commit, get, post } from "./api.js";
import { addButton, field, iconButton, input, moreRows, rowButton, searchBox, select } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { html } from "./dom.js";
import { displayName, moment, plain, segment, shortList } from "./format.js";
import { domainOf, splitWords } from "./input.js";
import {
  ACTIONS,
  badge,
  card,
  code,
  empty,
  heading,
  inline,
  small,
  stateBadge,
  table,
  warningBanners,
} from "./layout.js";
import { PAGE_ROWS, Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow, Tone } from "./layout.js" */
/** @import { Page } from "./router.js" */
/** @import { AddressHealth, CheckReport, CheckedAddress, ChecksReport, Child, Diagnostic, Edited } from "./types" */

/** Probe results are not in the history, so the page polls. */
const POLL_MS = 2000;
/** @type {Record<AddressHealth, [Tone, string]>} */
const STATES = {
  up: ["ok", "Up"],
  down: ["bad", "Down"],
  unknown: ["neutral", "Unknown"],
  not_probed: ["warn", "Not probed"],
};

/** Replaces the warning that names a command. @param {string[]} warnings @param {CheckReport} check */
const withOwnRemedy = (warnings, { name, unlisted }) =>
  warnings.map((it) =>
    it === unlisted
      ? `${displayName(name)} has private addresses. They count as working until an administrator chooses “Allow probes”.`
      : it,
  );

/** @param {string[]} addresses */
const permitProbes = (addresses) => commit({ setting: { key: "checks.networks", add: addresses } });

/** @param {CheckReport} check @param {string[]} lines @param {string} outcome */
function change(check, lines, outcome) {
  const seen = check.probes.map((it) => `${check.name} CHECK ${it}`).join("\n");
  const [url, body] = [`/v1/zones/${segment(check.zone)}/records`, { lines: lines.join("\n"), seen, source: "check" }];
  async function request() {
    /** @type {Edited} */
    const { diagnostics = [] } = await post(url, { ...body, dry_run: true });
    const isPrivate = diagnostics.some((it) => it.code === "unprobed_address");
    if (isPrivate) await confirmProbes(check, diagnostics);
    const edited = await post(url, { ...body, wait: "all" }, isPrivate);
    /** @type {CheckReport} */
    const after = await get(`/v1/checks/${segment(check.name)}`).catch(() => check);
    const unlisted = after.addresses.filter((it) => isPrivate && it.is_unlisted).map((it) => it.address);
    if (!unlisted.length) return { ...edited, warnings: withOwnRemedy(edited.warnings ?? [], after) };
    await permitProbes(unlisted);
    return { ...edited, warnings: edited.warnings.filter((/** @type {string} */ it) => it !== after.unlisted) };
  }
  return save(request, outcome);
}

/** Fails unless the user allows the probes of private addresses. @param {CheckReport} check @param {Diagnostic[]} found */
function confirmProbes(check, found) {
  const text = `${displayName(check.name)} has private addresses`;
  if (!may.administer())
    throw new Error(`Nothing was changed: ${text}, and only an administrator can allow probes of them.`);
  const others = found.filter((it) => it.code !== "unprobed_address").map((it) => it.text);
  const question = [`${text}. The nodes probe them only if you allow it.`, warningBanners(others)];
  return confirmAction("Private addresses", question, "Allow probes", "primary");
}

/**
 * The fields of a CHECK record such as `https:8443/healthz backup=192.0.2.9`.
 * @param {string} data
 * @returns {Values}
 */
function probeFields(data) {
  const [probe, ...options] = data.replace(/^"|"$/g, "").split(" ");
  const [, protocol, port, path] = /^(\w+):?(\d*)(.*)$/.exec(probe) ?? [];
  const backup = options.find((it) => it.startsWith("backup=")) ?? "";
  return {
    protocol,
    port,
    path,
    backup: backup.slice("backup=".length),
    options: options.filter((it) => it !== backup).join(" "),
  };
}

/** Adds a check, or changes this one. @param {CheckReport} [known] */
function editCheck(known) {
  const present = probeFields(known?.probes[0] ?? "https:/");
  /** @param {Values} values */
  async function submit({ name, port, path = "", backup, options }) {
    const check = known ?? /** @type {CheckReport} */ (await get(`/v1/checks/${segment(domainOf(name))}`));
    if (!known && check.probes.length) throw new Error(`${plain(check.name)} already has a health check.`);
    const probe = `${present.protocol}:${port}${present.protocol === "tcp" ? "" : path.replace(/^\/?/, "/")}`;
    // In quotes, a semicolon does not begin a comment.
    const data = JSON.stringify([probe, backup && `backup=${splitWords(backup)}`, options].filter(Boolean).join(" "));
    const lines = [
      ...check.probes.map((old) => `remove ${check.name} CHECK ${old}`),
      `add ${check.name} CHECK ${data}`,
    ];
    await change(check, lines, `Saved the health check of ${displayName(check.name)}`);
  }
  /** @type {(label: string, name: string, placeholder: string, help?: string) => Child} */
  const text = (label, name, placeholder, help) =>
    field(label, input({ name, value: present[name], placeholder, required: placeholder.startsWith("e.g.") }), help);
  const content = () => [
    !known &&
      text("Name", "name", "e.g. www.corp.example", "A name in one of your zones. Each of its addresses is probed."),
    html(
      "div",
      { class: "fields" },
      field(
        "Protocol",
        select(
          { https: "HTTPS", http: "HTTP", tcp: "TCP" },
          { value: present.protocol },
          (value) => (present.protocol = value),
        ),
      ),
      text("Port", "port", present.protocol === "tcp" ? "e.g. 443" : "Default"),
      present.protocol !== "tcp" && text("Path", "path", "/"),
    ),
    text("Backup addresses", "backup", "Optional", "They are served only while all other addresses are down."),
    text("Options", "options", "Optional", "Such as interval=5s status=200-299 host=app.example verify=full"),
  ];
  return dialog(known ? `Health check of ${displayName(known.name)}` : "New health check", content, {
    label: "Save",
    submit,
  });
}

/** @param {CheckReport} check @param {CheckedAddress} it @returns {TableRow} */
function addressRow(check, it) {
  const { address } = it;
  const differing = it.results
    .filter((result) => result.failure !== it.reason)
    .map((result) => small(`${result.node} now: ${result.failure ?? "passes"}`));
  const [verb, label] = it.is_in_maintenance ? ["remove", "End"] : ["add", "Start"];
  const maintain = () =>
    change(check, [`${verb} ${check.name} CHECK maintenance=${address}`], `${label}ed the maintenance of ${address}`);
  const permit = () => save(() => permitProbes([address]), `Allowed probes of ${address}`);
  const tags = [it.is_backup && "Backup", it.is_in_maintenance && "Maintenance", !it.is_answered && "Not served"];
  return {
    key: address,
    cells: [
      code(address),
      [stateBadge(...STATES[it.state]), tags.map((tag) => tag && badge("neutral", tag))],
      it.since_ms && moment(it.since_ms),
      shortList(it.nodes),
      [it.reason, differing],
      [
        it.is_unlisted && may.administer() && rowButton("Allow probes", `of ${address}`, permit),
        may.editZone(check.zone) && rowButton(`${label} maintenance`, `of ${address}`, maintain),
      ],
    ],
  };
}

/** @param {CheckReport} check */
function checkCard(check) {
  const name = displayName(check.name);
  const remove = () => change(check, [`remove ${check.name} CHECK`], `Removed the health check of ${name}`);
  const aside = inline(
    code(check.probes[0]),
    may.editZone(check.zone) && [
      iconButton("edit", `Edit ${name}`, () => editCheck(check)),
      iconButton("trash", `Remove ${name}`, remove),
    ],
  );
  return card(
    name,
    { aside, mark: check.is_down && stateBadge("bad", "No address works") },
    warningBanners(withOwnRemedy(check.warnings, check)),
    table(
      [["Address"], ["State"], ["Since"], ["Seen by"], ["Details"], ACTIONS],
      check.addresses.map((it) => addressRow(check, it)),
      "The name has no addresses.",
    ),
  );
}

/** @returns {Page} */
export function open() {
  const wanted = { text: "", limit: PAGE_ROWS };
  /** @type {Resource<ChecksReport>} */
  const report = new Resource(() => get("/v1/checks", wanted), { pollMs: POLL_MS });
  const load = (/** @type {Partial<typeof wanted>} */ changes) => Object.assign(wanted, changes) && report.load();
  const render = () => [
    heading(
      "Health checks",
      "DNS failover: a checked name is answered only with the addresses that work.",
      searchBox("Filter checks", wanted.text, (text) => load({ text })),
      may.editZone() && addButton("Add check", editCheck),
    ),
    report.show(({ checks, total }) => [
      checks.map(checkCard),
      total === 0 && html("div", { class: "card" }, empty("No health checks found.")),
      checks.length < total &&
        html(
          "div",
          { class: "card" },
          moreRows(checks.length, total, () => load({ limit: wanted.limit + PAGE_ROWS })),
        ),
    ]),
  ];
  return { render, create: () => may.editZone() && editCheck() };
}
