import assert from "node:assert/strict";
import test from "node:test";
import { Registry } from "../src/lib/confluent.js";
import { decode } from "../src/lib/decode.js";

const varint = (value) => {
  const rest = BigInt.asUintN(64, BigInt(value));
  return rest < 128n ? [Number(rest)] : [Number(rest & 127n) | 128, ...varint(rest >> 7n)];
};
/** A Protobuf field: a varint, or a string or bytes with their length. */
function field(number, value) {
  if (typeof value === "number" || typeof value === "bigint") return [...varint(number * 8), ...varint(value)];
  const bytes = Buffer.from(value);
  return [...varint(number * 8 + 2), ...varint(bytes.length), ...bytes];
}
const fields = (...pairs) => pairs.flatMap(([number, value]) => field(number, value));
const base64 = (bytes) => Buffer.from(bytes).toString("base64");
/** A field of a DescriptorProto. */
const declared = (name, number, type, typeName = "", label = 1) => [
  2,
  fields([1, name], [3, number], [4, label], [5, type], [6, typeName]),
];

const MONEY = fields(
  [2, "common"],
  [4, fields([1, "Money"], declared("cents", 1, 18))],
  [5, fields([1, "Unit"], [2, fields([1, "EUR"], [2, 0])], [2, fields([1, "NOK"], [2, 1])])],
);
const ORDER = fields(
  [1, "Order"],
  declared("id", 1, 3),
  declared("price", 2, 11, ".common.Money"),
  declared("units", 3, 14, "common.Unit", 3),
  declared("stock", 4, 11, "StockEntry", 3),
  declared("at", 5, 11, ".google.protobuf.Timestamp"),
  declared("parent", 6, 11, ".shop.Order"),
  declared("__proto__", 7, 9),
  [3, fields([1, "StockEntry"], declared("key", 1, 9), declared("value", 2, 5), [7, field(7, 1)])],
  [3, fields([1, "Line"], declared("sku", 1, 9))],
);
const SHOP = fields([2, "shop"], [4, ORDER], [4, fields([1, "Wide"], declared("w".repeat(100_000), 1, 11, "Wide", 3))]);
const record = (name, type) => ({ type: "record", name: "R", fields: [{ name, type }] });
const REGISTRY = {
  "schemas/ids/1?format=serialized": { schema: JSON.stringify(record("city", "string")) },
  "schemas/ids/2?format=serialized": {
    schemaType: "PROTOBUF",
    schema: base64(SHOP),
    references: [{ subject: "a/b", version: 1 }],
  },
  "subjects/a%2Fb/versions/1?format=serialized&deleted=true": {
    schema: base64([]),
    references: [{ subject: "money", version: 3 }],
  },
  "subjects/money/versions/3?format=serialized&deleted=true": { schema: base64(MONEY) },
  "schemas/ids/3?format=serialized": { schemaType: "JSON", schema: "{}" },
  "schemas/ids/4?format=serialized": { schema: '"other.R"', references: [{ subject: "r", version: 1 }] },
  "schemas/ids/4?format=resolved": { schema: JSON.stringify(record("n", "int")) },
  "schemas/ids/5?format=serialized": {
    schema: JSON.stringify({ type: "array", items: record("n".repeat(100_000), "null") }),
  },
};

function mocked(context) {
  const server = { requests: 0, status: 404 };
  context.mock.method(globalThis, "fetch", async (url) => {
    server.requests++;
    const body = REGISTRY[url.replace("../schema-registry/namespaces/a/b/", "")];
    return { status: body ? 200 : server.status, text: async () => JSON.stringify(body ?? { message: "not found" }) };
  });
  const registry = new Registry("a/b/c");
  const value = (id, data, schema) => {
    const bytes = [0, 0, 0, id >> 8, id & 255, ...Buffer.from(data)];
    return registry.value({ payload: base64(bytes), size: bytes.length }, schema);
  };
  return { registry, value, server };
}

test("Avro and JSON values are decoded with the schema that they name, which is requested once", async (context) => {
  const { value, server } = mocked(context);
  for (let round = 0; round < 2; round++)
    assert.deepEqual(await value(1, "\bOslo"), { text: '{"city":"Oslo"}', format: "Avro, id 1" });
  assert.equal(server.requests, 1);
  assert.equal((await value(4, [3])).text, '{"n":-2}');
  assert.equal(
    (await value(3, '{"who": "Zo\\u00eb", "n": 12345678901234567890}')).text,
    '{"who": "Zoë", "n": 12345678901234567890}',
  );
});

