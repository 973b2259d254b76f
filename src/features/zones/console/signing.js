/** The DNSSEC state of a zone: its DS records, and the next step of a rollover. */

import { now, post } from "./api.js";
import { button, copyable, may } from "./controls.js";
import { make } from "./dom.js";
import { moment, path, plain, plural } from "./format.js";
import { confirm } from "./login.js";
import { forgetButton } from "./problems.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./types").SignedZone} Zone */

/** @param {Zone} zone */
export function stepText({ step, next_s, parent }) {
  const when = next_s ? `at ${moment(next_s * 1000, now())}` : "once all nodes are up and caches have expired";
  const unknown = parent ? "" : " This node cannot query the parent zone's DS records.";
  switch (step.kind) {
    case "first_key": return `Give the DS records to the parent zone ${when}. Until then, caches and secondaries can have unsigned answers.${unknown}`;
    case "early_ds": return `The parent zone already has a DS record, so validating resolvers reject cached unsigned answers. That ends ${when}.`;
    case "add_ds": return "Give the DS records to the parent zone. Until then, resolvers do not validate the signatures.";
    case "new_key": return `A new key signs beside the old one. The parent zone can change to it ${when}.${unknown}`;
    case "replace_ds": return "The zone has a new key. Replace the DS records of the parent zone.";
    case "finish_rollover": return `The zone has a new key. Replace the DS records of the parent zone, and finish the rollover two days later.${unknown}`;
    case "remove_old_ds": return "Remove the old key's DS record from the parent zone, and keep those below.";
    case "retiring_key": return `None for you. The old key is removed ${when}.`;
    case "complete": return `None for you. The parent zone has the right DS record.${next_s ? ` The next rollover starts ${when}.` : ""}`;
    case "wrong_ds": return "Validation fails, because the parent zone has DS records for other keys. Replace them with those below.";
    case "remove_ds": return `Remove the DS records from the parent zone. The signatures are removed ${plural(Math.ceil(step.wait_s / 3600), "hour")} after that.`;
    case "ending": return `None for you. The signatures are removed ${when}.`;
    case "confirm_end": return `Remove the DS records from the parent zone, and the signatures two days later.${unknown}`;
    default: return `Make sure that the parent zone has the DS records.${unknown}`;
  }
}

/** The button for a step that the nodes cannot take on their own. @param {Zone} zone */
function stepButton({ zone, step }) {
  const action = /** @type {Record<string, [string, string, string, object]>} */ ({
    finish_rollover: ["Finish the rollover", "the old key's DS record", "roll", { finish: true }],
    confirm_end: ["Remove the signatures", "a DS record", "unsign", { now: true }],
  })[step.kind];
  if (!action) return null;
  const [label, record, verb, body] = action;
  const question = `If the parent zone had ${record} within the last two days, validating resolvers can reject ${plain(zone)}.`;
  return button(label, async () => await confirm(question, label) && save(() => post(`/v1/zones/${path(zone)}/${verb}`, body).then(() => true), () => `Done: ${label.toLowerCase()} of ${plain(zone)}.`));
}

/** @param {Zone} zone */
export const signingSection = zone => make("section", { id: "dnssec", "data-key": "dnssec" }, make("h2", {}, "DNSSEC"),
  make("p", { class: "more" }, "Next step: ", stepText(zone), " ", may.administer() && stepButton(zone)),
  (zone.waits_for ?? []).map(node => make("p", { class: "more" }, `The keys do not change while ${node} is away. `, may.administer() && forgetButton(node))),
  zone.ds.length > 0 && [make("p", { class: "more" }, words.dsRecords), copyable(zone.ds.map(data => `${zone.zone} IN DS ${data}`).join("\n"), "the DS records")],
  make("p", { class: "soft small" }, `Keys: ${zone.keys.map(key => `${key.tag} (${key.algorithm}, ${key.state === "past" ? "retired" : key.state === "next" ? "new" : key.state})`).join(", ")}. The first signature would expire on ${moment(zone.expires_s * 1000, now())}.`));
