/** The DNSSEC state of a zone: its DS records, and the next step of a rollover. */

import { post } from "./api.js";
import { button, copyable, disclosure } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { dateOf, moment, plain, plural, segment, withoutView } from "./format.js";
import { bold, card, definitions, footer, inline, nodeText, paragraph, stacked, stateBadge } from "./layout.js";
import { removeNodeButton } from "./nodes.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Child, SignedZone } from "./types" */

/** The steps in which DNSSEC is being turned off. */
const ENDING = ["remove_ds", "ending", "confirm_end"];

/** @param {SignedZone} zone */
export function stepText({ step, next_s, parent, is_zsk_rollover }) {
  const when = next_s ? `at ${moment(next_s * 1000)}` : "once all nodes are up and caches have expired";
  const unknown = parent ? "" : " This node cannot query the parent zone's DS records.";
  switch (step.kind) {
    case "first_key":
      return `Give the DS records to the parent zone ${when}. Until then, caches and secondaries can have unsigned answers.${unknown}`;
    case "early_ds":
      return `The parent zone already has a DS record, so validating resolvers reject cached unsigned answers. That ends ${when}.`;
    case "add_ds":
      return "Give the DS records to the parent zone. Until then, resolvers do not validate the signatures.";
    case "new_key":
      return `A new key signs beside the old one. The parent zone can change to it ${when}.${unknown}`;
    case "replace_ds":
      return "The zone has a new key. Replace the DS records of the parent zone.";
    case "finish_rollover":
      return `The zone has a new key. Replace the DS records of the parent zone, and finish the rollover two days later.${unknown}`;
    case "remove_old_ds":
      return "Remove the old key's DS record from the parent zone, and keep the new one.";
    case "retiring_key":
      return `No action is needed. The old key is removed ${when}.`;
    case "complete":
      if (is_zsk_rollover) return `No action is needed. A ZSK rollover is in progress, and continues ${when}.`;
      return `No action is needed. The parent zone has the right DS record.${next_s ? ` The next rollover starts ${when}.` : ""}`;
    case "wrong_ds":
      return "Validation fails, because the parent zone has DS records for other keys. Replace them.";
    case "remove_ds":
      return `Remove the DS records from the parent zone. The signatures are removed ${plural(Math.ceil(step.wait_s / 3600), "hour")} after that.`;
    case "ending":
      return `No action is needed. The signatures are removed ${when}.`;
    case "confirm_end":
      return `Remove the DS records from the parent zone, and the signatures two days later.${unknown}`;
    default:
      return `Make sure that the parent zone has the DS records.${unknown}`;
  }
}

/**
 * Removes the signatures of a zone, after a confirmation if that could break validation.
 * @param {string} origin
 * @param {"unsign" | "adopt"} verb
 */
export function removeSignatures(origin, verb) {
  const url = `/v1/zones/${segment(origin)}/${verb}`;
  return post(url, { only_if_safe: true }).catch(async (error) => {
    if (error.status !== 409) throw error;
    const risk = `Validating resolvers reject an unsigned zone while its parent has a DS record. ${plain(origin)} may still have one.`;
    await confirmAction(
      "DS record at the parent",
      stacked(paragraph(risk), disclosure("Details", nodeText(error.message))),
      "Continue anyway",
    );
    return post(url, { only_if_safe: false });
  });
}

/** @param {string} origin @param {string} verb @param {object} body @param {string} outcome */
const command = (origin, verb, body, outcome) =>
  save(() => post(`/v1/zones/${segment(origin)}/${verb}`, body), `${outcome} ${plain(origin)}`);

/** The buttons for the steps that the nodes do not take by themselves. @param {SignedZone} zone */
function actions({ zone, step: { kind } }) {
  const risk = (/** @type {string} */ record) =>
    `If the parent zone had ${record} within the last two days, validating resolvers can reject ${plain(zone)}.`;
  /** @type {(label: string, consequence: string, action: () => unknown) => Child} */
  const confirmedButton = (label, consequence, action) =>
    button(`${label}…`, () => confirmAction(`DNSSEC of ${plain(zone)}`, consequence, label).then(action), {
      style: "small",
    });
  if (ENDING.includes(kind)) {
    return [
      button("Keep signing", () => command(zone, "sign", {}, "Resumed the signing of"), { style: "small" }),
      kind === "confirm_end" &&
        confirmedButton("Remove signatures", risk("a DS record"), () =>
          command(zone, "unsign", { now: true }, "Removed the signatures of"),
        ),
    ];
  }
  return [
    kind === "finish_rollover"
      ? confirmedButton("Finish rollover", risk("the old key’s DS record"), () =>
          command(zone, "roll", { finish: true }, "Finished the key rollover of"),
        )
      : confirmedButton(
          "Roll over key",
          "A new key is generated. You then replace the DS record at the parent zone.",
          () => command(zone, "roll", {}, "Started a key rollover of"),
        ),
    confirmedButton("Turn off", "The signatures and keys are removed once the parent zone has no DS record.", () =>
      save(() => removeSignatures(zone, "unsign"), `Started to turn off DNSSEC for ${plain(zone)}`),
    ),
  ];
}

/** @param {string} origin @param {SignedZone} [zone] */
export function dnssecCard(origin, zone) {
  if (!zone) {
    const aside =
      may.administer() && button("Sign zone", () => command(origin, "sign", {}, "Signed"), { style: "small" });
    return card("DNSSEC", { mark: stateBadge("neutral", "Unsigned"), aside });
  }
  const showDs = () =>
    dialog("DS record", [
      paragraph("This is for the registrar, or the parent zone. ", stepText(zone)),
      copyable(zone.ds.map((data) => `${withoutView(origin)} IN DS ${data}`).join("\n")),
    ]);
  const mark = ENDING.includes(zone.step.kind)
    ? stateBadge("warn", "Turning off")
    : zone.step.kind === "wrong_ds"
      ? stateBadge("bad", "Wrong DS")
      : stateBadge("ok", "Signed");
  const keys = zone.keys.map((key) =>
    paragraph(`${key.tag}, ${key.algorithm}`, { past: " (retired)", next: " (new)" }[key.state]),
  );
  return card(
    "DNSSEC",
    {
      mark,
      aside: inline(
        zone.ds.length > 0 && button("DS record", showDs, { style: "small" }),
        may.administer() && actions(zone),
      ),
    },
    definitions("facts", [
      ["DS records at the parent", zone.parent ? zone.parent.length || "None" : "Unknown"],
      ["Signing keys", keys],
      ["Denial of existence", zone.denial.toUpperCase()],
      ["Signatures", `Valid until ${dateOf(zone.expires_s * 1000)}, renewed automatically`],
    ]),
    footer(
      paragraph(bold("Next step: "), stepText(zone)),
      zone.waits_for?.map((node) =>
        inline(`The keys do not change while ${node} is down.`, may.administer() && removeNodeButton(node)),
      ),
    ),
  );
}