test("Protobuf follows message indexes and indirect references", async (context) => {
  const { value } = mocked(context);
  const order = fields(
    [1, -(2n ** 62n) - 1n],
    [2, field(1, 5)],
    [3, [1, 0, 9]],
    [3, 1],
    [4, field(1, "a")],
    [5, fields([1, 60], [2, 5_000])],
    [7, "x"],
    [20, "?"],
  );
  assert.deepEqual(await value(2, [0, ...order]), {
    format: "Protobuf shop.Order, id 2",
    text: '{"id":"-4611686018427387905","price":{"cents":-3},"units":["NOK","EUR",9,"NOK"],"stock":{"a":0},"at":"1970-01-01T00:01:00.000005Z","__proto__":"x","#20":["0x3f"]}',
  });
  assert.deepEqual(await value(2, [4, 0, 2, ...field(1, "tea")]), {
    format: "Protobuf shop.Order.Line, id 2",
    text: '{"sku":"tea"}',
  });
});

test("Pulsar's native Protobuf schemas use the same decoder", () => {
  const data = JSON.stringify({
    fileDescriptorSet: base64(fields([1, MONEY], [1, SHOP])),
    rootMessageTypeName: "shop.Order",
  });
  assert.deepEqual(decode({ payload: base64(field(1, 7)), size: 2 }, { type: "PROTOBUF_NATIVE", data }), {
    text: '{"id":7}',
  });
});

test("malformed and explosive values are shown as bytes, with the reason", async (context) => {
  const { value } = mocked(context);
  const deep = Array.from({ length: 200 }).reduce((inner) => field(6, inner), []);
  for (const [id, data, reason] of [
    [1, [200], /Avro with schema 1: it ends too early/],
    [2, [], /ends too early/],
    [2, [2, 18], /no message with the index 9/],
    [2, [1], /indexes are invalid/],
    [2, [...varint(2n ** 62n), 0, 0, 0], /no message with the index 0/],
    [2, [0, 18, ...varint(2n ** 60n)], /ends too early/],
    [2, [0, ...field(1, "x")], /field id has wire type 2 instead of 0/],
    [2, [0, ...deep], /more values than are shown/],
    [2, [2, 2, ...Array(10_000).fill(field(1, [])).flat()], /more values than are shown/],
    [3, "{", /JSON Schema with schema 3/],
    [5, [...varint(20_000), 0], /more values than are shown/],
    [9, [1], /Cannot read schema 9 from the registry: not found/],
  ]) {
    const { text, note } = await value(id, data);
    assert.match(note, reason);
    assert.ok(text.startsWith(`0x000000000${id}`), text);
  }
});

test("binary values that only look like the format cost a bounded number of requests", async (context) => {
  const { value, server } = mocked(context);
  assert.equal(await value(0, "no id"), undefined);
  assert.equal(await value(9, [1, 2, 3], { type: "INT64" }), undefined, "the topic's own schema applies");
  for (let id = 100; id < 1_100; id++) await value(id, []);
  assert.equal(server.requests, 100);
});

test("an unavailable registry is an error, and is asked again", async (context) => {
  const { value, server } = mocked(context);
  server.status = 429;
  await assert.rejects(value(9, []));
  server.status = 403;
  assert.match((await value(9, [])).note, /Cannot read schema 9/);
});

test("keys are decoded from text and from Base64", async (context) => {
  const { registry } = mocked(context);
  const text = async (key, isKeyBase64) => (await registry.key({ key, isKeyBase64 })).text;
  assert.equal(await text("\0\0\0\0\x01\bOslo", false), '{"city":"Oslo"}');
  for (const flag of [true, undefined]) assert.equal(await text(base64([0, 0, 0, 0, 4, 128, 1]), flag), '{"n":64}');
  assert.equal(await text("/w==", true), "0xff");
  for (const flag of [false, undefined]) assert.equal(await text("AABBCCDD", flag), "AABBCCDD");
});
