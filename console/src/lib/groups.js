// Groups: the subscriptions, Kafka groups, queues and MQTT sessions that read topics.
/** @import { Caller, Gap, GroupKind, GroupPage, GroupRow, NodeGroupRow, Stats, TopicGroups } from "./types.js" */
import { ApiError, CONSOLE, reasonOf, request, requestAll } from "./api.js";
import { counted, span } from "./format.js";
import { batchQueries, isAdminOf, nameOrder, scopePath, splitTopic, wholeTopic } from "./names.js";
import { link } from "./route.js";

/** The server's limit on rows per request. */
export const ROWS_MAX = 1_000;
/** A group needs attention if this many messages wait and it has no consumer, or if a message has waited this long. */
const BEHIND_MESSAGES = 1_000;
const BEHIND_SECONDS = 300;
/** Limits how long an unavailable coordinator or service delays a topic's page. */
const TOPIC_GROUPS_MS_MAX = 5_000;

/** @type {Record<GroupKind, string>} */
export const KINDS = {
  subscription: "Subscription",
  kafka: "Kafka group",
  share: "Share group",
  queue: "AMQP queue",
  mqtt: "MQTT session",
};

/** @param {GroupRow} row */
export const keyOf = ({ topic, name, kind }) => `${topic}\0${name}\0${kind}`;

/** The server's tie-break. @param {GroupRow} row */
function sortKey({ topic, name, kind }) {
  const { tenant, namespace, local, domain } = splitTopic(topic) ?? {};
  return [tenant, namespace, local, name, domain, kind].join("\0");
}

/** @param {number | null} a @param {number | null} b */
const longer = (a, b) => (a === null || b === null ? (a ?? b) : Math.max(a, b));

