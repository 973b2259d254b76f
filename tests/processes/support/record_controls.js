// Runs before the scripts of a page. It notes the calls that create each control, and collects those of the operated ones.
Error.stackTraceLimit = 40;
const createElement = Document.prototype.createElement;
Document.prototype.createElement = function (tag) {
  const element = createElement.call(this, tag);
  if (/^(a|button|input|select|summary|textarea)$/.test(tag)) element.dataset.calls = new Error().stack.match(/[\w-]+\.js:\d+:\d+/g)?.join("\n") ?? "";
  return element;
};
for (const type of ["click", "input", "change"]) {
  addEventListener(type, event => {
    const calls = event.target.closest?.("[data-calls]")?.dataset.calls;
    if (calls) sessionStorage.operated = `${sessionStorage.operated ?? ""}${calls}\n`;
  }, true);
}
