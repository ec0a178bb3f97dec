// Browsing and searching the stored messages of a topic, across its partitions. Nothing is consumed.
/** @import { Entry, Message, Schema, Stretch } from "./types.js" */
/** @import { Decoded } from "./confluent.js" */
import { CONSOLE, ApiError, request } from "./api.js";
import { Registry } from "./confluent.js";
import { decode } from "./decode.js";
import { subscriptionWord, topicPath } from "./names.js";

/** One step of a scan ends after this many matches, or after its budget of entries or of time. */
const MATCHES_PER_STEP = 50;
const ENTRIES_PER_PARTITION = 2_000;
const ENTRIES_PER_STEP_MAX = 20_000;
const STEP_MS_MAX = 10_000;
/** A step lets the page draw, and react to Stop, this often. */
const SLICE_MS = 100;
/** Entries requested at once from all partitions together; the first page is smaller, for a fast first view. */
const [FIRST_PAGE, LATER_PAGE] = [50, 2_000];
const [PAGE_MIN, PAGE_MAX] = [10, 200];
const CONCURRENT_REQUESTS = 6;

/**
 * `source` is "newest", "oldest", or "of:" and a subscription; `property` is NAME or NAME=VALUE; times are Unix milliseconds.
 * Each partition is read from `offset` on, in the order of the source.
 * @typedef {{ source: string, key: string, property: string, text: string, from?: number, until?: number, offset?: number }} Filter
 */

/**
 * A decoded message. `partition` is its index in a partitioned topic; `note` explains a value that could not be decoded.
 * @typedef {Decoded & { id: string, partition?: number, offset?: number, publishTime: number, producer?: string, isKafka?: boolean,
 *   schema?: Schema, key?: Decoded, message?: Pick<Message, "key" | "properties" | "eventTime" | "size"> }} MessageRow
 */

/** A message that is not yet decoded, or an entry without readable ones. @typedef {{ entry: Entry, message?: Message, offset: number, time: number }} Item */

/** @param {string} topic */
export const schemaPath = (topic) => `admin/v2/schemas/${topicPath(topic).replace(/^[^/]*\//, "")}`;

/** All versions, oldest first. @param {string} topic @returns {Promise<Schema[]>} */
export const schemasOf = async (topic) => (await request(`${schemaPath(topic)}/schemas`)).getSchemaResponses;

/** A page of a topic's log, or of a subscription's backlog. @param {string} topic @param {string | null} subscription @param {string} query @returns {Promise<Stretch>} */
export const readEntries = (topic, subscription, query) =>
  request(
    `${CONSOLE}/messages/${topicPath(topic)}${subscription ? `/${subscriptionWord(subscription)}` : ""}?${query}`,
  );

/** @param {Pick<MessageRow, "producer">} row */
export const serviceOf = ({ producer }) => /^(mqtt|amqp)-[\da-f]+\b/.exec(producer ?? "")?.[1];

/** Whether an MQTT topic name matches a filter with `+` and `#`. @param {string} filter @param {string} name */
function matchesTopicFilter(filter, name) {
  const [wanted, levels] = [filter.split("/"), name.split("/")];
  const isOpen = wanted.at(-1) === "#" && Boolean(wanted.pop());
  const fits = isOpen ? levels.length >= wanted.length : levels.length === wanted.length;
  return fits && wanted.every((level, at) => level === "+" || level === levels[at]);
}

/** As stored, as decoded, or as a decoded string without its quotes. @param {string} key @param {MessageRow} row */
const hasKey = (key, row) =>
  row.message?.key === key ||
  row.key?.text === key ||
  (Boolean(row.key?.format) && row.key?.text === JSON.stringify(key)) ||
  (serviceOf(row) === "mqtt" && matchesTopicFilter(key, row.key?.text ?? ""));

/** Whether the decoded key or value contains a text, in any case. @param {MessageRow} row @param {string} text */
export const contains = (row, text) =>
  [row.text, row.key?.text ?? row.message?.key].some((own) => own?.toLowerCase().includes(text.toLowerCase()));

/** @param {Filter} filter @param {MessageRow} row */
function matches({ key, property, text }, row) {
  const [name, ...value] = property.split("=");
  const properties = new Map(Object.entries(row.message?.properties ?? {}));
  return (
    (!key || hasKey(key, row)) &&
    (!property || (value.length ? properties.get(name.trim()) === value.join("=").trim() : properties.has(name))) &&
    (!text || contains(row, text))
  );
}

