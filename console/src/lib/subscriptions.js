// Subscriptions across topics: the merged top rows of all nodes, and the age of their backlogs.
/** @import { Gap, Stats, SubscriptionPage, SubscriptionRow } from "./types.js" */
import { CONSOLE, request, requestAll } from "./api.js";
import { batchQueries, scopePath, splitTopic, topicPath } from "./names.js";

/** The server's limit on rows per request. */
export const ROWS_MAX = 1_000;
const AGE_TTL_MS = 15_000;
/** An age costs one stats request per topic and a read from storage, so only a few are refreshed at a time. */
const AGES_PER_ROUND = 5;

/** @param {{ topic: string, name: string }} row */
export const keyOf = ({ topic, name }) => `${topic}\0${name}`;

/** The server's tie-break. @param {SubscriptionRow} row */
function sortKey({ topic, name }) {
  const { tenant, namespace, local, domain } = splitTopic(topic) ?? {};
  return [tenant, namespace, local, name, domain].join("\0");
}

/** Adds up the partitions of each subscription; largest backlog first. @param {SubscriptionRow[]} rows */
export function mergeRows(rows) {
  /** @type {Map<string, SubscriptionRow>} */
  const merged = new Map();
  for (const row of rows) {
    const key = sortKey(row);
    const other = merged.get(key);
    merged.set(key, {
      ...row,
      ...(other && {
        loaded: row.loaded + other.loaded,
        backlog: row.backlog + other.backlog,
        unacked: row.unacked + other.unacked,
        rateOut: row.rateOut + other.rateOut,
        consumers: Math.max(row.consumers, other.consumers),
        isBlocked: row.isBlocked || other.isBlocked,
      }),
    });
  }
  return [...merged]
    .sort(([keyA, a], [keyB, b]) => b.backlog - a.backlog || (keyA < keyB ? -1 : 1))
    .map(([, row]) => row);
}

/** @param {string} scope @param {string} query @returns {Promise<{ byNode: Map<number, SubscriptionPage>, gaps: Gap[] }>} */
const fetchPage = (scope, query) => requestAll(`${CONSOLE}/subscriptions${scopePath(scope)}?${query}`);

/** The `limit` subscriptions with the largest backlogs. @param {string} scope @param {number} limit @param {string} [search] */
export async function topSubscriptions(scope, limit, search = "") {
  const { byNode, gaps } = await fetchPage(scope, String(new URLSearchParams({ search, limit: `${limit}` })));
  const pages = [...byNode.values()];
  const isTruncated = pages.some((page) => page.hasMore);
  let rows = mergeRows(pages.flatMap((page) => page.subscriptions));
  // A node that truncated its list may own more partitions of a listed subscription.
  const partial = isTruncated && pages.length > 1 ? rows.filter((row) => row.loaded < row.partitions) : [];
  if (partial.length) {
    const queries = batchQueries(partial.map(({ topic, name }) => ({ topic, subscription: name })));
    const responses = await Promise.all(queries.map((query) => fetchPage(scope, `${query}limit=${ROWS_MAX}`)));
    const exact = responses.flatMap((one) => [...one.byNode.values()].flatMap((page) => page.subscriptions));
    const replaced = new Set(exact.map(keyOf));
    rows = mergeRows([...rows.filter((row) => !replaced.has(keyOf(row))), ...exact]);
    gaps.push(...responses.flatMap((one) => one.gaps));
  }
  const uniqueGaps = [...new Map(gaps.map((gap) => [gap.node, gap])).values()];
  return { gaps: uniqueGaps, rows: rows.slice(0, limit), hasMore: isTruncated || rows.length > limit };
}

/** Backlog ages, which the snapshot lacks, from the stats of the topics on screen. */
export class BacklogAges {
  /** @type {Map<string, { at: number, subscriptions: Stats["subscriptions"] }>} */
  #byTopic = new Map();

  /** Fetches the most outdated topics that have a backlog. @param {SubscriptionRow[]} rows */
  async refresh(rows) {
    const topics = new Map(rows.filter((row) => row.backlog).map((row) => [row.topic, row.partitions]));
    const fetchedAt = (/** @type {string} */ topic) => this.#byTopic.get(topic)?.at ?? 0;
    const stale = [...topics.keys()].filter((topic) => Date.now() - fetchedAt(topic) > AGE_TTL_MS);
    for (const topic of stale.sort((a, b) => fetchedAt(a) - fetchedAt(b)).slice(0, AGES_PER_ROUND)) {
      const query = "getEarliestTimeInBacklog=true&perPartition=false&excludePublishers=true&excludeConsumers=true";
      const load = async () =>
        request(`admin/v2/${topicPath(topic)}/${topics.get(topic) ? "partitioned-" : ""}stats?${query}`);
      // The row shows the age as unknown; the topic's page reports the error.
      const { subscriptions } = await load().catch(() => ({ subscriptions: {} }));
      this.#byTopic.set(topic, { at: Date.now(), subscriptions });
    }
  }

  /** Of the oldest unacknowledged message when it was last fetched; null if unknown. @param {SubscriptionRow} row */
  ageMs({ topic, name, backlog }) {
    const known = this.#byTopic.get(topic);
    const published = known?.subscriptions[name]?.earliestMsgPublishTimeInBacklog ?? 0;
    return known && backlog && published > 0 ? Math.max(0, known.at - published) : null;
  }
}
