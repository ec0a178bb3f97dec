// Avro's binary encoding, read by the schema that it was written with. Neither bytes nor schema are trusted.
import { iso } from "./format.js";

const DEPTH_MAX = 100;
/** Values may take no bytes at all, so their number is bounded by itself. */
const VALUES_MAX = 100_000;
/** Each value repeats the name of its field, so a few bytes can decode to a lot of text. */
const NAME_CHARS_MAX = 2 << 20;
const PRIMITIVES = new Set(["null", "boolean", "int", "long", "float", "double", "bytes", "string"]);
const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** @param {Uint8Array} bytes */
export const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** A number where that is exact, else its digits. @param {bigint} value */
export const exact = (value) => (Number.isSafeInteger(Number(value)) ? Number(value) : String(value));

/** The shortest decimal that is this float. @param {number} value */
export const float32 = (value) =>
  [6, 7, 8, 9].map((digits) => Number(value.toPrecision(digits))).find((one) => Math.fround(one) === value) ?? value;

/** @param {Uint8Array} bytes @param {number} scale */
function decimal(bytes, scale) {
  const value = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${hex(bytes)}`));
  const digits = String(value < 0 ? -value : value).padStart(scale + 1, "0");
  return `${value < 0 ? "-" : ""}${scale ? `${digits.slice(0, -scale)}.${digits.slice(-scale)}` : digits}`;
}

/** @param {any} type @param {any} value */
function logical({ logicalType, scale = 0 }, value) {
  if (value instanceof Uint8Array) {
    return logicalType === "decimal" && value.length <= 64 && scale <= 200 ? decimal(value, scale) : `0x${hex(value)}`;
  }
  if (typeof value !== "number") return value;
  if (logicalType === "date") return iso(value * 86_400_000).split("T")[0];
  if (logicalType === "timestamp-millis") return iso(value);
  if (logicalType === "timestamp-micros" && value >= 0) {
    return iso(Math.floor(value / 1_000)).replace("Z", `${String(value % 1_000).padStart(3, "0")}Z`);
  }
  return Number.isFinite(value) ? value : String(value);
}

/** @typedef {Map<string, { type: any, space: string }>} Named */

/** Finds the types that have names, also in branches that a message does not take. @param {any} type @param {string} space @param {Named} named */
export function collect(type, space, named) {
  if (Array.isArray(type)) return type.forEach((branch) => collect(branch, space, named));
  if (typeof type !== "object" || !type) return;
  if (type.name) {
    const prefix = type.namespace ?? space;
    const full = type.name.includes(".") || !prefix ? type.name : `${prefix}.${type.name}`;
    space = full.slice(0, Math.max(0, full.lastIndexOf(".")));
    named.set(full, { type, space });
  }
  const fields = (type.fields ?? []).map((/** @type {any} */ field) => field.type);
  collect([type.type, type.items, type.values, ...fields], space, named);
}

/** Bounds the time and memory that decoding one message takes. */
export class Budget {
  #values = 0;
  #chars = 0;

  /** @param {number} depth @param {unknown} [name] from the schema, if it becomes part of the result */
  spend(depth, name) {
    this.#chars += typeof name === "string" ? name.length : 0;
    if (depth > DEPTH_MAX || ++this.#values > VALUES_MAX || this.#chars > NAME_CHARS_MAX) {
      throw new Error("it has more values than are shown");
    }
  }
}

/** @typedef {{ named: Named, spaces: Map<unknown, string> }} Names */

class Reader {
  at = 0;
  budget = new Budget();

  /** @param {Uint8Array} bytes @param {Names} names */
  constructor(bytes, { named, spaces }) {
    this.bytes = bytes;
    this.named = named;
    this.spaces = spaces;
  }

  /** @param {number} length */
  take(length) {
    if (!(length >= 0 && this.at + length <= this.bytes.length)) throw new Error("it ends too early");
    return this.bytes.slice(this.at, (this.at += length));
  }

  long() {
    for (let [value, shift] = [0n, 0n]; shift < 70n; shift += 7n) {
      const [byte] = this.take(1);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return (value >> 1n) ^ -(value & 1n);
    }
    throw new Error("a number has no end");
  }

  /** @template T @param {T[]} choices */
  choose(choices) {
    const index = Number(this.long());
    if (!(index in choices)) throw new Error(`there is no choice ${index}`);
    return choices[index];
  }

  /** @template T @param {() => T} item */
  blocks(item) {
    const items = [];
    for (let count = this.long(); count !== 0n; count = this.long()) {
      if (count < 0) this.long(); // The size of the block.
      for (let left = Math.abs(Number(count)); left > 0; left--) items.push(item());
    }
    return items;
  }

  /** @param {any} type @param {string} space @param {number} depth @param {string} [field] @returns {unknown} */
  read(type, space, depth, field) {
    this.budget.spend(depth, field);
    if (Array.isArray(type)) return this.read(this.choose(type), space, depth + 1);
    if (typeof type !== "string") return logical(type, this.plain(type, this.spaces.get(type) ?? space, depth + 1));
    if (PRIMITIVES.has(type)) return this.read({ type }, space, depth);
    const known = this.named.get(`${space}.${type}`) ?? this.named.get(type);
    if (!known) throw new Error(`the schema has no type ${type}`);
    return this.read(known.type, space, depth);
  }

  /** @param {any} type @param {string} space @param {number} depth @returns {unknown} */
  plain(type, space, depth) {
    const inner = (/** @type {any} */ type) => this.read(type, space, depth);
    switch (type.type) {
      case "null":
        return null;
      case "boolean":
        return this.take(1)[0] !== 0;
      case "int":
      case "long":
        return exact(this.long());
      case "float":
        return float32(new DataView(this.take(4).buffer).getFloat32(0, true));
      case "double":
        return new DataView(this.take(8).buffer).getFloat64(0, true);
      case "bytes":
        return this.take(Number(this.long()));
      case "string":
        return UTF8.decode(this.take(Number(this.long())));
      case "fixed":
        return this.take(type.size);
      case "enum": {
        const symbol = this.choose(type.symbols);
        this.budget.spend(depth, symbol);
        return symbol;
      }
      case "array":
        return this.blocks(() => inner(type.items));
      case "map":
        return Object.fromEntries(this.blocks(() => [inner("string"), inner(type.values)]));
      case "record":
      case "error":
        return Object.fromEntries(
          type.fields.map((/** @type {any} */ field) => [field.name, this.read(field.type, space, depth, field.name)]),
        );
      default:
        return inner(type.type);
    }
  }
}

/** Parses a definition, which may have comments as in Java. @param {string} text @returns {unknown} */
export const parseAvro = (text) =>
  JSON.parse(
    text.replace(/("(?:[^"\\]|\\[^])*"?)|\/\/[^\n\r]*|\/\*[^]*?(?:\*\/|$)|^\ufeff|\0/g, (_, string) => string ?? " "),
  );

/** @type {WeakMap<object, Names>} */
const cachedNames = new WeakMap();

/** @param {unknown} schema */
function namesOf(schema) {
  let names = cachedNames.get(Object(schema));
  if (!names) {
    const named = /** @type {Named} */ (new Map());
    collect(schema, "", named);
    names = { named, spaces: new Map([...named.values()].map(({ type, space }) => [type, space])) };
    cachedNames.set(Object(schema), names);
  }
  return names;
}

/** @param {unknown} schema as JSON has it @param {Uint8Array} bytes @throws when they do not fit */
export function readAvro(schema, bytes) {
  const reader = new Reader(bytes, namesOf(schema));
  const value = reader.read(schema, "", 0);
  if (reader.at < bytes.length) throw new Error("bytes are left over");
  return value;
}
