// One tenant: its namespaces, users, throttling, usage and quotas.
/** @import { MemoryUse, Quota, Throttle, Throttling, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { ApiError, request, requestAll } from "../lib/api.js";
import { ago, count, counted, size, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { link } from "../lib/route.js";
import { Heading, Panel, Tabs, Totals, LoadStatus, gauge, namespaceLink, state } from "../parts/bits.js";
import { TrafficCharts } from "../parts/chart.js";
import { useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";
import { AuditPanel, MetricsPanel } from "./audit.js";
import { CreateNamespaceButton } from "./create.js";
import { RoleQuotasPanel } from "./role-quotas.js";
import { EditAccess, EditQuotas } from "./tenant-forms.js";
import { loadTenants, quotaGauge, tenantState } from "./tenants.js";
import { UsersPanel } from "./users.js";

/** @type {Column<{ name: string, topics: number }>[]} */
const NAMESPACES = [
  { title: "Namespace", kind: "wide", cell: (row) => namespaceLink(row.name) },
  { title: "Topics", kind: "number", cell: (row) => count(row.topics) },
];

/** @type {Column<Quota>[]} */
const QUOTAS = [
  { title: "Quota", cell: (row) => row.limit },
  { title: "Usage", kind: "wide", cell: quotaGauge },
];

/** @type {Column<Throttle & { node: number }>[]} */
const THROTTLES = [
  {
    title: "Limit",
    kind: "wide",
    cell: (row) => html`<strong>${row.limit}</strong> of ${row.owner}: ${row.value}<p class="dim">${row.remedy}</p>`,
  },
  { title: "State", cell: (row) => (row.active ? state("warn", "Throttled") : state("idle", "Ended")) },
  { title: "Node", kind: "number extra", cell: (row) => row.node },
  { title: "Since", kind: "extra", cell: (row) => ago(row.since) },
  { title: "Events", kind: "number extra", cell: (row) => count(row.times) },
  { title: "Longest wait", kind: "number extra", cell: (row) => span(row.longestWaitMs) },
];

/** @type {Column<MemoryUse & { node: number }>[]} */
const MEMORY = [
  { title: "Node", cell: (row) => html`${row.node} ${row.restricted && state("bad", "Restricted")}` },
  {
    title: "Used",
    kind: "half",
    cell: ({ usedBytes: used, limitBytes: limit }) =>
      limit ? gauge(used, limit, `${size(used)} of ${size(limit)}`) : size(used),
  },
  {
    title: "By kind",
    kind: "half extra",
    cell: (row) =>
      Object.entries(row.kinds)
        .flatMap(([kind, bytes]) => (bytes ? [`${kind} ${size(bytes)}`] : []))
        .join(", "),
  },
];

/** @typedef {Record<string, number> & { namespace: string, deleted: boolean }} Usage */

/** @param {string} title @param {string} meter @param {string} [kind] @returns {Column<Usage>} */
const metered = (title, meter, kind = "") => ({
  title,
  kind: `number ${kind}`,
  cell: (row) =>
    html`<span class="dim extra">${count(row[`msg${meter}`] ?? 0)} · </span>${size(row[`bytes${meter}`] ?? 0)}`,
});

/** @type {Column<Usage>[]} */
const USAGE = [
  {
    title: "Namespace",
    kind: "wide",
    cell: (row) => html`${row.namespace} ${row.deleted && html`<span class="tag">deleted</span>`}`,
  },
  metered("Published", "In"),
  metered("Consumed", "Out", "extra"),
  metered("Delivered", "Delivered", "extra"),
  metered("From other regions", "ReplicatedIn", "extra"),
  metered("To other regions", "ReplicatedOut", "extra"),
  { title: "Storage", kind: "number", cell: (row) => size(row.storedBytes) },
  { title: "Offloaded", kind: "number extra", cell: (row) => size(row.offloadedBytes ?? 0) },
  { title: "Tables", kind: "number extra", cell: (row) => size(row.tableBytes ?? 0) },
  { title: "CPU time", kind: "number extra", cell: (row) => span((row.cpuMicros ?? 0) / 1_000) },
];

/** @type {Column<Usage>[]} */
const FUNCTION_USAGE = [
  {
    title: "Namespace",
    kind: "wide",
    cell: (row) =>
      row.deleted
        ? USAGE[0].cell(row)
        : html`<a href=${link("namespace", { name: row.namespace, tab: "functions" })}>${row.namespace}</a>`,
  },
  { title: "Invocations", kind: "number", cell: (row) => count(row.functionInvocations ?? 0) },
  { title: "CPU time", kind: "number", cell: (row) => span(row.functionCpuMs ?? 0) },
  { title: "Memory, MiB-seconds", kind: "number extra", cell: (row) => count(row.functionMemoryMibSeconds ?? 0) },
];

