// Encodes the text of the publish form as a payload of the topic's schema.
/** @import { Schema } from "./types.js" */
import { parseAvro } from "./avro.js";
import { exampleOf, writeAvro } from "./avro-writer.js";
import { parseExact } from "./json.js";

/** @param {Uint8Array} bytes */
export const base64Of = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

/** @param {number} size @returns {(text: string) => Uint8Array} */
const integer = (size) => (text) => {
  const bits = size * 8;
  if (!/^-?\d+$/.test(text) || BigInt.asIntN(bits, BigInt(text)) !== BigInt(text))
    throw new Error(`expected a ${bits}-bit integer`);
  return new Uint8Array(BigInt64Array.of(BigInt(text)).buffer, 0, size).reverse();
};

/** @param {Float32ArrayConstructor | Float64ArrayConstructor} Floats @returns {(text: string) => Uint8Array} */
const float = (Floats) => (text) => {
  if (!text || Number.isNaN(Number(text))) throw new Error("expected a number");
  return new Uint8Array(Floats.of(Number(text)).buffer).reverse();
};

/** Pulsar's primitive types are big-endian. @type {Record<string, (text: string) => Uint8Array>} */
const PRIMITIVES = {
  BOOLEAN: (text) => {
    if (text !== "true" && text !== "false") throw new Error("expected true or false");
    return Uint8Array.of(Number(text === "true"));
  },
  INT8: integer(1),
  INT16: integer(2),
  INT32: integer(4),
  INT64: integer(8),
  FLOAT: float(Float32Array),
  DOUBLE: float(Float64Array),
};

/** @param {Schema} schema */
export const canEncode = ({ type, properties }) =>
  type === "STRING"
    ? /^utf-?8$/i.test(properties?.__charset ?? "utf-8")
    : ["JSON", "AVRO", ...Object.keys(PRIMITIVES)].includes(type);

/** A value to start from, or nothing. @param {Schema} schema */
export function template({ type, data }) {
  try {
    return type === "AVRO" || type === "JSON" ? JSON.stringify(exampleOf(parseAvro(data)), null, 2) : "";
  } catch {
    return "";
  }
}

/** @param {string} text @returns {unknown} */
function parseJson(text) {
  try {
    return parseExact(text);
  } catch (error) {
    throw new Error(`The value is not valid JSON: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
}

/**
 * The payload fields of a message for the HTTP API. Text and JSON are sent as typed, so numbers keep all their digits.
 * @param {string} text @param {string} format "text", "json", "base64" or "schema" @param {Schema} [schema]
 * @returns {{ payload: string } | { payloadBase64: string }}
 */
export function encode(text, format, schema) {
  if (format === "base64") return { payloadBase64: text.replace(/\s/g, "") };
  const type = format === "schema" ? schema?.type : undefined;
  const value = format === "json" || type === "JSON" || type === "AVRO" ? parseJson(text) : undefined;
  if (!schema || !type || type === "STRING" || (type === "JSON" && !schema.data)) return { payload: text };
  try {
    const bytes =
      PRIMITIVES[type]?.(text.trim()) ?? writeAvro(parseAvro(schema.data), value, { checkOnly: type === "JSON" });
    return type === "JSON" ? { payload: text } : { payloadBase64: base64Of(bytes) };
  } catch (error) {
    throw new Error(`The value does not match the schema: ${/** @type {Error} */ (error).message}.`, { cause: error });
  }
}
