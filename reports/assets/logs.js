// Filters the merged logs, and leads from a clue to its lines.
(() => {
  const panel = document.querySelector("#merged");
  if (!panel) return;
  const field = (name) => panel.querySelector(`[name="${name}"]`);
  const frame = panel.querySelector(".scroll");
  const rows = Array.from(panel.querySelectorAll("tbody tr"));

  function filter() {
    const [node, text] = [field("node").value, field("text").value.toLowerCase()];
    const [from, to] = ["from", "to"].map((name) => Math.round(field(name).valueAsNumber * 1000));
    const hasOperations = field("operations").checked;
    for (const row of rows) {
      const { source, span } = row.dataset;
      const [first, last] = span.split(" ").map(parseFloat);
      const isInTime = (Number.isNaN(from) || last >= from) && (Number.isNaN(to) || first <= to);
      const isChosen = (!node || row.cells[1].textContent === node)
        && (hasOperations || source !== "operation")
        && row.cells[3].textContent.toLowerCase().includes(text);
      row.hidden = !(isInTime && (isChosen || source === "fault" || source === "violation"));
    }
    panel.querySelector("output").textContent = `${rows.filter((row) => !row.hidden).length} of ${rows.length} rows`;
  }

  // Shows all rows, at the first line of a kind or else at the violation.
  function reset(kind) {
    for (const name of ["node", "from", "to", "text"]) field(name).value = "";
    field("operations").checked = true;
    filter();
    for (const row of rows) row.classList.toggle("on", row.dataset.kind === kind);
    const row = panel.querySelector("tr.on") ?? panel.querySelector('[data-source="violation"]');
    if (row) frame.scrollTop = row.offsetTop - frame.clientHeight / 2;
  }

  panel.addEventListener("input", filter);
  panel.querySelector("button").addEventListener("click", () => reset());
  for (const link of document.querySelectorAll("#clues a[data-kind]")) {
    link.addEventListener("click", () => reset(link.dataset.kind));
  }
  panel.querySelector(".filters").hidden = false;
  reset();
})();
