/** Words the problems of the cluster, the worst first and once for all nodes, each with its remedy. */

import { commit, live, now, post } from "./api.js";
import { button, link } from "./controls.js";
import { displayName, groupBy, moment, plain, plural, segment, shortList } from "./format.js";
import { banner, bold, definitions, nodeText } from "./layout.js";
import { drainButton, removeNodeButton } from "./nodes.js";
import { authorOf, changeTitle, isReversible } from "./phrases.js";
import { PAGE_ROWS } from "./resource.js";
import { lacksAccess, may } from "./roles.js";
import { current } from "./router.js";
import { save, undoChange } from "./save.js";

/** @import { Child, Notice, PageState, Problem, ZoneChange } from "./types" */

/** @typedef {{ title: string, text?: Child, action?: Child, label?: string, cause?: string }} Wording */
/** @typedef {Wording & { kind: string, tone: "warn" | "bad", label: string }} ClusterProblem `label` fits a badge. */

/** The most problems that a banner lists before the user expands it. */
const MAX_LISTED = 5;
/** The subject and the page of the kinds that have only the node's text. @type {Record<string, string[]>} */
const AREAS = {
  checks: ["A health check", "checks"],
  views: ["A view", "views"],
  local_names: ["A local name", "local"],
  zones: ["A zone", "zones"],
  devices: ["A device", "clients"],
};

/** @param {string} label @param {string} page */
const pageButton = (label, page) => link(label, `#${page}`, "button");

/** @param {string[]} nodes */
const subjectOf = (nodes) =>
  nodes.length > 3 ? `${nodes.length} nodes are` : `${nodes.join(", ")} ${nodes.length > 1 ? "are" : "is"}`;

/** @param {string[]} nodes */
const placeOf = (nodes) =>
  nodes.length > 1 && nodes.length === live.state?.members.length ? `all ${nodes.length} nodes` : shortList(nodes, 3);

/** @param {Problem} it @param {string[]} nodes all that have it @returns {Wording | undefined} */
function ofNodes(it, nodes) {
  const viewCluster = () => current.name !== "cluster" && pageButton("View cluster", "cluster");
  const removal = () =>
    nodes.length === 1 && may.administer() ? [viewCluster(), removeNodeButton(nodes[0])] : viewCluster();
  switch (it.kind) {
    case "resolution_failing":
      return {
        label: "Resolution failing",
        title: `Recursive resolution is failing on ${placeOf(it.nodes)}`,
        text: "No upstream responds. Clients get SERVFAIL for names that are not cached. Your zones are still served.",
        cause: it.cause,
        action: pageButton("Edit upstreams", "settings"),
      };
    case "member_down":
      return {
        label: `${nodes.length} down`,
        title: `${subjectOf(nodes)} down`,
        text: `${it.node} has not responded since ${moment(it.since_ms)}. Check its power and network.`,
        action: removal(),
      };
    case "member_stopped":
      return {
        label: `${nodes.length} stopped`,
        title: `${subjectOf(nodes)} stopped`,
        text: `${it.node} was stopped at ${moment(it.since_ms)}. Start it again, or remove it.`,
        action: removal(),
      };
    case "member_unreachable":
      return {
        title: `${subjectOf(nodes)} not responding over TCP`,
        text: "The node is failing or busy, or a firewall blocks its gossip port.",
      };
    case "of_member":
      return { title: `Problem on ${placeOf(nodes)}`, text: nodeText(it.reason) };
    case "drained":
      return {
        label: `${nodes.length} drained`,
        title: `${subjectOf(nodes)} drained`,
        text: "A drained node leaves its service addresses to the others.",
        action: nodes.length === 1 && may.administer() ? drainButton(it.node, true) : viewCluster(),
      };
    case "lag":
      return {
        label: "Replication lag",
        title: `${subjectOf(nodes)} behind`,
        text: "Clients can get outdated answers until replication catches up.",
        action: viewCluster(),
      };
    case "mixed_versions":
      return { title: "The nodes run different versions", text: `Upgrade ${shortList(it.nodes)} to ${it.newest}.` };
    case "address_unheld":
      return {
        label: "Address down",
        title: `No node serves ${it.address}`,
        text: "The clients of this service address get no answers.",
        action: viewCluster(),
      };
    case "foreign_holder":
      return {
        title: `Another cluster also uses ${it.address}`,
        text: `Stop ${it.machine}, or remove the address from one cluster.`,
        action: viewCluster(),
      };
    default:
      return undefined;
  }
}

