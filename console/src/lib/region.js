// Region-wide stats, merged from the snapshots of all nodes.
/** @import { Figures, Gap, Health, Lags, Member, Sum } from "./types.js" */
import { CONSOLE, request, requestAll } from "./api.js";
import { batchQueries, nameOrder, scopePath } from "./names.js";
import { addLinks, byName, topicSum } from "./sums.js";

/** Counting scans all topic names, so the result is cached in proportion to their number. */
const COUNT_TTL_MS_PER_TOPIC = 3;

/** @typedef {{ name: string, partitions?: number, sum?: Sum }} TopicRow */
/** @typedef {"backlog" | "rateIn" | "rateOut" | "stored"} Rank */

/** @param {string} scope @param {string} query @returns {Promise<{ byNode: Map<number, Figures>, gaps: Gap[] }>} */
export const figures = (scope, query) => requestAll(`${CONSOLE}/figures${scopePath(scope)}?${query}`);

/** @param {Iterable<Figures>} responses */
const topicsOf = (responses) =>
  new Map([...byName([...responses].map((one) => one.topics))].map(([name, sums]) => [name, topicSum(sums)]));

/** The stats of the named topics that are loaded. @param {string} scope @param {string[]} names */
export async function figuresOf(scope, names) {
  const queries = batchQueries(names.map((topic) => ({ topic })));
  const responses = await Promise.all(queries.map((query) => figures(scope, query)));
  return { sums: topicsOf(responses.flatMap((one) => [...one.byNode.values()])), gaps: responses[0].gaps };
}

/** By scope. @type {Map<string, { until: number, total: number, byNamespace: Record<string, number> }>} */
const cachedCounts = new Map();

/** The number of topics, loaded or not, with a partitioned topic counted once. @param {string} scope */
export async function topicCounts(scope) {
  const cached = cachedCounts.get(scope);
  if (cached && performance.now() < cached.until) return cached;
  /** @type {Record<string, number>} */
  const byNamespace = (await request(`${CONSOLE}/topics${scopePath(scope)}?count`)).counts ?? {};
  const total = Object.values(byNamespace).reduce((sum, one) => sum + one, 0);
  const counts = { until: performance.now() + total * COUNT_TTL_MS_PER_TOPIC, total, byNamespace };
  cachedCounts.set(scope, counts);
  return counts;
}

/**
 * The top topics among those that the nodes ranked. With several nodes they are requested again, because partitions are spread.
 * @param {string} scope @param {Map<number, Figures>} byNode @param {Rank} rank @param {number} limit
 * @returns {Promise<TopicRow[]>}
 */
export async function largest(scope, byNode, rank, limit) {
  const named = topicsOf(byNode.values());
  const sums = byNode.size > 1 && named.size ? (await figuresOf(scope, [...named.keys()])).sums : named;
  const rows = [...sums].map(([name, sum]) => ({ name, sum }));
  return rows.sort((a, b) => b.sum[rank] - a.sum[rank] || nameOrder(a, b)).slice(0, limit);
}

/** @param {string} scope @param {string} [search] */
export async function lags(scope, search = "") {
  const response = await requestAll(`${CONSOLE}/lags${scopePath(scope)}?${new URLSearchParams({ search })}`);
  const all = /** @type {Lags[]} */ ([...response.byNode.values()]);
  const { namespaces, hasMore, survey } = all[0];
  return {
    ...addLinks(all),
    namespaces,
    hasMore,
    localNamespaces: survey.onlyHere.unreplicatedNamespaces,
    gaps: response.gaps,
  };
}

/** @typedef {Member & { health?: Health }} NodeRow */

export async function nodes() {
  const [status, { byNode, gaps }] = await Promise.all([
    request("admin/v2/cluster/status"),
    requestAll("ui/api/health"),
  ]);
  /** @type {NodeRow[]} */
  const rows = status.nodes.map((/** @type {Member} */ node) => ({ ...node, health: byNode.get(node.id) }));
  /** @param {string} key */
  const ledgers = (key) => rows.reduce((sum, row) => sum + (row.health?.ledgers[key] ?? 0), 0);
  return { rows, ledgers, gaps };
}
