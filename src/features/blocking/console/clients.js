/** The Clients page: groups and devices. */

import { commit, get, live, post, queryString } from "./api.js";
import { loadBlocking } from "./catalog.js";
import {
  addButton,
  button,
  field,
  iconButton,
  input,
  link,
  pagedTable,
  rowButton,
  searchBox,
  select,
} from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { ago, hostOf, shortList } from "./format.js";
import { editGroup, groupRow, leaveGroups, loadGroups } from "./groups.js";
import { clientOf, slug } from "./input.js";
import { ACTIONS, bold, card, heading, small, soft } from "./layout.js";
import { pauseBanners } from "./pauses.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { deviceId } from "./rules.js";
import { save } from "./save.js";
import { timeZoneNote } from "./schedule.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { Page } from "./router.js" */
/** @import { DeviceReport, DevicesReport, GroupReport, PageState } from "./types" */

const POLL_MS = 10000;
/** The option that creates a group. It is not a valid name. */
const NEW_GROUP = "+";

/**
 * Names a device, or one that no node has seen yet.
 * @param {DeviceReport[]} all
 * @param {DeviceReport} [device]
 */
function nameDevice(all, device) {
  const known = device && (device.hardware[0] ?? device.addresses[0]);
  /** @param {Values} values */
  async function submit(values) {
    const [name, address] = [slug(values.name), known ?? values.address.toLowerCase()];
    const others = all.filter((it) => it.is_named && it !== device);
    if (others.some((it) => it.name === name)) {
      await confirmAction(
        "Name in use",
        `Another device is named ${name}. Both will count as one device.`,
        "Merge devices",
      );
    }
    const owner = others.find((it) => it.name !== name && [...it.hardware, ...it.addresses].includes(address));
    if (owner) await confirmAction("Address in use", `${address} is the device ${owner.name}.`, "Rename device");
    await save(() => post("/v1/devices?wait=all", { device: address, name }), `Named ${address} “${name}”`);
  }
  return dialog(
    known ? `Device ${known}` : "New device",
    [
      field(
        "Name",
        input({ name: "name", required: true, value: device?.name }),
        "It is stored as a host name: “Kid’s tablet” becomes kids-tablet.",
      ),
      !known && field("MAC or IP address", input({ name: "address", required: true })),
    ],
    { label: "Save", submit },
  );
}

/**
 * Moves a device into a group, or out of all.
 * @param {DeviceReport} device
 * @param {string} group
 */
async function move(device, group) {
  const id = deviceId(device);
  if (group === NEW_GROUP) return editGroup(undefined, [id]);
  const changes = leaveGroups(await loadBlocking(), [id, ...device.hardware, ...device.addresses], group);
  if (group) changes.push({ group: { name: group, add: [id] } });
  if (!changes.length)
    throw new Error(
      `${id} is in the group ${device.group} through its network. Edit that group, or choose another one.`,
    );
  return save(() => commit(...changes), group ? `Moved ${id} to the group ${group}` : `Removed ${id} from its group`);
}

/** @param {DeviceReport} device @param {DeviceReport[]} all @param {GroupReport[]} groups @returns {TableRow} */
function deviceRow(device, all, groups) {
  const addressOf = (/** @type {{ gossip: string }} */ it) => hostOf(it.gossip).replace(/[[\]]/g, "");
  const node = live.state?.members.find((it) => device.addresses.includes(addressOf(it)));
  // The first address of a node can be a virtual IP.
  const name = device.name ?? (node ? addressOf(node) : device.addresses[0]) ?? device.hardware[0];
  const options = {
    "": "No group",
    ...Object.fromEntries(groups.map((it) => [it.name, it.name])),
    [NEW_GROUP]: "New group…",
  };
  const forget = () => save(() => post("/v1/devices/forget?wait=all", name), `Removed the device name ${name}`);
  return {
    key: deviceId(device),
    cells: [
      [bold(link(name, `#queries${queryString({ client: name })}`)), node && small(`Node ${node.name}`)],
      may.editBlocking()
        ? select(options, { "aria-label": `Group of ${name}`, value: device.group }, (group) => move(device, group))
        : device.group,
      [shortList(device.addresses, 3), small(shortList(device.hardware, 3), device.is_random && " (randomised)")],
      device.seen_ms ? ago(device.seen_ms) : soft("–"),
      may.editBlocking() && [
        rowButton("Rename", name, () => nameDevice(all, device)),
        device.is_named && iconButton("trash", `Forget ${name}`, forget),
      ],
    ],
  };
}

/** @returns {Page} */
export function open() {
  const groups = new Resource(loadGroups, { dependsOn: isOfConfiguration });
  /** @type {Resource<DevicesReport>} */
  const seen = new Resource(() => get("/v1/devices"), { pollMs: POLL_MS, dependsOn: isOfConfiguration });
  const [timeZone, groupTable, deviceTable] = [timeZoneNote(), pagedTable(), pagedTable()];
  let filter = "";
  const matches = (/** @type {DeviceReport} */ it) =>
    [it.name, it.group, ...it.addresses, ...it.hardware].join(" ").includes(clientOf(filter.trim()));
  const mayEdit = () => groups.value && may.editBlocking();
  const render = (/** @type {PageState} */ state) => [
    heading(
      "Clients",
      "A group has its own rules, lists, filters and bedtime.",
      mayEdit() && [
        button("Add device", () => nameDevice(seen.value?.devices ?? []), { icon: "plus" }),
        addButton("Add group", editGroup),
      ],
    ),
    pauseBanners(state.pauses),
    card(
      "Groups",
      {},
      groups.show((all) =>
        groupTable(
          [["Group"], ["Clients"], ["Bedtime"], ACTIONS],
          all,
          (it) => groupRow(it, timeZone),
          "No groups yet.",
        ),
      ),
    ),
    card(
      "Devices",
      { aside: searchBox("Filter devices", filter, (text) => (filter = text)) },
      seen.show(({ devices }) =>
        deviceTable(
          [["Device"], ["Group", "", 12], ["Addresses"], ["Last seen"], ACTIONS],
          devices.filter(matches),
          (it) => deviceRow(it, devices, groups.value ?? []),
          "No devices found. A device appears with its first query.",
        ),
      ),
    ),
  ];
  return { render, create: () => mayEdit() && editGroup() };
}
