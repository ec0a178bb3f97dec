// Avro's binary encoding of a JSON value. It accepts values as `avro.js` displays them, and unions also in Avro's JSON form.
import { collect } from "./avro.js";

const DEPTH_MAX = 100;
const EXAMPLE_VALUES_MAX = 500;
const UTF8 = new TextEncoder();
/** Nanoseconds in one unit of the logical types that accept an ISO 8601 string. */
const TIME_UNITS = new Map([
  ["date", 86_400_000_000_000n],
  ["timestamp-millis", 1_000_000n],
  ["timestamp-micros", 1_000n],
]);

/** Encoded bytes, nested to avoid copying. @typedef {number | Uint8Array | Chunk[]} Chunk */

/** Returns a function that resolves a type, as written inside the Avro namespace `space`, to its definition. @param {unknown} schema */
function resolver(schema) {
  /** @type {import("./avro.js").Named} */
  const named = new Map();
  collect(schema, "", named);
  const spaces = new Map([...named.values()].map(({ type, space }) => [type, space]));
  /** @param {any} type @param {string} space @returns {{ type: any, space: string }} */
  return function resolve(type, space) {
    if (typeof type === "string") return named.get(`${space}.${type}`) ?? named.get(type) ?? { type: { type }, space };
    return typeof type.type === "object" ? resolve(type.type, space) : { type, space: spaces.get(type) ?? space };
  };
}

/** Zigzag varint. @param {bigint | number} value */
function long(value) {
  const bytes = [];
  let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n);
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return [...bytes, Number(rest)];
}

/** @param {Uint8Array} bytes */
const prefixed = (bytes) => [long(bytes.length), bytes];
/** @param {Chunk[]} items */
const block = (items) => (items.length ? [long(items.length), items, 0] : 0);
/** @param {unknown} value */
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** @param {unknown} value */
const isInteger = (value) => typeof value === "bigint" || Number.isSafeInteger(value);

/** @param {any} type @param {any} value */
function integerOf({ logicalType }, value) {
  if (isInteger(value) || (typeof value === "string" && /^-?\d+$/.test(value))) return BigInt(value);
  const unit = TIME_UNITS.get(logicalType);
  const time = typeof value === "string" && /^\d{4}-\d\d-\d\d/.test(value) ? Date.parse(value) : NaN;
  if (!unit || Number.isNaN(time)) return undefined;
  const micros = /\.\d{3}(\d{1,3})/.exec(value)?.[1].padEnd(3, "0") ?? 0;
  return (BigInt(time) * 1_000_000n + BigInt(micros) * 1_000n) / unit;
}

