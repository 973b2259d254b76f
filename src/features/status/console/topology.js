/** Draws the nodes of each site, with their SWIM state, their virtual IPs and their BGP sessions. */

import { now } from "./api.js";
import { html, svg } from "./dom.js";
import { capitalised, duration, groupBy, latency, shortList } from "./format.js";
import { badge, card, legend, soft } from "./layout.js";
import { hasProblem, isAnycast, neighbourOf, worstFirst } from "./nodes.js";

/** @import { NodeView } from "./nodes.js" */
/** @import { Child, NodeSession } from "./types" */

const [WIDTH, CENTRE, RADIUS, ROW_HEIGHT] = [440, 220, 28, 84];
/** A larger site, or any site of a larger cluster, is a grid of dots. */
const [MAX_PER_SITE, MAX_IN_CLUSTER] = [6, 24];
const [DOTS_PER_ROW, DOT_PITCH] = [20, 21];
/** The most nodes that a grid names. The table has all. */
const MAX_NAMED = 12;

/** @param {string} text @param {number} length */
const clipped = (text, length) =>
  text.length > length ? `${text.slice(0, Math.ceil(length / 2) - 1)}…${text.slice(-Math.floor(length / 2))}` : text;

/** @param {NodeView} node */
const stateText = (node) =>
  node.isAlive
    ? node.isFailing
      ? "Alive, failing"
      : node.isDrained
        ? "Alive, drained"
        : "Alive"
    : `${node.title} for ${duration(now() - node.since_ms)}`;

/** @param {NodeView} node */
const virtualIps = (node) => node.addresses.filter((it) => !isAnycast(it)).map((it) => it.address);

/** @param {{ node: NodeView, x: number, y: number }} place */
function grape({ node, x, y }) {
  const side = x < CENTRE ? -1 : 1;
  const tone = node.isAlive ? "" : node.tone === "warn" ? "warn" : "bad";
  const [isShort, addresses] = [node.name.length <= 5, virtualIps(node)];
  const detail = { alive: node.lag, suspect: "Probe failed", down: "No response", left: "Shut down" }[node.state];
  /** @type {(text: string, offset: number, style?: string) => Child} */
  const label = (text, offset, style) =>
    svg("text", { class: style, x: x + 40 * side, y: y + offset, "text-anchor": side < 0 ? "end" : "start" }, text);
  return svg(
    "g",
    { "data-key": node.name },
    svg("title", {}, [node.name, ...addresses].join(", ")),
    svg("circle", { class: node.shape, cx: x, cy: y, r: RADIUS }),
    svg(
      "text",
      { class: `name ${tone}`, x, y: y + 5 },
      isShort ? node.name : node.name[0] + (/\d{1,3}$/.exec(node.name) ?? node.name.slice(1, 3)),
    ),
    !isShort && label(clipped(node.name, 16), -20),
    label(stateText(node), -3, `strong ${node.isFailing ? "bad" : tone}`),
    label(detail, 14),
    addresses.length > 0 && [
      svg("circle", { class: "halo", cx: x, cy: y, r: RADIUS + 5 }),
      svg("rect", { class: "vip", x: x + 98 * side - 72, y: y + 22, width: 144, height: 22, rx: 11 }),
      svg(
        "text",
        { x: x + 98 * side, y: y + 37, "text-anchor": "middle" },
        addresses.length > 1 ? `${addresses.length} VIPs` : `VIP ${clipped(addresses[0], 15)}`,
      ),
    ],
  );
}

/**
 * A small site: two nodes in each row, below their routers.
 * @param {NodeView[]} nodes
 * @param {NodeSession[]} sessions
 */
function bunch(nodes, sessions) {
  const first = sessions.length ? 146 : 96;
  const places = nodes.map((node, index) => ({
    node,
    x: index % 2 ? CENTRE + 44 : index === nodes.length - 1 ? CENTRE : CENTRE - 44,
    y: first + Math.floor(index / 2) * ROW_HEIGHT,
  }));
  const gossip = places.flatMap((a, index) =>
    places
      .slice(index + 1, index + 3)
      .map((b) =>
        svg("path", {
          class: a.node.isAlive && b.node.isAlive ? "gossip" : "gossip lost",
          d: `M${a.x} ${a.y} ${b.x} ${b.y}`,
        }),
      ),
  );
  const bgp = places.map(({ node, x, y }) => {
    const own = sessions.filter((it) => it.node === node.name);
    const start = CENTRE + (x - CENTRE) / 6;
    return (
      own.length > 0 &&
      svg("path", {
        class: own.every((it) => it.since_ms !== null) ? "bgp" : "bgp lost",
        d: `M${start} 70V${y - 76}C${start} ${y - 45} ${x} ${y - 55} ${x} ${y - RADIUS}`,
      })
    );
  });
  const routers = [...new Set(sessions.map(neighbourOf))];
  const announced = [...new Set(sessions.flatMap((it) => it.announced))];
  const router = routers.length > 0 && [
    svg("rect", { class: "router", x: 160, y: 28, width: 120, height: 42, rx: 8 }),
    svg(
      "text",
      { class: "strong", x: CENTRE, y: 46, "text-anchor": "middle" },
      routers.length > 1 ? `${routers.length} routers` : "Router",
    ),
    svg("text", { x: CENTRE, y: 62, "text-anchor": "middle" }, clipped(routers[0], 15)),
    announced.length > 0 &&
      svg(
        "text",
        { class: "route", x: 270, y: 92 },
        announced.length > 1 ? `${announced.length} anycast addresses` : `Anycast ${clipped(announced[0], 15)}`,
      ),
  ];
  return { height: places[places.length - 1].y + 54, shapes: [bgp, gossip, router, places.map(grape)], notes: null };
}

