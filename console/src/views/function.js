// One function: its instances, errors, logs, state and settings.
/** @import { FunctionException, FunctionInstance, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { ApiError, request } from "../lib/api.js";
import { ago, count, moment } from "../lib/format.js";
import { functionsPath } from "../lib/functions.js";
import { html, withFields } from "../lib/html.js";
import { FAST_POLL_MS, SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend, link } from "../lib/route.js";
import { Heading, LoadStatus, Notice, Tabs, Tile, state } from "../parts/bits.js";
import { Confirm, FormDialog, VERBATIM, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/** @typedef {{ namespace: string, name: string, instances: FunctionInstance[], query: URLSearchParams }} TabProps */
/** @typedef {{ namespace: string, name: string, onClose: () => void }} ActionProps */
/** @typedef {{ instanceId: number, time: number, level: string, text: string }} Line */

/** @param {string} namespace */
const listLink = (namespace) => link("namespace", { name: namespace, tab: "functions" });

/** @param {FunctionInstance["status"]} status */
const errorCount = (status) => status.numUserExceptions + status.numSystemExceptions;

/** @type {Column<FunctionInstance>[]} */
export const PLACEMENT = [
  { title: "Instance", cell: (row) => row.instanceId },
  {
    title: "State",
    kind: "wide",
    cell: ({ status: { running, error } }) =>
      running
        ? state("good", "Running")
        : html`${state(error ? "warn" : "idle", "Not running")}<p class="output">${error}</p>`,
  },
  { title: "Worker", kind: "name extra", cell: (row) => row.status.workerId },
];

/** @type {Column<FunctionInstance>[]} */
const INSTANCES = [
  ...PLACEMENT,
  { title: "Processed", kind: "number", cell: (row) => count(row.status.numSuccessfullyProcessed) },
  { title: "Errors", kind: "number", cell: (row) => count(errorCount(row.status)) },
  { title: "Restarts", kind: "number extra", cell: (row) => count(row.status.numRestarts) },
  { title: "Mean latency", kind: "number extra", cell: (row) => `${Number(row.status.averageLatency).toFixed(2)} ms` },
  { title: "Last message", kind: "number extra", cell: (row) => ago(row.status.lastInvocationTime) },
];

/** @param {TabProps} props */
const Instances = ({ instances }) => html`<${Table} columns=${INSTANCES} rows=${instances} empty="No instances." />`;

/** Newest first. @param {{ lines: Line[], levelTitle: string, empty: string }} props */
export function Lines({ lines, levelTitle, empty }) {
  /** @type {Column<Line>[]} */
  const columns = [
    { title: "Time", kind: "extra", cell: (line) => moment(line.time) },
    { title: "Instance", kind: "extra", cell: (line) => line.instanceId },
    { title: levelTitle, cell: (line) => line.level },
    { title: "Message", kind: "wide", cell: (line) => html`<p class="output">${line.text}</p>` },
  ];
  return html`<${Table} columns=${columns} rows=${lines.toSorted((a, b) => a.time - b.time).reverse()} empty=${empty} />`;
}

/** @param {TabProps} props */
function Errors({ instances }) {
  const lines = instances.flatMap(({ instanceId, status }) => {
    /** @param {string} level @param {FunctionException[] | null} all */
    const linesOf = (level, all) =>
      (all ?? []).map((one) => ({ instanceId, level, time: one.timestampMs, text: one.exceptionString }));
    return [...linesOf("function", status.latestUserExceptions), ...linesOf("system", status.latestSystemExceptions)];
  });
  return html`<${Lines} lines=${lines} levelTitle="Source" empty="No recent errors." />`;
}

/** @param {TabProps} props */
function Logs({ namespace, name }) {
  const logs = useLoad(() => request(functionsPath(namespace, name, "logs")), [], SLOW_POLL_MS);
  return html`<${LoadStatus} of=${logs} />${logs.data && html`<${Lines} lines=${logs.data} levelTitle="Level" empty="Nothing is logged yet." />`}`;
}

/** @param {string} namespace @param {string} name @param {string} key @returns {Promise<{ type?: string, value?: string }>} */
async function lookUp(namespace, name, key) {
  if (!key) return {};
  const path = functionsPath(namespace, name, "state", key);
  try {
    const { numberValue = null, stringValue = null, byteValue } = await request(path, { isExact: true });
    if (numberValue !== null) return { type: "Counter", value: String(numberValue) };
    return stringValue === null ? { type: "Bytes, in Base64", value: byteValue } : { type: "Text", value: stringValue };
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return {};
    throw error;
  }
}

/** @param {TabProps} props */
function StateLookup({ namespace, name, query }) {
  const key = query.get("key") ?? "";
  const found = useLoad(() => lookUp(namespace, name, key), [key]);
  const submit = withFields((fields) =>
    fields.get("key") === key ? found.reload() : amend({ key: String(fields.get("key")) }),
  );
  const { type, value } = found.data ?? {};
  return html`
    <form key=${key} class="filters" onSubmit=${submit}>
      <label>Key<input name="key" ...${VERBATIM} defaultValue=${key} required /></label>
      <button class="primary">Look up</button>
    </form>
    <${LoadStatus} of=${found} />
    ${type && html`<div class="details"><h3>${type}</h3><pre>${value}</pre></div>`}
    ${found.data && !type && html`<p class="empty" role="status">${key ? "The state has no such key." : "Enter a key to see its value."}</p>`}`;
}

