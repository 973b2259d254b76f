/** The controls that all pages share. Their actions may be asynchronous, and may throw an error, which is shown. */

import { html, redraw } from "./dom.js";
import { count, plural } from "./format.js";
import { bold, code, errorText, footer, icon, inline, preformatted, small, soft, table } from "./layout.js";
import { PAGE_ROWS } from "./resource.js";

/** @import { Attributes } from "./dom.js" */
/** @import { Column, TableRow } from "./layout.js" */
/** @import { Child } from "./types" */

/** @typedef {Record<string, string>} Values The fields of a form by name, trimmed. */
/** @typedef {{ style?: string, icon?: string, subject?: string, disabled?: boolean }} ButtonOptions */

/** Ends an action without a message, because the user has cancelled it. */
export class Cancelled extends Error {}

/**
 * Runs an action. Without `onError`, an error gets a dialog.
 * @param {() => unknown} action
 * @param {Element} [control] is marked as busy meanwhile
 * @param {(message: string) => void} [onError]
 */
export async function run(action, control, onError) {
  try {
    const result = action();
    if (result instanceof Promise) control?.toggleAttribute("data-busy", true);
    await result;
  } catch (error) {
    const detail = /** @type {Error} */ (error).message;
    if (error instanceof Cancelled) return;
    if (onError) onError(detail);
    else dispatchEvent(new CustomEvent("failed", { detail }));
  } finally {
    control?.removeAttribute("data-busy");
    redraw();
  }
}

/** @param {(control: HTMLInputElement) => unknown} action */
const handler = (action) => (/** @type {Event} */ event) => {
  const control = /** @type {HTMLInputElement} */ (event.currentTarget);
  // A double click must not make a change twice.
  if (event.type !== "click" || !control.hasAttribute("data-busy")) run(() => action(control), control);
};

/**
 * @param {string} label
 * @param {() => unknown} action
 * @param {ButtonOptions} [options] `subject` completes the label for screen readers
 */
export function button(label, action, { style, icon: symbol, subject, disabled } = {}) {
  const name = subject && `${label} ${subject}`;
  const attributes = { type: "button", class: style, disabled, "aria-label": name, "data-key": name ?? label };
  return html("button", { ...attributes, onclick: handler(() => action()) }, symbol && icon(symbol), label);
}

/**
 * A button in the row of a table.
 * @param {string} label
 * @param {string} subject
 * @param {() => unknown} action
 */
export const rowButton = (label, subject, action) => button(label, action, { style: "small", subject });

/** @param {string} label @param {() => unknown} action */
export const addButton = (label, action) => button(label, action, { style: "primary", icon: "plus" });

/** @param {string} symbol @param {string} label @param {() => unknown} action @param {Attributes} [attributes] */
export const iconButton = (symbol, label, action, attributes) =>
  html(
    "button",
    {
      type: "button",
      class: "plain",
      "aria-label": label,
      title: label,
      onclick: handler(() => action()),
      ...attributes,
    },
    icon(symbol),
  );

/** @param {string} label */
export const submitButton = (label, style = "primary") => html("button", { type: "submit", class: style }, label);

/** @param {Child} label @param {string} href @param {string} [style] */
export const link = (label, href, style) => html("a", { href, class: style }, label);

/** @param {Attributes} attributes @param {(text: string) => unknown} [onInput] */
export const input = (attributes, onInput) =>
  html("input", {
    autocapitalize: "none",
    autocomplete: "off",
    spellcheck: "false",
    oninput: onInput && handler((it) => void onInput(it.value)),
    ...attributes,
  });

/**
 * @param {Record<string, string>} options the labels by value
 * @param {Attributes} attributes
 * @param {(value: string) => unknown} [onChange]
 */
export const select = (options, { value, ...attributes }, onChange) =>
  html(
    "select",
    { ...attributes, onchange: onChange && handler((it) => onChange(it.value)) },
    Object.entries(options).map(([key, label]) =>
      html("option", { value: key, "data-key": key, selected: key === (value ?? "") }, label),
    ),
  );

/** @param {string} name @param {string} value @param {Attributes} attributes */
export const textarea = (name, value, attributes) =>
  html("textarea", { name, class: "code", spellcheck: "false", ...attributes }, value);

/** @param {string} label @param {HTMLElement} control @param {Child} [help] */
export const field = (label, control, help) =>
  html("label", { class: "field", "data-key": label }, html("span", {}, label), control, help && small(help));

/**
 * A switch.
 * @param {string} label
 * @param {Attributes} attributes
 * @param {(isOn: boolean) => unknown} [onChange]
 */
export const toggle = (label, attributes, onChange) =>
  html(
    "label",
    { class: "switch" },
    html("input", {
      type: "checkbox",
      role: "switch",
      ...attributes,
      onchange: onChange && handler((it) => onChange(it.checked)),
    }),
    label,
  );

/** @param {string} label @param {string} name @param {boolean} checked */
export const checkbox = (label, name, checked) =>
  html("label", { class: "check" }, html("input", { type: "checkbox", name, checked }), label);

/**
 * @param {string} label
 * @param {Record<string, string>} options
 * @param {string} value
 * @param {(value: string) => unknown} onChange
 */
