// A namespace's sources and sinks, and the page of one.
/** @import { FunctionException, FunctionRow, NamespaceTabProps, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { request } from "../lib/api.js";
import { ago, count, rate } from "../lib/format.js";
import { componentOf, componentPath, listConnectors } from "../lib/functions.js";
import { html } from "../lib/html.js";
import { FAST_POLL_MS, useLoad } from "../lib/load.js";
import { nameOrder } from "../lib/names.js";
import { link } from "../lib/route.js";
import { Heading, LoadStatus, Tabs, Tile, state, topicLink } from "../parts/bits.js";
import { Confirm, useDialog } from "../parts/dialog.js";
import { TITLES, functionLink, lagText, statusOf } from "../parts/graph.js";
import { Table } from "../parts/table.js";
import { Control, Lines, Named, PLACEMENT, Settings, ownedBy, ownerNotice } from "./function.js";
import { problem } from "./functions.js";

/** Pulsar names the fields of a status differently for sources and sinks. @typedef {{ instanceId: number, status: any }} Instance */
/** @typedef {{ kind: "source" | "sink", path: string, instances: Instance[] }} TabProps */

/** @param {FunctionRow} row */
function topicsOf({ output, inputs, patterns }) {
  const all = [...(output ? [output] : inputs).map((topic) => topicLink(topic, true)), ...patterns];
  return html`${all[0]}${all.length > 1 && ` and ${count(all.length - 1)} more`}`;
}

/** @param {NamespaceTabProps} props */
export function Connectors({ namespace }) {
  const loaded = useLoad(() => listConnectors(namespace), [namespace], FAST_POLL_MS);
  const rows = loaded.data?.toSorted(nameOrder);
  /** @type {Column<FunctionRow>[]} */
  const columns = [
    { title: "Connector", kind: "wide", cell: (row) => functionLink(namespace, row) },
    { title: "Type", kind: "extra", cell: (row) => `${row.type} ${componentOf(row)}` },
    { title: "Topic", kind: "name extra", cell: topicsOf },
    { title: "State", cell: (row) => state(...statusOf(row)) },
    { title: "Messages/s", kind: "number extra", cell: (row) => rate(row.rate) },
    { title: "Lag", kind: "number", cell: lagText },
    { title: "Errors", kind: "number", cell: (row) => count(row.failed) },
  ];
  const empty = html`No connectors yet. Deploy one with <code>meridian admin sources create</code> or <code>sinks create</code>.`;
  return html`
    <${LoadStatus} of=${loaded} />
    ${rows && html`<${Table} columns=${columns} rows=${rows} empty=${empty} />`}
    ${rows?.map((row) => problem(namespace, row))}`;
}

/** @param {Instance} instance @returns {number} */
const written = ({ status }) => status.numWritten ?? status.numWrittenToSink;

/** @type {Column<Instance>[]} */
const INSTANCES = [
  ...PLACEMENT,
  { title: "Activity", kind: "name extra", cell: (row) => row.status.activity },
  { title: "Written", kind: "number", cell: (row) => count(written(row)) },
  { title: "Lag", kind: "number", cell: (row) => lagText(row.status) },
  { title: "Restarts", kind: "number extra", cell: (row) => count(row.status.numRestarts) },
  { title: "Last message", kind: "number extra", cell: (row) => ago(row.status.lastReceivedTime) },
];

/** @param {TabProps} props */
const Instances = ({ instances }) => html`<${Table} columns=${INSTANCES} rows=${instances} empty="No instances." />`;

/** @param {TabProps} props */
function Errors({ kind, instances }) {
  const lines = instances.flatMap(({ instanceId, status }) =>
    [TITLES[kind], "System"].flatMap((level) => {
      /** @type {FunctionException[]} */
      const all = status[`latest${level}Exceptions`] ?? [];
      return all.map((one) => ({ instanceId, level, time: one.timestampMs, text: one.exceptionString }));
    }),
  );
  return html`<${Lines} lines=${lines} levelTitle="Origin" empty="No recent errors." />`;
}

/** @param {TabProps} props */
const Positions = ({ path }) => html`<${Settings} path="${path}/positions" />`;

const TABS = [
  { tab: "", title: "Instances", Tab: Instances },
  { tab: "errors", title: "Errors", Tab: Errors },
  { tab: "positions", title: "Positions", Tab: Positions },
  { tab: "settings", title: "Settings", Tab: Settings },
];

const CONTROLS = [
  { verb: "Start", effect: "Stopped instances continue from their positions." },
  { verb: "Stop", effect: "All instances stop. Unread data accumulates, and a webhook refuses requests." },
  { verb: "Restart", effect: "All instances reconnect, and continue from their positions." },
];

/** @param {{ kind: string, path: string, name: string, list: string, onClose: () => void }} props */
function Delete({ kind, path, name, list, onClose }) {
  const run = () => request(path, { method: "DELETE" }).then(() => location.replace(list));
  return html`
    <${Confirm} title="Delete the ${kind}" verb="Delete" name=${name} run=${run} onClose=${onClose}>
      <p>Its settings and positions are deleted in every region. Its topics stay.</p>
    <//>`;
}

/** @param {{ instances: Instance[], guarantee: string }} props */
function Totals({ instances, guarantee }) {
  const total = (/** @type {(one: Instance) => number} */ valueOf) =>
    count(instances.reduce((sum, one) => sum + valueOf(one), 0));
  return html`
    <div class="tiles">
      <${Tile} label="Running" value="${total((one) => Number(one.status.running))} of ${instances.length}" />
      <${Tile} label="Written" value=${total(written)} />
      <${Tile} label="Dead letters" value=${total((one) => one.status.numDeadLetters)} />
      <${Tile} label="Guarantee" value=${guarantee === "EFFECTIVELY_ONCE" ? "Exactly once" : "At least once"} />
    </div>`;
}

/** @param {{ kind: TabProps["kind"], namespace: string, name: string, query: URLSearchParams }} props */
function Details({ kind, namespace, name, query }) {
  const [path, list] = [
    componentPath(kind, namespace, name),
    link("namespace", { name: namespace, tab: "connectors" }),
  ];
  const status = useLoad(() => request(`${path}/status`), [path], FAST_POLL_MS);
  const { dialog, open } = useDialog(status.reload);
  const tabs = TABS.filter((one) => kind === "source" || one.Tab !== Positions);
  const shown = tabs.find((one) => one.tab === query.get("tab")) ?? tabs[0];
  return html`
    <${Heading} title=${name} about=${html`${TITLES[kind]} in <a href=${list}>${namespace}</a>${ownedBy(status.data)}`}>
      ${CONTROLS.map((one) => html`<button disabled=${!status.data} onClick=${() => open(Control, { path, name, ...one })}>${one.verb}…</button>`)}
      <button disabled=${!status.data} onClick=${() => open(Delete, { kind, path, name, list })}>Delete…</button>
    <//>
    <${LoadStatus} of=${status} />
    ${ownerNotice(status.data)}
    ${
      status.data &&
      html`
      <${Totals} ...${status.data} />
      <section class="panel">
        <${Tabs} label="Connector sections" view=${kind} name="${namespace}/${name}" tabs=${tabs} shown=${shown.tab} />
        <${shown.Tab} kind=${kind} path=${path} instances=${status.data.instances} />
      </section>`
    }
    ${dialog}`;
}

/** @param {ViewProps} props */
export const SourcePage = ({ query }) => html`<${Named} kind="source" Page=${Details} query=${query} />`;

/** @param {ViewProps} props */
export const SinkPage = ({ query }) => html`<${Named} kind="sink" Page=${Details} query=${query} />`;
