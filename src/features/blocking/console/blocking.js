/** What is kept away from whom? */

import { get, live, now, onChange, post } from "./api.js";
import { bold, make, prose, renew, text } from "./dom.js";
import { ago, count, freeName, plain, shortClient } from "./format.js";
import { ask, close, confirm } from "./login.js";
import { pauseNote, pausesIn } from "./pauses.js";
import { clusterTimeZone, reportedHours, timeZoneNote, typedHours } from "./schedule.js";
import { save } from "./tray.js";
import { waiting } from "./vine.js";
import { CATALOG, grape, isPolicy } from "./diary.js";
import { words } from "./words.js";
import { select } from "./zones.js";

/** @typedef {import("./types").BlockingReport} Report */
/** @typedef {import("./types").ListReport} List */
/** @typedef {{ name: string, action: string, hours: string | null, group: string, device?: string }} Named */

/** The names that are shown at once. */
const SHOWN = 100;

/** The zone with the names of a group, or of all clients. @param {string} group */
const zoneOf = group => (group ? `${encodeURIComponent(group)}.group` : "rpz");

/** What a rule does, from the API's description of the answer. @param {string} action */
const effect = action => (action === "the real answer" ? bold(words.allowedWord) : action.endsWith("blocked") ? words.blocked : words.clientsGet(action));

/** @returns {Promise<Report>} */
const blockingReport = () => get("/v1/blocking");

