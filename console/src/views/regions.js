// Replication links to the other regions, and the replicated namespaces.
/** @import { AutoFailover, Remote, Replicated, ViewProps } from "../lib/types.js" */
/** @import { Link } from "../lib/sums.js" */
/** @import { Column } from "../parts/table.js" */
import { STATES, electionText, settingsText, standbyStatus } from "../lib/failover.js";
import { ago, count, counted, moment, size, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { FAST_POLL_MS, useLoad } from "../lib/load.js";
import * as region from "../lib/region.js";
import {
  Heading,
  Notice,
  Panel,
  Search,
  LoadStatus,
  namespaceLink,
  primaryRegion,
  state,
  topicLink,
} from "../parts/bits.js";
import { RegionMap, lagLabel, toneOf } from "../parts/map.js";
import { Table } from "../parts/table.js";
import { MoveButtons } from "./moves.js";

/** @param {Link} link */
function gatewaysOf({ connection }) {
  const nodes = connection.gateways?.map(({ node, isUp }) => `node ${node}${isUp ? "" : " (not connected)"}`);
  return nodes && html`<p class="dim">Gateways: ${nodes.join(", ")}</p>`;
}

/** @type {Column<Link>[]} */
const LINKS = [
  { title: "To region", kind: "strong", cell: (row) => row.name },
  {
    title: "State",
    kind: "wide",
    cell: (row) =>
      html`${state(toneOf(row), row.state)}${row.advice && html`<p class="dim">${row.advice}</p>`}${gatewaysOf(row)}`,
  },
  { title: "Replication backlog", kind: "number extra", cell: lagLabel },
  { title: "Bytes", kind: "number extra", cell: (row) => size(row.lag.bytes) },
];

/** @type {Column<Remote["laggingTopics"][number] & { region: string }>[]} */
const LAGGING = [
  {
    title: "Topic",
    kind: "wide",
    cell: (row) => html`${topicLink(row.name)}${row.trouble && html`<p class="dim">${row.trouble}</p>`}`,
  },
  { title: "To region", cell: (row) => row.region },
  { title: "Messages", kind: "number", cell: (row) => count(row.messages) },
  { title: "Age", kind: "number extra", cell: (row) => span(row.ageMs) },
];

/** @param {Replicated} row */
function standbysOf({ home, obstacles = {} }) {
  const standbys = Object.entries(obstacles).map(([name, all]) => {
    const isReady = all.every(({ severity }) => severity === "notice");
    const reasons = all.map(({ what, remedy }) => html`<p class="dim">${what}: ${remedy}</p>`);
    return html`<div>${isReady ? state("good", `${name}: no known obstacle`) : state("warn", `${name}: not ready`)}${reasons}</div>`;
  });
  return html`${standbys}<p class="dim">${home?.protected ? "Protected" : "Not protected"}</p>`;
}

/** @type {Column<Replicated & { auto: AutoFailover }>[]} */
const FAILOVERS = [
  { title: "Namespace", cell: (row) => namespaceLink(row.name) },
  {
    title: "State",
    kind: "third",
    cell: ({ auto, isFenced }) => html`
      ${state(STATES[auto.state].tone, STATES[auto.state].label)}<p class="dim">${settingsText(auto)}</p>
      ${isFenced && html`${state("bad", "This node is fenced")}<p class="dim">It has no lease from a majority of the voters, so it does not serve this namespace.</p>`}`,
  },
  {
    title: "Standby regions",
    kind: "third",
    cell: (row) =>
      row.verdicts
        ?.map(standbyStatus)
        .map(
          ({ tone, label, reason }) =>
            html`<div>${state(tone, label)}${reason && html`<p class="dim">${reason}</p>`}</div>`,
        ),
  },
  {
    title: "Last election",
    kind: "third",
    cell: ({ auto: { last_election: last } }) =>
      last ? html`${electionText(last)}<p class="dim">${moment(last.at_ms)}</p>` : html`<span class="dim">None</span>`,
  },
];

/** @param {ViewProps} props */
export function Regions({ caller, scope, query }) {
  const search = query.get("search") ?? "";
  const lags = useLoad(() => region.lags(scope), [scope], FAST_POLL_MS);
  const found = useLoad(async () => (search ? region.lags(scope, search) : null), [scope, search], FAST_POLL_MS);
  const heading = html`<${Heading} title="Regions" about="Replication from ${caller.region} to other regions. For the opposite direction, open that region's console." />`;
  if (!lags.data) return html`${heading}<${LoadStatus} of=${lags} />`;
  const { links, unreplicated, localNamespaces } = lags.data;
  const { namespaces, hasMore } = found.data ?? lags.data;
  const lagging = links.flatMap((link) => link.laggingTopics.map((topic) => ({ ...topic, region: link.name })));
  const failovers = namespaces.flatMap((row) =>
    row.home?.auto_failover ? { ...row, auto: row.home.auto_failover } : [],
  );
  /** @type {Column<Replicated>[]} */
  const columns = [
    {
      title: "Namespace",
      kind: "half",
      cell: (row) => html`${namespaceLink(row.name)}
        <div class="phone"><p><span class="dim">Primary:</span> ${primaryRegion(row.home)}</p>${standbysOf(row)}</div>`,
    },
    { title: "Regions", kind: "extra", cell: (row) => row.regions.join(", ") },
    { title: "Primary region", kind: "extra", cell: (row) => primaryRegion(row.home) },
    { title: "Standby regions", kind: "half extra", cell: standbysOf },
    {
      title: "Last changed",
      kind: "extra",
      cell: ({ home }) => home?.changed_ms && `${ago(home.changed_ms)}${home.by ? ` by ${home.by}` : ""}`,
    },
  ];
  const moves = (/** @type {Replicated} */ row) => html`<${MoveButtons} caller=${caller} namespace=${row} />`;
  if (caller.isOperator) columns.push({ title: "Actions", kind: "actions", cell: moves });
  const unreachable = links.filter(
    ({ name, connection }) =>
      !connection.isUp && connection.isNeeded && namespaces.some((row) => row.home?.home === name),
  );
  const loss = unreplicated.messages
    ? `${counted(unreplicated.messages, "message")} would be lost`
    : "no messages would be lost";
  return html`
    ${heading}<${LoadStatus} of=${lags} />
    ${unreachable.map(({ name }) => html`<${Notice} tone="bad">There is no connection to the primary region ${name}. If it is lost, a super user can fail its namespaces over below.<//>`)}
    ${
      links.length > 0 &&
      html`<${Notice} tone=${unreplicated.messages && links.some((link) => !link.isWell) ? "warn" : "idle"}>
      <strong>RPO ${span(unreplicated.ageMs)}.</strong> If ${caller.region} failed now, ${loss}.${localNamespaces > 0 && ` This excludes ${counted(localNamespaces, "namespace")} without replication.`}<//>`
    }
    <${Panel} title="Links">
      <${RegionMap} own=${caller.region} links=${links} />
      <${Table} columns=${LINKS} rows=${links} empty=${html`No other region is registered: connect one with <code>meridian geo connect</code>.`} />
    <//>
    <${Panel} title="Replicated namespaces" tools=${html`<${Search} label="Search namespaces" value=${search} />`}>
      <${Table} columns=${columns} rows=${namespaces} id=${(/** @type {Replicated} */ row) => row.name} empty=${search ? "No namespace matches." : "No namespace is replicated."} />
      ${hasMore && html`<footer><span class="dim">Showing the first ${namespaces.length}. Search to see the others.</span></footer>`}
    <//>
    ${
      failovers.length > 0 &&
      html`<${Panel} title="Automatic failover">
      <${Table} columns=${FAILOVERS} rows=${failovers} id=${(/** @type {Replicated} */ row) => row.name} />
    <//>`
    }
    ${
      lagging.length > 0 &&
      html`<${Panel} title="Largest replication backlogs">
      <${Table} columns=${LAGGING} rows=${lagging.sort((a, b) => b.messages - a.messages)} />
    <//>`
    }`;
}
