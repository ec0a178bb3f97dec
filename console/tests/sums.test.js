import assert from "node:assert/strict";
import test from "node:test";
import { mergeRows } from "../src/lib/groups.js";
import { topicSum, totalSum } from "../src/lib/sums.js";

const sum = (perPartition, distinct) => ({
  loaded: 1,
  backlog: 10,
  producers: perPartition,
  consumers: perPartition,
  subscriptions: perPartition,
  slowest: null,
  distinct: distinct && { topics: distinct, producers: distinct, consumers: distinct, subscriptions: distinct },
});

test("a client of a topic that is spread over nodes counts once", () => {
  const topic = topicSum([sum(4, 1), sum(5, 1)]);
  assert.deepEqual([topic.producers, topic.consumers, topic.subscriptions, topic.backlog], [1, 1, 1, 20]);
  const total = totalSum(Array(9).fill(sum(1, 1 / 9)));
  assert.deepEqual([total.loaded, total.producers, total.consumers, total.backlog], [1, 1, 1, 90]);
});

test("an older node's counts are used as they are", () => {
  assert.equal(totalSum([sum(3), sum(2, 1)]).producers, 4);
});

test("subscriptions are summed over nodes and ordered by backlog, then by name", () => {
  const row = (topic, name, backlog, consumers) => ({ topic: `persistent://a/b/${topic}`, name, backlog, consumers });
  const rows = [row("t-2", "s", 5, 0), row("split", "s", 4, 1), row("t", "s", 5, 0), row("split", "s", 4, 1)];
  const merged = mergeRows(rows).map((one) => `${one.topic.split("/").at(-1)} ${one.backlog} ${one.consumers}`);
  assert.deepEqual(merged, ["split 8 1", "t 5 0", "t-2 5 0"]);
});
