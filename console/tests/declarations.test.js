import assert from "node:assert/strict";
import test from "node:test";
import { MAIN_QUOTAS, OTHER_QUOTAS, quotaText, withQuotas } from "../src/lib/quotas.js";
import { parseArguments } from "../src/lib/services.js";

const FIELDS = new Map([...MAIN_QUOTAS, ...OTHER_QUOTAS].map((field) => [field.label, field]));
const shown = {
  publishRate: { publishThrottlingRateInMsg: 20, publishThrottlingRateInByte: -1 },
  maxTopics: 0,
  maxStoredBytes: 2n ** 62n,
  maxSqlSeconds: 90,
};
const save = (edits, latest = shown) =>
  withQuotas(latest, shown, (label) => edits[label] ?? quotaText(shown, FIELDS.get(label)));

test("saving quotas changes only the edited fields of the latest record", () => {
  assert.deepEqual(save({}), shown);
  const latest = { ...shown, maxUsers: 7, publishRate: { publishThrottlingRateInMsg: 30 } };
  assert.deepEqual(save({ "Publish, bytes/s": "2 MiB", "SQL time": "2 min" }, latest), {
    ...latest,
    publishRate: { publishThrottlingRateInMsg: 30, publishThrottlingRateInByte: 2 << 20 },
    maxSqlSeconds: 120,
  });
});

test("a cleared quota is lifted explicitly, and 0 is refused where the server would take it as no limit", () => {
  const record = save({ "Publish, messages/s": " ", "Topics and partitions": "" });
  assert.deepEqual([record.publishRate.publishThrottlingRateInMsg, record.maxTopics], [-1, null]);
  assert.equal(save({ Producers: "0" }).maxProducers, 0);
  assert.throws(() => save({ Storage: "0" }), /Storage: 0 is too small/);
  assert.throws(() => save({ Storage: "10" }), /Storage: “10” is not a size/);
});

test("AMQP arguments keep their types", () => {
  const text = 'ttl = 60000\n\nlazy=true\nkey=a=b\nzip=01234\nid="7"\nbig=9007199254740993\nexchange=';
  const expected = { ttl: 60_000, lazy: true, key: "a=b", zip: "01234", id: "7", big: 9007199254740993n, exchange: "" };
  assert.deepEqual(parseArguments(text), expected);
  for (const line of ["ttl", "=1"]) assert.throws(() => parseArguments(line), /write name=value/);
});
