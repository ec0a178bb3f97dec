import assert from "node:assert/strict";
import test from "node:test";
import { decode, textOfFile } from "../src/lib/decode.js";
import { canEncode, encode, template } from "../src/lib/encode.js";
import { parseMessageId } from "../src/lib/frames.js";
import { parseExact, stringifyExact } from "../src/lib/json.js";
import { POLICIES, formatField, policyBody } from "../src/lib/policies.js";
import { COUNT, DURATION, SIZE, formatQuantity, parseQuantity } from "../src/lib/units.js";

const record = (fields) => ({
  type: "record",
  name: "R",
  namespace: "a.b",
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});
const schemaOf = (type, definition) => ({ type, data: definition ? JSON.stringify(definition) : "" });
const encoded = (text, schema) => Buffer.from(encode(text, "schema", schema).payloadBase64, "base64");
const decoded = (bytes, schema) => decode({ payload: bytes.toString("base64"), size: bytes.length }, schema);

const EVERYTHING = schemaOf(
  "AVRO",
  record({
    optional: ["null", { type: "enum", name: "E", symbols: ["X", "Y"] }],
    named: "E",
    big: "long",
    float: "float",
    either: ["long", "string"],
    map: { type: "map", values: "boolean" },
    list: { type: "array", items: "int" },
    decimal: { type: "bytes", logicalType: "decimal", precision: 9, scale: 3 },
    time: { type: "long", logicalType: "timestamp-micros" },
    day: { type: "int", logicalType: "date" },
    fixed: { type: "fixed", name: "F", size: 2 },
    next: ["null", "a.b.R"],
  }),
);

test("a displayed Avro value can be published again", () => {
  const value = {
    optional: "Y",
    named: "X",
    big: "-9223372036854775808",
    float: 0.1,
    either: "7",
    map: { é: true },
    list: [1, -64, 64],
    decimal: "-12.500",
    time: "2026-01-02T03:04:05.678901Z",
    day: "2026-01-02",
    fixed: "0x00ff",
    next: null,
  };
  const text = JSON.stringify({ ...value, next: value });
  assert.deepEqual(decoded(encoded(text, EVERYTHING), EVERYTHING), { text });
  assert.equal(decoded(encoded(template(EVERYTHING), EVERYTHING), EVERYTHING).note, undefined);
});

test("a value that does not match is rejected with its path", () => {
  const definition = record({ id: "long", lines: { type: "array", items: ["null", "int"] } });
  for (const type of ["AVRO", "JSON"]) {
    const publish = (text) => () => encode(text, "schema", schemaOf(type, definition));
    assert.throws(publish('{"id": 1, "lines": [1, 2147483648]}'), /lines\.1: expected int/);
    assert.throws(publish('{"lines": []}'), /missing field “id”/);
    assert.throws(publish('{"id": 1, "lines": [], "line": 2}'), /unknown field “line”/);
    assert.throws(publish("{"), /not valid JSON/);
  }
  const big = '{"id": 9007199254740993, "lines": []}';
  assert.equal(encoded(big, schemaOf("AVRO", definition)).toString("hex"), "828080808080802000");
  assert.throws(() => encoded('{"id": 1e18, "lines": []}', schemaOf("AVRO", definition)), /exponent/);
  assert.deepEqual(encode(big, "schema", schemaOf("JSON", definition)), { payload: big });
});

test("primitive types are big-endian and range-checked", () => {
  assert.equal(encoded(" -2\n", schemaOf("INT16")).toString("hex"), "fffe");
  assert.equal(encoded("1.5", schemaOf("FLOAT")).toString("hex"), "3fc00000");
  assert.throws(() => encoded("128", schemaOf("INT8")), /8-bit integer/);
  assert.ok(!canEncode(schemaOf("PROTOBUF")) && !canEncode({ type: "STRING", properties: { __charset: "UTF-16" } }));
});

test("quantities are read as people write them and formatted exactly", () => {
  assert.equal(parseQuantity(" 1H 30min", DURATION, 60_000), 90);
  assert.equal(parseQuantity("1.5 GB", SIZE), 3 * 2 ** 29);
  for (const scale of [DURATION, SIZE, COUNT]) {
    for (const value of [0, 1, 1_000, 1_024, 86_400_001, 2 ** 50])
      assert.equal(parseQuantity(formatQuantity(value, scale), scale), value);
    for (const text of ["", "-5", "1,5", "1 2", "7 weeks", "1e3", "9".repeat(20)])
      assert.throws(() => parseQuantity(text, scale), text);
  }
  assert.throws(() => parseQuantity("7", DURATION), /such as 15 min/);
  assert.throws(() => parseQuantity("90 s", DURATION, 60_000), /multiple of 1 min/);
});

