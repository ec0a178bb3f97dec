// Decodes a payload to text with its schema.
/** @import { Message, Schema } from "./types.js" */
import { float32, hex, parseAvro, readAvro } from "./avro.js";
import { iso, size } from "./format.js";
import { Protobuf } from "./protobuf.js";

const DAY_MS = 86_400_000;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** @param {DataView} view @param {number} at */
const long = (view, at = 0) => Number(view.getBigInt64(at));
/** @param {DataView} view */
const time = (view) => iso(long(view));

/** The size and decoder of each primitive type. @type {Record<string, [number, (view: DataView) => unknown]>} */
const PRIMITIVES = {
  BOOLEAN: [1, (view) => view.getInt8(0) !== 0],
  INT8: [1, (view) => view.getInt8(0)],
  INT16: [2, (view) => view.getInt16(0)],
  INT32: [4, (view) => view.getInt32(0)],
  INT64: [8, (view) => view.getBigInt64(0)],
  FLOAT: [4, (view) => float32(view.getFloat32(0))],
  DOUBLE: [8, (view) => view.getFloat64(0)],
  DATE: [8, time],
  TIME: [8, time],
  TIMESTAMP: [8, time],
  INSTANT: [12, (view) => iso(long(view) * 1_000 + view.getInt32(8) / 1e6)],
  LOCAL_DATE: [8, (view) => iso(long(view) * DAY_MS).split("T")[0]],
  LOCAL_TIME: [8, (view) => iso(long(view) / 1e6).slice(11, -1)],
  LOCAL_DATE_TIME: [16, (view) => iso(long(view) * DAY_MS + long(view, 8) / 1e6).slice(0, -1)],
};

export const PRIMITIVE_TYPES = Object.keys(PRIMITIVES);

/** @param {string} base64 */
export const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

/** Printable UTF-8 as text, anything else in hexadecimal. @param {Uint8Array} bytes @param {boolean} [isTruncated] */
export function plain(bytes, isTruncated) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: isTruncated });
    if (!/[^\P{Cc}\t\r\n]/u.test(text)) return text;
  } catch {
    // Not valid UTF-8.
  }
  return `0x${hex(bytes)}`;
}

/** @param {Schema} schema @param {Uint8Array} bytes */
function keyValue({ data, properties = {} }, bytes) {
  /** @param {"key" | "value"} side @param {Uint8Array} part */
  const read = (side, part) => {
    // A definition that is not plain JSON comes as a string.
    const definition = JSON.parse(data)[side];
    const text = typeof definition === "string" ? definition : JSON.stringify(definition);
    return bySchema({ type: properties[`${side}.schema.type`] ?? "NONE", data: text }, part);
  };
  if (properties["kv.encoding.type"] === "SEPARATED") return read("value", bytes);
  const keyEnd = 4 + Math.max(0, new DataView(bytes.buffer).getInt32(0));
  return `${read("key", bytes.slice(4, keyEnd))} → ${read("value", bytes.slice(keyEnd + 4))}`;
}

/** @type {WeakMap<Schema, (bytes: Uint8Array) => unknown>} */
const readers = new WeakMap();

/** Parses an Avro or Protobuf definition once. @param {Schema} schema */
function readerOf(schema) {
  let reader = readers.get(schema);
  if (!reader) {
    const definition = /** @type {any} */ (parseAvro(schema.data));
    const protobuf = schema.type !== "AVRO" && Protobuf.ofSet(bytesOf(definition.fileDescriptorSet));
    reader = (bytes) => (protobuf ? protobuf.read(definition.rootMessageTypeName, bytes) : readAvro(definition, bytes));
    readers.set(schema, reader);
  }
  return reader;
}

/** @param {Schema} schema @param {Uint8Array} bytes @returns {string} */
function bySchema(schema, bytes) {
  if (schema.type === "NONE" || schema.type === "BYTES") return plain(bytes);
  if (schema.type === "JSON") return UTF8.decode(bytes);
  if (schema.type === "STRING") return new TextDecoder(schema.properties?.__charset, { fatal: true }).decode(bytes);
  if (schema.type === "AVRO" || schema.type === "PROTOBUF_NATIVE") return JSON.stringify(readerOf(schema)(bytes));
  if (schema.type === "KEY_VALUE") return keyValue(schema, bytes);
  if (!Object.hasOwn(PRIMITIVES, schema.type)) throw new Error("the console does not support this type");
  const [length, read] = PRIMITIVES[schema.type];
  if (bytes.length !== length) throw new Error(`it has ${bytes.length} bytes instead of ${length}`);
  return String(read(new DataView(bytes.buffer)));
}

/**
 * A payload that does not match its schema is shown undecoded, and `note` says why.
 * @param {Pick<Message, "payload" | "size">} message @param {Schema} [schema] @returns {{ text: string, note?: string }}
 */
export function decode(message, schema) {
  if (message.payload === null) return { text: "", note: "The value is null." };
  const bytes = bytesOf(message.payload);
  if (bytes.length < message.size) {
    return {
      text: plain(bytes, true),
      note: `Showing the first ${size(bytes.length)} of ${size(message.size)}, undecoded.`,
    };
  }
  try {
    return { text: schema ? bySchema(schema, bytes) : plain(bytes) };
  } catch (error) {
    return { text: plain(bytes), note: `Cannot decode as ${schema?.type}: ${/** @type {Error} */ (error).message}.` };
  }
}

/** Pretty-prints JSON, unless that would round its numbers. @param {string} text */
export function indented(text) {
  try {
    return /^\s*[[{]/.test(text) && !/[\d.]{16}/.test(text) ? JSON.stringify(JSON.parse(text), null, 2) : text;
  } catch {
    return text;
  }
}

/** A text file in UTF-8, or in UTF-16 with a byte order mark. The mark is dropped. @param {Uint8Array} bytes */
export const textOfFile = (bytes) =>
  new TextDecoder({ fffe: "utf-16le", feff: "utf-16be" }[hex(bytes.slice(0, 2))]).decode(bytes);
