/** The checklist for a new cluster, on an administrator's dashboard. */

import { commit, get, live } from "./api.js";
import { button, field, input, link, rowButton, select, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { hostOf } from "./format.js";
import { splitWords } from "./input.js";
import { badge, bold, card, inline, paragraph, small } from "./layout.js";
import { inviteNode, nodesOf } from "./nodes.js";
import { isOfConfiguration } from "./phrases.js";
import { PROVIDERS, PROVIDER_OPTIONS } from "./providers.js";
import { Resource } from "./resource.js";
import { save } from "./save.js";
import { browserTimeZone, timeZoneButton } from "./schedule.js";

/** @import { Values } from "./controls.js" */
/** @import { NodeView } from "./nodes.js" */
/** @import { BlockingReport, Child, ClientCount, PageState, SettingsReport } from "./types" */

const HIDDEN = "setup-hidden";

function chooseUpstreams() {
  /** @param {Values} values */
  function submit({ provider, own, local }) {
    const changes = [{ key: "resolver.upstreams", value: own ? splitWords(own) : PROVIDERS[provider] }];
    if (local) changes.push({ key: "resolver.allow-local", value: ["true"] });
    return save(() => commit(...changes.map((setting) => ({ setting }))), "Saved the upstream servers");
  }
  return dialog(
    "Upstream servers",
    [
      field("Provider", select(PROVIDER_OPTIONS, { name: "provider" })),
      field(
        "Other servers",
        input({ name: "own", placeholder: "e.g. 192.168.1.1" }),
        "Optional. They replace the provider.",
      ),
      toggle("Allow clients in the nodes’ local networks", { name: "local", checked: true }),
    ],
    { label: "Save", submit },
  );
}

/** The addresses that clients can query: the service addresses, or else those of two nodes. @param {PageState} state */
function clientAddresses(state) {
  if (state.overview.service.length) return state.overview.service.map((it) => it.address);
  const addressOf = (/** @type {NodeView} */ node) =>
    node.health?.dns.find((it) => !/^(0\.0\.0\.0|\[::1?\]|127\.)/.test(it)) ?? node.gossip;
  return [
    ...new Set(
      nodesOf(state)
        .filter((it) => it.isAlive)
        .slice(0, 2)
        .map((it) => hostOf(addressOf(it)).replace(/[[\]]/g, "")),
    ),
  ];
}

/** @returns {(state: PageState, clients: ClientCount[]) => Child} */
export function setupCard() {
  const isWanted = () => live.session?.is_admin && localStorage.getItem(HIDDEN) !== live.state?.cluster;
  /** @type {Resource<[SettingsReport, BlockingReport] | null>} */
  const facts = new Resource(
    async () => (isWanted() ? Promise.all([get("/v1/settings"), get("/v1/blocking")]) : null),
    { dependsOn: isOfConfiguration },
  );
  return (state, clients) => {
    if (!facts.value || !isWanted()) return null;
    const [[{ settings }, { lists }], addresses] = [facts.value, clientAddresses(state)];
    const [upstreams, zone] = ["resolver.upstreams", "resolver.time-zone"].map((key) =>
      settings.find((it) => it.key === key),
    );
    const hasClients = clients.some(
      ({ client }) => client && !/^(127\.|::1$)/.test(client) && !addresses.includes(client),
    );
    /** @type {[isDone: unknown, title: string, text: string, action?: Child][]} */
    const steps = [
      [
        String(upstreams?.json),
        "Upstream servers",
        "They resolve names outside your zones.",
        button("Choose upstreams", chooseUpstreams),
      ],
      [zone?.change || zone?.json === browserTimeZone(), "Time zone", "Blocking schedules use it.", timeZoneButton()],
      [
        lists.some((it) => !it.filter),
        "Blocklist",
        "It blocks ads and trackers.",
        button("Choose a list", async () => (await import("./catalog.js")).openCatalog()),
      ],
      [hasClients, "Router", `Enter ${addresses.join(" and ")} as the DNS server in its DHCP settings.`],
      [
        state.members.length > 1,
        "Second node",
        "It keeps DNS working when this one fails.",
        button("Add node", inviteNode),
      ],
    ];
    const remaining = steps.filter(([isDone]) => !isDone);
    const aside = inline(
      link("Import from another product", "#settings/backup", "button small"),
      rowButton("Hide", "setup", () => localStorage.setItem(HIDDEN, state.cluster)),
    );
    return (
      remaining.length > 0 &&
      card(
        "Setup",
        { aside, mark: badge("neutral", `${steps.length - remaining.length} of ${steps.length} done`) },
        html(
          "ol",
          { class: "changes" },
          remaining.map(([, title, text, action]) =>
            html("li", { "data-key": title }, paragraph(bold(title), small(text)), action),
          ),
        ),
      )
    );
  };
}
