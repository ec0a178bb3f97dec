// Dialogs that create a topic or a namespace.
/** @import { Caller } from "../lib/types.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { html, withValue } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { scopePath, topicPath } from "../lib/names.js";
import { link } from "../lib/route.js";
import { Notice } from "../parts/bits.js";
import { Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";

/** `scope` preselects a tenant or `tenant/namespace`. @typedef {{ caller: Caller, scope?: string }} CreateProps */

/**
 * A select whose options are loaded. If the `preferred` option is missing, the first is selected, or none if the page `isAbout` it.
 * @param {string} label @param {() => Promise<string[]>} load @param {unknown[]} dependencies @param {string} preferred @param {boolean} isAbout
 */
function useChoice(label, load, dependencies, preferred, isAbout) {
  const { data: options, error } = useLoad(load, dependencies);
  const [chosen, choose] = useState(preferred);
  const isMissing = isAbout && chosen === preferred && options?.includes(chosen) === false;
  const value = isMissing ? undefined : options?.includes(chosen) ? chosen : options?.at(0);
  const field = html`
    <${Field} label=${label}>
      <select value=${value ?? ""} onChange=${withValue(choose)}>
        ${isMissing && html`<option value="" disabled>Select…</option>`}
        ${options?.map((one) => html`<option value=${one}>${one}</option>`)}
      </select>
    <//>`;
  const missing = isMissing ? `${label} “${preferred}” does not exist. Create it first, or select another.` : undefined;
  return { value, field, error: error ?? missing, isEmpty: !isMissing && options?.length === 0 };
}

/** @param {CreateProps} props */
const useTenant = ({ caller, scope }) =>
  useChoice(
    "Tenant",
    async () => (caller.isOperator ? request("admin/v2/tenants") : caller.tenants),
    [],
    scope?.split("/")[0] || "public",
    Boolean(scope),
  );

