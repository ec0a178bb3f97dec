// A namespace's AMQP queues, streams, exchanges, bindings, policies and connections.
/** @import { NamespaceTabProps } from "../lib/types.js" */
/** @import { Service } from "../lib/services.js" */
/** @import { SectionProps } from "../parts/service.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend } from "../lib/route.js";
import { callService } from "../lib/services.js";
import { LoadStatus, subscriptionState, topicLink } from "../parts/bits.js";
import { Confirm, FormDialog, useDialog } from "../parts/dialog.js";
import {
  ItemHead,
  Lookup,
  PagedTable,
  Sections,
  countColumn,
  flags,
  itemLink,
  textColumn,
  usePage,
} from "../parts/service.js";
import { Table } from "../parts/table.js";

const FEATURES = {
  durable: "durable",
  exclusive: "exclusive",
  autoDelete: "auto-delete",
  internal: "internal",
  delayed: "delayed",
};

/** @type {Column<any>} */
const FEATURE_COLUMN = { title: "Features", kind: "extra", cell: (row) => flags(row, FEATURES) };

/** @param {{ type?: string }} queue */
const isStream = (queue) => queue.type === "stream";

/** @param {object} table */
const pairs = (table) =>
  Object.entries(table)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(", ");

/** @param {Service} service @returns {Column<any>[]} */
const bindingColumns = (service) => [
  textColumn("Exchange", "source"),
  {
    title: "Routing key",
    kind: "third name",
    cell: (row) => html`<bdi>${row.routingKey}</bdi> <bdi class="dim">${pairs(row.arguments)}</bdi>`,
  },
  {
    title: "Destination",
    kind: "third name",
    cell: ({ destination, destinationType }) =>
      destinationType === "queue"
        ? itemLink(service, destination)
        : html`<span class="dim">exchange</span> <bdi>${destination}</bdi>`,
  },
];

/** @param {SectionProps} props */
function Queues(props) {
  /** @type {Column<any>[]} */
  const columns = [
    { title: "Queue", kind: "wide", cell: (row) => itemLink(props.service, row.name) },
    textColumn("Type", "type", "extra"),
    textColumn("Policy", "policy", "name extra"),
    FEATURE_COLUMN,
    // A stream keeps the messages that were read, so they are no backlog.
    { title: "State", cell: (row) => subscriptionState(row.consumers, isStream(row) ? 0 : row.messagesReady, false) },
    countColumn("Ready", "messagesReady"),
    countColumn("Unacked", "messagesUnacknowledged", "extra"),
  ];
  return html`
    <${Lookup} label="Queue name" name="item" />
    <${PagedTable} page=${usePage(props, "queues")} columns=${columns} empty="No AMQP client has declared a queue." />`;
}

const CONSUMER_COLUMNS = [
  textColumn("Consumer", "name"),
  textColumn("Selector", "selector", "third name extra"),
  textColumn("Connection", "connection", "extra"),
  countColumn("Prefetch", "prefetch"),
  countColumn("Unacked", "unacknowledged"),
];

/** @param {{ service: Service, name: string }} props */
function Queue({ service, name }) {
  const path = ["queues", name];
  const loaded = useLoad(() => callService(service, path), [service, name], SLOW_POLL_MS);
  const { dialog, open } = useDialog(loaded.reload);
  const queue = loaded.data;
  if (!queue) return html`<${LoadStatus} of=${loaded} />`;
  const purge = {
    title: "Purge the queue",
    verb: "Purge",
    name,
    run: async () =>
      `Purged ${counted((await callService(service, [...path, "messages"], {}, "DELETE")).messages, "message")}.`,
    children: html`<p>Its ready messages are lost. Consumers keep their unacknowledged ones.</p>`,
  };
  const deletion = {
    title: "Delete the queue",
    verb: "Delete",
    name,
    run: () => callService(service, path, {}, "DELETE").then(() => amend({ item: "" })),
    children: html`<p>Its messages and bindings are lost, and its consumers are cancelled.</p>`,
  };
  const facts = {
    Type: queue.type,
    [isStream(queue) ? "Retained" : "Ready"]: count(queue.messagesReady),
    Unacked: count(queue.messagesUnacknowledged),
    Topic: topicLink(`persistent://${service.namespace}/${queue.topic}`, true),
    Features: flags(queue, FEATURES),
    Arguments: pairs(queue.arguments),
    Policy: queue.policy && `${queue.policy}: ${pairs(queue.policyDefinition)}`,
    "In effect": queue.policy && pairs(queue.effectiveArguments ?? {}),
    Selector: queue.selector,
  };
  return html`
    <${ItemHead} name=${name} facts=${facts} explanation=${queue.explanation}>
      <button onClick=${() => open(Confirm, purge)}>Purge queue</button>
      <button onClick=${() => open(Confirm, deletion)}>Delete queue</button>
    <//>
    <${LoadStatus} of=${loaded} />
    ${queue.consumers > 0 && html`<${Table} columns=${CONSUMER_COLUMNS} rows=${queue.consumerDetails} />`}
    <header><h2>Bindings</h2></header>
    <${Table} columns=${bindingColumns(service).slice(0, 2)} rows=${queue.bindings} empty="No named exchange routes to it." />
    ${dialog}`;
}

