// All tenants that the caller may see; throttled tenants first.
/** @import { Quota, Throttling, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted, rate, size } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { nameOrder } from "../lib/names.js";
import * as region from "../lib/region.js";
import { link } from "../lib/route.js";
import { byName, mergeQuotas, totalSum } from "../lib/sums.js";
import { Heading, Search, LoadStatus, gauge, state } from "../parts/bits.js";
import { useDialog } from "../parts/dialog.js";
import { Export, Table } from "../parts/table.js";
import { CreateTenant } from "./tenant-forms.js";

const EXPORTED = /** @type {const} */ (["rateIn", "rateOut", "backlog", "stored", "producers", "consumers"]);

/** @param {Quota} quota */
const shareOf = (quota) => (quota.value ? quota.used / quota.value : 1);

/** @param {Quota} quota */
export const quotaGauge = ({ used, value, unit }) =>
  gauge(
    used,
    value,
    unit.startsWith("bytes")
      ? `${size(used)} of ${size(value)}${unit.slice("bytes".length)}`
      : `${count(used)} of ${count(value)} ${unit}`,
  );

/** @param {string} scope */
export async function loadTenants(scope) {
  const [{ byNode, gaps }, { byNamespace }] = await Promise.all([
    region.figures(scope, "tenants"),
    region.topicCounts(scope),
  ]);
  /** @type {Map<string, number>} */
  const topicCounts = new Map();
  for (const [namespace, topics] of Object.entries(byNamespace)) {
    const [tenant] = namespace.split("/");
    topicCounts.set(tenant, (topicCounts.get(tenant) ?? 0) + topics);
  }
  const rows = [...byName([...byNode.values()].map((one) => one.tenants))].map(([name, all]) => {
    /** @type {Throttling[]} */
    const throttling = all.map((one) => one.throttling);
    const throttles = throttling.flatMap((one) => one.throttles).filter((one) => one.active);
    return {
      name,
      topicCount: topicCounts.get(name) ?? 0,
      total: totalSum(all.map((one) => one.total)),
      isSuspended: throttling[0].suspended,
      quotas: mergeQuotas(throttling).sort((a, b) => shareOf(b) - shareOf(a)),
      throttles,
      throttledBy: [...new Set(throttles.map((one) => one.limit))],
    };
  });
  return {
    gaps,
    byNamespace,
    rows: rows.sort((a, b) => b.throttledBy.length - a.throttledBy.length || nameOrder(a, b)),
  };
}

/** @typedef {Awaited<ReturnType<typeof loadTenants>>["rows"][number]} Row */

/** @param {Row} row */
export function tenantState({ isSuspended, throttledBy, quotas }) {
  if (isSuspended) return state("bad", "Suspended");
  if (throttledBy.length) return state("warn", `Throttled: ${throttledBy.join(", ")}`);
  return quotas.some((quota) => quota.near) ? state("warn", "Near quota") : state("good", "OK");
}

/** A policy of a namespace or topic can throttle a tenant that is far from its own quotas, or has none. @param {Row} row */
function closestLimit({ quotas, throttles }) {
  const quota = quotas.find(
    (one) => !throttles.length || throttles.some(({ limit }) => limit === one.limit && one.near),
  );
  if (quota) return quotaGauge(quota);
  return throttles.length ? `${throttles[0].value} (${throttles[0].owner})` : html`<span class="dim">No quota</span>`;
}

/** @type {Column<Row>[]} */
const COLUMNS = [
  {
    title: "Tenant",
    kind: "wide",
    cell: (row) => html`<a class="name" href=${link("tenant", { name: row.name })}>${row.name}</a>`,
  },
  { title: "State", cell: tenantState },
  {
    title: "Closest limit",
    kind: "extra",
    cell: closestLimit,
  },
  { title: "Topics", kind: "number extra", cell: (row) => count(row.topicCount) },
  { title: "In/s", kind: "number", cell: (row) => rate(row.total.rateIn) },
  { title: "Out/s", kind: "number extra", cell: (row) => rate(row.total.rateOut) },
  { title: "Backlog", kind: "number extra", cell: (row) => count(row.total.backlog) },
  { title: "Storage", kind: "number extra", cell: (row) => size(row.total.stored) },
];

/** @param {ViewProps} props */
export function Tenants({ caller, scope, query }) {
  const { dialog, open } = useDialog();
  const search = query.get("search") ?? "";
  const tenants = useLoad(() => loadTenants(scope), [scope], SLOW_POLL_MS);
  const rows = tenants.data?.rows.filter((row) => row.name.toLowerCase().includes(search.trim().toLowerCase()));
  const exported = () => [
    ["tenant", "topics", "bites", ...EXPORTED],
    ...(rows ?? []).map((row) => [
      row.name,
      row.topicCount,
      row.throttledBy.join(" "),
      ...EXPORTED.map((key) => row.total[key]),
    ]),
  ];
  return html`
    <${Heading} title="Tenants" about=${tenants.data && `${counted(tenants.data.rows.length, "tenant")}. Rates, backlogs and storage cover loaded topics.`}>
      <${Search} label="Search tenants" value=${search} /><${Export} name="tenants" rows=${exported} />
      ${caller.isOperator && html`<button class="primary" onClick=${() => open(CreateTenant, { caller })}>Create tenant…</button>`}
    <//>
    ${dialog}
    <${LoadStatus} of=${tenants} />
    ${
      rows &&
      html`<section class="panel">
      <${Table} columns=${COLUMNS} rows=${rows} id=${(/** @type {Row} */ row) => row.name} empty="No tenant matches." />
    </section>`
    }`;
}
