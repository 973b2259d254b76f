/** Starts the console, and keeps it connected through failovers, upgrades and the end of a session. */

import { followState, get, live, now, refreshSession, token } from "./api.js";
import { button, link, run } from "./controls.js";
import { closeDialogs } from "./dialog.js";
import { byId, redraw, update } from "./dom.js";
import { MINUTE, duration, hostOf } from "./format.js";
import { banner, heading } from "./layout.js";
import { logIn } from "./login.js";
import { measureRates } from "./nodes.js";
import { refreshResources, retryResources } from "./resource.js";
import { lacksAccess } from "./roles.js";
import { PAGES, closePage, current, hasDrafts, loadPage, openPage } from "./router.js";
import { dismissToast, notify } from "./save.js";
import { renderShell } from "./shell.js";

/** @import { PageState } from "./types" */

/** A shorter interruption, such as a failover, is not shown. */
const GRACE_MS = 1500;
const SESSION_CHECK_MS = 10 * MINUTE;
const SESSION_ENDED = "Your session has ended, or your token was revoked. Log in again.";

let isOutdated = false;

/** @param {PageState} state */
function connectionLost(state) {
  const others = state.members.filter((it) => !it.this_node && it.state === "alive").slice(0, 3);
  return banner("bad", {
    title: `No connection to ${state.node}`,
    text: `This data is ${duration(now() - state.at_ms)} old. ${hasDrafts() ? "Your unsaved changes stay here." : ""}`,
    actions: others.map((it) =>
      link(`Open ${it.name}`, `${location.protocol}//${hostOf(it.gossip)}:${location.port}/${location.hash}`, "button"),
    ),
  });
}

function render() {
  const isLost = live.lostSince !== null && Date.now() - live.lostSince > GRACE_MS;
  document.body.classList.toggle("stale", isLost);
  update(
    byId("main"),
    live.state
      ? [
          isLost && connectionLost(live.state),
          isOutdated &&
            banner("warn", {
              title: "This node has another version of the console",
              actions: button("Reload", () => location.reload()),
            }),
          current.page?.render(live.state),
        ]
      : heading("Grapevine", live.session?.reads ? "Connecting…" : lacksAccess("this cluster")),
  );
  renderShell(isLost);
}

/** @param {PageState} state */
function receive(state) {
  const before = live.state;
  live.state = state;
  if (before?.at_ms !== state.at_ms) live.offset = state.at_ms - Date.now();
  measureRates(state);
  // The address can also have moved because of a drain.
  if (before && before.node !== state.node) notify(`You are now connected to ${state.node} instead of ${before.node}.`);
  const fresh = state.changes.filter((it) => it.number > (before?.changes[0]?.number ?? -1));
  // The state has only the newest changes, and each node numbers them by itself.
  const isComplete = before?.node === state.node && fresh.length < Math.max(state.changes.length, 1);
  refreshResources(isComplete ? fresh : undefined);
  if (!before) openPage();
  redraw();
}

const connect = () => followState(receive, onRefused);

/** After a failover or an upgrade, the node may have another console. The session may have been revoked. */
async function checkSession() {
  const before = live.session;
  const session = await get("/v1/session").catch(() => before);
  isOutdated ||= Boolean(before) && session?.page !== before?.page;
  // After a login or a logout in the meantime, this response is outdated.
  if (live.session !== before) return;
  live.session = session;
  if (!before?.who || session?.who) return retryResources();
  onSession();
  logIn(SESSION_ENDED);
}

/** The node does not show its state to this client. The data of a revoked token or session leaves the page. */
async function onRefused() {
  const [hadToken, who] = [Boolean(token.get()), live.session?.who];
  token.set(null);
  if (!(await refreshSession().catch(() => null))) {
    live.lostSince = Date.now();
    return void setTimeout(connect, 1000);
  }
  const isRevoked = hadToken || who !== live.session?.who;
  if (live.session?.reads && isRevoked) onSession();
  else if (!hasDrafts()) {
    closeDialogs();
    closePage();
    live.state = null;
  }
  redraw();
  if (!live.session?.who) logIn(isRevoked ? SESSION_ENDED : "This cluster requires a login.");
}

function onSession() {
  connect();
  if (live.session?.who || hasDrafts()) refreshResources();
  else {
    dismissToast();
    closeDialogs();
    openPage();
  }
  redraw();
}

/** Zone files can be dropped on any page. @param {DragEvent} event */
function onDrag(event) {
  if (!event.dataTransfer?.types.includes("Files") || document.querySelector("dialog [type=file]")) return;
  event.preventDefault();
  const files = [...event.dataTransfer.files];
  if (event.type === "drop") run(async () => (current.page?.drop ?? (await import("./upload.js")).importZones)(files));
}

addEventListener("redraw", render);
addEventListener("session", onSession);
addEventListener("reconnected", checkSession);
addEventListener("dragover", onDrag);
addEventListener("drop", onDrag);

const embedded = JSON.parse(byId("state").textContent || "null");
live.session = JSON.parse(byId("session").textContent || "null");
// If this fails, so does the stream, which reports it.
if (token.get()) await refreshSession().catch(() => null);
else if (embedded) receive(embedded);
// The node would list a request for its state among the refused ones.
if (live.session?.reads || token.get()) connect();
else onRefused();
// The request extends the session.
if (live.session?.who) checkSession();
// A browser does not retry a failed import, so the other pages are loaded before a node can fail under them.
addEventListener("hashchange", () => Promise.allSettled(PAGES.map((page) => loadPage(page.name))), { once: true });
setInterval(() => live.lostSince !== null && redraw(), 1000);
setInterval(checkSession, SESSION_CHECK_MS);
