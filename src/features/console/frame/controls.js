/** The parts of forms that all views share, and which of them a user sees. */

import { live } from "./api.js";
import { make, unseen } from "./dom.js";
import { withoutView } from "./format.js";
import { ask, close } from "./login.js";
import { words } from "./words.js";

/** @typedef {import("./dom.js").Child} Child */

/** Visitors see all controls, because a change asks them to log in. @param {(session: import("./api.js").Session) => boolean} isPermitted */
const permits = isPermitted => !live.session?.who || isPermitted(live.session);
/** @param {import("./api.js").Session} session @param {string} zone */
const isInScope = (session, zone) => session.edits_records || session.zones.includes(zone) || session.zones.includes(withoutView(zone));

/** What the user's role permits. */
export const may = {
  administer: () => permits(it => it.is_admin),
  editBlocking: () => permits(it => it.edits),
  /** Without a zone: in any zone. @param {string} [zone] */
  editRecords: zone => permits(it => (zone ? isInScope(it, zone) : it.edits_records || it.zones.length > 0)),
  /** A user who is limited to some zones can create only those. @param {(zone: string) => boolean} exists */
  createZone: exists => may.editZone() && permits(it => it.edits_records || !it.zones.every(exists)),
  /** To create, replace or delete it. @param {string} [zone] */
  editZone: zone => may.editRecords(zone) && permits(it => it.reads_settings),
};

/** A word of a sentence that one can change. @param {string} label @param {Record<string, string>} options @param {string} value @param {((event: Event) => void) | null} onchange */
export const select = (label, options, value, onchange) =>
  make("select", { "aria-label": label, value, onchange }, Object.entries(options).map(([key, said]) => make("option", { value: key }, said)));

/** A text field of a dialog. @param {Record<string, unknown>} [attributes] */
export const input = attributes => make("input", { class: "plain-input", autocapitalize: "none", spellcheck: "false", ...attributes });

/** @param {string} label @param {Child} control */
export const field = (label, control) => make("label", { class: "field more" }, label, control);

/** @param {Child} label @param {() => unknown} onclick @param {string} [subject] for screen readers */
export const button = (label, onclick, subject) => make("button", { type: "button", onclick }, label, subject && unseen(subject));

/** Opens a dialog that has nothing to save. @param {string} title @param {...Child} content */
export const infoDialog = (title, ...content) => ask(title, content, make("p", { class: "actions more" }, make("button", { type: "button", class: "main", onclick: close }, words.close)));

/** The end of a list that has further rows. @param {number} shown @param {number | null} total @param {() => unknown} onclick */
export const moreRows = (shown, total, onclick) => make("p", { class: "more soft" }, total !== null && [words.shownOf(shown, total), " "], button(words.more100, onclick));

/** A field that filters a list by name. @param {string} value @param {(text: string) => void} changed */
export const nameFilter = (value, changed) => make("input", {
  "aria-label": words.textInName, placeholder: words.anyName, size: 18, value, oninput: (/** @type {Event} */ event) => changed(/** @type {HTMLInputElement} */ (event.target).value),
});

/** The main action of a view, which the key `n` also starts. @param {string} label @param {() => unknown} onclick */
export const newButton = (label, onclick) => make("button", { class: "main", type: "button", id: "new", onclick }, label, " ", make("kbd", {}, "n"));

/** Stores the value of a field in an object. @param {Record<string, any>} values @param {string} key */
export const take = (values, key) => (/** @type {Event} */ event) => void (values[key] = /** @type {HTMLInputElement} */ (event.target).value);

/** The handler of a form that the browser must not send. @param {() => unknown} job */
export const submitted = job => (/** @type {Event} */ event) => {
  event.preventDefault();
  job();
};

/**
 * Opens a dialog with a form, which closes once `submit` returns a truthy value.
 * @param {string} title @param {Child} content @param {() => Promise<unknown>} submit @param {{ label?: string, further?: Child }} [buttons]
 */
export function formDialog(title, content, submit, { label = words.saveEverywhere, further } = {}) {
  /** @type {HTMLFormElement} */
  const form = make("form", { onsubmit: submitted(async () => (await submit()) && form.isConnected && close()) }, content,
    make("p", { class: "actions more" }, make("button", { class: "main" }, label), button(words.leaveIt, close), further));
  const opened = ask(title, form);
  /** @type {HTMLElement | null} */ (form.querySelector(":is(input, select, textarea):enabled"))?.focus();
  return opened;
}

/** The button keeps its result when the page is rendered again. */
let lastCopy = { content: "", label: "" };

/** A text with a button that copies it. @param {string} content @param {string} subject */
export function copyable(content, subject) {
  /** @param {Event} event */
  const copy = async event => {
    const control = /** @type {HTMLElement} */ (event.currentTarget);
    getSelection()?.selectAllChildren(/** @type {Node} */ (control.previousSibling));
    // The clipboard API needs HTTPS.
    const isCopied = await navigator.clipboard?.writeText(content).then(() => true, () => false) || document.execCommand("copy");
    lastCopy = { content, label: isCopied ? words.copied : words.copyByHand };
    control.replaceChildren(lastCopy.label, unseen(subject));
  };
  return make("div", { class: "copyable" }, make("pre", { class: "frame", tabindex: 0 }, content), make("button", { type: "button", class: "plain", onclick: copy }, lastCopy.content === content ? lastCopy.label : words.copy, unseen(subject)));
}

/** Keeps the filters of a view in the address, for links and reloads. @param {Record<string, string>} values */
export function remember(values) {
  const params = new URLSearchParams(Object.entries(values).filter(([, value]) => value));
  history.replaceState(null, "", `${location.hash.split("?")[0]}${params.size ? `?${params}` : ""}`);
}
