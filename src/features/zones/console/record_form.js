/** Builds the line of a record from one field for each part of its data. */

import { field, formDialog, input, select } from "./controls.js";
import { make, renew } from "./dom.js";
import { toAscii } from "./format.js";
import { words } from "./words.js";

/** A text as character-strings (RFC 1035 §3.3). Providers often show it in that form already. @param {string} text */
function quoted(text, maxBytes = 255) {
  if (/^("([^"\\]|\\.)*"\s*)+$/.test(text)) return text;
  const strings = [""];
  for (const letter of text) {
    if (new TextEncoder().encode(strings.at(-1) + letter).length > maxBytes) strings.push("");
    strings[strings.length - 1] += letter;
  }
  return strings.map(it => `"${it.replace(/["\\]/g, "\\$&")}"`).join(" ");
}
/** A name with a dot is complete, and a single label is in the zone. @param {string} name */
const host = name => toAscii(name.includes(".") ? name.replace(/\.?$/, ".") : name);

/** The parts of each type: label, example, default, and conversion. @type {Record<string, [string, string, string?, ((typed: string) => string)?][]>} */
const PARTS = {
  A: [["IPv4 address", "192.0.2.7"]],
  AAAA: [["IPv6 address", "2001:db8::7"]],
  CNAME: [["Target", "www.example.net", undefined, host]],
  MX: [["Preference", "10", "10"], ["Mail server", "mail.example.net", undefined, host]],
  TXT: [["Text", "v=spf1 mx -all", undefined, quoted]],
  SRV: [["Priority", "0", "0"], ["Weight", "0", "0"], ["Port", "389"], ["Target", "ldap.example.net", undefined, host]],
  CAA: [["Flags", "0", "0"], ["Tag", "issue", "issue"], ["Value", "letsencrypt.org", undefined, typed => quoted(typed, Infinity)]],
  HTTPS: [["Priority", "1", "1"], ["Target", ".", ".", host], ["Protocols (ALPN)", "h3,h2", "", typed => typed && `alpn=${typed.replace(/\s/g, "")}`], ["Port", "443", "", typed => typed && `port=${typed}`]],
  NS: [["Name server", "ns1.example.net", undefined, host]],
  PTR: [["Host name", "nas.example.net", undefined, host]],
};

/** The highest value of each numeric part. @type {Record<string, number>} */
const MAXIMA = { Preference: 65535, Priority: 65535, Weight: 65535, Port: 65535, Flags: 255 };

/** @param {(line: string) => Promise<unknown>} add */
export function recordForm(add) {
  const [name, ttl, box] = [input({ name: "name", pattern: "\\s*\\S*\\s*", title: "A name has no spaces.", placeholder: "@ for the zone itself" }), input({ name: "ttl", inputmode: "numeric", placeholder: "default" }), make("div", { class: "fields" })];
  /** @type {HTMLInputElement[]} */
  let parts = [];
  const showParts = () => {
    parts = PARTS[type.value].map(([label, placeholder, value]) => input({ name: label, placeholder, value, required: value !== "", ...(label in MAXIMA && { type: "number", min: 0, max: MAXIMA[label] }) }));
    renew(box);
    renew(box, parts.map(part => field(part.name, part)));
  };
  const type = select(words.type, Object.fromEntries(Object.keys(PARTS).map(it => [it, it])), "A", showParts);
  showParts();
  const data = () => PARTS[type.value].map(([, , , convert], index) => (convert ?? String)(parts[index].value.trim()));
  formDialog("New record", [make("div", { class: "fields" }, field(words.name, name), field(words.type, type), field(words.ttl, ttl)), box],
    () => add([toAscii(name.value.trim()) || "@", ttl.value.trim(), type.value, ...data()].filter(Boolean).join(" ")), { label: words.add });
}
