/** The content of each tab of the Settings page. */

import { accessCards } from "./access.js";
import { get, live, post, send } from "./api.js";
import { button, field, form, input, submitButton } from "./controls.js";
import { html, saveFile } from "./dom.js";
import { plural, segment } from "./format.js";
import { importFile, importResolver } from "./import.js";
import { ruleSubjects } from "./input.js";
import { bold, card, code, empty, footer, inline, paragraph, small, soft, stateBadge, table } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { lacksAccess, may } from "./roles.js";
import { notify } from "./save.js";
import { elementsOf } from "./setting_drafts.js";
import { settingSection } from "./setting_fields.js";
import { isLogged } from "./statistics.js";

/** @import { Values } from "./controls.js" */
/** @import { SettingForm } from "./setting_fields.js" */
/** @import { Child, FiguresReport, FlushReport, ResolverReport, SettingsReport, Status } from "./types" */
/** @import { UpstreamReport } from "./types" */

/** @typedef {{ forms?: SettingForm[], render?: () => Child, drop?: (files: File[]) => unknown }} SettingsTab */

const POLL_MS = 3000;
/** The most networks whose queries are counted. Each count reads the query log. */
const MAX_COUNTED = 8;

/** @param {UpstreamReport[]} servers */
function upstreamStatus(servers) {
  const working = servers.find((it) => !it.problem && it.latency_ms !== null);
  if (working) return [stateBadge("ok", "Up"), soft(`${working.latency_ms || "<1"} ms`)];
  if (servers.length && servers.every((it) => it.problem))
    return [stateBadge("bad", "Down"), small(servers[0].problem?.reason)];
  return soft(servers.length ? "Not queried yet" : "–");
}

/** The queries of each allowed network in the last hour. @returns {Promise<Map<string, FiguresReport>>} */
async function networkUse() {
  const { settings } = /** @type {SettingsReport} */ (await get("/v1/settings"));
  const networks = settings
    .filter((it) => it.key === "resolver.allow" && live.session?.sees_queries)
    .flatMap(elementsOf)
    .slice(0, MAX_COUNTED);
  const reports = await Promise.all(networks.map((client) => get("/v1/figures", { client })));
  return new Map(networks.map((network, index) => [network, reports[index]]));
}

/** @returns {SettingsTab} */
function resolverTab() {
  /** @type {Resource<ResolverReport>} */
  const resolver = new Resource(() => get("/v1/resolver"), { pollMs: POLL_MS, dependsOn: isOfConfiguration });
  const use = new Resource(networkUse, { dependsOn: isOfConfiguration });
  /** @type {SettingForm["status"]} */
  const status = [
    "Live status and latency",
    (element) => {
      const addresses = [element, ...element.split(/[=,]/)];
      return upstreamStatus(resolver.value?.upstreams.filter((it) => addresses.includes(it.address)) ?? []);
    },
  ];
  const queries = (/** @type {string} */ network) => {
    const report = use.value?.get(network);
    return report && isLogged(report) ? plural(report.queries, "query", "queries") : soft("–");
  };
  return {
    forms: [
      {
        key: "resolver.upstreams",
        help: "Resolve names outside your zones.",
        label: "Upstream",
        example: "9.9.9.9 or tls://dns.quad9.net",
        status,
      },
      {
        key: "resolver.routes",
        help: "Send a domain, or the reverse lookups of a network, to its own servers.",
        label: "Forwarder",
        status,
      },
      {
        key: "resolver.allow",
        help: "Limit who can use the resolver.",
        label: "Network",
        example: "192.168.1.0/24",
        status: ["Use in the last hour", queries],
      },
      {
        key: "resolver.allow-local",
        help: "Includes IPv6 prefixes that change.",
        label: "Also allow the nodes’ local networks",
      },
      {
        key: "resolver.validate",
        help: "Forged or expired answers become SERVFAIL. Private-use domains are exempt.",
        label: "Validate upstreams",
        options: { auto: "If they supply signatures", true: "Always", false: "Never" },
      },
      {
        key: "resolver.order",
        help: "The others are queried if the first one fails.",
        label: "Order",
        options: { fastest: "Fastest first", given: "In the listed order" },
      },
      { key: "resolver.fallback", help: "Used only if no upstream responds.", label: "Fallback", status },
      {
        key: "resolver.no-rebinding",
        help: "Protect devices from DNS rebinding attacks.",
        label: "Filter private addresses of public names",
      },
      {
        key: "resolver.blocked",
        help: "The answer for a blocked name.",
        label: "Response",
        options: { nxdomain: "NXDOMAIN", nodata: "NODATA", refused: "REFUSED", "0.0.0.0": "0.0.0.0" },
      },
      { key: "resolver.time-zone", label: "Time zone" },
      { key: "devices.domain", label: "Domain", example: "home.arpa" },
    ],
  };
}

