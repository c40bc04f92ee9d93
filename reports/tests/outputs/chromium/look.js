// Checks the layout of the open page, and returns a list of problems, each as one line.
(() => {
  const WORD_MAX = 24;
  const COMPLAINTS_MAX = 20;
  const complaints = [];
  const root = document.documentElement;
  const shown = (node) => node.textContent.trim().replace(/\s+/g, " ").slice(0, 60);
  const place = (node) => {
    const element = node.nodeType === Node.TEXT_NODE ? node.parentElement : node;
    const section = element.closest("section, header");
    const where = section ? section.id || section.tagName.toLowerCase() : "body";
    return `${where}: ${element.tagName.toLowerCase()} “${shown(element)}”`;
  };

  // First the folded page, as a reader opens it.
  const example = document.querySelector("section.counterexample");
  if (example) {
    const before = Array.from(document.querySelectorAll("table"));
    const follows = Node.DOCUMENT_POSITION_PRECEDING;
    if (before.some((table) => example.compareDocumentPosition(table) & follows)) {
      complaints.push("a table comes before the counterexample");
    }
    const top = example.getBoundingClientRect().top + scrollY;
    if (top > innerHeight) complaints.push(`the counterexample begins at ${Math.round(top)} px`);
  }
  for (const diagram of document.querySelectorAll(".drawing.tall")) {
    const frame = diagram.getBoundingClientRect();
    for (const [what, selector] of [["violation", ".violation"], ["nodes' names", ".lane-names"]]) {
      const box = diagram.querySelector(selector)?.getBoundingClientRect();
      const isSeen = box && box.top >= frame.top - 1 && box.bottom <= frame.bottom + 1;
      if (!isSeen) complaints.push(`the message diagram opens without the ${what} in view`);
    }
    const arrows = Array.from(diagram.querySelectorAll("path.message"), (it) => it.getBoundingClientRect().right);
    for (const text of diagram.querySelectorAll(".message-label, .reason, .finding-label")) {
      if (text.getBoundingClientRect().left < Math.max(...arrows)) complaints.push(`arrows may cross ${place(text)}`);
    }
  }

  for (const folded of document.querySelectorAll("details")) folded.open = true;
  if (root.scrollWidth > root.clientWidth) {
    complaints.push(`the page is ${root.scrollWidth} px wide in a window of ${root.clientWidth}`);
  }

  // Part of a box that remains visible inside all elements that clip or scroll it.
  function visible(rect, element) {
    let { left, top, right, bottom } = rect;
    for (let at = element; at && at !== document.body; at = at.parentElement) {
      if (getComputedStyle(at).overflowX === "visible") continue;
      const frame = at.getBoundingClientRect();
      [left, right] = [Math.max(left, frame.left), Math.min(right, frame.right)];
      [top, bottom] = [Math.max(top, frame.top), Math.min(bottom, frame.bottom)];
    }
    return right - left > 1 && bottom - top > 1 ? { left, top, right, bottom } : null;
  }

  // Every line of text, a little smaller than its line box, because neighbouring boxes may touch.
  const lines = [];
  const range = document.createRange();
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let text = walker.nextNode(); text; text = walker.nextNode()) {
    const parent = text.parentElement;
    if (!text.data.trim() || parent.closest("script, style")) continue;
    if (getComputedStyle(parent).visibility !== "visible") continue;
    const drawing = parent.closest("svg");
    if (!drawing && !parent.closest("pre")) {
      for (const word of text.data.matchAll(/[\p{L}\p{N}._]+/gu)) {
        if (word[0].length > WORD_MAX) continue;
        range.setStart(text, word.index);
        range.setEnd(text, word.index + word[0].length);
        const tops = new Set(Array.from(range.getClientRects(), (rect) => Math.round(rect.top)));
        if (tops.size > 1) complaints.push(`a column is narrower than “${word[0]}” in ${place(text)}`);
      }
    }
    range.selectNodeContents(text);
    const layer = parent.closest(".lane-names, #notice");
    for (const rect of range.getClientRects()) {
      const box = visible(rect, parent);
      if (!box) continue;
      const spare = (rect.bottom - rect.top) * 0.2;
      lines.push({ ...box, top: box.top + spare, bottom: box.bottom - spare, text, layer });
    }
    if (drawing) {
      const [own, frame] = [range.getBoundingClientRect(), drawing.getBoundingClientRect()];
      const isCut = own.width > 0 && (own.left < frame.left - 2 || own.right > frame.right + 2);
      if (isCut) complaints.push(`a drawing cuts off ${place(text)}`);
    }
  }
  lines.sort((a, b) => a.top - b.top);
  lines.forEach((line, at) => {
    for (let next = at + 1; next < lines.length && lines[next].top < line.bottom; next += 1) {
      const other = lines[next];
      const width = Math.min(line.right, other.right) - Math.max(line.left, other.left);
      if (width > 2 && other.bottom > other.top && line.layer === other.layer && line.text !== other.text) {
        complaints.push(`${place(line.text)} and ${place(other.text)} overlap`);
      }
    }
  });

  const dark = matchMedia("(prefers-color-scheme: dark)").matches;
  const [red] = getComputedStyle(document.body).backgroundColor.match(/\d+/g).map(Number);
  if (dark !== red < 128) complaints.push("the page does not follow the colour scheme");
  const rest = complaints.length - COMPLAINTS_MAX;
  return rest > 0 ? [...complaints.slice(0, COMPLAINTS_MAX), `and ${rest} more`] : complaints;
})()
