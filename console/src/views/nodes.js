// The nodes of the region, their disks, and ledger replication.
/** @import { Disk, Use } from "../lib/types.js" */
/** @import { NodeRow } from "../lib/region.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted, rate, size } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import * as region from "../lib/region.js";
import { Heading, Panel, LoadStatus, gauge, state } from "../parts/bits.js";
import { Table } from "../parts/table.js";

/** @param {Use | undefined} use @param {(value: number) => string} format */
const used = (use, format) =>
  use?.limit ? gauge(use.usage, use.limit, `${format(use.usage)} of ${format(use.limit)}`) : "";

/** @param {NodeRow} row */
const shardsOf = ({ shards }) =>
  shards?.length ? ` on ${shards.filter((shard) => shard.bundles).length} of ${shards.length} shards` : "";

/** @param {NodeRow} row */
function stateOf(row) {
  if (!row.up) return state("bad", row.replacedBy ? `Replaced by ${row.replacedBy}` : "Down");
  if (row.leaving) return state("warn", "Leaving the region");
  if (row.draining) return state("warn", "Draining");
  if (row.awaitsStop) return state("warn", "Waiting to stop");
  if (row.notReady) return html`${state("warn", "Not ready")} <span class="dim extra">because ${row.notReady}</span>`;
  return state("good", "Up");
}

/** @type {Column<NodeRow>[]} */
const NODES = [
  {
    title: "Node",
    cell: (row) =>
      html`<strong>${row.id}</strong> <span class="dim extra">${row.httpUrl.replace(/^\w+:\/\//, "")}</span> ${row.zone && html`<span class="tag">${row.zone}</span>`} ${row.role && row.role !== "all" && html`<span class="tag">${row.role}</span>`}`,
  },
  { title: "State", cell: stateOf },
  { title: "Raft role", kind: "extra", cell: (row) => (row.metadata === "none" ? "" : row.metadata) },
  { title: "Disk", cell: (row) => used(row.health?.disk, size) },
  { title: "Memory", kind: "extra", cell: (row) => used(row.health?.memory, size) },
  { title: "CPU cores", kind: "extra", cell: (row) => used(row.health?.cpu, rate) },
  { title: "Bundles", kind: "number extra", cell: (row) => count(row.bundles) + shardsOf(row) },
  { title: "Topics", kind: "number extra", cell: (row) => row.health && count(row.health.topics) },
  { title: "Connections", kind: "number extra", cell: (row) => row.health && count(row.health.connections) },
  { title: "Version", kind: "extra", cell: (row) => row.health?.version },
];

/** @type {Column<Disk & { node: number }>[]} */
const DISKS = [
  { title: "Node", cell: (disk) => html`<strong>${disk.node}</strong>` },
  { title: "Directory", kind: "wide", cell: (disk) => disk.path },
  { title: "ID", kind: "extra", cell: (disk) => disk.id },
  {
    title: "State",
    cell: (disk) =>
      ({ online: state("good", "Online"), full: state("warn", "Full"), failed: state("bad", "Failed") })[disk.state],
  },
  { title: "Space", cell: (disk) => used({ usage: disk.sizeBytes - disk.freeBytes, limit: disk.sizeBytes }, size) },
  { title: "Ledgers", kind: "number extra", cell: (disk) => count(disk.ledgers) },
];

/** Counter, its tone when above zero, and its label. @type {[string, import("../parts/bits.js").Tone, string][]} */
const LEDGERS = [
  ["underReplicated", "warn", "Under-replicated ledgers"],
  ["entriesBelowAckQuorum", "bad", "Entries with fewer replicas than the ack quorum"],
  ["withoutCopies", "bad", "Ledgers with entries that have no replica"],
  ["inLimbo", "warn", "Ledgers in limbo (a node may be missing entries)"],
  ["failedRepairs", "warn", "Failed repairs since the nodes started"],
  ["repaired", "good", "Ledgers repaired since the nodes started"],
];

export function Nodes() {
  const nodes = useLoad(region.nodes, [], SLOW_POLL_MS);
  const { rows, ledgers } = nodes.data ?? {};
  const disks = (rows ?? []).flatMap((row) => (row.health?.disks ?? []).map((disk) => ({ ...disk, node: row.id })));
  /** @type {Column<(typeof LEDGERS)[number]>[]} */
  const columns = [
    { title: "Metric", kind: "wide", cell: ([, , label]) => label },
    {
      title: "Count",
      kind: "number",
      cell: ([key, tone]) => (ledgers?.(key) ? state(tone, count(ledgers(key))) : "0"),
    },
  ];
  return html`
    <${Heading} title="Nodes" about=${rows && `${rows.filter((row) => row.up).length} of ${counted(rows.length, "node")} up`} />
    <${LoadStatus} of=${nodes} />
    ${
      rows &&
      html`
      <${Panel} title="Nodes and disks"><${Table} columns=${NODES} rows=${rows} /><//>
      ${disks.some((disk) => disk.id) && html`<${Panel} title="Log directories"><${Table} columns=${DISKS} rows=${disks} /><//>`}
      <${Panel} title="Ledgers">
        <${Table} columns=${columns} rows=${LEDGERS} />
        <footer><span class="dim">A topic's Ledgers tab lists its ledgers and the nodes that store them.</span></footer>
      <//>`
    }`;
}
