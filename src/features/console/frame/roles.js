/** The controls that a user's role permits. Visitors see all of them, because a change asks them to log in. */

import { live } from "./api.js";
import { displayName, withoutView } from "./format.js";

/** @import { SessionReport } from "./types" */

/** @param {(session: SessionReport) => boolean} isPermitted */
const permits = (isPermitted) => !live.session?.who || isPermitted(live.session);

/** The permission without which a page is empty. @type {Record<string, "is_admin" | "sees_queries" | "reads_settings">} */
const PAGE_NEEDS = {
  queries: "sees_queries",
  local: "reads_settings",
  views: "reads_settings",
  blocking: "reads_settings",
  clients: "reads_settings",
  users: "is_admin",
  settings: "reads_settings",
};

export const may = {
  administer: () => permits((it) => it.is_admin),
  editBlocking: () => permits((it) => it.edits),
  /** @param {string} [zone] any zone by default */
  editRecords: (zone) =>
    permits((it) => it.edits_records || it.zones.some((own) => !zone || [zone, withoutView(zone)].includes(own))),
  /** To create, replace or delete it. @param {string} [zone] */
  editZone: (zone) => may.editRecords(zone) && permits((it) => it.reads_settings),
  /** A user who is limited to some zones can create only those. @param {(zone: string) => boolean} exists */
  createZone: (exists) => may.editZone() && permits((it) => it.edits_records || !it.zones.every(exists)),
  /** @param {string} page its name */
  openPage: (page) => permits((it) => !(page in PAGE_NEEDS) || it[PAGE_NEEDS[page]]),
};

/** @param {string} subject */
export const lacksAccess = (subject) =>
  live.session?.who ? `Your role has no access to ${subject}.` : `Log in to see ${subject}.`;

export const ROLES = {
  read: "Viewer",
  queries: "Viewer with query log",
  edit: "Editor",
  "edit+queries": "Editor with query log",
  admin: "Administrator",
};

/** The parts of a scope such as `edit:corp.example+queries`. @param {string} scope */
export function scopeParts(scope) {
  const [, kind, zones = "", extra = ""] = /^([a-z]+)(?::([^+]*))?(\+queries)?$/.exec(scope) ?? [];
  return { role: kind + extra, zones: zones.split(",").filter(Boolean) };
}

/** @param {string} scope @param {Record<string, string>} [titles] */
export function roleTitle(scope, titles = ROLES) {
  const { role, zones } = scopeParts(scope);
  if (!(role in titles)) return scope;
  return zones.length ? `${titles[role]} (only ${zones.map(displayName).join(", ")})` : titles[role];
}