/** Empty for a tenant with neither usage nor quotas for functions. @param {{ record: Record<string, number>, usage: Usage[] }} props */
function FunctionsPanel({ record, usage }) {
  const [cpu, memory] = [record.maxFunctionCpuMillis ?? -1, record.maxFunctionMemoryBytes ?? -1];
  const rows = usage.filter((row) => row.functionInvocations || row.functionMemoryMibSeconds);
  if (!rows.length && cpu < 0 && memory < 0) return null;
  const quotas = `CPU quota: ${cpu < 0 ? "none" : counted(cpu, "millicore")} · Memory quota: ${memory < 0 ? "none" : size(memory)}`;
  return html`<${Panel} title="Functions" tools=${html`<span class="dim">${quotas}</span>`}>
    <${Table} columns=${FUNCTION_USAGE} rows=${rows} empty="No usage recorded yet." />
  <//>`;
}

/** Empty if the server does not record usage. @param {{ name: string, record: Record<string, number> }} props */
function UsagePanel({ name, record }) {
  const load = () =>
    request(`admin/v2/tenants/${encodeURIComponent(name)}/usage`).catch((error) => {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    });
  const usage = useLoad(load, [name], SLOW_POLL_MS);
  if (!usage.data) return usage.error && html`<${LoadStatus} of=${usage} />`;
  return html`<${Panel} title="Total usage">
    <${Table} columns=${USAGE} rows=${usage.data.namespaces} empty="No usage recorded yet." />
  <//>
  <${FunctionsPanel} record=${record} usage=${usage.data.namespaces} />`;
}

/** @param {string} name */
async function load(name) {
  if (!/^[^/]*[^/.][^/]*$/.test(name)) throw new Error(`“${name}” is not a tenant name.`);
  const path = `admin/v2/tenants/${encodeURIComponent(name)}`;
  const [record, names, { byNode }, { rows, gaps, byNamespace }] = await Promise.all([
    request(path),
    request(`admin/v2/namespaces/${encodeURIComponent(name)}`),
    requestAll(`${path}/throttling`),
    loadTenants(name),
  ]);
  const throttles = [...byNode].flatMap(([node, one]) =>
    /** @type {Throttling} */ (one).throttles.map((throttle) => ({ ...throttle, node })),
  );
  const namespaces = names.map((/** @type {string} */ name) => ({ name, topics: byNamespace[name] ?? 0 }));
  const memory = [...byNode].flatMap(([node, one]) => (one.memory ? [{ ...one.memory, node }] : []));
  const { roleQuotas, ...settings } = record;
  return { record: settings, roleQuotas, memory, namespaces, throttles, gaps, row: rows.at(0) };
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

const TABS = [
  { tab: "", title: "Summary" },
  { tab: "metrics", title: "Metrics", Tab: MetricsPanel },
  { tab: "audit", title: "Audit log", Tab: AuditPanel },
];

/** @param {ViewProps} props */
export function Tenant({ caller, query }) {
  const name = query.get("name") ?? "";
  const { tab, Tab } = TABS.find((one) => one.tab === query.get("tab")) ?? TABS[0];
  const tenant = useLoad(async () => (Tab ? undefined : load(name)), [name, tab], SLOW_POLL_MS);
  const { record, roleQuotas, memory, namespaces, throttles, row } = tenant.data ?? {};
  const { dialog, open } = useDialog(tenant.reload);
  const edit = (/** @type {string} */ label, /** @type {Function} */ Form) =>
    caller.isOperator && html`<button onClick=${() => open(Form, { name })}>${label}</button>`;
  return html`
    <${Heading} title=${name} about=${row && tenantState(row)}>
      <a class="button" href=${link("topics", { search: `${name}/` })}>View topics</a>
      <${CreateNamespaceButton} caller=${caller} scope=${name} />
    <//>
    ${dialog}
    <${Tabs} label="Tenant sections" view="tenant" name=${name} tabs=${TABS} shown=${tab} />
    ${Tab ? html`<${Tab} path="admin/v2/tenants/${encodeURIComponent(name)}" />` : html`<${LoadStatus} of=${tenant} />`}
    ${
      row &&
      html`
      <${Totals} total=${row.total} topicCount=${row.topicCount} />
      <${TrafficCharts} scope=${name} />
      <${Panel} title="Namespaces"><${Table} columns=${NAMESPACES} rows=${namespaces} empty="No namespaces yet." /><//>
      <div class="columns">
        <${Panel} title="Quotas" tools=${edit("Edit quotas…", EditQuotas)}>
          <${Table} columns=${QUOTAS} rows=${row.quotas} empty="No messaging quotas are set." />
        <//>
        <${Panel} title="Configuration" tools=${edit("Edit admins and regions…", EditAccess)}>
          <dl>${Object.entries(record).map(([key, value]) => html`<dt>${key}</dt><dd>${shown(value)}</dd>`)}</dl>
        <//>
      </div>
      <${UsersPanel} tenant=${name} callerRole=${caller.role} after=${query.get("after") ?? ""} />
      <${RoleQuotasPanel} tenant=${name} quotas=${roleQuotas} reload=${tenant.reload} />
      <${Panel} title="Throttling"><${Table} columns=${THROTTLES} rows=${throttles} empty="Not throttled in the last five minutes." /><//>
      <${UsagePanel} name=${name} record=${record} />
      <${Panel} title="Memory"><${Table} columns=${MEMORY} rows=${memory} empty="No node reports it." /><//>`
    }`;
}
