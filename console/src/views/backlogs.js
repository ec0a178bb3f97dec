// All subscriptions of the scope's loaded topics, largest backlog first.
/** @import { SubscriptionRow, ViewProps } from "../lib/types.js" */
/** @import { Column } from "../parts/table.js" */
import { useState } from "preact/hooks";
import { count, rate, span } from "../lib/format.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend } from "../lib/route.js";
import { BacklogAges, ROWS_MAX, keyOf, topSubscriptions } from "../lib/subscriptions.js";
import { Heading, Search, LoadStatus, subscriptionState, topicLink } from "../parts/bits.js";
import { Export, Table } from "../parts/table.js";

const PAGE = 50;
const LAST_PAGE = ROWS_MAX / PAGE;
const AGES_EVERY_MS = 1_000;
const EXPORTED = /** @type {const} */ (["backlog", "consumers", "unacked", "rateOut"]);

/** @param {SubscriptionRow} row */
const stateOf = (row) => subscriptionState(row.consumers, row.backlog, row.isBlocked);

/** @param {BacklogAges} ages @param {boolean} isTab @returns {Column<SubscriptionRow>[]} */
const columns = (ages, isTab) => [
  {
    title: "Subscription",
    kind: "half",
    cell: (row) => html`<bdi class="strong">${row.name}</bdi>
      <div class="phone"><p>${topicLink(row.topic, isTab)}</p>${stateOf(row)}</div>`,
  },
  { title: "Topic", kind: "half extra", cell: (row) => topicLink(row.topic, isTab) },
  { title: "State", kind: "extra", cell: stateOf },
  {
    title: "Backlog",
    kind: "number",
    cell: (row) => html`<span class=${row.backlog ? "strong" : "dim"}>${count(row.backlog)}</span>`,
  },
  {
    title: "Backlog age",
    kind: "number",
    cell: (row) => {
      const age = ages.ageMs(row);
      return age === null ? html`<span class="dim">–</span>` : span(age);
    },
  },
  { title: "Unacked", kind: "number extra", cell: (row) => count(row.unacked) },
  { title: "Out/s", kind: "number extra", cell: (row) => rate(row.rateOut) },
];

/** `isTab`: the list is inside a namespace's panel. @param {Omit<ViewProps, "caller"> & { isTab?: boolean }} props */
export function Backlogs({ scope, query, isTab = false }) {
  const search = query.get("search") ?? "";
  const page = Math.min(LAST_PAGE, Math.max(1, Math.trunc(Number(query.get("page"))) || 1));
  const list = useLoad(() => topSubscriptions(scope, page * PAGE, search), [scope, search, page], SLOW_POLL_MS);
  const first = (page - 1) * PAGE;
  const rows = list.data?.rows.slice(first);
  const [ages] = useState(() => new BacklogAges());
  useLoad(() => ages.refresh(rows ?? []), [Boolean(rows)], AGES_EVERY_MS);
  const exported = () => [
    ["topic", "subscription", ...EXPORTED, "backlogAgeMs"],
    ...(rows ?? []).map((row) => [row.topic, row.name, ...EXPORTED.map((key) => row[key]), ages.ageMs(row)]),
  ];
  const tools = html`<${Search} label="Search subscriptions" value=${search} /><${Export} name="subscriptions" rows=${exported} />`;
  const empty = search
    ? html`No subscription or topic matches “<bdi>${search}</bdi>”.`
    : "No loaded topic has a subscription.";
  const hasMore = list.data?.hasMore;
  const range = rows?.length ? `Rows ${count(first + 1)}–${count(first + rows.length)}. ` : "";
  const table = html`
    ${rows && html`<${Table} columns=${columns(ages, isTab)} rows=${rows} id=${keyOf} empty=${page > 1 ? "No more subscriptions." : empty} />`}
    <footer>
      <span class="dim">${range}${hasMore && page === LAST_PAGE ? "Search to see the others." : "Backlogs count entries, summed over partitions."}</span>
      <button disabled=${page === 1} onClick=${() => amend({ page: page > 2 ? `${page - 1}` : "" })}>Previous</button>
      <button disabled=${!hasMore || page === LAST_PAGE} onClick=${() => amend({ page: `${page + 1}` })}>Next</button>
    </footer>`;
  if (isTab) return html`<header><div class="tools">${tools}</div></header><${LoadStatus} of=${list} />${table}`;
  return html`
    <${Heading} title="Subscriptions" about="All subscriptions of loaded topics, largest backlog first">${tools}<//>
    <${LoadStatus} of=${list} />
    <section class="panel" hidden=${!rows && page === 1}>${table}</section>`;
}
