/** The Settings page: its tabs, and the bar that saves their forms. */

import { button, run, saveBar, searchBox } from "./controls.js";
import { html } from "./dom.js";
import { capitalised } from "./format.js";
import { banner, heading, nodeText, paragraph } from "./layout.js";
import { SETTING_TITLES } from "./phrases.js";
import { may } from "./roles.js";
import { SettingDrafts } from "./setting_drafts.js";
import { settingForm } from "./setting_fields.js";
import { SETTING_TABS } from "./setting_tabs.js";

/** @import { Page, Route } from "./router.js" */
/** @import { SettingReport } from "./types" */

/** @param {SettingDrafts} drafts */
function settingsBar(drafts) {
  const [requests, [invalid]] = [drafts.requests(), drafts.errors.keys()];
  const titleOf = (key = "") => SETTING_TITLES[key] ?? key;
  const reveal = () => document.querySelector(".setting .error")?.scrollIntoView({ block: "center" });
  return saveBar(requests.length, {
    text: invalid
      ? button(`Show the error in ${titleOf(invalid)}`, reveal, { style: "small", icon: "warn" })
      : html("span", { class: "soft secondary" }, requests.map((it) => titleOf(it.key)).join(" · ")),
    warning:
      drafts.warnings.length > 0 &&
      banner("warn", {
        title: "Consequences of this change",
        text: drafts.warnings.map((it) => paragraph(nodeText(capitalised(it)), ".")),
      }),
    isBlocked: false,
    discard: () => drafts.discard(),
    store: () => drafts.store(),
  });
}

/** @param {Route} route @returns {Page} */
export function open({ path, params }) {
  const name = Object.hasOwn(SETTING_TABS, path) ? path : "resolver";
  const [tab, drafts] = [SETTING_TABS[name][1](), new SettingDrafts()];
  let filter = params.get("text") ?? "";

  /** @param {SettingReport[]} settings */
  function forms(settings) {
    const matches = (/** @type {SettingReport} */ it) =>
      `${it.key} ${it.help}`.toLowerCase().includes(filter.trim().toLowerCase()) || drafts.errors.has(it.key);
    if (name === "all") return settings.filter(matches).map((it) => settingForm({ key: it.key }, it, drafts, it.key));
    return tab.forms?.map((shape) =>
      settings.filter((it) => it.key === shape.key).map((it) => settingForm(shape, it, drafts, SETTING_TITLES[it.key])),
    );
  }
  /** Enter saves, but does not accept a warning. @param {KeyboardEvent} event */
  function onkeydown({ key, target }) {
    if (key === "Enter" && target instanceof HTMLInputElement && !drafts.warnings.length) run(() => drafts.store());
  }
  const render = () => [
    heading(
      "Settings",
      "Changes apply to all nodes without a restart, and can be undone.",
      name === "all" && searchBox("Filter settings", filter, (text) => (filter = text)),
    ),
    html(
      "nav",
      { class: "tabs", "aria-label": "Settings" },
      Object.entries(SETTING_TABS)
        .filter(([key]) => key !== "backup" || may.administer())
        .map(([key, [title]]) =>
          html("a", { href: `#settings/${key}`, "aria-current": key === name && "page" }, title),
        ),
    ),
    drafts.report.show(({ settings }) => [
      tab.render?.(),
      (tab.forms || name === "all") && html("div", { class: "card", onkeydown }, forms(settings)),
    ]),
    settingsBar(drafts),
  ];
  return { render, drop: tab.drop, hasDrafts: () => drafts.requests().length > 0 };
}