/** Bytes are written as 0x… in hexadecimal, and a decimal as its digits. @param {any} type @param {any} value */
function bytesOf({ logicalType, scale = 0, size }, value) {
  let hex = /^0x((?:[\da-f]{2})*)$/i.exec(value)?.[1] ?? (value === "" ? "" : undefined);
  const [, whole, fraction = ""] = /^(-?\d+)(?:\.(\d+))?$/.exec(value) ?? [];
  if (logicalType === "decimal" && whole && fraction.length <= scale) {
    const unscaled = BigInt(whole + fraction.padEnd(scale, "0"));
    let length = size ?? 1;
    while (BigInt.asIntN(length * 8, unscaled) !== unscaled) length++;
    hex = BigInt.asUintN(length * 8, unscaled)
      .toString(16)
      .padStart(length * 2, "0");
  }
  return hex === undefined ? undefined : Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/** Returns nothing if the value does not fit. @param {any} type @param {any} value @returns {Chunk | undefined} */
function scalar(type, value) {
  switch (type.type) {
    case "null":
      return value === null ? [] : undefined;
    case "boolean":
      return typeof value === "boolean" ? Number(value) : undefined;
    case "int":
    case "long": {
      const integer = integerOf(type, value);
      return integer !== undefined && BigInt.asIntN(type.type === "int" ? 32 : 64, integer) === integer
        ? long(integer)
        : undefined;
    }
    case "float":
    case "double":
      return typeof value === "number" || typeof value === "bigint"
        ? new Uint8Array((type.type === "float" ? Float32Array : Float64Array).of(Number(value)).buffer)
        : undefined;
    case "string":
      return typeof value === "string" ? prefixed(UTF8.encode(value)) : undefined;
    case "enum":
      return type.symbols.includes(value) ? long(type.symbols.indexOf(value)) : undefined;
    case "bytes":
    case "fixed": {
      const bytes = bytesOf(type, value);
      return type.type === "bytes" ? bytes && prefixed(bytes) : bytes?.length === type.size ? bytes : undefined;
    }
  }
}

/** Whether a JSON schema allows the value. Clients differ in how they write bytes and logical types as JSON. @param {any} type @param {any} value */
function fitsAsJson(type, value) {
  if (type.logicalType || type.type === "bytes" || type.type === "fixed") return value !== null;
  if (type.type === "long") return isInteger(value) || Number.isInteger(value);
  return !(type.type === "int" && typeof value === "string") && scalar(type, value) !== undefined;
}

/** @param {any} type @param {unknown} value */
function expected(type, value) {
  if (type.type === "enum") return `one of ${type.symbols.join(", ")}`;
  if (type.type === "long" && Number.isInteger(value)) return "a long, without a decimal point or an exponent";
  const isBinary = !type.logicalType && (type.type === "bytes" || type.type === "fixed");
  return isBinary ? `${type.size ?? "any"} bytes in hexadecimal, such as "0x01ff"` : (type.logicalType ?? type.type);
}

/**
 * The branches of a union in the order to try them. An integer prefers `int` and `long`, which do not round it, and text
 * prefers `string` unless it can be bytes or a symbol.
 * @param {any[]} branches @param {unknown} value
 */
function branchOrder(branches, value) {
  const isText = typeof value === "string" && !/^0x/.test(value) && !branches.some((type) => type.symbols);
  /** @param {any} type */
  const isPreferred = ({ type, logicalType }) =>
    isInteger(value) ? type === "int" || type === "long" : isText && type === "string" && !logicalType;
  return [...branches.keys()].sort((a, b) => Number(isPreferred(branches[b])) - Number(isPreferred(branches[a])));
}

/** Avro's JSON form of a union, `{"long": 1}`, as a list of at most one branch and its value. @param {{ type: any, space: string }[]} branches @param {any} value @returns {[number, unknown][]} */
function namedBranch(branches, value) {
  const [name, ...others] = isObject(value) ? Object.keys(value) : [];
  const index = branches.findIndex(({ type, space }) =>
    type.name ? [type.name, `${space}.${type.name}`].includes(name) : type.type === name,
  );
  return index < 0 || others.length ? [] : [[index, value[name]]];
}

/**
 * With `checkOnly` the value is for a JSON schema, and the result is meaningless.
 * @param {unknown} schema @param {unknown} root @param {{ checkOnly?: boolean }} [options] @throws with the path of a value that does not fit
 */
export function writeAvro(schema, root, { checkOnly } = {}) {
  const resolve = resolver(schema);
  /** @param {any} written @param {string} outerSpace @param {any} value @param {string[]} path @param {boolean} [isDefault] @returns {Chunk} */
  function write(written, outerSpace, value, path, isDefault) {
    const { type, space } = resolve(written, outerSpace);
    const fail = (/** @type {string} */ reason) => new Error(path.length ? `${path.join(".")}: ${reason}` : reason);
    if (path.length > DEPTH_MAX) throw new Error("it is nested too deeply");
    /** @param {any} type @param {unknown} value @param {string | number} key */
    const child = (type, value, key) => write(type, space, value, [...path, String(key)]);
    if (Array.isArray(type)) {
      let failure;
      const branches = type.map((one) => resolve(one, space));
      const order = isDefault
        ? [...type.keys()]
        : branchOrder(
            branches.map((one) => one.type),
            value,
          );
      /** @type {[number, unknown][]} */
      const attempts = order.map((index) => [index, value]);
      // A JSON payload is sent as typed, and its consumers do not expect Avro's form.
      for (const [index, inner] of checkOnly ? attempts : [...attempts, ...namedBranch(branches, value)]) {
        try {
          return [long(index), write(type[index], space, inner, path, isDefault)];
        } catch (error) {
          if (type[index] !== "null" || !failure) failure = error;
        }
      }
      throw failure;
    }
    if (type.type === "array" && Array.isArray(value))
      return block(value.map((item, at) => child(type.items, item, at)));
    if (type.type === "map" && isObject(value)) {
      return block(Object.keys(value).map((key) => [prefixed(UTF8.encode(key)), child(type.values, value[key], key)]));
    }
    if (type.fields && isObject(value)) {
      /** @type {{ name: string, type: any, default?: unknown }[]} */
      const fields = type.fields;
      const unknown = Object.keys(value).find((key) => !fields.some((field) => field.name === key));
      if (unknown !== undefined) throw fail(`unknown field “${unknown}”`);
      return fields.map((field) => {
        if (Object.hasOwn(value, field.name)) return child(field.type, value[field.name], field.name);
        if (!("default" in field) && ![field.type].flat().includes("null")) throw fail(`missing field “${field.name}”`);
        return write(field.type, space, field.default ?? null, [...path, field.name], true);
      });
    }
    const bytes = checkOnly ? (fitsAsJson(type, value) ? [] : undefined) : scalar(type, value);
    if (bytes === undefined) throw fail(value === undefined ? "missing value" : `expected ${expected(type, value)}`);
    return bytes;
  }
  /** @param {Chunk} chunk @returns {number[]} */
  const flatten = (chunk) =>
    typeof chunk === "number" ? [chunk] : Array.isArray(chunk) ? chunk.flatMap(flatten) : [...chunk];
  return Uint8Array.from(flatten(write(schema, "", root, [])));
}

/** A value of the schema, with its defaults or empty values. @param {unknown} schema */
export function exampleOf(schema) {
  const resolve = resolver(schema);
  let budget = EXAMPLE_VALUES_MAX;
  /** @param {any} written @param {string} outerSpace @param {unknown[]} parents the enclosing records @returns {unknown} */
  function example(written, outerSpace, parents) {
    const { type, space } = resolve(written, outerSpace);
    if (--budget < 0 || parents.includes(type)) return null;
    if (Array.isArray(type)) return example(type.find((branch) => branch !== "null") ?? "null", space, parents);
    if (type.type === "array") return [example(type.items, space, parents)].filter((item) => item !== null);
    if (type.fields) {
      const entry = (/** @type {any} */ field) => [
        field.name,
        field.default ?? example(field.type, space, [...parents, type]),
      ];
      return Object.fromEntries(type.fields.map(entry));
    }
    if (type.type === "fixed") return `0x${"00".repeat(Math.min(type.size, 64))}`;
    const empty = { null: null, boolean: false, string: "", bytes: "0x00", map: {}, enum: type.symbols?.[0] };
    return Object.hasOwn(empty, type.type) ? empty[/** @type {keyof typeof empty} */ (type.type)] : 0;
  }
  return example(schema, "", []);
}
