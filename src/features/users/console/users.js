/** The Users and tokens page. */

import { get, live, post } from "./api.js";
import { addButton, button, copyable, field, iconButton, input, link, select } from "./controls.js";
import { confirmAction, dialog } from "./dialog.js";
import { ago, capitalised } from "./format.js";
import { domainOf, isNetwork, slug, splitWords } from "./input.js";
import { ACTIONS, bold, card, heading, nodeText, paragraph, small, soft, table } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { ROLES, roleTitle, scopeParts } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { Column, TableRow } from "./layout.js" */
/** @import { Page } from "./router.js" */
/** @import { PersonReport, TokenReport, TokenScope } from "./types" */

const SCOPES = {
  read: "Read zones and settings",
  queries: "Read everything, with query log",
  records: "Edit records",
  edit: "Edit zones and blocking",
  admin: "Administer the cluster",
};

/** The scope of a token as it is written. @param {TokenScope} scope */
function writtenScope(scope) {
  if (typeof scope === "string") return scope;
  return "edit" in scope ? ["edit", scope.edit.join(",")].filter(Boolean).join(":") : `records:${scope.records}`;
}

/**
 * Returns a function that renders the choice of a role, and the zones that an editor is limited to.
 * @param {Record<string, string>} roles
 * @param {string} present
 */
function scopeFields(roles, present) {
  const parts = scopeParts(present);
  // A scope that only the command line can write stays selectable.
  const options = parts.role in roles ? roles : { ...roles, [present]: present };
  let role = parts.role in roles ? parts.role : present;
  return () => [
    field(
      "Role",
      select(options, { name: "role", value: role }, (value) => (role = value)),
    ),
    role in roles &&
      /^(edit|records)/.test(role) &&
      field("Only in these zones", input({ name: "zones", value: parts.zones.join(" "), placeholder: "All zones" })),
  ];
}

/** @param {Values} values */
function readScope({ role, zones = "" }) {
  const network = splitWords(zones).find(isNetwork);
  if (network)
    throw new Error(`${network} is not a zone. Enter the name of its reverse zone, as it is listed under Zones.`);
  const limit = splitWords(zones).map(domainOf).join(",") || (role === "records" ? "all" : "");
  return limit ? role.replace(/^[a-z]+/, (kind) => `${kind}:${limit}`) : role;
}

/** @param {PersonReport} [user] */
function editUser(user) {
  const scope = scopeFields(ROLES, user?.rights ?? "read");
  /** @param {Values} values */
  async function submit(values) {
    // An unchanged field must not revert another administrator's change.
    const rights = readScope(values) === user?.rights ? undefined : readScope(values);
    const request = { name: user?.name ?? values.name, rights, password: values.password || undefined };
    if (user?.name === live.session?.who && rights) {
      await confirmAction(
        "Your own role",
        "You will no longer be an administrator, so you cannot undo this.",
        "Change role",
      );
    }
    await save(
      () => post(user ? "/v1/people/change" : "/v1/people", request),
      `Saved the user ${request.name}${rights ? `: ${roleTitle(rights)}` : ""}`,
    );
  }
  const content = () => [
    !user && field("User name", input({ name: "name", required: true })),
    field(
      "Password",
      input({ name: "password", type: "password", autocomplete: "new-password", required: !user, minlength: 8 }),
      user ? "Leave it empty to keep the current one." : "At least 8 characters.",
    ),
    scope(),
  ];
  return dialog(user ? `User ${user.name}` : "New user", content, { label: "Save", submit });
}

async function addToken() {
  const scope = scopeFields(SCOPES, "read");
  let secret = "";
  /** @param {Values} values */
  async function submit(values) {
    const name = values.name.includes(" ") ? slug(values.name) : values.name;
    secret = (await save(() => post("/v1/tokens", { name, scope: readScope(values) }), `Created the API token ${name}`))
      .token;
  }
  if (
    await dialog("New API token", () => [field("Name", input({ name: "name", required: true })), scope()], {
      label: "Create token",
      submit,
    })
  ) {
    await dialog("API token", [paragraph("Copy the token now. It cannot be shown again."), copyable(secret)]);
  }
}

/** @param {PersonReport | TokenReport} it @returns {TableRow} */
function credentialRow(it) {
  const [{ name, last_use }, isUser] = [it, "rights" in it];
  const [noun, path] = isUser ? ["user", "people"] : ["token", "tokens"];
  async function remove() {
    await confirmAction(
      `${capitalised(noun)} removal`,
      `The ${noun} ${name} loses access to all nodes at once.`,
      `Remove ${noun}`,
    );
    await save(() => post(`/v1/${path}/remove`, name), `Removed the ${noun} ${name}`);
  }
  return {
    key: name,
    cells: [
      [bold(name), it.warning && small(nodeText(it.warning))],
      "rights" in it ? roleTitle(it.rights) : roleTitle(writtenScope(it.scope), SCOPES),
      last_use ? [ago(last_use.at_ms), small(last_use.client)] : soft("Not recorded"),
      [
        "rights" in it && iconButton("edit", `Edit ${name}`, () => editUser(it)),
        iconButton("trash", `Remove ${name}`, remove),
      ],
    ],
  };
}

/** @returns {Page} */
export function open() {
  /** @type {Resource<[PersonReport[], TokenReport[]]>} */
  const credentials = new Resource(() => Promise.all([get("/v1/people"), get("/v1/tokens")]), {
    dependsOn: isOfConfiguration,
  });
  /** @type {Column[]} */
  const columns = [["Name"], ["Role"], ["Last used"], ACTIONS];
  const render = () => [
    heading(
      "Users and tokens",
      ["TSIG keys are under ", link("Updates and transfers", "#settings/access"), "."],
      credentials.value && [button("Add token", addToken, { icon: "plus" }), addButton("Add user", editUser)],
    ),
    credentials.show(([users, tokens]) => [
      card("Users", {}, table(columns, users.map(credentialRow), "No users yet.")),
      card("API tokens", {}, table(columns, tokens.map(credentialRow), "No tokens yet.")),
    ]),
  ];
  return { render, create: () => credentials.value && editUser() };
}
