import assert from "node:assert/strict";
import test from "node:test";
import { behindText, groupLink, isBehind, joinGroups, mergeRows } from "../src/lib/groups.js";

const topic = "persistent://a/b/t";
const row = (fields) => ({ topic, name: "g", kind: "kafka", backlog: 1, lagSeconds: null, consumers: 0, ...fields });

test("groups of one name stay apart by kind, and an older node's rows are subscriptions", () => {
  const old = { topic, name: "g", backlog: 2, consumers: 1 };
  const parts = [3, null, 9].map((lagSeconds) => row({ kind: "subscription", lagSeconds }));
  const merged = mergeRows([old, row({ backlog: 7 }), ...parts]).map((one) => [one.kind, one.backlog, one.lagSeconds]);
  assert.deepEqual(merged, [
    ["kafka", 7, null],
    ["subscription", 5, 9],
  ]);
});

test("a group is behind if many messages have no consumer, or one has waited for long", () => {
  for (const [fields, expected] of [
    [{ backlog: 1_000 }, true],
    [{ backlog: 999, lagSeconds: 299 }, false],
    [{ backlog: 50_000, consumers: 1, lagSeconds: 2 }, false],
    [{ consumers: 1, lagSeconds: 300 }, true],
    [{ consumers: 1, isBlocked: true }, true],
    [{ backlog: 0, lagSeconds: 900 }, false],
    [{ backlog: null }, false],
    [{ kind: "mqtt", lagSeconds: 900 }, false],
    [{ kind: "mqtt", backlog: 1_000 }, true],
  ]) {
    assert.equal(isBehind(row(fields)), expected, JSON.stringify(fields));
  }
  const text = "Kafka group “g” has no consumers and is 4,700 messages (3 min) behind on a/b/t.";
  assert.equal(behindText(row({ backlog: 4_700, lagSeconds: 200 })), text);
});

test("a row links to a page that the caller may use", () => {
  const [admin, reader] = [{ tenants: ["a"] }, { tenants: ["other"] }];
  assert.equal(groupLink(row({ kind: "share", name: "x&y" }), reader), "#/kafka?name=a%2Fb&group=x%26y");
  assert.equal(groupLink(row({ kind: "queue" }), admin), "#/amqp?name=a%2Fb&item=g");
  assert.equal(groupLink(row({ kind: "mqtt" }), admin), "#/mqtt?name=a%2Fb&item=g");
  assert.match(groupLink(row({ kind: "queue" }), reader), /^#\/topic\?/);
});

test("a topic's page hides the subscriptions that are not groups", () => {
  const own = { msgBacklog: 2, consumers: [{}] };
  const stats = { subscriptions: { internal: own, s: own } };
  const groups = [row({ name: "s", kind: "subscription", lag: 20 }), row({ name: "internal", kind: "queue", lag: 5 })];
  const shown = ({ rows }) => rows.map((one) => `${one.kind} ${one.name} ${one.backlog} ${one.consumers}`);
  assert.deepEqual(shown(joinGroups(topic, stats, groups)), ["queue internal 5 0", "subscription s 20 0"]);
  assert.deepEqual(Object.keys(joinGroups(topic, stats, groups).stats.subscriptions), ["s"]);
  assert.equal(shown(joinGroups(`${topic}-partition-1`, stats, groups))[1], "subscription s 2 1");
  assert.equal(joinGroups(topic, stats, null).rows.length, 2);
});
