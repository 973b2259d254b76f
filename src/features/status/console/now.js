/** Is everything well, and what happened? */

import { get, live, now, onChange, post, query } from "./api.js";
import { blockingReport } from "./catalog.js";
import { may } from "./controls.js";
import { advice, byId, make, prose, renew, text, bold } from "./dom.js";
import { diary, isByPerson, merged, sentence } from "./diary.js";
import { count, took } from "./format.js";
import { pauseNote } from "./pauses.js";
import { lagText, problemNote } from "./problems.js";
import { conflicts, heldFile, settle } from "./settle.js";
import { setup } from "./setup.js";
import { save } from "./tray.js";
import { leaf, share, vine } from "./vine.js";
import { words } from "./words.js";

const DAY = 86400000;
const HOUR = 3600000;
/** How often the figures are asked for. */
const PERIOD = 30000;

/** The queries a second of each node, from its last two measurements. @type {Map<string, { at: number, queries: number, rate: number }>} */
const rates = new Map();

/** @param {import("./api.js").State} state */
export function noteRates(state) {
  for (const [node, health] of Object.entries(state.overview.health)) {
    const before = rates.get(node);
    const at = health.measured_ms;
    if (!at || (before && Math.abs(at - before.at) < 900)) continue;
    const rate = before && at > before.at && health.queries >= before.queries ? ((health.queries - before.queries) * 1000) / (at - before.at) : 0;
    rates.set(node, { at, queries: health.queries, rate });
  }
}

/** @param {string} node */
export const rateOf = node => Math.round(rates.get(node)?.rate ?? 0);

/** How a member is. @param {import("./types").MemberView} member @returns {"well" | "late" | "away"} */
export const conditionOf = member =>
  ["down", "left", "suspect"].includes(member.state) ? "away" : member.this_node || member.in_sync ? "well" : "late";

/** The summary of the status without its pauses, which have sentences of their own. A resolver needs no zones. */
function headline() {
  const { summary = "", lags = [] } = live.state?.overview ?? {};
  const [first, ...rest] = summary.replace("there are no zones yet", "the cluster is running").split("; ").filter(clause => !clause.includes("nothing is blocked"));
  return words.capital([lags.length ? lagText(lags[0]) : first, ...rest].join("; "), true);
}

/** A list of names with their numbers. @param {string} title @param {{ name: string, queries: number, href: string }[]} rows @param {string} [form] */
const most = (title, rows, form) =>
  make("section", { class: form ?? null }, make("h2", {}, title, " ", make("small", {}, words.lastHour)),
    rows.length ? make("table", { class: "rows bars" }, make("tbody", {}, rows.slice(0, 5).map(row =>
      make("tr", { "data-key": row.name }, make("td", {}, make("a", { class: "name", href: row.href }, row.name), share(row.queries, rows[0].queries)),
        make("td", { class: "number" }, count(row.queries))))))
      : make("p", { class: "more soft" }, words.nothingYet));

/** @param {import("./types").MemberView[]} members */
function nodes(members) {
  const state = live.state;
  const order = { away: 0, late: 1, well: 2 };
  const sorted = [...members].sort((a, b) => order[conditionOf(a)] - order[conditionOf(b)] || a.name.localeCompare(b.name, "en", { numeric: true }));
  const shown = sorted.slice(0, 12);
  const holds = (/** @type {string} */ node) => (state?.overview.service ?? []).filter(address => address.holders.some(holder => holder.node === node));
  return make("section", {}, make("h2", {}, words.nodes),
    make("table", { class: "rows" }, make("thead", {}, make("tr", {}, make("th", {}, words.name), make("th", { class: "number" }, words.perSecond), make("th", { class: "number" }, words.distance))),
      make("tbody", {}, shown.map(member => {
        const condition = conditionOf(member);
        const health = state?.overview.health[member.name];
        return make("tr", { "data-key": member.name },
          make("td", {}, make("span", { class: `state ${condition}`, role: "img", "aria-label": words.condition[condition] }), " ",
            make("a", { class: "name", href: "#cluster" }, member.name), holds(member.name).map(address => [" ", make("span", { class: "tag" }, words.has(address.address))])),
          make("td", { class: "number" }, health ? count(rateOf(member.name)) : "–"), make("td", { class: "number" }, member.this_node ? words.here : took(health?.latency_us)));
      }))),
    members.length > shown.length && make("p", { class: "more soft" }, make("a", { href: "#cluster" }, words.allNodes(members.length))));
}

