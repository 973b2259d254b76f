/** The data that the open page has loaded from the API. It is reloaded after each change in the cluster. */

import { html, redraw } from "./dom.js";
import { empty, nodeText } from "./layout.js";
import { lacksAccess } from "./roles.js";

/** @import { ApiError } from "./api.js" */
/** @import { Child, ZoneChange } from "./types" */

/** The number of rows that a table loads at a time. */
export const PAGE_ROWS = 100;

/** @type {Set<Resource<any>>} */
const active = new Set();

/** @template T */
export class Resource {
  /** @type {T | undefined} */
  value;
  /** @type {ApiError | undefined} */
  error;
  #request = 0;
  #timer = 0;
  #isLoading = false;
  #isOutdated = false;

  /**
   * @param {() => Promise<T>} read
   * @param {{ pollMs?: number, dependsOn?: (change: ZoneChange) => boolean }} [options]
   */
  constructor(read, { pollMs = 0, dependsOn = () => true } = {}) {
    this.read = read;
    this.pollMs = pollMs;
    this.dependsOn = dependsOn;
    active.add(this);
    queueMicrotask(() => this.load());
  }

  /** Loads it now, and ignores the responses to earlier requests. */
  async load() {
    if (!active.has(this)) return;
    const request = ++this.#request;
    clearTimeout(this.#timer);
    [this.#isLoading, this.#isOutdated] = [true, false];
    // While no node responds, the page keeps its data.
    const result = await this.read().then(
      (value) => ({ value, error: undefined }),
      (error) => ({ value: error.status === 0 ? this.value : undefined, error }),
    );
    if (request !== this.#request) return;
    Object.assign(this, result);
    this.#isLoading = false;
    if (this.#isOutdated || this.pollMs)
      this.#timer = setTimeout(() => this.load(), this.#isOutdated ? 0 : this.pollMs);
    redraw();
  }

  /** Loads it after the running request, so that frequent changes cannot starve it. */
  refresh() {
    if (this.#isLoading) this.#isOutdated = true;
    else this.load();
  }

  /**
   * Renders the value, or else the reason why there is none.
   * @param {(value: T) => Child} render
   * @returns {Child}
   */
  show(render) {
    if (this.value !== undefined) return render(this.value);
    if (!this.error) return html("p", { class: "empty", "aria-busy": "true" }, "Loading…");
    return empty([401, 403].includes(this.error.status) ? lacksAccess("this") : nodeText(this.error.message));
  }
}

/** Reloads the resources that depend on these changes, or else all. @param {ZoneChange[]} [changes] */
export function refreshResources(changes) {
  for (const resource of active) if (changes?.some(resource.dependsOn) ?? true) resource.refresh();
}

export const retryResources = () => active.forEach((it) => it.error && it.refresh());

export const closeResources = () => active.clear();
