/** Client groups, with their members and their bedtime. */

import { commit, get, live } from "./api.js";
import { loadBlocking } from "./catalog.js";
import { field, iconButton, input, rowButton, textarea, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { scheduleText, shortList, shortNetwork } from "./format.js";
import { clientOf, slug, splitWords } from "./input.js";
import { bold, paragraph, small, soft } from "./layout.js";
import { startPause } from "./pauses.js";
import { may } from "./roles.js";
import { rulesOf } from "./rules.js";
import { save } from "./save.js";
import { scheduleDialog } from "./schedule.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { BlockingReport, Child, DevicesReport, GroupReport, HoursRequest, NamesFor, OneChange } from "./types" */

/** The subject of the rule that blocks all names. */
const ALL = "*";

/** @param {GroupReport} [group] */
const membersOf = (group) => [...(group?.devices ?? []), ...(group?.clients ?? []).map(shortNetwork)];

/**
 * The changes that take clients out of all other groups.
 * @param {BlockingReport} report
 * @param {string[]} clients
 * @param {string} target
 * @returns {OneChange[]}
 */
export const leaveGroups = (report, clients, target) =>
  report.groups.flatMap((group) => {
    const remove = membersOf(group).filter((it) => clients.includes(it));
    return group.name !== target && remove.length ? { group: { name: group.name, remove } } : [];
  });

/**
 * Creates a group, or changes it.
 * @param {GroupReport} [group]
 * @param {string[]} [clients] the first content of the form
 */
export function editGroup(group, clients = membersOf(group)) {
  /** @param {Values} values */
  async function submit(values) {
    const [name, before, report] = [group?.name ?? slug(values.name), membersOf(group), await loadBlocking()];
    const present = report.groups.find((it) => it.name === name);
    if (Boolean(present) !== Boolean(group))
      throw new Error(`The group ${name} ${group ? "has been removed" : "already exists"}.`);
    const lines = values.clients.split(/\s*[\n,]\s*/).filter(Boolean);
    const { devices } = /** @type {DevicesReport} */ (
      live.session?.sees_queries ? await get("/v1/devices") : { devices: [] }
    );
    // A line with spaces is one name, such as "Kid's tablet", unless each of its words is a client.
    const isClient = (/** @type {string} */ word) =>
      /[.:]/.test(word) || devices.some((it) => it.name === word.toLowerCase());
    const typed = lines.flatMap((line) => (splitWords(line).every(isClient) ? splitWords(line) : line)).map(clientOf);
    // Only the edits in this form apply, because another user can have changed the group.
    const add = typed.filter((it) => !before.includes(it));
    const remove = membersOf(present).filter((it) => before.includes(it) && !typed.includes(it));
    const exempt = Boolean(values.exempt) === group?.exempt ? present?.exempt : Boolean(values.exempt);
    await save(
      () => commit(...leaveGroups(report, add, name), { group: { name, add, remove, exempt } }),
      `Saved the group ${name}`,
    );
  }
  return dialog(
    group ? `Group ${group.name}` : "New group",
    [
      !group && field("Name", input({ name: "name", required: true, placeholder: "e.g. kids" })),
      field(
        "Clients",
        textarea("clients", clients.join("\n"), { rows: 5 }),
        "One device name, address or network on each line. A client leaves its former group.",
      ),
      toggle("Ignore the rules and lists for all clients", { name: "exempt", checked: group?.exempt }),
    ],
    { label: "Save", submit },
  );
}

/** @param {string} group */
async function removeGroup(group) {
  const lists = (await loadBlocking()).lists.filter((it) => it.groups.join() === group);
  await save(
    () => commit(...lists.map((it) => ({ remove_list: it.name })), { remove_group: group }),
    `Removed the group ${group} with its own rules, lists and filters`,
  );
}

/** @param {string} group */
const bedtimeOf = async (group) =>
  (await rulesOf(group)).flatMap((it) => (it.name === ALL && it.effect === "blocked" && it.schedule) || []);

/** @param {string} group @param {HoursRequest[]} present @param {() => Child} timeZone */
function editBedtime(group, present, timeZone) {
  const help = () => [
    paragraph(
      "During these periods, everything is blocked except allowed domains, local names and your zones. A period belongs to the day on which it starts.",
    ),
    timeZone(),
  ];
  /** @type {(periods: HoursRequest[], known: HoursRequest[]) => NamesFor[]} */
  const without = (periods, known) =>
    periods
      .filter((it) => !known.map(scheduleText).includes(scheduleText(it)))
      .map((hours) => ({ names: [ALL], group, hours }));
  return scheduleDialog(`Bedtime for ${group}`, help, present, (periods) => {
    if (!periods.length && !present.length) throw new Error("Enter a start and an end, such as 21:00 and 07:00.");
    const changes = [
      ...without(present, periods).map((unblock) => ({ unblock })),
      ...without(periods, present).map((block) => ({ block })),
    ];
    return (
      changes.length &&
      save(() => commit(...changes), `Bedtime for ${group}: ${periods.map(scheduleText).join("; ") || "none"}`)
    );
  });
}

export async function loadGroups() {
  const { groups } = await loadBlocking();
  return Promise.all(groups.map(async (group) => ({ ...group, bedtime: await bedtimeOf(group.name) })));
}

/** @param {GroupReport & { bedtime: HoursRequest[] }} group @param {() => Child} timeZone @returns {TableRow} */
export function groupRow(group, timeZone) {
  const { name, bedtime } = group;
  return {
    key: name,
    cells: [
      [bold(name), group.exempt && small("Only its own rules and lists")],
      shortList(membersOf(group), 12) || soft("None"),
      bedtime.map(scheduleText).join("; ") || soft("None"),
      may.editBlocking() && [
        rowButton("Bedtime…", name, () => editBedtime(name, bedtime, timeZone)),
        rowButton("Pause blocking…", name, () => startPause(name)),
        iconButton("edit", `Edit ${name}`, () => editGroup(group)),
        iconButton("trash", `Remove ${name}`, () => removeGroup(name)),
      ],
    ],
  };
}
