// The groups of a namespace's Kafka consumers, and one group's partitions and members.
/** @import { NamespaceTabProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { request } from "../lib/api.js";
import { ago, count, counted } from "../lib/format.js";
import { html, withValue } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { scopePath } from "../lib/names.js";
import { amend, within } from "../lib/route.js";
import { LoadStatus, Notice, Search, state, topicLink } from "../parts/bits.js";
import { Confirm, useDialog } from "../parts/dialog.js";
import { Table } from "../parts/table.js";

/**
 * @typedef {{ topic: string, partition: number, offset: number | null, endOffset: number | null, lag: number | null,
 *   committedAt: number | null, memberId: string | null, error: string | null }} Partition
 * @typedef {{ memberId: string, clientId: string, clientHost: string, assignment: Record<string, number[]> }} Member
 * @typedef {{ name: string, type: string, state: string, memberCount: number, lag: number | null, members: Member[],
 *   partitions: Partition[] }} Group
 * @typedef {{ path: string, group: Group, onClose: () => void }} ActionProps
 */

/** @param {string} namespace */
const groupsPath = (namespace) => `admin/v2/kafka${scopePath(namespace)}/groups`;

/** @param {number | null} value */
const known = (value) => (value === null ? html`<span class="dim">–</span>` : count(value));

/** @param {Group} group */
const topicsOf = (group) => [...new Set(group.partitions.map((row) => row.topic))];

/** @param {Group} group */
function stateOf(group) {
  if (group.state === "Empty") return state(group.lag ? "warn" : "idle", "No members");
  return group.state === "Stable" ? state("good", "Stable") : state("warn", "Rebalancing");
}

/** @param {string} namespace */
async function loadGroups(namespace) {
  /** @type {Group[]} */
  const groups = [];
  for (let after = ""; after !== null;) {
    const page = await request(`${groupsPath(namespace)}?after=${encodeURIComponent(after)}`);
    groups.push(...page.groups);
    after = page.next;
  }
  return groups.sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0));
}

/** @param {{ namespace: string, search: string }} props */
function GroupList({ namespace, search }) {
  const loaded = useLoad(() => loadGroups(namespace), [namespace], SLOW_POLL_MS);
  const rows = loaded.data?.filter((group) => group.name.toLowerCase().includes(search.toLowerCase()));
  /** @type {Column<Group>[]} */
  const columns = [
    {
      title: "Group",
      kind: "half",
      cell: ({ name }) => html`<a class="name" href=${within({ group: name })}><bdi>${name}</bdi></a>`,
    },
    { title: "Topics", kind: "half name extra", cell: (group) => topicsOf(group).join(", ") },
    { title: "Type", kind: "extra", cell: (group) => group.type },
    { title: "State", cell: stateOf },
    { title: "Members", kind: "number extra", cell: (group) => count(group.memberCount) },
    { title: "Lag", kind: "number", cell: (group) => known(group.lag) },
  ];
  const empty = search ? "No group matches." : "No Kafka consumer has used a group in this namespace.";
  return html`
    <header><div class="tools"><${Search} label="Search groups" value=${search} /></div></header>
    <${LoadStatus} of=${loaded} />
    ${rows && html`<${Table} columns=${columns} rows=${rows} id=${(/** @type {Group} */ group) => group.name} empty=${empty} />`}`;
}

/** @param {ActionProps} props */
function Reset({ path, group, onClose }) {
  const [how, setHow] = useState("toTime");
  /** @param {FormData} fields */
  const run = async (fields) => {
    const target = how === "toTime" ? Date.parse(String(fields.get("time"))) : true;
    const body = { topic: fields.get("topic") || null, [how]: target };
    return `Reset ${counted((await request(`${path}/offsets`, { method: "POST", body })).length, "partition")}.`;
  };
  return html`
    <${Confirm} title="Reset offsets" verb="Reset" name=${group.name} run=${run} onClose=${onClose}>
      <p>The group skips the records before the new offsets, and reads those after them again.</p>
      <label>Topic
        <select name="topic"><option value="">All topics</option>${topicsOf(group).map((topic) => html`<option>${topic}</option>`)}</select>
      </label>
      <label>New position
        <select value=${how} onChange=${withValue(setHow)}>
          <option value="toTime">A time</option>
          <option value="toEarliest">The oldest stored record</option>
          <option value="toLatest">The end</option>
        </select>
      </label>
      ${how === "toTime" && html`<label>Time, in this browser's zone<input name="time" type="datetime-local" step="1" required /></label>`}
    <//>`;
}

