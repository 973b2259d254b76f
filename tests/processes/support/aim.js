// The driver computes an element's position first, and clicks there a moment later. If the layout shifts in between, the click
// would be lost or would operate another control.

/** Scrolls to an element. Until `hasMissed` is called, a click that misses it has no effect. */
function aim(element) {
  window.aimed?.guard.abort();
  if (!element) return element;
  element.scrollIntoView({ block: "center" });
  const aimed = (window.aimed = { guard: new AbortController(), hasMissed: false });
  const check = (event) => {
    if (!event.isTrusted) return;
    aimed.hasMissed ||= !element.contains(event.target);
    if (aimed.hasMissed) {
      event.preventDefault();
      event.stopImmediatePropagation();
    }
    if (event.type === "click") aimed.guard.abort();
  };
  for (const type of ["mousedown", "click"]) addEventListener(type, check, { capture: true, signal: aimed.guard.signal });
  return element;
}

/** Whether the click since `aim` has missed its element. */
function hasMissed() {
  window.aimed?.guard.abort();
  return window.aimed?.hasMissed;
}
