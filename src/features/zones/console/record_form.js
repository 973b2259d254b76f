/** The fields of a new record, one for each part of its data. Zones, views and local names use them. */

import { post } from "./api.js";
import { field, input, select } from "./controls.js";
import { html } from "./dom.js";
import { displayName, segment } from "./format.js";
import { addressType, ownerName, quoted, recordData, reverseName, splitWords, targetName } from "./input.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */

/** @typedef {{ name: string, ttl: string, type: string, data: string }} TypedRecord */
/** @typedef {{ label: string, example?: string, value?: string, convert?: (text: string) => string }} DataField */

/** @type {(label: string, example: string) => DataField} */
const host = (label, example) => ({ label, example, convert: targetName });

/** A field with an empty `value` is optional. @type {Record<string, DataField[]>} */
const DATA_FIELDS = {
  A: [{ label: "IPv4 address", example: "192.0.2.80" }],
  AAAA: [{ label: "IPv6 address", example: "2001:db8::80" }],
  ALIAS: [host("Target", "www.example.net")],
  CAA: [
    { label: "Flags", value: "0" },
    { label: "Tag", value: "issue" },
    { label: "Value", example: "letsencrypt.org", convert: (text) => quoted(text, Infinity) },
  ],
  CNAME: [host("Target", "www.example.net")],
  HTTPS: [
    { label: "Priority", value: "1" },
    { label: "Target", value: ".", convert: targetName },
    { label: "ALPN", example: "h3,h2", value: "", convert: (text) => text && `alpn=${splitWords(text)}` },
    { label: "Port", value: "", convert: (text) => text && `port=${text}` },
  ],
  MX: [{ label: "Priority", value: "10" }, host("Mail server", "mail.example.net")],
  NS: [host("Name server", "ns1.example.net")],
  PTR: [host("Host name", "nas.example.net")],
  SRV: [
    { label: "Priority", value: "0" },
    { label: "Weight", value: "0" },
    { label: "Port" },
    host("Target", "ldap.example.net"),
  ],
  TXT: [{ label: "Text", example: "v=spf1 mx -all", convert: (text) => quoted(text) }],
  Other: [{ label: "Type and data", example: "SSHFP 4 2 9f86d0…" }],
};

/**
 * A whole record in one field: a line of a zone file or of a hosts file, or a name and an address.
 * @param {string} line
 * @returns {TypedRecord}
 */
function parseLine(line) {
  const words = line.split(/\s+/);
  const address = words.length === 2 && words.find(addressType);
  if (address)
    return { name: words[1 - words.indexOf(address)], ttl: "", type: addressType(address) ?? "", data: address };
  const [, name, ttl = "", type, data] = /^(\S+)\s+(?:(\d\w*)\s+)?(?:IN\s+)?([a-z]\w*)\s+(.+)$/i.exec(line) ?? [];
  if (!name) throw new Error("A name cannot contain spaces.");
  return { name, ttl, type: type.toUpperCase(), data: recordData(type.toUpperCase(), data) };
}

/** @param {Values} values @returns {TypedRecord} */
export function readRecord(values) {
  const { name, ttl, type } = values;
  if (/\s/.test(name)) {
    const record = parseLine(name);
    return { ...record, ttl: record.ttl || ttl };
  }
  // Providers show the numbers and the target of a record as one value.
  const target = values[DATA_FIELDS[type].at(-1)?.label ?? ""];
  if (["MX", "SRV"].includes(type) && /^\d+\s/.test(target)) return { name, ttl, type, data: recordData(type, target) };
  const parts = DATA_FIELDS[type].map(({ label, value, convert = String }) => {
    if (!values[label] && value !== "") throw new Error(`Fill in the field “${label}”.`);
    return convert(values[label]);
  });
  const data = parts.filter(Boolean).join(" ");
  return { name, ttl, type: type === "Other" ? "" : (["A", "AAAA"].includes(type) && addressType(data)) || type, data };
}

/** @param {TypedRecord} record */
export const recordLine = ({ name, ttl, type, data }) => [name, ttl, type, data].filter(Boolean).join(" ");

/**
 * Returns a function that renders the fields.
 * @param {string} placeholder of the name
 * @param {string[]} [types]
 */
export function recordFields(placeholder, types = Object.keys(DATA_FIELDS)) {
  let type = "A";
  const dataField = (/** @type {DataField} */ { label, example, value }) =>
    field(
      label,
      input({
        name: label,
        class: example && "wide",
        value,
        placeholder: example && `e.g. ${example}`,
        "data-clear": !value,
      }),
    );
  return () => [
    field("Name", input({ name: "name", placeholder, "data-clear": true })),
    field(
      "Type",
      select(Object.fromEntries(types.map((it) => [it, it])), { name: "type", value: type }, (value) => (type = value)),
    ),
    html("div", { class: "fields" }, DATA_FIELDS[type].map(dataField)),
    field("TTL (s)", input({ name: "ttl", inputmode: "numeric", placeholder: "Default" })),
  ];
}

/** @param {string} zone @param {TypedRecord} record */
export function addRecord(zone, record) {
  const lines = recordLine({
    ...record,
    name: ownerName(record.type === "PTR" ? reverseName(record.name) : record.name, zone),
  });
  const request = () =>
    post(`/v1/zones/${segment(zone)}/records`, { verb: "add", lines, source: "record", wait: "all" });
  return save(request, `Added “${lines.length > 80 ? `${lines.slice(0, 80)}…` : lines}” to ${displayName(zone)}`);
}
