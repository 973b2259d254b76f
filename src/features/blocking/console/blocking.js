/** The Blocking page: custom rules, lists and content filters. */

import { loadBlocking } from "./catalog.js";
import { link } from "./controls.js";
import { focusOn } from "./dom.js";
import { filtersCard } from "./filters.js";
import { card, code, heading, nodeText, paragraph, stacked } from "./layout.js";
import { listsCard } from "./lists.js";
import { blockingSwitch, pauseBanners } from "./pauses.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { rulesCard } from "./rules.js";
import { timeZoneNote } from "./schedule.js";

/** @import { Page, Route } from "./router.js" */
/** @import { PageState } from "./types" */

/** The state of a download is not in the history, so the page polls. */
const POLL_MS = 3000;

/** @param {Route} route @returns {Page} */
export function open({ params }) {
  const blocking = new Resource(loadBlocking, { pollMs: POLL_MS, dependsOn: isOfConfiguration });
  const timeZone = timeZoneNote();
  const cards = [rulesCard(params, timeZone), listsCard(), filtersCard(timeZone)];
  const render = (/** @type {PageState} */ { pauses }) => [
    heading(
      "Blocking",
      ["Groups, devices and bedtime are under ", link("Clients", "#clients"), "."],
      blockingSwitch(pauses),
    ),
    pauseBanners(pauses),
    blocking.show((report) => [
      cards.map((show) => show(report)),
      report.ignored.length > 0 &&
        card(
          "Records without effect",
          {},
          stacked(report.ignored.map((it) => paragraph(code(it.record), ": ", nodeText(it.why)))),
        ),
    ]),
  ];
  return { render, create: () => focusOn("[name=domain]") };
}
