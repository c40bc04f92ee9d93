// Draws an interval of the run on a canvas: faults, nodes, throughput, latency and the clients' lanes.
function timelineStrips(canvas, run) {
  const { OUTCOMES, outcome, end } = runData;
  const [ROW, LANE, PLOT, AXIS] = [17, 22, 64, 22];
  // Above this number of operations a lane shows only where its client was busy.
  const BARS_MAX = 4000;
  const pen = canvas.getContext("2d");
  let [left, right, from, to, y] = [0, 1, 0, 1, 0];
  let colours = null;
  // Drawn boxes with their operation or text, for the pointer.
  let boxes = [];

  const x = (time) => left + ((time - from) / (to - from)) * (right - left);
  const clamped = (time) => Math.max(left, Math.min(right, x(time)));
  const timeAt = (position) => from + ((position - left) / (right - left)) * (to - from);
  const colour = (name) => colours.getPropertyValue(`--${name}`);

  function write(text, at, baseline, { align = "left", ink = "dim", room = Infinity } = {}) {
    if (room < 14) return;
    let cut = text.slice(0, 120);
    while (cut.length > 1 && pen.measureText(cut).width > room) cut = `${cut.slice(0, -2)}…`;
    pen.textAlign = align;
    pen.fillStyle = colour(ink);
    pen.fillText(cut, at, baseline);
  }
  const name = (text, baseline, ink = "ink") => write(text, left - 6, baseline, { align: "right", ink, room: left - 6 });

  function fill(ink, ...box) {
    pen.fillStyle = colour(ink);
    pen.fillRect(...box);
  }

  function outline(ink, box, width = 1, dashes = []) {
    Object.assign(pen, { strokeStyle: colour(ink), lineWidth: width });
    pen.setLineDash(dashes);
    pen.strokeRect(...box);
  }

  // Box of an interval in the current row; null if the interval is out of view.
  function span([began, ended], top, height, text) {
    if (began > to || ended < from) return null;
    const box = [clamped(began), y + top, Math.max(1.5, clamped(ended) - clamped(began)), height];
    if (text) boxes.push({ box, text: `${text}, ${runData.instant(run, began)} – ${runData.instant(run, ended)}` });
    return box;
  }

  function axis(bottom) {
    const rough = ((to - from) * 90) / (right - left);
    const power = 10 ** Math.floor(Math.log10(rough));
    const step = Math.max(1, power * [1, 2, 5, 10].find((factor) => factor * power >= rough));
    const digits = Math.max(0, 6 - Math.floor(Math.log10(step)));
    for (let tick = Math.ceil(from / step) * step; tick <= to; tick += step) {
      fill("lane", x(tick), AXIS - 4, 1, bottom - AXIS + 8);
      const text = runData.instant(run, tick, digits);
      if (x(tick) + pen.measureText(text).width / 2 > right + 8) continue;
      for (const baseline of [AXIS - 8, bottom + 16]) write(text, x(tick), baseline, { align: "center" });
    }
  }

  function labelledRow(title, items) {
    name(title, y + 12);
    for (const { interval, text, details, ink } of items) {
      const box = span(interval, 2, ROW - 3, details);
      if (!box) continue;
      fill("soft", ...box);
      outline(ink, box, ink === "invalid" ? 2 : 1);
      write(text, box[0] + 3, y + 13, { ink: "ink", room: box[2] - 5 });
    }
    y += ROW;
  }

  function nodeRow(node) {
    name(node.name, y + 12);
    fill("dim", left, y + 8, right - left, 1);
    const each = (intervals, top, height, word, draw) => {
      for (const interval of intervals) {
        const box = span(interval, top, height, `${node.name} ${word}`);
        if (box) draw(box);
      }
    };
    each(node.leading, 6, 5, "reports itself as leader", (box) => fill("ink", ...box));
    each(node.paused, 5, 7, "is paused", (box) => fill("dim", ...box));
    each(node.down, 3, 11, "is down", (box) => { fill("paper", ...box); outline("ink", box); });
    y += ROW;
  }

  function line(ink, dashes, heights, width) {
    Object.assign(pen, { strokeStyle: colour(ink), lineWidth: 1.6 });
    pen.setLineDash(dashes);
    pen.beginPath();
    heights.forEach((height, at) => {
      if (Number.isNaN(height)) return;
      const [from, level] = [left + at * width, y + PLOT - height * (PLOT - 8)];
      if (at === 0 || Number.isNaN(heights[at - 1])) pen.moveTo(from, level); else pen.lineTo(from, level);
      pen.lineTo(from + width, level);
    });
    pen.stroke();
  }

  function plots(ops) {
    // Latency has a logarithmic axis from 10 µs to 10 s.
    const [ROWS, LOW, DECADES] = [48, 1, 6];
    const count = Math.round(Math.max(8, Math.min((right - left) / 6, ops.length / 8)));
    const width = (right - left) / count;
    const ended = OUTCOMES.map(() => new Array(count).fill(0));
    const heat = new Uint32Array(count * ROWS);
    for (let at = 0; at < ops.length; at += 1) {
      const op = ops[at];
      const bucket = Math.floor(((end(run, op) - from) / (to - from)) * count);
      if (bucket >= count) continue;
      ended[outcome(run, op)][bucket] += 1;
      if (outcome(run, op) !== 0) continue;
      const row = Math.floor(((Math.log10(run.length[op] || 1) - LOW) / DECADES) * ROWS);
      heat[bucket * ROWS + Math.max(0, Math.min(ROWS - 1, row))] += 1;
    }
    const strip = (title, range, draw) => {
      name(title, y + 20);
      name(range, y + 34, "dim");
      draw();
      fill("lane", left, y + PLOT, right - left, 1);
      y += PLOT + 2;
    };
    for (const [title, kinds] of [["ok/s", [0]], ["not ok/s", [1, 2]]]) {
      const most = Math.max(1, ...kinds.flatMap((kind) => ended[kind]));
      const rate = Math.round((most * count * 1e6) / (to - from)).toLocaleString("en");
      const draw = (kind) => line(OUTCOMES[kind], [[], [2, 2], [6, 3]][kind], ended[kind].map((it) => it / most), width);
      strip(title, `0–${rate}`, () => kinds.forEach(draw));
    }
    strip("latency", "10 µs–10 s", () => {
      const most = Math.log(heat.reduce((a, b) => Math.max(a, b), 1) + 1);
      const height = (PLOT - 8) / ROWS;
      heat.forEach((number, cell) => {
        if (number === 0) return;
        const shade = Math.max(2, Math.ceil((Math.log(number + 1) / most) * 5));
        fill(`heat-${shade}`, left + Math.floor(cell / ROWS) * width, y + PLOT - ((cell % ROWS) + 1) * height, width, height + 0.5);
      });
      const quantile = (share) => ended[0].map((all, bucket) => {
        for (let [row, seen] = [0, 0]; row < ROWS && all > 0; row += 1) {
          seen += heat[bucket * ROWS + row];
          if (seen >= all * share) return (row + 0.5) / ROWS;
        }
        return NaN;
      });
      line("over-heat", [], quantile(0.5), width);
      line("over-heat", [5, 3], quantile(0.99), width);
    });
  }

  // Lanes that have operations in view, each with its position and its first two clients.
  function usedLanes(ops) {
    const lanes = [];
    for (let at = 0; at < ops.length; at += 1) {
      const client = run.client[ops[at]];
      const lane = (lanes[run.lane[ops[at]]] ??= { client, isShared: false });
      if (client !== lane.client) lane.isShared = true;
    }
    const order = lanes.filter(Boolean).sort((a, b) => a.client - b.client);
    order.forEach((lane, row) => { lane.row = row; });
    return { lanes, order };
  }

  function bar(op, top, selected) {
    const box = [clamped(run.begin[op]), top + 3, Math.max(2, clamped(end(run, op)) - clamped(run.begin[op])), LANE - 6];
    const kind = outcome(run, op);
    const marked = run.marked.get(op);
    boxes.push({ box, op });
    fill(box[2] < 6 ? OUTCOMES[kind] : "paper", ...box);
    outline(marked ? "invalid" : OUTCOMES[kind], box, marked ? 2.5 : 1.2, [[], [1.5, 2], [5, 3]][kind]);
    if (op === selected) outline("ink", [box[0] - 2, box[1] - 2, box[2] + 4, box[3] + 4], 2);
    if (box[2] >= 30) write(runData.label(run, op), box[0] + 3, top + 15, { ink: "ink", room: box[2] - 5 });
    else if (marked) write(marked.name, box[0] - 4, top + 15, { ink: "invalid", align: "right" });
  }

  function clients(ops, { lanes, order }, selected) {
    for (const lane of order) {
      name(`client ${lane.client}${lane.isShared ? "…" : ""}`, y + lane.row * LANE + 15);
      fill("lane", left, y + (lane.row + 1) * LANE, right - left, 1);
    }
    const top = (op) => y + lanes[run.lane[op]].row * LANE;
    const isSpecial = (op) => op === selected || run.marked.has(op);
    if (ops.length <= BARS_MAX) {
      for (const op of ops) if (!isSpecial(op)) bar(op, top(op), selected);
      for (const op of ops) if (isSpecial(op)) bar(op, top(op), selected);
      return;
    }
    const width = Math.ceil(right - left) + 1;
    const worst = new Uint8Array(order.length * width);
    for (let at = 0; at < ops.length; at += 1) {
      const op = ops[at];
      const start = lanes[run.lane[op]].row * width - left;
      const [last, kind] = [Math.floor(start + clamped(end(run, op))), outcome(run, op) + 1];
      for (let cell = Math.floor(start + clamped(run.begin[op])); cell <= last; cell += 1) {
        if (worst[cell] < kind) worst[cell] = kind;
      }
    }
    OUTCOMES.forEach((word, kind) => {
      pen.fillStyle = colour(word);
      const height = [8, 4, 14][kind];
      worst.forEach((found, cell) => {
        if (found === kind + 1) pen.fillRect(left + (cell % width), y + Math.floor(cell / width) * LANE + (LANE - height) / 2, 1, height);
      });
    });
    for (const op of [...run.marked.keys(), selected]) if (ops.includes(op)) bar(op, top(op), selected);
  }

  // Draws the operations `ops` between two times.
  function draw(view, ops) {
    ({ from, to } = view);
    const families = [...new Set(run.faults.map((fault) => fault.family))];
    const used = usedLanes(ops);
    const hasTime = run.clock === "time";
    const rows = (run.phases.length ? 1 : 0) + families.length + run.nodes.length;
    const bottom = AXIS + rows * ROW + (hasTime ? 3 * (PLOT + 2) : 0) + Math.max(1, used.order.length) * LANE + 4;
    const [width, height, scale] = [canvas.clientWidth, bottom + AXIS, devicePixelRatio];
    Object.assign(canvas, { width: Math.round(width * scale), height: Math.round(height * scale) });
    pen.scale(scale, scale);
    pen.font = `11.5px ${getComputedStyle(document.body).fontFamily}`;
    colours = getComputedStyle(document.documentElement);
    [left, right, y, boxes] = [width < 600 ? 72 : 92, width - 10, AXIS, []];
    axis(bottom);
    for (const fault of run.faults) {
      const box = span(fault.interval, 0, bottom - AXIS);
      if (box) fill("band", ...box);
    }
    const phase = ([text, interval]) => ({ interval, text, details: text, ink: "rule" });
    if (run.phases.length) labelledRow("phase", run.phases.map(phase));
    for (const family of families) {
      labelledRow(family, run.faults.filter((fault) => fault.family === family).map((fault) => ({
        interval: fault.interval,
        text: `#${fault.id} ${fault.targets}`,
        details: `${family} #${fault.id}: ${fault.what} on ${fault.targets}`,
        ink: fault.matters ? "invalid" : "ink",
      })));
    }
    run.nodes.forEach(nodeRow);
    if (hasTime) plots(ops);
    const mark = (time, ink, thickness) => {
      if (time >= from && time <= to) fill(ink, x(time) - thickness / 2, AXIS - 4, thickness, bottom - AXIS + 8);
    };
    mark(view.moment, "ink", 1);
    for (const time of run.violations) mark(time, "invalid", 2);
    if (ops.length === 0) write("No operation matches here.", left + 6, y + 16);
    clients(ops, used, view.selected);
  }

  // The last drawn box near a point, with a few pixels of tolerance for thin ones.
  function boxAt(px, py) {
    const near = (spare) => ({ box: [bx, by, width, height] }) =>
      px >= bx - spare && px <= bx + width + spare && py >= by - 2 && py <= by + height + 2;
    return boxes.findLast(near(0)) ?? boxes.findLast(near(4));
  }

  return { draw, boxAt, timeAt };
}
