// One topic. Unlike the lists this asks the topic itself, which is loaded for it.
/** @import { Consumer, Ledger, Producer, Stats, TabProps, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useEffect, useState } from "preact/hooks";
import { ask } from "../lib/api.js";
import { ago, count, counted, rate, size, span } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { LIVE_MS, useLoad } from "../lib/load.js";
import { splitTopic, topicPath, wholeTopic } from "../lib/names.js";
import { link } from "../lib/route.js";
import { Heading, Notice, Tabs, Tile, Trouble, state } from "../parts/bits.js";
import { Table } from "../parts/table.js";
import { Messages } from "./messages.js";
import { TopicPermissions } from "./permissions.js";
import { TopicPolicies } from "./policies.js";
import { PublishButton } from "./publish.js";
import { RedriveButton } from "./redrive.js";
import { SchemaTab } from "./schema.js";
import { Subscriptions } from "./subscriptions.js";
import { LiveTail } from "./tail.js";
import { useFavourites } from "./topics.js";

/** Each partition is asked for its stats, so a topic with many is asked less often. */
const EACH_PARTITION_MS = 20;

/** @type {Column<Producer | Consumer>[]} */
const CLIENT = [
  { title: "Address", kind: "extra", cell: (row) => row.address.replace(/^\//, "") },
  { title: "Client", kind: "extra name", cell: (row) => row.clientVersion },
  { title: "Connected", kind: "extra", cell: (row) => ago(Date.parse(row.connectedSince)) },
];

/** @type {Column<Producer>[]} */
const PRODUCERS = [
  { title: "Producer", kind: "wide", cell: (row) => row.producerName },
  { title: "In/s", kind: "number", cell: (row) => rate(row.msgRateIn) },
  { title: "Bytes/s", kind: "number", cell: (row) => size(row.msgThroughputIn) },
  { title: "Access", kind: "extra", cell: (row) => row.accessMode },
  ...CLIENT,
];

/** @type {Column<Consumer & { subscription: string }>[]} */
const CONSUMERS = [
  {
    title: "Consumer",
    kind: "wide",
    cell: (row) => html`${row.consumerName} ${row.blockedConsumerOnUnackedMsgs && state("warn", "too many unacked")}`,
  },
  { title: "Subscription", kind: "name", cell: (row) => row.subscription },
  { title: "Out/s", kind: "number", cell: (row) => rate(row.msgRateOut) },
  { title: "Unacked", kind: "number", cell: (row) => count(row.unackedMessages) },
  { title: "Permits", kind: "number extra", cell: (row) => count(row.availablePermits) },
  { title: "Last ack", kind: "extra", cell: (row) => ago(row.lastAckedTimestamp) },
  ...CLIENT,
];

/** @param {Ledger} ledger @param {RegExp} pattern */
const told = (ledger, pattern) => pattern.exec(ledger.metadata ?? "")?.[1] ?? "";

/** @type {Column<Ledger>[]} */
const LEDGERS = [
  { title: "Ledger", cell: (row) => row.ledgerId },
  { title: "State", cell: (row) => told(row, /state=(\w+)/).toLowerCase() },
  {
    title: "Copies",
    kind: "wide",
    cell: (row) =>
      row.underReplicated ? state("warn", "a node with a copy is down") : told(row, /writeQuorumSize=(\d+)/),
  },
  {
    title: "Nodes",
    cell: (row) =>
      [
        ...new Set(
          row.metadata
            ?.match(/\[.*?\]/g)
            ?.join()
            .match(/\d+/g),
        ),
      ].join(", "),
  },
  { title: "Begun", kind: "extra", cell: (row) => row.metadata && ago(Number(told(row, /ctime=(\d+)/))) },
  { title: "Entries", kind: "number", cell: (row) => count(row.entries) },
  { title: "Size", kind: "number", cell: (row) => size(row.size) },
];

/** @param {Stats} stats */
const consumersOf = (stats) =>
  Object.entries(stats.subscriptions).flatMap(([subscription, one]) =>
    one.consumers.map((consumer) => ({ ...consumer, subscription })),
  );

/** @param {TabProps} props */
const Producers = ({ stats }) =>
  html`<${Table} columns=${PRODUCERS} rows=${stats.publishers} empty="No producer is connected." />`;

/** @param {TabProps} props */
const Consumers = ({ stats }) =>
  html`<${Table} columns=${CONSUMERS} rows=${consumersOf(stats)} empty="No consumer is connected." />`;

/** @param {TabProps} props */
function Ledgers({ parts: [topic] }) {
  const log = useLoad(() => ask(`admin/v2/${topicPath(topic)}/internalStats?metadata=true`), [topic]);
  /** The one that is written says nothing of itself. @param {Ledger} one @param {number} at */
  const filled = (one, at) =>
    at || one.entries > 0 ? one : { ...one, entries: log.data.currentLedgerEntries, size: log.data.currentLedgerSize };
  return html`<${Trouble} of=${log} />
    ${log.data && html`<${Table} columns=${LEDGERS} rows=${log.data.ledgers.toReversed().map(filled)} empty="Nothing was stored yet." />`}`;
}

/** @type {{ tab: string, title: string, Tab: Function, count?: (stats: Stats) => number, persistentOnly?: boolean, adminOnly?: boolean }[]} */
const TABS = [
  { tab: "", title: "Subscriptions", Tab: Subscriptions, count: (stats) => Object.keys(stats.subscriptions).length },
  { tab: "producers", title: "Producers", Tab: Producers, count: (stats) => stats.publishers.length },
  { tab: "consumers", title: "Consumers", Tab: Consumers, count: (stats) => consumersOf(stats).length },
  { tab: "messages", title: "Messages", Tab: Messages, persistentOnly: true },
  { tab: "tail", title: "Live tail", Tab: LiveTail },
  { tab: "schema", title: "Schema", Tab: SchemaTab },
  { tab: "policies", title: "Policies", Tab: TopicPolicies, adminOnly: true },
  { tab: "permissions", title: "Permissions", Tab: TopicPermissions, adminOnly: true },
  { tab: "ledgers", title: "Ledgers", Tab: Ledgers, persistentOnly: true },
];

/** @param {string} topic */
async function load(topic) {
  const whole = wholeTopic(topic);
  const asked = ask(`admin/v2/${topicPath(whole)}/partitions`);
  const { partitions } = await (whole === topic ? asked : asked.catch(() => ({ partitions: 0 })));
  const all = Array.from({ length: partitions }, (_, index) => `${whole}-partition-${index}`);
  const isSum = partitions > 0 && whole === topic;
  /** @type {Stats} */
  const stats = await ask(`admin/v2/${topicPath(topic)}/${isSum ? "partitioned-stats?perPartition=false" : "stats"}`);
  return { stats, all, parts: isSum ? all : [topic] };
}

/** @param {{ stats: Stats }} props */
function Tiles({ stats }) {
  const backlog = Object.values(stats.subscriptions).reduce((sum, one) => sum + one.msgBacklog, 0);
  const age = stats.oldestBacklogMessageAgeSeconds;
  return html`
    <div class="tiles">
      <${Tile} label="In" value="${rate(stats.msgRateIn)}/s" about="${size(stats.msgThroughputIn)}/s" />
      <${Tile} label="Out" value="${rate(stats.msgRateOut)}/s" about="${size(stats.msgThroughputOut)}/s" />
      <${Tile} label="Backlog" value=${count(backlog)} about=${age > 0 && `the oldest for ${span(age * 1_000)}`} />
      <${Tile} label="Stored" value=${size(stats.storageSize ?? 0)} />
      ${Object.entries(stats.replication).map(
        ([name, one]) => html`
        <${Tile} label="Waits for ${name}" value=${count(one.replicationBacklog ?? 0)} about=${one.connected ? "connected" : state("bad", "not connected")} />`,
      )}
    </div>`;
}

/** @param {ViewProps} props */
export function Topic({ caller, query }) {
  const name = splitTopic(query.get("name") ?? "");
  const topic = name?.full ?? query.get("name") ?? "";
  const { star } = useFavourites(caller);
  const [everyMs, setEveryMs] = useState(LIVE_MS);
  const loaded = useLoad(() => load(topic), [topic], everyMs);
  const partCount = loaded.data?.parts.length ?? 0;
  useEffect(() => setEveryMs(Math.max(LIVE_MS, partCount * EACH_PARTITION_MS)), [partCount]);
  const isAdmin = caller.isOperator || caller.tenants.includes(name?.tenant ?? "");
  const tabs = TABS.filter(
    (one) => (isAdmin || !one.adminOnly) && (name?.domain === "persistent" || !one.persistentOnly),
  );
  const shown = tabs.find((one) => one.tab === query.get("tab")) ?? tabs[0];
  const { stats, all = [], parts = [] } = loaded.data ?? {};
  const props = { topic, parts, stats, query, reload: loaded.reload };
  const toPart = withValue((name) => (location.hash = link("topic", { name, tab: shown.tab })));
  const namespace = name && `${name.tenant}/${name.namespace}`;
  return html`
    <${Heading} title=${html`<bdi>${name?.local ?? topic}</bdi>`}
      about=${namespace && html`${name?.domain} topic in <a href=${link("namespace", { name: namespace })}>${namespace}</a>`}>
      ${name && star(all.length ? wholeTopic(topic) : topic)}
      ${
        all.length > 0 &&
        html`
        <select aria-label="Partition" value=${topic} onChange=${toPart}>
          <option value=${wholeTopic(topic)}>All ${counted(all.length, "partition")}</option>
          ${all.map((part, index) => html`<option value=${part}>Partition ${index}</option>`)}
        </select>`
      }
      ${stats && /-DLQ$|dead/i.test(wholeTopic(name?.local ?? "")) && html`<${RedriveButton} ...${props} />`}
      ${stats && html`<${PublishButton} ...${props} />`}
    <//>
    <${Trouble} of=${loaded} />
    ${
      stats &&
      html`
      ${stats.publishingHeld && html`<${Notice} tone="warn">${stats.publishingHeld}<//>`}
      <${Tiles} stats=${stats} />
      <section class="panel">
        <${Tabs} label="Topic sections" view="topic" name=${topic} shown=${shown.tab}
          tabs=${tabs.map((one) => ({ ...one, badge: one.count && count(one.count(stats)) }))} />
        ${shown.Tab === Ledgers && parts.length > 1 && html`<${Notice} tone="idle">This is partition 0; choose another above.<//>`}
        <${shown.Tab} ...${props} />
      </section>`
    }`;
}
