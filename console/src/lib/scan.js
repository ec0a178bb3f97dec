// Looking through a topic for messages. Nothing is consumed.
/** @import { Entry, Message, Schema, Stretch } from "./types.js" */
import { CONSOLE, ask } from "./api.js";
import { decode } from "./decode.js";
import { subscriptionWord, topicPath } from "./names.js";

/** One go ends when it has found so many messages, or has looked at so many entries. */
const FOUND = 50;
const LOOKED_MAX = 2_000;

/**
 * `source` is "newest", "oldest", or "of:" and a subscription; `property` is NAME or NAME=VALUE; times are Unix milliseconds.
 * @typedef {{ source: string, key: string, property: string, text: string, from?: number, until?: number }} Filter
 * @typedef {{ id: string, entry: Entry, message?: Message, schema?: Schema, text: string, note?: string }} Found
 */

/** @param {string} topic @returns {Promise<Schema[]>} */
export const schemasOf = async (topic) =>
  (await ask(`admin/v2/schemas/${topicPath(topic).replace(/^[^/]*\//, "")}/schemas`)).getSchemaResponses;

/** @param {string} topic @param {string | null} subscription @param {string} query @returns {Promise<Stretch>} */
export const stretch = (topic, subscription, query) =>
  ask(`${CONSOLE}/messages/${topicPath(topic)}${subscription ? `/${subscriptionWord(subscription)}` : ""}?${query}`);

/** @param {Filter} filter @param {Found} found */
function passes({ key, property, text, from = -Infinity, until = Infinity }, { entry, message, text: shown }) {
  const [name, ...value] = property.split("=");
  const properties = new Map(Object.entries(message?.properties ?? {}));
  return (
    entry.publishTime >= from &&
    entry.publishTime <= until &&
    (!key || message?.key === key) &&
    (!property || (value.length ? properties.get(name.trim()) === value.join("=").trim() : properties.has(name))) &&
    (!text || shown.toLowerCase().includes(text.toLowerCase()))
  );
}

/** @param {Entry} entry @param {Schema[]} schemas @returns {Found[]} */
function open(entry, schemas) {
  if (entry.sealed) return [{ id: entry.id, entry, text: "", note: `It cannot be shown: ${entry.sealed}.` }];
  const schema =
    entry.schemaVersion === null ? schemas.at(-1) : schemas.find((one) => one.version === entry.schemaVersion);
  return entry.messages.map((message) => {
    const id = message.index === null ? entry.id : `${entry.id}:${message.index}`;
    return { id, entry, message, schema, ...decode(message, schema) };
  });
}

/** @param {string} a @param {string} b */
function isBefore(a, b) {
  const [[ledgerA, entryA], [ledgerB, entryB]] = [a, b].map((id) => id.split(":").map(Number));
  return ledgerA < ledgerB || (ledgerA === ledgerB && entryA < entryB);
}

export class Scan {
  /** @type {Found[]} */
  found = [];
  looked = 0;
  hasMore = true;
  /** The last entry that was looked at. */
  #at = "";
  /** @type {{ schemas: Schema[], after: string, before: string } | undefined} */
  #known;

  /** @param {string} topic @param {Filter} filter */
  constructor(topic, filter) {
    this.topic = topic;
    this.filter = filter;
  }

  /** The server finds where the times lie, so that nothing outside of them is read. */
  async #prepare() {
    /** @param {number | undefined} time @param {number} step */
    const place = async (time, step) => {
      if (time === undefined) return "";
      const { ledgerId, entryId } = await ask(`admin/v2/${topicPath(this.topic)}/messageid/${Math.max(0, time)}`);
      return `${Math.max(0, ledgerId)}:${entryId + step}`;
    };
    const { from, until } = this.filter;
    const asked = /** @type {const} */ ([schemasOf(this.topic), place(from, -1), place(until && until + 1, 0)]);
    const [schemas, after, before] = await Promise.all(asked);
    return { schemas, after: after || "0:-1", before };
  }

  async more() {
    const { schemas, after, before } = (this.#known ??= await this.#prepare());
    const { source } = this.filter;
    const [enough, lookedMax] = [this.found.length + FOUND, this.looked + LOOKED_MAX];
    for (let limit = FOUND; this.hasMore && this.found.length < enough && this.looked < lookedMax; limit = 200) {
      const end = this.#at || before;
      const start = { newest: end && `before=${end}`, oldest: `after=${this.#at || after}` }[source];
      const subscription = start === undefined ? source.slice("of:".length) : null;
      const { entries, hasMore } = await stretch(
        this.topic,
        subscription,
        `limit=${limit}&${start ?? `skip=${this.looked}`}`,
      );
      for (const entry of entries) {
        const found = open(entry, schemas).filter((one) => passes(this.filter, one));
        this.found.push(...(source === "newest" ? found.reverse() : found));
      }
      this.looked += entries.length;
      this.#at = entries.at(-1)?.id ?? this.#at;
      const isPast = source === "newest" ? !isBefore(after, this.#at) : before && !isBefore(this.#at, before);
      this.hasMore = hasMore && entries.length > 0 && !isPast;
    }
  }
}
