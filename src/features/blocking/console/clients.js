/** Groups and devices. */

import { live, now, post } from "./api.js";
import { blockingReport } from "./catalog.js";
import { button, field, formDialog, input, may, moreRows, select } from "./controls.js";
import { make } from "./dom.js";
import { ago, shortClient } from "./format.js";
import { close, confirm } from "./login.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./blocking.js").Page} Page */
/** @typedef {import("./types").GroupReport} Group */
/** @typedef {import("./types").DeviceReport} Device */

/** @param {Group} [group] */
const membersOf = group => [...(group?.devices ?? []), ...(group?.clients ?? []).map(shortClient)];

/** The picker's value that creates a group. It is not a valid name. */
const NEW_GROUP = "+";

/** The changes that remove a group with its content filters. @param {import("./types").BlockingReport} report @param {string} group */
function removal(report, group) {
  const own = report.lists.filter(it => it.groups.join() === group);
  const kept = own.find(it => !it.filter);
  if (kept) throw new Error(`The list ${kept.name} applies only to ${group}. Remove the list first, or give it to other clients.`);
  return [...[...new Set(own.map(it => it.filter))].map(name => ({ filter: { name, group, enabled: false } })), { remove_group: group }];
}

/** @param {string} name */
async function removeGroup(name) {
  const changes = removal(await blockingReport(), name);
  if (await confirm(`Remove the group ${name} with its rules and filters? Undo restores them.`, words.remove)) return post("/v1/changes", { wait: "all", changes });
}

/** Creates a group, or changes it. @param {Group} [group] */
export function editGroup(group) {
  const name = input({ required: true, value: group?.name ?? "", disabled: Boolean(group) });
  const listed = new Set(membersOf(group));
  const clients = make("textarea", { class: "plain-input", rows: 5, required: true, spellcheck: "false", placeholder: "kitchen-tablet\n192.0.2.0/24" }, [...listed].join("\n"));
  const exempt = make("input", { type: "checkbox", checked: group?.exempt });
  const store = async () => {
    const [wanted, typed] = [name.value.trim(), new Set(clients.value.split(/[\s,]+/).filter(Boolean))];
    const all = (await blockingReport()).groups;
    const present = all.find(it => it.name === wanted.toLowerCase());
    if (present && !group) throw new Error(words.groupExists(wanted));
    const other = all.find(it => it !== present && membersOf(it).some(client => typed.has(client)));
    if (other) throw new Error(`${membersOf(other).find(client => typed.has(client))} is in the group ${other.name}. Remove it there first, or move it in the table of devices.`);
    // Only the edits in this form apply, because others can have changed the group since it opened.
    const kept = membersOf(present ?? group).filter(client => typed.has(client) || !listed.has(client));
    const added = [...typed].filter(client => !listed.has(client));
    const isExempt = present && exempt.checked === group?.exempt ? present.exempt : exempt.checked;
    return post("/v1/groups?wait=all", { name: wanted, clients: [...kept, ...added], exempt: isExempt });
  };
  const remove = async () => (await save(() => removeGroup(group?.name ?? ""), () => words.removed(`The group ${group?.name}`))) && close();
  formDialog(group ? group.name : words.newGroup, [field(words.name, name), field(words.clientsOfGroup, clients), make("p", { class: "more" }, make("label", {}, exempt, " ", words.onlyOwnLists))],
    () => save(store, () => `The group ${name.value.trim()} is saved.`), { further: group && make("button", { type: "button", class: "bad", onclick: remove }, words.removeGroup) });
}

/** A name that opens a dialog if the user may edit. @param {string} name @param {() => void} onclick @param {string} [label] */
const nameCell = (name, onclick, label) => make("th", { scope: "row" },
  may.editBlocking() ? make("button", { class: "cell name", type: "button", "aria-label": label, onclick }, name) : make("span", { class: "name" }, name));

/** @param {Page} page */
export const groups = page => make("section", { id: "groups" }, make("h2", {}, words.groups),
  make("table", { class: "rows" }, make("tbody", {}, page.report.groups.map(group => make("tr", { "data-key": group.name }, nameCell(group.name, () => editGroup(group)),
    make("td", { class: "break" }, membersOf(group).slice(0, 12).join(", "), group.exempt && [" ", make("span", { class: "tag" }, words.onlyOwn)]))))),
  may.editBlocking() && make("p", { class: "more" }, make("button", { type: "button", id: "new", onclick: () => editGroup() }, words.newGroup)));

/** @param {Device} device */
const markOf = device => device.hardware[0] ?? device.addresses[0];

