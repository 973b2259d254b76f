/** The elements that only display something: text, badges, banners, cards and tables. */

import { html, svg } from "./dom.js";
import { clockWithSeconds, dateOf, isToday, plural, withoutView } from "./format.js";

/** @import { Child } from "./types" */

/** @typedef {"ok" | "warn" | "bad" | "accent" | "neutral"} Tone */
/** @typedef {[title: string, style?: string, widthRem?: number]} Column */
/** @typedef {{ key: string, cells: Child[], style?: string, detail?: Child }} TableRow */

/** @param {keyof HTMLElementTagNameMap} tag @param {string} [style] @returns {(...children: Child[]) => HTMLElement} */
const wrapper =
  (tag, style) =>
  (...children) =>
    html(tag, { class: style }, children);

export const bold = wrapper("b");
export const small = wrapper("small");
export const code = wrapper("code");
export const paragraph = wrapper("p");
export const preformatted = wrapper("pre", "code");
export const soft = wrapper("span", "soft");
export const inline = wrapper("div", "row");
export const stacked = wrapper("div", "flow");
export const empty = wrapper("p", "empty");
export const footer = wrapper("footer");

/** @param {string} name */
export const icon = (name) => svg("svg", { class: "icon", "aria-hidden": "true" }, svg("use", { href: `#i-${name}` }));

/** @param {Tone} tone @param {string} text */
export const badge = (tone, text) => html("span", { class: `badge ${tone}` }, text);

/** @param {Tone} tone @param {string} text */
export const stateBadge = (tone, text) => html("span", { class: `badge dot ${tone}` }, text);

/** A message of the node, unchanged. Backquotes mark code. @param {string} text */
export const nodeText = (text) => text.split("`").map((part, index) => (index % 2 ? code(part) : part));

/** A message with several lines points at a column, which needs a monospaced font. @param {string} message */
export const errorText = (message) =>
  html("p", { class: message.includes("\n") ? "error code" : "error", role: "alert" }, nodeText(message));

/** @param {string} title @param {Child} [subtitle] @param {...Child} actions */
export const heading = (title, subtitle, ...actions) =>
  html(
    "div",
    { class: "heading", "data-key": "heading" },
    html("div", {}, html("h1", {}, title), subtitle && paragraph(subtitle)),
    inline(actions),
  );

/**
 * @param {"ok" | "warn" | "bad"} tone
 * @param {{ title?: string, text?: Child, actions?: Child, more?: Child }} parts
 */
export const banner = (tone, { title, text, actions, more }) =>
  html(
    "section",
    { class: `banner ${tone}${more ? " major" : ""}`, role: tone === "bad" ? "alert" : "status" },
    icon(tone),
    html("div", {}, title && html("h2", {}, title), text),
    actions && inline(actions),
    more,
  );

/** @param {string[]} [warnings] the node's messages */
export const warningBanners = (warnings = []) => warnings.map((it) => banner("warn", { text: nodeText(it) }));

/**
 * @param {string} title
 * @param {{ aside?: Child, mark?: Child, style?: string, isUntitled?: boolean }} options `mark` follows the title
 * @param {...Child} content
 */
export const card = (title, { aside, mark, style = "", isUntitled }, ...content) =>
  html(
    "section",
    { class: `card ${style}`, "aria-label": title, "data-key": title },
    isUntitled
      ? html("h2", { class: "unseen" }, title)
      : html("header", {}, html("h2", { class: "row" }, title, mark), aside),
    content,
  );

/** The last column of a table, with the buttons of each row. @type {Column} */
export const ACTIONS = ["Actions", "end"];

/** @param {Column[]} columns @param {TableRow[]} rows @param {Child} ifEmpty */
export function table(columns, rows, ifEmpty, style = "stack labelled") {
  if (rows.length === 0) return empty(ifEmpty);
  const titles = columns.map(([title, kind, width]) =>
    html(
      "th",
      { scope: "col", class: kind, style: width && `width:${width}rem` },
      kind === "end" ? html("span", { class: "unseen" }, title) : title,
    ),
  );
  const body = rows.map(({ key, cells, style: kind, detail }) => [
    html(
      "tr",
      { "data-key": key, class: kind },
      cells.map((cell, index) => html("td", { class: columns[index][1], "data-label": columns[index][0] }, cell)),
    ),
    detail &&
      html(
        "tr",
        { "data-key": `detail ${key}`, class: "detail" },
        html("td", { colspan: visibleColumns(columns) }, detail),
      ),
  ]);
  return html("table", { class: style }, html("thead", {}, html("tr", {}, titles)), html("tbody", {}, body));
}

/** The style sheet hides optional columns on narrow screens. @param {Column[]} columns */
const visibleColumns = (columns) =>
  columns.filter(([, kind]) => !kind?.includes("optional") || !matchMedia("(max-width: 72rem)").matches).length;

/** @param {string} style @param {[string, Child][]} entries */
export const definitions = (style, entries) =>
  html(
    "dl",
    { class: style },
    entries.map(([term, value]) => html("div", {}, html("dt", {}, term), html("dd", {}, value))),
  );

/** @param {[label: string, shape: SVGElement, style?: string][]} entries */
export const legend = (entries) =>
  html(
    "ul",
    { class: "legend" },
    entries.map(([label, shape, style]) =>
      html("li", {}, svg("svg", { class: style, "aria-hidden": "true" }, shape), label),
    ),
  );

/** @param {number} ms */
export const timestamp = (ms) => [
  html("time", { class: "soft" }, clockWithSeconds(ms)),
  !isToday(ms) && small(dateOf(ms)),
];

/**
 * One of the values between which the user decides in a conflict.
 * @param {string} title
 * @param {string[]} values
 * @param {Child} action
 */
export const versionCard = (title, values, action) =>
  html("div", { class: "card version" }, paragraph(small(title), code(values.join("\n") || "Deleted")), action);

/**
 * Added and removed records.
 * @param {string[]} lines each with its sign
 * @param {number} [omitted] the number of further ones
 */
export function diff(lines, omitted = 0, limit = 40) {
  const more = omitted + Math.max(0, lines.length - limit);
  const shown = lines
    .slice(0, limit)
    .map((line) =>
      html("span", { class: { "+": "ok-text", "-": "bad-text" }[line[0]] }, line.replace(/\S+/g, withoutView)),
    );
  return lines.length > 0 && html("pre", { class: "code diff" }, shown, more > 0 && soft(plural(more, "more record")));
}
