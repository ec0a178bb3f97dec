// The permissions granted on a namespace or topic.
/** @import { NamespaceTabProps, TabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { request } from "../lib/api.js";
import { html } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { scopePath, splitTopic, topicPath, wholeTopic } from "../lib/names.js";
import { link } from "../lib/route.js";
import { LoadStatus } from "../parts/bits.js";
import { Confirm, Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/** `topic` is absent for a grant on the namespace. @typedef {{ role: string, actions: string[], topic?: string }} Grant */
/** `base` is the admin path of the namespace or topic called `name`. @typedef {{ base: string, name: string, onClose: () => void }} ActionProps */

/** @param {string} base @param {string} role */
function rolePath(base, role) {
  // Browsers resolve these as relative path segments.
  if (/^\.{0,2}$/.test(role)) throw new Error(`The console cannot address the role “${role}”.`);
  return `${base}/permissions/${encodeURIComponent(role)}`;
}

/** The namespace's record is the only response that tells a topic's own grants from inherited ones. @param {string} path @returns {Promise<Grant[]>} */
async function loadGrants(path) {
  const { namespace_auth: own, destination_auth: byTopic } = (await request(path)).auth_policies;
  /** @param {Record<string, string[]>} roles @param {string} [topic] */
  const grants = (roles, topic) => Object.entries(roles).map(([role, actions]) => ({ role, actions, topic }));
  return [...grants(own), ...Object.keys(byTopic).flatMap((topic) => grants(byTopic[topic], topic))];
}

/** Edits `grant`, or adds to the `existing` ones. @param {ActionProps & { grant?: Grant, existing: Grant[], isTopic: boolean }} props */
function EditGrant({ base, name, grant, existing, isTopic, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const role = grant?.role ?? String(fields.get("role")).trim();
    const chosen = fields.getAll("action");
    if (!chosen.length) throw new Error("Select at least one permission.");
    // The API replaces a role's permissions, but granting must not take any away.
    const kept = grant ? [] : (existing.find((one) => one.role === role)?.actions ?? []);
    await request(rolePath(base, role), { method: "POST", body: [...new Set([...kept, ...chosen])] });
  };
  const checkbox = (/** @type {string} */ action) => html`
    <label class="check"><input type="checkbox" name="action" value=${action} defaultChecked=${grant?.actions.includes(action)} />${action}</label>`;
  return html`
    <${FormDialog} title="Permissions on ${name}" verb=${grant ? "Save" : "Grant"} run=${run} onClose=${onClose}>
      <${Field} label="Role" hint="The subject of the client's token, or the common name of its certificate.">
        <input name="role" defaultValue=${grant?.role} readonly=${Boolean(grant)} required ...${VERBATIM} />
      <//>
      <div class="checks">${[...new Set(["produce", "consume", ...(isTopic ? [] : ["functions", "sources", "sinks", "packages"]), ...(grant?.actions ?? [])])].map(checkbox)}</div>
    <//>`;
}

/** @param {ActionProps & { grant: Grant }} props */
function Revoke({ base, name, grant: { role, actions }, onClose }) {
  const run = async () => void (await request(rolePath(base, role), { method: "DELETE" }));
  return html`
    <${Confirm} title="Revoke permissions" verb="Revoke" name=${role} run=${run} onClose=${onClose}>
      <p>The role loses ${actions.join(", ")} on <bdi>${name}</bdi>. Its producers and consumers are disconnected unless another grant covers them.</p>
    <//>`;
}

/** @param {{ namespace: string, topic?: string }} props */
function Permissions({ namespace, topic }) {
  const namespacePath = `admin/v2/namespaces${scopePath(namespace)}`;
  const loaded = useLoad(() => loadGrants(namespacePath), [namespace]);
  const { dialog, open } = useDialog(loaded.reload);
  const rows = loaded.data?.filter((one) => !topic || [undefined, topic, wholeTopic(topic)].includes(one.topic));
  const props = {
    base: topic ? `admin/v2/${topicPath(topic)}` : namespacePath,
    name: topic ? splitTopic(topic)?.local : namespace,
    isTopic: Boolean(topic),
    existing: rows?.filter((one) => one.topic === topic),
  };
  /** @param {Grant} grant */
  const source = (grant) => {
    if (grant.topic === topic) return html`<span class="tag own">this ${topic ? "topic" : "namespace"}</span>`;
    const href = link(grant.topic ? "topic" : "namespace", { name: grant.topic ?? namespace, tab: "permissions" });
    return html`<a href=${href}>${grant.topic ? html`topic <bdi>${splitTopic(grant.topic)?.local}</bdi>` : "namespace"}</a>`;
  };
  /** @param {Grant} grant @param {string} verb @param {Function} Action */
  const button = (grant, verb, Action) =>
    html`<button aria-label="${verb} ${grant.role}" onClick=${() => open(Action, { ...props, grant })}>${verb}</button>`;
  /** @type {Column<Grant>[]} */
  const columns = [
    { title: "Role", cell: (grant) => html`<bdi>${grant.role}</bdi>` },
    { title: "Permissions", cell: (grant) => grant.actions.join(", ") },
    { title: "Granted on", cell: source },
    {
      title: "Actions",
      kind: "actions",
      cell: (grant) =>
        grant.topic === topic && html`${button(grant, "Revoke", Revoke)}${button(grant, "Edit", EditGrant)}`,
    },
  ];
  return html`
    <${LoadStatus} of=${loaded} />
    ${
      rows &&
      html`
      <div class="grants"><${Table} columns=${columns} rows=${rows} empty="No permissions are granted." /></div>
      <footer>
        <span class="dim">Super users and the tenant's admins need no grant. Grants apply only if authorization is enabled.</span>
        <button class="primary" onClick=${() => open(EditGrant, props)}>Grant…</button>
      </footer>`
    }
    ${dialog}`;
}

/** @param {NamespaceTabProps} props */
export const NamespacePermissions = ({ namespace }) => html`<${Permissions} namespace=${namespace} />`;

/** @param {TabProps} props */
export function TopicPermissions({ topic }) {
  const name = splitTopic(topic);
  return html`<${Permissions} namespace="${name?.tenant}/${name?.namespace}" topic=${topic} />`;
}
