/** The DNSSEC state of a zone: its DS records, and the next step of a rollover. */

import { now } from "./api.js";
import { copyable } from "./controls.js";
import { advice, make } from "./dom.js";
import { moment } from "./format.js";
import { words } from "./words.js";

/** @param {import("./types").SignedZone} zone */
export const signingSection = zone => make("section", { id: "dnssec", "data-key": "dnssec" }, make("h2", {}, "DNSSEC"),
  make("div", { class: "more" }, "Next step: ", advice(zone.next)),
  zone.ds.length > 0 && [make("p", { class: "more" }, words.dsRecords), copyable(zone.ds.map(data => `${zone.zone} IN DS ${data}`).join("\n"), "the DS records")],
  make("p", { class: "soft small" }, `Keys: ${zone.keys.map(key => `${key.tag} (${key.algorithm}, ${key.state})`).join(", ")}. The first signature would expire on ${moment(zone.expires_s * 1000, now())}.`));