/** Names a device, or one that no node has seen yet. @param {Page} page @param {Device} [device] */
function nameDevice(page, device) {
  const [name, address] = [input({ required: true, value: device?.name ?? "" }), input({ required: true, name: "address" })];
  formDialog(device ? words.nameOfDevice(markOf(device)) : words.newDevice, [field(words.name, name), !device && field("MAC address or IP address", address)], async () => {
    const [wanted, mark] = [name.value.trim().toLowerCase(), device ? markOf(device) : address.value.trim()];
    const isTaken = wanted !== (device?.is_named && device.name) && page.devices.some(it => it.is_named && it.name === wanted);
    if (isTaken && !(await confirm(words.deviceExists(wanted)))) return false;
    const known = !device && page.devices.find(it => it.is_named && it.name !== wanted && [...it.hardware, ...it.addresses].includes(mark.toLowerCase()));
    if (known && !(await confirm(`${mark} is the device ${known.name}. Rename it to ${wanted}?`, "Rename it"))) return false;
    return save(() => post("/v1/devices?wait=all", { device: mark, name: wanted }), () => `${mark} is named ${wanted}.`);
  });
}

/** Moves a device into a group, or out of all. @param {Device} device @param {string} group */
async function move(device, group) {
  const client = device.is_named ? String(device.name) : markOf(device);
  const marks = [client, ...device.hardware, ...device.addresses];
  const report = await blockingReport();
  const left = report.groups.filter(it => it.name !== group && membersOf(it).some(member => marks.includes(member)));
  if (!group && !left.length) throw new Error(`${client} is in the group ${device.group} through its network. Put it into another group, or change that one.`);
  const isEmptied = (/** @type {Group} */ it) => membersOf(it).every(member => marks.includes(member));
  const changes = left.flatMap(/** @returns {unknown[]} */ it => (isEmptied(it) ? removal(report, it.name) : [{ group: { name: it.name, remove: membersOf(it).filter(member => marks.includes(member)) } }]));
  const emptied = left.find(isEmptied)?.name;
  if (emptied && !(await confirm(`${client} is the only client of ${emptied}, and a group cannot be empty. Remove ${emptied} with its rules and filters? Undo restores them.`, `Move it, and remove ${emptied}`))) return undefined;
  return post("/v1/changes", { wait: "all", changes: [...changes, ...(group ? [{ group: { name: group, add: [client] } }] : [])] });
}

/** @param {Device} device @param {string} name */
function moveToNewGroup(device, name) {
  const group = input({ required: true });
  const wanted = () => group.value.trim().toLowerCase();
  formDialog(`${words.newGroup} for ${name}`, field(words.name, group), () => save(() => move(device, wanted()), () => `${name} is in the group ${wanted()}.`));
}

/** @param {Page} page @param {Device} device */
function row(page, device) {
  const name = device.name ?? device.addresses[0] ?? device.hardware[0];
  /** @param {Event} event */
  const pick = async event => {
    const picker = /** @type {HTMLSelectElement} */ (event.target);
    const group = picker.value;
    if (group === NEW_GROUP) moveToNewGroup(device, name);
    if (group === NEW_GROUP || !(await save(() => move(device, group), () => `${name} is in ${group ? `the group ${group}` : "no group"}.`))) picker.value = device.group ?? "";
  };
  return make("tr", { "data-key": [...device.hardware, ...device.addresses].join(" ") }, nameCell(name, () => nameDevice(page, device), words.nameOfDevice(name)),
    make("td", {}, may.editBlocking() ? select(`Group of ${name}`, { ...page.whom, "": "no group", [NEW_GROUP]: "a new group…" }, device.group ?? "", pick) : device.group),
    make("td", { class: "soft break" }, device.addresses.join(", ")), make("td", { class: "soft keep" }, device.hardware.join(", "), device.is_random && [" ", make("span", { class: "tag" }, "randomised")]),
    make("td", { class: "soft number" }, device.seen_ms ? ago(device.seen_ms, now()) : "unknown"));
}

/** Returns the function that renders the table of devices. @param {() => void} changed */
export function devices(changed) {
  let shown = 100;
  return (/** @type {Page} */ page) => live.session?.sees_queries && make("section", { id: "devices", "data-key": "devices" }, make("h2", {}, words.devices),
    page.devices.length === 0 ? make("p", { class: "more soft" }, "Devices appear here when they send their first query.") : make("table", { class: "rows fold" }, make("thead", {}, make("tr", {}, [words.name, "Group", "Addresses", "MAC address"].map(title => make("th", {}, title)), make("th", { class: "number" }, "Last activity"))),
      make("tbody", {}, page.devices.slice(0, shown).map(device => row(page, device)))),
    page.devices.length > shown && moreRows(shown, page.devices.length, () => { shown += 100; changed(); }),
    may.editBlocking() && make("p", { class: "more" }, button(words.newDevice, () => nameDevice(page))));
}
