/** Content filters: safe search and blocked services, for all clients or for a group, with schedules. */

import { commit, get } from "./api.js";
import { groupOptions, isAssigned, isInherited } from "./catalog.js";
import { button, field, rowButton, select, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { scheduleText, shortList } from "./format.js";
import { ACTIONS, badge, card, footer, nodeText, paragraph, small, soft, table } from "./layout.js";
import { filterTitle, scopeText } from "./phrases.js";
import { may } from "./roles.js";
import { save } from "./save.js";
import { scheduleDialog } from "./schedule.js";

/** @import { TableRow } from "./layout.js" */
/** @import { AvailableFilters, BlockingReport, Child, HoursRequest, ListReport } from "./types" */

const REWRITES = ["safe-search", "youtube-restricted"];
/** The filters that have a row even if they are off. */
const COMMON = [...REWRITES, "youtube", "tiktok", "instagram", "roblox"];

/** @param {string} name */
const labelOf = (name) => (REWRITES.includes(name) ? filterTitle(name) : `Block ${filterTitle(name)}`);

/** @param {string} name @param {string} group @param {boolean} enabled @param {HoursRequest[]} [schedules] */
const setFilter = (name, group, enabled, schedules = []) =>
  save(
    () => commit({ filter: { name, group: group || null, enabled, schedules } }),
    `Turned ${enabled ? "on" : "off"} “${labelOf(name)}” for ${scopeText({ group })}`,
  );

/** @param {string} group @param {string[]} shown the filters that have a row */
async function blockService(group, shown) {
  const { filters, problem } = /** @type {AvailableFilters} */ (await get("/v1/filters"));
  if (problem) throw new Error(`The registry of services cannot be downloaded: ${problem}`);
  const options = Object.fromEntries(filters.filter((it) => !shown.includes(it.name)).map((it) => [it.name, it.title]));
  await dialog(
    `Blocked service for ${scopeText({ group })}`,
    field("Service", select(options, { name: "service", required: true })),
    { label: "Block service", submit: ({ service }) => setFilter(service, group, true) },
  );
}

/** @param {ListReport[]} lists */
const periodsText = (lists) =>
  lists.some((it) => !it.schedule) ? "Always" : lists.map((it) => it.schedule && scheduleText(it.schedule)).join("; ");

/**
 * @param {BlockingReport} report
 * @param {string} name
 * @param {string} group
 * @param {() => Child} timeZone
 * @returns {TableRow}
 */
function filterRow(report, name, group, timeZone) {
  const lists = report.lists.filter((it) => it.filter === name && it.enabled && !it.allow);
  const [own, inherited] = [
    lists.filter((it) => isAssigned(it, group)),
    lists.filter((it) => isInherited(report, it, group)),
  ];
  const [problem, groups] = [lists.find((it) => it.problem)?.problem, [...new Set(lists.flatMap((it) => it.groups))]];
  const help = () => [
    paragraph("The filter is on during these periods. Without a period, it is always on."),
    timeZone(),
  ];
  const schedule = () =>
    scheduleDialog(
      `${labelOf(name)} for ${scopeText({ group })}`,
      help,
      own.flatMap((it) => it.schedule ?? []),
      (periods) => setFilter(name, group, true, periods),
    );
  return {
    key: name,
    cells: [
      [
        toggle(labelOf(name), { checked: own.length > 0, disabled: !may.editBlocking() }, (isOn) =>
          setFilter(name, group, isOn),
        ),
        problem && small(badge("bad", "Download failed"), " ", nodeText(problem)),
      ],
      [
        own.length ? periodsText(own) : !inherited.length && soft("Off"),
        inherited.length > 0 && small(`On for all clients: ${periodsText(inherited)}`),
        !group && groups.length > 0 && small(`On for ${shortList(groups)}`),
      ],
      may.editBlocking() && rowButton("Schedule…", filterTitle(name), schedule),
    ],
  };
}

/** @param {() => Child} timeZone @returns {(report: BlockingReport) => Child} */
export function filtersCard(timeZone) {
  let group = "";
  return (report) => {
    if (!report.groups.some((it) => it.name === group)) group = "";
    const names = [...new Set([...COMMON, ...report.lists.flatMap((it) => it.filter ?? [])])];
    return card(
      "Safe search and services",
      {},
      html(
        "div",
        { class: "fields" },
        field(
          "Applies to",
          select(groupOptions(report), { value: group }, (value) => (group = value)),
        ),
        may.editBlocking() && button("Block another service…", () => blockService(group, names)),
      ),
      table(
        [["Filter"], ["Schedule"], ACTIONS],
        names.map((name) => filterRow(report, name, group, timeZone)),
        null,
      ),
      footer("The nodes download the domains from AdGuard’s Hostlists Registry (GPL-3.0)."),
    );
  };
}
