/** Makes a change, reports its outcome in a toast, and offers to undo it. */

import { get, live, onQuestion, post } from "./api.js";
import { button, iconButton } from "./controls.js";
import { confirmAction } from "./dialog.js";
import { byId, html, update } from "./dom.js";
import { capitalised } from "./format.js";
import { icon, nodeText } from "./layout.js";
import { authorised } from "./login.js";
import { outcomeNotes, outcomeSummary } from "./outcome.js";
import { isReversible, wholeTitle } from "./phrases.js";
import { refreshResources } from "./resource.js";

/** @import { ZoneChange } from "./types" */

/** How long a toast without a warning or an undo stays. */
const TOAST_MS = 8000;

/** @type {{ text: string, warnings: string[], change?: ZoneChange[] } | null} */
let toast = null;
/** The number of changes in progress. Meanwhile, Undo would revert an earlier change than the user expects. */
let running = 0;

onQuestion((reason) => confirmAction("Confirmation", nodeText(capitalised(reason)), "Continue anyway"));

function renderToast() {
  const shown = running ? null : toast;
  byId("toast").className = shown ? "toast" : "";
  update(
    byId("toast"),
    shown && [
      icon(shown.warnings.length ? "warn" : "ok"),
      html(
        "span",
        {},
        shown.text,
        shown.warnings.map((it) => html("span", { class: "warning" }, nodeText(it))),
      ),
      shown.change && button("Undo", undoLast, { style: "small" }),
      iconButton("close", "Dismiss", dismissToast),
    ],
  );
}

export function dismissToast() {
  toast = null;
  renderToast();
}

/** @param {string} text @param {string[]} [warnings] @param {ZoneChange[]} [change] the parts that Undo reverts */
export function notify(text, warnings = [], change) {
  const shown = (toast = { text, warnings, change });
  if (!change && !warnings.length) setTimeout(() => toast === shown && dismissToast(), TOAST_MS);
  renderToast();
}

/** @param {number} limit @returns {Promise<ZoneChange[] | null>} */
const ownChanges = (limit) => get("/v1/changes", { limit, who: live.session?.who }).catch(() => null);

/**
 * @template T
 * @param {() => Promise<T>} request
 * @param {string | ((result: T) => string | Promise<string>)} message the outcome, without a full stop
 */
export async function save(request, message) {
  running++;
  renderToast();
  try {
    let before = Infinity;
    const result = await authorised(async () => {
      before = await get("/v1/changes", { limit: 1 }).then(
        (changes) => changes[0]?.number ?? -1,
        () => Infinity,
      );
      return request();
    });
    const outcome = /** @type {any} */ (result) ?? {};
    // A request that changed nothing must not offer to undo another change.
    const made = outcome.changed === false ? [] : (await ownChanges(10))?.filter((it) => it.number > before);
    const id = made?.find((it) => !outcome.set || it.set === outcome.set)?.id;
    const change = made?.filter((it) => it.id === id) ?? [];
    const text = typeof message === "string" ? message : await message(result);
    notify(outcomeSummary(text, outcome), outcomeNotes(outcome), id && made && isReversible(made) ? change : undefined);
    return result;
  } finally {
    running--;
    renderToast();
    refreshResources();
  }
}

/** @param {ZoneChange[]} parts those of one change */
export async function undoChange(parts) {
  const result = await authorised(() => post("/v1/undo", { id: parts[0].id }));
  notify(outcomeSummary(`Undone: ${wholeTitle(parts)}`, result), outcomeNotes(result));
  refreshResources();
}

/** Undoes the change in the toast. */
export const undoLast = () => !running && toast?.change && undoChange(toast.change);
