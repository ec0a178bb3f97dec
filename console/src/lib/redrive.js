// Dead letters go back to their topic. Each is acknowledged only after it is stored there: a failure can double one, never lose it.
/** @import { Entry, Message, Schema } from "./types.js" */
import { request } from "./api.js";
import { iso } from "./format.js";
import { splitTopic, topicPath, wholeTopic } from "./names.js";
import { readEntries, schemasOf } from "./scan.js";

/** What clients add on the way to a dead-letter topic. */
const MARKS = [
  "REAL_TOPIC",
  "REAL_SUBSCRIPTION",
  "ORIGIN_MESSAGE_ID",
  "ORIGIN_MESSAGE_IDY_TIME",
  "RECONSUMETIMES",
  "DELAY_TIME",
];
/** Of one request that publishes; between nodes it may have 1 MiB. */
const MESSAGES_MAX = 500;
const BYTES_MAX = 512 << 10;

/** @typedef {{ moved: number, left: Map<string, number> }} Tally */

/** Where a message says that it came from. @param {Pick<Message, "properties"> | undefined} message */
export function originOf(message) {
  const name = message?.properties.REAL_TOPIC;
  return name === undefined
    ? undefined
    : (splitTopic(name.includes("/") ? name : `public/default/${name}`)?.full ?? name);
}

/**
 * Whoever may publish dead letters could name any topic in them, so only the one that the user confirmed counts.
 * @param {Entry} entry @param {string} target
 */
function whyLeft(entry, target) {
  if (entry.sealed) return "encrypted, chunked or damaged";
  if (entry.messages.some((one) => wholeTopic(originOf(one) ?? target) !== wholeTopic(target)))
    return "from another topic";
  if (entry.messages.some((one) => one.hasBinaryKey || one.payload === null)) {
    return "with an ordering key, a binary key or a null value";
  }
  return undefined;
}

/** @param {Message} message */
const draft = ({ payload, key, properties, eventTime }) => ({
  payloadBase64: payload,
  key,
  properties: Object.fromEntries(Object.entries(properties).filter(([name]) => !MARKS.includes(name))),
  eventTime: eventTime && iso(eventTime),
});

/** @param {string} topic @param {number | undefined} schemaVersion @param {Message[]} messages */
async function publish(topic, schemaVersion, messages) {
  for (let at = 0; at < messages.length;) {
    const drafts = [];
    for (let bytes = 0; at < messages.length && drafts.length < MESSAGES_MAX; at++) {
      bytes += JSON.stringify(messages[at]).length;
      if (bytes > BYTES_MAX && drafts.length) break;
      drafts.push(draft(messages[at]));
    }
    const answer = await request(`topics/${topicPath(topic)}`, {
      method: "POST",
      body: { schemaVersion, messages: drafts },
    });
    const failed = answer.messagePublishResults.find((/** @type {{ errorCode: number }} */ one) => one.errorCode);
    if (failed) throw new Error(`${topic} did not take a message: ${failed.errorMsg}`);
  }
}

/** The number that the schema of an entry has in the target; null if it has none. @param {Entry} entry @param {Schema[]} own @param {Schema[]} theirs */
function versionIn(entry, own, theirs) {
  const schema = own.find((one) => one.version === entry.schemaVersion);
  if (!schema || schema.type === "NONE") return undefined;
  return theirs.findLast((one) => one.type === schema.type && one.data === schema.data)?.version ?? null;
}

/**
 * Moves the first `backlog` entries of a subscription: what dies again meanwhile stays.
 * @param {{ topic: string, subscription: string, backlog: number, target: string }} order
 * @param {Tally} tally @param {() => boolean} goesOn is asked after each stretch
 */
export async function redrive({ topic, subscription, backlog, target }, tally, goesOn) {
  // In a path a browser takes these for folders.
  if (/^\.\.?$/.test(subscription)) throw new Error("A browser cannot acknowledge on this subscription: use another.");
  const [own, theirs] = await Promise.all([schemasOf(topic), schemasOf(target)]);
  const ack = `topics/${topicPath(topic)}/subscription/${encodeURIComponent(subscription)}/ack`;
  for (let [seen, skip] = [0, 0]; seen < backlog && goesOn();) {
    const { entries, covered = entries.length } = await readEntries(
      topic,
      subscription,
      `whole&skip=${skip}&limit=${Math.min(100, backlog - seen)}`,
    );
    if (!covered) break;
    seen += covered;
    skip += covered - entries.length;
    /** Entries that follow each other and have one schema. @type {{ version?: number, entries: Entry[] }[]} */
    const runs = [];
    for (const entry of entries) {
      const version = versionIn(entry, own, theirs);
      const why = whyLeft(entry, target) ?? (version === null ? "with a schema that the topic does not have" : "");
      if (why || version === null) {
        tally.left.set(why, (tally.left.get(why) ?? 0) + Math.max(1, entry.messages.length));
        skip++;
      } else if (runs.length && runs[runs.length - 1].version === version) runs[runs.length - 1].entries.push(entry);
      else runs.push({ version, entries: [entry] });
    }
    for (const run of runs) {
      const messages = run.entries.flatMap((entry) => entry.messages);
      await publish(target, run.version, messages);
      await request(ack, { method: "POST", body: { messageIds: run.entries.map((entry) => entry.id) } });
      tally.moved += messages.length;
    }
  }
}
