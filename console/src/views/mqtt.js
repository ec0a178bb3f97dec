// A namespace's MQTT sessions, subscriptions, retained messages, permissions and shards.
/** @import { NamespaceTabProps } from "../lib/types.js" */
/** @import { Service } from "../lib/services.js" */
/** @import { SectionProps } from "../parts/service.js" */
/** @import { Column } from "../parts/table.js" */
import { count, counted, size, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend } from "../lib/route.js";
import { callService } from "../lib/services.js";
import { LoadStatus, state } from "../parts/bits.js";
import { Confirm, useDialog } from "../parts/dialog.js";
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

/** @param {{ connected: boolean }} session */
const stateOf = (session) => (session.connected ? state("good", "Connected") : state("idle", "Offline"));

/** @param {{ members: number, connected: number } | null} group */
const sharing = (group) =>
  group && `Shared: ${count(group.connected)} of ${counted(group.members, "member")} connected`;

/** @param {SectionProps} props */
function Sessions(props) {
  /** @type {Column<any>[]} */
  const columns = [
    { title: "Client id", kind: "third", cell: (row) => itemLink(row.clientId) },
    textColumn("Role", "role", "third name extra"),
    { title: "State", cell: stateOf },
    countColumn("Subscriptions", "subscriptionCount", "extra"),
    countColumn("Queued", "queuedMessages"),
    countColumn("In flight", "inFlight", "extra"),
    countColumn("Dropped", "dropped", "extra"),
  ];
  return html`
    <${Lookup} label="Client id" name="item" />
    <${PagedTable} page=${usePage(props, "sessions")} columns=${columns} empty="No MQTT client has a session." />`;
}

/** @type {Column<any>[]} */
const SUBSCRIPTION_COLUMNS = [
  textColumn("Subscription", "filter"),
  {
    title: "Options",
    kind: "third extra",
    cell: (row) => sharing(row.group) ?? flags(row, { noLocal: "no local", retainAsPublished: "retain as published" }),
  },
  countColumn("QoS", "qos"),
];

/** @param {{ service: Service, name: string }} props */
function Session({ service, name }) {
  const loaded = useLoad(() => callService(service, ["sessions", name]), [service, name], SLOW_POLL_MS);
  const { dialog, open } = useDialog(loaded.reload);
  const session = loaded.data;
  if (!session) return html`<${LoadStatus} of=${loaded} />`;
  const deletion = {
    title: "Delete the session",
    verb: "Delete",
    name,
    run: () => callService(service, ["sessions", name], {}, "DELETE").then(() => amend({ item: "" })),
    children: html`<p>The client is disconnected. Its subscriptions and queued messages are lost.</p>`,
  };
  const expiry = session.expirySeconds === null ? "never" : `after ${span(session.expirySeconds * 1000)} offline`;
  const facts = {
    State: stateOf(session),
    Role: session.role,
    Address: session.peer,
    Version: session.version,
    Expires: session.persistent ? expiry : "with its connection",
    Queued: count(session.queuedMessages),
    "In flight": count(session.inFlight),
    Will: session.will?.topic,
  };
  return html`
    <${ItemHead} name=${name} facts=${facts} explanation=${session.explanation}>
      <button onClick=${() => open(Confirm, deletion)}>Delete session</button>
    <//>
    <${LoadStatus} of=${loaded} />
    <${Table} columns=${SUBSCRIPTION_COLUMNS} rows=${session.subscriptions} empty="No subscriptions." />
    ${dialog}`;
}

/** @param {SectionProps & { topic: string }} props */
function Matches({ topic, ...props }) {
  /** @type {Column<any>[]} */
  const columns = [
    {
      title: "Client id",
      kind: "third",
      cell: (row) => (row.clientId ? itemLink(row.clientId) : sharing(row.group)),
    },
    textColumn("Filter", "filter"),
    countColumn("QoS", "qos"),
  ];
  return html`<${PagedTable} page=${usePage(props, "match", { topic })} columns=${columns} empty="No subscription matches." />`;
}

