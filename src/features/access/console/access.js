/** TSIG keys, and the access rules for private zones, dynamic updates, zone transfers and NOTIFY. */

import { get, post } from "./api.js";
import { button, copyable, field, iconButton, input, pagedTable, rowButton, select } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { displayName, plain } from "./format.js";
import { domainOf, isNetwork, splitWords } from "./input.js";
import { ACTIONS, badge, bold, card, paragraph } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { AddedRule, Child, SharedKey } from "./types" */

/** @type {Record<string, string>} */
const PERMISSIONS = {
  update: "Dynamic updates",
  transfer: "Zone transfers",
  notify: "NOTIFY",
  query: "Queries of a private zone",
};
/** The client of a query rule that stands for those of the resolver. The names of keys end with a dot. */
const RESOLVER = "resolver";
const ALGORITHMS = ["hmac-sha256", "hmac-sha384", "hmac-sha512", "hmac-sha1"];

/** @param {SharedKey} key */
const showKey = ({ name, algorithm, secret }) =>
  dialog(`TSIG key ${plain(name)}`, [paragraph(`The secret, for the algorithm ${algorithm}:`), copyable(secret)]);

function addKey() {
  const submit = (/** @type {Values} */ { name, algorithm, secret }) =>
    save(
      () => post("/v1/tsig", secret ? { keys: [{ name, algorithm, secret }] } : { new: name, algorithm }),
      `Added the TSIG key ${name}`,
    );
  return dialog(
    "New TSIG key",
    [
      field("Name", input({ name: "name", required: true, placeholder: "e.g. dhcp" })),
      field("Algorithm", select(Object.fromEntries(ALGORITHMS.map((it) => [it, it])), { name: "algorithm" })),
      field(
        "Secret",
        input({ name: "secret", placeholder: "Optional" }),
        "An existing secret in Base64. By default a new one is generated.",
      ),
    ],
    { label: "Add key", submit },
  );
}

/** @param {SharedKey} key @param {string[]} rules @returns {TableRow} */
function keyRow(key, rules) {
  const name = plain(key.name);
  async function remove() {
    const hasRules = rules.some((rule) => plain(rule.split(" ")[0]) === name);
    await confirmAction(
      "Key removal",
      [
        `Messages with the key ${name} will be refused.`,
        hasRules && " Its access rules stay, and apply to a new key with that name.",
      ],
      "Remove key",
    );
    await save(() => post("/v1/tsig/remove", key.name), `Removed the TSIG key ${name}`);
  }
  return {
    key: name,
    cells: [
      bold(name),
      key.algorithm,
      [rowButton("Show secret", `of ${name}`, () => showKey(key)), iconButton("trash", `Remove key ${name}`, remove)],
    ],
  };
}

/** @param {SharedKey[]} keys */
function addAccessRule(keys) {
  const chosen = { action: "update", key: keys[0]?.name ?? "" };
  const clients = () => ({
    ...Object.fromEntries(keys.map((it) => [it.name, `TSIG key ${plain(it.name)}`])),
    ...(chosen.action === "query" && { [RESOLVER]: "The clients of the resolver" }),
    "": "An address or network",
  });
  /** @param {string} action */
  function chooseAction(action) {
    chosen.action = action;
    if (action === "query" || chosen.key === RESOLVER) chosen.key = action === "query" ? RESOLVER : "";
  }
  /** @param {Values} values */
  function submit({ network, zone, names, types }) {
    if ([network, zone, names].some((it) => /[\s,]/.test(it ?? "")))
      throw new Error("A rule has one client, one zone and one name or pattern. Add a rule for each.");
    if (!chosen.key && !isNetwork(network.split("#")[0]))
      throw new Error(`“Address or network”: ${network} is not an IP address or a network.`);
    const parts = [
      chosen.key || network,
      chosen.action,
      domainOf(zone),
      (names && domainOf(names)) || (types && "all"),
      types && splitWords(types).join(","),
    ];
    const rule = parts.filter(Boolean).join(" ");
    const missing = (/** @type {AddedRule} */ it) =>
      it.missing.length ? `. Not found yet: ${it.missing.join(", ")}` : "";
    return save(
      () => post("/v1/access/add", rule),
      (result) => `Added the access rule “${result.rule}”${missing(result)}`,
    );
  }
  const content = () => [
    field("Permission", select(PERMISSIONS, { value: chosen.action }, chooseAction)),
    field(
      "Client",
      select(clients(), { value: chosen.key }, (value) => (chosen.key = value)),
      "Prefer a key, because a source address can be spoofed.",
    ),
    !chosen.key &&
      field("Address or network", input({ name: "network", required: true, placeholder: "e.g. 192.0.2.0/28" })),
    field(
      "Zone",
      input({ name: "zone", required: true, placeholder: "e.g. corp.example" }),
      "Or “all” for every zone.",
    ),
    chosen.action === "update" && [
      field(
        "Names",
        input({ name: "names", placeholder: "All names" }),
        "Such as *.dyn.corp.example or _acme-challenge.*",
      ),
      field("Record types", input({ name: "types", placeholder: "All types" }), "Such as A, AAAA"),
    ],
  ];
  return dialog("New access rule", content, { label: "Add rule", submit });
}

/** @param {string} rule `CLIENT ACTION ZONE [NAMES [TYPES]]` @param {SharedKey[]} keys @returns {TableRow} */
function accessRow(rule, keys) {
  const [client, action, zone, ...limits] = rule.split(" ").map(displayName);
  const remove = () => save(() => post("/v1/access/remove", rule), `Removed the access rule “${rule}”`);
  return {
    key: rule,
    cells: [
      [
        bold(client),
        " ",
        !client.includes("/") &&
          !rule.startsWith(`${RESOLVER} `) &&
          !keys.some((it) => plain(it.name) === client) &&
          badge("warn", "No such key"),
      ],
      PERMISSIONS[action],
      zone === "all" ? "All zones" : zone,
      limits.join(" "),
      iconButton("trash", `Remove rule ${rule}`, remove),
    ],
  };
}

/** @returns {() => Child} */
export function accessCards() {
  /** @type {Resource<[SharedKey[], string[]]>} */
  const access = new Resource(() => Promise.all([get("/v1/tsig"), get("/v1/access")]), {
    dependsOn: isOfConfiguration,
  });
  const [keyTable, ruleTable] = [pagedTable(), pagedTable()];
  return () =>
    access.show(([keys, rules]) => [
      card(
        "TSIG keys",
        { aside: button("Add key", addKey, { icon: "plus" }) },
        keyTable([["Key"], ["Algorithm"], ACTIONS], keys, (it) => keyRow(it, rules), "No keys yet."),
      ),
      card(
        "Access rules",
        { aside: button("Add rule", () => addAccessRule(keys), { icon: "plus" }) },
        ruleTable(
          [["Client"], ["Permission"], ["Zone"], ["Limited to"], ACTIONS],
          rules,
          (it) => accessRow(it, keys),
          "No rules yet. A rule permits dynamic updates (RFC 2136), zone transfers, or queries of a private zone.",
        ),
      ),
    ]);
}
