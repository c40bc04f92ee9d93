// Decodes the data of the run (see `timeline_data.rs` for the format), and selects operations.
const runData = (() => {
  const OUTCOMES = ["ok", "fail", "info"];
  const COLUMNS = ["begin", "length", "client", "node", "answerer", "kind", "key", "argument", "result"];

  async function inflate(text) {
    const coded = atob(text);
    const packed = new Uint8Array(coded.length);
    for (let at = 0; at < coded.length; at += 1) packed[at] = coded.charCodeAt(at);
    const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate"));
    return new Uint8Array(await new Response(stream).arrayBuffer());
  }

  async function read(text) {
    const bytes = await inflate(text);
    let at = 0;
    // Multiplies instead of shifting, because shifts have only 32 bits.
    function number() {
      let [value, scale] = [0, 1];
      while (bytes[at] > 127) {
        value += (bytes[at++] - 128) * scale;
        scale *= 128;
      }
      return value + bytes[at++] * scale;
    }
    const signed = (coded) => (coded % 2 ? -(coded + 1) / 2 : coded / 2);
    const size = number();
    const run = JSON.parse(new TextDecoder().decode(bytes.subarray(at, at + size)));
    at += size;
    for (const name of COLUMNS) {
      const isWide = name === "begin" || name === "length";
      const column = isWide ? new Float64Array(run.count) : new Int32Array(run.count);
      const isValue = name === "key" || name === "argument" || name === "result";
      let [last, lastText] = [0, 0];
      for (let op = 0; op < run.count; op += 1) {
        const coded = number();
        if (name === "begin") column[op] = last += signed(coded);
        else if (!isValue) column[op] = coded;
        // In memory a value is -1 for none, a number from 0, or -2 and below for a text.
        else if (coded === 0) column[op] = -1;
        else if (coded % 2) column[op] = last += signed((coded - 1) / 2);
        else column[op] = -2 - (lastText += signed(coded / 2 - 1));
      }
      run[name] = column;
    }
    run.marked = new Map(run.marked.map(([op, name, label]) => [op, { name, label }]));
    assignLanes(run);
    return run;
  }

  const outcome = (run, op) => run.kind[op] % 3;
  const functionOf = (run, op) => Math.floor(run.kind[op] / 3);
  const end = (run, op) => run.begin[op] + run.length[op];
  const shown = (run, value) => (value === -1 ? "nil" : value >= 0 ? String(value) : run.texts[-2 - value]);

  // A client is replaced after an unknown outcome, so clients that never overlap share a lane.
  function assignLanes(run) {
    const LANES_MAX = 32;
    const last = new Map();
    for (let op = 0; op < run.count; op += 1) last.set(run.client[op], op);
    const [laneOf, busyUntil] = [new Map(), []];
    const shares = last.size > 16;
    run.lane = new Uint8Array(run.count);
    for (let op = 0; op < run.count; op += 1) {
      let lane = laneOf.get(run.client[op]);
      if (lane === undefined) {
        lane = shares ? busyUntil.findIndex((until) => until <= run.begin[op]) : -1;
        if (lane < 0) lane = busyUntil.length < LANES_MAX ? busyUntil.length : laneOf.size % LANES_MAX;
        busyUntil[lane] = Math.max(busyUntil[lane] ?? 0, end(run, last.get(run.client[op])));
        laneOf.set(run.client[op], lane);
      }
      run.lane[op] = lane;
    }
    run.lanes = busyUntil.length;
  }

  // Operations of a counterexample have the name and the text that they have there.
  function label(run, op) {
    const marked = run.marked.get(op);
    if (marked) return `${marked.name}: ${marked.label}`;
    const name = run.functions[functionOf(run, op)];
    const [key, argument, result] = [run.key[op], run.argument[op], run.result[op]];
    let text = key === -1 ? name : `${name} ${shown(run, key)}`;
    if (argument !== -1) {
      const pair = name === "cas" && /^\[(\S+) (\S+)\]$/.exec(shown(run, argument));
      text += pair ? ` ${pair[1]} ⇒ ${pair[2]}` : `${key === -1 ? "" : " ←"} ${shown(run, argument)}`;
    }
    const hasResult = outcome(run, op) === 0 && result !== argument && result !== -1;
    const readsNothing = outcome(run, op) === 0 && result === -1 && /^(read|get)$/.test(name);
    return hasResult || readsNothing ? `${text} → ${shown(run, result)}` : text;
  }

  function ending(run, op) {
    const word = OUTCOMES[outcome(run, op)];
    return word === "ok" || run.result[op] === -1 ? word : `${word}: ${shown(run, run.result[op])}`;
  }

  // Returns a test of values. It looks at each distinct text once.
  function valueTest(run, number, matches) {
    const texts = Uint8Array.from(run.texts, matches);
    return (value) => (value < -1 ? texts[-2 - value] === 1 : value >= 0 && value === number);
  }

  // Numbers of the operations that pass the filter, whose fields are texts; empty ones pass all.
  function select(run, filter) {
    const tests = [];
    const whole = (text) => (/^\d+$/.test(text) ? Number(text) : NaN);
    if (filter.key) {
      const isKey = valueTest(run, whole(filter.key), (text) => text === filter.key || text === `"${filter.key}"`);
      // A transaction has its keys in its steps, as in [[r 3 nil] [w 4 1]].
      const steps = (text) => text.startsWith("[[") && text.split("[").some((step) => step.split(" ")[1] === filter.key);
      const hasStep = valueTest(run, NaN, steps);
      tests.push((op) => (run.key[op] === -1 ? hasStep(run.argument[op]) : isKey(run.key[op])));
    }
    if (filter.value) {
      const number = whole(filter.value);
      const word = Number.isNaN(number) ? null : new RegExp(`(^|\\D)${number}($|\\D)`);
      const has = valueTest(run, number, (text) => (word ? word.test(text) : text.includes(filter.value)));
      tests.push((op) => has(run.argument[op]) || has(run.result[op]));
    }
    const equal = (wanted, read) => tests.push((op) => read(op) === wanted);
    if (filter.client) equal(whole(filter.client), (op) => run.client[op]);
    if (filter.node) {
      const node = whole(filter.node.replace(/^n/, ""));
      tests.push((op) => run.node[op] === node || (run.answerer[op] || NaN) === node);
    }
    if (filter.function) equal(run.functions.indexOf(filter.function), (op) => functionOf(run, op));
    if (filter.outcome) equal(OUTCOMES.indexOf(filter.outcome), (op) => outcome(run, op));
    let chosen = new Uint32Array(run.count);
    for (let op = 0; op < run.count; op += 1) chosen[op] = op;
    for (const test of tests) chosen = keep(chosen, test);
    return chosen;
  }

  function keep(ops, test) {
    const kept = new Uint32Array(ops.length);
    let count = 0;
    for (let at = 0; at < ops.length; at += 1) if (test(ops[at])) kept[count++] = ops[at];
    return kept.subarray(0, count);
  }

  const within = (run, ops, from, to) => keep(ops, (op) => run.begin[op] <= to && end(run, op) >= from);

  // Times are microseconds, unless the history only has line or event numbers.
  function instant(run, time, digits = 3) {
    if (run.clock === "time") return `${(time / 1e6).toFixed(digits)} s`;
    return `${run.clock === "lines" ? "line" : "event"} ${Math.round(time).toLocaleString("en")}`;
  }

  function duration(run, length) {
    if (run.clock !== "time") return "";
    if (length < 1e3) return `${Math.round(length)} µs`;
    return length < 1e6 ? `${Number((length / 1e3).toPrecision(3))} ms` : `${Number((length / 1e6).toPrecision(3))} s`;
  }

  return { OUTCOMES, read, outcome, end, shown, label, ending, select, within, instant, duration };
})();
