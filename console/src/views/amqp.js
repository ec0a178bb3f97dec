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
import { Bind, DeclareExchange, DeclareQueue } from "./amqp-declare.js";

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

/** @param {Service} service @param {any} binding */
const unbinding = (service, binding) => ({
  title: "Remove the binding",
  verb: "Unbind",
  isDangerous: true,
  run: async () => void (await callService(service, ["unbind"], {}, "POST", binding)),
  children: html`<p>Messages that only this binding routes from <bdi>${binding.source}</bdi> no longer reach <bdi>${binding.destination}</bdi>.</p>`,
});

/** @param {Service} service @param {ReturnType<typeof useDialog>["open"]} open @returns {Column<any>[]} */
const bindingColumns = (service, open) => [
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
        ? itemLink(destination)
        : html`<span class="dim">exchange</span> <bdi>${destination}</bdi>`,
  },
  {
    title: "Action",
    kind: "number",
    cell: (row) => html`<button onClick=${() => open(FormDialog, unbinding(service, row))}>Unbind</button>`,
  },
];

/** @param {SectionProps} props */
function Queues(props) {
  const page = usePage(props, "queues");
  const { dialog, open } = useDialog(page.reload);
  /** @type {Column<any>[]} */
  const columns = [
    { title: "Queue", kind: "wide", cell: (row) => itemLink(row.name) },
    textColumn("Type", "type", "extra"),
    textColumn("Policy", "policy", "name extra"),
    FEATURE_COLUMN,
    // A stream keeps the messages that were read, so they are no backlog.
    { title: "State", cell: (row) => subscriptionState(row.consumers, isStream(row) ? 0 : row.messagesReady, false) },
    countColumn("Ready", "messagesReady"),
    countColumn("Unacked", "messagesUnacknowledged", "extra"),
  ];
  return html`
    <${Lookup} label="Queue name" name="item">
      <button class="primary" onClick=${() => open(DeclareQueue, props)}>Declare queue…</button>
    <//>
    <${PagedTable} page=${page} columns=${columns} empty="No queues." />
    ${dialog}`;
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
    <header><h2>Bindings</h2><button onClick=${() => open(Bind, { service, queue: name })}>Add binding…</button></header>
    <${Table} columns=${bindingColumns(service, open).filter((one) => one.title !== "Destination")} rows=${queue.bindings} empty="No named exchange routes to it." />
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
function Exchanges(props) {
  const page = usePage(props, "exchanges");
  const { dialog, open } = useDialog(page.reload);
  /** @param {string} name */
  const deletion = (name) => ({
    title: "Delete the exchange",
    verb: "Delete",
    name,
    run: async () => void (await callService(props.service, ["exchanges", name], {}, "DELETE")),
    children: html`<p>Its bindings are lost, and publishing to it fails.</p>`,
  });
  /** @type {Column<any>} */
  const action = {
    title: "Action",
    kind: "number",
    cell: ({ name }) =>
      !name.startsWith("amq.") &&
      html`<button aria-label="Delete ${name}" onClick=${() => open(Confirm, deletion(name))}>Delete</button>`,
  };
  return html`
    <header class="end"><button class="primary" onClick=${() => open(DeclareExchange, props)}>Declare exchange…</button></header>
    <${PagedTable} page=${page} columns=${[...EXCHANGE_COLUMNS, action]} empty="No exchanges." />
    ${dialog}`;
}

/** @param {SectionProps} props */
function Bindings(props) {
  const page = usePage(props, "bindings");
  const { dialog, open } = useDialog(page.reload);
  return html`
    <header class="end"><button class="primary" onClick=${() => open(Bind, props)}>Add binding…</button></header>
    <${PagedTable} page=${page} columns=${bindingColumns(props.service, open)} empty="No bindings." />
    ${dialog}`;
}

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
