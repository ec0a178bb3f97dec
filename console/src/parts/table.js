// Tables, and their export.
/** @import { ComponentChildren } from "preact" */
import { useState } from "preact/hooks";
import { download } from "../lib/csv.js";
import { count } from "../lib/format.js";
import { html } from "../lib/html.js";

const PAGE = 50;

/**
 * `kind` lists CSS classes: "number" aligns right, "extra" is hidden on a phone, "wide" takes the remaining width, "half" shares it.
 * "third" is for several text columns that stay side by side on a phone.
 * @template Row @typedef {{ title: string, kind?: string, cell: (row: Row) => ComponentChildren }} Column
 */

/**
 * @template Row
 * @param {{ columns: Column<Row>[], rows: Row[], id?: (row: Row) => string, empty: ComponentChildren }} props
 */
export function Table({ columns, rows, id, empty }) {
  const [wanted, setPage] = useState(0);
  if (!rows.length) return html`<p class="empty">${empty}</p>`;
  const last = Math.ceil(rows.length / PAGE) - 1;
  const page = Math.min(wanted, last);
  const shown = rows.slice(page * PAGE, (page + 1) * PAGE);
  return html`
    <div class="scroll">
      <table>
        <thead><tr>${columns.map(({ title, kind }) => html`<th scope="col" class=${kind}>${title}</th>`)}</tr></thead>
        <tbody>
          ${shown.map((row) => html`<tr key=${id?.(row)}>${columns.map(({ cell, kind }) => html`<td class=${kind}>${cell(row)}</td>`)}</tr>`)}
        </tbody>
      </table>
    </div>
    ${
      last > 0 &&
      html`
      <footer>
        <span class="dim">${count(page * PAGE + 1)}–${count(page * PAGE + shown.length)} of ${count(rows.length)}</span>
        <button disabled=${page === 0} onClick=${() => setPage(page - 1)}>Previous</button>
        <button disabled=${page === last} onClick=${() => setPage(page + 1)}>Next</button>
      </footer>`
    }`;
}

/** @param {{ name: string, rows: () => unknown[][] }} props */
export const Export = ({ name, rows }) =>
  html`<button type="button" onClick=${() => download(name, rows())}>Export CSV</button>`;
