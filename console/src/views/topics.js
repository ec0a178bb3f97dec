// The topic list. Names are fetched once per page and stats are polled; listing loads no topic.
/** @import { Caller, Sum, ViewProps } from "../lib/types.js" */
/** @import { Rank, TopicRow } from "../lib/region.js" */
/** @import { Column } from "../parts/table.js" */
import { useRef, useState } from "preact/hooks";
import { CONSOLE, request } from "../lib/api.js";
import { count, counted, rate, size } from "../lib/format.js";
import { html, withFields, withValue } from "../lib/html.js";
import { localStore } from "../lib/kept.js";
import { SLOW_POLL_MS, FAST_POLL_MS, useLoad } from "../lib/load.js";
import { scopePath, splitTopic } from "../lib/names.js";
import * as region from "../lib/region.js";
import { amend, link } from "../lib/route.js";
import { Heading, Notice, Search, LoadStatus, state, topicLink } from "../parts/bits.js";
import { Export, Table } from "../parts/table.js";
import { CreateNamespaceButton, CreateTopicButton } from "./create.js";

const PAGE = 50;
const ORDERS = new Map([
  ["", "All, by name"],
  ["favourites", "Favourites"],
  ["backlog", "Largest backlog"],
  ["rateIn", "Highest rate in"],
  ["rateOut", "Highest rate out"],
  ["stored", "Largest storage"],
]);
const EXPORTED = /** @type {const} */ ([
  "backlog",
  "rateIn",
  "rateOut",
  "producers",
  "consumers",
  "subscriptions",
  "stored",
]);

/** Favourites are stored in this browser, per role. @param {Caller} caller */
export function useFavourites(caller) {
  const key = `favourites.${caller.role ?? ""}`;
  const read = () => localStore.get(key).split("\n").filter(splitTopic);
  const [names, setNames] = useState(read);
  /** @param {string} name */
  const toggle = (name) => {
    const others = read().filter((one) => one !== name);
    localStore.set(key, (names.includes(name) ? others : [...others, name].sort()).join("\n"));
    setNames(read());
  };
  /** @param {string} name */
  const star = (name) => html`<button class="star" aria-label="Favourite ${name}" aria-pressed=${names.includes(name)}
    onClick=${() => toggle(name)}>${names.includes(name) ? "★" : "☆"}</button>`;
  return { names, star };
}

/** @param {(sum: Sum) => unknown} show @returns {(row: TopicRow) => any} */
const loaded = (show) => (row) => (row.sum ? show(row.sum) : html`<span class="dim" title="Not loaded">–</span>`);

/** @param {(name: string) => unknown} star @param {boolean} [isTab] @returns {Column<TopicRow>[]} */
const columns = (star, isTab) => [
  {
    title: "Topic",
    kind: "wide",
    cell: (row) => html`${star(row.name)}${topicLink(row.name, isTab)}
      ${row.partitions ? html` <span class="tag">${counted(row.partitions, "partition")}</span>` : null}
      ${row.sum?.held ? html` ${state("warn", "Publishing blocked")}` : null}`,
  },
  {
    title: "Backlog",
    kind: "number",
    cell: loaded((sum) => html`<span class=${sum.backlog ? "strong" : "dim"}>${count(sum.backlog)}</span>`),
  },
  { title: "Slowest group", kind: "extra name", cell: (row) => row.sum?.slowest?.[1] },
  { title: "In/s", kind: "number", cell: loaded((sum) => rate(sum.rateIn)) },
  { title: "Out/s", kind: "number extra", cell: loaded((sum) => rate(sum.rateOut)) },
  { title: "Producers", kind: "number extra", cell: loaded((sum) => count(sum.producers)) },
  { title: "Consumers", kind: "number extra", cell: loaded((sum) => count(sum.consumers)) },
  { title: "Storage", kind: "number extra", cell: loaded((sum) => size(sum.stored)) },
];

/** @param {string} scope @param {TopicRow[]} topics */
async function withFigures(scope, topics) {
  const { sums, ...rest } = await region.figuresOf(
    scope,
    topics.map((topic) => topic.name),
  );
  return { ...rest, rows: topics.map((topic) => ({ ...topic, sum: sums.get(topic.name) })) };
}

/** @param {string} scope @param {Rank} rank @param {string} search */
async function ranked(scope, rank, search) {
  const { byNode, gaps } = await region.figures(scope, String(new URLSearchParams({ rank, search, limit: `${PAGE}` })));
  return {
    gaps,
    rows: await region.largest(scope, byNode, rank, PAGE),
  };
}

