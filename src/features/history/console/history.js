/** The History page: conflicts, and all changes with their authors. */

import { get } from "./api.js";
import { changeList } from "./change_list.js";
import { conflictBanners, heldFileBanner } from "./conflicts.js";
import { field, input, moreRows } from "./controls.js";
import { html } from "./dom.js";
import { card, heading } from "./layout.js";
import { groupChanges } from "./phrases.js";
import { Resource } from "./resource.js";
import { rememberFilters } from "./router.js";

/** @import { Attributes } from "./dom.js" */
/** @import { Page, Route } from "./router.js" */
/** @import { Child, ConflictsReport, PageState, ZoneChange } from "./types" */

/** The number of entries that are added at a time, and the most that the API returns at once. */
const [STEP, MAX_PAGE] = [50, 500];

/** @param {Route} route @returns {Page} */
export function open({ params }) {
  const filters = Object.fromEntries(["text", "who", "day"].map((key) => [key, params.get(key) ?? ""]));
  let wanted = STEP;

  async function read() {
    const query = {
      who: filters.who.trim(),
      text: filters.text,
      until: filters.day && Math.max(1, new Date(`${filters.day}T24:00`).getTime()),
    };
    /** @type {ZoneChange[]} */
    const entries = [];
    while (entries.length < wanted) {
      const limit = Math.min(MAX_PAGE, wanted - entries.length);
      const page = await get("/v1/changes", { ...query, limit, before: entries.at(-1)?.number });
      entries.push(...page);
      if (page.length < limit) break;
    }
    return { changes: groupChanges(entries), hasMore: entries.length >= wanted };
  }
  const log = new Resource(read);
  /** @type {Resource<ConflictsReport>} */
  const conflicts = new Resource(() => get("/v1/conflicts"), { pollMs: 5000 });
  /** @param {number} size */
  function load(size) {
    wanted = size;
    rememberFilters(filters);
    return log.load();
  }
  /** @type {(label: string, key: string, attributes: Attributes) => Child} */
  const filter = (label, key, attributes) =>
    field(
      label,
      input({ value: filters[key], ...attributes }, (value) => {
        filters[key] = value;
        load(STEP);
      }),
    );
  const render = (/** @type {PageState} */ state) => [
    heading("History", "The changes of all zones and settings, from any node."),
    state.held.map(heldFileBanner),
    conflicts.value && conflictBanners(conflicts.value),
    card(
      "Changes",
      { isUntitled: true },
      html(
        "div",
        { class: "fields" },
        filter("Zone, name or setting", "text", { class: "wide", placeholder: "Any" }),
        filter("Author", "who", { placeholder: "Any" }),
        filter("Until", "day", { type: "date" }),
      ),
      log.show(({ changes, hasMore }) => [
        changeList(changes, true),
        hasMore && moreRows(changes.length, null, () => load(wanted + STEP)),
      ]),
    ),
  ];
  return { render };
}
