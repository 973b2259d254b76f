/** The client of the HTTP API: requests, and the stream of the cluster's state. */

/** @import { ChangedSet, ErrorBody, OneChange, PageState, SessionReport } from "./types" */

const TOKEN = "grapevine-token";
const REQUEST_TIMEOUT_MS = 60000;
const FIRST_STATE_MS = 20000;
/** Three heartbeats of a node. Its connection stays open if its machine fails, or its address moves. */
const SILENCE_MS = 1200;
const RECONNECT_MS = 300;
/** The status with which a node refuses a change until the user confirms it. */
const NEEDS_CONFIRMATION = 428;

/** An error response. The status is 0 if there was no response. */
export class ApiError extends Error {
  /** @param {string} message @param {number} status @param {ErrorBody | null} [body] */
  constructor(message, status, body) {
    super(message);
    this.status = status;
    this.code = body?.code;
    this.subject = body?.subject;
  }
}

export const live = {
  /** @type {PageState | null} */
  state: null,
  /** @type {SessionReport | null} */
  session: null,
  /** How far the cluster's clock is ahead of the browser's, in milliseconds. */
  offset: 0,
  /** When the stream was interrupted. @type {number | null} */
  lostSince: null,
};

/** The cluster's time, in milliseconds since 1970. */
export const now = () => Date.now() + live.offset;

export const token = {
  get: () => sessionStorage.getItem(TOKEN),
  /** @param {string | null} value */
  set: (value) => (value ? sessionStorage.setItem(TOKEN, value) : sessionStorage.removeItem(TOKEN)),
};

/** Asks the user about the reason against a change, and throws if they decline. @type {(reason: string) => Promise<void>} */
let confirmChange;
/** @param {typeof confirmChange} handler */
export const onQuestion = (handler) => (confirmChange = handler);

/** @returns {Record<string, string>} */
const credentials = () => (token.get() ? { authorization: `Bearer ${token.get()}` } : {});

/**
 * Returns a successful response, or throws.
 * @param {string} url
 * @param {RequestInit} [options]
 */
export async function send(url, options) {
  const response = await fetch(url, { headers: credentials(), ...options }).catch(() => {
    throw new ApiError("The node did not respond. If you made a change, check the history before you repeat it.", 0);
  });
  if (response.ok) return response;
  const body = await response.json().catch(() => null);
  throw new ApiError(body?.error ?? `The request failed with HTTP status ${response.status}.`, response.status, body);
}

/**
 * Asks the user if the node requires a confirmation, and then repeats the request.
 * @param {string} method
 * @param {string} url
 * @param {unknown} [body]
 * @returns {Promise<any>}
 */
async function request(method, url, body, isConfirmed = false) {
  const headers = { ...credentials(), ...(isConfirmed && { "x-grapevine-confirm": "true" }) };
  const options = { method, headers, body: JSON.stringify(body), signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) };
  const response = await send(url, options).catch(async (error) => {
    if (error.status !== NEEDS_CONFIRMATION || isConfirmed) throw error;
    await confirmChange(error.message);
  });
  if (!response) return request(method, url, body, true);
  const result = await response.json();
  const unconfirmed = ["pending", "down"]
    .flatMap((state) => response.headers.get(`x-grapevine-${state}`) || [])
    .join(", ");
  return unconfirmed ? { ...(typeof result === "object" && result), unconfirmed } : result;
}

/** @param {string} url @param {Record<string, unknown>} [parameters] */
export const get = (url, parameters = {}) => request("GET", url + queryString(parameters));
/** @param {string} url @param {unknown} [body] */
export const post = (url, body, isConfirmed = false) => request("POST", url, body, isConfirmed);
/**
 * Makes several changes atomically, and waits for all nodes.
 * @param {...OneChange} changes
 * @returns {Promise<ChangedSet>}
 */
export const commit = (...changes) => post("/v1/changes", { wait: "all", changes });

/** A query string without the empty values. @param {Record<string, unknown>} values */
export function queryString(values) {
  const pairs = Object.entries(values).filter(([, value]) => value || value === 0);
  return pairs.length ? `?${new URLSearchParams(pairs.map(([key, value]) => [key, String(value)]))}` : "";
}

export async function refreshSession() {
  live.session = await get("/v1/session");
  return live.session;
}

/** @type {AbortController | undefined} */
let subscription;

/**
 * Follows the cluster's state, instead of any earlier call. It uses `fetch`, because `EventSource` cannot send a token.
 * @param {(state: PageState) => void} onState
 * @param {() => void} onRefused called at the end, if the node rejects the credentials
 */
export async function followState(onState, onRefused) {
  subscription?.abort();
  const { signal } = (subscription = new AbortController());
  while (!signal.aborted) {
    try {
      const response = await send("/v1/events", { signal });
      // A node closes the stream of a revoked session, and may accept the next one as anonymous.
      if (live.lostSince !== null) dispatchEvent(new Event("reconnected"));
      live.lostSince = null;
      await readStates(response, onState);
    } catch (error) {
      // After other errors, the same address may soon be at another node.
      if (error instanceof ApiError && [401, 403].includes(error.status)) {
        live.lostSince = null;
        return onRefused();
      }
    }
    if (signal.aborted) return;
    live.lostSince ??= Date.now();
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS));
  }
}

/** @param {Response} response @param {(state: PageState) => void} onState */
async function readStates({ body }, onState) {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", limit = FIRST_STATE_MS; reader;) {
    const began = Date.now();
    const timeout = setTimeout(() => reader.cancel(), limit);
    const { value, done } = await reader.read().finally(() => clearTimeout(timeout));
    if (done) return;
    const events = (rest + value).split("\n\n");
    rest = events.pop() ?? "";
    const newest = events.findLast((event) => event.startsWith("data: "));
    if (newest) onState(JSON.parse(newest.slice("data: ".length)));
    // A busy node gets more time.
    limit = Math.max(SILENCE_MS, 2 * (Date.now() - began));
  }
}
