// Runs before the scripts of a page. It notes the calls that create each control, and collects those of the operated ones.
Error.stackTraceLimit = 40;
for (const method of ["createElement", "createElementNS"]) {
  const create = Document.prototype[method];
  Document.prototype[method] = function (...names) {
    const element = create.apply(this, names);
    if (/^(a|button|input|li|select|summary|textarea)$/.test(names.at(-1))) element.dataset.calls = new Error().stack.match(/[\w-]+\.js:\d+:\d+/g)?.join("\n") ?? "";
    return element;
  };
}
// The console reports it, so the record outlasts a link to another node.
for (const type of ["click", "input", "change"]) {
  addEventListener(type, event => {
    const calls = event.target.closest?.("[data-calls]")?.dataset.calls;
    // Cancelling a dialog does not operate it.
    const own = calls?.split("\n").filter(call => event.target.textContent !== "Cancel" || /^(controls|dialog)\.js/.test(call));
    if (own) console.warn(`operated ${own.join(" ")} .`);
  }, true);
}
