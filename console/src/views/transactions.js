// The open transactions of the region, oldest first.
/** @import { Column } from "../parts/table.js" */
import { request } from "../lib/api.js";
import { count, counted, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { Heading, LoadStatus, Panel, state, topicLink } from "../parts/bits.js";
import { Confirm, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

const API = "admin/v3/transactions";
const TOPICS_SHOWN = 3;

/**
 * `txnId` is `(coordinator,sequence)`; `timeoutAt` is the timeout's length in milliseconds.
 * @typedef {{ txnId: string, status: string, owner?: string, openTimestamp: number, timeoutAt: number,
 *   producedPartitions: Record<string, object>, ackedPartitions: Record<string, object> }} Row
 */

/** @returns {Promise<Row[]>} */
async function load() {
  /** @type {Row[]} */
  const rows = Object.values(await request(`${API}/slowTransactions/0?positions=false`));
  return rows.sort((a, b) => a.openTimestamp - b.openTimestamp);
}

/** @param {{ row: Row, onClose: () => void }} props */
function Abort({ row, onClose }) {
  const path = `${API}/abortTransaction/${row.txnId.slice(1, -1).replace(",", "/")}`;
  const run = () => request(path, { method: "POST" }).then(() => "The transaction was aborted.");
  return html`
    <${Confirm} title="Abort the transaction" verb="Abort" name=${row.txnId} run=${run} onClose=${onClose}>
      <p>Its messages are never delivered, the messages that it acknowledged are redelivered, and its client's commit fails.</p>
    <//>`;
}

/** @param {Row} row */
function topicsOf(row) {
  const topics = Object.keys({ ...row.producedPartitions, ...row.ackedPartitions });
  return html`${topics.slice(0, TOPICS_SHOWN).map((topic) => html`<div>${topicLink(topic)}</div>`)}
    ${topics.length > TOPICS_SHOWN && html`<span class="dim">and ${count(topics.length - TOPICS_SHOWN)} more</span>`}`;
}

export function Transactions() {
  const loaded = useLoad(load, [], SLOW_POLL_MS);
  const { dialog, open } = useDialog(loaded.reload);
  const rows = loaded.data;
  /** @type {Column<Row>[]} */
  const columns = [
    { title: "Transaction", cell: (row) => row.txnId },
    { title: "State", kind: "extra", cell: (row) => state(row.status === "OPEN" ? "good" : "warn", row.status) },
    { title: "Role", kind: "name extra", cell: (row) => html`<bdi>${row.owner}</bdi>` },
    { title: "Topics", kind: "wide extra", cell: topicsOf },
    { title: "Open for", kind: "number", cell: (row) => span(Date.now() - row.openTimestamp) },
    {
      title: "Times out in",
      kind: "number extra",
      cell: (row) => row.status === "OPEN" && span(row.openTimestamp + row.timeoutAt - Date.now()),
    },
    {
      title: "Actions",
      kind: "actions",
      cell: (row) =>
        row.status === "OPEN" &&
        html`<button aria-label="Abort ${row.txnId}" onClick=${() => open(Abort, { row })}>Abort</button>`,
    },
  ];
  return html`
    <${Heading} title="Transactions" about="Consumers of a topic wait at the first message of its oldest open transaction." />
    <${LoadStatus} of=${loaded} />
    ${
      rows &&
      html`
      <${Panel} title=${counted(rows.length, "open transaction")}>
        <${Table} columns=${columns} rows=${rows} id=${(/** @type {Row} */ row) => row.txnId} empty="No transactions are open." />
      <//>`
    }
    ${dialog}`;
}
