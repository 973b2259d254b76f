/** Builds elements and renews them. Text from the cluster becomes text nodes, never markup. */

import { moment } from "./format.js";

/** @typedef {Node | string | number | null | undefined | false} One */
/** @typedef {import("./types").Child} Child */

const SVG = "http://www.w3.org/2000/svg";
/** Handlers are properties, so that `patch` can replace them. */
const HANDLERS = /** @type {const} */ (["onclick", "onsubmit", "oninput", "onchange", "onkeydown", "onclose", "ontoggle"]);

/**
 * @param {Element} element
 * @param {Record<string, any>} attributes
 * @param {Child[]} children
 */
function build(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) /** @type {any} */ (element)[name] = value;
    else if (value !== false && value !== null && value !== undefined) element.setAttribute(name, value === true ? "" : String(value));
  }
  for (const child of /** @type {any[]} */ (children).flat(Infinity)) {
    if (child !== null && child !== undefined && child !== false) element.append(typeof child === "number" ? String(child) : child);
  }
  if (element instanceof HTMLSelectElement && "value" in attributes) element.value = attributes.value;
}

/**
 * An element of HTML.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, any>} [attributes]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function make(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  build(element, attributes, children);
  return element;
}

/**
 * An element of a drawing.
 * @param {string} tag
 * @param {Record<string, any>} [attributes]
 * @param {...Child} children
 * @returns {SVGElement}
 */
export function draw(tag, attributes = {}, ...children) {
  const element = /** @type {SVGElement} */ (document.createElementNS(SVG, tag));
  build(element, attributes, children);
  return element;
}

/** Words for whoever does not see what stands around them. @param {string | null} said */
export const unseen = said => make("span", { class: "unseen" }, ` ${said}`);

/** @param {...Child} children */
export const bold = (...children) => make("b", {}, ...children);

/**
 * The parts of a sentence, some of which are elements.
 * @param {TemplateStringsArray} texts
 * @param {...Child} parts
 * @returns {One[]}
 */
export const text = (texts, ...parts) => texts.flatMap((part, index) => [part, /** @type {any} */ (parts[index])]).flat(Infinity);

/** A text of the node: commands stand between backquotes, and times become local ones. @param {string} said @returns {One[]} */
export const prose = said => said.split("`").map((part, index) =>
  (index % 2 ? make("code", {}, part) : part.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, time => moment(Date.parse(time), Date.now()))));

/** The same for a text with a remedy. The clauses with a command are folded away. @param {string} said @returns {Child} */
export function advice(said) {
  const clauses = said.replace(/^[\w ]+:(\d+):\d+: error: /, "Line $1: ").split(/(?<=;) |(?<=\.) (?=[A-Z`])|(?<=,) (?=or if )|(?<=:)(?<!\bif [^;]*) (?=`grapevine )/);
  const hasCommand = (/** @type {string} */ clause) => clause.includes("`grapevine ");
  if (!clauses.some(hasCommand) || clauses.every(hasCommand)) return prose(said);
  const part = (/** @type {boolean} */ isFolded) => prose(clauses.filter(clause => hasCommand(clause) === isFolded).join(" ").replace(/[;:,]$/, ""));
  return [part(false), make("details", { class: "small" }, make("summary", {}, "In a terminal"), part(true))];
}

/** @param {string} id */
export const byId = id => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Makes the children of an element look like these, and keeps those that are there: focus, selected text and what somebody types stay.
 * @param {Element} parent
 * @param {...Child} wanted
 */
export function renew(parent, ...wanted) {
  const fresh = document.createDocumentFragment();
  for (const child of /** @type {any[]} */ (wanted).flat(Infinity)) {
    if (child !== null && child !== undefined && child !== false) fresh.append(typeof child === "number" ? String(child) : child);
  }
  patchChildren(parent, [...fresh.childNodes]);
}

/** @param {Node} node */
const keyOf = node => (node instanceof HTMLElement || node instanceof SVGElement ? node.dataset.key : undefined);

/** @param {Element} parent @param {ChildNode[]} fresh */
function patchChildren(parent, fresh) {
  const keyed = new Map();
  for (const child of parent.childNodes) if (keyOf(child) !== undefined) keyed.set(keyOf(child), child);
  let at = parent.firstChild;
  for (const child of fresh) {
    const key = keyOf(child);
    while (at && (isError(at) || (key === undefined && keyOf(at) !== undefined))) at = at.nextSibling;
    const old = key === undefined ? at : keyed.get(key);
    if (old && old.nodeName === child.nodeName && keyOf(old) === key) {
      if (old === at) at = old.nextSibling;
      else parent.insertBefore(old, at);
      patch(old, child);
      kept.add(old);
    } else {
      parent.insertBefore(child, at);
      kept.add(child);
    }
  }
  for (const child of [...parent.childNodes]) if (!kept.has(child) && !isError(child)) child.remove();
  for (const child of parent.childNodes) kept.delete(child);
}
const kept = new Set();
/** The error of a form stays until the user edits the form. @param {Node} node */
const isError = node => node instanceof HTMLElement && node.classList.contains("field-error");

/** @param {any} old @param {any} fresh */
function patch(old, fresh) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  for (const handler of HANDLERS) if (old[handler] !== fresh[handler]) old[handler] = fresh[handler];
  if (old.dataset.own !== undefined) return;
  const value = fresh.getAttribute("value");
  const isNewValue = value !== old.getAttribute("value");
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name) && name !== "open" && name !== "aria-errormessage") old.removeAttribute(name);
  for (const { name, value: wanted } of fresh.attributes) if (old.getAttribute(name) !== wanted) old.setAttribute(name, wanted);
  // Options are patched by position, so a selection would otherwise move to another value.
  const selected = old.tagName === "SELECT" ? old.value : null;
  patchChildren(old, [...fresh.childNodes]);
  if (selected !== null && old.value !== selected) old.value = [...old.options].some(it => it.value === selected) ? selected : value ?? old.options[0]?.value;
  if (isNewValue && "value" in old && old.tagName !== "BUTTON") old.value = value ?? "";
}