/** @param {Problem} it @returns {Wording | undefined} */
function ofZone(it) {
  if (!("zone" in it)) return undefined;
  const [zone, action] = [displayName(it.zone), pageButton("Open zone", `zones/${segment(it.zone)}`)];
  switch (it.kind) {
    case "conflicts":
      return {
        title: `${zone} has conflicting edits`,
        text: "Choose the records to keep.",
        action: pageButton("Resolve conflicts", "history"),
      };
    case "drift":
      return {
        title: `${zone} differs from its last import`,
        text: `It lacks ${plural(it.records, "record")} of that file. If that is intended, export the zone and import it again.`,
        action,
      };
    case "quarantined":
      return {
        title: `${zone} is out of date on this node`,
        text: `${plural(it.edits, "edit")} cannot be applied. The node's log has the cause.`,
      };
    case "stale":
      return {
        title: `${zone} may be out of date`,
        text: "No other node was reachable for longer than its EXPIRE time.",
      };
    case "no_name_server":
      return { title: `${zone} has no NS record`, text: "It is served with a placeholder.", action };
    case "view_unserved":
      return { title: `${zone} is not served`, text: nodeText(it.reason), action };
    case "signatures_expire":
      return {
        title: `The signatures of ${zone} ${it.at_ms > now() ? "expire" : "expired"} at ${moment(it.at_ms)}`,
        text: it.is_own ? "No node renews them. The nodes' logs have the cause." : "Its signer must sign it again.",
        action,
      };
    case "missing_delegation": {
      const delegate = () =>
        save(
          () => commit({ records: { zone: it.parent, verb: "add", lines: `${it.zone} NS ${it.server}` } }),
          `Delegated ${zone}`,
        );
      return {
        title: `${plain(it.parent)} does not delegate ${zone}`,
        text: "The parent zone is signed, so validating resolvers reject these names.",
        action: may.editRecords(it.parent) && button("Add delegation", delegate),
      };
    }
    default:
      return undefined;
  }
}

/** @param {Notice} notice @returns {Wording} */
function ofConfiguration({ problem: it, text }) {
  switch (it.kind) {
    case "missing_key": {
      const create = () => save(() => post("/v1/tsig", { new: it.key }), `Created the TSIG key ${plain(it.key)}`);
      return {
        title: `The TSIG key ${plain(it.key)} does not exist`,
        text: `NOTIFY messages to ${it.secondary} are unsigned.`,
        action: may.administer() && button("Create key", create),
      };
    }
    case "list_failing": {
      const retry = () => save(() => post("/v1/blocklists/refresh", [it.list]), `Started an update of ${it.list}`);
      return {
        title: `The list ${it.list} cannot be downloaded`,
        text: [it.read_ms && `Its copy from ${moment(it.read_ms)} applies. `, "Cause: ", nodeText(it.reason)],
        action: may.editBlocking() && button("Retry", retry),
      };
    }
    case "address_down":
      return {
        title: `${it.address} fails the health check of ${displayName(it.name)}`,
        text: `Since ${moment(it.since_ms)}: ${it.reason}.`,
        action: pageButton("View checks", "checks"),
      };
    case "name_down":
      return {
        title: `${displayName(it.name)} ${it.is_down ? "has no working address" : "uses its backup"}`,
        action: pageButton("View checks", "checks"),
      };
    case "view_overlap":
      return {
        title: `${it.network} is in two views`,
        text: `${it.view} applies. Remove the network from it or from ${it.other}.`,
        action: pageButton("Edit views", "views"),
      };
    case "local_conflict":
      return {
        title: `The CNAME of ${displayName(it.name)} is not served`,
        text: "The local name has another record too. Delete one of them.",
        action: pageButton("Edit local names", "local"),
      };
    case "hidden":
      return { title: plural(it.count, "restricted problem"), text: lacksAccess("the details") };
    default: {
      const [subject, page] = AREAS[it.kind] ?? ["The cluster", "cluster"];
      return {
        title: `${subject} needs attention`,
        text: nodeText(text),
        action: current.name !== page && pageButton("View details", page),
      };
    }
  }
}