/** @param {SectionProps} props */
function Subscriptions(props) {
  const topic = props.query.get("topic") ?? "";
  return html`
    <${Lookup} label="Topic name" name="topic" value=${topic} />
    ${topic ? html`<${Matches} ...${props} topic=${topic} />` : html`<p class="empty">Enter a topic name to see its subscribers.</p>`}`;
}

/** @param {Service} service @param {string} filter */
async function deleteRetained(service, filter) {
  let deleted = 0;
  for (let after = ""; after !== null;) {
    const page = await callService(service, ["retained"], { filter, after }, "DELETE");
    deleted += page.deleted;
    after = page.next;
  }
  return `Deleted ${counted(deleted, "retained message")}.`;
}

/** @type {Column<any>[]} */
const RETAINED_COLUMNS = [
  textColumn("Topic", "topic"),
  {
    title: "Payload",
    kind: "third name",
    cell: (row) => html`<bdi>${row.payload ?? `Base64: ${row.payloadBase64}`}</bdi>`,
  },
  countColumn("QoS", "qos", "extra"),
  { title: "Size", kind: "number extra", cell: (row) => size(row.bytes) },
];

/** @param {SectionProps} props */
function Retained(props) {
  const filter = props.query.get("filter") || "#";
  const page = usePage(props, "retained", { filter });
  const { dialog, open } = useDialog(page.reload);
  const deletion = {
    title: "Delete retained messages",
    verb: "Delete",
    name: filter,
    run: () => deleteRetained(props.service, filter),
    children: html`<p>Every retained message that matches the filter is deleted, also on other pages.</p>`,
  };
  return html`
    <${Lookup} label="Topic filter" name="filter" value=${filter}>
      <button disabled=${!page.data?.items.length} onClick=${() => open(Confirm, deletion)}>Delete matching</button>
    <//>
    <${PagedTable} page=${page} columns=${RETAINED_COLUMNS} empty="No retained message matches." />
    ${dialog}`;
}

/** @param {SectionProps} props */
function Permissions(props) {
  /** @type {Column<any>[]} */
  const columns = [
    textColumn("Role", "role"),
    textColumn("Filter", "filter"),
    { title: "Actions", cell: (row) => row.actions.join(", ") },
  ];
  const empty = "No role has a permission by topic filter. Grant one with meridian admin mqtt grant-permission.";
  return html`<${PagedTable} page=${usePage(props, "permissions")} columns=${columns} empty=${empty} />`;
}

/** @type {Column<any>[]} */
const SHARD_COLUMNS = [
  textColumn("Shard", "index", ""),
  textColumn("Node", "node", ""),
  { title: "State", kind: "third", cell: (row) => (row.error ? state("bad", row.error) : state("good", "Running")) },
  countColumn("Connections", "connections"),
];

/** @param {SectionProps} props */
function Shards({ service }) {
  const loaded = useLoad(() => callService(service, []), [service], SLOW_POLL_MS);
  const empty = loaded.data?.explanation
    ? "One shard serves all clients. Add more with meridian admin mqtt set-shards."
    : "The service starts with its first client.";
  return html`
    <${LoadStatus} of=${loaded} />
    ${loaded.data && html`<${Table} columns=${SHARD_COLUMNS} rows=${loaded.data.shards ?? []} empty=${empty} />`}`;
}

const SECTIONS = [
  { section: "", title: "Sessions", total: "sessions", View: Sessions },
  { section: "subscriptions", title: "Subscribers", View: Subscriptions },
  { section: "retained", title: "Retained", total: "retainedMessages", View: Retained },
  { section: "permissions", title: "Filter permissions", View: Permissions },
  { section: "shards", title: "Shards", View: Shards },
];

/** @param {NamespaceTabProps} props */
export const Mqtt = ({ namespace, query }) =>
  html`<${Sections} service=${{ protocol: "mqtt", namespace }} query=${query} sections=${SECTIONS} Item=${Session} />`;
