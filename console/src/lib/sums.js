// What several nodes say, put together.
/** @import { Counts, Lag, Lags, Quota, Remote, Sum, Throttling } from "./types.js" */

/** @param {Sum} a @param {Sum} b @returns {Sum} */
export function addSums(a, b) {
  const sum = { ...a, slowest: (b.slowest?.[0] ?? 0) > (a.slowest?.[0] ?? 0) ? b.slowest : a.slowest };
  for (const key of /** @type {(keyof Counts)[]} */ (Object.keys(a).filter((key) => key !== "slowest"))) {
    sum[key] += b[key];
  }
  return sum;
}

/** @template T @param {Record<string, T>[]} records @returns {Map<string, T[]>} */
export function byName(records) {
  const all = new Map();
  for (const [name, value] of records.flatMap(Object.entries)) all.set(name, [...(all.get(name) ?? []), value]);
  return all;
}

/** A quota holds for the region, of which every node knows the use, or for each node: the fullest counts. @param {Throttling[]} all */
export function fullestQuotas(all) {
  /** @type {Map<string, Quota>} */
  const fullest = new Map();
  for (const quota of all.flatMap((one) => one.quotas)) {
    const key = `${quota.limit} ${quota.unit}`;
    if (quota.used >= (fullest.get(key)?.used ?? 0)) fullest.set(key, quota);
  }
  return [...fullest.values()];
}

/** @param {Lag} a @param {Lag} b @returns {Lag} */
const addLags = (a, b) => ({
  messages: a.messages + b.messages,
  bytes: a.bytes + b.bytes,
  ageMs: Math.max(a.ageMs, b.ageMs),
});

/** @typedef {Remote & { name: string, rateFrom: number, rateTo: number }} Link */

/** The words about a link are those of the node to which it looks worst. @param {Lags[]} all */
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
  return { links, onlyHere: all.map((one) => one.survey.onlyHere.lag).reduce(addLags) };
}
