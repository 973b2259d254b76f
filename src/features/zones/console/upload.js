/** Imports zone files, each after a preview of its changes. */

import { get, post } from "./api.js";
import { Cancelled, field, input, run, textarea } from "./controls.js";
import { closeDialogs, dialog } from "./dialog.js";
import { redraw } from "./dom.js";
import { displayName, segment, shortList } from "./format.js";
import { errorText, soft, warningBanners } from "./layout.js";
import { authorised } from "./login.js";
import { save } from "./save.js";
import { editPreview } from "./text_edit.js";

/** @import { Values } from "./controls.js" */
/** @import { DeclareRequest, Edited } from "./types" */

/** The name of a text that is not from a file. It proposes no zone. */
const PASTED = "pasted text";

/**
 * The zone that a file is about: the owner of its SOA record, or else the file's own name.
 * @param {string} name
 * @param {string} content
 */
export function originOf(name, content) {
  const lines = content.split("\n").map((line) => line.replace(/;.*/, ""));
  const soaAt = lines.findIndex((line) => /^\S*\s+(?:\d+\S*\s+)?(?:IN\s+)?(?:\d+\S*\s+)?SOA\s/i.test(line));
  const origins = (soaAt < 0 ? lines : lines.slice(0, soaAt)).flatMap(
    (line) => /^\s*\$ORIGIN\s+(\S+)/i.exec(line)?.[1] ?? [],
  );
  const [origin, owner = ""] = [origins.at(soaAt < 0 ? 0 : -1), lines[soaAt]?.split(/\s/)[0]];
  const stated = owner.endsWith(".")
    ? owner
    : origin && owner && owner !== "@"
      ? `${owner}.${origin.replace(/^\.$/, "")}`
      : origin;
  // The records of a view must not be offered to the base zone.
  const ofView = /^(.*@[\w-]+)( ?\(\d+\))?\.zone$/.exec(name)?.[1];
  const view = /^; The records of the view ([\w-]+)\./m.exec(content)?.[1];
  return (
    ofView ??
    (view && stated && `${stated}@${view}`) ??
    stated ??
    (name === PASTED ? "" : name).replace(/^db\./, "").replace(/\.(zone|db|txt|hosts?)$/i, "")
  );
}

/** A list of clients in a configuration of BIND that may exclude some. */
const RESTRICTION = /\b(?:allow-query(?:-on)?|match-clients|match-destinations)\s*\{(?!\s*"?any"?\s*;)/i;

/** @param {string} config */
const withoutComments = (config) =>
  config.replace(/"[^"\n]*"|\/\*[^]*?\*\/|(?:\/\/|#).*/g, (it) => (it[0] === '"' ? it : ""));

/** The zones in a configuration of BIND, by the names of their files. @param {string} config */
function zonesIn(config) {
  /** @type {Map<string, string>} */
  const found = new Map();
  for (const [, zone, block] of withoutComments(config).matchAll(/\bzone\s+"?([^\s"{]+)"?[^{;]*\{([^}]*)/g)) {
    const file = /\bfile\s+"([^"]+)"/.exec(block)?.[1];
    if (file) found.set(/** @type {string} */ (file.split("/").pop()), zone);
  }
  return found;
}

/**
 * Zone files, also with the configuration of BIND that names them.
 * @param {File[]} files
 * @param {string} [origin] their zone, if it is known
 */