const EXCHANGE_COLUMNS = [
  textColumn("Exchange", "name"),
  textColumn("Alternate exchange", "alternateExchange", "third name extra"),
  textColumn("Type", "type", ""),
  textColumn("Policy", "policy", "name extra"),
  FEATURE_COLUMN,
  countColumn("Bindings", "bindings"),
];

/** @param {SectionProps} props */
const Exchanges = (props) =>
  html`<${PagedTable} page=${usePage(props, "exchanges")} columns=${EXCHANGE_COLUMNS} empty="No exchanges." />`;

/** @param {SectionProps} props */
const Bindings = (props) =>
  html`<${PagedTable} page=${usePage(props, "bindings")} columns=${bindingColumns(props.service)} empty="No bindings." />`;

/** @type {Column<any>[]} */
const POLICY_COLUMNS = [
  textColumn("Policy", "name", "name"),
  textColumn("Pattern", "pattern", "name"),
  textColumn("Applies to", "apply-to", "extra"),
  textColumn("Priority", "priority", "number extra"),
  { title: "Definition", kind: "third name", cell: (row) => html`<bdi>${pairs(row.definition)}</bdi>` },
];

/** @param {SectionProps} props */
const Policies = (props) =>
  html`<${PagedTable} page=${usePage(props, "policies")} columns=${POLICY_COLUMNS} empty="No policies. Add one with meridian admin amqp set-policy." />`;

/** @param {SectionProps} props */
function Connections(props) {
  const page = usePage(props, "connections");
  const { dialog, open } = useDialog(page.reload);
  /** @param {{ id: string, peer: string }} connection */
  const closing = ({ id, peer }) => ({
    title: "Close the connection",
    verb: "Disconnect",
    isDangerous: true,
    run: async () => void (await callService(props.service, ["connections", id], {}, "DELETE")),
    children: html`<p>The unacknowledged messages of ${peer} are requeued, and its exclusive queues are deleted.</p>`,
  });
  /** @type {Column<any>[]} */
  const columns = [
    textColumn("Id", "id", "extra"),
    textColumn("Address", "peer", ""),
    textColumn("Name", "name"),
    textColumn("Role", "role", "third name extra"),
    { title: "Protocol", kind: "extra", cell: (row) => `${row.protocol}${row.tls ? ", TLS" : ""}` },
    {
      title: "Action",
      cell: (row) => html`<button onClick=${() => open(FormDialog, closing(row))}>Disconnect</button>`,
    },
  ];
  return html`<${PagedTable} page=${page} columns=${columns} empty="No AMQP client is connected." />${dialog}`;
}

const SECTIONS = [
  { section: "", title: "Queues", total: "queues", View: Queues },
  { section: "exchanges", title: "Exchanges", total: "exchanges", View: Exchanges },
  { section: "bindings", title: "Bindings", total: "bindings", View: Bindings },
  { section: "policies", title: "Policies", total: "policies", View: Policies },
  { section: "connections", title: "Connections", total: "connections", View: Connections },
];

/** @param {NamespaceTabProps} props */
export const Amqp = ({ namespace, query }) =>
  html`<${Sections} service=${{ protocol: "amqp", namespace }} query=${query} sections=${SECTIONS} Item=${Queue} />`;
