// The tables of thresholds, classes and queues. The server writes their cells.
import { children, text } from './write.js';

// drawRows writes rows of texts. Each starts with its name, unless all cells are headers of columns.
function drawRows(parent, rows, isHead) {
  children(parent, rows.length, () => document.createElement('tr'), (row, i) => {
    const make = () => document.createElement(isHead || row.childElementCount === 0 ? 'th' : 'td');
    children(row, rows[i].length, make, (cell, k) => text(cell, rows[i][k]));
  });
}

/** drawTables fills the section of each table, or hides it. at has the elements of the page by id. */
export function drawTables(at, { tables }) {
  for (const id of ['thresholds', 'classes', 'queues']) {
    const [head, ...rows] = tables[id] ?? [];
    at[id].hidden = !head;
    if (!head) continue;

    drawRows(at[id].querySelector('thead'), [head], true);
    drawRows(at[id].querySelector('tbody'), rows, false);
  }
  at.thresholds.querySelectorAll('tbody tr').forEach((row, i) => row.classList.toggle('missed', i < tables.missed));
}