export async function importZones(files, origin) {
  const texts = await Promise.all(
    files.map(async (file) => ({ name: file.name, content: zoneText(new Uint8Array(await file.arrayBuffer())) })),
  );
  const configs = texts.filter(({ content }) => /^\s*zone\s+"?[^\s"{]+"?[^{;]*\{/m.test(content));
  if (configs.some(({ content }) => (content.match(/^\s*view\s/gm) ?? []).length > 1))
    throw new Error("This configuration has views. Import it with `grapevine zone import`.");
  if (texts.some(({ content }) => RESTRICTION.test(withoutComments(content.replace(/^\s*;.*/gm, "")))))
    throw new Error(
      "This configuration restricts who may query its zones. Import it with `grapevine zone import`, which makes them private.",
    );
  const known = new Map(configs.flatMap(({ content }) => [...zonesIn(content)]));
  const zones = texts.filter((it) => !configs.includes(it));
  if (configs.length && !zones.length)
    throw new Error(
      `This is a BIND configuration. Import it together with its zone files: ${shortList([...known.keys()])}.`,
    );
  const note = configs.length
    ? [
        "TSIG keys and access rules are not imported here, and new zones are public; `grapevine zone import` imports all of that.",
      ]
    : [];
  let last = "";
  for (const { name, content } of zones)
    last = (await importZone(name, content, origin ?? known.get(name) ?? originOf(name, content), note)) || last;
  if (last) location.hash = `#zones/${segment(last)}`;
}

/** @param {string} [origin] the zone to replace */
export function chooseZoneFiles(origin) {
  const chooser = input({ type: "file", multiple: !origin });
  chooser.onchange = () => {
    closeDialogs();
    run(() => importZones([...(chooser.files ?? [])], origin));
  };
  /** @param {Values} values */
  function submit({ content }) {
    closeDialogs();
    run(() => importZones([new File([`${content}\n`], PASTED)], origin));
  }
  const fields = [
    field("Zone files", chooser, "You see the changes before they are saved."),
    field("Or paste a zone", textarea("content", "", { rows: 8, required: true })),
  ];
  return dialog("Zone import", fields, { label: "Preview import", submit });
}

/**
 * @param {string} source the name of the file
 * @param {string} content
 * @param {string} first the proposed zone
 * @param {string[]} notes
 * @returns {Promise<string>} the zone, if it was saved
 */
async function importZone(source, content, first, notes) {
  /** @type {{ zone: string, planned?: Edited, error?: string }} */
  let preview = { zone: "" };
  /** @type {(zone: string, isNew: boolean, options: DeclareRequest) => Promise<Edited>} */
  const declare = (zone, isNew, options) =>
    post(`/v1/zones/${segment(zone)}/declare`, {
      content,
      source,
      only_create: isNew,
      prune: !isNew,
      may_shrink: true,
      ...options,
    });
  /** @param {string} zone */
  async function loadPreview(zone) {
    const own = (preview = /** @type {typeof preview} */ ({ zone }));
    if (!zone) own.error = "The text does not name its zone. Enter the zone above.";
    redraw();
    if (!zone) return;
    const isNew = await get(`/v1/zones/${segment(zone)}`).then(
      () => false,
      () => true,
    );
    await authorised(() => declare(zone, isNew, { dry_run: true })).then(
      (it) => (own.planned = it),
      (error) => (own.error = error.message),
    );
    redraw();
  }
  async function submit() {
    const { zone, planned } = preview;
    // Only what the preview shows is saved. Enter in the field first loads a new one.
    if (!planned) throw new Cancelled();
    const { created, serial } = planned;
    await save(
      () => declare(zone, created, { wait: "all", expect: created ? null : serial }),
      `Imported ${displayName(zone)}`,
    ).catch(async (error) => {
      if (error.status === 409) await loadPreview(zone);
      const isSame = preview.planned?.serial === serial && preview.planned.created === created;
      throw isSame
        ? error
        : new Error(`${displayName(zone)} has changed since the preview. Check the new preview, and import again.`);
    });
  }
  const onchange = (/** @type {Event} */ event) =>
    loadPreview(/** @type {HTMLInputElement} */ (event.target).value.trim());
  const body = () => [
    field("Zone", input({ value: first, required: true, onchange })),
    preview.planned
      ? editPreview(preview.planned)
      : preview.error
        ? errorText(preview.error)
        : soft("Loading the preview…"),
    warningBanners(notes),
  ];
  const isSaved = dialog(`Import of ${source}`, body, { label: "Import zone", submit });
  loadPreview(first);
  return (await isSaved) ? preview.zone : "";
}

/** The API takes UTF-8. The bytes of another encoding become escapes (RFC 1035 §5.1). @param {Uint8Array} bytes */
function zoneText(bytes) {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return Array.from(bytes, (byte) => (byte < 128 ? String.fromCharCode(byte) : `\\${byte}`)).join("");
  }
}