/**
 * A large site: a dot for each node, and the names of those with a problem or a virtual IP.
 * @param {NodeView[]} nodes
 */
function dots(nodes) {
  const shapes = nodes.map((node, index) =>
    svg(
      "circle",
      {
        class: node.shape,
        cx: 22 + (index % DOTS_PER_ROW) * DOT_PITCH,
        cy: 68 + Math.floor(index / DOTS_PER_ROW) * DOT_PITCH,
        r: 7.5,
      },
      svg("title", {}, `${node.name}: ${stateText(node)}`),
    ),
  );
  const troubled = worstFirst(nodes).filter(hasProblem);
  const labels = [
    ...troubled
      .slice(0, MAX_NAMED)
      .map((it) =>
        badge(it.isAlive ? "warn" : it.tone, `${it.name}: ${it.isAlive && it.isBehind ? it.lag : stateText(it)}`),
      ),
    ...(troubled.length > MAX_NAMED ? [badge("neutral", `${troubled.length - MAX_NAMED} more`)] : []),
    ...nodes
      .filter((it) => virtualIps(it).length)
      .map((it) => badge("accent", `${it.name}: VIP ${shortList(virtualIps(it), 2)}`)),
  ];
  return {
    height: 68 + Math.ceil(nodes.length / DOTS_PER_ROW) * DOT_PITCH,
    shapes,
    notes: html(
      "ul",
      { class: "row" },
      labels.map((it) => html("li", {}, it)),
    ),
  };
}

/** @param {NodeView[]} nodes @param {NodeSession[]} sessions @param {boolean} isLarge */
function site(nodes, sessions, isLarge) {
  const name = nodes[0].site === "default" ? "Default site" : nodes[0].site;
  const own = sessions.filter((it) => nodes.some((node) => node.name === it.node));
  const { height, shapes, notes } = isLarge || nodes.length > MAX_PER_SITE ? dots(nodes) : bunch(nodes, own);
  const states = groupBy(nodes, (it) => it.state)
    .map((all) => `${all.length} ${all[0].title.toLowerCase()}`)
    .join(", ");
  return html(
    "div",
    { class: "site", "data-key": name },
    svg(
      "svg",
      { viewBox: `0 0 ${WIDTH} ${height}`, role: "img", "aria-label": `${name}: ${states}` },
      svg("text", { class: "strong", x: 16, y: 24 }, clipped(name, 40)),
      svg("text", { x: 16, y: 42 }, states),
      shapes,
    ),
    notes,
  );
}

/** @param {NodeView[]} nodes @param {NodeSession[]} sessions */
export function topology(nodes, sessions) {
  const sites = groupBy(nodes, (it) => it.site).map((members) =>
    site(members, sessions, nodes.length > MAX_IN_CLUSTER),
  );
  const ownSite = nodes.find((it) => it.this_node)?.site;
  const times = nodes.flatMap((it) => (it.isAlive && it.site !== ownSite && it.health?.latency_us) || []);
  const between = html(
    "p",
    { class: "link" },
    soft("Gossip"),
    soft(times.length ? `${latency(Math.min(...times))} RTT` : "No contact"),
  );
  /** @type {Parameters<typeof legend>[0]} */
  const entries = ["alive", "suspect", "down"].map((style) => [
    capitalised(style),
    svg("circle", { class: style, cx: 6, cy: 6, r: 5.5 }),
  ]);
  const lines = {
    "Gossip (SWIM)": "gossip",
    ...(sessions.length > 0 && { "BGP session": "bgp", "BGP down": "bgp lost" }),
  };
  for (const [label, style] of Object.entries(lines))
    entries.push([label, svg("path", { class: style, d: "M0 6h20" }), "wide"]);
  return card(
    "Topology",
    { aside: legend(entries) },
    sites.length === 2
      ? html("div", { class: "map" }, sites[0], between, sites[1])
      : html("div", { class: "map sites" }, sites),
  );
}
