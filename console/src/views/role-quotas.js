// The rates that a tenant's admins give to its roles.
/** @import { Column } from "../parts/table.js" */
import { request } from "../lib/api.js";
import { html } from "../lib/html.js";
import { COUNT, SIZE, formatQuantity, parseQuantity } from "../lib/units.js";
import { Panel } from "../parts/bits.js";
import { Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

const LIMITS = [
  { key: "publishMessages", title: "Publish messages", scale: COUNT },
  { key: "publishBytes", title: "Publish bytes", scale: SIZE },
  { key: "dispatchMessages", title: "Dispatch messages", scale: COUNT },
  { key: "dispatchBytes", title: "Dispatch bytes", scale: SIZE },
];

/** @typedef {Record<string, number>} Rates */

/** @param {Rates} rates @param {(typeof LIMITS)[number]} limit */
const shown = (rates, { key, scale }) => (key in rates ? formatQuantity(rates[key], scale) : "");

/** Sends only the edited fields. @param {{ path: string, role?: string, rates?: Rates, onClose: () => void }} props */
function Edit({ path, role, rates = {}, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const text = (/** @type {string} */ key) => String(fields.get(key)).trim();
    const edited = LIMITS.filter((limit) => text(limit.key) !== shown(rates, limit));
    if (!role && !edited.length) throw new Error("Enter at least one rate.");
    const patch = edited.map(({ key, scale }) => [key, text(key) ? parseQuantity(text(key), scale) : null]);
    await request(path, { method: "POST", body: { [role ?? text("role")]: Object.fromEntries(patch) } });
  };
  const field = (/** @type {(typeof LIMITS)[number]} */ limit) =>
    html`<${Field} label=${limit.title}><input name=${limit.key} defaultValue=${shown(rates, limit)} ...${VERBATIM} /><//>`;
  return html`
    <${FormDialog} title="Quota of a role" verb="Save" run=${run} onClose=${onClose}>
      <${Field} label="Role" hint="* sets the default for each role.">
        <input name="role" defaultValue=${role} readonly=${Boolean(role)} required ...${VERBATIM} />
      <//>
      <div class="pair">${LIMITS.slice(0, 2).map(field)}</div>
      <div class="pair">${LIMITS.slice(2).map(field)}</div>
      <p class="dim">Per second, such as 500 or 2 MiB. Clear a field to remove its limit.</p>
    <//>`;
}

/** @param {{ tenant: string, quotas?: Record<string, Rates>, reload: () => void }} props */
export function RoleQuotasPanel({ tenant, quotas = {}, reload }) {
  const path = `admin/v2/tenants/${encodeURIComponent(tenant)}/roleQuotas`;
  const { dialog, open } = useDialog(reload);
  /** @type {Column<[string, Rates]>[]} */
  const columns = [
    {
      title: "Role",
      kind: "half",
      cell: ([role]) => html`<bdi class="strong">${role === "*" ? "* (default)" : role}</bdi>`,
    },
    {
      title: "Limits",
      kind: "half",
      cell: ([, rates]) =>
        LIMITS.filter(({ key }) => key in rates).map((limit) => html`<p>${limit.title}: ${shown(rates, limit)}/s</p>`),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: ([role, rates]) =>
        html`<button aria-label="Edit the quota of ${role}" onClick=${() => open(Edit, { path, role, rates })}>Edit</button>`,
    },
  ];
  return html`
    <${Panel} title="Limits per role" tools=${html`<button onClick=${() => open(Edit, { path })}>Limit a role…</button>`}>
      <${Table} columns=${columns} rows=${Object.entries(quotas)} empty="No role has a quota of its own." />
      ${dialog}
    <//>`;
}
