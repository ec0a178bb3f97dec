// Protobuf's binary encoding, read with file descriptors. Neither bytes nor descriptors are trusted.
import { Budget, exact, float32, hex } from "./avro.js";
import { iso } from "./format.js";

const UTF8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const [VARINT, FIXED64, DELIMITED, FIXED32] = [0, 1, 2, 5];
/** Values of FieldDescriptorProto.Type. */
const [DOUBLE, FLOAT, INT64, UINT64, INT32, BOOL, STRING, MESSAGE, BYTES, UINT32, ENUM] = [
  1, 2, 3, 4, 5, 8, 9, 11, 12, 13, 14,
];
const LABEL_REPEATED = 3n;
/** Of a message's full name. It bounds the search for the types of its fields. */
const NAME_CHARS_MAX = 1_024;

/** @typedef {{ name: string, type: number, typeName?: string, isRepeated?: boolean }} Field */
/** `show` gives a well-known type its usual form. @typedef {{ name: string, fields: Map<number, Field>, nested: Type[], isMap?: boolean, show?: (value: any) => unknown }} Type */

/** @param {Uint8Array} bytes */
const view = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
/** @param {number} value */
const finite = (value) => (Number.isFinite(value) ? value : String(value));
/** @param {bigint} value */
const zigzag = (value) => exact((value >> 1n) ^ -(value & 1n));

/** The wire type and decoder of each scalar type. @type {Record<number, [number, (raw: any) => unknown]>} */
const SCALARS = {
  [DOUBLE]: [FIXED64, (raw) => finite(view(raw).getFloat64(0, true))],
  [FLOAT]: [FIXED32, (raw) => finite(float32(view(raw).getFloat32(0, true)))],
  [INT64]: [VARINT, (raw) => exact(BigInt.asIntN(64, raw))],
  [UINT64]: [VARINT, exact],
  [INT32]: [VARINT, (raw) => Number(BigInt.asIntN(32, raw))],
  6: [FIXED64, (raw) => exact(view(raw).getBigUint64(0, true))],
  7: [FIXED32, (raw) => view(raw).getUint32(0, true)],
  [BOOL]: [VARINT, (raw) => raw !== 0n],
  [STRING]: [DELIMITED, (raw) => UTF8.decode(raw)],
  [BYTES]: [DELIMITED, (raw) => `0x${hex(raw)}`],
  [UINT32]: [VARINT, (raw) => Number(BigInt.asUintN(32, raw))],
  [ENUM]: [VARINT, (raw) => Number(BigInt.asIntN(32, raw))],
  15: [FIXED32, (raw) => view(raw).getInt32(0, true)],
  16: [FIXED64, (raw) => exact(view(raw).getBigInt64(0, true))],
  17: [VARINT, zigzag],
  18: [VARINT, zigzag],
};

class Input {
  at = 0;

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.bytes = bytes;
  }

  get hasMore() {
    return this.at < this.bytes.length;
  }

  /** @param {number} length */
  take(length) {
    if (this.at + length > this.bytes.length) throw new Error("it ends too early");
    return this.bytes.subarray(this.at, (this.at += length));
  }

  varint() {
    for (let [value, shift] = [0n, 0n]; shift < 70n; shift += 7n) {
      const [byte] = this.take(1);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new Error("a number has no end");
  }

  /** @param {number} wireType @returns {any} */
  value(wireType) {
    if (wireType === VARINT) return this.varint();
    if (wireType === DELIMITED) return this.take(Number(this.varint()));
    if (wireType === FIXED64 || wireType === FIXED32) return this.take(wireType === FIXED64 ? 8 : 4);
    throw new Error(`wire type ${wireType} is not supported`);
  }

  *fields() {
    while (this.hasMore) {
      const tag = Number(this.varint());
      if (tag < 8) throw new Error("a field has the number 0");
      yield { number: Math.floor(tag / 8), wireType: tag % 8, raw: this.value(tag % 8) };
    }
  }
}

/** Access by field number to a message of descriptor.proto. @param {Uint8Array} [bytes] */
function descriptor(bytes = new Uint8Array()) {
  const fields = [...new Input(bytes).fields()];
  /** @param {number} number @returns {any[]} */
  const all = (number) => fields.filter((field) => field.number === number).map((field) => field.raw);
  return {
    all,
    one: (/** @type {number} */ number) => all(number).at(-1),
    text: (/** @type {number} */ number) => UTF8.decode(all(number).at(-1)),
  };
}

