/** Combines the facts about each node, and has the actions on nodes. */

import { live, post } from "./api.js";
import { copyable, rowButton } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { count, duration, groupBy, plural, segment } from "./format.js";
import { paragraph } from "./layout.js";
import { authorised } from "./login.js";
import { save } from "./save.js";

/** @import { Tone } from "./layout.js" */
/** @import { HealthReport, LagReport, MemberState, MemberView, NodeSession, PageState } from "./types" */
/** @import { ServiceAddress } from "./types" */

/** @typedef {ReturnType<typeof nodesOf>[number]} NodeView */

/** @type {Record<MemberState, { title: string, tone: Tone, shape: string }>} */
const STATES = {
  alive: { title: "Alive", tone: "ok", shape: "alive" },
  suspect: { title: "Suspect", tone: "warn", shape: "suspect" },
  down: { title: "Down", tone: "bad", shape: "down" },
  left: { title: "Stopped", tone: "neutral", shape: "down" },
};
/** Measurements that are closer than this give no useful rate. */
const MIN_INTERVAL_MS = 900;
const INVITATION_S = 600;
/** The port that `grapevine join` assumes. */
const GOSSIP_PORT = 7946;

/** The last measurement of each node. @type {Map<string, { at: number, queries: number, rate?: number }>} */
const measurements = new Map();

/** @param {PageState} state */
export function measureRates(state) {
  for (const [node, { measured_ms: at, queries }] of Object.entries(state.overview.health)) {
    const last = measurements.get(node);
    if (!at || (last && Math.abs(at - last.at) < MIN_INTERVAL_MS)) continue;
    const rate =
      last && at > last.at && queries >= last.queries ? ((queries - last.queries) * 1000) / (at - last.at) : undefined;
    measurements.set(node, { at, queries, rate });
  }
}

/** @param {MemberView} member @param {LagReport[]} lags */
function lagText(member, lags) {
  if (member.state !== "alive") return "Unknown";
  if (!lags.length) return member.this_node || member.in_sync ? "In sync" : "Syncing";
  const edits = lags.reduce((sum, it) => sum + it.edits, 0);
  return `${edits ? plural(edits, "edit") : "Behind"}, ${duration(1000 * Math.max(...lags.map((it) => it.seconds)))}`;
}

/** Sorts ns2 before ns10. @param {string} name */
const sortKey = (name) => name.replace(/\d+/g, (digits) => digits.padStart(12, "0"));

/** The nodes by name, without removed ones and former addresses. @param {PageState} state */
export function nodesOf({ members, overview, drained }) {
  const failing = new Set(
    overview.ranked.flatMap(({ problem, is_critical }) =>
      !is_critical ? [] : "nodes" in problem ? problem.nodes : "node" in problem ? problem.node : [],
    ),
  );
  const missed = new Set(overview.ranked.flatMap(({ problem }) => ("node" in problem ? problem.node : [])));
  const isActive = (/** @type {MemberView} */ it) => it.state === "alive" || it.state === "suspect";
  const listed = groupBy(
    members.filter((it) => isActive(it) || missed.has(it.name)),
    (it) => it.name,
  ).map((all) => all.find(isActive) ?? all[0]);
  const nodes = listed.map((member) => {
    const isAlive = member.state === "alive";
    const rate = isAlive ? measurements.get(member.name)?.rate : undefined;
    const lags = overview.lags.filter((it) => it.node === member.name);
    return {
      ...member,
      ...STATES[member.state],
      isAlive,
      isFailing: isAlive && failing.has(member.name),
      isDrained: drained.includes(member.name),
      isBehind: lags.length > 0,
      lag: lagText(member, lags),
      rate: rate === undefined ? "–" : rate < 10 ? rate.toFixed(1) : count(Math.round(rate)),
      health: /** @type {HealthReport | undefined} */ (overview.health[member.name]),
      addresses: overview.service.filter((it) => it.holders.some((holder) => holder.node === member.name)),
      sortKey: sortKey(member.name),
    };
  });
  return nodes.sort((a, b) => (a.sortKey < b.sortKey ? -1 : 1));
}

/** @param {NodeView} node */
export const hasProblem = (node) => !node.isAlive || node.isFailing || node.isBehind;

/** @param {NodeView[]} nodes */
export const worstFirst = (nodes) => [
  ...nodes.filter((it) => !it.isAlive),
  ...nodes.filter((it) => it.isAlive && hasProblem(it)),
  ...nodes.filter((it) => !hasProblem(it)),
];

/** @param {ServiceAddress} address */
export const isAnycast = (address) => !address.is_virtual_ip && address.routers.length > 0;

/** @param {NodeSession} session */
export const neighbourOf = ({ router, interface: port }) =>
  !port ? router : router === "::" ? port : `${router}%${port}`;

/** @param {string} node */
export const removeNodeButton = (node) =>
  rowButton("Remove…", node, async () => {
    await confirmAction(
      "Node removal",
      `Remove ${node} only if it will not return. The other nodes stop waiting for it.`,
      "Remove node",
    );
    await save(() => post(`/v1/members/${segment(node)}/forget`), `Removed the node ${node}`);
  });

/**
 * The response is lost if the console is open at a virtual IP that the node gives up. The next node's state confirms the drain then.
 * @param {string} node
 */
async function drain(node) {
  const listening = new AbortController();
  const isConfirmed = () => live.state?.node !== node && live.state?.drained.includes(node);
  const confirmed = new Promise((resolve) =>
    addEventListener("redraw", () => isConfirmed() && resolve(null), { signal: listening.signal }),
  );
  const request = post(`/v1/members/${segment(node)}/drain`, true);
  try {
    return await (live.state?.node === node ? Promise.race([request, confirmed]) : request);
  } finally {
    listening.abort();
  }
}

/** @param {string} node @param {boolean} isDrained */
export const drainButton = (node, isDrained) =>
  rowButton(isDrained ? "End drain" : "Drain", node, () =>
    isDrained
      ? save(() => post(`/v1/members/${segment(node)}/drain`, false), `Ended the drain of ${node}`)
      : save(() => drain(node), `Drained ${node}`),
  );

/** Shows the command with which another machine joins. */
export async function inviteNode() {
  const invitation = await authorised(() => post("/v1/invite", INVITATION_S));
  const gossip = live.state?.members.find((it) => it.this_node)?.gossip ?? location.hostname;
  // Shells expand the brackets of an IPv6 address.
  const host = gossip.startsWith("[") ? `'${gossip}'` : gossip.replace(`:${GOSSIP_PORT}`, "");
  await dialog("New node", [
    paragraph(`Install Grapevine on the new machine, and run this there within ${INVITATION_S / 60} minutes:`),
    copyable(`grapevine join ${host} --token ${invitation}`),
  ]);
}
