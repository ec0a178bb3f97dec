import assert from "node:assert/strict";
import test from "node:test";
import { merge, runsOf } from "../src/lib/history.js";

/** Periods in seconds before now, all with the same rate. */
const node = (rate, loaded, ...periods) => ({
  intervalMs: 10_000,
  points: periods.map(([from, until]) => ({
    from: from * 1_000,
    until: until * 1_000,
    values: [rate, 0, 0, 0, 0],
    loaded,
  })),
});
const lines = (...args) =>
  runsOf(merge(...args)).map((run) =>
    run.map(({ age, values, isPartial }) => `${age / 1_000}:${values[0]}${isPartial ? "?" : ""}`).join(" "),
  );

test("nothing is drawn before the first sample or across a gap", () => {
  assert.deepEqual(lines([node(2, null, [70, 50], [20, 10], [10, 0])], 1), ["65:2 55:2", "15:2 5:2"]);
  assert.deepEqual(lines([node(2, null)], 1), []);
});

test("nodes that sample at different moments add up", () => {
  assert.deepEqual(lines([node(1, null, [21, 11], [11, 1]), node(10, null, [24, 14], [14, 4])], 2), ["19:11 9:11"]);
});

test("a total without a restarted or absent node is partial, and not part of the line", () => {
  const [steady, restarted] = [node(1, null, [40, 0]), node(10, null, [20, 0])];
  assert.deepEqual(lines([steady, restarted], 2), ["35:1? 25:1?", "15:11 5:11"]);
  assert.deepEqual(lines([restarted], 2), ["15:10? 5:10?"]);
});

test("a topic needs only the nodes that have its partitions, and has no value while it is not loaded", () => {
  assert.deepEqual(lines([node(3, 2, [10, 0])], 3, 2), ["5:3"]);
  assert.deepEqual(lines([node(3, 2, [10, 0])], 3, 4), ["5:3?"]);
  assert.deepEqual(lines([node(0, 0, [10, 0])], 1, 1), []);
});
