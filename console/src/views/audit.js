// What a tenant's admins read of their own tenant: its audit log and its Prometheus metrics.
/** @import { Gap } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { count, moment, rate } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { LoadStatus, Notice, Panel, state } from "../parts/bits.js";
import { VERBATIM } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";

const PAGE = 20;
const POLL_MS = 15_000;
const FIELDS = "time node result role original claimed peer operation object request code reason repeated".split(" ");

/** @typedef {Record<string, string> & { repeated?: number }} AuditEvent */

/** @param {AuditEvent} event */
const callerOf = (event) => html`<bdi>${event.original ?? event.role ?? event.claimed ?? "–"}</bdi>`;
/** @param {AuditEvent} event */
const timeOf = (event) => moment(Date.parse(event.time)).slice(0, 19);

/** @type {Column<AuditEvent>[]} */
const EVENTS = [
  { title: "Time", kind: "extra", cell: timeOf },
  {
    title: "Operation",
    kind: "wide",
    cell: (event) => html`
      <strong>${event.operation ?? "Login"}</strong> <bdi>${event.object}</bdi>
      <p class="dim"><bdi>${event.reason ?? event.request}</bdi></p>
      <p class="phone dim">${timeOf(event)} ${callerOf(event)}</p>`,
  },
  { title: "Caller", kind: "extra", cell: (event) => html`${callerOf(event)}<p class="dim">${event.peer}</p>` },
  {
    title: "Result",
    cell: ({ result, repeated }) =>
      state(result === "allowed" ? "good" : "bad", repeated ? `${result} ×${count(repeated)}` : result),
  },
];

/** `path` is the tenant's admin path. @param {{ path: string }} props */
export function AuditPanel({ path }) {
  /** `cursors` has the start of each page up to the current one, which comes first. */
  const [{ kind, cursors }, show] = useState({ kind: "", cursors: [""] });
  const url = `${path}/audit?limit=${PAGE}&kind=${kind}&before=${cursors[0]}`;
  const page = useLoad(() => request(url), [url], cursors[0] ? undefined : POLL_MS);
  /** @type {{ events?: AuditEvent[], hasMore?: boolean, gaps?: Gap[] }} */
  const { events = [], hasMore, gaps } = page.data ?? {};
  const tools = html`
    <select aria-label="Kind of event" value=${kind} onChange=${withValue((kind) => show({ kind, cursors: [""] }))}>
      <option value="">All events</option><option value="changes">Changes</option><option value="refusals">Refusals</option>
    </select>
    <${Export} name="audit" rows=${() => [FIELDS, ...events.map((event) => FIELDS.map((field) => event[field]))]} />`;
  return html`
    <${Panel} title="Audit log" tools=${tools}>
      <${LoadStatus} of=${{ data: page.data && {}, error: page.error }} />
      ${gaps?.map((gap) => html`<${Notice} tone="warn">The events of node ${gap.node} are missing: ${gap.reason}.<//>`)}
      ${page.data && html`<${Table} columns=${EVENTS} rows=${events} empty="No events." />`}
      <footer>
        <span class="dim">Newest first</span>
        <button disabled=${!cursors[0]} onClick=${() => show({ kind, cursors: cursors.slice(1) })}>Newer</button>
        <button disabled=${!hasMore} onClick=${() => show({ kind, cursors: [events[events.length - 1].id, ...cursors] })}>Older</button>
      </footer>
    <//>`;
}

/** A row is a line, its name, its labels and its value. @type {Column<string[]>[]} */
const SERIES = [
  {
    title: "Series",
    kind: "wide",
    cell: (row) => html`<strong>${row[1]}</strong><p class="dim"><bdi>${row[2]}</bdi></p>`,
  },
  { title: "Value", kind: "number", cell: (row) => rate(Number(row[3])) },
];

/** @param {{ path: string }} props */
export function MetricsPanel({ path }) {
  const [search, setSearch] = useState("");
  const load = async () => {
    const text = String(await request(`${path}/metrics`, { isText: true }));
    const missing = [...text.matchAll(/^# Node (\d+) is missing: (.*)$/gm)];
    const gaps = missing.map(([, node, reason]) => ({ node: Number(node), reason: `Reason: ${reason}.` }));
    return { gaps, series: [...text.matchAll(/^(\w+)\{(.*)\} (\S+)$/gm)] };
  };
  const page = useLoad(load, [path], POLL_MS);
  const rows = page.data?.series.filter(([line]) => line.includes(search.trim()));
  const tools = html`<input class="filter" aria-label="Filter" placeholder="Name or label contains" ...${VERBATIM} value=${search} onInput=${withValue(setSearch)} />`;
  return html`
    <${Panel} title="Metrics" tools=${tools}>
      <${LoadStatus} of=${page} />
      ${rows && html`<${Table} columns=${SERIES} rows=${rows} empty="No series match." />`}
      <footer><span class="dim">Prometheus can scrape <code>/${path}/metrics</code> with an admin's credentials.</span></footer>
    <//>`;
}
