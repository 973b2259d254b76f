/** Changes things, and asks who somebody is when that is needed. The change then goes on. */

import { Refused, get, live, post, refreshSession, token } from "./api.js";
import { byId, make, prose } from "./dom.js";
import { words } from "./words.js";

/** @type {() => void} */
let onSession = () => {};
/** @param {() => void} handler */
export const whenSessionChanges = handler => void (onSession = handler);

const dialog = () => /** @type {HTMLDialogElement} */ (byId("dialog"));

/**
 * Opens a dialog. Closing it in another way than by one of its own buttons means no.
 * @param {string} title
 * @param {...import("./dom.js").Child} content
 */
export function ask(title, ...content) {
  const old = dialog();
  old.replaceChildren(make("h2", { id: "dialog-title" }, title), ...make("div", {}, ...content).childNodes);
  if (!old.open) old.showModal();
  return old;
}

export const close = () => dialog().close();
// A closed dialog must not keep a password or a token in the page.
dialog().addEventListener("close", () => dialog().open || dialog().replaceChildren());

/**
 * Says what went wrong.
 * @param {unknown} error
 */
export function refuse(error) {
  ask(words.refused, make("p", {}, prose(error instanceof Error ? error.message : String(error))),
    make("p", { class: "actions more" }, make("button", { class: "main", type: "button", onclick: close }, words.close)));
}

/** The result of the last login dialog. Several refused requests can wait for the same one. */
let loggingIn = Promise.resolve(false);

/**
 * Asks for a name and a password, or a token. The promise is true once there is one.
 * @param {string} [reason]
 * @returns {Promise<boolean>}
 */
export function logIn(reason) {
  if (!document.querySelector("dialog[open] #login-secret")) loggingIn = askForLogin(reason);
  return loggingIn;
}

/** @param {string} [reason] @returns {Promise<boolean>} */
function askForLogin(reason) {
  return new Promise(settle => {
    const problem = make("p", { class: "more", role: "alert" });
    const name = make("input", { id: "login-name", autocomplete: "username", autocapitalize: "none", spellcheck: "false" });
    const secret = make("input", { id: "login-secret", type: "password", autocomplete: "current-password", required: true });
    let isDone = false;
    /** @param {SubmitEvent} event */
    const submit = async event => {
      event.preventDefault();
      try {
        if (name.value.trim()) live.session = await post("/v1/session", { name: name.value, password: secret.value });
        else {
          token.set(secret.value.trim());
          await refreshSession();
        }
        isDone = true;
        close();
      } catch (error) {
        if (!name.value.trim()) token.set(null);
        problem.replaceChildren(...make("span", {}, prose(/** @type {Error} */ (error).message)).childNodes);
        secret.select();
      }
    };
    const takesPasswords = live.session?.takes_passwords !== false;
    const secure = `https://${location.host}/${location.hash}`;
    const form = make("form", { onsubmit: submit },
      make("div", { class: "fields more" },
        takesPasswords && make("label", { class: "field" }, words.name, name),
        make("label", { class: "field" }, takesPasswords ? words.passwordOrToken : words.token, secret)),
      problem,
      !takesPasswords && make("p", { class: "soft" }, words.needsTls, make("a", { href: secure }, secure)),
      takesPasswords && !live.session?.has_people && make("p", { class: "soft" }, prose(words.nobodyYet)),
      make("p", { class: "actions more" }, make("button", { class: "main" }, words.logIn),
        make("button", { type: "button", onclick: close }, words.leaveIt)));
    const opened = ask(words.logInTitle, reason && make("p", { class: "lead" }, prose(reason)), form);
    opened.onclose = () => {
      opened.onclose = null;
      if (isDone) onSession();
      settle(isDone);
    };
    (takesPasswords ? name : secret).focus();
  });
}

export async function logOut() {
  token.set(null);
  // The cookie is gone even if no node can store the logout.
  live.session = await post("/v1/session/end").catch(error => {
    refuse(error);
    return get("/v1/session");
  });
  onSession();
}

/**
 * Does something. If that needs a person, it goes on after somebody has logged in. If clients would lose something, it asks first.
 * @template T
 * @param {(isAccepted: boolean) => Promise<T>} job
 * @returns {Promise<T | undefined>} nothing if it was not done
 */
export async function act(job) {
  for (let isAccepted = false; ; ) {
    try {
      return await job(isAccepted);
    } catch (error) {
      const status = error instanceof Refused ? error.status : -1;
      if (status === 401 || (status === 403 && !live.session?.who)) {
        if (!(await logIn(words.thenItGoesOn))) return undefined;
      } else if (status === 428 && !isAccepted) {
        if (!(await confirm(/** @type {Error} */ (error).message))) return undefined;
        isAccepted = true;
      } else if (status === 409) {
        throw error;
      } else {
        refuse(error);
        return undefined;
      }
    }
  }
}

/** @param {string} question @param {string} [yes] @returns {Promise<boolean>} */
export function confirm(question, yes = words.allTheSame) {
  return new Promise(settle => {
    let isMeant = false;
    const agree = () => {
      isMeant = true;
      close();
    };
    const opened = ask(words.sure, make("p", {}, prose(question)), make("p", { class: "actions more" },
      make("button", { class: "main", type: "button", onclick: agree }, yes), make("button", { type: "button", onclick: close }, words.leaveIt)));
    opened.onclose = () => {
      opened.onclose = null;
      settle(isMeant);
    };
  });
}
