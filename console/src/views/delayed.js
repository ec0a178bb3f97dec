// The delayed messages of a topic, by due time: list, cancel and reschedule.
/** @import { TabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { request } from "../lib/api.js";
import { moment, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { topicPath } from "../lib/names.js";
import { amend } from "../lib/route.js";
import { LoadStatus } from "../parts/bits.js";
import { Confirm, FormDialog, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

const PAGE = 50;

/** @typedef {{ messageId: string, deliverAt: number }} Row */
/** @typedef {{ path: string, row: Row, onClose: () => void }} ActionProps */

/** @param {ActionProps} props */
function Cancel({ path, row, onClose }) {
  const run = () => request(`${path}/${row.messageId}`, { method: "DELETE" }).then(() => "The message was cancelled.");
  return html`
    <${Confirm} title="Cancel the delayed message" verb="Cancel delivery" name=${row.messageId} run=${run} onClose=${onClose}>
      <p>Shared and Key_Shared subscriptions never receive it. This cannot be undone.</p>
    <//>`;
}

/** @param {ActionProps} props */
function Reschedule({ path, row, onClose }) {
  /** @param {FormData} fields */
  const run = async (fields) => {
    const deliverAt = Date.parse(String(fields.get("time")));
    await request(`${path}/${row.messageId}`, { method: "PUT", body: { deliverAt } });
    return `The message is due at ${moment(deliverAt)}.`;
  };
  const current = moment(row.deliverAt)
    .replace(" ", "T")
    .replace(/\.\d+$/, "");
  return html`
    <${FormDialog} title="Reschedule message ${row.messageId}" verb="Reschedule" run=${run} onClose=${onClose}>
      <p>With a time in the past, the message is delivered now.</p>
      <label>Due time, in this browser's zone<input name="time" type="datetime-local" step="1" defaultValue=${current} required /></label>
    <//>`;
}

/** @param {TabProps & { isAdmin: boolean }} props */
export function DelayedMessages({ topic, query, isAdmin }) {
  const [path, after] = [`admin/v2/${topicPath(topic)}/delayedMessages`, query.get("after") ?? ""];
  const page = useLoad(
    () => request(`${path}?limit=${PAGE}&after=${encodeURIComponent(after)}`),
    [path, after],
    SLOW_POLL_MS,
  );
  const { dialog, open } = useDialog(page.reload);
  /** @param {Row} row */
  const actions = (row) =>
    Object.entries({ Reschedule, Cancel }).map(
      ([verb, Action]) => html`
      <button aria-label="${verb} ${row.messageId}" onClick=${() => open(Action, { path, row })}>${verb}</button>`,
    );
  /** @type {Column<Row>[]} */
  const columns = [
    { title: "Message ID", kind: "wide", cell: (row) => row.messageId },
    { title: "Due at", kind: "extra", cell: (row) => moment(row.deliverAt) },
    { title: "Due in", kind: "number", cell: (row) => span(row.deliverAt - Date.now()) },
    ...(isAdmin ? [{ title: "Actions", kind: "actions", cell: actions }] : []),
  ];
  const { messages, next } = page.data ?? {};
  return html`
    <${LoadStatus} of=${page} />
    ${messages && html`<${Table} columns=${columns} rows=${messages} id=${(/** @type {Row} */ row) => row.messageId} empty="No delayed messages." />`}
    ${
      (after || next) &&
      html`
      <footer>
        <button disabled=${!after} onClick=${() => amend({ after: "" })}>First page</button>
        <button disabled=${!next} onClick=${() => amend({ after: next })}>Next page</button>
      </footer>`
    }
    ${dialog}`;
}
