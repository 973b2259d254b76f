/** Who changed what, and how do I take it back? */

import { live, onChange } from "./api.js";
import { blockingReport } from "./catalog.js";
import { remember } from "./controls.js";
import { make, renew } from "./dom.js";
import { diary, merged, older } from "./diary.js";
import { conflicts, heldFile, settle } from "./settle.js";
import { waiting } from "./vine.js";
import { words } from "./words.js";

/** How many changes come at once. */
const PAGE = 50;
/** The most changes that the API returns at once. */
const MAX_PAGE = 500;

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  const wanted = { who: place.params.get("who") ?? "", text: place.params.get("text") ?? "", day: place.params.get("day") ?? "" };
  /** @type {import("./types").ZoneChange[] | null} */
  let changes = null;
  /** @type {import("./settle.js").Conflicts} */
  let toDecide = [];
  let isAll = false;
  let turn = 0;
  /** The number of changes that was last requested. A reload keeps it, even if it supersedes that request. */
  let size = PAGE;

  const until = () => (wanted.day ? new Date(`${wanted.day}T23:59:59`).getTime() : undefined);

  async function load(more = false, limit = PAGE) {
    const mine = ++turn;
    size = limit + (more && changes ? changes.length : 0);
    const found = await older({ who: wanted.who, text: wanted.text, until: until(), limit, before: more ? changes?.at(-1)?.number : undefined }).catch(() => []);
    if (mine !== turn) return;
    isAll = found.length < limit;
    changes = more && changes ? [...changes, ...found] : found;
    [toDecide] = await Promise.all([conflicts().catch(() => []), live.session?.who && blockingReport().catch(() => null)]);
    if (mine !== turn) return;
    show();
    if (place.params.has("number")) document.getElementById(`change-${place.params.get("number")}`)?.scrollIntoView({ block: "center" });
    place.params.delete("number");
  }
  /** @param {"who" | "text" | "day"} key */
  const change = key => (/** @type {Event} */ event) => {
    wanted[key] = /** @type {HTMLInputElement} */ (event.target).value.trim();
    remember(wanted);
    load();
  };

  /** The events of members in the period of the loaded changes. They have no author. */
  const events = () => (wanted.who ? [] : live.state?.member_events ?? [])
    .filter(it => (isAll || it.at_ms >= (changes?.at(-1)?.at_ms ?? 0)) && it.at_ms <= (until() ?? Infinity) && `${it.member} ${it.address ?? ""}`.includes(wanted.text));

  function show() {
    const held = live.state?.held ?? [];
    const unsettled = [held.map(heldFile), settle(toDecide)].flat();
    const midnight = new Date().setHours(0, 0, 0, 0);
    const today = merged(changes ?? []).filter(it => it.at_ms >= midnight).length;
    renew(main, make("h1", { class: "title" }, changes && (isAll || today < merged(changes).length) && !wanted.who && !wanted.text ? words.changesToday(today) : words.changesTitle),
      make("form", { class: "say", "aria-label": words.filter, onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, `${words.showWhat} `,
        make("input", { "aria-label": words.author, placeholder: words.anybody, size: 8, value: wanted.who, onchange: change("who") }), ` ${words.changedIn} `,
        make("input", { "aria-label": words.zoneOrSetting, placeholder: words.anyZone, size: 16, value: wanted.text, onchange: change("text") }), ` ${words.until} `,
        make("input", { type: "date", "aria-label": words.until, value: wanted.day, onchange: change("day") })),
      unsettled.length > 0 && make("section", {}, make("h2", { id: "decide" }, words.toDecideTitle(unsettled.length)), unsettled),
      make("section", {}, !changes ? waiting(6) : changes.length + events().length ? diary(changes, events()) : make("p", {}, words.nothingFound),
        changes && !isAll && make("p", { class: "more" }, make("button", { type: "button", onclick: () => load(true) }, words.olderChanges))));
  }
  show();
  load();
  const reload = () => load(false, Math.min(MAX_PAGE, size));
  const follow = onChange(reload);
  return {
    reload,
    /** @param {import("./api.js").State} state */
    update(state) {
      follow(state);
      show();
    },
    close: () => void turn++,
    title: () => words.changesTitle,
  };
}
