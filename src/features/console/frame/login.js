/** The user's own account: login, logout and the password. */

import { ApiError, live, post, refreshSession, token } from "./api.js";
import { Cancelled, field, input, link } from "./controls.js";
import { dialog } from "./dialog.js";
import { code, paragraph } from "./layout.js";

/** @import { Values } from "./controls.js" */
/** @import { Child } from "./types" */

const announceSession = () => dispatchEvent(new Event("session"));

/** The open login dialog. Several refused requests can wait for it. @type {Promise<boolean> | undefined} */
let pending;

/** @param {Values} values */
async function authenticate({ name, password }) {
  if (name) live.session = await post("/v1/session", { name, password });
  else {
    token.set(password.trim());
    await refreshSession().catch((error) => {
      token.set(null);
      throw error;
    });
  }
}

/** @param {string} [reason] */
function loginFields(reason) {
  const takesPasswords = live.session?.takes_passwords !== false;
  const secure = `https://${location.host}/${location.hash}`;
  const secret = input({ name: "password", type: "password", autocomplete: "current-password", required: true });
  return [
    reason && paragraph(reason),
    takesPasswords
      ? [
          field("User name", input({ name: "name", autocomplete: "username" })),
          field("Password", secret, "To log in with an API token, leave the user name empty."),
        ]
      : [field("API token", secret), paragraph("Passwords need an encrypted connection: ", link(secure, secure))],
    !live.session?.has_people &&
      paragraph("There are no users yet. Run ", code("grapevine user add NAME"), " on any node."),
  ];
}

/** @param {string} [reason] @returns {Promise<boolean>} whether the user has logged in */
export function logIn(reason) {
  pending ??= dialog("Login", loginFields(reason), { label: "Log in", submit: authenticate }).then((isDone) => {
    pending = undefined;
    if (isDone) announceSession();
    return isDone;
  });
  return pending;
}

export async function logOut() {
  token.set(null);
  // The node closes the event stream before it responds, which must not look like a revocation.
  if (live.session) live.session = { ...live.session, who: null };
  try {
    await post("/v1/session/end");
  } finally {
    // The cookie is gone even if no node can store the logout.
    await refreshSession();
    announceSession();
  }
}

/** @returns {Promise<boolean>} whether it was changed */
export function changePassword() {
  /** @type {(label: string, name: string, autocomplete?: string) => Child} */
  const secret = (label, name, autocomplete = "new-password") =>
    field(label, input({ name, type: "password", autocomplete, required: true }));
  /** @param {Values} values */
  async function submit({ old_password, password, repeated_password }) {
    if (password !== repeated_password) throw new Error("The new passwords differ.");
    live.session = await post("/v1/session/password", { old: old_password, new: password });
    announceSession();
  }
  const fields = [
    secret("Current password", "old_password", "current-password"),
    secret("New password", "password"),
    secret("Repeat new password", "repeated_password"),
  ];
  return dialog("Password", fields, { label: "Change password", submit });
}

/**
 * Sends a request, and repeats it after a login if the node requires one.
 * @template T
 * @param {() => Promise<T>} request
 * @returns {Promise<T>}
 */
export async function authorised(request) {
  try {
    return await request();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.status !== 401 && (error.status !== 403 || live.session?.who)) throw error;
    if (!(await logIn("Log in to continue."))) throw new Cancelled();
    return authorised(request);
  }
}
