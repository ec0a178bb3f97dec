// The numbers of the whole region: every node is asked for its snapshot.
/** @import { Figures, Gap, Health, Lags, Member, Sum } from "./types.js" */
import { CONSOLE, ask, askAll } from "./api.js";
import { nameOrder, scopePath } from "./names.js";
import { addLinks, addSums, byName } from "./sums.js";

/** Of the names in one request: servers and proxies bound its head. */
const QUERY_BYTES_MAX = 6_000;

/** @typedef {{ name: string, partitions?: number, sum?: Sum }} TopicRow */
/** @typedef {"backlog" | "rateIn" | "rateOut" | "stored"} Rank */

/** @param {string} scope @param {string} query @returns {Promise<{ answers: Map<number, Figures>, gaps: Gap[] }>} */
export const figures = (scope, query) => askAll(`${CONSOLE}/figures${scopePath(scope)}?${query}`);

/** @param {Iterable<Figures>} answers */
export const topicsOf = (answers) =>
  new Map([...byName([...answers].map((one) => one.topics))].map(([name, sums]) => [name, sums.reduce(addSums)]));

/** The numbers of these topics; one that no node has loaded has none. @param {string} scope @param {string[]} names */
export async function figuresOf(scope, names) {
  const queries = [""];
  for (const name of names) {
    if (queries[0].length > QUERY_BYTES_MAX) queries.unshift("");
    queries[0] += `topic=${encodeURIComponent(name)}&`;
  }
  const told = await Promise.all(queries.map((query) => figures(scope, query)));
  const topicCount = [...told[0].answers.values()][0].topicCount;
  return { sums: topicsOf(told.flatMap((one) => [...one.answers.values()])), gaps: told[0].gaps, topicCount };
}

/**
 * The largest of those that the nodes name. Several are asked again for all of these, since partitions are spread.
 * @param {string} scope @param {Map<number, Figures>} answers @param {Rank} rank @param {number} limit
 * @returns {Promise<TopicRow[]>}
 */
export async function largest(scope, answers, rank, limit) {
  const named = topicsOf(answers.values());
  const sums = answers.size > 1 && named.size ? (await figuresOf(scope, [...named.keys()])).sums : named;
  const rows = [...sums].map(([name, sum]) => ({ name, sum }));
  return rows.sort((a, b) => b.sum[rank] - a.sum[rank] || nameOrder(a, b)).slice(0, limit);
}

/** @param {string} scope @param {string} [search] */
export async function lags(scope, search = "") {
  const told = await askAll(`${CONSOLE}/lags${scopePath(scope)}?${new URLSearchParams({ search })}`);
  const all = /** @type {Lags[]} */ ([...told.answers.values()]);
  const { namespaces, hasMore, survey } = all[0];
  return { ...addLinks(all), namespaces, hasMore, alone: survey.onlyHere.unreplicatedNamespaces, gaps: told.gaps };
}

/** @typedef {Member & { health?: Health }} NodeRow */

export async function nodes() {
  const [status, { answers, gaps }] = await Promise.all([ask("admin/v2/cluster/status"), askAll("ui/api/health")]);
  /** @type {NodeRow[]} */
  const rows = status.nodes.map((/** @type {Member} */ node) => ({ ...node, health: answers.get(node.id) }));
  /** @param {string} key */
  const ledgers = (key) => rows.reduce((sum, row) => sum + (row.health?.ledgers[key] ?? 0), 0);
  return { rows, ledgers, gaps };
}
