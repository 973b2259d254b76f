/** The blocklists and allowlists: their state, their hits, and the clients that they apply to. */

import { commit, get, live, post } from "./api.js";
import { groupOptions, isAssigned, loadBlocking, openCatalog, subscribe } from "./catalog.js";
import {
  button,
  checkbox,
  field,
  form,
  iconButton,
  input,
  rowButton,
  select,
  submitButton,
  toggle,
} from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { ago, count, scheduleText, segment, shortList } from "./format.js";
import { ACTIONS, badge, card, footer, inline, nodeText, small, table } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { TableRow } from "./layout.js" */
/** @import { BlockingReport, Child, ListHits, ListReport } from "./types" */

/** @param {BlockingReport} report @param {ListReport} list */
async function editList(report, list) {
  const { name } = list;
  // The report hides the secrets in a URL.
  const url = live.session?.is_admin ? await get(`/v1/blocklists/${segment(name)}/url`) : list.source;
  /** @param {Values} values */
  async function store(values) {
    const present = (await loadBlocking()).lists.find((it) => it.name === name);
    if (!present) throw new Error(`The list ${name} has been removed.`);
    // Only the edits in this form apply, because another user can have changed the list.
    const chosen = report.groups.map((it) => it.name).filter((it) => values[`group ${it}`]);
    const kept = present.groups.filter((it) => chosen.includes(it) || !list.groups.includes(it));
    const groups = [...new Set([...kept, ...chosen.filter((it) => !list.groups.includes(it))])];
    if (values.source === url) return post("/v1/blocklists/groups?wait=all", { name, groups });
    return commit({ list: { name, source: values.source, groups, allow: present.allow, hours: present.schedule } });
  }
  await dialog(
    `List ${name}`,
    [
      field(
        "URL",
        input({ name: "source", value: url, required: true }),
        !list.enabled && "A new URL enables the list.",
      ),
      report.groups.length > 0 &&
        html(
          "fieldset",
          {},
          html("legend", { class: "label" }, "Only for these groups"),
          inline(report.groups.map((it) => checkbox(it.name, `group ${it.name}`, isAssigned(list, it.name)))),
          small("Without a group, the list applies to all clients."),
        ),
    ],
    { label: "Save", submit: (values) => save(() => store(values), `Saved the list ${name}`) },
  );
}

/** @param {BlockingReport} report @param {ListReport} list @param {ListHits | null} [hits] @returns {TableRow} */
function listRow(report, list, hits) {
  const { name, enabled, problem } = list;
  /** @type {(verb: string, body: unknown, outcome: string) => unknown} */
  const change = (verb, body, outcome) =>
    save(() => post(`/v1/blocklists/${verb}?wait=all`, body), `${outcome} the list ${name}`);
  const onSwitch = (/** @type {boolean} */ isOn) =>
    change("switch", { name, enabled: isOn }, isOn ? "Enabled" : "Disabled");
  return {
    key: name,
    cells: [
      [
        inline(
          toggle(name, { checked: enabled, disabled: !may.editBlocking() }, onSwitch),
          list.allow && badge("ok", "Allowlist"),
        ),
        small(list.source),
      ],
      [shortList(list.groups) || "All clients", list.schedule && small(scheduleText(list.schedule))],
      list.rules === null ? "–" : count(list.rules),
      hits?.is_logged && !list.allow ? count(hits.hits[name] ?? 0) : "–",
      !enabled
        ? badge("neutral", "Disabled")
        : problem
          ? [
              badge("bad", "Failed"),
              small(nodeText(problem)),
              Boolean(list.rules) && small("The rules of the last download still apply."),
            ]
          : list.read_ms
            ? ago(list.read_ms)
            : badge("neutral", "Downloading"),
      may.editBlocking() && [
        enabled && rowButton("Update", name, () => change("refresh", [name], "Started an update of")),
        iconButton("edit", `Edit ${name}`, () => editList(report, list)),
        iconButton("trash", `Remove ${name}`, () => change("remove", name, "Removed")),
      ],
    ],
  };
}

/** @returns {(report: BlockingReport) => Child} */
export function listsCard() {
  /** @type {Resource<ListHits | null>} */
  const hits = new Resource(async () => (live.session?.sees_queries ? get("/v1/figures/lists") : null), {
    dependsOn: isOfConfiguration,
  });
  const add = (/** @type {Values} */ { source, group, type }) => subscribe({ source, group, allow: type === "allow" });
  return (report) =>
    card(
      "Blocklists",
      { aside: may.editBlocking() && button("Choose a well-known list", openCatalog, { style: "small" }) },
      may.editBlocking() &&
        form(
          { class: "fields", "aria-label": "Add list" },
          add,
          field(
            "URL",
            input({ name: "source", class: "wide", placeholder: "https://…", required: true, "data-clear": true }),
          ),
          field("Type", select({ block: "Blocklist", allow: "Allowlist" }, { name: "type" })),
          field("Applies to", select(groupOptions(report), { name: "group" })),
          submitButton("Add list"),
        ),
      table(
        [["List"], ["Applies to"], ["Rules", "number"], ["Hits in 24 h", "number"], ["Updated"], ACTIONS],
        report.lists.filter((it) => !it.filter || it.allow || !it.enabled).map((it) => listRow(report, it, hits.value)),
        "No lists yet.",
      ),
      Boolean(hits.value?.missing.length) &&
        footer(`The hits lack the queries of ${shortList(hits.value?.missing ?? [])}.`),
    );
}
