// The policies of a namespace or topic: effective values and their source, editing, and reset.
/** @import { NamespaceTabProps, TabProps } from "../lib/types.js" */
/** @import { Policy, PolicyField } from "../lib/policies.js" */
/** @import { Column } from "../parts/table.js" */
import { useRef } from "preact/hooks";
import { request } from "../lib/api.js";
import { html } from "../lib/html.js";
import { useLoad } from "../lib/load.js";
import { scopePath, splitTopic, topicPath, wholeTopic } from "../lib/names.js";
import { POLICIES, formatField, policyBody } from "../lib/policies.js";
import { Notice, LoadStatus } from "../parts/bits.js";
import { Field, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/** `source` is the level that sets the effective `value`. @typedef {{ policy: Policy, path: string, method: string, value: any, source: string }} Row */
/** @typedef {{ row: Row, name: string, load: () => Promise<Row[]>, onClose: () => void }} ActionProps */

const ALL = Object.values(POLICIES).flat();
/** @type {Record<string, string>} */
const SOURCES = { TOPIC: "topic", NAMESPACE: "namespace", BROKER: "region" };

/** Limits are 64-bit integers. @param {string} path */
const read = (path) => request(path, { isExact: true });

/** @param {string} base @param {string} segment @param {Policy} policy */
const pathOf = (base, segment, { quota }) => `${base}/${segment}${quota ? `?backlogQuotaType=${quota}` : ""}`;

/**
 * Each inherited value takes a request, so `defaults` keeps them between reloads.
 * @param {string} namespace @param {string} region @param {Map<Policy, any>} defaults @returns {Promise<Row[]>}
 */
async function loadNamespace(namespace, region, defaults) {
  const base = `admin/v2/namespaces${scopePath(namespace)}`;
  const record = await read(base);
  const rows = ALL.map(async (policy) => {
    if (!policy.namespace) return [];
    const {
      quota,
      isPerRegion,
      unset,
      namespace: [segment, key],
    } = policy;
    const own = quota || isPerRegion ? record[key]?.[quota ?? region] : record[key];
    const isOwn = own !== undefined && own !== null && own !== unset;
    if (!isOwn && !defaults.has(policy)) {
      const applied = await read(`${base}/${quota ? "backlogQuotaMap" : segment}?applied=true`);
      defaults.set(policy, quota ? applied[quota] : applied);
    }
    // Unlike a topic, a namespace takes the compaction threshold with PUT.
    const method = policy.method ?? (segment === "compactionThreshold" ? "PUT" : "POST");
    const value = isOwn ? own : defaults.get(policy);
    return [{ policy, path: pathOf(base, segment, policy), method, value, source: isOwn ? "namespace" : "region" }];
  });
  return (await Promise.all(rows)).flat();
}

/** @param {string} topic @returns {Promise<Row[]>} */
async function loadTopic(topic) {
  const [base, name] = [`admin/v2/${topicPath(topic)}`, splitTopic(topic)];
  // The effective policies report one source for both backlog quotas, so each level's own quotas are read too.
  const [applied, topicQuotas, namespaceQuotas] = await Promise.all([
    read(`${base}/policies?applied=true`),
    read(`${base}/backlogQuotaMap`),
    read(`admin/v2/namespaces${scopePath(`${name?.tenant}/${name?.namespace}`)}/backlogQuotaMap`),
  ]);
  return ALL.flatMap((policy) => {
    if (!policy.topic) return [];
    const {
      quota,
      method = "POST",
      topic: [segment, key],
    } = policy;
    const { value, source } = applied[key];
    const row = { policy, path: pathOf(base, segment, policy), method, value, source: SOURCES[source] };
    if (!quota) return [row];
    return [
      {
        ...row,
        value: value[quota],
        source: topicQuotas[quota] ? "topic" : namespaceQuotas[quota] ? "namespace" : "region",
      },
    ];
  });
}

/** @param {PolicyField} field @param {unknown} value */
function control(field, value) {
  const { label, choices, scale, off } = field;
  const text = formatField(field, value);
  return html`
    <${Field} label=${label} hint=${scale && `Enter ${scale.example}${off ? `, or “${off[0]}”` : ""}.`}>
      ${
        choices
          ? html`<select name="field">${choices.map(([, name]) => html`<option defaultSelected=${name === text}>${name}</option>`)}</select>`
          : html`<input name="field" defaultValue=${text} required ...${VERBATIM} />`
      }
    <//>`;
}

/** @param {Policy} policy */
const dataWarning = ({ deletesData }) =>
  deletesData &&
  html`<${Notice} tone="warn">The change applies immediately. A lower limit can delete stored messages.<//>`;

/** @param {ActionProps} props */
function Edit({ row: { policy, path, method, value }, name, load, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    // The API replaces the whole policy, which may have changed since the page was loaded.
    const current = (await load()).find((row) => row.policy === policy)?.value;
    await request(path, { method, body: policyBody(policy, fields.getAll("field").map(String), value, current) });
  };
  return html`
    <${FormDialog} title="${policy.title} of ${name}" verb="Save" run=${run} onClose=${onClose}>
      <p>${policy.about}</p>
      ${policy.fields.map((field) => control(field, value))}
      ${dataWarning(policy)}
    <//>`;
}

/** @param {ActionProps} props */
function Reset({ row: { policy, path, source }, name, onClose }) {
  const run = async () => void (await request(path, { method: "DELETE" }));
  return html`
    <${FormDialog} title="Reset policy" verb="Reset" isDangerous run=${run} onClose=${onClose}>
      <p>This removes <strong>${policy.title}</strong> from <bdi>${name}</bdi>, which then inherits the value of
        ${source === "topic" ? " its namespace or region" : " the region"}.</p>
      ${dataWarning(policy)}
    <//>`;
}

/** @param {Row} row */
const valueCell = ({ policy: { fields }, value }) =>
  fields.map(
    (field) =>
      html`<div>${fields.length > 1 && html`<span class="dim">${field.label}: </span>`}${formatField(field, value)}</div>`,
  );

/** @param {{ level: string, name: string, load: () => Promise<Row[]> }} props */
function Policies({ level, name, load }) {
  const loaded = useLoad(load, [name]);
  const { dialog, open } = useDialog(loaded.reload);
  /** @param {Row} row @param {string} verb @param {Function} Action */
  const button = (row, verb, Action) =>
    html`<button aria-label="${verb} ${row.policy.title}" onClick=${() => open(Action, { row, name, load })}>${verb}</button>`;
  /** @param {string} section @returns {Column<Row>[]} */
  const columns = (section) => [
    {
      title: section,
      cell: ({ policy }) => html`<strong>${policy.title}</strong><p class="dim extra">${policy.about}</p>`,
    },
    { title: "Value", cell: valueCell },
    {
      title: "Source",
      cell: ({ source }) =>
        source === level
          ? html`<span class="tag own">this ${level}</span>`
          : html`<span class="dim">${source === "region" ? "region default" : source}</span>`,
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (row) => html`${row.source === level && button(row, "Reset", Reset)}${button(row, "Edit", Edit)}`,
    },
  ];
  /** @param {[string, Policy[]]} section */
  const table = ([section, policies]) =>
    html`<${Table} columns=${columns(section)} rows=${loaded.data?.filter((row) => policies.includes(row.policy))} />`;
  return html`
    <${LoadStatus} of=${loaded} />
    ${loaded.data && html`<div class="policies">${Object.entries(POLICIES).map(table)}</div>`}
    ${dialog}`;
}

/** @param {NamespaceTabProps} props */
export function NamespacePolicies({ caller, namespace }) {
  const defaults = useRef(new Map()).current;
  return html`<${Policies} level="namespace" name=${namespace} load=${() => loadNamespace(namespace, caller.region, defaults)} />`;
}

/** Partitions share the policies of their topic. @param {TabProps} props */
export const TopicPolicies = ({ topic }) =>
  html`<${Policies} level="topic" name=${splitTopic(wholeTopic(topic))?.local} load=${() => loadTopic(topic)} />`;
