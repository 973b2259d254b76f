/** The form of one setting. Its type decides the control: a switch, a field, or a list of fields. */

import { button, field, iconButton, input, rowButton, select, toggle } from "./controls.js";
import { focusOn, html, redraw } from "./dom.js";
import { ago, count, groupBy, shortList } from "./format.js";
import { badge, code, errorText, inline, nodeText, paragraph, small, soft } from "./layout.js";
import { PROVIDERS, PROVIDER_OPTIONS } from "./providers.js";
import { may } from "./roles.js";
import { elementsOf, isOfThisNode } from "./setting_drafts.js";

/** @import { SettingDrafts } from "./setting_drafts.js" */
/** @import { Child, SettingReport } from "./types" */

/**
 * @typedef {object} SettingForm
 * @property {string} key
 * @property {string} [help] By default the node's description.
 * @property {string} [label] Of the control, or of each element of a list.
 * @property {string} [example]
 * @property {Record<string, string>} [options]
 * @property {[title: string, render: (element: string) => Child]} [status] A column beside the elements of a list.
 */

/** Longer lists would make typing slow. */
const MAX_ELEMENTS = 500;

/** @param {string} title @param {Child} description @param {Child} content @param {Child} [mark] */
export const settingSection = (title, description, content, mark) =>
  html(
    "section",
    { class: "setting", "aria-label": title, "data-key": title },
    html("header", {}, html("h2", { class: "row" }, title, mark), description),
    html("div", {}, content),
  );

/**
 * The fields of one element. A route has two.
 * @param {SettingForm} shape
 * @param {string} text
 * @param {number} number
 * @param {boolean} readonly
 * @param {(text: string) => void} onInput
 */
function elementFields({ key, label = "Entry", example }, text, number, readonly, onInput) {
  /** @type {(title: string, value: string, hint: string | undefined, whole: (part: string) => string) => Child} */
  const part = (title, value, hint, whole) =>
    input(
      {
        class: "code",
        "aria-label": `${title} ${number}`,
        value,
        placeholder: hint && `e.g. ${hint}`,
        readonly,
        disabled: !may.administer(),
      },
      (typed) => onInput(whole(typed)),
    );
  if (key !== "resolver.routes") return part(label, text, example, String);
  const [domain, ...rest] = text.split("=");
  return [
    part("Domain or network", domain, "ad.example", (typed) =>
      typed.includes("=") ? typed : `${typed}=${rest.join("=")}`,
    ),
    part("Forward to", rest.join("="), "192.0.2.7", (typed) => `${domain}=${typed}`),
  ];
}

