/** A list of changes, each with its author and its Undo button. */

import { button, disclosure, link } from "./controls.js";
import { html } from "./dom.js";
import { capitalised, moment, plural } from "./format.js";
import { badge, bold, diff, empty, paragraph, small } from "./layout.js";
import { authorOf, changeTitle, isOfConfiguration, isReversible, phrasesOf } from "./phrases.js";
import { undoChange } from "./save.js";

/** @import { ZoneChange } from "./types" */

/** The most effects that are shown for one change. */
const MAX_PHRASES = 3;

/** @param {ZoneChange[]} parts @param {boolean} hasDetails */
function changeItem(parts, hasDetails) {
  const [first, phrases] = [parts.find((it) => it.via) ?? parts[0], phrasesOf(parts)];
  const lines = phrases.slice(0, MAX_PHRASES).map(([verb, subject, detail, href], index) =>
    paragraph(
      `${verb} `,
      bold(href ? link(subject, href) : subject),
      index === 0 && first.is_undo && [" ", badge("neutral", "By undo")],
      index === 0 && first.is_undone && [" ", badge("neutral", "Undone")],
      // The keys of settings keep their spelling.
      detail && small(/^\S+\.\w/.test(detail) ? detail : capitalised(detail)),
    ),
  );
  const edits = hasDetails ? parts.filter((it) => !isOfConfiguration(it) && it.changes.length) : [];
  const details =
    edits.length > 0 &&
    disclosure(
      "Details",
      !first.is_undo && first.note && paragraph(first.note),
      edits.map((it) => diff(it.changes, it.more_changes)),
    );
  // A node that joined later has applied old changes only then.
  const time = html("time", {}, moment(Math.min(first.made_ms ?? Infinity, first.at_ms)));
  return html(
    "li",
    { "data-key": first.number },
    html(
      "div",
      {},
      lines,
      phrases.length > MAX_PHRASES && small(plural(phrases.length - MAX_PHRASES, "more change")),
      details,
    ),
    small(`${authorOf(first)} · `, time),
    isReversible(parts) &&
      button("Undo", () => undoChange(parts), { style: "small", icon: "undo", subject: changeTitle(parts) }),
  );
}

/** @param {ZoneChange[][]} changes */
export const changeList = (changes, hasDetails = false) =>
  changes.length
    ? html(
        "ol",
        { class: "changes" },
        changes.map((parts) => changeItem(parts, hasDetails)),
      )
    : empty("No changes found.");
