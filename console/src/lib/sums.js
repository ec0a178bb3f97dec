// Aggregation of the responses of several nodes.
/** @import { Counts, Lag, Lags, Quota, Remote, Sum, Throttling } from "./types.js" */

const CLIENT_COUNTS = /** @type {const} */ (["producers", "consumers", "subscriptions"]);
/** Rounding error of added fractions. */
const EPSILON = 1e-6;

/** Replaces the per-partition counts; `loaded` then counts topics. @param {Sum} sum @returns {Sum} */
function deduplicated({ distinct, ...sum }) {
  if (!distinct) return sum;
  const { topics, ...clients } = distinct;
  return { ...sum, ...clients, loaded: topics };
}

/** @param {Sum} a @param {Sum} b @returns {Sum} */
function addSums(a, b) {
  const sum = { ...a, slowest: (b.slowest?.[0] ?? 0) > (a.slowest?.[0] ?? 0) ? b.slowest : a.slowest };
  for (const key of /** @type {(keyof Counts)[]} */ (Object.keys(a).filter((key) => key !== "slowest"))) {
    sum[key] += b[key];
  }
  return sum;
}

/** One topic, from the nodes that own its partitions. A client of several partitions counts once. @param {Sum[]} sums */
export function topicSum(sums) {
  const parts = sums.map(deduplicated);
  const sum = parts.reduce(addSums);
  for (const key of CLIENT_COUNTS) sum[key] = Math.max(...parts.map((part) => part[key]));
  return sum;
}

/** The total of a scope. Each node counts a partitioned topic by its share of the partitions. @param {Sum[]} sums */
export function totalSum(sums) {
  const sum = sums.map(deduplicated).reduce(addSums);
  for (const key of /** @type {const} */ ([...CLIENT_COUNTS, "loaded"]))
    sum[key] = Math.max(0, Math.ceil(sum[key] - EPSILON));
  return sum;
}

/** @template T @param {Record<string, T>[]} records @returns {Map<string, T[]>} */
export function byName(records) {
  const all = new Map();
  for (const [name, value] of records.flatMap(Object.entries)) all.set(name, [...(all.get(name) ?? []), value]);
  return all;
}

/** A quota applies to the region or to each node; in both cases the highest reported usage counts. @param {Throttling[]} all */
export function mergeQuotas(all) {
  /** @type {Map<string, Quota>} */
  const highest = new Map();
  for (const quota of all.flatMap((one) => one.quotas)) {
    const key = `${quota.limit} ${quota.unit}`;
    if (quota.used >= (highest.get(key)?.used ?? 0)) highest.set(key, quota);
  }
  return [...highest.values()];
}

/** @param {Lag} a @param {Lag} b @returns {Lag} */
const addLags = (a, b) => ({
  messages: a.messages + b.messages,
  bytes: a.bytes + b.bytes,
  ageMs: Math.max(a.ageMs, b.ageMs),
});

/** @typedef {Remote & { name: string, rateFrom: number, rateTo: number }} Link */

/** A link's status is that of the node with the worst view of it. @param {Lags[]} all */
export function addLinks(all) {
  const flows = byName(all.map((one) => one.flows));
  /** @type {Link[]} */
  const links = [...byName(all.map((one) => one.survey.regions))].map(([name, remotes]) => ({
    ...remotes.toSorted((a, b) => Number(a.isWell) - Number(b.isWell) || b.lag.messages - a.lag.messages)[0],
    name,
    lag: remotes.map((remote) => remote.lag).reduce(addLags),
    laggingTopics: remotes.flatMap((remote) => remote.laggingTopics),
    rateFrom: (flows.get(name) ?? []).reduce((sum, flow) => sum + flow[0], 0),
    rateTo: (flows.get(name) ?? []).reduce((sum, flow) => sum + flow[1], 0),
  }));
  return { links, unreplicated: all.map((one) => one.survey.onlyHere.lag).reduce(addLags) };
}
