// The subscriptions of a topic, and moving them.
/** @import { Subscription, TabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { ask } from "../lib/api.js";
import { ago, count, counted, rate } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { subscriptionPath } from "../lib/names.js";
import { link } from "../lib/route.js";
import { state } from "../parts/bits.js";
import { Confirm } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/** @typedef {Subscription & { name: string }} Row */
/** @typedef {{ topic: string, isWhole: boolean, name: string, id?: string, onClose: () => void }} ActionProps */

/** @param {string} topic @param {string} name @param {string} path @param {unknown} [body] */
const post = (topic, name, path, body) => ask(`${subscriptionPath(topic, name)}/${path}`, { method: "POST", body });

/** `isWhole`: the topic is no sum of partitions. @param {ActionProps} props */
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
      <p>They count as acknowledged, and consumers of this subscription never get them. An entry is one message, or one batch.</p>
      <label>What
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
    return "The subscription was moved. Its consumers connect again and go on from there.";
  };
  return html`
    <${Confirm} title="Seek" verb="Seek" name=${name} run=${run} onClose=${onClose}>
      <p>What lies before the new place is skipped. What lies behind it is delivered, also if it was acknowledged.</p>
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
    ask(subscriptionPath(topic, name), { method: "DELETE" }).then(() => "The subscription was deleted.");
  return html`
    <${Confirm} title="Delete the subscription" verb="Delete" name=${name} run=${run} onClose=${onClose}>
      <p>Its place and its backlog are lost. This is refused while consumers are connected.</p>
    <//>`;
}

/** @param {Row} row */
function stateOf(row) {
  if (row.blockedSubscriptionOnUnackedMsgs) return state("warn", "too many unacked");
  if (row.consumers.length) return state("good", counted(row.consumers.length, "consumer"));
  return state(row.msgBacklog ? "warn" : "idle", "no consumer");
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
      cell: (row) => html`<bdi>${row.name}</bdi> ${row.isReplicated && html`<span class="tag">replicated</span>`}`,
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
    <${Table} columns=${columns} rows=${rows} id=${(/** @type {Row} */ row) => row.name} empty="Nobody has subscribed." />
    ${action && html`<${action.Action} topic=${topic} isWhole=${parts[0] === topic} name=${action.name} onClose=${onClose} />`}`;
}
