/** Turns what users type or paste into the values that the API takes. The node validates the results. */

import { plain, relativeName, withoutView } from "./format.js";

/** @param {string} text */
export const splitWords = (text) => text.split(/[\s,]+/).filter(Boolean);

/** The type of the record for something that looks like an IP address. @param {string} text */
export const addressType = (text) =>
  /^\d+(\.\d+){3}$/.test(text) ? "A" : /^[\da-f]*:[\da-f]*:[\da-f:.]*$/i.test(text) ? "AAAA" : undefined;

/** Whether a text is a valid IP address or network. @param {string} text */
export function isNetwork(text) {
  const [, address = "", prefix = 0] = /^([^/]+)(?:\/(\d+))?$/.exec(text) ?? [];
  if (addressType(address) === "A") return address.split(".").every((it) => Number(it) < 256) && Number(prefix) <= 32;
  return URL.canParse(`http://[${address}]`) && Number(prefix) <= 128;
}

/** The domain name in a URL, or the text itself, with international labels in Punycode. @param {string} text */
export function domainOf(text) {
  // The names of classless reverse zones have a slash too (RFC 2317).
  const isUrl = text.includes("://") || /^[^/\s]+\.\p{L}{2,}(:\d+$|(:\d+)?\/)/u.test(text);
  const url = text.includes("://") ? text : `http://${text}`;
  if (isUrl && URL.canParse(url)) return new URL(url).hostname;
  const encode = (/** @type {string} */ label) =>
    URL.canParse(`http://${label}`) ? new URL(`http://${label}`).hostname : label;
  return text
    .split(".")
    .map((label) => (/^[ -~]*$/.test(label) ? label : encode(label)))
    .join(".");
}

/**
 * The subjects of block rules. A rule includes subdomains, so `*.example.com` is `example.com`.
 * A top-level domain needs a trailing dot.
 * @param {string} text
 */
export function ruleSubjects(text) {
  const words = text.replace(/(^|\s)(0\.0\.0\.0|127\.0\.0\.1)\s+/g, " ").split(/,?\s+/);
  return words.flatMap((word) => {
    // Regular expressions and URLs can contain commas.
    if (word.startsWith("/")) return word;
    return (word.includes("/") ? [word] : splitWords(word)).map((it) =>
      domainOf(
        it
          .replace(/^\|\|(.*)\^$/, "$1")
          .replace(/^\*?\.([^*]+)$/, (_, name) => (name.includes(".") ? name : `${name}.`)),
      ),
    );
  });
}

/** A valid name for a device, a group or a view: "Kid's tablet" becomes "kids-tablet". @param {string} text */
export function slug(text) {
  const letters = text
    .toLowerCase()
    .replaceAll("ß", "ss")
    .normalize("NFKD")
    .replace(/[\p{M}'’]/gu, "");
  return letters.replace(/[^\p{L}\d-]+/gu, "-").replace(/^-+|-+$/g, "") || text;
}

/** An address, a network or a MAC address as it is, or else the name of a device. @param {string} text */
export const clientOf = (text) => (/^[\w.:/%-]*$/.test(text) ? text.toLowerCase() : slug(text));

/**
 * A name in the data of a record. One with a dot is absolute, and a single label is in the zone.
 * @param {string} text
 */
export function targetName(text) {
  const name = domainOf(text);
  return name.includes(".") ? name.replace(/\.?$/, ".") : name;
}

/**
 * The owner of a record. A name that ends with its zone is absolute, also without a trailing dot.
 * @param {string} text
 * @param {string} zone
 */
export function ownerName(text, zone) {
  const name = domainOf(text).toLowerCase() || "@";
  const relative = relativeName(`${plain(name)}.`, withoutView(zone));
  return relative.endsWith(".") ? name : relative;
}

const STRING = /"(?:[^"\\]|\\.)*"/g;
/** Quoted strings as in a zone file: with an optional owner and type, parentheses and comment. DKIM tools print that. */
const WRITTEN_STRINGS = new RegExp(
  String.raw`^(?:(?:[^\s"]+\s+){0,3}TXT\s*)?(?:\(\s*)?((?:${STRING.source}\s*)+)(?:\)\s*)?(?:;.*)?$`,
  "s",
);

/** A text as character-strings (RFC 1035 §3.3). Providers often show it in that form already. @param {string} text */
export function quoted(text, maxBytes = 255) {
  // A copy of several strings can lack its outer quotes.
  const isInner = /^[^"]+("\s+"[^"]+)+$/.test(text);
  const written = WRITTEN_STRINGS.exec(isInner ? `"${text}"` : text)?.[1];
  if (written) return written.match(STRING)?.join(" ") ?? written;
  const strings = [""];
  for (const letter of text.replace(/^“(.*)”$/, "$1")) {
    if (new TextEncoder().encode(strings.at(-1) + letter).length > maxBytes) strings.push("");
    strings[strings.length - 1] += letter;
  }
  return strings.map((it) => `"${it.replace(/["\\]/g, "\\$&")}"`).join(" ");
}

/**
 * The data of a record in the syntax of zone files.
 * @param {string} type
 * @param {string} text
 */
export function recordData(type, text) {
  if (type === "TXT") return quoted(text);
  return ["NS", "CNAME", "PTR", "DNAME", "MX", "SRV", "ALIAS"].includes(type) ? text.replace(/\S+$/, targetName) : text;
}

/** The reverse name of an IP address. Other text stays as it is. @param {string} text */
export function reverseName(text) {
  if (addressType(text) === "A") return `${text.split(".").reverse().join(".")}.in-addr.arpa.`;
  if (!URL.canParse(`http://[${text}]`)) return text;
  const [head, tail = ""] = new URL(`http://[${text}]`).hostname
    .slice(1, -1)
    .split("::")
    .map((half) =>
      half
        .split(":")
        .map((it) => it && it.padStart(4, "0"))
        .join(""),
    );
  return `${[...(head + tail.padStart(32 - head.length, "0"))].reverse().join(".")}.ip6.arpa.`;
}