/**
 * A message that names a version of the topic's schema is decoded with it; any other may name a schema in the registry.
 * @param {Pick<Entry, "schemaVersion" | "sealed">} entry @param {Message | undefined} message @param {Schema[]} schemas @param {Registry} registry
 * @returns {Promise<Decoded & Pick<MessageRow, "schema" | "key">>}
 */
export async function decodeStored({ schemaVersion, sealed }, message, schemas, registry) {
  if (!message || sealed) return { text: "", note: `The value cannot be shown: ${sealed}.` };
  const schema = schemaVersion === null ? schemas.at(-1) : schemas.find((one) => one.version === schemaVersion);
  const value = schemaVersion === null ? await registry.value(message, schema) : undefined;
  return { key: await registry.key(message), ...(value ?? { schema, ...decode(message, schema) }) };
}

/** A Kafka batch has the time of its latest record. @param {Entry} entry @returns {Item[]} */
function itemsOf(entry) {
  if (entry.sealed) return [{ entry, offset: entry.offset, time: entry.publishTime }];
  return entry.messages.map((message) => {
    const time = (entry.isKafka && message.eventTime) || entry.publishTime;
    return { entry, message, offset: entry.offset + (message.index ?? 0), time };
  });
}

/** Compares two `ledger:entry` positions. @param {string} a @param {string} b */
export function isBefore(a, b) {
  const [[ledgerA, entryA], [ledgerB, entryB]] = [a, b].map((id) => id.split(":").map(Number));
  return ledgerA < ledgerB || (ledgerA === ledgerB && entryA < entryB);
}

/** The read position in one partition. */
class Cursor {
  /** Fetched and not yet scanned, the next one last. @type {Item[]} */
  buffer = [];
  hasMore = true;
  /** Entries. */
  fetched = 0;
  isCompacted = false;
  /** The lowest and the highest that were scanned. @type {[number, number] | undefined} */
  offsets;
  #lastId = "";
  /** @type {string[] | undefined} */
  #bounds;

  /** @param {string} topic @param {Filter} filter */
  constructor(topic, filter) {
    this.topic = topic;
    this.filter = filter;
  }

