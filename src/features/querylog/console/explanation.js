/** The details of a logged query: what decided it, the rule that wins for its client now, and the actions that change that. */

import { commit, get, live } from "./api.js";
import { loadBlocking } from "./catalog.js";
import { button, link, toggle } from "./controls.js";
import { html } from "./dom.js";
import { capitalised, clockWithSeconds, moment, plain, scheduleText, segment, shortNetwork } from "./format.js";
import { badge, bold, code, icon, inline, paragraph, preformatted, small, stacked } from "./layout.js";
import { lookUpName, ruleSource, stepReason } from "./lookup.js";
import { authorOf, ofRule, scopeText } from "./phrases.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { BlockingReport, ExplainReport, NamesFor, PastRule, QueryLine, SettingsReport, StepRule, ZoneChange } from "./types" */

/** @typedef {Awaited<ReturnType<typeof explainQuery>>} Explanation */

/** The number of recent changes among which those of the query's rules are looked for. */
const CHANGES_READ = 200;
/** The levels of rules, in the order of their precedence. */
const [DEVICE, GROUP, ALL_CLIENTS, LISTS] = [0, 1, 2, 3];

/** @param {StepRule} rule */
const levelOf = (rule) =>
  rule.list ? LISTS : rule.device ? DEVICE : rule.group ? GROUP : rule.zone === "rpz." ? ALL_CLIENTS : LISTS;

/** @param {QueryLine} query */
export async function explainQuery(query) {
  /** @type {[ExplainReport, BlockingReport, SettingsReport, ZoneChange[]]} */
  const [report, { groups }, { settings }, changes] = await Promise.all([
    get(`/v1/explain/${segment(query.name)}`, { type: query.rtype, client: query.client }),
    loadBlocking(),
    get("/v1/settings"),
    get("/v1/changes", { limit: CHANGES_READ }),
  ]);
  const since = changes.filter((it) => it.at_ms > query.at_ms);
  // Without the client's address, its own rules and those of its group are unknown.
  if (settings.some((it) => it.key === "queries.addresses" && it.json !== "whole")) {
    return {
      ...report,
      query,
      since,
      step: undefined,
      isBlocked: query.from === "blocked",
      client: null,
      group: undefined,
    };
  }
  const step = report.steps.find((it) => it.rule && it.rule.effect !== "allowed") ?? report.steps.find((it) => it.rule);
  const isBlocked = Boolean(step?.rule && step.rule.effect !== "allowed");
  return {
    ...report,
    query,
    since,
    step,
    isBlocked,
    client: query.device ?? query.client,
    group: groups.find((it) => it.name === report.group),
  };
}

/** @param {PastRule | StepRule} rule */
const ruleText = ({ rule, schedule }) => [code(plain(rule)), schedule && `, ${scheduleText(schedule)}`];

/** @param {Explanation} explanation @param {StepRule} rule */
function precedence({ client, group, step, query }, rule) {
  const titles = [
    client && `Rules for ${client}`,
    group && `Rules for group ${group.name}`,
    !group?.exempt && "Rules for all clients",
    "Lists and filters",
  ];
  const [target, edit] = [plain(step?.name ?? ""), step?.records[0]?.edit];
  const match = small(
    ruleText(rule),
    target !== query.name && ` matches the CNAME target ${target}`,
    edit && !rule.list && ` · ${authorOf(edit)}, ${moment(edit.made_ms)}`,
  );
  return html(
    "ol",
    { class: "steps" },
    titles.map(
      (title, level) =>
        title &&
        (level === levelOf(rule)
          ? html("li", { class: "wins" }, html("span", {}, bold(title), match), badge("accent", "Wins"))
          : html("li", {}, html("span", {}, title), small(level < levelOf(rule) ? "No match" : "Not reached"))),
    ),
  );
}

/** What decided the answer, as the log has it. @param {QueryLine} query */
function loggedCause({ cause, rule, source }) {
  const verb = "is_rewrite" in cause && cause.is_rewrite ? "Rewritten" : "Blocked";
  switch (cause.kind) {
    case "list":
      return `${verb} by the list ${cause.list}`;
    case "rule":
      if (cause.group) return `${verb} by a rule for group ${cause.group}`;
      return `${verb} by ${!rule ? "a custom rule" : `a rule for ${rule.is_for_client ? "this client" : "all clients"}`}`;
    case "policy_zone":
      return `${verb} by the policy zone ${plain(cause.zone)}`;
    case "refusal":
      return "Refused";
    default:
      return cause.kind === "other" ? capitalised(source) : "Answered";
  }
}

/** The later changes of the rules that cover the name, oldest first. @param {Explanation} explanation */
function laterChanges({ query, since, client, group }) {
  const groups = [null, group?.name, "group" in query.cause && query.cause.group];
  const lines = since.toReversed().flatMap((change) =>
    (groups.includes(change.group) ? (change.rules ?? []) : [])
      .filter(({ name }) => name === "*" || `.${query.name}`.endsWith(`.${plain(name)}`))
      .filter(({ device }) => !device || [client, query.client].includes(shortNetwork(device)))
      .map((rule) => {
        const [verb, subject, scope] = ofRule(rule, change.group);
        return paragraph(
          small(`Since then: ${verb} ${subject}, ${scope} · ${authorOf(change)}, ${moment(change.at_ms)}`),
        );
      }),
  );
  return lines.slice(0, 5);
}

