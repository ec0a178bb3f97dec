// Browsing and searching the stored messages of a topic, across its partitions. Nothing is consumed.
/** @import { Entry, Message, Schema, Stretch } from "./types.js" */
import { CONSOLE, ApiError, request } from "./api.js";
import { decode } from "./decode.js";
import { subscriptionWord, topicPath } from "./names.js";

/** One step of a scan ends after this many matches, or after its budget of entries. */
const MATCHES_PER_STEP = 50;
const ENTRIES_PER_PARTITION = 2_000;
const ENTRIES_PER_STEP_MAX = 20_000;
/** Entries requested at once from all partitions together; the first page is smaller, for a fast first view. */
const [FIRST_PAGE, LATER_PAGE] = [50, 2_000];
const [PAGE_MIN, PAGE_MAX] = [10, 200];
const CONCURRENT_REQUESTS = 6;

/**
 * `source` is "newest", "oldest", or "of:" and a subscription; `property` is NAME or NAME=VALUE; times are Unix milliseconds.
 * @typedef {{ source: string, key: string, property: string, text: string, from?: number, until?: number }} Filter
 */

/**
 * A decoded message. `partition` is its index in a partitioned topic; `note` explains a value that could not be decoded.
 * @typedef {{ id: string, partition?: number, publishTime: number, producer?: string, schema?: Schema, text: string, note?: string,
 *   message?: Pick<Message, "key" | "properties" | "eventTime" | "size"> }} MessageRow
 */

/** @param {string} topic */
export const schemaPath = (topic) => `admin/v2/schemas/${topicPath(topic).replace(/^[^/]*\//, "")}`;

/** All versions, oldest first. @param {string} topic @returns {Promise<Schema[]>} */
export const schemasOf = async (topic) => (await request(`${schemaPath(topic)}/schemas`)).getSchemaResponses;

/** A page of a topic's log, or of a subscription's backlog. @param {string} topic @param {string | null} subscription @param {string} query @returns {Promise<Stretch>} */
export const readEntries = (topic, subscription, query) =>
  request(
    `${CONSOLE}/messages/${topicPath(topic)}${subscription ? `/${subscriptionWord(subscription)}` : ""}?${query}`,
  );

/** @param {Filter} filter @param {MessageRow} row */
function matches({ key, property, text, from = -Infinity, until = Infinity }, { publishTime, message, text: shown }) {
  const [name, ...value] = property.split("=");
  const properties = new Map(Object.entries(message?.properties ?? {}));
  return (
    publishTime >= from &&
    publishTime <= until &&
    (!key || message?.key === key) &&
    (!property || (value.length ? properties.get(name.trim()) === value.join("=").trim() : properties.has(name))) &&
    (!text || shown.toLowerCase().includes(text.toLowerCase()))
  );
}

/** @param {Entry} entry @param {Schema[]} schemas @param {number | undefined} partition @returns {MessageRow[]} */
function rowsOf({ id, publishTime, producer, schemaVersion, sealed, messages }, schemas, partition) {
  const row = { id, partition, publishTime, producer };
  if (sealed) return [{ ...row, text: "", note: `The value cannot be shown: ${sealed}.` }];
  const schema = schemaVersion === null ? schemas.at(-1) : schemas.find((one) => one.version === schemaVersion);
  return messages.map((message) => ({
    ...row,
    id: message.index === null ? id : `${id}:${message.index}`,
    message,
    schema,
    ...decode(message, schema),
  }));
}

/** Compares two `ledger:entry` positions. @param {string} a @param {string} b */
export function isBefore(a, b) {
  const [[ledgerA, entryA], [ledgerB, entryB]] = [a, b].map((id) => id.split(":").map(Number));
  return ledgerA < ledgerB || (ledgerA === ledgerB && entryA < entryB);
}

/** The read position in one partition. */
class Cursor {
  /** Entries that are fetched and not yet scanned. @type {Entry[]} */
  buffer = [];
  hasMore = true;
  fetched = 0;
  #lastId = "";
  /** @type {string[] | undefined} */
  #bounds;

