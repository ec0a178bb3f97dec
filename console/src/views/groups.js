// The groups of all protocols in a scope, largest lag first.
/** @import { GroupRow, ViewProps } from "../lib/types.js" */
import { count } from "../lib/format.js";
import { ROWS_MAX, keyOf, topGroups } from "../lib/groups.js";
import { html } from "../lib/html.js";
import { SLOW_POLL_MS, useLoad } from "../lib/load.js";
import { amend } from "../lib/route.js";
import { Heading, Search, LoadStatus } from "../parts/bits.js";
import { groupColumns } from "../parts/group.js";
import { Export, Table } from "../parts/table.js";

const PAGE = 50;
const LAST_PAGE = ROWS_MAX / PAGE;
const EXPORTED = /** @type {const} */ (["backlog", "consumers", "unacked", "rateOut"]);

/** @param {GroupRow} row */
const ageMs = ({ lagSeconds }) => (lagSeconds === null ? null : Math.round(lagSeconds * 1_000));

/** `isTab`: the list is inside a namespace's panel. @param {ViewProps & { isTab?: boolean }} props */
export function Groups({ caller, scope, query, isTab = false }) {
  const search = query.get("search") ?? "";
  const page = Math.min(LAST_PAGE, Math.max(1, Math.trunc(Number(query.get("page"))) || 1));
  const list = useLoad(() => topGroups(scope, page * PAGE, search), [scope, search, page], SLOW_POLL_MS);
  const first = (page - 1) * PAGE;
  const rows = list.data?.rows.slice(first);
  const exported = () => [
    ["topic", "subscription", ...EXPORTED, "backlogAgeMs", "kind"],
    ...(rows ?? []).map((row) => [row.topic, row.name, ...EXPORTED.map((key) => row[key]), ageMs(row), row.kind]),
  ];
  const tools = html`<${Search} label="Search groups" value=${search} /><${Export} name="groups" rows=${exported} />`;
  const empty = search ? html`No group or topic matches “<bdi>${search}</bdi>”.` : "No loaded topic has a group.";
  const hasMore = list.data?.hasMore;
  const range = rows?.length ? `Rows ${count(first + 1)}–${count(first + rows.length)}. ` : "";
  const table = html`
    ${rows && html`<${Table} columns=${groupColumns(caller, isTab)} rows=${rows} id=${keyOf} empty=${page > 1 ? "No more groups." : empty} />`}
    <footer>
      <span class="dim">${range}${hasMore && page === LAST_PAGE ? "Search to see the others." : "Lag is summed over partitions. Lag time is the age of the oldest waiting message."}</span>
      <button disabled=${page === 1} onClick=${() => amend({ page: page > 2 ? `${page - 1}` : "" })}>Previous</button>
      <button disabled=${!hasMore || page === LAST_PAGE} onClick=${() => amend({ page: `${page + 1}` })}>Next</button>
    </footer>`;
  if (isTab) return html`<header><div class="tools">${tools}</div></header><${LoadStatus} of=${list} />${table}`;
  return html`
    <${Heading} title="Groups" about="Subscriptions, Kafka groups, queues and MQTT sessions, largest lag first">${tools}<//>
    <${LoadStatus} of=${list} />
    <section class="panel" hidden=${!rows && page === 1}>${table}</section>`;
}