/** @param {ActionProps} props */
function Delete({ path, group, onClose }) {
  const run = () => request(path, { method: "DELETE" }).then(() => amend({ group: "" }));
  return html`
    <${Confirm} title="Delete the group" verb="Delete" name=${group.name} run=${run} onClose=${onClose}>
      <p>Its offsets are lost. A consumer that uses the name again starts as a new group.</p>
    <//>`;
}

/** @type {Column<Member>[]} */
const MEMBER_COLUMNS = [
  { title: "Member", kind: "half name", cell: (row) => html`<bdi>${row.memberId}</bdi>` },
  {
    title: "Assignment",
    kind: "half name",
    cell: (row) => Object.entries(row.assignment).map(([topic, all]) => html`<div>${topic}: ${all.join(", ")}</div>`),
  },
  { title: "Client", kind: "extra", cell: (row) => html`<bdi>${row.clientId}</bdi>` },
  { title: "Host", kind: "extra", cell: (row) => row.clientHost },
];

/** @param {string} namespace @returns {Column<Partition>[]} */
const partitionColumns = (namespace) => [
  { title: "Topic", kind: "half", cell: (row) => topicLink(`persistent://${namespace}/${row.topic}`, true) },
  { title: "Member", kind: "half name extra", cell: (row) => html`<bdi>${row.memberId}</bdi>` },
  { title: "Partition", kind: "number", cell: (row) => row.partition },
  { title: "Last commit", kind: "number extra", cell: (row) => (row.committedAt ? ago(row.committedAt) : known(null)) },
  { title: "Offset", kind: "number extra", cell: (row) => known(row.offset) },
  { title: "End", kind: "number extra", cell: (row) => known(row.endOffset) },
  { title: "Lag", kind: "number", cell: (row) => (row.error ? state("bad", "Unavailable") : known(row.lag)) },
];

/** @param {{ namespace: string, name: string }} props */
function OneGroup({ namespace, name }) {
  const path = `${groupsPath(namespace)}/${encodeURIComponent(name)}`;
  const loaded = useLoad(() => /** @type {Promise<Group>} */ (request(path)), [path], SLOW_POLL_MS);
  const { dialog, open } = useDialog(loaded.reload);
  const group = loaded.data;
  if (!group) return html`<${LoadStatus} of=${loaded} />`;
  const error = group.partitions.find((row) => row.error)?.error;
  const guard = group.memberCount ? { disabled: true, title: "Stop the group's consumers first" } : {};
  return html`
    <header>
      <h2><bdi>${name}</bdi></h2>
      <span>${stateOf(group)} <span class="dim">· ${group.type} group · lag</span> ${known(group.lag)}</span>
      <div class="tools">
        ${group.type !== "share" && html`<button ...${guard} onClick=${() => open(Reset, { path, group })}>Reset offsets</button>`}
        <button ...${guard} onClick=${() => open(Delete, { path, group })}>Delete group</button>
      </div>
    </header>
    <${LoadStatus} of=${loaded} />
    ${error && html`<${Notice} tone="warn">A partition is unavailable: ${error}<//>`}
    <${Table} columns=${partitionColumns(namespace)} rows=${group.partitions} empty="The group has no offsets." />
    <header><h2>${counted(group.memberCount, "member")}</h2></header>
    <${Table} columns=${MEMBER_COLUMNS} rows=${group.members} empty="No consumer is in the group." />
    ${dialog}`;
}

/** @param {NamespaceTabProps} props */
export function KafkaGroups({ namespace, query }) {
  const name = query.get("group");
  return name
    ? html`<${OneGroup} namespace=${namespace} name=${name} />`
    : html`<${GroupList} namespace=${namespace} search=${query.get("search") ?? ""} />`;
}
