// All tenants that the caller may see; those that a limit bites come first.
/** @import { Quota, Throttling, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted, rate, size } from "../lib/format.js";
import { html } from "../lib/html.js";
import { CALM_MS, useLoad } from "../lib/load.js";
import { nameOrder } from "../lib/names.js";
import * as region from "../lib/region.js";
import { link } from "../lib/route.js";
import { addSums, byName, fullestQuotas } from "../lib/sums.js";
import { Heading, Search, Trouble, gauge, state } from "../parts/bits.js";
import { Export, Table } from "../parts/table.js";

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
  const { answers, gaps } = await region.figures(scope, "tenants");
  const rows = [...byName([...answers.values()].map((one) => one.tenants))].map(([name, all]) => {
    /** @type {Throttling[]} */
    const throttling = all.map((one) => one.throttling);
    const throttles = throttling.flatMap((one) => one.throttles);
    return {
      name,
      topicCount: all[0].topicCount,
      total: all.map((one) => one.total).reduce(addSums),
      isSuspended: throttling[0].suspended,
      quotas: fullestQuotas(throttling).sort((a, b) => shareOf(b) - shareOf(a)),
      biting: [...new Set(throttles.filter((one) => one.active).map((one) => one.limit))],
    };
  });
  return { gaps, rows: rows.sort((a, b) => b.biting.length - a.biting.length || nameOrder(a, b)) };
}

/** @typedef {Awaited<ReturnType<typeof loadTenants>>["rows"][number]} Row */

/** @param {Row} row */
export function tenantState({ isSuspended, biting, quotas }) {
  if (isSuspended) return state("bad", "suspended");
  if (biting.length) return state("warn", `${biting.join(", ")} bites`);
  return quotas.some((quota) => quota.near) ? state("warn", "near a quota") : state("good", "not limited");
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
    title: "Fullest quota",
    kind: "extra",
    cell: ({ quotas }) => (quotas.length ? quotaGauge(quotas[0]) : html`<span class="dim">none is set</span>`),
  },
  { title: "Topics", kind: "number extra", cell: (row) => count(row.topicCount) },
  { title: "In/s", kind: "number", cell: (row) => rate(row.total.rateIn) },
  { title: "Out/s", kind: "number extra", cell: (row) => rate(row.total.rateOut) },
  { title: "Backlog", kind: "number extra", cell: (row) => count(row.total.backlog) },
  { title: "Stored", kind: "number extra", cell: (row) => size(row.total.stored) },
];

/** @param {ViewProps} props */
export function Tenants({ scope, query }) {
  const search = query.get("search") ?? "";
  const tenants = useLoad(() => loadTenants(scope), [scope], CALM_MS);
  const rows = tenants.data?.rows.filter((row) => row.name.toLowerCase().includes(search.trim().toLowerCase()));
  const exported = () => [
    ["tenant", "topics", "bites", ...EXPORTED],
    ...(rows ?? []).map((row) => [
      row.name,
      row.topicCount,
      row.biting.join(" "),
      ...EXPORTED.map((key) => row.total[key]),
    ]),
  ];
  return html`
    <${Heading} title="Tenants" about=${tenants.data && `${counted(tenants.data.rows.length, "tenant")}; rates, backlogs and sizes are those of loaded topics`}>
      <${Search} label="Search tenants" value=${search} /><${Export} name="tenants" rows=${exported} />
    <//>
    <${Trouble} of=${tenants} />
    ${
      rows &&
      html`<section class="panel">
      <${Table} columns=${COLUMNS} rows=${rows} id=${(/** @type {Row} */ row) => row.name} empty="No tenant matches." />
    </section>`
    }`;
}