/** The keys and values of the object at `path`. @param {{ path: string }} props */
export function Settings({ path }) {
  const settings = useLoad(() => request(path), [path], SLOW_POLL_MS);
  const rows = Object.entries(settings.data ?? {}).filter(([, value]) => value !== null);
  return html`
    <${LoadStatus} of=${settings} />
    <dl>${rows.map(([key, value]) => html`<dt>${key}</dt><dd>${typeof value === "string" ? value : JSON.stringify(value)}</dd>`)}</dl>`;
}

const TABS = [
  { tab: "", title: "Instances", Tab: Instances },
  { tab: "errors", title: "Errors", Tab: Errors },
  { tab: "logs", title: "Logs", Tab: Logs },
  { tab: "state", title: "State", Tab: StateLookup },
  { tab: "settings", title: "Settings", Tab: Settings },
];

const CONTROLS = [
  { verb: "Start", effect: "Stopped instances continue with their backlog." },
  { verb: "Stop", effect: "All instances stop. New messages wait in the function's subscription." },
  { verb: "Restart", effect: "All instances restart, and keep their stored state." },
];

/** @param {{ path: string, name: string, onClose: () => void } & (typeof CONTROLS)[number]} props */
export function Control({ path, name, verb, effect, onClose }) {
  const run = async () => void (await request(`${path}/${verb.toLowerCase()}`, { method: "POST" }));
  return html`<${FormDialog} title="${verb} ${name}" verb=${verb} run=${run} onClose=${onClose}><p>${effect}</p><//>`;
}

/** @param {ActionProps} props */
function Delete({ namespace, name, onClose }) {
  const run = () =>
    request(functionsPath(namespace, name), { method: "DELETE" }).then(() => location.replace(listLink(namespace)));
  return html`
    <${Confirm} title="Delete the function" verb="Delete" name=${name} run=${run} onClose=${onClose}>
      <p>Its code and state are deleted in every region. Its input and output topics stay.</p>
    <//>`;
}

/** @param {{ instances: FunctionInstance[] }} props */
function Totals({ instances }) {
  const total = (/** @type {(status: FunctionInstance["status"]) => number} */ valueOf) =>
    count(instances.reduce((sum, one) => sum + valueOf(one.status), 0));
  return html`
    <div class="tiles">
      <${Tile} label="Running" value="${total((one) => Number(one.running))} of ${instances.length}" />
      <${Tile} label="Received" value=${total((one) => one.numReceived)} />
      <${Tile} label="Processed" value=${total((one) => one.numSuccessfullyProcessed)} />
      <${Tile} label="Errors" value=${total(errorCount)} />
    </div>`;
}

/** @param {{ owner?: string | null }} [status] of a function or a connector */
export const ownedBy = (status) => status?.owner && html`, owned by <bdi>${status.owner}</bdi>`;

/** @param {{ ownerError?: string | null }} [status] */
export const ownerNotice = (status) => status?.ownerError && html`<${Notice} tone="bad">${status.ownerError}<//>`;

/** @param {Omit<TabProps, "instances">} props */
function Details({ namespace, name, query }) {
  const status = useLoad(() => request(functionsPath(namespace, name, "status")), [], FAST_POLL_MS);
  const { dialog, open } = useDialog(status.reload);
  const path = functionsPath(namespace, name);
  const instances = status.data?.instances;
  const shown = TABS.find((one) => one.tab === query.get("tab")) ?? TABS[0];
  return html`
    <${Heading} title=${name} about=${html`Function in <a href=${listLink(namespace)}>${namespace}</a>${ownedBy(status.data)}`}>
      ${CONTROLS.map((one) => html`<button disabled=${!instances} onClick=${() => open(Control, { path, name, ...one })}>${one.verb}…</button>`)}
      <button disabled=${!instances} onClick=${() => open(Delete, { namespace, name })}>Delete…</button>
    <//>
    <${LoadStatus} of=${status} />
    ${ownerNotice(status.data)}
    ${
      instances &&
      html`
      <${Totals} instances=${instances} />
      <section class="panel">
        <${Tabs} label="Function sections" view="function" name="${namespace}/${name}" tabs=${TABS} shown=${shown.tab} />
        <${shown.Tab} path=${path} namespace=${namespace} name=${name} instances=${instances} query=${query} />
      </section>`
    }
    ${dialog}`;
}

/** Shows `Page` if the URL has a valid name. @param {{ kind: string, Page: Function, query: URLSearchParams }} props */
export function Named({ kind, Page, query }) {
  const words = (query.get("name") ?? "").split("/");
  if (words.length !== 3 || words.some((word) => /^\.{0,2}$/.test(word))) {
    return html`<${Notice} tone="bad">“${words.join("/")}” is not a ${kind} name: use tenant/namespace/${kind}.<//>`;
  }
  return html`<${Page} kind=${kind} namespace="${words[0]}/${words[1]}" name=${words[2]} query=${query} />`;
}

/** @param {ViewProps} props */
export const FunctionPage = ({ query }) => html`<${Named} kind="function" Page=${Details} query=${query} />`;
