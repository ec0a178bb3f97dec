// SQL queries over topics and their tables. A link only fills in the statement; the user runs it.
/** @import { ViewProps } from "../lib/types.js" */
import { useEffect, useRef, useState } from "preact/hooks";
import { reasonOf, request } from "../lib/api.js";
import { count, counted } from "../lib/format.js";
import { html, withFields } from "../lib/html.js";
import { stringifyExact } from "../lib/json.js";
import { amend } from "../lib/route.js";
import { Heading, Notice, Panel } from "../parts/bits.js";
import { VERBATIM } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";

const ROWS_MAX = 1_000;
const CELL_CHARS_MAX = 500;
/** Longer than a node waits for a worker. */
const QUERY_MS_MAX = 310_000;

/** @typedef {{ columns: { name: string, type: string }[], rows: unknown[][], truncated: boolean, elapsedMs: number, warnings?: string[] }} Result */

/** Nested values become JSON. @param {unknown} value */
const flat = (value) => (value && typeof value === "object" ? stringifyExact(value) : value);

/** @param {unknown} value */
function cellOf(value) {
  if (value === null) return html`<span class="dim">NULL</span>`;
  const text = String(flat(value));
  return text.length > CELL_CHARS_MAX ? `${text.slice(0, CELL_CHARS_MAX)}…` : text;
}

/** @param {Result} props */
function Rows({ columns, rows, truncated, elapsedMs, warnings }) {
  const shown = columns.map(({ name, type }, at) => ({
    title: name,
    kind: /^(smallint|integer|bigint|real|double|numeric)/.test(type) ? "number" : undefined,
    cell: (/** @type {unknown[]} */ row) => cellOf(row[at]),
  }));
  const all = () => [columns.map((column) => column.name), ...rows.map((row) => row.map(flat))];
  const tools = html`<span class="dim">${counted(rows.length, "row")} in ${count(elapsedMs)} ms</span><${Export} name="query" rows=${all} />`;
  return html`
    <${Panel} title="Result" tools=${tools}>
      ${warnings?.map((text) => html`<${Notice} tone="warn">${text}<//>`)}
      ${truncated && html`<${Notice} tone="warn">These are the first ${count(rows.length)} rows. Use <code>meridian sql</code> for more.<//>`}
      <${Table} columns=${shown} rows=${rows} empty="No rows." />
    <//>`;
}

/** @param {KeyboardEvent} event */
function submitOnCtrlEnter(event) {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey))
    /** @type {HTMLFormElement} */ (event.currentTarget).requestSubmit();
}

/** @param {ViewProps} props */
export function Sql({ scope, query }) {
  const [{ isBusy, result, error }, setState] = useState(
    /** @type {{ isBusy?: boolean, result?: Result, error?: string }} */ ({}),
  );
  const running = useRef(new AbortController());
  const cancel = () => running.current.abort();
  useEffect(() => cancel, []);
  const run = withFields(async (fields) => {
    if (isBusy) return;
    const [statement, namespace] = [String(fields.get("statement")), String(fields.get("namespace")).trim()];
    amend({ statement, namespace });
    setState({ isBusy: true });
    const { signal } = (running.current = new AbortController());
    const body = { query: statement, namespace, maxRows: ROWS_MAX };
    try {
      setState({
        result: await request("admin/v2/sql", { method: "POST", body, timeMs: QUERY_MS_MAX, isExact: true, signal }),
      });
    } catch (error) {
      setState(signal.aborted ? {} : { error: reasonOf(error) });
    }
  });
  const namespace = query.get("namespace") ?? (scope?.includes("/") ? scope : `${scope || "public"}/default`);
  return html`
    <${Heading} title="SQL" about="Read-only queries over the topics that you may consume. Ctrl+Enter runs the statement." />
    <section class="panel">
      <form class="filters" onSubmit=${run} onKeyDown=${submitOnCtrlEnter}>
        <textarea name="statement" aria-label="Statement" rows="6" required ...${VERBATIM} defaultValue=${query.get("statement") ?? "show tables"}></textarea>
        <label>Default namespace<input name="namespace" required ...${VERBATIM} defaultValue=${namespace} /></label>
        <button class="primary" disabled=${isBusy}>${isBusy ? "Running…" : "Run"}</button>
        ${isBusy && html`<button type="button" onClick=${cancel}>Cancel</button>`}
      </form>
    </section>
    ${error && html`<${Notice} tone="bad"><p class="output">${error}</p><//>`}
    ${result && html`<${Rows} ...${result} />`}`;
}