/** @param {SettingForm} shape @param {SettingReport} setting @param {SettingDrafts} drafts */
function listFields(shape, setting, drafts) {
  const { key, label = "Entry", status } = shape;
  const [{ replaced, added }, all] = [drafts.of(key), elementsOf(setting)];
  const [elements, isPair] = [
    [...new Set([...all.slice(0, MAX_ELEMENTS), ...replaced.keys()])],
    key === "resolver.routes",
  ];
  const style = `entry ${isPair ? "pair" : status ? "" : "bare"}`;
  const isFixed = isOfThisNode(setting);
  const saved = elements.map((element, index) => {
    const isRemoved = replaced.get(element) === null;
    const flip = () => drafts.edit(key, () => (isRemoved ? replaced.delete(element) : replaced.set(element, null)));
    return html(
      "div",
      { class: `${style} ${isRemoved ? "removed" : ""}`, "data-key": element },
      elementFields(shape, replaced.get(element) ?? element, index + 1, isRemoved || isFixed, (text) =>
        drafts.edit(key, () => replaced.set(element, text)),
      ),
      (status || isPair) && html("span", {}, isRemoved ? badge("bad", "Removed") : status?.[1](element)),
      may.administer() &&
        !isFixed &&
        iconButton(isRemoved ? "undo" : "trash", `${isRemoved ? "Keep" : "Remove"} ${element}`, flip),
    );
  });
  const fresh = added.map((text, index) =>
    html(
      "div",
      { class: style, "data-key": `new ${key} ${index}` },
      elementFields(shape, text, elements.length + index + 1, false, (typed) =>
        drafts.edit(key, () => (added[index] = typed)),
      ),
      (status || isPair) && html("span", {}, badge("accent", "New")),
      iconButton("trash", `Remove ${text || "new entry"}`, () => drafts.edit(key, () => added.splice(index, 1))),
    ),
  );
  function add() {
    drafts.edit(key, () => added.push(""));
    redraw();
    focusOn(`[data-key="new ${key} ${added.length - 1}"] input`);
  }
  const addPreset = (/** @type {string} */ name) => drafts.edit(key, () => added.push(...PROVIDERS[name]));
  const titles = [...(isPair ? ["Domain or network", "Forward to"] : [label]), status?.[0] ?? ""].map((title) =>
    html("span", {}, title),
  );
  return [
    saved.length + fresh.length
      ? html("div", { class: `${style} label`, "aria-hidden": "true", "data-key": "titles" }, titles)
      : !may.administer() && soft("None"),
    saved,
    all.length > MAX_ELEMENTS &&
      small(`${count(all.length - MAX_ELEMENTS)} more are not shown. `, code("grapevine settings"), " has all."),
    fresh,
    may.administer() &&
      inline(
        button(`Add ${label.toLowerCase()}`, add, { icon: "plus" }),
        key === "resolver.upstreams" &&
          select({ "": "Provider presets", ...PROVIDER_OPTIONS }, { "aria-label": "Provider presets" }, addPreset),
      ),
  ];
}

/** @param {SettingForm} shape @param {SettingReport} setting @param {SettingDrafts} drafts */
function singleField({ key, label, example, options }, { json }, drafts) {
  const [value, disabled] = [drafts.of(key).value ?? String(json ?? ""), !may.administer()];
  const set = (/** @type {string | boolean} */ typed) => drafts.edit(key, (draft) => (draft.value = String(typed)));
  if (typeof json === "boolean" && !options)
    return toggle(label ?? "Enabled", { checked: value === "true", disabled }, set);
  return field(
    label ?? "Value",
    options
      ? select({ ...options, [value]: options[value] ?? value }, { value, disabled }, set)
      : input(
          {
            value,
            disabled,
            placeholder: example ? `e.g. ${example}` : "Not set",
            "aria-invalid": drafts.errors.has(key) && "true",
          },
          set,
        ),
  );
}

/** @param {SettingForm} shape @param {SettingReport} setting @param {SettingDrafts} drafts @param {string} title */
export function settingForm(shape, setting, drafts, title) {
  const { key, change, others } = setting;
  const [error, isUnsaved] = [drafts.errors.get(key), drafts.requests().some((it) => it.key === key)];
  const description = [
    paragraph(shape.help ?? nodeText(setting.help)),
    title !== key && small(code(key)),
    change && [
      small(`Changed by ${change.who || change.node}, ${ago(change.changed_ms)}`),
      may.administer() &&
        paragraph(
          rowButton("Reset", `${title} to the default`, () => drafts.edit(key, (draft) => (draft.value = null))),
        ),
    ],
  ];
  const exceptions = groupBy(others, (it) => `${it.problem} ${it.value}`).map((same) =>
    html(
      "p",
      { class: "warn-text" },
      `${shortList(same.map((it) => it.node))}: `,
      same[0].problem ?? `${same[0].place} sets ${same[0].value}, which overrides this form.`,
    ),
  );
  const controls =
    drafts.of(key).value === null
      ? soft("The default applies after you save.")
      : (Array.isArray(setting.json) ? listFields : singleField)(shape, setting, drafts);
  return settingSection(
    title,
    description,
    [controls, error && errorText(error), exceptions],
    isUnsaved && badge("accent", "Unsaved"),
  );
}