/** @param {string} name @param {[string, number, string?, boolean?][]} fields numbered from 1 @param {Type["show"]} [show] @returns {Type} */
const wellKnown = (name, fields, show) => ({
  name: `.google.protobuf.${name}`,
  fields: new Map(
    fields.map(([name, type, typeName, isRepeated], at) => [at + 1, { name, type, typeName, isRepeated }]),
  ),
  nested: [],
  show,
});

/** Schemas import these without a reference. */
// prettier-ignore
const WELL_KNOWN = [
  wellKnown("Timestamp", [["seconds", INT64], ["nanos", INT32]], ({ seconds = 0, nanos = 0 }) =>
    iso(seconds * 1_000).replace(".000Z", `.${String(nanos).padStart(9, "0").replace(/(000){1,2}$/, "")}Z`)),
  wellKnown("Duration", [["seconds", INT64], ["nanos", INT32]], ({ seconds = 0, nanos = 0 }) => `${Number(seconds) + nanos / 1e9}s`),
  wellKnown("Any", [["type_url", STRING], ["value", BYTES]]),
  wellKnown("FieldMask", [["paths", STRING, "", true]]),
  wellKnown("Struct", [["fields", MESSAGE, "Struct.Entry", true]], ({ fields = {} }) => fields),
  { ...wellKnown("Struct.Entry", [["key", STRING], ["value", MESSAGE, "Value"]]), isMap: true },
  wellKnown("ListValue", [["values", MESSAGE, "Value", true]], ({ values = [] }) => values),
  wellKnown("Value", [["none", ENUM], ["number", DOUBLE], ["text", STRING], ["flag", BOOL], ["struct", MESSAGE, "Struct"], ["list", MESSAGE, "ListValue"]],
    ({ number, text, flag, struct, list }) => number ?? text ?? flag ?? struct ?? list ?? null),
  ...Object.entries({ Double: DOUBLE, Float: FLOAT, Int64: INT64, UInt64: UINT64, Int32: INT32, UInt32: UINT32, Bool: BOOL, String: STRING, Bytes: BYTES })
    .map(([name, type]) => wellKnown(`${name}Value`, [["value", type]], ({ value = defaultOf(type) }) => value)),
];

/** @param {number | undefined} type */
const defaultOf = (type) => ({ [BOOL]: false, [STRING]: "", [BYTES]: "0x", [MESSAGE]: {} })[type ?? 0] ?? 0;

/** The messages and enums of a schema and its imports. */
export class Protobuf {
  /** By full name, which starts with a dot. @type {Map<string, Type | Map<number, string>>} */
  #types = new Map(WELL_KNOWN.map((type) => [type.name, type]));
  /** @type {WeakMap<Field, Type | Map<number, string> | undefined>} */
  #resolved = new WeakMap();
  /** The top-level messages of the last file. @type {Type[]} */
  #roots = [];

  /** @param {Uint8Array[]} files encoded FileDescriptorProtos, the schema's own last */
  constructor(files) {
    const budget = new Budget();
    for (const file of files.map(descriptor)) {
      this.#roots = this.#declare(file.text(2) && `.${file.text(2)}`, file.all(4), file.all(5), budget, 0);
    }
  }

  /** @param {Uint8Array} bytes an encoded FileDescriptorSet */
  static ofSet = (bytes) => new Protobuf(descriptor(bytes).all(1));

