/** The Local names page: records without a zone, local-only domains, and the names of devices. */

import { commit, get } from "./api.js";
import { button, field, form, iconButton, input, link, moreRows, searchBox, select, submitButton } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { focusOn } from "./dom.js";
import { displayName, plain, shortList, withoutView } from "./format.js";
import { addressType, domainOf, recordData, reverseName, ruleSubjects } from "./input.js";
import { ACTIONS, badge, bold, card, code, heading, small, table, warningBanners } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { addRecord, readRecord, recordFields, recordLine } from "./record_form.js";
import { PAGE_ROWS, Resource } from "./resource.js";
import { lacksAccess, may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { TypedRecord } from "./record_form.js" */
/** @import { Page, Route } from "./router.js" */
/** @import { DomainMode, LocalDomain, LocalRecord, LocalReport, LocalRequest, NameRefusal } from "./types" */

/** @type {Record<NameRefusal, string>} */
const REFUSALS = {
  invalid: "Invalid name",
  reserved: "Reserved name",
  written: "A record has this name",
  taken: "Another device has this name",
  routed: "The domain is forwarded",
  signed_zone: "The zone is signed",
};
const MODES = { "local-only": "Local only", forward: "Forwarded" };

/** @param {string} outcome @param {...LocalRequest} requests */
const change = (outcome, ...requests) => save(() => commit(...requests.map((local) => ({ local }))), outcome);

/** @param {LocalRecord} record @returns {LocalRequest} */
const removal = ({ name, data }) => ({ verb: "delete", lines: `${name} ${data}` });

/** @param {TypedRecord} record @param {LocalRecord} [replaced] */
async function store(record, replaced) {
  if (!record.name) throw new Error("Fill in the field “Name”.");
  if (replaced) {
    const { records } = /** @type {LocalReport} */ (
      await get("/v1/local", { text: plain(replaced.name), limit: 100 * PAGE_ROWS })
    );
    if (!records.some((it) => JSON.stringify(it) === JSON.stringify(replaced)))
      throw new Error("Another user has changed this record. Cancel, and edit its current value.");
  }
  const name = domainOf(record.type === "PTR" ? reverseName(record.name) : record.name);
  const outcome = `Saved “${recordLine({ ...record, name: displayName(name), ttl: "" })}”`;
  return change(outcome, ...(replaced ? [removal(replaced)] : []), {
    verb: "add",
    lines: recordLine({ ...record, name }),
  }).catch(async (error) => {
    if (error.code !== "in_zone") throw error;
    const place = `${displayName(name)} is in the zone ${displayName(error.subject)}, so it cannot be a local name.`;
    if (replaced) throw new Error(place);
    await confirmAction("Name in a zone", place, "Add to the zone", "primary");
    return addRecord(error.subject, { ...record, name: withoutView(`${plain(name)}.`) });
  });
}

/** @param {LocalRecord} record @returns {TableRow} */
function recordRow(record) {
  const [name, [type]] = [displayName(record.name), record.data.split(" ")];
  const value = record.data.slice(type.length + 1);
  /** @param {Values} values */
  const submit = (values) =>
    store(
      {
        name: values.name,
        ttl: values.ttl,
        type: (addressType(value) && addressType(values.data)) || type,
        data: recordData(type, values.data),
      },
      record,
    );
  const fields = [
    ["Name", "name", plain(record.name)],
    ["Value", "data", value],
    ["TTL (s)", "ttl", String(record.ttl)],
  ];
  const edit = () =>
    dialog(
      `${type} record of ${name}`,
      fields.map(([label, key, text]) => field(label, input({ name: key, value: text, required: true }))),
      { label: "Save", submit },
    );
  return {
    key: `${name} ${record.data}`,
    cells: [
      code(bold(name)),
      type,
      code(value),
      record.ttl,
      may.administer() && [
        iconButton("edit", `Edit ${name} ${type}`, edit),
        iconButton("trash", `Delete ${name} ${type}`, () => change(`Deleted ${name} ${type}`, removal(record))),
      ],
    ],
  };
}

/** @param {LocalDomain[]} domains */
function domainsCard(domains) {
  const submit = (/** @type {Values} */ { name, mode }) =>
    change(`Saved the domain ${name}`, {
      domains: ruleSubjects(name).map((it) => ({ name: it, mode: /** @type {DomainMode} */ (mode) })),
    });
  const add = () =>
    dialog(
      "New local domain",
      [
        field("Domain", input({ name: "name", required: true, placeholder: "e.g. lan" })),
        field(
          "Mode",
          select(MODES, { name: "mode" }),
          "“Forwarded” is an exception from a local-only domain above it.",
        ),
      ],
      { label: "Add domain", submit },
    );
  const rows = domains.map(({ name, mode }) => ({
    key: name,
    cells: [
      code(bold(displayName(name))),
      MODES[mode],
      may.administer() &&
        iconButton("trash", `Remove ${displayName(name)}`, () =>
          change(`Removed the domain ${displayName(name)}`, { remove_domains: [name] }),
        ),
    ],
  }));
  return card(
    "Local domains",
    { aside: may.administer() && button("Add domain", add, { style: "small" }) },
    table(
      [["Domain"], ["Mode"], ACTIONS],
      rows,
      "None. Names in a local-only domain are never sent to upstream servers.",
    ),
  );
}

/** @param {LocalReport} report */
function devicesCard({ devices, device_domain }) {
  const rows = (devices ?? []).map(({ host, addresses, refusal }) => ({
    key: host,
    cells: [
      code(bold(plain(`${host}.${device_domain}`))),
      shortList(addresses),
      refusal ? [badge("warn", "Not served"), small(REFUSALS[refusal])] : badge("ok", "Served"),
    ],
  }));
  return card(
    "Device names",
    {},
    table(
      [["Name"], ["Addresses"], ["Status"]],
      rows,
      !device_domain
        ? ["To resolve devices by name, set a device domain in the ", link("settings", "#settings"), "."]
        : devices
          ? "No device names found."
          : lacksAccess("devices"),
    ),
  );
}

/** @param {Route} route @returns {Page} */
export function open({ params }) {
  const wanted = { text: params.get("text") ?? "", limit: PAGE_ROWS };
  /** @type {Resource<LocalReport>} */
  const names = new Resource(() => get("/v1/local", wanted), { dependsOn: isOfConfiguration });
  const load = (/** @type {Partial<typeof wanted>} */ changes) => Object.assign(wanted, changes) && names.load();
  const fields = recordFields("e.g. printer.lan", ["A", "AAAA", "CNAME", "MX", "PTR", "SRV", "TXT", "Other"]);
  const render = () => [
    heading("Local names", "DNS records and rewrites for your own clients, in any domain and without a zone."),
    names.show((report) => [
      warningBanners(report.warnings),
      card(
        "Records",
        { aside: searchBox("Filter names", wanted.text, (text) => load({ text })) },
        may.administer() &&
          form(
            { class: "add", "aria-label": "Add name" },
            (values) => store(readRecord(values)),
            fields(),
            submitButton("Add name"),
          ),
        table(
          [["Name"], ["Type"], ["Value"], ["TTL", "number"], ACTIONS],
          report.records.map(recordRow),
          "No local names found.",
        ),
        report.more && moreRows(wanted.limit, null, () => load({ limit: wanted.limit + PAGE_ROWS })),
      ),
      domainsCard(report.domains),
      devicesCard(report),
    ]),
  ];
  return { render, create: () => focusOn(".add input") };
}
