/** Creates elements, and updates the document in place. Strings become text nodes, never markup. */

/** @import { Child } from "./types" */

/** @typedef {Record<string, unknown>} Attributes */

/** Handlers are properties, so that an update can replace them. */
const HANDLERS = ["onclick", "onsubmit", "oninput", "onchange", "onkeydown", "onblur", "onmousedown"];
/** The attributes that the browser or a running action sets. An update keeps them. */
const TRANSIENT = ["open", "data-busy"];

/** @param {unknown} value */
const isPresent = (value) => value !== false && value !== null && value !== undefined;

/**
 * @template {HTMLElement | SVGElement} E
 * @param {E} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) Reflect.set(element, name, value);
    else if (isPresent(value)) setAttribute(element, name, value === true ? "" : String(value));
  }
  for (const child of /** @type {any[]} */ (children).flat(Infinity)) {
    if (isPresent(child) && child !== "") element.append(child);
  }
  return element;
}

/** @param {HTMLElement | SVGElement} element @param {string} name @param {string} value */
function setAttribute(element, name, value) {
  // The Content Security Policy permits styles only through the CSSOM.
  if (name === "style") element.style.cssText = value;
  else element.setAttribute(name, value);
}

/**
 * An HTML element. `data-key` identifies it among its siblings in an update.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Attributes} [attributes]
 * @param {...Child} children
 */
export const html = (tag, attributes = {}, ...children) => build(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Attributes} [attributes] @param {...Child} children */
export const svg = (tag, attributes = {}, ...children) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Renders the frame, the page and the open dialogs again. */
export const redraw = () => void dispatchEvent(new Event("redraw"));

/**
 * Gives an element these children. Matching elements stay, with their focus and the text that was typed.
 * @param {Element} parent
 * @param {...Child} children
 */
export const update = (parent, ...children) => patchChildren(parent, html("div", {}, children));

/** The children by their tag, their key, and their position among equal ones. @param {Element} parent */
function indexed(parent) {
  /** @type {Map<string, ChildNode>} */
  const children = new Map();
  const counts = new Map();
  for (const child of parent.childNodes) {
    const data = /** @type {HTMLElement} */ (child).dataset;
    // The error of a form stays until the user edits the form.
    if (data?.kept !== undefined) continue;
    const kind = `${child.nodeName} ${data?.key}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    children.set(`${counts.get(kind)} ${kind}`, child);
  }
  return children;
}

/** @param {Element} parent @param {Element} model */
function patchChildren(parent, model) {
  const [present, wanted] = [indexed(parent), indexed(model)];
  for (const [key, child] of present) if (!wanted.has(key)) child.remove();
  let next = parent.firstChild;
  for (const [key, fresh] of wanted) {
    const old = present.get(key);
    if (old) patch(old, fresh);
    if (old === next) next = old.nextSibling;
    else parent.insertBefore(old ?? fresh, next);
  }
}

/** @param {any} old @param {any} fresh */
function patch(old, fresh) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  // A control with a handler shows the page's state. Others keep the user's input until their default changes.
  const isBound = fresh.oninput || (fresh.tagName === "SELECT" && fresh.onchange);
  const [value, isNew] = [fresh.value, isBound || fresh.defaultValue !== old.defaultValue];
  for (const handler of HANDLERS) old[handler] = fresh[handler];
  for (const name of old.getAttributeNames()) {
    if (!fresh.hasAttribute(name) && !TRANSIENT.includes(name)) old.removeAttribute(name);
  }
  for (const it of fresh.attributes) if (old.getAttribute(it.name) !== it.value) setAttribute(old, it.name, it.value);
  patchChildren(old, fresh);
  if (old.hasAttribute("data-busy")) return;
  if (isNew && old.value !== value) old.value = value;
  if (fresh.onchange && "checked" in fresh) old.checked = fresh.checked;
}

/** Moves the focus to an element of the page, and selects its text. @param {string} selector */
export function focusOn(selector) {
  const element = /** @type {HTMLInputElement | null} */ (byId("main").querySelector(selector));
  element?.focus();
  element?.select?.();
}

/** @param {string} name @param {BlobPart[]} parts */
export function saveFile(name, parts) {
  const href = URL.createObjectURL(new Blob(parts));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 10000);
}
