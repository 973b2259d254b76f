/** The custom block and allow rules, for all clients, a group or a device. */

import { commit, get, live, post } from "./api.js";
import { groupOptions, loadBlocking } from "./catalog.js";
import { disclosure, field, form, iconButton, input, pagedTable, searchBox, select, submitButton } from "./controls.js";
import { capitalised, plain, scheduleText, segment, shortList } from "./format.js";
import { domainOf, ruleSubjects } from "./input.js";
import { ACTIONS, badge, card, code, footer, small, soft, stacked } from "./layout.js";
import { IMPORTED, isOfConfiguration, scopeText } from "./phrases.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";
import { periodFields, readPeriod } from "./schedule.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { BlockingReport, Child, DeviceReport, DevicesReport, Edited, ListedName } from "./types" */

/** @typedef {ListedName & { group?: string, device?: string, isImported?: boolean }} Rule */

/** Marks a device among the groups of a selection. The name of a group has no space. */
const DEVICE = "device ";

/** The zone with the rules of a group, or of all clients. @param {string} [group] */
const zoneUrl = (group) => `/v1/zones/${group ? `${segment(group)}.group` : "rpz"}`;

/**
 * The rules of a group, or of all clients. Their zone is created with the first one.
 * @param {string} [group]
 * @returns {Promise<Rule[]>}
 */
export const rulesOf = (group) =>
  get(`${zoneUrl(group)}/names`).then(
    (/** @type {ListedName[]} */ all) => all.map((it) => ({ ...it, group })),
    (error) => (error.status === 404 ? [] : Promise.reject(error)),
  );

/** All rules, in the order of their precedence. @returns {Promise<Rule[]>} */
async function allRules() {
  const { groups, device_rules } = await loadBlocking();
  const ofDevices = device_rules.map(
    (it) => /** @type {Rule} */ ({ ...it, action: "", effect: it.allow ? "allowed" : "blocked" }),
  );
  const imported = get(`/v1/zones/${segment(IMPORTED)}/names`).then(
    (/** @type {ListedName[]} */ all) => all.map((it) => ({ ...it, isImported: true })),
    (error) => ([403, 404].includes(error.status) ? [] : Promise.reject(error)),
  );
  return [ofDevices, ...(await Promise.all([...groups.map((it) => rulesOf(it.name)), rulesOf(), imported]))].flat();
}

/** Removes one rule. The rules for the same name with other schedules stay. @param {Rule} rule */
async function removeRule({ name, group, device, schedule, isImported }) {
  if (isImported) return post(`/v1/zones/${segment(IMPORTED)}/unblock?wait=all`, { names: [name] });
  const scope = { names: [name], group, device };
  // Without a schedule, `unblock` removes all rules for the name.
  const others = schedule
    ? []
    : (await allRules()).filter((it) => it.name === name && it.group === group && it.device === device && it.schedule);
  const kept = others.map((it) =>
    it.effect === "allowed" ? { allow: { ...scope, hours: it.schedule } } : { block: { ...scope, hours: it.schedule } },
  );
  return commit({ unblock: { ...scope, hours: schedule } }, ...kept);
}

/** @param {Values} values */
function addRule(values) {
  // In Adblock syntax, `@@` marks an exception.
  const [, exception] = /^@@(\S+)$/.exec(values.domain) ?? [];
  if (!exception && values.domain.includes("@@")) throw new Error("Enter each exception by itself.");
  const [action, scope] = [exception ? "allow" : values.action, values.scope];
  const [group, device] = scope.startsWith(DEVICE) ? [undefined, scope.slice(DEVICE.length)] : [scope];
  const [names, hours] = [ruleSubjects(exception ?? values.domain), readPeriod(values)];
  const subject = `${shortList(names)} for ${scopeText({ group, device })}${hours ? `, ${scheduleText(hours)}` : ""}`;
  // If another rule wins for some clients, a warning names it.
  const outcome = (/** @type {Edited} */ result) =>
    result.warnings?.length ? `Added a rule to ${action} ${subject}` : `${capitalised(action)}ed ${subject}`;
  return save(() => post(`${zoneUrl(group)}/${action}?wait=all`, { names, device, hours }), outcome);
}

/** @param {Rule} rule @returns {TableRow} */
function ruleRow(rule) {
  const [name, schedule] = [
    rule.name === "*" ? "all domains" : plain(rule.name),
    rule.schedule && scheduleText(rule.schedule),
  ];
  const key = `${name} for ${scopeText(rule)}${schedule ? `, ${schedule}` : ""}${rule.isImported ? ", imported" : ""}`;
  return {
    key,
    cells: [
      [
        rule.name === "*" ? "All domains" : code(name),
        rule.isImported && small("Imported, and may cover only this name"),
      ],
      {
        blocked: badge("accent", "Block"),
        allowed: badge("ok", "Allow"),
        replaced: [badge("neutral", "Rewrite"), small(rule.action)],
      }[rule.effect],
      capitalised(scopeText(rule)),
      schedule ?? soft("Always"),
      (rule.isImported ? may.editZone(IMPORTED) : may.editBlocking()) &&
        iconButton("trash", `Remove ${key}`, () => save(() => removeRule(rule), `Removed the rule for ${name}`)),
    ],
  };
}

/** @param {URLSearchParams} params @param {() => Child} timeZone @returns {(report: BlockingReport) => Child} */
export function rulesCard(params, timeZone) {
  const [rules, rows] = [new Resource(allRules, { dependsOn: isOfConfiguration }), pagedTable()];
  /** @type {Resource<DevicesReport | null>} */
  const devices = new Resource(async () => (live.session?.sees_queries ? get("/v1/devices") : null), {
    dependsOn: isOfConfiguration,
  });
  let filter = params.get("rule") ?? "";
  return (report) => {
    const clients = (devices.value?.devices ?? []).map((it) => [
      DEVICE + deviceId(it),
      `Device ${it.name ?? it.addresses[0] ?? it.hardware[0]}`,
    ]);
    return card(
      "Custom rules",
      { aside: searchBox("Filter rules", filter, (text) => (filter = text)) },
      may.editBlocking() &&
        form(
          { class: "fields", "aria-label": "Add rule" },
          addRule,
          field(
            "Domain",
            input({
              name: "domain",
              class: "wide",
              value: params.get("name"),
              placeholder: "Domain, URL or /regex/",
              required: true,
              "data-clear": true,
            }),
          ),
          field("Action", select({ block: "Block", allow: "Allow" }, { name: "action" })),
          field("Applies to", select({ ...groupOptions(report), ...Object.fromEntries(clients) }, { name: "scope" })),
          submitButton("Add rule"),
          stacked(disclosure("Schedule", stacked(periodFields(), timeZone()))),
        ),
      rules.show((all) =>
        rows(
          [["Domain"], ["Action"], ["Applies to"], ["Schedule"], ACTIONS],
          all.filter((it) => it.name.includes(domainOf(filter.trim().toLowerCase()))),
          ruleRow,
          "No rules found.",
        ),
      ),
      footer(
        "A rule includes subdomains. Device rules win over group rules, those over rules for all clients, and those over lists.",
      ),
    );
  };
}

/** The name or the address by which groups and rules refer to a device. @param {DeviceReport} device */
export const deviceId = (device) => (device.is_named && device.name) || (device.hardware[0] ?? device.addresses[0]);
