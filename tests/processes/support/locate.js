// Finds elements as assistive technology does: by role and accessible name, and only in the topmost dialog.
const ROLES = {
  button: "button, summary, [role=button]",
  link: "a[href]",
  switch: "input:is([type=checkbox], [type=radio])",
  field: "input:not([type=checkbox], [type=radio]), textarea, select",
  option: "[role=option]",
};
const topDialog = [...document.querySelectorAll("dialog[open]")].pop();

function nameOf(element) {
  // The help text of a field follows its control.
  const label = element.labels?.[0]?.querySelector("span") ?? element.labels?.[0] ?? element;
  return (element.getAttribute("aria-label") ?? label.textContent).trim();
}

/** A landmark by its role, or a section, form or group by its name. */
function region(name) {
  const landmark = { main: "main", toast: "#toast", banner: "body > header", page: "body" }[name];
  if (name === "dialog") return topDialog;
  if (landmark) return document.querySelector(landmark);
  return [...document.querySelectorAll(":is(section, form, fieldset, nav)[aria-label]")].find((it) => nameOf(it) === name);
}

/** A usable control. `REGION > NAME` limits the search, and a final `*` matches the rest of the name. */
function control(role, path) {
  const [name, scope] = path.split(" > ").reverse();
  const matches = (it) => (name.endsWith("*") ? nameOf(it).startsWith(name.slice(0, -1)) : nameOf(it) === name);
  const candidates = (scope ? region(scope) : (topDialog ?? document))?.querySelectorAll(ROLES[role]) ?? [];
  return [...candidates].find((it) => matches(it) && it.checkVisibility() && !it.disabled && !it.closest("[data-busy]"));
}
