// Confluent's wire format: a zero byte, a schema id, and the data. Schemas come from the registry of the topic's namespace.
/** @import { Message, Schema } from "./types.js" */
import { ApiError, reasonOf, request } from "./api.js";
import { parseAvro, readAvro } from "./avro.js";
import { bytesOf, decode, plain } from "./decode.js";
import { topicPath } from "./names.js";
import { Protobuf } from "./protobuf.js";

const PREFIX_BYTES = 5;
/** Any binary value may look like this format, so the schemas that are kept, and requested per period, are limited. */
const SCHEMAS_MAX = 100;
const LOOKUP_PERIOD_MS = 10_000;
/** As in the registry. */
const REFERENCES_MAX = 100;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** `format` names the schema that decoded the text; `note` says why none did. @typedef {{ text: string, format?: string, note?: string }} Decoded */
/** `name` is that of the Protobuf message. @typedef {{ type: string, read: (bytes: Uint8Array) => { text: string, name?: string } }} Decoder */

/** @param {Uint8Array} bytes @returns {number} 0 if they are not in this format */
const idOf = (bytes) =>
  bytes.length >= PREFIX_BYTES && bytes[0] === 0 ? Math.max(0, new DataView(bytes.buffer).getInt32(1)) : 0;

/** The live tail is not told whether a key is in Base64. @param {Pick<Message, "key" | "isKeyBase64">} message */
function keyBytes({ key, isKeyBase64 }) {
  const isBase64 = isKeyBase64 !== false && /^[A-Za-z\d+/]*={0,2}$/.test(key ?? "") && (key ?? "").length % 4 === 0;
  return isBase64 ? bytesOf(key ?? "") : new TextEncoder().encode(key ?? "");
}

/** @param {string | null} payload */
const valueId = (payload) => idOf(bytesOf(payload?.slice(0, 8) ?? ""));

/** Whether decoding a message may need the registry. @param {Pick<Message, "key" | "isKeyBase64" | "payload">} message */
export const hasSchemaId = (message) => valueId(message.payload) > 0 || idOf(keyBytes(message)) > 0;

/** Resolves the escapes in strings, so that a search finds their characters. Numbers keep their digits. @param {Uint8Array} bytes */
function readJson(bytes) {
  const text = UTF8.decode(bytes);
  JSON.parse(text);
  return { text: text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"/g, (string) => JSON.stringify(JSON.parse(string))) };
}

export class Registry {
  /** By id, oldest first. A text says why there is no decoder. @type {Map<number, Decoder | string>} */
  #decoders = new Map();
  #period = { start: 0, lookups: 0 };
  #path;

  /** @param {string} topic */
  constructor(topic) {
    this.#path = `schema-registry/namespaces/${topicPath(topic).split("/").slice(1, 3).join("/")}`;
  }

  /** @param {number} id @returns {Promise<Decoder>} */
  async #load(id) {
    const path = `${this.#path}/schemas/ids/${id}`;
    const { schemaType = "AVRO", schema, references = [] } = await request(`${path}?format=serialized`);
    if (schemaType === "JSON") return { type: "JSON Schema", read: readJson };
    if (schemaType === "AVRO") {
      const avro = parseAvro(references.length ? (await request(`${path}?format=resolved`)).schema : schema);
      // Serializers write the bytes of a "bytes" schema without their length.
      const read = (/** @type {Uint8Array} */ bytes) =>
        avro === "bytes" ? plain(bytes) : JSON.stringify(readAvro(avro, bytes));
      return { type: "Avro", read: (bytes) => ({ text: read(bytes) }) };
    }
    const [files, seen] = [[bytesOf(schema)], new Set()];
    for (const { subject, version } of references) {
      const file = `subjects/${encodeURIComponent(subject)}/versions/${version}`;
      if (seen.has(file)) continue;
      if (seen.add(file).size > REFERENCES_MAX) throw new Error(`it has over ${REFERENCES_MAX} references`);
      const imported = await request(`${this.#path}/${file}?format=serialized&deleted=true`);
      files.unshift(bytesOf(imported.schema));
      references.push(...(imported.references ?? []));
    }
    const protobuf = new Protobuf(files);
    const read = (/** @type {Uint8Array} */ bytes) => {
      const { name, value } = protobuf.readIndexed(bytes);
      return { name, text: JSON.stringify(value) };
    };
    return { type: "Protobuf", read };
  }

  /** @param {number} id @throws if the registry is unavailable, so that a search does not pass over values */
  async #decoderOf(id) {
    const [known, now] = [this.#decoders.get(id), performance.now()];
    if (known) return known;
    if (now - this.#period.start > LOOKUP_PERIOD_MS) this.#period = { start: now, lookups: 0 };
    if (++this.#period.lookups > SCHEMAS_MAX) return `over ${SCHEMAS_MAX} other ids have just been looked up`;
    const decoder = await this.#load(id).catch((error) => {
      if (error instanceof ApiError && (!error.status || error.status === 429 || error.status >= 500)) throw error;
      return reasonOf(error);
    });
    this.#decoders.set(id, decoder);
    if (this.#decoders.size > SCHEMAS_MAX) this.#decoders.delete([...this.#decoders.keys()][0]);
    return decoder;
  }

  /** @param {Uint8Array} bytes @returns {Promise<Decoded & { hasSchema: boolean }>} */
  async #decode(bytes) {
    const id = idOf(bytes);
    const decoder = await this.#decoderOf(id);
    if (typeof decoder === "string") {
      return { text: plain(bytes), note: `Cannot read schema ${id} from the registry: ${decoder}.`, hasSchema: false };
    }
    try {
      const { text, name } = decoder.read(bytes.subarray(PREFIX_BYTES));
      return { text, format: `${decoder.type}${name ? ` ${name}` : ""}, id ${id}`, hasSchema: true };
    } catch (error) {
      const note = `Cannot decode as ${decoder.type} with schema ${id}: ${reasonOf(error)}.`;
      return { text: plain(bytes), note, hasSchema: true };
    }
  }

  /**
   * Undefined if the value is not in this format.
   * @param {Pick<Message, "payload" | "size">} message @param {Schema} [topicSchema] @returns {Promise<Decoded | undefined>}
   */
  async value(message, topicSchema) {
    if (!valueId(message.payload)) return undefined;
    const bytes = bytesOf(message.payload ?? "");
    if (bytes.length < message.size) return decode(message);
    const { hasSchema, ...decoded } = await this.#decode(bytes);
    // The values of a Pulsar schema may start with a zero.
    return hasSchema || !topicSchema || topicSchema.properties?.["registry.id"] ? decoded : undefined;
  }

  /** @param {Pick<Message, "key" | "isKeyBase64">} message @returns {Promise<Decoded | undefined>} */
  async key(message) {
    if (message.key === null) return undefined;
    const bytes = keyBytes(message);
    const decoded = idOf(bytes) ? await this.#decode(bytes) : { text: plain(bytes), format: undefined };
    const isGuess = message.isKeyBase64 === undefined && !message.key.startsWith("\0");
    return isGuess && !decoded.format ? { text: message.key } : decoded;
  }
}
