/** Talks to the node: requests, and the state of the cluster as it changes. */

/** @typedef {import("./types").SessionReport} Session */
/** @typedef {import("./types").PageState} State */

/** A refusal, with its cause and the way out. */
export class Refused extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}

/** What the page knows: the state, who uses it, and since when no node answers. */
export const live = {
  /** @type {State | null} */ state: null,
  /** @type {Session | null} */ session: null,
  /** How far the clock of the cluster is ahead of this one. */ offset: 0,
  /** @type {number | null} */ lostSince: null,
};

/** The time of the cluster, in milliseconds since 1970. */
export const now = () => Date.now() + live.offset;

const TOKEN = "grapevine-token";
export const token = {
  get: () => sessionStorage.getItem(TOKEN),
  /** @param {string | null} value */
  set: value => (value ? sessionStorage.setItem(TOKEN, value) : sessionStorage.removeItem(TOKEN)),
};

/** @returns {Record<string, string>} */
const headers = () => {
  const own = token.get();
  return own ? { authorization: `Bearer ${own}` } : {};
};

/**
 * @param {string} method
 * @param {string} url
 * @param {unknown} [body]
 * @returns {Promise<any>}
 */
export async function request(method, url, body) {
  let response, text;
  try {
    response = await fetch(url, {
      method,
      headers: headers(),
      body: body === undefined ? undefined : JSON.stringify(body),
      signal: AbortSignal.timeout(60000),
    });
    text = await response.text();
  } catch {
    throw new Refused("No node answers. Nothing was changed as far as this page knows; try again.", 0);
  }
  let answer;
  try {
    answer = JSON.parse(text);
  } catch {
    answer = { error: text };
  }
  const unconfirmed = ["pending", "down"].map(state => response.headers.get(`x-grapevine-${state}`)).filter(Boolean).join(", ");
  if (response.ok) return unconfirmed && typeof answer === "object" ? { ...answer, unconfirmed } : answer;
  throw new Refused(answer?.error || response.statusText, response.status);
}

/** @param {string} url */
export const get = url => request("GET", url);
/** @param {string} url @param {unknown} [body] */
export const post = (url, body) => request("POST", url, body);

/** The part of a URL after the question mark, without empty values. @param {Record<string, string | number | boolean | null | undefined>} values */
export function query(values) {
  const set = Object.entries(values).filter(([, value]) => value !== "" && value !== null && value !== undefined && value !== false);
  return set.length ? `?${new URLSearchParams(set.map(([key, value]) => [key, String(value)]))}` : "";
}

/**
 * Returns a handler for new states that calls `load` whenever the history has a new relevant change.
 * @param {() => void} load
 * @param {(change: import("./types").ZoneChange) => boolean} [isRelevant]
 */
export function onChange(load, isRelevant = () => true) {
  let seen = live.state?.changes.find(isRelevant)?.number;
  return (/** @type {State} */ state) => {
    const newest = state.changes.find(isRelevant)?.number;
    if (newest !== undefined && newest !== seen) load();
    seen = newest;
  };
}

/** Asks again what this client may do. */
export async function refreshSession() {
  live.session = await get("/v1/session");
  return live.session;
}

/** @type {AbortController | null} */
let listening = null;

/**
 * Follows the state of the cluster. The events are read with `fetch`, because `EventSource` cannot send a token.
 * @param {(state: State) => void} onState
 * @param {() => void} onLost
 * @param {() => void} onRefused called at the end, if the node does not accept the token or the session
 */
export async function follow(onState, onLost, onRefused) {
  listening?.abort();
  const mine = (listening = new AbortController());
  while (!mine.signal.aborted) {
    try {
      const response = await fetch("/v1/events", { signal: mine.signal, headers: headers() });
      if (response.status === 401 || response.status === 403) {
        live.lostSince = null;
        return void onRefused();
      }
      if (!response.ok || !response.body) throw new Error(response.statusText);
      // A node closes the stream of a revoked session, and may accept the next one as anonymous.
      if (live.lostSince !== null) dispatchEvent(new Event("reconnected"));
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      for (let text = ""; ; ) {
        // The node says something at least every 15 seconds.
        const { value, done } = await Promise.race([reader.read(), silence(20000)]);
        if (done) break;
        text += value;
        const events = text.split("\n\n");
        text = events.pop() ?? "";
        const newest = events.reverse().find(event => event.startsWith("data: "));
        if (newest) {
          live.lostSince = null;
          onState(JSON.parse(newest.slice(6)));
        }
      }
    } catch {
      /* The node is away. The same address may soon be at another one. */
    }
    if (mine.signal.aborted) return;
    live.lostSince ??= Date.now();
    onLost();
    await new Promise(resolve => setTimeout(resolve, 400));
  }
}

/** @param {number} ms @returns {Promise<{ done: true, value: undefined }>} */
const silence = ms => new Promise(resolve => setTimeout(() => resolve({ done: true, value: undefined }), ms));