/** For a role that has permissions on individual topics only. */
function ByName() {
  const open = withFields((fields) => (location.hash = link("topic", { name: String(fields.get("name")).trim() })));
  return html`
    <${Heading} title="Topics" />
    <${Notice} tone="idle">Your role has no permissions on a tenant or namespace. Enter the name of a topic that it may access.<//>
    <form class="tools" onSubmit=${open}>
      <input name="name" aria-label="Topic" placeholder="tenant/namespace/topic" required /><button class="primary">Open</button>
    </form>`;
}

/** `isTab`: the list is inside another page's panel. @param {ViewProps & { isTab?: boolean }} props */
export function TopicList({ caller, scope, query, isTab }) {
  const [search, after] = [query.get("search") ?? "", query.get("after") ?? ""];
  const order = ORDERS.has(query.get("order") ?? "") ? (query.get("order") ?? "") : "";
  const favourites = useFavourites(caller);
  /** For each page's cursor, the cursor of the previous page. */
  const earlier = useRef(new Map()).current;
  const path = `${CONSOLE}/topics${scopePath(scope)}?${new URLSearchParams({ search, after })}`;
  const page = useLoad(async () => (order ? null : request(path)), [path, order]);
  const starred = favourites.names.filter(
    (name) => name.includes(scope && `//${scope}/`) && name.toLowerCase().includes(search.trim().toLowerCase()),
  );
  /** @type {TopicRow[] | undefined} */
  const named = order === "favourites" ? starred.map((name) => ({ name })) : page.data?.topics;
  const load = async () =>
    named ? withFigures(scope, named) : order ? ranked(scope, /** @type {Rank} */ (order), search) : undefined;
  const list = useLoad(load, [scope, order, search, named], FAST_POLL_MS);
  const rows = list.data?.rows;
  const counts = useLoad(
    async () => (isTab ? null : region.topicCounts(scope)),
    [scope, page.data?.topics.length],
    SLOW_POLL_MS,
  );
  const next = () => {
    const last = page.data.topics.at(-1).name;
    earlier.set(last, after);
    amend({ after: last });
  };
  const exported = () => [
    ["topic", ...EXPORTED],
    ...(rows ?? []).map((row) => [row.name, ...EXPORTED.map((key) => row.sum?.[key])]),
  ];
  const nothing =
    order === "favourites"
      ? "No favourites: click the star beside a topic."
      : order
        ? "This value is zero for all loaded topics."
        : "No topics yet.";
  const tools = html`
    <${Search} label="Search topics" value=${search} />
    <select aria-label="Show" value=${order} onChange=${withValue((order) => amend({ order, after: "" }))}>
      ${[...ORDERS].map(([value, words]) => html`<option value=${value}>${words}</option>`)}
    </select>
    <${Export} name="topics" rows=${exported} />`;
  const status = html`<${LoadStatus} of=${{ ...list, error: page.error ?? list.error }} />`;
  const table = html`
    ${
      rows &&
      html`<${Table} columns=${columns(favourites.star, isTab)} rows=${rows} id=${(/** @type {TopicRow} */ row) => row.name}
      empty=${search ? html`No topic matches “<bdi>${search}</bdi>”.` : nothing} />`
    }
    <footer>
      <span class="dim">A backlog is the total lag of the topic's groups. Rates are one-minute averages. A dash means that the topic is not loaded.</span>
      ${
        !order &&
        html`
        <button disabled=${!after} onClick=${() => amend({ after: earlier.get(after) ?? "" })}>${!after || earlier.has(after) ? "Previous" : "First"}</button>
        <button disabled=${!page.data?.hasMore} onClick=${next}>Next</button>`
      }
    </footer>`;
  if (isTab) return html`<header><div class="tools">${tools}</div></header>${status}${table}`;
  return html`
    <${Heading} title="Topics" about=${counts.data ? counted(counts.data.total, "topic") : "\u00a0"}>
      ${tools}
      <${CreateNamespaceButton} caller=${caller} scope=${scope} />
      <${CreateTopicButton} caller=${caller} scope=${scope} />
    <//>
    ${status}
    <section class="panel" hidden=${!rows && !after}>${table}</section>`;
}

/** @param {ViewProps} props */
export const Topics = (props) => (props.scope === undefined ? html`<${ByName} />` : html`<${TopicList} ...${props} />`);
