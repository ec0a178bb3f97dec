// A namespace's functions and connectors, with their lag and the rates of their topics.
/** @import { FunctionRow, NodeGroupRow } from "./types.js" */
import { ApiError, request } from "./api.js";
import { ROWS_MAX, topGroups } from "./groups.js";
import { scopePath, splitTopic, wholeTopic } from "./names.js";
import { figuresOf } from "./region.js";

/** Each namespace costs two requests per node. */
const NAMESPACES_MAX = 8;
const TOPICS_MAX = 500;

/** @typedef {"function" | "source" | "sink"} Component */

/** @param {FunctionRow} row @returns {Component} */
export const componentOf = ({ runtime }) =>
  runtime === "SOURCE" ? "source" : runtime === "SINK" ? "sink" : "function";

/** @param {Component} kind @param {string} namespace @param {string[]} words the segments that follow the namespace */
export function componentPath(kind, namespace, ...words) {
  // Browsers resolve these segments even if encoded, and would request another path.
  const dots = words.find((word) => word === "." || word === "..");
  if (dots) throw new Error(`A browser cannot address “${dots}”: use meridian admin ${kind}s.`);
  return [`admin/v3/${kind}s${scopePath(namespace)}`, ...words.map(encodeURIComponent)].join("/");
}

/** @param {string} namespace @param {string[]} words */
export const functionsPath = (namespace, ...words) => componentPath("function", namespace, ...words);

/** The sources and the sinks, or only the kind that the caller may manage. @param {string} namespace @returns {Promise<FunctionRow[]>} */
export async function listConnectors(namespace) {
  const list = (/** @type {Component} */ kind) => request(`${componentPath(kind, namespace)}?details=true`);
  const lists = await Promise.allSettled([list("source"), list("sink")]);
  const errors = lists.flatMap((one) => (one.status === "rejected" ? [one.reason] : []));
  const error = errors.find((one) => errors.length > 1 || !(one instanceof ApiError && one.status === 403));
  if (error) throw error;
  return lists.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
}

/** @param {string} namespace @returns {Promise<FunctionRow[]>} */
export const listFunctions = (namespace) => request(`${functionsPath(namespace)}?details=true`);

/** @param {string} topic a name or a pattern */
export function namespaceOf(topic) {
  const name = splitTopic(topic);
  return name ? `${name.tenant}/${name.namespace}` : "";
}

/**
 * The backlog of the function's subscription; null if it is unknown. A pattern stands for its namespace, because a tenant's
 * regular expression could hang the page.
 * @param {FunctionRow} row @param {NodeGroupRow[]} subscriptions
 */
export function lagOf({ inputs, patterns, subscription }, subscriptions) {
  const read = new Set([...inputs.map(wholeTopic), ...patterns.map(namespaceOf)]);
  const own = subscriptions.filter(
    ({ name, topic }) => name === subscription && (read.has(topic) || read.has(namespaceOf(topic))),
  );
  return own.length ? own.reduce((sum, one) => sum + one.backlog, 0) : null;
}

/** Leaves out the namespaces that the caller cannot read: their numbers are shown as unknown. @param {FunctionRow[]} functions */
export async function loadTraffic(functions) {
  const topics = new Set(functions.flatMap((one) => [...one.inputs, one.output ?? "", one.deadLetterTopic ?? ""]));
  const namespaces = new Set([...topics, ...functions.flatMap((one) => one.patterns)].map(namespaceOf).filter(Boolean));
  const requests = [...namespaces].slice(0, NAMESPACES_MAX).map((namespace) => {
    const names = [...topics].filter((topic) => namespaceOf(topic) === namespace).slice(0, TOPICS_MAX);
    return Promise.all([topGroups(namespace, ROWS_MAX), figuresOf(namespace, names)]);
  });
  const responses = (await Promise.allSettled(requests)).flatMap((one) =>
    one.status === "fulfilled" ? [one.value] : [],
  );
  return {
    subscriptions: responses.flatMap(([{ rows }]) => rows.filter((row) => row.kind === "subscription")),
    topics: new Map(responses.flatMap(([, { sums }]) => [...sums])),
    gaps: responses.at(0)?.[0].gaps,
  };
}

/** @typedef {Awaited<ReturnType<typeof loadTraffic>>} Traffic */
