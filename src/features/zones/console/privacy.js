/** The switch that makes a zone private. */

import { live, post } from "./api.js";
import { toggle } from "./controls.js";
import { confirmAction } from "./dialog.js";
import { displayName, segment, withoutView } from "./format.js";
import { card, paragraph } from "./layout.js";
import { save } from "./save.js";

/** @param {string} rule @returns {string} its client */
const clientOf = (rule) => (rule.startsWith("resolver ") ? "the clients of the resolver" : rule.split(" ")[0]);

/** @param {string} origin @param {string[]} rules all access rules @returns {string[]} the clients that may query the zone */
const clientsOf = (origin, rules) =>
  rules.filter((rule) => [origin, "all"].some((zone) => rule.endsWith(` query ${zone}`))).map(clientOf);

/** @param {string} origin @param {boolean} isPrivate @param {string[]} clients */
async function setPrivate(origin, isPrivate, clients) {
  const name = displayName(origin);
  if (!isPrivate) {
    await confirmAction("Public zone", `Every client that reaches a node can query ${name}.`, "Make public");
  } else if (!clients.length) {
    await confirmAction(
      "Private zone",
      `Only the clients of the resolver can query ${name}. To allow others, add access rules under Settings.`,
      "Make private",
    );
  }
  async function request() {
    const needsRule = isPrivate && !clients.length;
    if (needsRule) await post("/v1/access/add", `resolver query ${origin}`);
    return post(`/v1/zones/${segment(origin)}/privacy`, { private: isPrivate });
  }
  await save(request, `${name} is now ${isPrivate ? "private" : "public"}`);
}

/** @param {string} zone @param {boolean} isPrivate @param {string[]} rules all access rules, for an administrator */
export function privacyCard(zone, isPrivate, rules) {
  const origin = withoutView(zone);
  const clients = clientsOf(origin, rules);
  const allowed = clients.length
    ? `Only these can query it: ${clients.join(", ")}.`
    : "No rule allows a client to query it.";
  return (
    live.session?.is_admin &&
    card(
      "Access",
      { aside: toggle("Private zone", { checked: isPrivate }, (wanted) => setPrivate(origin, wanted, clients)) },
      paragraph(isPrivate ? allowed : "Every client that reaches a node can query this zone."),
    )
  );
}
