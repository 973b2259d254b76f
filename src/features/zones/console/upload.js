/** Zone files that are dropped on any view: what they would change is shown before anything changes. */

import { get, post } from "./api.js";
import { field, formDialog, input } from "./controls.js";
import { advice, bold, make } from "./dom.js";
import { difference, tally } from "./diary.js";
import { count, path, titled } from "./format.js";
import { act, refuse } from "./login.js";
import { save, say } from "./tray.js";
import { words } from "./words.js";

/** The most records that the node lists for a new zone. */
const MAX_PREVIEW = 1000;

/** The zone that a file is about: the owner of its SOA record, or else the file's own name. @param {string} name @param {string} content */
export function originOf(name, content) {
  const lines = content.split("\n").map(line => line.replace(/;.*/, ""));
  const soaAt = lines.findIndex(line => /^\S*\s+(?:\d+\S*\s+)?(?:IN\s+)?(?:\d+\S*\s+)?SOA\s/i.test(line));
  const origins = (soaAt < 0 ? lines : lines.slice(0, soaAt)).flatMap(line => /^\s*\$ORIGIN\s+(\S+)/i.exec(line)?.[1] ?? []);
  const [origin, owner = ""] = [origins.at(soaAt < 0 ? 0 : -1), lines[soaAt]?.split(/\s/)[0]];
  const stated = owner.endsWith(".") ? owner : origin && owner && owner !== "@" ? `${owner}.${origin.replace(/^\.$/, "")}` : origin;
  // The records of a view must not be offered to the base zone.
  const ofView = /^(.*@[\w-]+)( ?\(\d+\))?\.zone$/.exec(name)?.[1];
  const view = /^; The records of the view ([\w-]+)\./m.exec(content)?.[1];
  return ofView ?? (view && stated && `${stated}@${view}`) ?? stated ?? name.replace(/^db\./, "").replace(/\.(zone|db|txt|hosts?)$/i, "");
}

/** The zones in a configuration of BIND, by the names of their files. @param {string} config */
function zonesIn(config) {
  /** @type {Map<string, string>} */
  const found = new Map();
  const bare = config.replace(/\/\*[^]*?\*\/|(?:\/\/|#).*/g, "");
  for (const [, zone, block] of bare.matchAll(/\bzone\s+"?([^\s"{]+)"?[^{;]*\{([^}]*)/g)) {
    const file = /\bfile\s+"([^"]+)"/.exec(block)?.[1];
    if (file) found.set(/** @type {string} */ (file.split("/").pop()), zone);
  }
  return found;
}

/** Zone files, also with the configuration of BIND that names them. @param {File[]} files */
export async function offerFiles(files) {
  const texts = await Promise.all(files.map(async file => ({ name: file.name, content: await file.text() })));
  const configs = texts.filter(({ content }) => /^\s*zone\s+"?[^\s"{]+"?[^{;]*\{/m.test(content));
  if (configs.some(({ content }) => (content.match(/^\s*view\s/gm) ?? []).length > 1)) return refuse("This configuration has views. Import it with `grapevine zone import`.");
  const known = new Map(configs.flatMap(({ content }) => [...zonesIn(content)]));
  const zones = texts.filter(it => !configs.includes(it));
  if (configs.length && !zones.length) return refuse(words.dropZonesToo([...known.keys()].join(", ")));
  let last = "";
  for (const { name, content } of zones) last = (await offer(name, content, known.get(name))) || last;
  if (configs.length) say(advice(words.keysElsewhere));
  if (last) location.hash = `#zones/${path(last)}`;
}

/** Returns the zone if it was saved. @param {string} file @param {string} content @param {string} [known] @returns {Promise<string>} */
async function offer(file, content, known) {
  const origin = input({ value: known ?? originOf(file, content) });
  const preview = make("div", { class: "more", "aria-live": "polite" });
  let saved = "";
  /** The zone and the version that the preview shows. @type {{ zone: string, isKnown: boolean, serial: number } | null} */
  let shown = null;
  /** The zone whose preview is loading. @type {string | null} */
  let loading = null;
  const zone = () => origin.value.trim();
  const look = async () => {
    const name = zone();
    // Enter fires both `change` and `submit`. A second preview would replace the one that the user is reading.
    if (loading === name) return;
    [shown, loading] = [null, name];
    // The earlier preview cannot be saved any more.
    preview.replaceChildren();
    try {
      const isKnown = await get(`/v1/zones/${path(name)}`).then(() => true, () => false);
      const send = () => post(`/v1/zones/${path(name)}/declare`, { content, source: file, dry_run: true, only_create: !isKnown, prune: isKnown, may_shrink: true });
      // Only a missing login needs a dialog. Mistakes in the file appear in the preview.
      const planned = await send().catch(error => ([401, 403].includes(error.status) ? act(send) : Promise.reject(error)));
      if (!planned || name !== zone()) return;
      shown = { zone: name, isKnown, serial: planned.serial };
      const isCut = !isKnown && planned.changes.length >= MAX_PREVIEW;
      preview.replaceChildren(
        make("p", { class: "lead" }, isKnown
          ? planned.changed ? [words.getsVersion(bold(titled(zone()))), " ", tally(planned.changes)] : words.isSameAlready(bold(titled(zone())))
          : words.isNew(bold(titled(zone())))),
        planned.changes.length ? difference(planned.changes.slice(0, 40), isCut ? 0 : planned.changes.length - 40) : "",
        isCut ? make("p", { class: "soft small" }, `The file has ${count(MAX_PREVIEW)} records or more.`) : "",
        ...planned.warnings?.map((/** @type {string} */ warning) => make("div", { class: "note" }, make("span", {}, advice(warning)))) ?? []);
    } catch (error) {
      if (name === zone()) preview.replaceChildren(make("div", { class: "note bad" }, make("pre", {}, /** @type {Error} */ (error).message)));
    } finally {
      if (loading === name) loading = null;
    }
  };
  return new Promise(settle => {
    const submit = async () => {
      if (shown?.zone !== zone()) return look();
      const { zone: name, isKnown, serial } = shown;
      const request = { content, source: file, wait: "all", only_create: !isKnown, prune: isKnown, may_shrink: true, expect: isKnown ? serial : undefined };
      const send = () => post(`/v1/zones/${path(name)}/declare`, request).catch(async error => {
        if (error.status !== 409) throw error;
        await look();
        throw shown && (shown.serial !== serial || shown.isKnown !== isKnown) ? new Error(`${titled(name)} has changed since the preview. Check the new preview, and save again.`) : error;
      });
      if (await save(send, () => (isKnown ? words.deployed : words.created)(titled(name)))) saved = name;
      return saved;
    };
    origin.onchange = look;
    const opened = formDialog(words.fromFile(file), [field(words.zoneName, origin), preview], submit);
    opened.onclose = () => {
      opened.onclose = null;
      settle(saved);
    };
    look();
  });
}