/** Adds up the partitions of each group; largest lag first. @param {NodeGroupRow[]} rows */
export function mergeRows(rows) {
  /** @type {Map<string, NodeGroupRow>} */
  const merged = new Map();
  for (const given of rows) {
    // An older node lists only subscriptions, without their lag in seconds.
    const row = { ...given, kind: given.kind ?? "subscription", lagSeconds: given.lagSeconds ?? null };
    const key = sortKey(row);
    const other = merged.get(key);
    merged.set(key, {
      ...row,
      ...(other && {
        loaded: row.loaded + other.loaded,
        backlog: row.backlog + other.backlog,
        lagSeconds: longer(row.lagSeconds, other.lagSeconds),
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

/** @param {string} scope @param {string} query @returns {Promise<{ byNode: Map<number, GroupPage>, gaps: Gap[] }>} */
const fetchPage = (scope, query) => requestAll(`${CONSOLE}/subscriptions${scopePath(scope)}?${query}`);

/** The `limit` groups with the largest lag. @param {string} scope @param {number} limit @param {string} [search] */
export async function topGroups(scope, limit, search = "") {
  const { byNode, gaps } = await fetchPage(scope, String(new URLSearchParams({ search, limit: `${limit}` })));
  const pages = [...byNode.values()];
  const isTruncated = pages.some((page) => page.hasMore);
  let rows = mergeRows(pages.flatMap((page) => page.subscriptions));
  // A node that truncated its list may own more partitions of a listed group.
  const partial = isTruncated && pages.length > 1 ? rows.filter((row) => row.loaded < row.partitions) : [];
  if (partial.length) {
    const queries = batchQueries(partial.map(({ topic, name }) => ({ topic, subscription: name })));
    const responses = await Promise.all(queries.map((query) => fetchPage(scope, `${query}limit=${ROWS_MAX}`)));
    const exact = mergeRows(responses.flatMap((one) => [...one.byNode.values()].flatMap((page) => page.subscriptions)));
    const replaced = new Set(exact.map(keyOf));
    rows = mergeRows([...rows.filter((row) => !replaced.has(keyOf(row))), ...exact]);
    gaps.push(...responses.flatMap((one) => one.gaps));
  }
  const uniqueGaps = [...new Map(gaps.map((gap) => [gap.node, gap])).values()];
  return { gaps: uniqueGaps, rows: rows.slice(0, limit), hasMore: isTruncated || rows.length > limit };
}

/** @param {GroupRow} row */
export function isBehind({ kind, backlog, lagSeconds, consumers, isBlocked }) {
  if (!backlog) return false;
  if (isBlocked || (!consumers && backlog >= BEHIND_MESSAGES)) return true;
  // Devices are often offline for long, and their sessions exist to queue messages meanwhile.
  return (lagSeconds ?? 0) >= BEHIND_SECONDS && (consumers > 0 || kind !== "mqtt");
}

/** A sentence about a group that is behind. @param {GroupRow} row */
export function behindText({ kind, name, topic, backlog, lagSeconds, consumers, isBlocked }) {
  const cause = isBlocked ? "is blocked by unacknowledged messages and " : consumers ? "" : "has no consumers and ";
  const lag = `${counted(backlog ?? 0, "message")}${lagSeconds && lagSeconds >= 1 ? ` (${span(lagSeconds * 1_000)})` : ""}`;
  return `${KINDS[kind]} “${name}” ${cause}is ${lag} behind on ${topic.replace("persistent://", "")}.`;
}

/** The page on which the caller acts on a group. @param {GroupRow} row @param {Caller} caller */
export function groupLink({ kind, name, topic }, caller) {
  const { tenant = "", namespace } = splitTopic(topic) ?? {};
  const scope = `${tenant}/${namespace}`;
  if (kind === "kafka" || kind === "share") return link("kafka", { name: scope, group: name });
  if (kind === "subscription" || !isAdminOf(caller, tenant)) return link("topic", { name: topic });
  return link(kind === "queue" ? "amqp" : "mqtt", { name: scope, item: name });
}

/** A namespace with many Kafka groups needs several pages. @param {string} path @param {AbortSignal} signal */
async function fetchPages(path, signal) {
  const pages = [];
  for (let after = ""; typeof after === "string"; after = pages.at(-1).next) {
    pages.push(await request(`${path}&after=${encodeURIComponent(after)}`, { signal }));
  }
  return { groups: pages.flatMap((page) => page.groups), errors: pages.flatMap((page) => page.errors) };
}

/** The groups of a whole topic. `groups` is null if they are unavailable. @param {string} topic @returns {Promise<TopicGroups>} */
export async function fetchTopicGroups(topic) {
  const { domain, tenant, namespace, local = "" } = splitTopic(wholeTopic(topic)) ?? {};
  // Only subscriptions read a non-persistent topic.
  if (domain !== "persistent") return { groups: null, errors: [] };
  const path = `admin/v2/meridian/groups${scopePath(`${tenant}/${namespace}`)}?topic=${encodeURIComponent(local)}`;
  return fetchPages(path, AbortSignal.timeout(TOPIC_GROUPS_MS_MAX)).catch((error) => {
    // An older node lacks the route, and a role with a grant on only this topic may not use it.
    const isExpected = error instanceof ApiError && [401, 403, 404].includes(error.status);
    return { groups: null, errors: isExpected ? [] : [reasonOf(error)] };
  });
}

/**
 * The rows of a topic's page, and its stats without internal readers. The page of a partition takes the figures of
 * subscriptions from its stats, because `groups` covers the whole topic.
 * @param {string} topic @param {Stats} all @param {TopicGroups["groups"]} groups
 */
export function joinGroups(topic, all, groups) {
  const listed = new Map(groups?.filter((one) => one.kind === "subscription").map((one) => [one.name, one]));
  const visible = Object.entries(all.subscriptions).filter(([name]) => !groups || listed.has(name));
  /** @type {GroupRow[]} */
  const subscriptions = visible.map(([name, own]) => {
    const whole = wholeTopic(topic) === topic ? listed.get(name) : undefined;
    return {
      topic,
      name,
      kind: "subscription",
      backlog: whole?.lag ?? own.msgBacklog ?? 0,
      lagSeconds: whole?.lagSeconds ?? null,
      consumers: whole?.consumers ?? own.consumers.length,
      unacked: own.unackedMessages ?? 0,
      rateOut: own.msgRateOut,
      isBlocked: own.blockedSubscriptionOnUnackedMsgs,
    };
  });
  const others = (groups ?? [])
    .filter((one) => one.kind !== "subscription")
    .map(({ lag, ...one }) => ({ ...one, backlog: lag, isBlocked: false }));
  // By name, so that the buttons of a row do not move under the pointer.
  const rows = [...subscriptions, ...others].sort(nameOrder);
  return { rows, stats: { ...all, subscriptions: Object.fromEntries(visible) } };
}
