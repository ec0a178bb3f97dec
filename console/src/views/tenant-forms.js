// Dialogs in which a super user creates a tenant, and edits its admins, regions and quotas.
/** @import { QuotaField, TenantRecord } from "../lib/quotas.js" */
/** @import { Caller } from "../lib/types.js" */
import { reasonOf, request } from "../lib/api.js";
import { html } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { scopePath } from "../lib/names.js";
import { MAIN_QUOTAS, OTHER_QUOTAS, quotaText, withQuotas } from "../lib/quotas.js";
import { link } from "../lib/route.js";
import { LoadStatus } from "../parts/bits.js";
import { Field, FormDialog, VERBATIM } from "../parts/dialog.js";
import { nameIn } from "./create.js";

/** @typedef {{ name: string, onClose: () => void }} EditProps */

/** @param {string} name */
const tenantPath = (name) => `admin/v2/tenants${scopePath(name)}`;

/** @param {string} name @returns {Promise<TenantRecord>} */
const read = (name) => request(tenantPath(name), { isExact: true });

/** A POST replaces the whole record, so this reads it again first. @param {string} name @param {(latest: TenantRecord) => TenantRecord} edit */
async function update(name, edit) {
  // The server keeps the quotas of roles if they are omitted, and the tenant's admins may be changing them.
  await request(tenantPath(name), { method: "POST", body: { ...edit(await read(name)), roleQuotas: undefined } });
}

/** @returns {Promise<string[]>} */
const listRegions = () => request("admin/v2/clusters");

/** @param {{ roles: string[], regions: string[], chosen: string[] }} props */
const AccessFields = ({ roles, regions, chosen }) => html`
  <${Field} label="Admin roles" hint="One per line. They manage the tenant's namespaces, users and permissions. The user NAME has the role TENANT.NAME.">
    <textarea name="roles" rows="2" defaultValue=${roles.join("\n")} ...${VERBATIM} />
  <//>
  <div role="group" aria-label="Regions">
    Regions
    <div class="checks">
      ${regions.map((one) => html`<label class="check" key=${one}><input type="checkbox" name="region" value=${one} defaultChecked=${chosen.includes(one)} />${one}</label>`)}
    </div>
    <small class="dim">The regions that its namespaces may use.</small>
  </div>`;

/** @param {FormData} fields */
function accessIn(fields) {
  const allowedClusters = fields.getAll("region");
  if (!allowedClusters.length) throw new Error("Select at least one region.");
  const lines = String(fields.get("roles")).split("\n");
  return { adminRoles: lines.map((line) => line.trim()).filter(Boolean), allowedClusters };
}

/** @param {{ caller: Caller, onClose: () => void }} props */
export function CreateTenant({ caller, onClose }) {
  const regions = useLoad(listRegions, []);
  /** @param {FormData} fields */
  const run = async (fields) => {
    const [name, body] = [nameIn(fields), accessIn(fields)];
    await request(tenantPath(name), { method: "PUT", body });
    if (fields.has("namespace")) {
      const region = body.allowedClusters.includes(caller.region) ? caller.region : body.allowedClusters[0];
      const path = `admin/v2/namespaces${scopePath(name)}/default`;
      await request(path, { method: "PUT", body: { replication_clusters: [region] } }).catch((error) => {
        throw new Error(`The tenant was created, but its namespace was not: ${reasonOf(error)}`);
      });
    }
    location.hash = link("tenant", { name });
  };
  return html`
    <${FormDialog} title="Create tenant" verb="Create" isReady=${Boolean(regions.data)} run=${run} onClose=${onClose}>
      <${Field} label="Tenant name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${VERBATIM} /><//>
      <${LoadStatus} of=${regions} />
      ${regions.data && html`<${AccessFields} roles=${[]} regions=${regions.data} chosen=${regions.data} />`}
      <label class="check"><input type="checkbox" name="namespace" defaultChecked />Create the namespace “default”</label>
    <//>`;
}

/** @param {EditProps} props */
export function EditAccess({ name, onClose }) {
  const loaded = useLoad(() => Promise.all([read(name), listRegions()]), [name]);
  const [record, known = []] = loaded.data ?? [];
  const run = (/** @type {FormData} */ fields) => update(name, (latest) => ({ ...latest, ...accessIn(fields) }));
  return html`
    <${FormDialog} title="Admins and regions of ${name}" verb="Save" isReady=${Boolean(record)} run=${run} onClose=${onClose}>
      <${LoadStatus} of=${loaded} />
      ${record && html`<${AccessFields} roles=${record.adminRoles} regions=${[...new Set([...known, ...record.allowedClusters])]} chosen=${record.allowedClusters} />`}
    <//>`;
}

/** @param {EditProps} props */
export function EditQuotas({ name, onClose }) {
  const loaded = useLoad(() => read(name), [name]);
  const shown = loaded.data ?? {};
  const run = (/** @type {FormData} */ fields) =>
    update(name, (latest) => withQuotas(latest, shown, (label) => String(fields.get(label))));
  const input = (/** @type {QuotaField} */ field) =>
    html`<${Field} label=${field.label}><input name=${field.label} defaultValue=${quotaText(shown, field)} placeholder="Not set" ...${VERBATIM} /><//>`;
  return html`
    <${FormDialog} title="Quotas of ${name}" verb="Save" isReady=${Boolean(loaded.data)} run=${run} onClose=${onClose}>
      <${LoadStatus} of=${loaded} />
      ${
        loaded.data &&
        html`
        <p class="dim">Enter values such as 5000 or 10 GiB. Clear a field to remove its quota.</p>
        <div class="pair">${MAIN_QUOTAS.map(input)}</div>
        <details open=${OTHER_QUOTAS.some((field) => quotaText(shown, field))}>
          <summary>More quotas</summary>
          <div class="pair">${OTHER_QUOTAS.map(input)}</div>
        </details>`
      }
    <//>`;
}
