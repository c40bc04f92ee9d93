// Connects the timeline to its filters, pointer, keys, tables, links and the page's address.
async function timelineControls(section, panel) {
  const { instant, duration, end } = runData;
  const FIELDS = ["key", "client", "node", "function", "outcome", "value"];
  const [OPERATION_ROWS, EVENT_ROWS] = [20, 20];
  const one = (selector) => panel.querySelector(selector);
  const field = (name) => one(`[name="${name}"]`);
  const count = (number) => number.toLocaleString("en");

  const run = await runData.read(document.querySelector("#run-data").textContent);
  const canvas = one("canvas");
  const strips = timelineStrips(canvas, run);
  const [start, stop] = run.interval;
  const shortest = Math.min(stop - start, run.clock === "time" ? 20 : 4);
  // `selected` is an operation or -1. `moment` is the time that both tables show.
  const view = { from: start, to: stop, selected: -1, moment: run.violations[0] ?? start };
  let chosen = runData.select(run, {});
  let visible = chosen;
  let [firstOperation, firstEvent] = [0, 0];

  const nodesOf = (op) => [run.node[op], run.answerer[op]].filter(Boolean).map((node) => `n${node}`).join(", answered by ");

  function describe(op) {
    const via = nodesOf(op) ? ` via ${nodesOf(op)}` : "";
    const took = run.clock === "time" ? `, took ${duration(run, run.length[op])}` : "";
    return `${runData.label(run, op)} · client ${run.client[op]}${via} · ${runData.ending(run, op)} · ${instant(run, run.begin[op], 6)}${took}`;
  }

  function tell(text) {
    one(".details").textContent = text ?? (view.selected >= 0 ? describe(view.selected) : "Point at an operation, or choose one with ← and →.");
  }

  function fillTable(table, rows, first, all) {
    table.querySelector("tbody").replaceChildren(...rows.map(({ cells, isOn, choose }) => {
      const row = document.createElement("tr");
      for (const text of cells) row.insertCell().textContent = text;
      row.classList.toggle("on", isOn);
      if (choose) row.addEventListener("click", choose);
      return row;
    }));
    table.querySelector(".range").textContent = all ? `${count(first + 1)}–${count(first + rows.length)} of ${count(all)}` : "none";
    table.querySelector(".earlier").disabled = first === 0;
    table.querySelector(".later").disabled = first + rows.length >= all;
  }

  const bounded = (first, all, rows) => Math.max(0, Math.min(first, all - rows));

  function listOperations(first) {
    firstOperation = bounded(first, visible.length, OPERATION_ROWS);
    const rows = Array.from(visible.subarray(firstOperation, firstOperation + OPERATION_ROWS), (op) => ({
      cells: [instant(run, run.begin[op], 6), duration(run, run.length[op]), run.client[op], nodesOf(op), runData.label(run, op), runData.ending(run, op)],
      isOn: op === view.selected,
      choose: () => select(op),
    }));
    fillTable(one(".operations"), rows, firstOperation, visible.length);
  }

  const nodeEvents = () => run.events.filter(([, nodes]) => !field("node").value || nodes.split(" ").includes(field("node").value));

  function listEvents(first) {
    const events = nodeEvents();
    firstEvent = bounded(first, events.length, EVENT_ROWS);
    const last = events.findLastIndex(([time]) => time <= view.moment);
    const rows = events.slice(firstEvent, firstEvent + EVENT_ROWS).map(([time, nodes, source, text], at) => ({
      cells: [instant(run, time, 6), nodes, source, text], isOn: firstEvent + at === last,
    }));
    one(".events .moment").textContent = instant(run, view.moment);
    fillTable(one(".events"), rows, firstEvent, events.length);
  }

  function show() {
    visible = runData.within(run, chosen, view.from, view.to);
    strips.draw(view, visible);
    const position = view.selected >= 0 ? visible.indexOf(view.selected) : visible.findIndex((op) => run.begin[op] >= view.moment);
    listOperations((position < 0 ? visible.length : position) - OPERATION_ROWS / 2);
    listEvents(nodeEvents().findLastIndex(([time]) => time <= view.moment) + 6 - EVENT_ROWS);
    one(".count").textContent = `${count(visible.length)} of ${count(run.count)} operations, ${instant(run, view.from)} – ${instant(run, view.to)}`;
    tell();
  }

  // Shows the view, and writes it into the address, so that a link leads back to it.
  function change() {
    show();
    const state = new URLSearchParams(FIELDS.map((name) => [name, field(name).value]).filter(([, value]) => value));
    if (view.from > start || view.to < stop) {
      state.set("from", Math.floor(view.from));
      state.set("to", Math.ceil(view.to));
    }
    if (view.selected >= 0) state.set("operation", view.selected + run.first);
    // Browsers limit how often the address may change.
    try { history.replaceState(null, "", `#when${state.size ? "&" : ""}${state}`); } catch { /* not saved */ }
  }

  function setInterval(from, to) {
    const length = Math.max(shortest, Math.min(stop - start, to - from));
    view.from = Math.max(start, Math.min(stop - length, (from + to - length) / 2));
    view.to = view.from + length;
    if (view.moment < view.from || view.moment > view.to) view.moment = (view.from + view.to) / 2;
  }

  function zoom(factor, around = view.moment) {
    setInterval(around - (around - view.from) * factor, around + (view.to - around) * factor);
    change();
  }

  function pan(share) {
    const by = (view.to - view.from) * share;
    setInterval(view.from + by, view.to + by);
    change();
  }

  function select(op) {
    const half = (view.to - view.from) / 2;
    if (run.begin[op] > view.to || end(run, op) < view.from) setInterval(run.begin[op] - half, run.begin[op] + half);
    Object.assign(view, { selected: op, moment: Math.min(end(run, op), view.to) });
    change();
  }

  function step(by) {
    const at = chosen.indexOf(view.selected);
    const near = visible.findLast((op) => run.begin[op] <= view.moment) ?? visible[0] ?? chosen[0];
    const next = at < 0 ? near : chosen[at + by];
    if (next !== undefined) select(next);
  }

  function filter() {
    chosen = runData.select(run, Object.fromEntries(FIELDS.map((name) => [name, field(name).value.trim()])));
    if (!chosen.includes(view.selected)) view.selected = -1;
  }

  // Applies a state such as `key=17&from=100&to=900`. Missing parts are reset.
  function apply(text) {
    const state = new URLSearchParams(text);
    const number = (name, otherwise) => (/^\d+$/.test(state.get(name)) ? Number(state.get(name)) : otherwise);
    for (const name of FIELDS) field(name).value = state.get(name) ?? "";
    view.selected = number("operation", -1) - run.first;
    filter();
    view.moment = view.selected >= 0 ? end(run, view.selected) : number("at", run.violations[0] ?? start);
    setInterval(number("from", start), number("to", stop));
    change();
  }

  for (const [name, choices] of [["node", run.clientNodes], ["function", run.functions], ["outcome", runData.OUTCOMES]]) {
    field(name).append(...choices.map((choice) => new Option(choice)));
  }
  for (const name of FIELDS) field(name).addEventListener("input", () => { filter(); change(); });
  const actions = {
    ".zoom-in": () => zoom(0.4),
    ".zoom-out": () => zoom(2.5),
    ".reset": () => apply(""),
    ".operations .earlier": () => listOperations(firstOperation - OPERATION_ROWS),
    ".operations .later": () => listOperations(firstOperation + OPERATION_ROWS),
    ".events .earlier": () => listEvents(firstEvent - EVENT_ROWS),
    ".events .later": () => listEvents(firstEvent + EVENT_ROWS),
  };
  for (const [selector, act] of Object.entries(actions)) one(selector).addEventListener("click", act);

  // Dragging brushes an interval and zooms to it. A click chooses an operation or a moment.
  const brush = one(".brush");
  let pressed = null;
  canvas.addEventListener("pointerdown", (event) => {
    if (event.button !== 0) return;
    pressed = event.offsetX;
    if (event.isTrusted) canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", ({ offsetX, offsetY }) => {
    brush.hidden = pressed === null;
    if (pressed !== null) {
      Object.assign(brush.style, { left: `${Math.min(pressed, offsetX)}px`, width: `${Math.abs(offsetX - pressed)}px` });
    }
    const found = strips.boxAt(offsetX, offsetY);
    tell(found ? found.text ?? describe(found.op) : instant(run, Math.max(view.from, strips.timeAt(offsetX)), 6));
  });
  canvas.addEventListener("pointerleave", () => tell());
  canvas.addEventListener("pointercancel", () => { [pressed, brush.hidden] = [null, true]; });
  canvas.addEventListener("pointerup", ({ offsetX, offsetY }) => {
    if (pressed === null) return;
    const [from, to] = [pressed, offsetX].sort((a, b) => a - b);
    [pressed, brush.hidden] = [null, true];
    const op = strips.boxAt(offsetX, offsetY)?.op;
    if (to - from > 5) setInterval(Math.max(view.from, strips.timeAt(from)), Math.min(view.to, strips.timeAt(to)));
    else if (op !== undefined) return select(op);
    else Object.assign(view, { selected: -1, moment: Math.max(view.from, Math.min(view.to, strips.timeAt(offsetX))) });
    change();
  });
  canvas.addEventListener("wheel", (event) => {
    // Without a modifier key the wheel scrolls the page.
    if (!event.ctrlKey && !event.metaKey) return;
    event.preventDefault();
    zoom(event.deltaY < 0 ? 0.7 : 1 / 0.7, strips.timeAt(event.offsetX));
  }, { passive: false });

  const keys = new Map(Object.entries({
    ArrowRight: (event) => (event.shiftKey ? pan(0.3) : step(1)),
    ArrowLeft: (event) => (event.shiftKey ? pan(-0.3) : step(-1)),
    "+": () => zoom(0.4),
    "=": () => zoom(0.4),
    "-": () => zoom(2.5),
    Escape: () => apply(""),
    Enter() {
      if (view.selected < 0 || run.key[view.selected] === -1) return;
      field("key").value = runData.shown(run, run.key[view.selected]);
      filter();
      change();
    },
  }));
  canvas.addEventListener("keydown", (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey || !keys.has(event.key)) return;
    event.preventDefault();
    event.stopPropagation();
    keys.get(event.key)(event);
  });

  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element && event.target.closest("a[data-view]");
    if (!link) return;
    event.preventDefault();
    apply(link.dataset.view);
    section.scrollIntoView();
    canvas.focus({ preventScroll: true });
  });
  function followAddress() {
    if (!location.hash.startsWith("#when&")) return;
    apply(location.hash.slice("#when&".length));
    section.scrollIntoView();
  }
  addEventListener("hashchange", followAddress);

  one(".events").hidden = run.events.length === 0;
  panel.hidden = false;
  // The drawing of the whole run stays if the page has only a part of the operations.
  section.classList.toggle("interactive", run.count === run.total);
  show();
  followAddress();
  let width = canvas.clientWidth;
  const redraw = () => strips.draw(view, visible);
  addEventListener("resize", () => {
    if (canvas.clientWidth > 0 && canvas.clientWidth !== width) redraw();
    width = canvas.clientWidth;
  });
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);
  new MutationObserver(redraw).observe(document.documentElement, { attributeFilter: ["data-theme"] });
}

// Settles when the timeline works. Older browsers keep the drawing without controls.
const timelineReady = document.querySelector("#run-data") && "DecompressionStream" in window
  ? timelineControls(document.querySelector("#when"), document.querySelector("#timeline"))
  : Promise.resolve();
