// A topic's Iceberg table.
/** @import { TabProps } from "../lib/types.js" */
/** @import { Tone } from "../parts/bits.js" */
import { ApiError, request } from "../lib/api.js";
import { ago, count, counted, size } from "../lib/format.js";
import { html } from "../lib/html.js";
import { FAST_POLL_MS, useLoad } from "../lib/load.js";
import { splitTopic, sqlName, topicPath, wholeTopic } from "../lib/names.js";
import { link } from "../lib/route.js";
import { LoadStatus, Notice, state } from "../parts/bits.js";
import { Confirm, Field, FormDialog, useDialog } from "../parts/dialog.js";

/** @typedef {{ path: string, name: string, onClose: () => void }} ActionProps */

/** @type {Record<string, Tone>} */
const TONES = { running: "good", starting: "warn", standby: "idle" };

/** Without `table` if the topic has none. @param {string} path */
async function load(path) {
  try {
    return { table: await request(path) };
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return {};
    throw error;
  }
}

/** @param {string} topic */
const queryLink = (topic) => link("sql", { statement: `select * from ${sqlName(topic)} limit 100` });

/** @param {ActionProps} props */
function Enable({ path, onClose }) {
  const run = async (/** @type {FormData} */ fields) =>
    void (await request(path, { method: "PUT", body: { mode: fields.get("mode") } }));
  return html`
    <${FormDialog} title="Enable the table" verb="Enable" run=${run} onClose=${onClose}>
      <${Field} label="Rows" hint="The table starts with the oldest message that the topic retains.">
        <select name="mode">
          <option value="append">One for each message</option>
          <option value="latest">The latest value of each key</option>
        </select>
      <//>
    <//>`;
}

/** @param {ActionProps} props */
function Disable({ path, name, onClose }) {
  const run = async (/** @type {FormData} */ fields) =>
    void (await request(`${path}?purge=${fields.has("purge")}`, { method: "DELETE" }));
  return html`
    <${Confirm} title="Disable the table" verb="Disable" name=${name} run=${run} onClose=${onClose}>
      <p>The table leaves the catalog, and SQL sees only the messages that the topic retains.</p>
      <div class="checks"><label><input type="checkbox" name="purge" /> Also delete its files</label></div>
    <//>`;
}

/** @param {{ topic: string, table: Record<string, any> }} props */
function Status({ topic, table }) {
  const facts = {
    State: state(TONES[table.state] ?? "bad", table.state),
    Table: table.table,
    Location: table.location,
    Mode: table.settings.mode,
    Rows: count(table.rows ?? 0),
    "Undecodable messages": table.errorRows
      ? html`<a href=${queryLink(`${topic}__errors`)}>${count(table.errorRows)}</a>`
      : "0",
    Size: `${size(table.bytes ?? 0)} in ${counted(table.files ?? 0, "file")}`,
    Backlog: typeof table.backlog === "number" ? count(table.backlog) : "–",
    "Last commit": ago(table.lastCommitMs),
  };
  return html`
    ${table.error && html`<${Notice} tone=${table.state === "standby" ? "idle" : "bad"}>${table.error}<//>`}
    ${table.warnings?.map((/** @type {string} */ text) => html`<${Notice} tone="warn">${text}<//>`)}
    <dl>${Object.entries(facts).map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`;
}

/** @param {TabProps & { isAdmin: boolean }} props */
export function TableTab({ topic: shown, isAdmin }) {
  const topic = wholeTopic(shown);
  const [path, name] = [`admin/v2/${topicPath(topic)}/table`, splitTopic(topic)?.local];
  const loaded = useLoad(() => load(path), [path], FAST_POLL_MS);
  const { dialog, open } = useDialog(loaded.reload);
  if (!loaded.data) return html`<${LoadStatus} of=${loaded} />`;
  const { table } = loaded.data;
  return html`
    <header>
      <a href=${queryLink(topic)}>Query with SQL</a>
      ${isAdmin && html`<button onClick=${() => open(table ? Disable : Enable, { path, name })}>${table ? "Disable" : "Enable"}…</button>`}
    </header>
    <${LoadStatus} of=${loaded} />
    ${table ? html`<${Status} topic=${topic} table=${table} />` : html`<p class="empty">This topic has no Iceberg table. SQL reads the messages that it retains.</p>`}
    ${dialog}`;
}