/** @param {Notice[]} notices the same problem on one or more nodes @returns {Wording} */
export function wordProblem(notices) {
  const nodes = [...new Set(notices.flatMap(({ problem }) => ("node" in problem ? problem.node : [])))];
  return ofNodes(notices[0].problem, nodes) ?? ofZone(notices[0].problem) ?? ofConfiguration(notices[0]);
}

/** @param {PageState} state @returns {ClusterProblem[]} */
export function problemsOf({ overview, members, held }) {
  const suspects = members.filter((it) => it.state === "suspect").map((it) => it.name);
  const lags = overview.lags.map(
    (lag) => /** @type {Notice} */ ({ problem: /** @type {Problem} */ ({ kind: "lag", ...lag }) }),
  );
  const notices = [...overview.ranked, ...lags].filter(
    ({ problem: it }) => it.kind !== "member_unreachable" || !suspects.includes(it.node),
  );
  const groups = groupBy(notices, ({ problem: it, text }) =>
    "node" in it ? `${it.kind} ${"reason" in it && it.reason}` : text,
  );
  /** @type {(Wording & { kind: string, isCritical?: boolean })[]} */
  const all = groups.map((group) => ({
    ...wordProblem(group),
    kind: group[0].problem.kind,
    isCritical: group[0].is_critical,
  }));
  if (suspects.length) {
    all.push({
      kind: "member_suspect",
      label: `${suspects.length} suspect`,
      title: `${subjectOf(suspects)} suspect`,
      text: "A probe has failed. The other nodes are checking.",
    });
  }
  if (held.length) {
    all.push({
      kind: "held",
      title: `${plural(held.length, "zone file is", "zone files are")} not applied`,
      text: "The last valid version is served.",
      action: pageButton("Review files", "zones"),
    });
  }
  if (!all.length && !overview.is_well)
    all.push({ kind: "cluster", title: "The cluster is not ready", text: overview.summary });
  const rank = (/** @type {(typeof all)[0]} */ it) =>
    it.isCritical ? 0 : it.kind.startsWith("member_") ? 1 : it.kind === "drained" ? 3 : 2;
  return all
    .sort((a, b) => rank(a) - rank(b))
    .map((it) => ({
      label: plural(all.length, it.isCritical ? "problem" : "warning"),
      ...it,
      tone: it.isCritical ? "bad" : "warn",
    }));
}

let listed = MAX_LISTED;

/**
 * The first problem in full, and a line for each other one.
 * @param {ClusterProblem[]} problems
 * @param {ZoneChange[]} [change] the parts of a change that may have caused the first
 */
export function problemBanner([worst, ...others], change) {
  /** @type {[string, Child][]} */
  const rows = [];
  if (worst.cause) rows.push(["Cause", worst.cause]);
  if (change) rows.push(["Last change", `${changeTitle(change)} (${authorOf(change[0])}, ${moment(change[0].at_ms)})`]);
  for (const it of others.slice(0, listed))
    rows.push([it.tone === "bad" ? "Problem" : "Warning", [bold(`${it.title}. `), it.text, it.action]]);
  if (others.length > listed)
    rows.push([`${others.length - listed} more`, button("Show more", () => (listed += PAGE_ROWS))]);
  const undo =
    change &&
    isReversible(change) &&
    button("Undo last change", () => undoChange(change), { style: "primary", icon: "undo" });
  return banner(worst.tone, {
    ...worst,
    actions: [worst.action, undo],
    more: rows.length > 0 && definitions("more", rows),
  });
}
