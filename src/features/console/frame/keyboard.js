/** Keyboard shortcuts. Single keys do nothing in fields, and can be turned off (WCAG 2.1.4). */

import { run, toggle } from "./controls.js";
import { dialog } from "./dialog.js";
import { byId, html } from "./dom.js";
import { table } from "./layout.js";
import { current, ownPages } from "./router.js";
import { undoLast } from "./save.js";

const hasSingleKeys = () => localStorage.getItem("keys") !== "off";

export function showShortcuts() {
  const keys = {
    "1 to 9": "Open a page",
    "/": "Search",
    n: "Add an item",
    u: "Undo your last change",
    "↑ ↓": "Move in a table",
    Enter: "Save",
    Escape: "Cancel",
  };
  const rows = Object.entries(keys).map(([key, action]) => ({ key, cells: [html("kbd", {}, key), action] }));
  return dialog("Keyboard shortcuts", [
    table([["Key"], ["Action"]], rows, null, ""),
    toggle("Single-key shortcuts", { checked: hasSingleKeys() }, (isOn) =>
      localStorage.setItem("keys", isOn ? "on" : "off"),
    ),
  ]);
}

/**
 * The action of a key outside fields and dialogs.
 * @param {string} key
 * @param {HTMLElement} target
 * @returns {(() => unknown) | undefined}
 */
function shortcut(key, target) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[key];
  const row = target.closest("tr");
  if (step && row) {
    const rows = [...(row.parentElement?.querySelectorAll("tr:has(a, button)") ?? [])];
    return () =>
      /** @type {HTMLElement | undefined} */ (rows[rows.indexOf(row) + step]?.querySelector("a, button"))?.focus();
  }
  if (!hasSingleKeys()) return undefined;
  const page = ownPages()[Number(key) - 1];
  if (page) return () => (location.hash = page.name);
  return { "/": () => byId("search").focus(), n: current.page?.create, u: undoLast }[key];
}

addEventListener("keydown", (event) => {
  const target = /** @type {HTMLElement} */ (event.target);
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog")) return;
  if (event.key === "Escape") {
    document.querySelector(".dropdown[open]")?.removeAttribute("open");
    if (target.matches("input")) target.blur();
  }
  const action = !target.matches("input:not([type=checkbox]), textarea, select") && shortcut(event.key, target);
  if (!action) return;
  event.preventDefault();
  run(action);
});
