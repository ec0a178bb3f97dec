// The subscriptions of a topic, and actions on their cursors.
/** @import { Subscription, TabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { ago, count, counted, rate } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { subscriptionPath } from "../lib/names.js";
import { link } from "../lib/route.js";
import { subscriptionState } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/** @typedef {Subscription & { name: string }} Row */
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
const stateOf = (row) => subscriptionState(row.consumers.length, row.msgBacklog, row.blockedSubscriptionOnUnackedMsgs);

/** @param {Row} row */
function nameOf(row) {
  const { "jms.selector": selector, "jms.filtering": filtering } = row.subscriptionProperties ?? {};
  return html`<bdi>${row.name}</bdi> ${row.isReplicated && html`<span class="tag">replicated</span>`}
    ${selector && filtering !== "false" && html`<p class="dim">Filter: <code>${selector}</code></p>`}
    <div class="phone">${stateOf(row)}</div>`;
}

/** @param {TabProps} props */
export function Subscriptions({ topic, parts, stats, reload }) {
  const [action, setAction] = useState(/** @type {{ Action: Function, name: string } | null} */ (null));
  const onClose = () => {
    setAction(null);
    reload();
  };
  /** @param {Row} row */
  const actions = ({ name, isDurable }) =>
    isDurable &&
    topic.startsWith("persistent:") &&
    html`
      <a class="button" aria-label="Peek ${name}" href=${link("topic", { name: topic, tab: "messages", source: `of:${name}` })}>Peek</a>
      ${Object.entries({ Skip, Seek, Delete }).map(
        ([verb, Action]) => html`
        <button aria-label="${verb} ${name}" onClick=${() => setAction({ Action, name })}>${verb}</button>`,
      )}`;
  /** @type {Column<Row>[]} */
  const columns = [
    {
      title: "Subscription",
      kind: "wide",
      cell: nameOf,
    },
    { title: "Type", kind: "extra", cell: (row) => (row.type === "None" ? "" : row.type) },
    { title: "State", kind: "extra", cell: stateOf },
    { title: "Backlog", kind: "number strong", cell: (row) => count(row.msgBacklog) },
    { title: "Unacked", kind: "number extra", cell: (row) => count(row.unackedMessages) },
    { title: "Delayed", kind: "number extra", cell: (row) => count(row.msgDelayed) },
    { title: "Out/s", kind: "number extra", cell: (row) => rate(row.msgRateOut) },
    { title: "Last ack", kind: "extra", cell: (row) => ago(row.lastAckedTimestamp) },
    { title: "Actions", kind: "actions", cell: actions },
  ];
  const rows = Object.entries(stats.subscriptions).map(([name, one]) => ({ ...one, name }));
  return html`
    <${Table} columns=${columns} rows=${rows} id=${(/** @type {Row} */ row) => row.name} empty="No subscriptions." />
    ${action && html`<${action.Action} topic=${topic} isWhole=${parts[0] === topic} name=${action.name} onClose=${onClose} />`}`;
}