export const segments = (label, options, value, onChange) =>
  html(
    "div",
    { class: "segments", role: "radiogroup", "aria-label": label },
    Object.entries(options).map(([key, title]) =>
      html(
        "label",
        {},
        html("input", {
          type: "radio",
          name: label,
          checked: key === value,
          onchange: handler(() => void onChange(key)),
        }),
        title,
      ),
    ),
  );

/** @param {string} label @param {string} value @param {(text: string) => unknown} onInput */
export const searchBox = (label, value, onInput) =>
  html(
    "span",
    { class: "search" },
    icon("search"),
    input({ type: "search", "aria-label": label, placeholder: label, value }, onInput),
  );

/** @param {string} symbol @param {string} label @param {Child[]} items */
export const dropdown = (symbol, label, items, style = "") =>
  html(
    "details",
    { class: `dropdown ${style}` },
    html("summary", { class: "button" }, icon(symbol), html("span", { class: "clip" }, label), icon("down")),
    html(
      "ul",
      {},
      items.map((item) => html("li", {}, item)),
    ),
  );

/** @param {string} label @param {...Child} content */
export const disclosure = (label, ...content) =>
  html("details", { class: "disclosure" }, html("summary", {}, label), content);

/** A value that expands on request if it is long. @param {string} text */
export const longValue = (text) =>
  text.length <= 48
    ? html("code", { title: text }, text)
    : html(
        "details",
        { class: "long" },
        html("summary", {}, html("code", { class: "clip" }, text.slice(0, 120))),
        code(text),
      );

/**
 * The end of a table with further rows.
 * @param {number} shown
 * @param {number | null} total
 * @param {() => unknown} action
 */
export const moreRows = (shown, total, action) =>
  footer(
    soft(`${count(shown)}${total ? ` of ${count(total)}` : ""} shown`),
    button("Load more", action, { style: "small" }),
  );

/**
 * @param {number} changes
 * @param {{ text?: Child, warning?: Child, isBlocked: boolean, discard: () => unknown, store: () => unknown }} options
 */
export const saveBar = (changes, { text, warning, isBlocked, discard, store }) =>
  changes > 0 &&
  html(
    "section",
    { class: "savebar", "aria-label": "Unsaved changes", "data-key": "savebar" },
    warning,
    inline(
      bold(plural(changes, "unsaved change")),
      text,
      html(
        "div",
        { class: "row push" },
        button("Discard", discard),
        button(warning ? "Save anyway" : "Save changes", store, {
          style: warning ? "danger" : "primary",
          disabled: isBlocked,
        }),
      ),
    ),
  );

/** A text with a button that copies it. @param {string} text */
export function copyable(text) {
  const copy = handler(async (control) => {
    getSelection()?.selectAllChildren(/** @type {Node} */ (control.previousSibling));
    // The clipboard API needs HTTPS.
    const isCopied = await navigator.clipboard?.writeText(text).then(
      () => true,
      () => false,
    );
    control.textContent = isCopied || document.execCommand("copy") ? "Copied" : "Press Ctrl+C";
  });
  return html(
    "div",
    { class: "copyable" },
    preformatted(text),
    html("button", { type: "button", onclick: copy }, "Copy"),
  );
}

/** The values that each form is submitting. @type {WeakMap<Element, string>} */
const submitting = new WeakMap();

/**
 * A form that shows the error of its action, and keeps the input. After a success, it empties the `data-clear` fields.
 * @param {Attributes} attributes
 * @param {(values: Values) => unknown} action
 * @param {...Child} content
 */
export function form(attributes, action, ...content) {
  const clearError = (/** @type {Event} */ event) =>
    /** @type {Element} */ (event.currentTarget).querySelector("[data-kept]")?.remove();
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    clearError(event);
    const element = /** @type {HTMLFormElement} */ (event.currentTarget);
    const entries = [...new FormData(element)].map(([name, value]) => [
      name,
      name.endsWith("password") ? value : String(value).trim(),
    ]);
    const values = Object.fromEntries(entries);
    if (submitting.get(element) === String(entries)) return;
    submitting.set(element, String(entries));
    const submit = async () => {
      await action(values);
      const fields = [...element.querySelectorAll("input")].filter((it) => "clear" in it.dataset);
      // The user may have begun the next entry.
      if (fields.every((it) => it.value.trim() === values[it.name])) fields.forEach((it) => (it.value = ""));
    };
    await run(submit, element, (message) => showError(element, message));
    submitting.delete(element);
  }
  return html("form", { ...attributes, onsubmit, oninput: clearError }, content);
}

/** @param {HTMLFormElement} element @param {string} message */
function showError(element, message) {
  if (!element.isConnected) return void dispatchEvent(new CustomEvent("failed", { detail: message }));
  const error = errorText(message);
  error.dataset.kept = "";
  element.insertBefore(error, element.querySelector(":scope > .row"));
  error.scrollIntoView({ block: "nearest" });
}

/** Returns a function that renders a table with the first items, and more on request. */
export function pagedTable(limit = PAGE_ROWS) {
  /** @type {<T>(columns: Column[], items: T[], row: (item: T) => TableRow, ifEmpty: Child, style?: string) => Child} */
  return (columns, items, row, ifEmpty, style = undefined) => [
    table(
      columns,
      items.slice(0, limit).map((item) => row(item)),
      ifEmpty,
      style,
    ),
    items.length > limit && moreRows(limit, items.length, () => (limit += PAGE_ROWS)),
  ];
}
