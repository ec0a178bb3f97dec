// The groups of a topic, and actions on the cursors of its subscriptions.
/** @import { Caller, GroupRow, Subscription, TabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { ago, count, counted } from "../lib/format.js";
import { KINDS, groupLink, keyOf } from "../lib/groups.js";
import { html, withValue } from "../lib/html.js";
import { subscriptionPath, wholeTopic } from "../lib/names.js";
import { link } from "../lib/route.js";
import { Notice } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";
import { FIGURES, stateOf } from "../parts/group.js";
import { Table } from "../parts/table.js";

/** @typedef {GroupRow & { own?: Subscription }} Row `own` has the stats of a subscription. */
/** @typedef {{ topic: string, isWhole: boolean, name: string, id?: string, onClose: () => void }} ActionProps */

/** @param {string} topic @param {string} name @param {string} path @param {unknown} [body] */
const post = (topic, name, path, body) => request(`${subscriptionPath(topic, name)}/${path}`, { method: "POST", body });

/** `isWhole`: the topic is non-partitioned or a single partition. @param {ActionProps} props */
function Skip({ topic, isWhole, name, onClose }) {
  const [how, setHow] = useState(isWhole ? "some" : "all");
  /** @param {FormData} fields */
  const run = async (fields) => {
    const entries = Number(fields.get("entries"));
    await post(topic, name, how === "all" ? "skip_all" : `skip/${entries}`);
    return how === "all" ? "The backlog was skipped." : `Skipped up to ${counted(entries, "entry", "entries")}.`;
  };
  return html`
    <${Confirm} title="Skip messages" verb="Skip" name=${name} run=${run} onClose=${onClose}>
      <p>Skipped messages count as acknowledged and are never delivered to this subscription. An entry is one message, or one batch.</p>
      <label>Messages to skip
        <select value=${how} onChange=${withValue(setHow)}>
          <option value="some" disabled=${!isWhole}>The oldest entries${!isWhole && " (choose a partition first)"}</option>
          <option value="all">The whole backlog</option>
        </select>
      </label>
      ${how === "some" && html`<label>Entries<input name="entries" type="number" min="1" max="1000000000" defaultValue="1" required /></label>`}
    <//>`;
}

/** @param {ActionProps} props */
export function Seek({ topic, isWhole, name, id, onClose }) {
  const [how, setHow] = useState(id ? "id" : "time");
  /** @param {FormData} fields */
  const run = async (fields) => {
    if (how === "id") {
      const [ledgerId, entryId, batchIndex] = String(fields.get("id")).split(":");
      await post(topic, name, "resetcursor", { ledgerId, entryId, batchIndex });
    } else {
      await post(topic, name, `resetcursor/${how === "time" ? Date.parse(String(fields.get("time"))) : 0}`);
    }
    return "The subscription was moved. Its consumers reconnect and continue from the new position.";
  };
  return html`
    <${Confirm} title="Seek" verb="Seek" name=${name} run=${run} onClose=${onClose}>
      <p>Messages before the new position are skipped. Messages after it are delivered, even if they were acknowledged.</p>
      <label>To
        <select value=${how} onChange=${withValue(setHow)}>
          <option value="time">A time</option>
          <option value="earliest">The oldest stored message</option>
          <option value="id" disabled=${!isWhole}>A message${!isWhole && " (choose a partition first)"}</option>
        </select>
      </label>
      ${how === "time" && html`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
      ${
        how === "id" &&
        html`<label>Ledger:entry, or ledger:entry:index in a batch
        <input name="id" pattern="[0-9]+:[0-9]+(:[0-9]+)?" defaultValue=${id} required /></label>`
      }
    <//>`;
}

/** @param {ActionProps} props */
function Delete({ topic, name, onClose }) {
  const run = () =>
    request(subscriptionPath(topic, name), { method: "DELETE" }).then(() => "The subscription was deleted.");
  return html`
    <${Confirm} title="Delete the subscription" verb="Delete" name=${name} run=${run} onClose=${onClose}>
      <p>Its cursor and backlog are lost. Deletion fails while consumers are connected.</p>
    <//>`;
}

/** @param {Row} row */
function nameOf(row) {
  const { subscriptionProperties, isReplicated, msgDelayed } = row.own ?? {};
  const { "jms.selector": selector, "jms.filtering": filtering } = subscriptionProperties ?? {};
  return html`<bdi>${row.name}</bdi> ${isReplicated && html`<span class="tag">replicated</span>`}
    ${msgDelayed ? html` <span class="tag">${count(msgDelayed)} delayed</span>` : null}
    ${selector && filtering !== "false" && html`<p class="dim">Filter: <code>${selector}</code></p>`}
    <div class="phone"><p class="dim">${KINDS[row.kind]}</p>${stateOf(row)}</div>`;
}

/** @param {Row} row */
const kindOf = ({ kind, own }) => html`${KINDS[kind]} <span class="dim">${own?.type !== "None" && own?.type}</span>`;

/** @param {TabProps & { caller: Caller, groups: GroupRow[], groupErrors: string[] }} props */
export function TopicGroups({ caller, topic, parts, stats, groups, groupErrors, reload }) {
  const [action, setAction] = useState(/** @type {{ Action: Function, name: string } | null} */ (null));
  const onClose = () => {
    setAction(null);
    reload();
  };
  /** @param {Row} row */
  const manage = (row) => {
    const href = groupLink(row, caller);
    return (
      href !== link("topic", { name: row.topic }) &&
      html`<a class="button" aria-label="Manage ${row.name}" href=${href}>Manage</a>`
    );
  };
  /** @param {Row} row */
  const actions = ({ name, own }) =>
    own?.isDurable &&
    topic.startsWith("persistent:") &&
    html`
      <a class="button" aria-label="Peek ${name}" href=${link("topic", { name: topic, tab: "messages", source: `of:${name}` })}>Peek</a>
      ${Object.entries({ Skip, Seek, Delete }).map(
        ([verb, Action]) => html`
        <button aria-label="${verb} ${name}" onClick=${() => setAction({ Action, name })}>${verb}</button>`,
      )}`;
  /** @type {Column<Row>[]} */
  const columns = [
    { title: "Group", kind: "wide", cell: nameOf },
    { title: "Kind", kind: "extra", cell: kindOf },
    ...FIGURES,
    { title: "Last ack", kind: "extra", cell: ({ own }) => own && ago(own.lastAckedTimestamp) },
    { title: "Actions", kind: "actions", cell: (row) => (row.own ? actions(row) : manage(row)) },
  ];
  const rows = groups.map((row) =>
    row.kind === "subscription" ? { ...row, own: stats.subscriptions[row.name] } : row,
  );
  const hasWholeRows = wholeTopic(topic) !== topic && groups.some((row) => row.kind !== "subscription");
  return html`
    ${groupErrors.length > 0 && html`<${Notice} tone="warn">Some groups may be missing: ${groupErrors[0]}<//>`}
    ${hasWholeRows && html`<${Notice} tone="idle">Subscriptions are shown for this partition, and other groups for the whole topic.<//>`}
    <div class="groups"><${Table} columns=${columns} rows=${rows} id=${keyOf} empty="No group reads this topic." /></div>
    ${action && html`<${action.Action} topic=${topic} isWhole=${parts[0] === topic} name=${action.name} onClose=${onClose} />`}`;
}
