/** The Dashboard page: the worst problem, the statistics, the nodes and the recent changes. */

import { live, now } from "./api.js";
import { changeList } from "./change_list.js";
import { link, segments } from "./controls.js";
import { html } from "./dom.js";
import { DAY, count, hostOf, plural, shortList } from "./format.js";
import {
  badge,
  banner,
  bold,
  card,
  empty,
  footer,
  heading,
  nodeText,
  paragraph,
  small,
  stacked,
  stateBadge,
  table,
} from "./layout.js";
import { isAnycast, nodesOf, worstFirst } from "./nodes.js";
import { blockingSwitch, pauseBanners } from "./pauses.js";
import { groupChanges, isOfConfiguration } from "./phrases.js";
import { problemBanner, problemsOf } from "./problems.js";
import { PAGE_ROWS, Resource } from "./resource.js";
import { lacksAccess } from "./roles.js";
import { rememberFilters } from "./router.js";
import { setupCard } from "./setup.js";
import { RANGES, isLogged, loadStatistics, statisticsCards } from "./statistics.js";

/** @import { NodeView } from "./nodes.js" */
/** @import { Page, Route } from "./router.js" */
/** @import { ChangedRow, PageState } from "./types" */

const POLL_MS = 10000;
const MAX_NODES = 6;
const MAX_CHANGES = 5;

/** @param {PageState} state @param {NodeView[]} nodes */
function healthBanner(state, nodes) {
  const problems = problemsOf(state);
  const isOfResolver = (/** @type {ChangedRow} */ row) =>
    ["resolver.upstreams", "resolver.fallback", "resolver.bootstrap"].includes(row.key);
  const suspect = groupChanges(state.changes).find(([it]) => it.at_ms > now() - DAY && it.rows?.some(isOfResolver));
  if (problems.length) return problemBanner(problems, problems[0].kind === "resolution_failing" ? suspect : undefined);
  const zones =
    state.own_zone_count > 0 &&
    `${plural(state.own_zone_count, "zone is", "zones are")} ${nodes.length > 1 ? "in sync" : "served"}. `;
  const addresses = state.overview.service.slice(0, 3).map(
    (it) =>
      `${it.address} is served by ${shortList(
        it.holders.map((holder) => holder.node),
        3,
      )}. `,
  );
  return banner("ok", {
    title: `DNS is working on ${nodes.length > 1 ? `all ${nodes.length} nodes` : state.node}`,
    text: [zones, addresses],
  });
}

/** @param {NodeView[]} nodes */
function nodesCard(nodes) {
  const rows = worstFirst(nodes)
    .slice(0, MAX_NODES)
    .map((node) => ({
      key: node.name,
      cells: [
        [
          bold(node.name),
          " ",
          node.addresses.some((it) => !isAnycast(it)) && badge("accent", "VIP"),
          small(hostOf(node.gossip)),
        ],
        !node.isAlive
          ? stateBadge(node.tone, node.title)
          : node.isFailing
            ? stateBadge("bad", "Failing")
            : node.isBehind
              ? stateBadge("warn", "Behind")
              : stateBadge("ok", "Healthy"),
        node.rate,
      ],
    }));
  return card(
    "Nodes",
    { style: "nodes", aside: link("View cluster", "#cluster") },
    table([["Node"], ["Status"], ["Queries/s", "number"]], rows, null, ""),
    footer(
      `${nodes.filter((it) => it.isAlive && !it.isBehind).length} of ${plural(nodes.length, "node is", "nodes are")} in sync.`,
    ),
  );
}

/** @param {Route} route @returns {Page} */
export function open({ params }) {
  let range = Object.keys(RANGES).find((it) => it === params.get("last")) ?? "day";
  const statistics = new Resource(async () => (live.session?.sees_queries ? loadStatistics(range) : null), {
    pollMs: POLL_MS,
    dependsOn: isOfConfiguration,
  });
  const setup = setupCard();
  const titles = Object.fromEntries(Object.entries(RANGES).map(([name, it]) => [name, it.title]));
  /** @param {string} name */
  function setRange(name) {
    range = name;
    rememberFilters({ last: name });
    statistics.load();
  }
  /** @param {PageState} state */
  function render(state) {
    const [nodes, { remarks }] = [nodesOf(state), state.overview];
    return [
      heading(
        "Dashboard",
        null,
        blockingSwitch(state.pauses),
        statistics.value && isLogged(statistics.value) && segments("Time range", titles, range, setRange),
      ),
      healthBanner(state, nodes),
      pauseBanners(state.pauses),
      setup(state, statistics.value?.clients ?? []),
      statistics.show((it) =>
        it ? statisticsCards(it) : card("Statistics", {}, empty(lacksAccess("the statistics"))),
      ),
      html(
        "div",
        { class: "columns three" },
        nodesCard(nodes),
        card(
          "Recent changes",
          { style: "double", aside: link("View history", "#history") },
          changeList(groupChanges(state.changes).slice(0, MAX_CHANGES)),
        ),
      ),
      remarks.length > 0 &&
        card(
          "Record warnings",
          { mark: badge("neutral", count(remarks.length)) },
          stacked(remarks.slice(0, PAGE_ROWS).map((it) => paragraph(nodeText(it)))),
        ),
    ];
  }
  return { render };
}
