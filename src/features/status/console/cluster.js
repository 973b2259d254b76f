/** The Cluster page: the topology, the nodes, their service addresses and BGP sessions, and the member events. */

import { commit } from "./api.js";
import { addButton, button, field, iconButton, input, pagedTable } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { capitalised, hostOf, moment, plural, shortList } from "./format.js";
import { splitWords } from "./input.js";
import {
  ACTIONS,
  badge,
  bold,
  card,
  code,
  footer,
  heading,
  nodeText,
  small,
  soft,
  stateBadge,
  table,
  timestamp,
} from "./layout.js";
import { drainButton, inviteNode, isAnycast, neighbourOf, nodesOf, removeNodeButton, worstFirst } from "./nodes.js";
import { problemBanner, problemsOf } from "./problems.js";
import { may } from "./roles.js";
import { save } from "./save.js";
import { topology } from "./topology.js";

/** @import { Values } from "./controls.js" */
/** @import { Column, TableRow, Tone } from "./layout.js" */
/** @import { NodeView } from "./nodes.js" */
/** @import { Page } from "./router.js" */
/** @import { MemberEvent, MemberEventKind, NodeSession, PageState, ServiceAddress } from "./types" */

const SETTING = "dns.service";
/** The kinds of problems that this page shows. */
const PROBLEMS = [
  "member_down",
  "member_stopped",
  "member_suspect",
  "member_unreachable",
  "of_member",
  "resolution_failing",
  "lag",
  "mixed_versions",
  "address_unheld",
  "foreign_holder",
  "cluster",
];
/** The number of rows that each table begins with. */
const FIRST_ROWS = 12;
/** @type {Partial<Record<MemberEventKind, Tone>>} */
const EVENT_TONES = {
  suspected: "warn",
  failed: "bad",
  isolated: "bad",
  returned: "ok",
  "address-taken": "accent",
  "address-announced": "accent",
};
/** @type {Partial<Record<MemberEventKind, string>>} */
const EVENT_TITLES = {
  left: "Stopped",
  forgotten: "Removed",
  "tcp-fallback": "TCP fallback",
  "udp-restored": "UDP restored",
};
/** @type {Column[]} */
const NODE_COLUMNS = [
  ["Node"],
  ["Site", "secondary"],
  ["State"],
  ["Replication lag"],
  ["Service addresses"],
  ["Queries/s", "number secondary optional"],
  ["Version", "number secondary optional"],
  ACTIONS,
];

/** @param {boolean} isRouted */
const typeBadge = (isRouted) => (isRouted ? badge("neutral", "Anycast") : badge("accent", "Virtual IP"));

/** @param {NodeView} node @param {boolean} hasAddresses whether the cluster has any @returns {TableRow} */
function nodeRow(node, hasAddresses) {
  const types = [...new Set(node.addresses.map(isAnycast))].map((it) => [typeBadge(it), " "]);
  const action =
    node.shape === "down"
      ? removeNodeButton(node.name)
      : node.isAlive && (hasAddresses || node.isDrained) && drainButton(node.name, node.isDrained);
  return {
    key: node.name,
    cells: [
      [bold(node.name), node.this_node && soft(" (this node)"), small(hostOf(node.gossip))],
      node.site,
      stateBadge(node.tone, node.title),
      node.lag,
      [types, node.isDrained ? badge("warn", "Drained") : !types.length && soft("–")],
      node.rate,
      node.health?.version ?? "–",
      may.administer() && action,
    ],
  };
}

function addAddress() {
  const help =
    "An unused address in the nodes’ LAN becomes a virtual IP. Nodes with BGP neighbours announce other addresses.";
  const submit = (/** @type {Values} */ { address }) =>
    save(() => commit({ setting: { key: SETTING, add: splitWords(address) } }), `Added the service address ${address}`);
  return dialog(
    "New service address",
    field("IP address", input({ name: "address", required: true, placeholder: "e.g. 192.168.1.53" }), help),
    { label: "Add address", submit },
  );
}

/** @param {ServiceAddress} it @returns {TableRow} */
function addressRow(it) {
  const { address, holders, next, sites } = it;
  const remove = () =>
    save(() => commit({ setting: { key: SETTING, remove: [address] } }), `Removed the service address ${address}`);
  const served = holders.length
    ? [
        bold(shortList(holders.map((holder) => holder.node))),
        isAnycast(it)
          ? small("Announced by BGP")
          : [` since ${moment(holders[0].since_ms)}`, next && small(`Next in line: ${next}`)],
      ]
    : [
        stateBadge("bad", "No node"),
        it.absent.slice(0, 3).map(({ node, problem }) => small(`${node}: `, nodeText(problem))),
      ];
  return {
    key: address,
    cells: [
      [code(address), sites.length > 0 && small(`Only at ${shortList(sites)}`)],
      typeBadge(isAnycast(it)),
      served,
      may.administer() && iconButton("trash", `Remove ${address}`, remove),
    ],
  };
}