  /** The server translates times and offsets to the positions between which to read. */
  async #findBounds() {
    const { from, until, offset, source } = this.filter;
    /** @param {string} name @param {number | undefined} value @param {number} shift */
    const position = async (name, value, shift) => {
      if (value === undefined) return [];
      const path = `${CONSOLE}/position/${topicPath(this.topic)}?${name}=${Math.max(0, value)}`;
      const { ledger, entry } = await request(path);
      return [`${ledger}:${entry + shift}`];
    };
    // The batch at a bound can have messages on both sides of it.
    const [start, end, own] = await Promise.all([
      position("time", from, -1),
      position("time", until && until + 1, 1),
      position("offset", offset, source === "newest" ? 1 : -1),
    ]);
    (source === "newest" ? end : start).push(...own);
    return [
      start.reduce((a, b) => (isBefore(a, b) ? b : a), "0:-1"),
      end.reduce((a, b) => (a && isBefore(a, b) ? a : b), ""),
    ];
  }

  /** @param {Item} item */
  #isInRange(item) {
    const { from = -Infinity, until = Infinity, offset, source } = this.filter;
    const isReached = offset === undefined || (source === "newest" ? item.offset <= offset : item.offset >= offset);
    return isReached && item.time >= from && item.time <= until;
  }

  /** @param {number} limit */
  async fetch(limit) {
    const [after, before] = (this.#bounds ??= await this.#findBounds());
    const [end, { source }] = [this.#lastId || before, this.filter];
    const start = { newest: end && `before=${end}`, oldest: `after=${this.#lastId || after}` }[source];
    const subscription = start === undefined ? source.slice("of:".length) : null;
    const page = await readEntries(this.topic, subscription, `limit=${limit}&${start ?? `skip=${this.fetched}`}`);
    const { entries, covered = entries.length, lastId, hasMore } = page;
    const items = entries.flatMap((entry) => (source === "newest" ? itemsOf(entry).reverse() : itemsOf(entry)));
    this.buffer = items.filter((item) => this.#isInRange(item)).reverse();
    this.fetched += covered;
    this.isCompacted = Boolean(page.isCompacted);
    this.#lastId = lastId ?? entries.at(-1)?.id ?? this.#lastId;
    const isPast = source === "newest" ? !isBefore(after, this.#lastId) : before && !isBefore(this.#lastId, before);
    this.hasMore = hasMore && covered > 0 && !isPast;
  }
}

/** @param {[number, number] | undefined} range @param {number} value @returns {[number, number]} */
const widened = (range, value) => [Math.min(range?.[0] ?? value, value), Math.max(range?.[1] ?? value, value)];

/** Merges the partitions by time. Each partition keeps its own order. */
export class Scan {
  /** @type {MessageRow[]} */
  rows = [];
  /** Messages, and those of them whose value a text search has not seen in its decoded form. */
  scanned = 0;
  undecoded = 0;
  /** The earliest and the latest that were scanned. @type {[number, number] | undefined} */
  times;
  #isStopped = false;
  /** @type {Schema[] | undefined} */
  #schemas;
  #registry;

  /** @param {string[]} parts the partitions, or the topic itself @param {Filter} filter */
  constructor(parts, filter) {
    this.filter = filter;
    this.cursors = parts.map((part) => new Cursor(part, filter));
    this.#registry = new Registry(parts[0]);
  }

  get hasMore() {
    return this.cursors.some((cursor) => cursor.hasMore || cursor.buffer.length > 0);
  }

  /** Ends the current step. */
  stop() {
    this.#isStopped = true;
  }

  /** Fetches the next page of each partition whose buffer is empty. */
  async #refill() {
    const { length } = this.cursors;
    const empty = this.cursors.filter((cursor) => cursor.hasMore && !cursor.buffer.length);
    const worker = async () => {
      for (let cursor; !this.#isStopped && (cursor = empty.pop());) {
        const share = Math.ceil((cursor.fetched ? LATER_PAGE : FIRST_PAGE) / length);
        try {
          await cursor.fetch(Math.min(PAGE_MAX, Math.max(PAGE_MIN, share)));
        } catch (error) {
          // A partition that was never used does not exist yet.
          if (length === 1 || !(error instanceof ApiError && error.status === 404)) throw error;
          cursor.hasMore = false;
        }
      }
    };
    // All requests settle before an error is thrown, so that a retry never overlaps with them.
    const results = await Promise.allSettled(
      Array.from({ length: Math.min(CONCURRENT_REQUESTS, empty.length) }, worker),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** The messages at the offset that was asked for come first. @param {Cursor} cursor */
  #rank({ buffer }) {
    const next = buffer.at(-1);
    if (!next) return Infinity;
    return next.offset === this.filter.offset ? -Infinity : this.filter.source === "newest" ? -next.time : next.time;
  }

  /** @param {Cursor} cursor @param {Schema[]} schemas */
  async #scanNext(cursor, schemas) {
    const { entry, message, offset, time } = cursor.buffer[cursor.buffer.length - 1];
    const decoded = await decodeStored(entry, message, schemas, this.#registry);
    // Only now, so that the message is scanned again if the registry was unavailable.
    cursor.buffer.pop();
    const id = typeof message?.index === "number" ? `${entry.id}:${message.index}` : entry.id;
    const partition = this.cursors.length > 1 ? this.cursors.indexOf(cursor) : undefined;
    const { producer, isKafka } = entry;
    const row = { id, partition, offset, publishTime: time, producer, isKafka, message, ...decoded };
    if (matches(this.filter, row)) this.rows.push(row);
    this.scanned++;
    if (decoded.note && message?.payload !== null) this.undecoded++;
    [this.times, cursor.offsets] = [widened(this.times, time), widened(cursor.offsets, offset)];
  }

  /** Scans one step further. It can be called again after an error or a stop. @param {() => void} [onProgress] */
  async more(onProgress) {
    this.#isStopped = false;
    const { cursors } = this;
    const schemas = (this.#schemas ??= await schemasOf(cursors[0].topic));
    const fetched = () => cursors.reduce((sum, cursor) => sum + cursor.fetched, 0);
    const rowsMax = this.rows.length + MATCHES_PER_STEP;
    const fetchedMax = fetched() + Math.min(ENTRIES_PER_STEP_MAX, ENTRIES_PER_PARTITION * cursors.length);
    const began = performance.now();
    for (let drawn = began; this.hasMore && !this.#isStopped && this.rows.length < rowsMax;) {
      // The order is known only while every partition has a message in its buffer.
      if (cursors.some((cursor) => cursor.hasMore && !cursor.buffer.length)) {
        if (fetched() >= fetchedMax) return;
        await this.#refill();
      } else {
        const next = cursors.reduce((best, cursor) => (this.#rank(cursor) < this.#rank(best) ? cursor : best));
        await this.#scanNext(next, schemas);
      }
      if (performance.now() - began > STEP_MS_MAX) return;
      if (performance.now() - drawn > SLICE_MS) {
        onProgress?.();
        await new Promise((resolve) => setTimeout(resolve));
        drawn = performance.now();
      }
    }
  }
}