/** @param {Explanation} explanation */
function reason(explanation) {
  const { query, step, steps, answer, client } = explanation;
  const rule = step?.rule;
  const logged = `${client ?? "The client"} got ${query.addresses.join(", ") || query.rcode}.`;
  const lookUp = button("Query all nodes", () => lookUpName(query), { style: "small" });
  const then = [
    html("h3", {}, `${loggedCause(query)} at ${clockWithSeconds(query.at_ms)}`),
    paragraph(query.rule && ["The rule was ", ruleText(query.rule), ". "], logged),
  ];
  if (!client)
    return html(
      "section",
      {},
      then,
      html("h3", {}, "Anonymous client"),
      paragraph("The log lacks its address, so its present rules are unknown."),
      lookUp,
    );
  return html(
    "section",
    {},
    then,
    laterChanges(explanation),
    html(
      "h3",
      {},
      rule
        ? `Now: ${rule.effect === "replaced" ? "rewritten" : rule.effect} by ${ruleSource(rule)}`
        : `Now: ${answer.error ?? answer.rcode}`,
    ),
    paragraph(rule ? "The first matching rule in this order wins." : "No rule applies."),
    stacked(
      rule
        ? precedence(explanation, rule)
        : [answer.records.length > 0 && preformatted(answer.records.join("\n")), steps.map(stepReason)],
      inline(rule && link("View rules", "#blocking", "button small"), lookUp),
    ),
  );
}

/**
 * Adds a rule, and reports what the client gets afterwards.
 * @param {Explanation} explanation
 * @param {NamesFor} rule
 */
function addRule({ query, isBlocked, client }, rule) {
  const subject = `${rule.names[0]} for ${scopeText({ ...rule, device: rule.device && client })}`;
  async function outcome() {
    const after = client ? await explainQuery(query).catch(() => null) : null;
    if (after?.isBlocked === !isBlocked) return `${isBlocked ? "Allowed" : "Blocked"} ${subject}`;
    const winner = after?.step?.rule ? `, because ${ruleSource(after.step.rule)} wins` : "";
    return `Added a rule for ${subject}${after ? `. It is still ${isBlocked ? "" : "not "}blocked for ${client}${winner}` : ""}`;
  }
  return save(() => commit(isBlocked ? { allow: rule } : { block: rule }), outcome);
}

/** @param {Explanation} explanation @param {{ isWholeDomain: boolean }} choice */
function actions(explanation, choice) {
  const { query, step, domain, isBlocked, client, group } = explanation;
  const [verb, name] = [isBlocked ? "Allow" : "Block", (choice.isWholeDomain && domain) || query.name];
  // A rule for the queried name wins over any rule for a CNAME target.
  const rule = step && plain(step.name) === query.name ? step.rule : null;
  // Within one level, a rule with a schedule wins, and then the more specific name. Any rule wins over a bedtime.
  const matched = plain(rule?.rule ?? "").replace(/^\*\./, "");
  const isWeaker = matched.endsWith(`.${name}`) || Boolean(rule?.schedule);
  const isPaused =
    !isBlocked && live.state?.pauses.some((it) => (it.group ? it.group === group?.name : !(it.ungrouped && group)));
  const wins = (/** @type {number} */ level) =>
    Boolean(client) && (!rule || matched === "*" || level < levelOf(rule) || (level === levelOf(rule) && !isWeaker));
  const scopes = [
    { title: client && `Only ${client}`, label: "device", scope: { device: query.client }, works: wins(DEVICE) },
    { title: group && `Group ${group.name}`, label: "group", scope: { group: group?.name }, works: wins(GROUP) },
    { title: "All clients", label: "all clients", scope: {}, works: wins(ALL_CLIENTS) && !group?.exempt },
  ].filter((it) => it.title);
  const items = scopes.map((it) => {
    const obstacle =
      it.label === "all clients" && group?.exempt
        ? "its group ignores these rules"
        : rule && `${ruleSource(rule)} wins`;
    const effect = !client
      ? "A rule of the client’s device or group would still win."
      : it.works
        ? `${isBlocked ? "Unblocks" : "Blocks"} it for ${client}${isPaused ? " after the pause" : ""}.`
        : `Stays ${isBlocked ? "blocked" : "allowed"} for ${client}: ${obstacle}.`;
    return html(
      "li",
      {},
      html(
        "div",
        {},
        paragraph(bold(it.title)),
        html("p", { class: it.works ? "ok-text" : "warn-text" }, icon(it.works ? "check" : "warn"), effect),
      ),
      button(`${verb} for ${it.label}`, () => addRule(explanation, { names: [name], ...it.scope }), {
        style: it === scopes.find(({ works }) => works) ? "primary" : "",
      }),
    );
  });
  return html(
    "section",
    {},
    html("h3", {}, `${verb} ${(name === query.name && query.unicode_name) || name}`),
    paragraph("Includes its subdomains."),
    stacked(
      domain !== query.name &&
        toggle(`Whole domain ${domain}`, { checked: choice.isWholeDomain }, (isOn) => (choice.isWholeDomain = isOn)),
      html("ul", { class: "scopes" }, items),
    ),
  );
}

/** @param {Explanation} explanation @param {{ isWholeDomain: boolean }} choice */
export function explanationCard(explanation, choice) {
  const { domain, isBlocked, query } = explanation;
  // A public suffix has no registrable domain. Blocking does not apply to zones and local names.
  const hasActions = may.editBlocking() && domain && (isBlocked || query.from !== "own");
  return html(
    "div",
    { class: "card explain", style: !hasActions && "display:block" },
    reason(explanation),
    hasActions && actions(explanation, choice),
  );
}
