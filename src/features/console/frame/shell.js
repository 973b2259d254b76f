/** The sidebar and the top bar. */

import { live, token } from "./api.js";
import { button, dropdown, link, run } from "./controls.js";
import { byId, html, svg, update } from "./dom.js";
import { groupBy, plural } from "./format.js";
import { showShortcuts } from "./keyboard.js";
import { footer, icon } from "./layout.js";
import { changePassword, logIn, logOut } from "./login.js";
import { nodesOf, worstFirst } from "./nodes.js";
import { problemsOf } from "./problems.js";
import { current, ownPages } from "./router.js";
import { notify } from "./save.js";
import { globalSearch } from "./search.js";

/** @import { NodeView } from "./nodes.js" */

/** The centres and the radius of the grapes in the logo, for one, two, three and more nodes. */
const BUNCHES = [
  { radius: 9, xs: [16], ys: [18] },
  { radius: 6.2, xs: [9, 23], ys: [16, 16] },
  { radius: 5.7, xs: [9.5, 22.5, 16], ys: [14, 14, 25] },
  { radius: 4, xs: [7, 16, 25, 11.5, 20.5, 16], ys: [12.5, 12.5, 12.5, 20.2, 20.2, 27.9] },
];

/** Each grape shows one node. Those with a problem come first. @param {NodeView[]} nodes */
function logo(nodes) {
  const styles = nodes.length
    ? worstFirst(nodes)
        .slice(0, 6)
        .map((it) => (it.isFailing ? "failing" : it.isAlive ? null : it.shape))
    : [null, null, null];
  const { radius, xs, ys } = BUNCHES[Math.min(styles.length, BUNCHES.length) - 1];
  const grapes = styles.map((style, index) => svg("circle", { class: style, cx: xs[index], cy: ys[index], r: radius }));
  const stem = svg("path", { class: "stem", d: "M16 8c-.5-4.5 2.5-7 7.5-6.5C23.5 6 20.5 8 16 8z" });
  return link(
    [svg("svg", { viewBox: "0 0 32 32", "aria-hidden": "true" }, stem, grapes), "Grapevine"],
    "#dashboard",
    "logo",
  );
}

/** @returns {[string, () => unknown][]} */
function accountActions() {
  if (!live.session?.who) return [["Log in", logIn]];
  const password = async () =>
    (await changePassword()) && notify("Changed your password. Your other sessions have ended.");
  const actions = Object.entries({
    "Change password": password,
    "Keyboard shortcuts": showShortcuts,
    "Log out": logOut,
  });
  return token.get() ? actions.slice(1) : actions;
}

/** @param {NodeView[]} nodes */
function sidebar(nodes) {
  const entry = (/** @type {ReturnType<typeof ownPages>[0]} */ page) =>
    html(
      "li",
      {},
      html(
        "a",
        { href: `#${page.name}`, "aria-current": current.name === page.name && "page" },
        icon(page.icon),
        page.title,
      ),
    );
  const account = accountActions().map(([label, action]) => {
    const onclick = (/** @type {Event} */ event) => {
      event.preventDefault();
      run(action);
    };
    return html("a", { href: "#", role: "button", onclick }, label);
  });
  const own = nodes.find((it) => it.this_node);
  return [
    logo(nodes),
    groupBy(ownPages(), (page) => String(Math.floor(page.position / 10))).map((pages) =>
      html("ul", {}, pages.map(entry)),
    ),
    footer(
      account,
      own && [html("p", { class: "clip" }, `Connected to ${own.name}`), own.health && `Version ${own.health.version}`],
    ),
  ];
}

/** @param {boolean} isLost whether no node responds */
export function renderShell(isLost) {
  const nodes = live.state ? nodesOf(live.state) : [];
  const worst = isLost ? { tone: "bad", label: "No connection" } : live.state && problemsOf(live.state)[0];
  const who = live.session?.who;
  update(byId("menu"), sidebar(nodes));
  update(
    byId("topbar"),
    html("button", { class: "plain menu", popovertarget: "menu", "aria-label": "Menu" }, icon("menu")),
    logo(nodes),
    globalSearch(),
    live.state &&
      link(
        worst?.label ?? `${nodes.length} of ${plural(nodes.length, "node")} healthy`,
        "#dashboard",
        `badge dot push ${worst?.tone ?? "ok"}`,
      ),
    who
      ? dropdown(
          "user",
          who,
          accountActions().map(([label, action]) => button(label, action)),
          "account",
        )
      : button("Log in", logIn, { style: "account" }),
  );
  document.title = [worst?.label, document.querySelector("h1")?.textContent, "Grapevine"].filter(Boolean).join(" – ");
}

addEventListener(
  "click",
  (event) => {
    const target = /** @type {Element} */ (event.target);
    if (target.closest("#menu:popover-open a")) byId("menu").hidePopover();
    for (const menu of document.querySelectorAll(".dropdown[open]")) {
      if (!menu.firstElementChild?.contains(target)) menu.removeAttribute("open");
    }
  },
  true,
);
