/** The fields for the schedule of a rule or a filter, and the time zone in which the nodes apply it. */

import { commit, get } from "./api.js";
import { button, checkbox, field, iconButton, input } from "./controls.js";
import { dialog } from "./dialog.js";
import { html } from "./dom.js";
import { capitalised } from "./format.js";
import { inline, paragraph, small } from "./layout.js";
import { isOfConfiguration } from "./phrases.js";
import { Resource } from "./resource.js";
import { may } from "./roles.js";
import { save } from "./save.js";

/** @import { Values } from "./controls.js" */
/** @import { Child, HoursRequest, SettingsReport } from "./types" */

const SETTING = "resolver.time-zone";
const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

export const browserTimeZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Gives the cluster the browser's time zone. */
export const timeZoneButton = () =>
  button(`Use ${browserTimeZone()}`, () =>
    save(
      () => commit({ setting: { key: SETTING, value: [browserTimeZone()] } }),
      `Set the time zone to ${browserTimeZone()}`,
    ),
  );

/** Returns a function that shows the cluster's time zone, and the browser's if that differs. */
export function timeZoneNote() {
  /** @type {Resource<SettingsReport>} */
  const report = new Resource(() => get("/v1/settings"), { dependsOn: isOfConfiguration });
  return () => {
    const zone = report.value?.settings.find((it) => it.key === SETTING)?.json;
    return (
      Boolean(zone) &&
      inline(
        small(`Schedules use the time zone ${zone}.`),
        zone !== browserTimeZone() && [
          small(`This browser uses ${browserTimeZone()}.`),
          may.administer() && timeZoneButton(),
        ],
      )
    );
  };
}

/** @param {HoursRequest | null} [hours] */
export const periodFields = (hours, index = 0) =>
  html(
    "fieldset",
    { class: "fields", "aria-label": `Period ${index + 1}` },
    field("From", input({ name: `from${index}`, value: hours?.from, placeholder: "e.g. 21:00", size: 8 })),
    field("To", input({ name: `to${index}`, value: hours?.to, placeholder: "e.g. 07:00", size: 8 })),
    inline(DAYS.map((day) => checkbox(capitalised(day), `${day}${index}`, hours?.days?.includes(day) ?? true))),
  );

/** A time of day such as "9 pm", "21.30" or "7" on the 24-hour clock. @param {string} text */
function timeOfDay(text) {
  const [, hour, minute = "00", half] = /^(\d\d?)(?:[:.]?(\d\d))?\s*([ap]m)?$/.exec(text.toLowerCase()) ?? [];
  return hour
    ? `${String(half ? (Number(hour) % 12) + (half === "pm" ? 12 : 0) : hour).padStart(2, "0")}:${minute}`
    : text;
}

/**
 * The period in a form. It is `null` if its fields are untouched, and days alone mean all day.
 * @param {Values} values
 * @returns {HoursRequest | null}
 */
export function readPeriod(values, index = 0) {
  const [from, to, chosen] = [values[`from${index}`], values[`to${index}`], DAYS.filter((day) => values[day + index])];
  if (!chosen.length) throw new Error("Choose at least one day.");
  if (!from !== !to) throw new Error("A schedule needs a start and an end, such as 21:00 and 07:00.");
  const days = chosen.length < DAYS.length ? chosen.join(",") : null;
  return from || days ? { from: timeOfDay(from || "0"), to: timeOfDay(to || "0"), days } : null;
}

/**
 * Edits a schedule with any number of periods.
 * @param {string} title
 * @param {() => Child} help
 * @param {HoursRequest[]} present
 * @param {(periods: HoursRequest[]) => unknown} store
 */
export function scheduleDialog(title, help, present, store) {
  /** @type {Map<number, HoursRequest | null>} */
  const periods = new Map((present.length ? present : [null]).entries());
  let next = periods.size;
  const period = (/** @type {number} */ index) =>
    html(
      "div",
      { class: "entry bare", "data-key": index },
      periodFields(periods.get(index), index),
      iconButton("trash", `Remove period ${index + 1}`, () => periods.delete(index)),
    );
  const content = () => [
    help(),
    [...periods.keys()].map(period),
    paragraph(button("Add period", () => periods.set(next++, null), { icon: "plus" })),
  ];
  return dialog(title, content, {
    label: "Save",
    submit: (values) => store([...periods.keys()].flatMap((index) => readPeriod(values, index) ?? [])),
  });
}
