/** Sends a query to all nodes, and shows their answers with the reason. */

import { get } from "./api.js";
import { field, input, select } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { groupBy, latency, plain, segment, shortList } from "./format.js";
import { clientOf, domainOf } from "./input.js";
import { bold, code, nodeText, paragraph, preformatted, small, soft, stacked } from "./layout.js";
import { authorOf, scopeText } from "./phrases.js";

/** @import { Values } from "./controls.js" */
/** @import { AskReport, ExplainReport, ExplainStep, StepRule } from "./types" */

const TYPES = ["A", "AAAA", "CNAME", "MX", "TXT", "NS", "SOA", "SRV", "PTR", "HTTPS", "CAA"];

/** The owner of a rule. @param {StepRule} rule */
export const ruleSource = (rule) =>
  rule.list
    ? `the list ${rule.list}`
    : rule.device || rule.group || rule.zone === "rpz."
      ? `a rule for ${scopeText(rule)}`
      : `the policy zone ${plain(rule.zone)}`;

/** @param {ExplainStep} step */
export const stepReason = ({ name, rule, why, records }) =>
  html(
    "div",
    {},
    paragraph(
      bold(plain(name)),
      ": ",
      rule ? [`${rule.effect === "replaced" ? "rewritten" : rule.effect} by ${ruleSource(rule)}`] : nodeText(why),
    ),
    !rule &&
      records.slice(0, 8).map(({ record, edit }) => edit && paragraph(small(code(record), ` · ${authorOf(edit)}`))),
  );

/** @param {AskReport} report @param {ExplainReport} explanation */
function answersOf({ answers, down }, { steps }) {
  const groups = groupBy(answers, (it) => JSON.stringify([it.rcode, it.records, it.error]));
  const shown = groups.map((same) => {
    const nodes =
      groups.length === 1 && same.length > 1 ? `All ${same.length} nodes` : shortList(same.map((it) => it.node));
    const { error, rcode, records } = same[0];
    return [
      paragraph(bold(nodes), `: ${error ?? rcode}, ${latency(Math.max(...same.map((it) => it.took_us)))}`),
      records.length > 0 && preformatted(records.join("\n")),
    ];
  });
  return stacked(shown, steps.map(stepReason), down.length > 0 && soft(`Down: ${shortList(down)}`));
}

/** @param {{ name?: string, rtype?: string, client?: string | null }} [query] is sent at once */
export async function lookUpName({ name = "", rtype = "A", client } = {}) {
  /** @type {[AskReport, ExplainReport] | undefined} */
  let result;
  /** @param {Values} values */
  async function ask(values) {
    const [subject, parameters] = [
      segment(domainOf(values.name)),
      { type: values.type, client: clientOf(values.client) },
    ];
    result = undefined;
    result = await Promise.all([get(`/v1/ask/${subject}`, parameters), get(`/v1/explain/${subject}`, parameters)]);
  }
  const content = () => [
    html(
      "div",
      { class: "fields" },
      field("Domain", input({ name: "name", class: "wide", value: name, required: true })),
      field(
        "Type",
        select(Object.fromEntries([...TYPES, rtype].map((it) => [it, it])), { name: "type", value: rtype }),
      ),
      field("Client", input({ name: "client", value: client, placeholder: "Optional" })),
    ),
    result && answersOf(...result),
  ];
  if (name) await ask({ name, type: rtype, client: client ?? "" });
  await dialog("DNS lookup", content, { label: "Query all nodes", submit: ask, staysOpen: true });
}
