/** The Views page: the networks of each view, and the zones in which it has its own records. */

import { commit, get } from "./api.js";
import { addButton, field, iconButton, input, link, rowButton } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { html } from "./dom.js";
import { plain, plural, segment, shortList, withoutView } from "./format.js";
import { domainOf, ownerName, slug, splitWords } from "./input.js";
import { ACTIONS, bold, card, code, heading, soft, table, warningBanners } from "./layout.js";
import { addRecord, readRecord, recordFields, recordLine } from "./record_form.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { TypedRecord } from "./record_form.js" */
/** @import { Page } from "./router.js" */
/** @import { ViewReport, ViewsReport, ZonesPage } from "./types" */

/** @returns {Promise<ViewsReport>} */
const loadViews = () => get("/v1/views");

/** Creates a view, or changes its networks. @param {ViewReport} [view] */
function editView(view) {
  /** @param {Values} values */
  async function submit(values) {
    const name = view?.name ?? slug(values.name);
    const present = (await loadViews()).views.find((it) => it.name === name);
    if (present && !view) throw new Error(`The view ${name} already exists.`);
    // Only the edits in this form apply, because another user can have changed the view.
    const isOld = (/** @type {string} */ network) => view?.networks.includes(network);
    const typed = splitWords(values.networks).filter((it) => !isOld(it) || present?.networks.includes(it));
    const networks = [...typed, ...(present?.networks.filter((it) => !isOld(it)) ?? [])];
    await save(() => commit({ view: { verb: view ? "set" : "add", name, networks } }), `Saved the view ${name}`);
  }
  return dialog(
    view ? `View ${view.name}` : "New view",
    [
      !view && field("Name", input({ name: "name", required: true, placeholder: "e.g. inside" })),
      field(
        "Networks",
        input({
          name: "networks",
          required: true,
          value: view?.networks.join(" "),
          placeholder: "e.g. 10.0.0.0/8 fd00::/8",
        }),
      ),
    ],
    { label: "Save", submit },
  );
}

/** Without a zone, it offers a local name of the view. @param {string} view @param {string} zone @param {TypedRecord} record */
async function storeViewRecord(view, zone, record) {
  const overlay = `${zone}@${view}.`;
  const pages = await Promise.all([zone, overlay].map((origin) => get("/v1/find/zones", { origin, order: "name" })));
  if (pages.some((it) => it.found)) return addRecord(overlay, record);
  const owner = ownerName(record.name, zone);
  const name = owner === "@" ? zone : owner.endsWith(".") ? owner : `${owner}.${zone}`;
  await confirmAction(
    "No such zone",
    `The cluster has no zone ${plain(zone)}. A local name needs none: the resolver answers it for the clients of the view.`,
    "Add as local name",
    "primary",
  );
  const lines = recordLine({ ...record, name: `${name}@${view}.` });
  return save(
    () => commit({ local: { verb: "add", lines } }),
    `Added the local name ${plain(name)} to the view ${view}`,
  );
}

/** @param {string} view */
async function addViewRecord(view) {
  const { zones } = /** @type {ZonesPage} */ (await get("/v1/find/zones", { without_policies: true }));
  const [names, fields] = [[...new Set(zones.map((it) => plain(withoutView(it.origin))))], recordFields("www or @")];
  const content = () => [
    field("Zone", input({ name: "zone", required: true, list: "zone-names", value: names.length === 1 && names[0] })),
    html(
      "datalist",
      { id: "zone-names" },
      names.map((value) => html("option", { value })),
    ),
    html("div", { class: "add" }, fields()),
  ];
  await dialog(`New record in view ${view}`, content, {
    label: "Add record",
    submit: (values) => storeViewRecord(view, `${plain(domainOf(values.zone)).toLowerCase()}.`, readRecord(values)),
  });
}

/** @param {ViewReport} view @returns {TableRow} */
function viewRow(view) {
  const { name, networks, zones, local_names } = view;
  async function remove() {
    await confirmAction("View removal", `The clients of ${name} lose its records and local names.`, "Remove view");
    await save(() => commit({ view: { verb: "delete", name } }), `Removed the view ${name}`);
  }
  const links = zones.map((it) =>
    html("div", {}, link(plain(withoutView(it.origin)), `#zones/${segment(it.origin)}`), soft(` (${it.records})`)),
  );
  return {
    key: name,
    cells: [
      bold(name),
      code(shortList(networks, 12)),
      [links, local_names > 0 && link(plural(local_names, "local name"), "#local")],
      may.administer() && [
        rowButton("Add record", `to ${name}`, () => addViewRecord(name)),
        iconButton("edit", `Edit ${name}`, () => editView(view)),
        iconButton("trash", `Remove ${name}`, remove),
      ],
    ],
  };
}

/** @returns {Page} */
export function open() {
  const report = new Resource(loadViews);
  const mayAdd = () => report.value && may.administer();
  const render = () => [
    heading(
      "Views",
      "Split-horizon DNS: the clients in a view’s networks get its own records.",
      mayAdd() && addButton("Add view", editView),
    ),
    warningBanners(report.value?.warnings),
    card(
      "All views",
      {},
      report.show(({ views }) =>
        table([["View"], ["Networks"], ["Records"], ACTIONS], views.map(viewRow), "No views yet."),
      ),
    ),
  ];
  return { render, create: () => mayAdd() && editView() };
}
