
// Optional additions to the page of a campaign: the filter of its matrix, and cells that open.
(() => {
  "use strict";
  const filter = document.getElementById("matrix-filter");
  if (!filter) return;
  const all = (selector, within = document) => Array.from(within.querySelectorAll(selector));
  const [words, standing, count] =
    ["words", "standing", "count"].map((name) => document.getElementById(`matrix-${name}`));
  const table = document.querySelector("table.matrix");
  const tiles = all(".tile", table);
  const details = all("details.combination");

  // A combination stays if it has the chosen result and contains every word.
  function apply() {
    const wanted = words.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = ({ dataset }) =>
      wanted.every((word) => dataset.searched.includes(word)) &&
      (standing.value === "failed"
        ? dataset.standing !== "valid"
        : standing.value === "" || dataset.standing === standing.value);
    for (const each of tiles.concat(details)) each.hidden = !matches(each);
    const shown = tiles.filter((tile) => !tile.hidden);
    const rows = new Set(shown.map((tile) => tile.closest("tr")));
    const columns = new Set(shown.map((tile) => tile.parentElement.cellIndex)).add(0);
    for (const row of table.rows) {
      row.hidden = shown.length === 0 || (row.rowIndex > 0 && !rows.has(row));
      for (const cell of row.cells) cell.hidden = !columns.has(cell.cellIndex);
    }
    count.textContent = shown.length === 0
      ? "No combination matches"
      : `${shown.length} of ${tiles.length} shown`;
  }
  filter.addEventListener("input", apply);
  filter.hidden = false;
  apply();

  function open(hash) {
    const target = details.find((each) => `#${each.id}` === hash);
    if (target) [target.open, target.hidden] = [true, false];
  }
  table.addEventListener("click", (event) => open(event.target.closest(".tile")?.hash));
  addEventListener("hashchange", () => open(location.hash));
  open(location.hash);
})();
