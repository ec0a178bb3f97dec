// A payload as text, by its schema.
/** @import { Message, Schema } from "./types.js" */
import { float32, hex, parseAvro, readAvro } from "./avro.js";
import { iso, size } from "./format.js";

const DAY_MS = 86_400_000;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

/** @param {DataView} view @param {number} at */
const long = (view, at = 0) => Number(view.getBigInt64(at));
/** @param {DataView} view */
const time = (view) => iso(long(view));

/** Their sizes, and how they are read. @type {Record<string, [number, (view: DataView) => unknown]>} */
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

/** @param {string} base64 */
const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

/** Text where it is text, else its bytes. @param {Uint8Array} bytes @param {boolean} [isCut] */
function plain(bytes, isCut) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes, { stream: isCut });
    if (!/[^\P{Cc}\t\r\n]/u.test(text)) return text;
  } catch {
    // It is no UTF-8.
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

/** @param {Schema} schema @param {Uint8Array} bytes @returns {string} */
function bySchema(schema, bytes) {
  if (schema.type === "NONE" || schema.type === "BYTES") return plain(bytes);
  if (schema.type === "JSON") return UTF8.decode(bytes);
  if (schema.type === "STRING") return new TextDecoder(schema.properties?.__charset, { fatal: true }).decode(bytes);
  if (schema.type === "AVRO") return JSON.stringify(readAvro(parseAvro(schema.data), bytes));
  if (schema.type === "KEY_VALUE") return keyValue(schema, bytes);
  if (!Object.hasOwn(PRIMITIVES, schema.type)) throw new Error("the console does not read this type");
  const [length, read] = PRIMITIVES[schema.type];
  if (bytes.length !== length) throw new Error(`it has ${bytes.length} bytes instead of ${length}`);
  return String(read(new DataView(bytes.buffer)));
}

/**
 * What does not fit its schema is shown as it is, and `note` says why.
 * @param {Pick<Message, "payload" | "size">} message @param {Schema} [schema] @returns {{ text: string, note?: string }}
 */
export function decode(message, schema) {
  if (message.payload === null) return { text: "", note: "The value is null." };
  const bytes = bytesOf(message.payload);
  if (bytes.length < message.size) {
    return { text: plain(bytes, true), note: `The first ${size(bytes.length)} of ${size(message.size)}, as they are.` };
  }
  try {
    return { text: schema ? bySchema(schema, bytes) : plain(bytes) };
  } catch (error) {
    return { text: plain(bytes), note: `Not read as ${schema?.type}: ${/** @type {Error} */ (error).message}.` };
  }
}

/** JSON on several lines, unless it has numbers that would lose digits on the way. @param {string} text */
export function indented(text) {
  try {
    return /^\s*[[{]/.test(text) && !/[\d.]{16}/.test(text) ? JSON.stringify(JSON.parse(text), null, 2) : text;
  } catch {
    return text;
  }
}
