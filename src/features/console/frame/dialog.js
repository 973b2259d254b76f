/** The modal dialog, for forms, confirmations and messages. */

import { Cancelled, button, form, submitButton } from "./controls.js";
import { html, update } from "./dom.js";
import { errorText, stacked } from "./layout.js";

/** @import { Values } from "./controls.js" */
/** @import { Child } from "./types" */

/**
 * Opens a dialog above any other. It is removed when it closes, with its passwords and tokens.
 * @param {string} title
 * @param {Child | (() => Child)} content a function is rendered again with the page
 * @param {{ label: string, style?: string, submit?: (values: Values) => unknown, staysOpen?: boolean }} [action]
 * @returns {Promise<boolean>} whether the action was completed
 */
export function dialog(title, content, action) {
  const render = () => (typeof content === "function" ? content() : content);
  const body = stacked(render());
  const refresh = () => typeof content === "function" && update(body, render());
  const element = html("dialog", { "aria-label": title });
  const submit = async (/** @type {Values} */ values) => {
    await action?.submit?.(values);
    if (!action?.staysOpen) element.close("done");
  };
  const buttons = html(
    "div",
    { class: "row push" },
    action && button(action.staysOpen ? "Close" : "Cancel", () => element.close()),
    submitButton(action?.label ?? "Close", action?.style),
  );
  element.append(form({}, submit, html("h2", {}, title), body, buttons));
  element.oncancel = (event) => {
    if (event.target === element && hasTypedText(element) && !mayDiscard()) event.preventDefault();
  };
  document.body.append(element);
  element.showModal();
  // The browser scrolls to the first control, which can be below the losses in a long preview.
  element.scrollTop = 0;
  addEventListener("redraw", refresh);
  return new Promise((resolve) => {
    element.onclose = () => {
      removeEventListener("redraw", refresh);
      element.remove();
      resolve(element.returnValue === "done");
    };
  });
}

/**
 * Cancels the running action unless the user confirms it.
 * @param {string} title
 * @param {Child} consequence
 * @param {string} label
 */
export async function confirmAction(title, consequence, label, style = "danger") {
  if (!(await dialog(title, html("div", {}, consequence), { label, style }))) throw new Cancelled();
}

/** Whether the user has changed a longer text. @param {ParentNode} scope */
export const hasTypedText = (scope) =>
  [...scope.querySelectorAll("textarea")].some((it) => it.value !== it.defaultValue);

export const mayDiscard = () => window.confirm("Discard your unsaved changes?");

export const closeDialogs = () => document.querySelectorAll("dialog").forEach((it) => it.close());

addEventListener("failed", (event) => dialog("Error", errorText(/** @type {CustomEvent} */ (event).detail)));
