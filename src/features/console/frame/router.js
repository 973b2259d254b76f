/** Opens the page that the URL's fragment names. */

import { queryString } from "./api.js";
import { closeDialogs, hasTypedText, mayDiscard } from "./dialog.js";
import { byId, redraw } from "./dom.js";
import { heading } from "./layout.js";
import { closeResources } from "./resource.js";
import { may } from "./roles.js";

/** @import { Child, PageState } from "./types" */

/** @typedef {{ path: string, params: URLSearchParams }} Route `path` follows the name of the page. */
/**
 * @typedef {object} Page The result of `open(route)` in the script of a page.
 * @property {(state: PageState) => Child} render
 * @property {() => unknown} [create] The action of the key `n`.
 * @property {() => boolean} [hasDrafts]
 * @property {(files: File[]) => unknown} [drop] Takes dropped files, instead of the zone import.
 */

/** The pages that the features register. @type {{ position: number, name: string, title: string, icon: string }[]} */
export const PAGES = JSON.parse(byId("pages").textContent || "[]");
/** The pages that the user can use. */
export const ownPages = () => PAGES.filter((it) => may.openPage(it.name));

export const current = {
  name: "",
  /** @type {Page | null} */
  page: null,
};
let navigation = 0;

/** @param {string} name @returns {Promise<{ open: (route: Route) => Page }>} */
export const loadPage = (name) => import(`./${name}.js`);

/** @param {string} title @param {string} text */
const messagePage = (title, text) => ({ open: () => ({ render: () => heading(title, text) }) });

/** @param {string} text */
function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

export function closePage() {
  navigation++;
  closeResources();
  current.page = null;
  byId("main").replaceChildren();
}

export async function openPage() {
  const [place, params] = location.hash.slice(1).split("?");
  const [first, path = ""] = place.split("/").map(decoded);
  const name = first && first !== "main" ? first : "dashboard";
  const own = ++navigation;
  const script = PAGES.some((it) => it.name === name)
    ? await loadPage(name).catch(() => messagePage("Page not loaded", "Check the connection, and reload the console."))
    : messagePage("Page not found", `There is no page “${name}”.`);
  if (own !== navigation) return;
  closePage();
  Object.assign(current, { name, page: script.open({ path, params: new URLSearchParams(params) }) });
  redraw();
  scrollTo(0, 0);
}

/** Keeps the filters of a page in the URL, for links and reloads. @param {Record<string, unknown>} filters */
export const rememberFilters = (filters) =>
  history.replaceState(null, "", `#${location.hash.slice(1).split("?")[0]}${queryString(filters)}`);

export const hasDrafts = () => current.page?.hasDrafts?.() || hasTypedText(document);

addEventListener("hashchange", ({ oldURL }) => {
  if (location.hash === "#main") return history.replaceState(null, "", oldURL);
  // Unlike `history.back`, this causes no further event, and so no further question.
  if (hasDrafts() && !mayDiscard()) return history.pushState(null, "", oldURL);
  closeDialogs();
  openPage();
});
addEventListener("beforeunload", (event) => hasDrafts() && event.preventDefault());