  /** @param {string} scope @param {Uint8Array[]} messages @param {Uint8Array[]} enums @param {Budget} budget @param {number} depth @returns {Type[]} */
  #declare(scope, messages, enums, budget, depth) {
    for (const one of enums.map(descriptor)) {
      budget.spend(depth, scope);
      const symbols = one.all(2).map(descriptor).reverse(); // The first alias wins.
      const named = symbols.map((symbol) => [Number(BigInt.asIntN(32, symbol.one(2) ?? 0n)), symbol.text(1)]);
      this.#types.set(`${scope}.${one.text(1)}`, new Map(/** @type {[number, string][]} */ (named)));
    }
    return messages.map(descriptor).map((message) => {
      const [name, fields] = [`${scope}.${message.text(1)}`, new Map()];
      budget.spend(depth, name);
      if (name.length > NAME_CHARS_MAX) throw new Error(`a name in the schema exceeds ${NAME_CHARS_MAX} characters`);
      for (const field of message.all(2).map(descriptor)) {
        const [type, isRepeated] = [Number(field.one(5) ?? 0), field.one(4) === LABEL_REPEATED];
        fields.set(Number(field.one(3)), { name: field.text(1), type, typeName: field.text(6), isRepeated });
      }
      const nested = this.#declare(name, message.all(3), message.all(4), budget, depth + 1);
      const type = { name, fields, nested, isMap: descriptor(message.one(7)).one(7) === 1n };
      if (!WELL_KNOWN.some((known) => known.name === name)) this.#types.set(name, type);
      return type;
    });
  }

  /** Searches from the innermost scope outwards. @param {Type} owner @param {Field} field */
  #typeOf(owner, field) {
    const { typeName } = field;
    if (typeName && !this.#resolved.has(field)) {
      const scopes = owner.name.split(".").map((_, at, words) => words.slice(0, words.length - at).join("."));
      const names = typeName.startsWith(".") ? [typeName] : scopes.map((scope) => `${scope}.${typeName}`);
      this.#resolved.set(field, names.map((name) => this.#types.get(name)).find(Boolean));
    }
    return this.#resolved.get(field);
  }

  /** @param {string} name @param {Uint8Array} bytes */
  read(name, bytes) {
    const type = this.#types.get(`.${name}`);
    if (!type || type instanceof Map) throw new Error(`the schema has no message ${name}`);
    return this.#message(type, bytes, new Budget(), 0);
  }

  /** Confluent's format: the path of indexes to the message's type, then the message. @param {Uint8Array} bytes */
  readIndexed(bytes) {
    const input = new Input(bytes);
    const length = Number(zigzag(input.varint()));
    if (length < 0) throw new Error("its message indexes are invalid");
    let type = /** @type {Type} */ ({ nested: this.#roots });
    // An empty path stands for the first message.
    for (let left = length || 1; left > 0; left--) {
      const index = length && Number(zigzag(input.varint()));
      type = type.nested[index];
      if (!type) throw new Error(`the schema has no message with the index ${index}`);
    }
    return { name: type.name.slice(1), value: this.#message(type, bytes.subarray(input.at), new Budget(), 0) };
  }

  /** A field that the type lacks is shown undecoded, as "#NUMBER". @param {Type} type @param {Uint8Array} bytes @param {Budget} budget @param {number} depth */
  #message(type, bytes, budget, depth) {
    /** @type {Record<string, any>} */
    const message = Object.create(null);
    for (const { number, wireType, raw } of new Input(bytes).fields()) {
      const field = type.fields.get(number);
      budget.spend(depth, field?.name);
      if (!field) {
        (message[`#${number}`] ??= []).push(wireType === VARINT ? exact(raw) : `0x${hex(raw)}`);
        continue;
      }
      const inner = this.#typeOf(type, field);
      // A descriptor may name a type without saying whether it is a message or an enum.
      const kind = field.type || (inner instanceof Map ? ENUM : MESSAGE);
      const [expected, scalar] = SCALARS[kind] ?? [DELIMITED];
      const raws = wireType === expected ? [raw] : [];
      if (!raws.length && !(field.isRepeated && wireType === DELIMITED)) {
        throw new Error(`field ${field.name} has wire type ${wireType} instead of ${expected}`);
      }
      if (!raws.length) for (const packed = new Input(raw); packed.hasMore;) raws.push(packed.value(expected));
      /** @type {Type} */
      const own = inner && !(inner instanceof Map) ? inner : { name: "", fields: new Map(), nested: [] };
      for (const one of raws) {
        /** @type {any} */
        let value = scalar ? scalar(one) : this.#message(own, one, budget, depth + 1);
        if (inner instanceof Map) budget.spend(depth, (value = inner.get(value) ?? value));
        if (own.isMap) {
          const [key, item] = [1, 2].map((number) => own.fields.get(number));
          const symbols = item && this.#typeOf(own, item);
          const zero = symbols instanceof Map ? symbols.get(0) : defaultOf(item?.type);
          budget.spend(depth, zero);
          (message[field.name] ??= Object.create(null))[value.key ?? defaultOf(key?.type)] =
            "value" in value ? value.value : zero;
        } else if (field.isRepeated) (message[field.name] ??= []).push(value);
        else message[field.name] = value;
      }
    }
    return type.show ? type.show(message) : message;
  }
}
