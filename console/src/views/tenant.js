// One tenant: its quotas, what it uses, and which limits make it wait.
/** @import { Quota, Throttle, Throttling, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { Refusal, ask, askAll } from "../lib/api.js";
import { ago, count, rate, size, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { CALM_MS, useLoad } from "../lib/load.js";
import { link } from "../lib/route.js";
import { Heading, Panel, Tile, Trouble, state } from "../parts/bits.js";
import { Table } from "../parts/table.js";
import { CreateNamespaceButton } from "./create.js";
import { loadTenants, quotaGauge, tenantState } from "./tenants.js";

/** @type {Column<Quota>[]} */
const QUOTAS = [
  { title: "Quota", cell: (row) => row.limit },
  { title: "Use", kind: "wide", cell: quotaGauge },
];

/** @type {Column<Throttle & { node: number }>[]} */
const THROTTLES = [
  {
    title: "Limit",
    kind: "wide",
    cell: (row) => html`<strong>${row.limit}</strong> of ${row.owner}: ${row.value}<p class="dim">${row.remedy}</p>`,
  },
  { title: "State", cell: (row) => (row.active ? state("warn", "bites") : state("idle", "over")) },
  { title: "Node", kind: "number extra", cell: (row) => row.node },
  { title: "Began", kind: "extra", cell: (row) => ago(row.since) },
  { title: "Times", kind: "number extra", cell: (row) => count(row.times) },
  { title: "Longest wait", kind: "number extra", cell: (row) => span(row.longestWaitMs) },
];

/** @typedef {Record<string, number> & { namespace: string, deleted: boolean }} Usage */

/** @param {string} title @param {string} meter @param {string} [kind] @returns {Column<Usage>} */
const metered = (title, meter, kind = "") => ({
  title,
  kind: `number ${kind}`,
  cell: (row) => html`<span class="dim extra">${count(row[`msg${meter}`])} · </span>${size(row[`bytes${meter}`])}`,
});

/** @type {Column<Usage>[]} */
const USAGE = [
  {
    title: "Namespace",
    kind: "wide",
    cell: (row) => html`${row.namespace} ${row.deleted && html`<span class="tag">deleted</span>`}`,
  },
  metered("Published", "In"),
  metered("Delivered", "Out", "extra"),
  metered("From other regions", "ReplicatedIn", "extra"),
  metered("To other regions", "ReplicatedOut", "extra"),
  { title: "Stored", kind: "number", cell: (row) => size(row.storedBytes) },
];

/** Nothing where the server keeps no such account. @param {{ name: string }} props */
function Account({ name }) {
  const load = () =>
    ask(`admin/v2/tenants/${encodeURIComponent(name)}/usage`).catch((error) => {
      if (error instanceof Refusal && error.status === 404) return null;
      throw error;
    });
  const usage = useLoad(load, [name], CALM_MS);
  if (!usage.data) return usage.error && html`<${Trouble} of=${usage} />`;
  return html`<${Panel} title="Messages and bytes so far">
    <${Table} columns=${USAGE} rows=${usage.data.namespaces} empty="Nothing is counted yet." />
  <//>`;
}

/** @param {string} name */
async function load(name) {
  if (!/^[^/]*[^/.][^/]*$/.test(name)) throw new Error(`“${name}” is no name of a tenant.`);
  const path = `admin/v2/tenants/${encodeURIComponent(name)}`;
  const [record, { answers }, { rows, gaps }] = await Promise.all([
    ask(path),
    askAll(`${path}/throttling`),
    loadTenants(name),
  ]);
  const throttles = [...answers].flatMap(([node, one]) =>
    /** @type {Throttling} */ (one).throttles.map((throttle) => ({ ...throttle, node })),
  );
  return { record, throttles, gaps, row: rows.at(0) };
}

/** @param {unknown} value @returns {string} */
function shown(value) {
  if (Array.isArray(value)) return value.join(", ") || "none";
  return typeof value === "object" && value
    ? Object.entries(value)
        .map((pair) => pair.join(" "))
        .join(", ")
    : String(value);
}

/** @param {ViewProps} props */
export function Tenant({ caller, query }) {
  const name = query.get("name") ?? "";
  const tenant = useLoad(() => load(name), [name], CALM_MS);
  const { record, throttles, row } = tenant.data ?? {};
  return html`
    <${Heading} title=${name} about=${row && tenantState(row)}>
      <a class="button" href=${link("topics", { search: `${name}/` })}>Its topics</a>
      <${CreateNamespaceButton} caller=${caller} scope=${name} />
    <//>
    <${Trouble} of=${tenant} />
    ${
      row &&
      html`
      <div class="tiles">
        <${Tile} label="In" value="${rate(row.total.rateIn)}/s" about="${size(row.total.throughputIn)}/s" />
        <${Tile} label="Out" value="${rate(row.total.rateOut)}/s" about="${size(row.total.throughputOut)}/s" />
        <${Tile} label="Topics" value=${count(row.topicCount)} about="${count(row.total.loaded)} loaded" />
        <${Tile} label="Producers" value=${count(row.total.producers)} />
        <${Tile} label="Consumers" value=${count(row.total.consumers)} about="backlog ${count(row.total.backlog)}" />
        <${Tile} label="Stored" value=${size(row.total.stored)} about="in loaded topics" />
      </div>
      <${Panel} title="Who bites"><${Table} columns=${THROTTLES} rows=${throttles} empty="No limit has made anybody wait in the last five minutes." /><//>
      <${Account} name=${name} />
      <div class="columns">
        <${Panel} title="Quotas"><${Table} columns=${QUOTAS} rows=${row.quotas} empty="None is set." /><//>
        <${Panel} title="Record"><dl>${Object.entries(record).map(([key, value]) => html`<dt>${key}</dt><dd>${shown(value)}</dd>`)}</dl><//>
      </div>`
    }`;
}