/** @param {NodeSession} it @returns {TableRow} */
const sessionRow = (it) => ({
  key: `${it.node} ${neighbourOf(it)}`,
  cells: [
    bold(it.node),
    [code(neighbourOf(it)), small(`AS ${it.asn}`)],
    [
      it.since_ms === null ? stateBadge("bad", "Down") : stateBadge(it.problem ? "warn" : "ok", "Established"),
      it.problem && small(nodeText(it.problem)),
    ],
    it.has_bfd ? "Up" : "–",
  ],
});

/** @param {MemberEvent} event @returns {TableRow} */
const eventRow = ({ number, at_ms, member, kind, address, reason, witnesses }) => ({
  key: String(number),
  cells: [
    timestamp(at_ms),
    bold(member),
    badge(EVENT_TONES[kind] ?? "neutral", EVENT_TITLES[kind] ?? capitalised(kind.replace("-", " "))),
    [address && [code(address), " "], reason, witnesses.length > 0 && small(`Witnesses: ${shortList(witnesses)}`)],
  ],
});

/** @returns {Page} */
export function open() {
  const [nodeTable, sessionTable, eventTable] = [0, 1, 2].map(() => pagedTable(FIRST_ROWS));
  /** @type {NodeSession[]} */
  let sessions = [];
  /** @param {PageState} state */
  function render(state) {
    const [nodes, { service }] = [nodesOf(state), state.overview];
    const sites = new Set(nodes.map((it) => it.site)).size;
    // Each address lists the same sessions. A failed node reports none, so its last ones stay.
    const reported = service[0]?.routers ?? [];
    const lost = sessions.filter(
      ({ node }) => nodes.some((it) => it.name === node && !it.isAlive) && !reported.some((it) => it.node === node),
    );
    sessions = [
      ...lost.map((it) => ({
        ...it,
        since_ms: null,
        has_bfd: false,
        announced: [],
        problem: "The node does not respond.",
      })),
      ...reported,
    ];
    sessions.sort((a, b) => Number(b.since_ms === null) - Number(a.since_ms === null));
    const problems = problemsOf(state).filter((it) => PROBLEMS.includes(it.kind));
    const addresses = card(
      "Service addresses",
      { aside: may.administer() && button("Add address", addAddress, { style: "small" }) },
      table(
        [["Address"], ["Type"], ["Served by"], ACTIONS],
        service.map(addressRow),
        "None yet. A service address is a virtual IP or an anycast address, which keeps working when a node fails.",
      ),
      service.length > 0 && footer("Enter one of these as the DNS server of your clients."),
    );
    return [
      heading(
        "Cluster",
        `${plural(nodes.length, "node")}${sites > 1 ? ` at ${sites} sites` : ""}. Every node accepts queries and edits.`,
        may.administer() && addButton("Add node", inviteNode),
      ),
      problems.length > 0 && problemBanner(problems),
      topology(nodes, sessions),
      card(
        "Nodes",
        {
          aside:
            service.length > 0 && small("Drain moves a node’s service addresses to other nodes before maintenance."),
        },
        nodeTable(
          NODE_COLUMNS,
          nodes.length > FIRST_ROWS ? worstFirst(nodes) : nodes,
          (it) => nodeRow(it, service.length > 0),
          null,
          "stack members",
        ),
      ),
      sessions.length
        ? html(
            "div",
            { class: "columns wide" },
            addresses,
            card(
              "BGP sessions",
              {},
              sessionTable([["Node"], ["Neighbour"], ["State"], ["BFD"]], sessions, sessionRow, null),
            ),
          )
        : addresses,
      card(
        "Member events",
        { aside: small(`As seen by ${state.node}`) },
        eventTable(
          [["Time", "", 6.5], ["Node", "", 9], ["Event", "", 10], ["Reason"]],
          state.member_events.toReversed(),
          eventRow,
          "No events since this node started.",
          "stack events",
        ),
      ),
    ];
  }
  return { render, create: () => may.administer() && inviteNode() };
}