test("saving a policy keeps the fields that the form does not show", () => {
  const policy = POLICIES.Rates.find(({ title }) => title === "Dispatch rate");
  const current = {
    dispatchThrottlingRateInMsg: 5_000,
    dispatchThrottlingRateInByte: -1,
    ratePeriodInSecond: 60,
    relativeToPublishRate: true,
  };
  const texts = policy.fields.map((field) => formatField(field, current));
  assert.deepEqual(texts, ["5,000", "unlimited", "1 min"]);
  assert.deepEqual(policyBody(policy, texts, current, current), current);
});

test("a WebSocket message id is decoded", () => {
  assert.deepEqual(parseMessageId("CBEQAA=="), { position: "17:0", partition: -1, index: -1 });
  assert.deepEqual(parseMessageId(btoa("\x08\xac\x02\x10\x18\x18\x02\x20\x00")), {
    position: "300:24",
    partition: 2,
    index: 0,
  });
});

test("a schema file can have a byte order mark", () => {
  const utf16 = Buffer.from("\ufeff{é}", "utf16le");
  for (const bytes of [Buffer.from("\ufeff{é}"), utf16, Buffer.from(utf16).swap16()])
    assert.equal(textOfFile(bytes), "{é}");
});

test("saving a policy changes only the edited fields, and keeps the others exactly", () => {
  const [retention, , quota] = POLICIES.Storage;
  const shown = { retentionTimeInMinutes: 60, retentionSizeInMB: 1 };
  assert.deepEqual(policyBody(retention, ["2 h", "1 MiB"], shown, { ...shown, retentionSizeInMB: 9 }), {
    retentionTimeInMinutes: 120,
    retentionSizeInMB: 9,
  });
  const stored = parseExact('{"limitSize": 9223372036854775807, "policy": "producer_request_hold"}');
  const size = formatField(quota.fields[0], stored);
  assert.equal(size, "9,223,372,036,854,775,807 B");
  assert.equal(
    stringifyExact(policyBody(quota, [size, "reject producers"], stored, stored)),
    '{"policy":"producer_exception","limitSize":9223372036854775807}',
  );
});

test("M could mean months, so it is not a duration", () => {
  for (const text of ["1 M", "1M", "1M 2d"]) assert.throws(() => parseQuantity(text, DURATION), /ambiguous/);
  for (const text of ["1m", "1 MIN", "1 Minute"]) assert.equal(parseQuantity(text, DURATION), 60_000);
  assert.equal(parseQuantity("1 M", SIZE), 2 ** 20);
});

test("only large integers become bigints", () => {
  const text = String.raw`["\"9007199254740993",-9007199254740993,0.12345678901234566,1e+30,7]`;
  assert.deepEqual(parseExact(text), ['"9007199254740993', -9007199254740993n, 0.12345678901234566, 1e30, 7]);
  assert.equal(stringifyExact(parseExact(text)), text);
});

test("an integer takes the long branch of a union, and Avro's JSON form names a branch", () => {
  const hex = (text, type) => encoded(text, schemaOf("AVRO", type)).toString("hex");
  for (const other of ["double", "string"]) {
    for (const text of ["9007199254740993", '{"long": 9007199254740993}', '{"long": "9007199254740993"}'])
      assert.equal(hex(text, ["null", other, "long"]), "048280808080808020");
  }
  assert.equal(hex('"7"', ["null", "long", "string"]), "040237");
  for (const text of ["2.5", '{"double": 2.5}']) assert.equal(hex(text, ["long", "double"]), "020000000000000440");
  assert.equal(hex('{"double": 2}', ["long", "double"]), "020000000000000040");
  assert.equal(hex("9007199254740993", "double"), "0000000000004043");
  for (const text of ['{"n": 1}', '{"a.b.R": {"n": 1}}'])
    assert.equal(hex(text, ["null", record({ n: "int" })]), "0202");
  const withDefault = { ...record({}), fields: [{ name: "n", type: ["float", "long"], default: 0 }] };
  assert.equal(hex("{}", withDefault), "0000000000");
  assert.throws(() => hex('{"long": "x"}', ["null", "long", "string"]), /expected long/);
  assert.throws(() => encode('{"long": 1}', "schema", schemaOf("JSON", ["null", "long"])), /expected long/);
});
