import assert from "node:assert/strict";
import test from "node:test";
import { decode, indented } from "../src/lib/decode.js";

const shown = (type, hex, data = "", properties = {}) => {
  const bytes = Buffer.from(hex, "hex");
  return decode(
    { payload: bytes.toString("base64"), size: bytes.length },
    { type, data: JSON.stringify(data), properties },
  );
};

test("Avro is read as fastavro wrote it", () => {
  const schema = {
    type: "record",
    name: "R",
    namespace: "a.b",
    fields: [
      { name: "none", type: ["null", { type: "enum", name: "E", symbols: ["X", "Y"] }] },
      { name: "e", type: "E" },
      { name: "big", type: "long" },
      { name: "f", type: "float" },
      { name: "m", type: { type: "map", values: "boolean" } },
      { name: "d", type: { type: "bytes", logicalType: "decimal", precision: 9, scale: 3 } },
      { name: "t", type: { type: "long", logicalType: "timestamp-micros" } },
      { name: "x", type: { type: "fixed", name: "F", size: 2 } },
      { name: "next", type: ["null", "a.b.R"] },
    ],
  };
  const { text } = shown(
    "AVRO",
    "0002ffffffffffffffffff01cdcccc3d02125f5f70726f746f5f5f010002d6808981828389850600ff00",
    schema,
  );
  const start = '{"none":null,"e":"Y","big":"-9223372036854775808","f":0.1,"m":{"__proto__":true},"d":"-0.042",';
  assert.equal(text, `${start}"t":"2023-11-14T22:13:20.123456Z","x":"0x00ff","next":null}`);
});

test("Avro definitions may have comments and forward references", () => {
  const data = `/* "licence" */ {"type": "record", "name": "R", "fields": [ // first
    {"name": "a//b", "type": "E"}, {"name": "c", "type": {"type": "enum", "name": "E", "symbols": ["X", "Y"]}}]}`;
  const message = { payload: Buffer.from("0200", "hex").toString("base64"), size: 2 };
  const text = '{"a//b":"Y","c":"X"}';
  assert.equal(decode(message, { type: "AVRO", data }).text, text);
  const properties = { "kv.encoding.type": "SEPARATED", "value.schema.type": "AVRO" };
  assert.equal(shown("KEY_VALUE", "0200", { key: "", value: data }, properties).text, text);
});

test("what does not fit its schema ends soon, and is shown as it is", () => {
  const endless = { type: "record", name: "R", fields: [{ name: "r", type: "R" }] };
  for (const [schema, hex, why] of [
    [{ type: "array", items: "null" }, "feffffffffffffff7f", /more values/],
    [endless, "00", /more values/],
    ["string", "7f", /too early/],
    ["int", "0000", /left over/],
    [["null"], "08", /no choice 4/],
  ]) {
    const { text, note } = shown("AVRO", hex, schema);
    assert.match(note, why);
    assert.equal(text, `0x${hex}`);
  }
  assert.match(shown("INT32", "01").note, /1 bytes instead of 4/);
  assert.match(shown("PROTOBUF", "0801").note, /does not support this type/);
});

test("primitives are big-endian, and pairs have two schemas", () => {
  for (const [type, hex, text] of [
    ["BOOLEAN", "01", "true"],
    ["INT16", "fffe", "-2"],
    ["INT64", "7fffffffffffffff", "9223372036854775807"],
    ["FLOAT", "3dcccccd", "0.1"],
    ["DOUBLE", "4004000000000000", "2.5"],
    ["TIMESTAMP", "00000000000003e8", "1970-01-01T00:00:01.000Z"],
    ["LOCAL_DATE", "0000000000000001", "1970-01-02"],
    ["STRING", "5a6fc3ab", "Zoë"],
    ["NONE", "ff00", "0xff00"],
  ]) {
    assert.deepEqual(shown(type, hex), { text });
  }
  const types = { "key.schema.type": "STRING", "value.schema.type": "INT8" };
  assert.equal(shown("KEY_VALUE", "000000016b0000000107", { key: "", value: "" }, types).text, "k → 7");
});

test("a value that was cut says so, and long numbers keep their digits", () => {
  assert.deepEqual(decode({ payload: "Wm/D", size: 2048 }), {
    text: "Zo",
    note: "Showing the first 3 B of 2 KiB, undecoded.",
  });
  assert.equal(indented('{"id":9223372036854775807}'), '{"id":9223372036854775807}');
});
