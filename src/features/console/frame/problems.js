/** Words the problems of the cluster, each with a button for its remedy where there is one. */

import { live, now, post } from "./api.js";
import { button, may } from "./controls.js";
import { advice, make } from "./dom.js";
import { moment, path, plain, plural, titled } from "./format.js";
import { confirm } from "./login.js";
import { listTitle } from "./sentences.js";
import { save } from "./tray.js";
import { words } from "./words.js";

/** @typedef {import("./dom.js").Child} Child */

/** @param {string} place @param {string} label */
const link = (place, label) => make("a", { href: `#${place}` }, label);
const openPage = (/** @type {string} */ page) => link(page, `Open ${words.capital(page)}`);
/** @param {string} label @param {string} url @param {unknown} body @param {string} done */
const request = (label, url, body, done) => button(label, () => save(() => post(url, body).then(result => result ?? true), () => done));

/** Removes a member that will not return. @param {string} node */
export const forgetButton = node => button(words.forgetNode(node), async () =>
  await confirm(words.forgetMember(node), words.forget) && save(() => post(`/v1/members/${path(node)}/forget`).then(() => true), () => words.forgotten(node)));

/** A member lacks edits. @param {{ node: string, zone: string, edits: number }} lag */
export const lagText = ({ node, zone, edits }) =>
  `${node} lacks ${edits ? plural(edits, "edit") : "edits"} of ${/^(rpz|.*\.(group|list|invalid))\.$/.test(zone) ? "the configuration" : titled(zone)}`;

/** The sentence and the remedy. @param {import("./types").Notice} notice @returns {[Child, Child?]} */
function worded({ problem: it, text }) {
  const openZone = "zone" in it && link(`zones/${path(it.zone)}`, "Open the zone");
  switch (it.kind) {
    case "member_down": return [`${it.node} has been down since ${moment(it.since_ms, now())}.`, may.administer() && forgetButton(it.node)];
    case "member_stopped": return [`${it.node} was stopped at ${moment(it.since_ms, now())}.`, may.administer() && forgetButton(it.node)];
    case "member_unreachable": return [`${it.node} is up, but does not respond over TCP. It is busy or distant, or a firewall blocks its gossip port.`];
    case "of_member": return [[`${it.node}: `, advice(it.reason)]];
    case "drained": return [`${it.node} has handed over its addresses, as planned.`, may.administer() && request(words.takeAgain, `/v1/members/${path(it.node)}/drain`, false, words.takesAgain(it.node))];
    case "address_unheld": return [`No node holds the service address ${it.address}, so its clients get no answers.`, openPage("cluster")];
    case "lag": return [`${lagText(it)}.`];
    case "conflicts": return [`${titled(it.zone)} has conflicting edits.`, openPage("changes")];
    case "drift": return [`${titled(it.zone)} lacks ${plural(it.records, "record")} of the file that was last deployed or uploaded. If that is intended, upload the zone's current text.`, openZone];
    case "quarantined": return [`${titled(it.zone)} is out of date on this node: ${plural(it.edits, "edit")} cannot be applied. The node's log has the cause.`];
    case "stale": return [`${titled(it.zone)} may be out of date: no other node was reachable for longer than its EXPIRE time.`];
    case "no_name_server": return [`${titled(it.zone)} has no NS record, and is served with a placeholder.`, openZone];
    case "missing_delegation": return [`The signed zone ${plain(it.parent)} does not delegate ${titled(it.zone)}, so validating resolvers reject its names.`, may.editRecords(it.parent)
      && request("Add the delegation", `/v1/zones/${path(it.parent)}/records`, { verb: "add", lines: `${it.zone} NS ${it.server}`, wait: "all" }, `${titled(it.zone)} is delegated.`)];
    case "missing_key": return [`NOTIFY messages to ${it.secondary} are unsigned, because the TSIG key ${plain(it.key)} does not exist.`,
      may.administer() && request("Create the key", "/v1/tsig", { new: it.key }, words.keyMade(plain(it.key)))];
    case "list_failing": return [[`${words.capital(listTitle(it.list))} ${it.read_ms ? `is from ${moment(it.read_ms, now())}, and cannot be refreshed` : "cannot be downloaded"}: `, advice(it.reason)],
      may.editBlocking() && request("Try again", "/v1/blocklists/refresh", [it.list], `${it.list} is being refreshed.`)];
    case "address_down": return [`${it.address} of ${titled(it.name)} has failed its health check since ${moment(it.since_ms, now())}: ${it.reason}.`, openPage("checks")];
    case "name_down": return [`${titled(it.name)} ${it.is_down ? "has no working address" : "is answered with its backup"}.`, openPage("checks")];
    case "signatures_expire": return [`The signatures of ${titled(it.zone)} ${it.at_ms > now() ? "expire" : "expired"} at ${moment(it.at_ms, now())}. ${
      it.is_own ? "No node renews them; the nodes' logs have the cause." : "Its own signer must sign it again."}`, openZone];
    case "mixed_versions": return [`Upgrade ${it.nodes.join(", ")}: other nodes already run ${it.newest}.`];
    case "view_overlap": return [`${it.network} is in the views ${it.view} and ${it.other}, and ${it.view} applies. Remove it from one of them.`, openPage("views")];
    case "view_unserved": return [[`The records of ${titled(it.zone)} are not served: `, advice(it.reason)], openZone];
    case "local_conflict": return [`The local name ${titled(it.name)} has a CNAME record beside another record, so the CNAME is not answered. Remove one of them.`, openPage("local")];
    case "foreign_holder": return [`A node of another cluster also has the service address ${it.address}: ${it.machine}. Stop it, or remove the address from one cluster.`, openPage("cluster")];
    case "hidden": return [`${live.session?.who ? "Your role does not include" : "Log in to see"} ${plural(it.count, "further problem")}.`];
    default: return [advice(text), openPage(/** @type {Record<string, string>} */ ({ local_names: "local", devices: "blocking" })[it.kind] ?? it.kind)];
  }
}

/** @param {import("./types").Notice} notice @param {number} index */
export function problemNote(notice, index) {
  const [sentence, remedy] = worded(notice);
  return make("div", { class: notice.problem.kind === "drained" ? "note good" : "note", "data-key": `problem ${index} ${notice.problem.kind}` }, make("span", {}, sentence), remedy);
}