/** @returns {SettingsTab} */
function cacheTab() {
  /** @type {Resource<ResolverReport>} */
  const resolver = new Resource(() => get("/v1/resolver"), { pollMs: POLL_MS, dependsOn: () => false });
  /** @param {Values} values */
  async function flush({ domain }) {
    const [name = ".", another] = ruleSubjects(domain);
    if (another) throw new Error("Enter one domain.");
    const { answers, members, silent } = /** @type {FlushReport} */ (
      await post(`/v1/resolver/cache/${segment(name)}/flush`)
    );
    notify(
      `Flushed ${plural(answers, "answer")}${domain && ` for ${name}`} on ${plural(members.length, "node")}.`,
      silent.map((node) => `${node} did not respond, and may keep its answers.`),
    );
    await resolver.load();
  }
  const render = () =>
    card(
      "Cached answers",
      { aside: resolver.value && small(`${plural(resolver.value.answers, "answer")} on ${live.state?.node}`) },
      may.administer() &&
        form(
          { class: "fields" },
          flush,
          field("Domain, with its subdomains", input({ name: "domain", class: "wide", placeholder: "All domains" })),
          submitButton("Flush cache"),
        ),
    );
  return {
    render,
    forms: [
      { key: "resolver.min-ttl", label: "Seconds" },
      { key: "resolver.max-ttl", label: "Seconds" },
    ],
  };
}

/** @returns {SettingsTab} */
function encryptionTab() {
  /** @type {Resource<Status>} */
  const own = new Resource(() => get("/v1/status"), { dependsOn: () => false });
  const protocols = [
    ["tls", "DNS over TLS (DoT)", "listen"],
    ["https", "DNS over HTTPS (DoH)", "https"],
    ["quic", "DNS over QUIC (DoQ)", "quic"],
  ];
  const render = () =>
    own.show(({ name, process }) => {
      const rows = protocols.map(([key, title, setting]) => {
        const addresses = process.encrypted[key]?.join(", ");
        return {
          key,
          cells: [
            bold(title),
            addresses ? stateBadge("ok", "On") : stateBadge("neutral", "Off"),
            addresses,
            code(`dns.tls.${setting}`),
          ],
        };
      });
      return card(
        `Encrypted DNS on ${name}`,
        { aside: process.certificate && small(`Certificate: ${process.certificate}`) },
        table([["Protocol"], ["State"], ["Addresses"], ["Setting"]], rows, null),
        footer("Each node has these settings in its own configuration file."),
      );
    });
  return { render };
}

/** @returns {SettingsTab} */
function backupTab() {
  const download = async () =>
    saveFile(`${live.state?.cluster}-${new Date().toISOString().slice(0, 10)}.backup`, [
      await (await send("/v1/backup")).blob(),
    ]);
  const render = () =>
    html(
      "div",
      { class: "card" },
      !may.administer()
        ? empty(lacksAccess("backups"))
        : [
            settingSection("Backup", paragraph("All zones, settings, users and rules."), [
              inline(button("Download backup", download, { icon: "download" })),
              small(
                "It lacks the cluster key, the configuration file, local list files and the query log. Keep a copy of the present cluster key: only that key decrypts its secrets. The command line restores it.",
              ),
            ]),
            settingSection(
              "Migration",
              paragraph("From Pi-hole, AdGuard Home, dnsmasq, Unbound or Technitium."),
              inline(button("Import…", importResolver, { icon: "upload" })),
            ),
          ],
    );
  return { render, drop: ([file]) => importFile(file) };
}

/** @type {SettingForm[]} */
const AUTHORITATIVE = [
  { key: "dns.reverse-names", label: "Generate PTR records" },
  { key: "dns.rotate", label: "Rotate records" },
  { key: "dns.rrl.rate", label: "Responses per second" },
  { key: "checks.networks", label: "Network" },
];
/** @type {SettingForm[]} */
const TRANSFERS = [
  { key: "dns.allow-transfer", label: "Network", example: "192.0.2.7" },
  {
    key: "dns.notify",
    help: "Tell secondaries about changes.",
    label: "Recipients",
    options: { yes: "Name servers and listed secondaries", explicit: "Only listed secondaries", no: "None" },
  },
  { key: "dns.also-notify", label: "Secondary", example: "192.0.2.7" },
];
/** @type {SettingForm[]} */
const QUERY_LOG = [
  { key: "queries.keep", help: "Such as 24h or 7d, or off. Older queries are deleted.", label: "Keep queries for" },
  {
    key: "queries.addresses",
    help: "How the log records clients.",
    label: "Detail",
    options: { whole: "Full addresses", networks: "Anonymised", none: "Not logged" },
  },
  { key: "queries.disk", label: "Store on disk" },
  { key: "queries.size", label: "Maximum size" },
  { key: "queries.ignore-clients", label: "Client" },
  { key: "queries.ignore-names", label: "Domain" },
];

/** The title and the content of each tab, by its path. @type {Record<string, [string, () => SettingsTab]>} */
export const SETTING_TABS = {
  resolver: ["Resolver", resolverTab],
  cache: ["Cache", cacheTab],
  authoritative: ["Authoritative", () => ({ forms: AUTHORITATIVE })],
  access: ["Updates and transfers", () => ({ render: may.administer() ? accessCards() : undefined, forms: TRANSFERS })],
  queries: ["Query log", () => ({ forms: QUERY_LOG })],
  encryption: ["Encryption", encryptionTab],
  backup: ["Backup", backupTab],
  all: ["All settings", () => ({})],
};