/** @param {FormData} fields */
export function nameIn(fields) {
  const name = String(fields.get("name")).trim();
  if (/^\.{0,2}$|\//.test(name)) throw new Error("A name cannot be empty, “.” or “..”, or contain a slash.");
  return name;
}

/** @param {string | undefined} error */
const failure = (error) => error && html`<${Notice} tone="bad">${error}<//>`;

const KAFKA_RETENTION_MINUTES = 7 * 24 * 60;

/**
 * The property of a topic that a Kafka client creates, which gives it seven days of retention while its namespace sets none.
 * It is left out where that would replace a longer default of the server. @param {string} namespace
 */
async function kafkaProperties(namespace) {
  const path = `admin/v2/namespaces${scopePath(namespace)}/retention`;
  const [own, applied] = await Promise.all([request(path), request(`${path}?applied=true`)]);
  const { retentionTimeInMinutes: minutes, retentionSizeInMB: size } = applied ?? {};
  const hasLongerDefault = !own && size && (minutes < 0 || minutes > KAFKA_RETENTION_MINUTES);
  return hasLongerDefault ? undefined : { "meridian.kafka": "true" };
}

/** @param {CreateProps & { onClose: () => void }} props */
function CreateTopic(props) {
  const tenant = useTenant(props);
  const list = async () => {
    /** @type {string[]} */
    const names = tenant.value ? await request(`admin/v2/namespaces${scopePath(tenant.value)}`) : [];
    return names.map((name) => name.split("/")[1]);
  };
  const [pageTenant, pageNamespace] = props.scope?.split("/") ?? [];
  const isAbout = Boolean(pageNamespace) && tenant.value === pageTenant;
  const namespace = useChoice("Namespace", list, [tenant.value], pageNamespace ?? "default", isAbout);
  /** @param {FormData} fields */
  const run = async (fields) => {
    const name = `${fields.has("persistent") ? "" : "non-"}persistent://${tenant.value}/${namespace.value}/${nameIn(fields)}`;
    const partitions = Number(fields.get("partitions"));
    const retains = fields.has("persistent") && fields.has("retains");
    const properties = retains ? await kafkaProperties(`${tenant.value}/${namespace.value}`) : undefined;
    await request(`admin/v2/${topicPath(name)}${partitions ? "/partitions" : ""}`, {
      method: "PUT",
      body: partitions ? { partitions, properties } : properties,
    });
    location.hash = link("topic", { name });
  };
  return html`
    <${FormDialog} title="Create topic" verb="Create" isReady=${Boolean(namespace.value)} run=${run} onClose=${props.onClose}>
      <div class="pair">${tenant.field}${namespace.field}</div>
      ${failure(tenant.error ?? namespace.error)}
      ${tenant.value && namespace.isEmpty && html`<${Notice} tone="warn">This tenant has no namespace. Create one first.<//>`}
      <${Field} label="Topic name"><input name="name" required autofocus ...${VERBATIM} /><//>
      <${Field} label="Partitions" hint="0 creates a non-partitioned topic. A partitioned topic can grow later, but not shrink.">
        <input name="partitions" type="number" min="0" max="1000000" defaultValue="0" required />
      <//>
      <div>
        <label class="check"><input type="checkbox" name="persistent" defaultChecked />Persistent</label>
        <small class="dim">A non-persistent topic stores no messages, and is deleted after a minute without clients.</small>
      </div>
      <div>
        <label class="check"><input type="checkbox" name="retains" defaultChecked />Keep messages after they are read, as Kafka does</label>
        <small class="dim">For 7 days, unless the namespace has a retention. Keys from this console, the CLI and HTTP are then placed with Kafka's hash.</small>
      </div>
    <//>`;
}

/** @param {CreateProps & { onClose: () => void }} props */
function CreateNamespace(props) {
  const tenant = useTenant(props);
  /** @returns {Promise<string[]>} */
  const list = async () =>
    tenant.value ? (await request(`admin/v2/tenants${scopePath(tenant.value)}`)).allowedClusters : [];
  const regions = useLoad(list, [tenant.value]);
  /** @param {FormData} fields */
  const run = async (fields) => {
    const [name, chosen] = [`${tenant.value}/${nameIn(fields)}`, fields.getAll("region")];
    if (regions.data?.length && !chosen.length) throw new Error("Select at least one region.");
    await request(`admin/v2/namespaces${scopePath(name)}`, { method: "PUT", body: { replication_clusters: chosen } });
    location.hash = link("namespace", { name });
  };
  const checkbox = (/** @type {string} */ region) => html`
    <label class="check" key=${region}><input type="checkbox" name="region" value=${region} defaultChecked=${region === props.caller.region} />${region}</label>`;
  return html`
    <${FormDialog} title="Create namespace" verb="Create" isReady=${Boolean(tenant.value && regions.data)} run=${run} onClose=${props.onClose}>
      ${tenant.field}
      ${failure(tenant.error ?? regions.error)}
      <${Field} label="Namespace name" hint="Letters, digits and - = : . _"><input name="name" required autofocus ...${VERBATIM} /><//>
      <div role="group" aria-label="Regions">
        Regions
        <div class="checks">${regions.data?.map(checkbox)}</div>
        <small class="dim">Messages are replicated between the selected regions.</small>
      </div>
    <//>`;
}

/** The button is shown only to roles that may create. @param {string} label @param {Function} Create @param {string} [style] */
const createButton = (label, Create, style) =>
  function CreateButton(/** @type {CreateProps} */ { caller, scope }) {
    const { dialog, open } = useDialog();
    const isAdmin = caller.isOperator || caller.tenants.includes(scope?.split("/")[0] ?? "");
    return (
      isAdmin &&
      html`<button class=${style} onClick=${() => open(Create, { caller, scope })}>${label}</button>${dialog}`
    );
  };

export const CreateTopicButton = createButton("Create topic…", CreateTopic, "primary");
export const CreateNamespaceButton = createButton("Create namespace…", CreateNamespace);