  /** @param {string} topic @param {Filter} filter */
  constructor(topic, filter) {
    this.topic = topic;
    this.filter = filter;
  }

  /** The server translates the time range to positions, so that nothing outside it is read. */
  #findBounds() {
    /** @param {number | undefined} time @param {number} offset */
    const position = async (time, offset) => {
      if (time === undefined) return "";
      const { ledgerId, entryId } = await request(`admin/v2/${topicPath(this.topic)}/messageid/${Math.max(0, time)}`);
      return `${Math.max(0, ledgerId)}:${entryId + offset}`;
    };
    const { from, until } = this.filter;
    return Promise.all([position(from, -1), position(until && until + 1, 0)]);
  }

  /** @param {number} limit */
  async fetch(limit) {
    const [first, before] = (this.#bounds ??= await this.#findBounds());
    const [after, end, { source }] = [first || "0:-1", this.#lastId || before, this.filter];
    const start = { newest: end && `before=${end}`, oldest: `after=${this.#lastId || after}` }[source];
    const subscription = start === undefined ? source.slice("of:".length) : null;
    const {
      entries,
      covered = entries.length,
      lastId,
      hasMore,
    } = await readEntries(this.topic, subscription, `limit=${limit}&${start ?? `skip=${this.fetched}`}`);
    this.buffer = entries;
    this.fetched += covered;
    this.#lastId = lastId ?? entries.at(-1)?.id ?? this.#lastId;
    const isPast = source === "newest" ? !isBefore(after, this.#lastId) : before && !isBefore(this.#lastId, before);
    this.hasMore = hasMore && covered > 0 && !isPast;
  }
}

/** Merges the partitions by publish time. Each partition keeps its own order. */
export class Scan {
  /** @type {MessageRow[]} */
  rows = [];
  scanned = 0;
  isCancelled = false;
  /** @type {Schema[] | undefined} */
  #schemas;
  #cursors;

  /** @param {string[]} parts the partitions, or the topic itself @param {Filter} filter */
  constructor(parts, filter) {
    this.filter = filter;
    this.#cursors = parts.map((part) => new Cursor(part, filter));
  }

  get hasMore() {
    return this.#cursors.some((cursor) => cursor.hasMore || cursor.buffer.length > 0);
  }

  /** Fetches the next page of each partition whose buffer is empty. */
  async #refill() {
    const { length } = this.#cursors;
    const empty = this.#cursors.filter((cursor) => cursor.hasMore && !cursor.buffer.length);
    const worker = async () => {
      for (let cursor; !this.isCancelled && (cursor = empty.pop());) {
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

  /** Scans one step further. It can be called again after an error. */
  async more() {
    const cursors = this.#cursors;
    const schemas = (this.#schemas ??= await schemasOf(cursors[0].topic));
    const isNewestFirst = this.filter.source === "newest";
    const rowsMax = this.rows.length + MATCHES_PER_STEP;
    const scannedMax = this.scanned + Math.min(ENTRIES_PER_STEP_MAX, ENTRIES_PER_PARTITION * cursors.length);
    /** @param {Cursor} cursor */
    const rank = ({ buffer: [head] }) => (!head ? Infinity : isNewestFirst ? -head.publishTime : head.publishTime);
    let hiddenPages = 0;
    const hasBudget = () => this.rows.length < rowsMax && this.scanned + hiddenPages * PAGE_MAX < scannedMax;
    while (this.hasMore && !this.isCancelled && hasBudget()) {
      await this.#refill();
      const next = cursors.reduce((best, cursor) => (rank(cursor) < rank(best) ? cursor : best));
      const entry = next.buffer.shift();
      if (!entry) {
        // The pages held only entries that transactions hide.
        hiddenPages++;
        continue;
      }
      const partition = cursors.length > 1 ? cursors.indexOf(next) : undefined;
      const rows = rowsOf(entry, schemas, partition).filter((row) => matches(this.filter, row));
      this.rows.push(...(isNewestFirst ? rows.reverse() : rows));
      this.scanned++;
    }
  }
}
