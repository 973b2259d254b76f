/** Says what was saved, and takes it back until the next change. */

import { get, live } from "./api.js";
import { advice, byId, make, renew } from "./dom.js";
import { undoChange } from "./diary.js";
import { act, refuse } from "./login.js";
import { words } from "./words.js";

/** @type {(() => void) | null} */
let undoLast = null;
/** @type {ReturnType<typeof setTimeout> | undefined} */
let hiding;
/** Counts the saves, so that only the latest one offers an undo. */
let saves = 0;

/** Makes the open view load its data again, after a change or an undo. */
export const reloadView = () => void dispatchEvent(new Event("saved"));

/** Takes back the last change that was made here. */
export const undo = () => undoLast?.();

/**
 * @param {import("./dom.js").Child} said
 * @param {(() => void) | null} [takeBack]
 */
export function say(said, takeBack = null) {
  undoLast = takeBack;
  clearTimeout(hiding);
  renew(byId("tray"), make("div", { class: "tray", role: "status" }, make("span", {}, said),
    takeBack && make("button", { type: "button", "data-key": "undo", onclick: takeBack }, words.undo, " ", make("kbd", {}, "u")),
    make("button", { type: "button", "data-key": "close", onclick: hide, "aria-label": words.close }, "×")));
  if (!takeBack) hiding = setTimeout(hide, 8000);
}

export const hide = () => renew(byId("tray"));

/** Withdraws the offer to undo the last change, and returns a function that restores it. */
function withdrawUndo() {
  const tray = byId("tray");
  const [takeBack, shown] = [undoLast, [...tray.children]];
  if (!takeBack) return () => {};
  undoLast = null;
  tray.replaceChildren();
  return () => {
    if (tray.children.length) return;
    undoLast = takeBack;
    tray.replaceChildren(...shown);
  };
}

/**
 * Makes a change, says that it is saved, and offers the way back.
 * @template T
 * @param {(isAccepted: boolean) => Promise<T>} job
 * @param {(done: T) => import("./dom.js").Child} describe
 * @returns {Promise<T | undefined>}
 */
export async function save(job, describe) {
  let before = Infinity;
  let done;
  // The change can take effect before its response arrives. Until then, Undo would revert the change before it.
  const [mine, restoreUndo] = [++saves, withdrawUndo()];
  try {
    done = await act(async isAccepted => {
      before = await get("/v1/changes?limit=1").then(changes => changes[0]?.number ?? -1, () => Infinity);
      return job(isAccepted);
    });
  } catch (error) {
    refuse(error);
  }
  if (done === undefined) {
    if (mine === saves) restoreUndo();
    return undefined;
  }
  const warnings = /** @type {string[]} */ (/** @type {any} */ (done)?.warnings ?? []);
  const said = [describe(done), " ", spread(/** @type {any} */ (done)), warnings.slice(0, 3).map(warning => make("span", { class: "warning" }, advice(words.capital(warning, true))))];
  say(said);
  reloadView();
  try {
    // A request that changed nothing must not offer to undo an earlier change.
    const changes = /** @type {import("./types").ZoneChange[]} */ (await get("/v1/changes?limit=10"));
    const own = changes.find(change => change.number > before && change.via !== "system" && (change.who ?? "") === (live.session?.who ?? ""));
    if (own && mine === saves) say(said, () => undoChange(own));
  } catch {
    /* It is saved all the same, and the history has it. */
  }
  return done;
}

/** How far a change has spread, if the node says so. @param {{ spread?: import("./types").Spread | null, unconfirmed?: string } | null} done */
function spread(done) {
  if (done?.unconfirmed) return words.notConfirmed(done.unconfirmed);
  const found = done?.spread;
  if (!found) return "";
  return found.seen >= found.live ? words.onAllNodes(found.live) : words.onSomeNodes(found.seen, found.live);
}
