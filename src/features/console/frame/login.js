/** Changes things, and asks who somebody is when that is needed. The change then goes on. */

import { Refused, get, live, post, refreshSession, token } from "./api.js";
import { advice, byId, make, prose } from "./dom.js";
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
 * Opens a dialog above the present one, which keeps what was typed. It is removed when it closes.
 * @param {string} title
 * @param {(dismiss: () => void) => import("./dom.js").Child} content
 */
function above(title, content) {
  const opened = make("dialog", { "aria-label": title });
  opened.append(...make("div", {}, make("h2", {}, title), content(() => opened.close())).childNodes);
  document.querySelector("dialog")?.before(opened);
  opened.showModal();
  return new Promise(settle => opened.addEventListener("close", () => settle(opened.remove())));
}

/** The form that the user has just sent. @type {HTMLFormElement | null} */
let sentForm = null;
/** @param {Event} event */
function clearErrors({ target }) {
  const form = /** @type {HTMLInputElement} */ (target).closest?.("form");
  form?.querySelectorAll(".field-error").forEach(error => error.remove());
  form?.querySelectorAll("[aria-errormessage]").forEach(control => ["aria-errormessage", "aria-invalid"].forEach(name => control.removeAttribute(name)));
}
addEventListener("input", clearErrors, true);
addEventListener("click", ({ target }) => void (sentForm = /** @type {HTMLElement} */ (target).closest?.("dialog form") ?? null), true);
addEventListener("submit", event => {
  clearErrors(event);
  if (/** @type {HTMLElement} */ (event.target).id !== "login") sentForm = /** @type {HTMLFormElement} */ (event.target);
}, true);

/**
 * Shows an error beside the field whose value it quotes, or else at the end of the form.
 * @param {HTMLFormElement} form @param {string} message
 */
export function showError(form, message) {
  form.querySelector(".field-error")?.remove();
  const fields = /** @type {HTMLInputElement[]} */ ([...form.querySelectorAll("input:not([type=checkbox], [type=file]):enabled, textarea")]);
  const quoted = (/** @type {HTMLInputElement} */ it) => Math.max(0, ...it.value.split(/\s+/).map(word => (word.length > 2 && message.toLowerCase().includes(word.toLowerCase()) ? word.length : 0)));
  const wrong = fields.length === 1 ? fields[0] : fields.filter(quoted).sort((a, b) => quoted(b) - quoted(a))[0];
  const text = message.replace(/^nothing was changed[:,]?\s*(because of [^\s:]+: )?/, "");
  const note = make("span", { class: "field-error note bad", id: "field-error", role: "alert" }, text.includes("\n") ? make("pre", {}, text) : make("span", {}, advice(words.capital(text, true))));
  document.getElementById("field-error")?.remove();
  const [label, buttons] = [wrong?.closest("label"), form.querySelector(":scope > .actions")];
  if (label) (label.closest(".fields") ?? label).after(note);
  else if (buttons) buttons.before(note);
  else form.append(note);
  wrong?.setAttribute("aria-invalid", "true");
  wrong?.setAttribute("aria-errormessage", note.id);
  wrong?.focus();
}

/**
 * Says what went wrong, in the form that caused it if there is one.
 * @param {unknown} error
 */
export function refuse(error) {
  const message = error instanceof Error ? error.message : String(error);
  if (sentForm?.checkVisibility()) return showError(sentForm, message);
  above(words.refused, dismiss => [make("div", { class: "more" }, advice(message)),
    make("p", { class: "actions more" }, make("button", { class: "main", type: "button", onclick: dismiss }, words.close))]);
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
async function askForLogin(reason) {
  const problem = make("p", { class: "more", role: "alert" });
  const name = make("input", { id: "login-name", autocomplete: "username", autocapitalize: "none", spellcheck: "false" });
  const secret = make("input", { id: "login-secret", type: "password", autocomplete: "current-password", required: true });
  const takesPasswords = live.session?.takes_passwords !== false;
  const secure = `https://${location.host}/${location.hash}`;
  const interrupted = sentForm;
  let isDone = false;
  /** @param {() => void} dismiss */
  const submit = dismiss => async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    try {
      if (name.value.trim()) live.session = await post("/v1/session", { name: name.value, password: secret.value });
      else {
        token.set(secret.value.trim());
        await refreshSession();
      }
      isDone = true;
      dismiss();
    } catch (error) {
      if (!name.value.trim()) token.set(null);
      problem.replaceChildren(...make("span", {}, prose(/** @type {Error} */ (error).message)).childNodes);
      secret.select();
    }
  };
  const closed = above(words.logInTitle, dismiss => [reason && make("p", { class: "lead" }, prose(reason)), make("form", { id: "login", onsubmit: submit(dismiss) },
    make("div", { class: "fields more" },
      takesPasswords && make("label", { class: "field" }, words.name, name),
      make("label", { class: "field" }, takesPasswords ? words.passwordOrToken : words.token, secret)),
    problem,
    !takesPasswords && make("p", { class: "soft" }, words.needsTls, make("a", { href: secure }, secure)),
    takesPasswords && !live.session?.has_people && make("p", { class: "soft" }, prose(words.nobodyYet)),
    make("p", { class: "actions more" }, make("button", { class: "main" }, words.logIn), make("button", { type: "button", onclick: dismiss }, words.leaveIt)))]);
  (takesPasswords ? name : secret).focus();
  await closed;
  sentForm = interrupted;
  if (isDone) onSession();
  return isDone;
}

export async function logOut() {
  token.set(null);
  // The node closes the event stream before it responds, which must not look like a revocation.
  if (live.session) live.session = { ...live.session, who: null };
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
export async function confirm(question, yes = words.allTheSame) {
  const interrupted = sentForm;
  let isMeant = false;
  const losses = /^nothing was changed, because (.*)/s.exec(question)?.[1];
  await above(words.sure, dismiss => [make("div", { class: "more" }, advice(losses ? `If you continue, ${losses}.` : question)), make("p", { class: "actions more" },
    make("button", { class: "main", type: "button", onclick: () => { isMeant = true; dismiss(); } }, yes), make("button", { type: "button", onclick: dismiss }, words.leaveIt))]);
  sentForm = interrupted;
  return isMeant;
}