/** @param {HTMLElement} main */
export function open(main) {
  /** @type {import("./types").FiguresReport | null} */
  let day = null;
  /** @type {import("./types").FiguresReport | null} */
  let hour = null;
  /** @type {import("./settle.js").Conflicts} */
  let toDecide = [];
  let asked = 0;
  let isClosed = false;
  const steps = setup();

  /** Where the vine begins: a day ago, or when the first queries were kept. */
  function from() {
    const since = (hour?.nodes ?? []).flatMap(node => node.since_ms ?? []);
    return Math.min(now() - HOUR, Math.max(now() - DAY, since.length ? Math.min(...since) : 0));
  }

  async function ask() {
    asked = Date.now();
    const begin = from();
    if (live.session?.sees_queries) {
      [day, hour] = await Promise.all([get(`/v1/figures${query({ from: Math.round(begin) })}`), get(`/v1/figures${query({ from: Math.round(now() - HOUR) })}`)])
        .catch(() => [day, hour]);
    }
    await loadPending();
  }

  async function loadPending() {
    [toDecide] = await Promise.all([conflicts().catch(() => []), steps.load(), live.session?.who && blockingReport().catch(() => null)]);
    if (!isClosed) show();
  }

  const pause = () => save(() => post("/v1/pause?wait=all", { time: "10m" }), () => words.paused);

  /** Whether blocking is on, and for whom it is paused. @param {import("./types").PauseReport[]} pauses */
  function blocking(pauses) {
    const mayEdit = may.editBlocking();
    const offersPause = mayEdit && pauses.every(it => it.group);
    return [pauses.map(it => pauseNote(it, mayEdit)),
      offersPause && [`${pauses.length ? words.blockingIsOnForOthers : words.blockingIsOn} `, make("button", { type: "button", onclick: pause }, words.pause10)]];
  }

  function legend() {
    const rate = [...rates.values()].reduce((sum, node) => sum + node.rate, 0);
    const events = merged(live.state?.changes ?? []).filter(change => change.at_ms > now() - DAY).length;
    const missing = (day?.nodes ?? []).filter(node => node.problem || node.missing.length).map(node => node.node);
    return make("figcaption", { class: "legend", id: "vine-words" },
      make("span", {}, make("i", { class: "all" }), bold(count(Math.round(rate))), " ", words.aSecond(Math.round(rate))),
      hour && hour.queries > 0 && make("span", {}, make("i", {}), bold(`${Math.round((hour.blocked / hour.queries) * 100)} %`), " ", words.ofThemBlocked),
      hour && hour.half_us !== null && make("span", {}, bold(took(hour.half_us)), ` ${words.forHalf}, `, bold(took(hour.most_us)), ` ${words.forMost}`),
      make("span", {}, bold(count(events)), " ", words.eventsBelow(events)), missing.length > 0 && make("span", { class: "warning" }, words.shareMissing(missing)));
  }

  function show() {
    const state = live.state;
    if (!state || isClosed) return;
    if (Date.now() - asked > PERIOD) ask();
    const { overview } = state;
    const service = (overview.service ?? []).map(address => text`${bold(address.address)} ${words.answersFrom(address.holders.map(holder => holder.node))} `);
    const events = merged(state.changes).filter(change => change.at_ms > now() - DAY).map(change => ({
      at_ms: change.at_ms, isPerson: isByPerson(change), href: `#changes?number=${change.number}`,
      said: make("span", {}, sentence(change)).textContent ?? "",
    }));
    const isKept = hour?.nodes.some(node => node.since_ms !== null);
    renew(main,
      make("div", { class: "head" }, make("h1", { class: "title" }, overview.is_well && leaf(), prose(headline()))),
      make("p", { class: "lead" }, service, blocking(state.pauses)),
      overview.problems.map(problemNote),
      state.held.map(heldFile), settle(toDecide),
      steps.show(),
      state.own_zone_count === 0 && !steps.isShown() && may.editZone() && make("div", { class: "empty" }, make("p", { class: "lead" }, bold(words.noZones), " ", words.dropOrName),
        make("p", {}, make("a", { href: "#zones?new=1" }, words.newZone))),
      make("figure", { class: "vine", "aria-labelledby": "vine-words" }, legend(), vine(day?.traffic ?? [], events.filter(event => event.at_ms > from()), from(), now())),
      make("div", { class: "columns three" },
        make("section", {}, make("h2", {}, words.whatHappened), diary(state.changes, state.member_events, 10), make("p", { class: "more" }, make("a", { href: "#changes" }, words.allChanges))),
        make("div", { class: "flow" },
          make("div", {}, nodes(state.members), isKept && most(words.blockedMost, (hour?.blocked_names ?? []).map(it => ({ ...it, href: `#queries?name=${encodeURIComponent(it.name)}&answers=blocked` })))),
          make("div", {},
            isKept && most(words.busiest, (hour?.clients ?? []).map(it => {
              const name = it.device ?? it.client ?? words.someClient;
              return { name, queries: it.queries, href: `#queries?client=${encodeURIComponent(name)}` };
            })),
            isKept && most(words.askedMost, (hour?.names ?? []).map(it => ({ ...it, href: `#queries?name=${encodeURIComponent(it.name)}` })), "wall-only"),
            !isKept && make("section", {}, make("h2", {}, words.queries), make("p", { class: "more soft" }, live.session?.sees_queries ? words.notKept : words.notSeen, " ", live.session?.sees_queries && may.administer() && make("a", { href: "#queries" }, words.changeThat)))))),
      overview.remarks.length > 0 && make("section", {}, make("h2", {}, words.probablyNotMeant),
        make("ul", {}, overview.remarks.map(remark => make("li", { class: "more", "data-key": remark }, advice(remark.replace(/^(?:\/\S*\/)?(\S+?)(?:\.zone)?:\d+:\d+: (?:warning|error):/, "$1:")))))));
    byId("main").removeAttribute("aria-busy");
  }
  show();
  const findConflicts = onChange(loadPending);
  return {
    reload: ask,
    /** @param {import("./api.js").State} state */
    update(state) {
      findConflicts(state);
      show();
    },
    close: () => void (isClosed = true),
    title: () => `${live.state?.overview.is_well ? "" : "! "}${headline()}`,
  };
}