/** The file name in the address of a list, without its extension. @param {string} source */
const fileOf = source => (source.split(/[?#]/)[0].split("/").filter(Boolean).pop() ?? "").replace(/\.[a-z0-9]+$/i, "");

/** Whether a list counts for a group: set there, because everybody has it, or not. @param {Report} report @param {List} it @param {string} group */
function has(report, it, group) {
  if (!group) return it.groups.length === 0 ? "own" : "no";
  if (it.groups.includes(group)) return "own";
  return it.groups.length === 0 && !report.groups.find(one => one.name === group)?.exempt ? "common" : "no";
}

/**
 * Gives a list to a group, or takes it away.
 * @param {string} name @param {string} group @param {boolean} isWanted
 */
async function assignList(name, group, isWanted) {
  const before = (await blockingReport()).lists.find(it => it.name === name)?.groups;
  if (!before) throw new Error(words.listIsGone(name));
  if (group && before.length === 0) throw new Error(words.listOfAllButExempt(name, group));
  const groups = group ? [...before.filter(one => one !== group), ...(isWanted ? [group] : [])] : [];
  if (!isWanted && groups.length === 0) throw new Error(words.listNeedsSomebody(name));
  return setScope(name, groups);
}

/** Sets the groups of a list. Without any, it is for all clients. @param {string} name @param {string[]} groups */
function setScope(name, groups) {
  return post("/v1/blocklists/groups?wait=all", { name, groups });
}

/** Adds a list under a name that no other list has. @param {string} source @param {string} group */
async function subscribe(source, group) {
  const report = await blockingReport();
  const same = report.lists.find(it => it.source === source && !it.hours && has(report, it, group) !== "no");
  if (same) throw new Error(words.listExists(same.name));
  return post("/v1/blocklists?wait=all", { name: freeName(fileOf(source), report.lists, "list"), source, groups: group ? [group] : [] });
}

/** @param {HTMLElement} main @param {import("./main.js").Place} place */
export function open(main, place) {
  /** @type {Report | null} */
  let report = null;
  /** @type {Named[]} */
  let names = [];
  /** @type {import("./types").DeviceReport[]} */
  let devices = [];
  let problem = "";
  let timeZone = "";
  let filter = "";
  let shown = SHOWN;
  let turn = 0;
  let isClosed = false;
  const form = { action: "block", name: place.params.get("name") ?? "", group: "", from: "", to: "" };
  const pause = { time: "10m", group: "" };
  const list = { source: "", group: "" };

  async function load() {
    if (!live.session?.who) return;
    const mine = ++turn;
    try {
      const [next, zone] = await Promise.all([blockingReport(), clusterTimeZone()]);
      const zones = ["", ...next.groups.map(group => group.name)];
      const found = await Promise.all(zones.map(group => get(`/v1/zones/${zoneOf(group)}/names`).then(
        (/** @type {Named[]} */ all) => all.map(it => ({ ...it, group })), () => /** @type {Named[]} */ ([]))));
      const seen = live.session?.sees_queries ? (await get("/v1/devices")).devices : [];
      if (mine !== turn) return;
      const ofDevices = next.device_rules.map(it => ({ ...it, action: it.allow ? "the real answer" : "blocked", group: "" }));
      [report, names, devices, timeZone, problem] = [next, [...ofDevices, ...found.flat()], seen, zone, ""];
      // The selected group may have been removed.
      for (const values of [form, pause, list]) if (!zones.includes(values.group)) values.group = "";
    } catch (error) {
      problem = /** @type {Error} */ (error).message;
    }
    show();
  }
  /** Empties a field after its value was saved. @param {Record<string, string>} values @param {string} key @param {string} id */
  function clear(values, key, id) {
    values[key] = "";
    const field = /** @type {HTMLInputElement | null} */ (document.getElementById(id));
    if (field) field.value = "";
  }
  const said = (/** @type {string} */ usual) => (/** @type {{ message?: string }} */ done) => done?.message?.trim() || usual;

  /** @param {Event} event */
  async function decide(event) {
    event.preventDefault();
    const wanted = form.name.split(/[\s,]+/).filter(Boolean);
    if (!wanted.length) return;
    const done = await save(() => post(`/v1/zones/${zoneOf(form.group)}/${form.action}?wait=all`, { names: wanted, hours: typedHours(form.from, form.to) }), said(words.done));
    if (done) clear(form, "name", "block-name");
  }

  /** Removes one rule. Other rules for the same name, with other schedules, stay. @param {Named} rule */
  function removeRule(rule) {
    const url = `/v1/zones/${zoneOf(rule.group)}`;
    // Without a schedule, `unblock` removes all rules for the name.
    const hasOthers = names.some(it => it.name === rule.name && it.group === rule.group && it.hours && !it.device);
    if (!rule.hours && hasOthers && !rule.device) return post(`${url}/records`, { verb: "delete", lines: `${rule.name}\n*.${rule.name}`, wait: "all" });
    return post(`${url}/unblock?wait=all`, { names: [rule.name], device: rule.device, hours: rule.hours ? reportedHours(rule.hours) : undefined });
  }
  const withZone = (/** @type {string} */ hours) => (timeZone ? `${hours} (${timeZone})` : hours);

  /** @param {List} it @param {string} group @param {ReturnType<typeof has>} state */
  async function toggle(it, group, state) {
    if (state !== "common") await save(() => assignList(it.name, group, state === "no"), () => words.done);
    else if (await confirm(words.listOfAll(it.name, group), words.onlyFor(group))) await save(() => setScope(it.name, [group]), () => words.done);
  }
  /** @param {Report} all @param {List} it */
  const listRow = (all, it) => {
    const groups = ["", ...all.groups.map(group => group.name)];
    return make("tr", { "data-key": it.name },
      make("th", { scope: "row" }, make("span", { class: "name" }, it.name), it.allow && [" ", make("span", { class: "tag" }, words.allowList)], it.hours && [" ", make("span", { class: "tag" }, withZone(it.hours))], " ", make("span", { class: "soft small wide-only" }, it.source),
        it.problem && make("p", { class: "soft small" }, prose(it.problem))),
      groups.map(group => {
        const state = has(all, it, group);
        const whom = group || words.everybody;
        return make("td", {}, make("button", { class: "tick", type: "button", "aria-pressed": String(state !== "no"), "aria-label": state === "common" ? words.listAsAll(it.name, whom) : words.listFor(it.name, whom), onclick: () => toggle(it, group, state) },
          state === "own" ? grape(true) : make("span", { class: "soft", "aria-hidden": "true" }, state === "common" ? "✓" : "·")));
      }),
      make("td", { class: "number wide-only" }, it.rules === null ? "–" : count(it.rules)), make("td", { class: "number soft wide-only" }, it.read_ms ? ago(it.read_ms, now()) : "–"),
      make("td", { class: "number" }, make("button", { type: "button", "aria-label": words.removeList(it.name), onclick: () => save(() => post("/v1/blocklists/remove?wait=all", it.name), said(words.done)) }, words.remove)));
  };

  /** @param {Event} event */
  async function addList(event) {
    event.preventDefault();
    const source = list.source.trim();
    if (!source) return;
    if (await save(() => subscribe(source, list.group), said(words.done))) clear(list, "source", "list-source");
  }

  /** Makes a group, or changes it. @param {import("./types").GroupReport} [group] */
  function editGroup(group) {
    const name = make("input", { class: "plain-input", required: true, value: group?.name ?? "", disabled: Boolean(group), autocapitalize: "none", spellcheck: "false" });
    const clients = make("textarea", { class: "plain-input", rows: 5, spellcheck: "false", placeholder: "kitchen-tablet\n192.0.2.0/24" });
    /** @param {import("./types").GroupReport} [it] */
    const membersOf = it => [...(it?.devices ?? []), ...(it?.clients ?? []).map(shortClient)];
    const listed = new Set(membersOf(group));
    clients.value = [...listed].join("\n");
    const exempt = make("input", { type: "checkbox" });
    exempt.checked = group?.exempt ?? false;
    /** @param {Event} event */
    const submit = async event => {
      event.preventDefault();
      const typed = new Set(clients.value.split(/[\s,]+/).filter(Boolean));
      const store = async () => {
        const wanted = name.value.trim();
        const present = (await blockingReport()).groups.find(it => it.name === wanted.toLowerCase());
        if (present && !group) throw new Error(words.groupExists(wanted));
        // Only the edits in this form apply, because others can have changed the group since it opened.
        const kept = membersOf(present ?? group).filter(client => typed.has(client) || !listed.has(client));
        const added = [...typed].filter(client => !listed.has(client));
        const isExempt = present && exempt.checked === group?.exempt ? present.exempt : exempt.checked;
        return post("/v1/groups?wait=all", { name: wanted, clients: [...kept, ...added], exempt: isExempt });
      };
      if (await save(store, said(words.done))) close();
    };
    const remove = async () => {
      close();
      await save(() => post("/v1/groups/remove?wait=all", group?.name), said(words.done));
    };
    ask(group ? group.name : words.newGroup, make("form", { onsubmit: submit }, make("label", { class: "field more" }, words.name, name),
      make("label", { class: "field more" }, words.clientsOfGroup, clients), make("label", { class: "more" }, exempt, " ", words.onlyOwnLists),
      make("p", { class: "actions more" }, make("button", { class: "main" }, words.saveEverywhere), make("button", { type: "button", onclick: close }, words.leaveIt),
        group && make("button", { type: "button", class: "bad", onclick: remove }, words.removeGroup))));
    (group ? clients : name).focus();
  }

  /** @param {import("./types").DeviceReport} device */
  function nameDevice(device) {
    const mark = device.hardware[0] ?? device.addresses[0];
    const name = make("input", { class: "plain-input", required: true, value: device.name ?? "", autocapitalize: "none", spellcheck: "false" });
    /** @param {Event} event */
    const submit = async event => {
      event.preventDefault();
      const wanted = name.value.trim().toLowerCase();
      const isTaken = !device.is_named && devices.some(it => it.is_named && it.name === wanted);
      if (isTaken && !(await confirm(words.deviceExists(wanted)))) return;
      if (await save(() => post("/v1/devices?wait=all", { device: mark, name: wanted }), said(words.done))) close();
    };
    ask(words.nameOfDevice(mark), make("form", { onsubmit: submit }, make("label", { class: "field more" }, words.name, name),
      make("p", { class: "actions more" }, make("button", { class: "main" }, words.saveEverywhere), make("button", { type: "button", onclick: close }, words.leaveIt))));
    name.focus();
  }

  /** @param {Record<string, any>} values @param {string} key */
  const take = (values, key) => (/** @type {Event} */ event) => void (values[key] = /** @type {HTMLInputElement} */ (event.target).value);

  function show() {
    if (isClosed) return;
    if (!live.session?.who) {
      renew(main, make("h1", { class: "title" }, words.blocking), make("p", { class: "lead" }, words.logInForBlocking));
      return;
    }
    const whom = Object.fromEntries([["", words.everybody], ...(report?.groups ?? []).map(group => [group.name, group.name])]);
    const pauses = pausesIn(report?.pauses ?? "");
    const title = !report ? words.blocking : pauses.length === 0 ? words.blockingIsOnTitle : pauses.every(it => it.group) ? words.isPausedFor(pauses.map(it => it.group)) : words.isPaused;
    const found = names.filter(it => it.name.includes(filter.toLowerCase()));
    // The notes keep their places, so that the forms below keep the focus when a note comes or goes.
    renew(main, make("h1", { class: "title" }, title),
      make("div", {}, pauses.map(it => make("p", { class: "lead" }, pauseNote(it, true))), problem && make("div", { class: "note bad" }, prose(problem))),
      make("form", { class: "say", "aria-label": words.blockOrAllow, onsubmit: decide },
        select(words.what, words.actions, form.action, take(form, "action")), " ",
        make("input", { id: "block-name", "aria-label": words.name, placeholder: words.nameAndBelow, size: 20, value: form.name, autocapitalize: "none", spellcheck: "false", oninput: take(form, "name") }), ` ${words.for} `,
        select(words.whom, whom, form.group, take(form, "group")), ` ${words.fromTime} `,
        make("input", { "aria-label": words.fromTime, placeholder: words.always, size: 5, value: form.from, oninput: take(form, "from") }), ` ${words.to} `,
        make("input", { "aria-label": words.toTime, placeholder: words.always, size: 5, value: form.to, oninput: take(form, "to") }), " ",
        make("button", { class: "main" }, words.doIt, " ", make("kbd", {}, "Enter"))),
      timeZoneNote(timeZone),
      make("form", { class: "say calm", "aria-label": words.pause, onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        save(() => post("/v1/pause?wait=all", { time: pause.time, group: pause.group || null }), said(words.paused));
      } }, `${words.pauseFor} `, select(words.howLong, words.pauseTimes, pause.time, take(pause, "time")), ` ${words.for} `, select(words.whom, whom, pause.group, take(pause, "group")), " ", make("button", { class: "plain" }, words.pause)),
      make("section", {}, make("h2", {}, words.whoHasWhich),
        !report ? (problem ? null : waiting(4)) : report.lists.length > 0 && make("div", { class: "scroll", tabindex: 0, role: "region", "aria-label": words.whoHasWhich }, make("table", { class: "rows matrix" },
          make("thead", {}, make("tr", {}, make("th", {}, words.list), Object.values(whom).map(one => make("th", {}, one)), make("th", { class: "number wide-only" }, words.names), make("th", { class: "number wide-only" }, words.read), make("td", {}))),
          make("tbody", {}, report.lists.map(listRow.bind(null, report))))),
        report && report.lists.length > 0 && make("p", { class: "more soft" }, grape(true), ` ${words.setHere}`),
        make("form", { class: "say calm", "aria-label": words.addList, onsubmit: addList }, `${words.addTheList} `,
          make("input", { id: "list-source", "aria-label": words.address, placeholder: "https://…", size: 28, value: list.source, autocapitalize: "none", spellcheck: "false", oninput: take(list, "source") }), ` ${words.for} `,
          select(words.whom, whom, list.group, take(list, "group")), " ", make("button", {}, words.add))),
      make("div", { class: "columns" },
        make("section", {}, make("h2", {}, words.byHand, " ", make("small", {}, words.beforeLists)),
          names.length > 10 && make("input", { class: "plain-input more", "aria-label": words.filter, placeholder: words.anyName, value: filter, oninput: (/** @type {Event} */ event) => { filter = /** @type {HTMLInputElement} */ (event.target).value; show(); } }),
          found.length === 0 ? make("p", { class: "more soft" }, words.nothingYet) : make("table", { class: "rows fold" }, make("tbody", {}, found.slice(0, shown).map(it =>
            make("tr", { "data-key": `${it.device ?? it.group} ${it.name} ${it.hours}` }, make("th", { scope: "row", class: "name" }, plain(it.name)),
              make("td", { class: "break" }, effect(it.action), ` ${words.for} ${it.device ?? (it.group || words.everybody)}`, it.hours && `, ${withZone(it.hours)}`),
              make("td", { class: "number" }, make("button", { type: "button", onclick: () => save(() => removeRule(it), said(words.done)) }, words.remove, make("span", { class: "unseen" }, ` ${it.name}`))))))),
          found.length > shown && make("p", { class: "more soft" }, words.shownOf(shown, found.length), " ", make("button", { type: "button", onclick: () => { shown += SHOWN; show(); } }, words.more100))),
        make("section", {}, make("h2", {}, words.groups),
          make("table", { class: "rows" }, make("tbody", {}, (report?.groups ?? []).map(group => make("tr", { "data-key": group.name },
            make("th", { scope: "row" }, make("button", { class: "cell name", type: "button", onclick: () => editGroup(group) }, group.name)),
            make("td", {}, [...group.devices, ...group.clients].slice(0, 12).join(", "), group.exempt && [" ", make("span", { class: "tag" }, words.onlyOwn)]))))),
          make("p", { class: "more" }, make("button", { type: "button", id: "new", onclick: () => editGroup() }, words.newGroup)))),
      devices.length > 0 && make("section", {}, make("h2", {}, words.devices), make("table", { class: "rows fold" }, make("tbody", {}, devices.slice(0, shown).map(device =>
        make("tr", { "data-key": [...device.hardware, ...device.addresses].join(" ") },
          make("th", { scope: "row" }, make("button", { class: "cell name", type: "button", "aria-label": words.nameOfDevice(device.name ?? device.addresses[0]), onclick: () => nameDevice(device) }, device.name ?? device.addresses[0] ?? device.hardware[0])),
          make("td", { class: "soft break" }, device.addresses.join(", ")), make("td", {}, device.group && make("span", { class: "tag" }, device.group)),
          make("td", { class: "soft number" }, device.seen_ms ? ago(device.seen_ms, now()) : "")))))),
      report && report.ignored.length > 0 && make("section", {}, make("h2", {}, words.noEffect), make("ul", {}, report.ignored.map(it => make("li", { class: "more" }, text`${make("code", {}, it.record)}: ${it.why}`)))));
  }
  show();
  load();
  if (form.name) /** @type {HTMLElement | null} */ (main.querySelector("#block-name"))?.focus();
  const follow = onChange(load, change => isPolicy(change.origin) || change.origin === CATALOG);
  return {
    reload: load,
    /** @param {import("./api.js").State} state */
    update(state) {
      follow(state);
      // A pause that expires is not in the history.
      if (pausesIn(report?.pauses ?? "").some(it => it.until_ms <= now())) load();
    },
    close: () => void (isClosed = true),
    create: () => editGroup(),
    title: () => words.blocking,
  };
}
